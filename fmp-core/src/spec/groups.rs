//! `[groups.NAME]`: settings that several nodes share.

use std::collections::{BTreeMap, BTreeSet};

use toml::Spanned;

use super::{
    decode::{Read, Section, Value},
    forms::{LABEL, RUNTIME, TAINTS},
    key::{Change, Key, Presence, Table},
    kubelet::{self, Fields},
    labels,
    nodes::RawNode,
    problem::{Code, Problem, Sink},
    suggest::{self, closest},
    values,
};
use crate::{
    KubeVersion, NodeName,
    resource::{MAIN_TAINT, taint_place},
};

/// Taints with these domains are set and removed by Kubernetes itself
/// ([list](https://kubernetes.io/docs/reference/labels-annotations-taints/)).
const DOMAINS_OF_KUBERNETES: &[&str] = &["node.kubernetes.io/", "node.cloudprovider.kubernetes.io/"];

/// The effects that a taint can have.
const EFFECTS: &[&str] = &["NoSchedule", "PreferNoSchedule", "NoExecute"];

pub(super) const TABLES: &[Table] = &[
    kubelet::TABLE,
    GROUP,
    RUNTIMES,
    Table {
        path: "groups.NAME.labels",
        required: false,
        about: "Kubernetes labels of the nodes in this group. The same label under `[nodes.NAME.labels]` counts first.",
        example: "[groups.gpu.labels]\n\"example.org/pool\" = \"gpu\"\n",
        keys: &[Key {
            name: "KEY",
            takes: LABEL,
            presence: Presence::Optional("no label"),
            only_for: &[],
            example: "\"gpu\"",
            change: Change::Free("the scheduler heeds it for new pods"),
            about: "A label's value, as under `[nodes.NAME.labels]`.",
        }],
    },
    Table {
        path: "groups.NAME.kubelet",
        about: "Settings of the kubelets in this group. They count before those for all nodes.",
        example: "[groups.gpu.kubelet]\nmaxPods = 60\n",
        ..kubelet::TABLE
    },
];

const GROUP: Table = Table {
    path: "groups.NAME",
    required: false,
    about: "Settings that several nodes share: taints, labels, container runtimes and those of the kubelet. NAME \
            is a DNS label. A node joins the group by `group = \"NAME\"` in its table, and belongs to one group at most.",
    example: "[groups.gpu]\ntaints = [\"nvidia.com/gpu=present:NoSchedule\"]\n",
    keys: &[Key {
        name: "taints",
        takes: TAINTS,
        presence: Presence::Default("[]"),
        only_for: &[],
        example: "[\"nvidia.com/gpu=present:NoSchedule\"]",
        change: Change::Depends(&[
            (
                "a new taint with the effect `NoExecute`",
                Change::Consent {
                    consent: "change groups.taints",
                    notices: "users of pods that don't tolerate the taint: these pods end at once on all nodes of the group, \
                          whatever their disruption budgets say",
                    way: "use the effect `NoSchedule`, and then drain one node after the other",
                },
            ),
            ("otherwise", Change::Free("the scheduler heeds it for new pods")),
        ]),
        about: "Taints of the nodes, as `KEY=VALUE:EFFECT` or `KEY:EFFECT`: only pods that tolerate them run there. The \
                effect is `NoSchedule`, `PreferNoSchedule` or `NoExecute`. FMP removes a taint that is no longer written \
                here, and keeps taints that others have set.",
    }],
};

const RUNTIMES: Table = Table {
    path: "groups.NAME.runtimes",
    required: false,
    about: "Further container runtimes on the nodes of this group, such as NVIDIA's for GPUs. Install their programs on \
            the nodes yourself. A pod chooses a runtime by `runtimeClassName`: FMP creates the RuntimeClass, which also \
            sends the pod to these nodes. When you remove a runtime, its RuntimeClass stays until you agree: `fmp plan` names \
            the consent.",
    example: "[groups.gpu.runtimes]\nnvidia = \"/usr/bin/nvidia-container-runtime\"\n",
    keys: &[Key {
        name: "KEY",
        takes: RUNTIME,
        presence: Presence::Optional("only `runc`"),
        only_for: &[],
        example: "\"/usr/bin/nvidia-container-runtime\"",
        change: Change::Rolling("containerd restarts on these nodes; pods go on"),
        about: "The key is the name of the RuntimeClass. The value is the path of a program that is called like `runc`, or a \
                type such as `io.containerd.runsc.v1`, whose shim containerd finds in `/usr/local/bin` or `/usr/bin`.",
    }],
};

/// A group as `cluster.toml` contains it.
#[derive(Default)]
pub(super) struct RawGroup {
    pub(super) labels: BTreeMap<String, String>,
    pub(super) taints: BTreeSet<String>,
    pub(super) kubelet: Fields,
    pub(super) runtimes: BTreeMap<String, String>,
}

/// All groups by name, and what applies to nodes without a group.
pub(super) struct RawGroups {
    named: BTreeMap<String, RawGroup>,
    /// The kubelet's fields for all nodes.
    kubelet: Fields,
}

pub(super) fn decode(groups: &Section<'_>, kubelet: &Section<'_>) -> RawGroups {
    let read = |(name, section): (Spanned<&str>, Section<'_>)| {
        let group = RawGroup {
            labels: labels::decode(&section.section("labels")),
            taints: section.value("taints", taints).map(Spanned::into_inner).unwrap_or_default(),
            kubelet: kubelet::decode(&section.section("kubelet")),
            runtimes: runtimes(&section.section("runtimes")),
        };
        if let Err(error) = name.get_ref().parse::<NodeName>() {
            let problem = Problem::new(Code::BadName, error.to_string(), name.span(), "not a DNS label");
            section.sink.note(problem.help(values::DNS_LABEL));
        }
        ((*name.get_ref()).to_owned(), group)
    };
    RawGroups { named: groups.sections().map(read).collect(), kubelet: kubelet::decode(kubelet) }
}

impl RawGroups {
    /// Reports nodes whose group does not exist, and fields of kubelets that don't fit the version of Kubernetes or each
    /// other.
    pub(super) fn check(&self, sink: &Sink, nodes: &BTreeMap<NodeName, RawNode>, version: Option<KubeVersion>) {
        let names = nodes.values().filter_map(|node| node.keys.group.as_ref());
        for name in names.filter(|name| !self.named.contains_key(name.get_ref())) {
            let label = suggest::label(closest(name.get_ref(), self.named.keys().map(String::as_str)));
            let message = format!("there is no group `{}`", name.get_ref());
            let help = format!("add a table [groups.{}], or remove the key", name.get_ref());
            sink.note(Problem::new(Code::BadName, message, name.span(), &label).help(help));
        }
        kubelet::check(sink, &self.kubelet, &Fields::new(), version);
        self.named.values().for_each(|group| kubelet::check(sink, &group.kubelet, &self.kubelet, version));
    }

    /// The settings of a node that belongs to the group `name`, or to no group.
    pub(super) fn of_node(&self, name: Option<&Spanned<String>>) -> RawGroup {
        let group = name.and_then(|name| self.named.get(name.get_ref()));
        RawGroup {
            labels: group.map(|group| group.labels.clone()).unwrap_or_default(),
            taints: group.map(|group| group.taints.clone()).unwrap_or_default(),
            kubelet: kubelet::of_node(&self.kubelet, group.map(|group| &group.kubelet)),
            runtimes: group.map(|group| group.runtimes.clone()).unwrap_or_default(),
        }
    }
}

/// Reads container runtimes by their names.
fn runtimes(section: &Section<'_>) -> BTreeMap<String, String> {
    let read = |(name, value): (Spanned<&str>, &Value<'_>)| {
        let is_name = name.get_ref().parse::<NodeName>().is_ok() && *name.get_ref() != "runc";
        if !is_name {
            let message = format!("`{}` can't be the name of a further runtime", name.get_ref());
            section.sink.note(Problem::new(Code::BadName, message, name.span(), "").help(values::DNS_LABEL));
        }
        Some(((*name.get_ref()).to_owned(), section.sink.value_or_report(runtime(value))?))
    };
    section.entries().filter_map(read).collect()
}

fn runtime(value: &Value<'_>) -> Read<String> {
    let text = values::text(value)?;
    let has_only = |text: &str, more: &[u8]| text.bytes().all(|c| c.is_ascii_alphanumeric() || more.contains(&c));
    let is_path = text.starts_with('/') && !text.ends_with('/') && has_only(&text, b"/._-");
    let is_type = text.strip_prefix("io.containerd.").is_some_and(|rest| rest.contains(".v") && has_only(rest, b".-"));
    if is_path || is_type {
        return Ok(text);
    }
    let help = "write the absolute path of a program, or a type of containerd such as `io.containerd.runsc.v1`";
    Err(Problem::new(Code::BadText, format!("`{text}` is not a runtime"), value.span(), "").help(help))
}

/// Reads a list of taints. The result has them in the form `KEY=VALUE:EFFECT`.
fn taints(value: &Value<'_>) -> Read<BTreeSet<String>> {
    let mut taints: BTreeSet<String> = BTreeSet::new();
    for written in values::texts(value)? {
        let taint = taint(&written)?;
        if taints.iter().any(|other| taint_place(other) == taint_place(&taint)) {
            let message = format!("`{}` is there twice", written.get_ref());
            let problem = Problem::new(Code::BadLabel, message, written.span(), "key and effect again");
            return Err(problem.help("remove one of the two: a node has one taint for each key and effect"));
        }
        taints.insert(taint);
    }
    Ok(taints)
}

fn taint(written: &Spanned<String>) -> Read<String> {
    let text = written.get_ref().as_str();
    let bad = |message: String| Problem::new(Code::BadLabel, message, written.span(), "not a taint of yours");
    let (rest, effect) = text.rsplit_once(':').unwrap_or((text, ""));
    let (key, value) = rest.split_once('=').unwrap_or((rest, ""));
    if !EFFECTS.contains(&effect) || !labels::is_label_key(key) || !labels::is_label_word(value) {
        let help =
            "write `KEY=VALUE:EFFECT` or `KEY:EFFECT`; the effect is `NoSchedule`, `PreferNoSchedule` or `NoExecute`";
        return Err(bad(format!("`{text}` is not a taint")).help(help));
    }
    if taint_place(MAIN_TAINT).is_some_and(|(main, _)| main == key) {
        let help = "remove it: main nodes have it unless their table says `workloads = true`";
        return Err(bad(format!("FMP sets the taint `{key}` itself")).help(help));
    }
    if DOMAINS_OF_KUBERNETES.iter().any(|domain| key.starts_with(domain)) {
        return Err(
            bad(format!("Kubernetes sets the taint `{key}` itself")).help("choose a key with a domain of yours")
        );
    }
    Ok(format!("{key}={value}:{effect}"))
}
