//! `[kubelet]` and `[groups.NAME.kubelet]`: the fields of the kubelets' configuration that the user can set.
//!
//! The keys are the names that Kubernetes has for the fields, so that its documentation applies.

use std::{collections::BTreeMap, ops::RangeInclusive};

use toml::{Spanned, de::DeValue};

use super::{
    decode::{Read, Section, Value, wrong_type},
    gates,
    key::{Change, Key, Presence, Table, Type},
    kubelet_fields::{FIELDS, FIELDS_OF_FEATURES, Kind, LARGEST, LIMITS, NEW_FIELDS, OWNED, WORDS},
    kubelet_values,
    problem::{Code, Problem, Sink},
    suggest::{self, closest},
    values,
};
use crate::{KubeVersion, quantity::Quantity, tree::Tree};

/// Fields by their names. Each value has the place of its name in the file.
pub(super) type Fields = BTreeMap<String, Spanned<Tree>>;

/// The resources that a kubelet can reserve (`parseResourceList` in its
/// [source](https://github.com/kubernetes/kubernetes/blob/v1.29.15/cmd/kubelet/app/server.go)).
const RESOURCES: &[&str] = &["cpu", "memory", "ephemeral-storage", "pid"];

/// The [signals](https://kubernetes.io/docs/concepts/scheduling-eviction/node-pressure-eviction/#eviction-signals) at
/// which a kubelet evicts pods.
const SIGNALS: &[&str] = &[
    "memory.available",
    "nodefs.available",
    "nodefs.inodesFree",
    "imagefs.available",
    "imagefs.inodesFree",
    "pid.available",
];

/// The thresholds that apply if the user writes none: images are deleted when the disk is fuller than the first, until
/// it is less full than the second, both in percent.
const IMAGE_THRESHOLDS: [(&str, i64); 2] = [("imageGCHighThresholdPercent", 80), ("imageGCLowThresholdPercent", 70)];

const RESTART: Change = Change::Rolling("kubelets of these nodes restart; pods go on");

/// The effect of fields that limit the room for pods.
const RESTART_WITH_LIMITS: Change = Change::Depends(&[
    ("to less room for pods", Change::Rolling("a node's pods move elsewhere before its kubelet restarts")),
    ("otherwise", RESTART),
]);

const PERCENT: Type = Type::Number { least: 0, most: 100 };

/// The table for all nodes. Groups have a table with the same keys.
pub(super) const TABLE: Table = Table {
    path: "kubelet",
    required: false,
    about: "Settings of the kubelets of all nodes. The keys are the names that \
            [KubeletConfiguration](https://kubernetes.io/docs/reference/config-api/kubelet-config.v1beta1/) has for them. \
            A key under `[groups.NAME.kubelet]` counts before the same key here, and a key here before the profile. A \
            value always counts as a whole: `evictionHard` with one signal switches the other signals off.",
    example: "[kubelet]\nmaxPods = 200\nsystemReserved = { cpu = \"500m\", memory = \"1Gi\" }\n\
              evictionHard = { \"memory.available\" = \"500Mi\", \"nodefs.available\" = \"10%\" }\n",
    keys: &[
        Key {
            name: "maxPods",
            takes: Type::Number { least: 1, most: 10_000 },
            presence: Presence::Optional("`settings.max-pods` of the profile"),
            only_for: &[],
            example: "200",
            change: RESTART_WITH_LIMITS,
            about: "The largest number of pods on a node. A node whose part of `network.pods` is smaller takes fewer.",
        },
        Key {
            name: "systemReserved",
            takes: Type::Texts,
            presence: Presence::Optional("`settings.reserved` of the profile"),
            only_for: &[],
            example: "{ cpu = \"500m\", memory = \"1Gi\" }",
            change: RESTART_WITH_LIMITS,
            about: "What pods can't use because services of the host need it: `cpu`, `memory`, `ephemeral-storage` and \
                    `pid`. On main nodes this includes etcd and the control plane.",
        },
        Key {
            name: "kubeReserved",
            takes: Type::Texts,
            presence: Presence::Optional("nothing"),
            only_for: &[],
            example: "{ memory = \"500Mi\" }",
            change: RESTART_WITH_LIMITS,
            about: "The same for the kubelet and containerd. Both amounts are added.",
        },
        Key {
            name: "evictionHard",
            takes: Type::Texts,
            presence: Presence::Optional("`settings.eviction-hard` of the profile"),
            only_for: &[],
            example: "{ \"memory.available\" = \"500Mi\", \"nodefs.available\" = \"10%\" }",
            change: RESTART_WITH_LIMITS,
            about: "The thresholds below which the kubelet evicts pods at once.",
        },
        Key {
            name: "imageGCHighThresholdPercent",
            takes: PERCENT,
            presence: Presence::Optional("80"),
            only_for: &[],
            example: "85",
            change: RESTART,
            about: "How full the disk may be before the kubelet deletes unused images.",
        },
        Key {
            name: "imageGCLowThresholdPercent",
            takes: PERCENT,
            presence: Presence::Optional("70"),
            only_for: &[],
            example: "75",
            change: RESTART,
            about: "How full the disk may be after that.",
        },
        Key {
            name: "KEY",
            takes: Type::Any,
            presence: Presence::Optional("the kubelet's own default"),
            only_for: &[],
            example: "10",
            change: RESTART_WITH_LIMITS,
            about: "Any other field of KubeletConfiguration, such as `podsPerCore`, except those that FMP decides.",
        },
    ],
};

/// Reads the fields in `section`.
pub(super) fn decode(section: &Section<'_>) -> Fields {
    let read = |(name, value): (Spanned<&str>, &Value<'_>)| {
        let read = section.sink.value_or_report(field(&name, value))?;
        Some(((*name.get_ref()).to_owned(), Spanned::new(name.span(), read)))
    };
    section.entries().filter_map(read).collect()
}

fn field(name: &Spanned<&str>, value: &Value<'_>) -> Read<Tree> {
    let field = *name.get_ref();
    if let Some((_, way)) = OWNED.iter().find(|(fields, _)| fields.contains(&field)) {
        let message = format!("FMP decides the kubelet's field `{field}`");
        return Err(Problem::new(Code::BadName, message, name.span(), "not yours to set").help(*way));
    }
    let Some((kind, _)) = FIELDS.iter().find(|(_, fields)| fields.contains(&field)) else {
        let known = FIELDS.iter().flat_map(|(_, fields)| fields.iter().copied());
        let message = format!("a kubelet's configuration has no field `{field}`");
        let problem = Problem::new(Code::BadName, message, name.span(), &suggest::label(closest(field, known)));
        return Err(problem.help("write the name as the documentation of KubeletConfiguration has it"));
    };
    match kind {
        Kind::Switch => values::switch(value).map(Tree::Bool),
        Kind::List if !matches!(value.get_ref(), DeValue::Array(_)) => Err(wrong_type(value, "a list")),
        Kind::Table if !matches!(value.get_ref(), DeValue::Table(_)) => Err(wrong_type(value, "a table")),
        Kind::List | Kind::Table => tree(value),
        Kind::Number => values::number(value, &limits(field)).map(Tree::Whole),
        Kind::Text => text(field, value).map(Tree::Text),
        Kind::Duration => duration(value).map(Tree::Text),
        Kind::Reserved => amounts(value, RESOURCES, &[]),
        Kind::Thresholds => thresholds(field, value),
    }
}

/// The limits of a number.
fn limits(field: &str) -> RangeInclusive<i64> {
    match TABLE.keys.iter().find(|key| key.name == field).map(|key| key.takes) {
        Some(Type::Number { least, most }) => least..=most,
        _ => LIMITS.iter().find(|(name, _)| *name == field).map_or(0..=LARGEST, |(_, limits)| limits.clone()),
    }
}

fn text(field: &str, value: &Value<'_>) -> Read<String> {
    let text = values::text(value)?;
    let words = WORDS.iter().find(|(name, _)| *name == field).map(|(_, words)| *words);
    if let Some(words) = words.filter(|words| !words.contains(&text.as_str())) {
        let label = suggest::label(closest(&text, words.iter().copied()));
        let problem = Problem::new(Code::BadText, format!("`{field}` can't be `{text}`"), value.span(), &label);
        return Err(problem.help(format!("write one of: {}", words.join(", "))));
    }
    Ok(text)
}

fn duration(value: &Value<'_>) -> Read<String> {
    let text = values::text(value)?;
    if values::is_duration(&text) {
        return Ok(text);
    }
    let problem = Problem::new(Code::BadText, format!("`{text}` is not a time"), value.span(), "");
    Err(problem.help("write a number and a unit without a space, such as `90s`, `5m` or `1h30m`"))
}

/// Converts a value of any type.
pub(super) fn tree(value: &Value<'_>) -> Read<Tree> {
    match value.get_ref() {
        DeValue::Boolean(on) => Ok(Tree::Bool(*on)),
        DeValue::Integer(_) => values::number(value, &(i64::MIN..=i64::MAX)).map(Tree::Whole),
        DeValue::String(_) => values::text(value).map(Tree::Text),
        DeValue::Array(list) => list.iter().map(tree).collect::<Read<_>>().map(Tree::List),
        DeValue::Table(table) => {
            let entries = table.iter().map(|(key, value)| Ok((key.get_ref().clone().into_owned(), tree(value)?)));
            entries.collect::<Read<_>>().map(Tree::Map)
        }
        DeValue::Float(_) | DeValue::Datetime(_) => Err(wrong_type(value, "a text, a whole number, true or false")),
    }
}

/// Reads a table of [quantities](https://kubernetes.io/docs/reference/kubernetes-api/common-definitions/quantity/).
/// `units` are the units that are allowed besides those of quantities.
fn amounts(value: &Value<'_>, names: &[&str], units: &[&str]) -> Read<Tree> {
    let DeValue::Table(table) = value.get_ref() else { return Err(wrong_type(value, "a table")) };
    let is_amount = |text: &str| {
        let number = units.iter().find_map(|unit| text.strip_suffix(unit)).filter(|it| it.parse::<f64>().is_ok());
        Quantity::parse(number.unwrap_or(text)).is_some_and(|amount| amount >= Quantity::default())
    };
    let mut amounts = BTreeMap::new();
    for (key, value) in table {
        let name: &str = key.get_ref();
        if !names.contains(&name) {
            let label = suggest::label(closest(name, names.iter().copied()));
            let problem = Problem::new(Code::BadName, format!("unknown name `{name}`"), key.span(), &label);
            return Err(problem.help(format!("write one of: {}", names.join(", "))));
        }
        let text = values::text(value)?;
        if !is_amount(&text) {
            let help = "write a number and a unit without a space, such as `500m`, `512Mi` or `2Gi`";
            let message = format!("`{text}` is not an amount");
            return Err(Problem::new(Code::BadText, message, value.span(), "not an amount").help(help));
        }
        amounts.insert(name.to_owned(), Tree::Text(text));
    }
    Ok(Tree::Map(amounts))
}

/// Reads thresholds of eviction signals. Kubelets refuse to start if one is 0, but ignore one of `0%`.
fn thresholds(field: &str, value: &Value<'_>) -> Read<Tree> {
    let thresholds = amounts(value, SIGNALS, &["%"])?;
    let is_zero = |threshold: &Tree| {
        let text = threshold.text().unwrap_or_default();
        !text.ends_with('%') && !text.contains(|c: char| ('1'..='9').contains(&c))
    };
    let has_zero = thresholds.map().into_iter().flat_map(BTreeMap::values).any(is_zero);
    if has_zero && field != "evictionMinimumReclaim" {
        let problem = Problem::new(Code::BadText, "a threshold can't be 0", value.span(), "");
        return Err(problem.help("write `0%` to switch a signal off"));
    }
    Ok(thresholds)
}

/// The fields for a node: those of its group, and those for all nodes that its group does not have.
pub(super) fn of_node(all: &Fields, group: Option<&Fields>) -> Fields {
    let mut fields = all.clone();
    fields.extend(group.into_iter().flatten().map(|(name, value)| (name.clone(), value.clone())));
    fields
}

/// Reports fields that this version of Kubernetes does not have, and fields that don't fit each other.
/// `fields` are those in one table. `others` are those that apply where this table has none.
pub(super) fn check(sink: &Sink, fields: &Fields, others: &Fields, version: Option<KubeVersion>) {
    for (name, first) in NEW_FIELDS {
        let Some(value) = fields.get(*name).filter(|_| version.is_some_and(|version| version.minor < *first)) else {
            continue;
        };
        let message = format!("the kubelet's field `{name}` exists since Kubernetes 1.{first}");
        sink.note(Problem::new(Code::BadName, message, value.span(), "too new").help("remove it until the upgrade"));
    }
    check_needs(sink, fields, others, version);
    let find = |name: &str| fields.get(name).or(others.get(name)).map(Spanned::get_ref);
    for (name, value) in fields {
        if let Some(advice) = kubelet_values::advice(name, value.get_ref(), find, version) {
            let message = format!("kubelets don't start with this value of `{name}`");
            sink.note(Problem::new(Code::BadText, message, value.span(), "").help(format!("write {advice}")));
        }
    }
    let percent = |(name, default): (&str, i64)| match fields.get(name).or(others.get(name)).map(Spanned::get_ref) {
        Some(Tree::Whole(percent)) => *percent,
        _ => default,
    };
    let [high, low] = IMAGE_THRESHOLDS.map(percent);
    let written = IMAGE_THRESHOLDS.iter().find_map(|(name, _)| fields.get(*name));
    if let Some(written) = written.filter(|_| low >= high) {
        let message = format!("images would be deleted above {high} % until the disk is {low} % full");
        let problem = Problem::new(Code::BadNumber, message, written.span(), "the two thresholds don't fit");
        sink.note(problem.help("write both thresholds, with the lower one under `imageGCLowThresholdPercent`"));
    }
}

/// Reports fields with which a kubelet starts only if another field allows it. The parameters are those of [`check`].
fn check_needs(sink: &Sink, fields: &Fields, others: &Fields, version: Option<KubeVersion>) {
    let find = |name: &str| fields.get(name).or(others.get(name)).map(Spanned::get_ref);
    let report = |name: &str, needed: &str, help: String| {
        // If this table has neither field, the problem is reported where they are written.
        if let Some(written) = fields.get(name).or(fields.get(needed)) {
            let message = format!("kubelets don't start with this `{name}` unless `{needed}` allows it");
            sink.note(Problem::new(Code::BadText, message, written.span(), "").help(help));
        }
    };
    let is_known = |field: &str| {
        NEW_FIELDS.iter().all(|(name, first)| *name != field || version.is_none_or(|version| version.minor >= *first))
    };
    for (name, gate) in FIELDS_OF_FEATURES.iter().filter(|(name, _)| is_known(name)) {
        let is_used = find(name).is_some_and(|value| *value != Tree::Bool(false));
        let written = find("featureGates").and_then(|gates| gates.get(gate)).map(|on| *on == Tree::Bool(true));
        if is_used && !gates::is_on(gate, written, version) {
            report(name, "featureGates", format!("write `featureGates = {{ {gate} = true }}` beside it, or remove it"));
        }
    }
    let periods = find("evictionSoftGracePeriod");
    let signals = find("evictionSoft").and_then(Tree::map).into_iter().flat_map(BTreeMap::keys);
    for signal in signals.filter(|signal| periods.and_then(|periods| periods.get(signal)).is_none()) {
        let help = format!("write `evictionSoftGracePeriod = {{ \"{signal}\" = \"2m\" }}` beside it, or another time");
        report("evictionSoft", "evictionSoftGracePeriod", help);
    }
    let is_parallel = matches!(find("maxParallelImagePulls"), Some(Tree::Whole(2..)));
    if is_parallel && find("serializeImagePulls") != Some(&Tree::Bool(false)) {
        let help = "write `serializeImagePulls = false` beside it".to_owned();
        report("maxParallelImagePulls", "serializeImagePulls", help);
    }
}
