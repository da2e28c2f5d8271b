//! Reads the manifests, and finds the namespace, the entrance and the Secrets of the archive.

use std::collections::{BTreeMap, BTreeSet};

use fmp_core::{
    NodeName,
    manifest::{
        self, ManifestFile,
        chart::{self, SecretKeys},
    },
    platform::{DatabaseSet, INSTALLATION, LICENCE_SECRET, TLS_SECRET, WebEntrance, is_installation, is_key_of_secret},
    resource::Object,
    tree::Tree,
};
use miette::WrapErr as _;

use super::{
    Decisions, Entrance, RandomSecret, Report, argument, databases, listed,
    pods::{Needs, SecretUse, service_ports, short_name},
};

/// The namespace of objects that name none, until a person has decided it.
const UNDECIDED: &str = "fmp-undecided-namespace";

const DEFAULT_TITLE: &str = "Foresight Mobile Platform";

/// An archive without its images. Its values are only meaningful if the report is complete.
pub(super) struct Described {
    pub(super) title: String,
    pub(super) version: String,
    pub(super) namespace: String,
    pub(super) entrance: Option<WebEntrance>,
    pub(super) databases: BTreeMap<String, DatabaseSet>,
    pub(super) secrets: SecretKeys,
    /// The objects that don't belong to a database.
    pub(super) objects: Vec<Object>,
    pub(super) needs: Needs,
}

pub(super) fn describe(
    files: &[ManifestFile],
    decisions: &Decisions,
    report: &mut Report,
) -> miette::Result<Described> {
    let default = decisions.namespace.as_ref().map_or(UNDECIDED, NodeName::as_str);
    let parsed = chart::parse_in_namespace(files, default).map_err(miette::Report::new);
    let (folder, shipped) = parsed.wrap_err("the manifests can't be packed; `--skip PATH` leaves out a file")?;
    let mut objects = folder.objects;
    report.objects = objects.len();
    check_objects(&objects, report);
    let version = decisions.version.clone().filter(|version| version.contains(|c: char| c.is_ascii_digit()));
    if version.is_none() {
        report.ask("Which version of the platform is this?".to_owned(), ["--platform-version NUMBER".to_owned()]);
    }
    let (needs, namespace) = (Needs::of(&objects), namespace(&objects, decisions, report));
    let all = objects.clone();
    let databases = databases::take(&mut objects, decisions, report);
    Ok(Described {
        title: decisions.title.as_deref().unwrap_or(DEFAULT_TITLE).to_owned(),
        version: version.unwrap_or_default(),
        namespace,
        entrance: entrance(&all, &objects, decisions, report),
        databases,
        secrets: secrets(&needs, &shipped, decisions, report),
        objects,
        needs,
    })
}

fn check_objects(objects: &[Object], report: &mut Report) {
    if objects.is_empty() {
        report.lacks("The folder has no objects in files that end with .yaml, .yml or .json.".to_owned(), []);
    }
    if objects.iter().any(is_installation) {
        report.lacks(format!("FMP creates ConfigMap/{INSTALLATION} itself. Remove it from the manifests."), []);
    }
    let is_hook = |object: &&Object| manifest::annotation(&object.tree(), "helm.sh/hook").is_some();
    let hooks: Vec<String> = objects.iter().filter(is_hook).map(short_name).collect();
    if !hooks.is_empty() {
        report.notes.push(format!("hooks of Helm are applied together with all other objects: {}", listed(hooks)));
    }
}

fn namespace(objects: &[Object], decisions: &Decisions, report: &mut Report) -> String {
    let mut named: BTreeSet<&str> = objects.iter().filter_map(Object::namespace).collect();
    named.extend(decisions.namespace.as_ref().map(NodeName::as_str));
    if named.remove(UNDECIDED) || named.is_empty() && !objects.is_empty() {
        let answers = named.iter().copied().chain(named.is_empty().then_some("NAME"));
        let what = "Into which namespace do the objects go that name none?".to_owned();
        report.ask(what, answers.map(|name| format!("--namespace {name}")));
    }
    if named.len() > 1 {
        let what = format!(
            "An archive has one namespace, and these are named: {}. Leave out the objects of the others, and apply them as \
             your own manifests.",
            listed(&named)
        );
        report.ask(what, ["--skip PATH".to_owned()]);
    }
    named.first().copied().unwrap_or_default().to_owned()
}

/// `others` are those of `all` objects that don't belong to a database.
fn entrance(all: &[Object], others: &[Object], decisions: &Decisions, report: &mut Report) -> Option<WebEntrance> {
    let what = match &decisions.entrance {
        Some(Entrance::None) => return None,
        Some(Entrance::Service(service, port)) => {
            if all.iter().any(|object| object.name() == service && service_ports(object).contains(port)) {
                return Some(WebEntrance { service: service.clone(), port: *port });
            }
            format!("`--entrance` names {service}:{port}, and no Service has this name and TCP port.")
        }
        None if all.iter().all(|object| service_ports(object).is_empty()) => return None,
        None => "Which Service answers requests for the platform's domain?".to_owned(),
    };
    // A headless Service is for connections to single pods.
    let has_address = |object: &&Object| object.tree().at(["spec", "clusterIP"]).and_then(Tree::text) != Some("None");
    let answers = others.iter().filter(has_address).flat_map(|object| {
        service_ports(object).into_iter().map(|port| format!("--entrance {}:{port}", object.name()))
    });
    report.ask(what, answers.chain(["--entrance none".to_owned()]));
    None
}

/// The Secrets that FMP creates. `shipped` are those in the manifests, whose values are never packed.
fn secrets(needs: &Needs, shipped: &SecretKeys, decisions: &Decisions, report: &mut Report) -> SecretKeys {
    let (mut random, mut decided, unused) = (SecretKeys::new(), BTreeSet::new(), SecretUse::default());
    // FMP makes these two from files that `cluster.toml` names.
    decided.extend([LICENCE_SECRET, TLS_SECRET]);
    let names = decisions.secrets.iter().map(|secret| &secret.name).chain(&decisions.own_secrets);
    for name in names.filter(|name| !decided.insert(name.as_str())) {
        report.ask(format!("There are two decisions about the Secret {name}, or `cluster.toml` provides it."), []);
    }
    for RandomSecret { name, keys } in &decisions.secrets {
        let used = needs.secrets.get(name).unwrap_or(&unused);
        let stated = used.keys.iter().chain(shipped.get(name).into_iter().flatten());
        let all: BTreeSet<String> = stated.chain(keys).cloned().collect();
        if all.is_empty() || used.is_taken_whole && keys.is_empty() && !shipped.contains_key(name) {
            let what = format!("Which keys has the Secret {name}? The manifests don't name all of them.");
            report.ask(what, [format!("--secret {name}:KEY,KEY")]);
        } else if let Some(key) = all.iter().find(|key| !is_key_of_secret(key)) {
            let what =
                format!("FMP can't create the key `{key}` of the Secret {name}. It takes letters, 0-9, `-` and `_`.");
            report.ask(what, [format!("--own-secret {name}")]);
        }
        random.insert(name.clone(), all);
    }
    let required = needs.secrets.iter().filter(|(_, used)| !used.users.is_empty()).map(|(name, _)| name);
    let open: BTreeSet<&String> =
        required.chain(shipped.keys()).filter(|name| !decided.contains(name.as_str())).collect();
    for name in open {
        ask_for_secret(name, needs.secrets.get(name).unwrap_or(&unused), shipped.get(name), report);
    }
    for (name, file) in [(LICENCE_SECRET, "licence"), (TLS_SECRET, "tls")] {
        if needs.secrets.contains_key(name) || shipped.contains_key(name) {
            report.notes.push(format!("the Secret {name} needs `{file}` under [platform] in cluster.toml"));
        }
    }
    if !decisions.own_secrets.is_empty() {
        report.notes.push(format!("FMP does not create these Secrets: {}", listed(&decisions.own_secrets)));
    }
    random
}

fn ask_for_secret(name: &str, used: &SecretUse, shipped: Option<&BTreeSet<String>>, report: &mut Report) {
    let mut sentences = vec![format!("Does FMP fill the Secret {name} with random values, or do you create it?")];
    if !used.users.is_empty() {
        sentences.push(format!("It is used by {}.", listed(&used.users)));
    }
    let keys: BTreeSet<&String> = used.keys.iter().chain(shipped.into_iter().flatten()).collect();
    if !keys.is_empty() {
        sentences.push(format!("Its keys: {}.", listed(keys)));
    }
    if shipped.is_some() {
        sentences.push("Its values in the manifests are not packed.".to_owned());
    }
    let (name, keys) = (argument(name), if used.is_taken_whole && shipped.is_none() { ":KEY,KEY" } else { "" });
    report.ask(sentences.join(" "), [format!("--secret {name}{keys}"), format!("--own-secret {name}")]);
}
