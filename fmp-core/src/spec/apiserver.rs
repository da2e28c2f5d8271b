//! `[apiserver]`: who may log in to the API, what it refuses and records, and other flags of the API servers.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt::Write as _,
    ops::Range,
};

use toml::{Spanned, de::DeValue};

use super::{
    apiserver_flags::{self, Kind, OWNED_PLUGINS, PLUGINS, PLUGINS_WITH_SETTINGS, UNVERSIONED_SETTINGS},
    apiserver_values::{Flags, reachable_name},
    cluster::SettingsVersion,
    decode::{Read, Section, Value, wrong_type},
    forms::{CERTIFICATES, TEXT, TEXTS},
    key::{Change, Key, Presence, Table, Type},
    kubelet,
    problem::{Code, Problem, Sink},
    suggest::{self, closest},
    values,
};
use crate::{KubeVersion, manifest, tree::Tree};

/// The user's settings for API servers.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Apiserver {
    /// Flags with their values, by the names without `--`. The keys of `[apiserver.oidc]` are flags, too.
    pub flags: BTreeMap<String, String>,
    /// The claims that tokens of the OIDC issuer must have, each as `NAME=VALUE`.
    pub required_claims: BTreeSet<String>,
    /// The certificates by which API servers recognise the OIDC issuer, as PEM. If `None`, they use those of their host.
    pub oidc_authority: Option<String>,
    /// The audit policy as YAML. If `None`, FMP's own policy applies.
    pub audit_policy: Option<String>,
    /// Admission plug-ins that are on besides those that FMP or Kubernetes switches on.
    pub plugins: BTreeSet<String>,
    /// Admission plug-ins that are off although Kubernetes switches them on.
    pub disabled_plugins: BTreeSet<String>,
    /// The configuration of admission plug-ins, by their names.
    pub plugin_settings: BTreeMap<String, Tree>,
}

impl Apiserver {
    pub(super) fn write_for_digest(&self, text: &mut String) {
        let Self { flags, required_claims, oidc_authority, audit_policy, plugins, disabled_plugins, plugin_settings } =
            self;
        let mut line = |what: &str, value: &str| {
            // As JSON, a text with several lines fits on one.
            _ = writeln!(text, "apiserver {what} {}", Tree::Text(value.to_owned()).line());
        };
        flags.iter().for_each(|(name, value)| line(name, value));
        required_claims.iter().for_each(|claim| line("claim", claim));
        oidc_authority.iter().for_each(|value| line("oidc", value));
        audit_policy.iter().for_each(|value| line("audit", value));
        plugins.iter().for_each(|name| line("plugin", name));
        disabled_plugins.iter().for_each(|name| line("no-plugin", name));
        plugin_settings.iter().for_each(|(name, value)| line(name, &value.line()));
    }
}

const RESTART: Change = Change::Rolling("API servers restart");

/// A key of `[apiserver.oidc]` that is a text.
const fn oidc(name: &'static str, presence: Presence, example: &'static str, about: &'static str) -> Key {
    Key { name, takes: TEXT, presence, only_for: &[], example, change: RESTART, about }
}

/// The keys of `[apiserver.oidc]` whose values are flags, each with its flag.
const OIDC_FLAGS: [(&str, &str); 6] = [
    ("issuer", "oidc-issuer-url"),
    ("client-id", "oidc-client-id"),
    ("username-claim", "oidc-username-claim"),
    ("username-prefix", "oidc-username-prefix"),
    ("groups-claim", "oidc-groups-claim"),
    ("groups-prefix", "oidc-groups-prefix"),
];

pub(super) const TABLES: &[Table] = &[APISERVER, OIDC, ADMISSION, SETTINGS_OF_PLUGINS, FLAGS];

const APISERVER: Table = Table {
    path: "apiserver",
    required: false,
    about: "What the API servers record.",
    example: "[apiserver]\naudit-policy = \"\"\"\napiVersion: audit.k8s.io/v1\nkind: Policy\n\
              rules:\n  - level: Metadata\n\"\"\"\n",
    keys: &[Key {
        name: "audit-policy",
        takes: TEXT,
        presence: Presence::Optional("FMP's policy: who changed what, without the content of objects"),
        only_for: &[],
        example: "\"{apiVersion: audit.k8s.io/v1, kind: Policy, rules: [{level: Metadata}]}\"",
        change: RESTART,
        about: "The [audit policy](https://kubernetes.io/docs/tasks/debug/debug-cluster/audit/#audit-policy), as YAML \
                between two lines of `\"\"\"`. Never record the bodies of Secrets and tokens.",
    }],
};

const OIDC: Table = Table {
    path: "apiserver.oidc",
    required: false,
    about: "People log in with tokens of an OpenID Connect provider. What they may do is up to your RoleBindings. \
            [Details](https://kubernetes.io/docs/reference/access-authn-authz/authentication/#openid-connect-tokens)",
    example: "[apiserver.oidc]\nissuer = \"https://login.example.org/realms/fmp\"\nclient-id = \"kubernetes\"\n\
              username-claim = \"email\"\ngroups-claim = \"groups\"\ngroups-prefix = \"oidc:\"\n",
    keys: &[
        oidc(
            "issuer",
            Presence::Required,
            "\"https://login.example.org\"",
            "The provider's URL, exactly as its tokens have it under `iss`.",
        ),
        oidc("client-id", Presence::Required, "\"kubernetes\"", "The client for which the tokens are issued."),
        oidc("username-claim", Presence::Optional("`sub`"), "\"email\"", "The claim with the user's name."),
        oidc(
            "username-prefix",
            Presence::Optional("the issuer and `#`, or nothing for the claim `email`"),
            "\"oidc:\"",
            "What comes before the name, so that nobody gets the name of another user; `-` for nothing.",
        ),
        oidc(
            "groups-claim",
            Presence::Optional("users have no groups"),
            "\"groups\"",
            "The claim with the user's groups.",
        ),
        oidc(
            "groups-prefix",
            Presence::Optional("nothing"),
            "\"oidc:\"",
            "What comes before each group. From `settings = 3` on, `groups-claim` needs it.",
        ),
        Key {
            name: "required-claims",
            takes: TEXTS,
            presence: Presence::Default("[]"),
            only_for: &[],
            example: "[\"department=platform\"]",
            change: RESTART,
            about: "Claims that a token must have, as `NAME=VALUE`.",
        },
        Key {
            name: "authority",
            takes: CERTIFICATES,
            presence: Presence::Optional("the authorities that the main nodes trust"),
            only_for: &[],
            example: "\"-----BEGIN CERTIFICATE-----\\nMIIB\\n-----END CERTIFICATE-----\\n\"",
            change: RESTART,
            about: "The authority that has signed the provider's certificate.",
        },
    ],
};

const ADMISSION: Table = Table {
    path: "apiserver.admission",
    required: false,
    about: "[Admission plug-ins](https://kubernetes.io/docs/reference/access-authn-authz/admission-controllers/): they \
            refuse or change requests that RBAC allows.",
    example: "[apiserver.admission]\nenable = [\"PodNodeSelector\"]\n",
    keys: &[
        Key {
            name: "enable",
            takes: TEXTS,
            presence: Presence::Default("[]"),
            only_for: &[],
            example: "[\"PodNodeSelector\"]",
            change: RESTART,
            about: "Plug-ins besides those that Kubernetes or FMP switches on.",
        },
        Key {
            name: "disable",
            takes: TEXTS,
            presence: Presence::Default("[]"),
            only_for: &[],
            example: "[\"DefaultStorageClass\"]",
            change: RESTART,
            about: "Plug-ins that Kubernetes would switch on.",
        },
    ],
};

const SETTINGS_OF_PLUGINS: Table = Table {
    path: "apiserver.admission.configuration",
    required: false,
    about: "The configuration of admission plug-ins. It replaces the one that FMP has for the same plug-in.",
    example: "[apiserver.admission.configuration.PodSecurity]\n\
              apiVersion = \"pod-security.admission.config.k8s.io/v1\"\nkind = \"PodSecurityConfiguration\"\n\
              defaults = { enforce = \"baseline\", enforce-version = \"latest\" }\n\
              exemptions = { namespaces = [\"kube-system\"] }\n",
    keys: &[Key {
        name: "KEY",
        takes: Type::Any,
        presence: Presence::Optional("FMP's configuration, or the plug-in's default"),
        only_for: &[],
        example: "{ podNodeSelectorPluginConfig = { clusterDefaultNodeSelector = \"disk=ssd\" } }",
        change: RESTART,
        about: "A table with the fields that the plug-in's documentation has in YAML. The key is the plug-in's name.",
    }],
};

const FLAGS: Table = Table {
    path: "apiserver.flags",
    required: false,
    about: "Other [flags](https://kubernetes.io/docs/reference/command-line-tools-reference/kube-apiserver/) of the API \
            servers, without `--`. If a flag names a file, put that file on every main node: FMP neither copies nor \
            watches it.",
    example: "[apiserver.flags]\nevent-ttl = \"3h\"\nmax-requests-inflight = 800\n",
    keys: &[Key {
        name: "KEY",
        takes: Type::Any,
        presence: Presence::Optional("the API server's own default"),
        only_for: &[],
        example: "\"3h\"",
        change: RESTART,
        about: "A text, a number, `true` or `false`. FMP refuses flags that it decides itself, and names the key to use.",
    }],
};

/// `[apiserver]` as `cluster.toml` contains it.
pub(super) struct RawApiserver {
    apiserver: Apiserver,
    /// The names of flags and plug-ins, with their places.
    names: Vec<Spanned<String>>,
    /// The place of `groups-claim`, if the file contains it.
    groups_claim: Option<Range<usize>>,
}

pub(super) fn decode(section: &Section<'_>) -> RawApiserver {
    let (oidc, admission) = (section.section("oidc"), section.section("admission"));
    let mut names = Vec::new();
    let enabled = plugins(&admission, "enable", &BTreeSet::new(), &mut names);
    let mut apiserver = Apiserver {
        flags: flags(&section.section("flags"), &mut names),
        required_claims: oidc.value("required-claims", claims).map(Spanned::into_inner).unwrap_or_default(),
        oidc_authority: oidc.value("authority", values::certificates).map(Spanned::into_inner),
        audit_policy: section.value("audit-policy", audit_policy).map(Spanned::into_inner),
        disabled_plugins: plugins(&admission, "disable", &enabled, &mut names),
        plugins: enabled,
        plugin_settings: settings_of_plugins(&admission.section("configuration")),
    };
    let mut groups_claim = None;
    for (key, flag) in OIDC_FLAGS {
        let read = if key == "issuer" { issuer } else { values::text };
        let value = oidc.value(key, read);
        if key == "groups-claim" {
            groups_claim = value.as_ref().map(Spanned::span);
        }
        apiserver.flags.extend(value.map(|value| (flag.to_owned(), value.into_inner())));
    }
    RawApiserver { apiserver, names, groups_claim }
}

impl RawApiserver {
    /// Reports flags and plug-ins with which API servers of this version don't start.
    pub(super) fn check(&self, sink: &Sink, version: Option<KubeVersion>, settings: Option<SettingsVersion>) {
        self.check_groups(sink, settings);
        let flags = Flags { all: &self.apiserver.flags, version };
        for name in &self.names {
            let first = apiserver_flags::first_minor(name.get_ref());
            let removed = apiserver_flags::removed_in(name.get_ref());
            if let Some(first) = first.filter(|first| version.is_some_and(|version| version.minor < *first)) {
                let message = format!("API servers know `{}` since Kubernetes 1.{first}", name.get_ref());
                let problem = Problem::new(Code::BadName, message, name.span(), "too new");
                sink.note(problem.help("remove it until the upgrade"));
            } else if let Some(removed) = removed.filter(|removed| version.is_some_and(|it| it.minor >= *removed)) {
                let message = format!("Kubernetes 1.{removed} has removed `{}` from API servers", name.get_ref());
                sink.note(Problem::new(Code::BadName, message, name.span(), "no longer exists").help("remove it"));
            } else if let Some(advice) = flags.advice(name.get_ref()) {
                let message = format!("API servers don't start with this value of `{}`", name.get_ref());
                let problem = Problem::new(Code::BadText, message, name.span(), "");
                sink.note(problem.help(format!("write {advice}")));
            }
            if self.lacks_settings(name.get_ref(), settings) {
                let message = format!("the plug-in `{}` needs a configuration", name.get_ref());
                let help = format!("write it under [apiserver.admission.configuration.{}]", name.get_ref());
                sink.note(Problem::new(Code::BadText, message, name.span(), "not configured").help(help));
            }
        }
    }

    /// Reports that the identity provider can name the groups of the cluster, such as the administrators. Earlier versions of the
    /// settings allow it, and `fmp check` warns.
    fn check_groups(&self, sink: &Sink, settings: Option<SettingsVersion>) {
        let prefix = self.apiserver.flags.get("oidc-groups-prefix").map_or("", String::as_str);
        let group = reachable_name(prefix, "system:masters", "kubeadm:cluster-admins");
        let (Some(place), Some(group)) = (&self.groups_claim, group) else { return };
        if settings > Some(SettingsVersion::V2) {
            let message = format!("the identity provider can make anyone an administrator, by the group `{group}`");
            let problem = Problem::new(Code::BadText, message, place.clone(), "groups without a prefix of their own");
            sink.note(
                problem.help("write `groups-prefix = \"oidc:\"`, and put it before the groups in your RoleBindings"),
            );
        }
    }

    /// Whether this is an enabled plug-in that needs a configuration, and neither the user nor FMP has one.
    fn lacks_settings(&self, name: &str, settings: Option<SettingsVersion>) -> bool {
        let Apiserver { plugins, plugin_settings, .. } = &self.apiserver;
        let is_configured_by_fmp = name == "EventRateLimit" && settings != Some(SettingsVersion::V1);
        PLUGINS_WITH_SETTINGS.contains(&name)
            && plugins.contains(name)
            && !plugin_settings.contains_key(name)
            && !is_configured_by_fmp
    }

    pub(super) fn resolved(self) -> Apiserver {
        self.apiserver
    }
}

fn flags(section: &Section<'_>, names: &mut Vec<Spanned<String>>) -> BTreeMap<String, String> {
    let mut flags = BTreeMap::new();
    for (name, value) in section.entries() {
        let read = apiserver_flags::kind(&name).and_then(|kind| flag_value(kind, value));
        if let Some(value) = section.sink.value_or_report(read) {
            names.push(Spanned::new(name.span(), (*name.get_ref()).to_owned()));
            flags.insert((*name.get_ref()).to_owned(), value);
        }
    }
    flags
}

fn flag_value(kind: Kind, value: &Value<'_>) -> Read<String> {
    let text = match kubelet::tree(value)? {
        Tree::Text(text) => text,
        Tree::Whole(number) => number.to_string(),
        Tree::Bool(on) => on.to_string(),
        Tree::Null | Tree::Fraction(_) | Tree::List(_) | Tree::Map(_) => {
            return Err(wrong_type(value, "a text; join several values by commas"));
        }
    };
    let (is_good, wanted) = match kind {
        Kind::Duration => (values::is_duration(&text), "a time such as `90s` or `3h`"),
        Kind::Number => (text.parse::<i64>().is_ok(), "a whole number"),
        Kind::Switch => (["true", "false"].contains(&text.as_str()), "true or false"),
        Kind::Text => (true, "a text"),
    };
    if is_good {
        return Ok(text);
    }
    let problem = Problem::new(Code::BadText, format!("API servers don't start with `{text}` here"), value.span(), "");
    Err(problem.help(format!("write {wanted}")))
}

/// Reads the URL of an OIDC issuer. API servers refuse to start with another scheme than `https`.
fn issuer(value: &Value<'_>) -> Read<String> {
    let url = values::text(value)?;
    if url.strip_prefix("https://").is_some_and(|rest| !rest.is_empty() && !rest.contains(char::is_whitespace)) {
        return Ok(url);
    }
    let help = "write the URL as the provider's tokens have it under `iss`; it begins with `https://`";
    Err(Problem::new(Code::BadText, format!("`{url}` is not an issuer"), value.span(), "").help(help))
}

/// Reads a list of claims. API servers refuse to start with a claim of another form.
fn claims(value: &Value<'_>) -> Read<BTreeSet<String>> {
    let mut claims = BTreeSet::new();
    for claim in values::texts(value)? {
        let is_claim =
            claim.get_ref().split_once('=').is_some_and(|(name, value)| !name.is_empty() && !value.is_empty());
        if !is_claim {
            let message = format!("`{}` is not a claim with its value", claim.get_ref());
            let problem = Problem::new(Code::BadText, message, claim.span(), "");
            return Err(problem.help("write `NAME=VALUE`, such as `department=platform`"));
        }
        claims.insert(claim.into_inner());
    }
    Ok(claims)
}

fn audit_policy(value: &Value<'_>) -> Read<String> {
    let DeValue::String(text) = value.get_ref() else { return Err(wrong_type(value, "a text")) };
    let bad = |message: String| {
        let help = "write YAML with `apiVersion: audit.k8s.io/v1`, `kind: Policy` and at least one of `rules`, each \
                    with the `level` None, Metadata, Request or RequestResponse";
        Problem::new(Code::BadText, message, value.span(), "not an audit policy").help(help)
    };
    let policy = manifest::single_document(text).map_err(&bad)?;
    let has = |field: &str, wanted: &str| policy.get(field).and_then(Tree::text) == Some(wanted);
    let has_level = |rule: &Tree| {
        let level = rule.get("level").and_then(Tree::text);
        level.is_some_and(|level| ["None", "Metadata", "Request", "RequestResponse"].contains(&level))
    };
    let rules = policy.get("rules").and_then(Tree::list).unwrap_or_default();
    let has_rules = !rules.is_empty() && rules.iter().all(has_level);
    if !has("apiVersion", "audit.k8s.io/v1") || !has("kind", "Policy") || !has_rules {
        return Err(bad("this is not an audit policy".to_owned()));
    }
    match [&policy].into_iter().chain(rules).find_map(audit_mistake) {
        Some(mistake) => Err(bad(format!("API servers don't start with this audit policy: {mistake}"))),
        None => Ok(text.trim_end().to_owned() + "\n"),
    }
}

/// Finds what API servers refuse in an audit policy or in one of its rules
/// ([source](https://github.com/kubernetes/apiserver/blob/v0.29.15/pkg/apis/audit/validation/validation.go)).
fn audit_mistake(rule: &Tree) -> Option<&'static str> {
    const STAGES: [&str; 4] = ["RequestReceived", "ResponseStarted", "ResponseComplete", "Panic"];
    let is_stage = |stage: &Tree| STAGES.contains(&stage.text().unwrap_or_default());
    let is_url = |url: &Tree| {
        let url = url.text().unwrap_or_default();
        let before_end = url.strip_suffix('*').unwrap_or(url);
        url == "*" || (url.starts_with('/') && !before_end.contains('*'))
    };
    let has_names_only = |resource: &Tree| has_items(resource, "resourceNames") && !has_items(resource, "resources");
    if !items(rule, "omitStages").iter().all(is_stage) {
        Some("`omitStages` has an unknown stage")
    } else if !items(rule, "nonResourceURLs").iter().all(is_url) {
        Some("one of `nonResourceURLs` does not begin with `/`, or has a `*` before its end")
    } else if has_items(rule, "nonResourceURLs") && (has_items(rule, "resources") || has_items(rule, "namespaces")) {
        Some("a rule has `nonResourceURLs` beside `resources` or `namespaces`")
    } else if items(rule, "resources").iter().any(has_names_only) {
        Some("`resourceNames` needs `resources` beside it")
    } else {
        None
    }
}

fn items<'t>(tree: &'t Tree, key: &str) -> &'t [Tree] {
    tree.get(key).and_then(Tree::list).unwrap_or_default()
}

fn has_items(tree: &Tree, key: &str) -> bool {
    !items(tree, key).is_empty()
}

/// Reads a list of plug-ins. Those in `enabled` can't be disabled.
fn plugins(
    section: &Section<'_>,
    key: &str,
    enabled: &BTreeSet<String>,
    names: &mut Vec<Spanned<String>>,
) -> BTreeSet<String> {
    let written = section.value(key, values::texts).map_or_else(Vec::new, Spanned::into_inner);
    let mut plugins = BTreeSet::new();
    for name in written {
        let checked = plugin(name.get_ref(), name.span()).and_then(|()| match key {
            "disable" if OWNED_PLUGINS.contains(&name.get_ref().as_str()) || enabled.contains(name.get_ref()) => {
                let message = format!("the plug-in `{}` can't be disabled", name.get_ref());
                let help = "remove it from the list: the cluster relies on it, or `enable` has it, too";
                Err(Problem::new(Code::BadName, message, name.span(), "has to stay on").help(help))
            }
            _ => Ok(()),
        });
        if section.sink.value_or_report(checked).is_some() {
            plugins.insert(name.get_ref().clone());
            names.push(name);
        }
    }
    plugins
}

fn plugin(name: &str, place: Range<usize>) -> Read<()> {
    if PLUGINS.contains(&name) {
        return Ok(());
    }
    let label = suggest::label(closest(name, PLUGINS.iter().copied()));
    let problem = Problem::new(Code::BadName, format!("API servers have no plug-in `{name}`"), place, &label);
    Err(problem.help("write a name from the list of admission controllers in the documentation of Kubernetes"))
}

fn settings_of_plugins(section: &Section<'_>) -> BTreeMap<String, Tree> {
    let read = |(name, value): (Spanned<&str>, &Value<'_>)| {
        let settings = plugin(name.get_ref(), name.span()).and_then(|()| settings_of_plugin(&name, value));
        Some(((*name.get_ref()).to_owned(), section.sink.value_or_report(settings)?))
    };
    section.entries().filter_map(read).collect()
}

/// Reads the configuration of a plug-in. API servers refuse to start if they can't determine its type.
fn settings_of_plugin(name: &Spanned<&str>, value: &Value<'_>) -> Read<Tree> {
    if !matches!(value.get_ref(), DeValue::Table(_)) {
        return Err(wrong_type(value, "a table"));
    }
    let settings = kubelet::tree(value)?;
    let has_text = |field: &str| settings.get(field).and_then(Tree::text).is_some();
    if (has_text("apiVersion") && has_text("kind")) || UNVERSIONED_SETTINGS.contains(name.get_ref()) {
        return Ok(settings);
    }
    let message = format!("the configuration of `{}` has no type", name.get_ref());
    let problem = Problem::new(Code::BadText, message, name.span(), "`apiVersion` or `kind` is missing");
    Err(problem.help("write both fields as the plug-in's documentation has them"))
}
