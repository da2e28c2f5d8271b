//! Reads the manifests, and finds the namespace and the entrance of the archive.

use std::collections::{BTreeMap, BTreeSet};

use fmp_core::{
    NodeName,
    manifest::{
        self, ManifestFile,
        chart::{self, SecretKeys, Shipped},
    },
    platform::{DatabaseSet, INGRESS, INSTALLATION, WebEntrance, is_installation, is_older},
    profile::Profiles,
    resource::Object,
    tree::Tree,
};
use miette::WrapErr as _;

use super::{
    Decisions, Entrance, Report, databases, listed,
    pods::{Needs, service_ports, short_name},
    secrets,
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
    let Shipped { mut objects, secrets: shipped, namespaces_of_secrets, other_hooks, .. } =
        parsed.wrap_err("the manifests can't be packed; `--skip PATH` leaves out a file")?;
    report.objects = objects.len();
    check_objects(&objects, report);
    if !other_hooks.is_empty() {
        let hooks = other_hooks.join(", ");
        report.notes.push(format!("left out, since Helm runs them only to test, delete or roll back: {hooks}"));
    }
    let version = version(decisions, report);
    let (needs, namespace) = (Needs::of(&objects), namespace(&objects, &namespaces_of_secrets, decisions, report));
    let all = objects.clone();
    let databases = databases::take(&mut objects, decisions, report);
    Ok(Described {
        title: decisions.title.as_deref().unwrap_or(DEFAULT_TITLE).to_owned(),
        version,
        namespace,
        entrance: entrance(&all, &objects, decisions, report),
        databases,
        secrets: secrets::decide(&needs, &shipped, decisions, report),
        objects,
        needs,
    })
}

fn version(decisions: &Decisions, report: &mut Report) -> String {
    let Some(version) = decisions.version.clone().filter(|version| version.contains(|c: char| c.is_ascii_digit()))
    else {
        report.ask("Which version of the platform is this?".to_owned(), ["--platform-version NUMBER".to_owned()]);
        return String::new();
    };
    // A profile of the user may allow it.
    let profiles = Profiles::shipped();
    let mut limits = profiles.names().filter_map(|name| profiles.load(name).ok()?.platform);
    if let Some(least) = limits.find(|least| is_older(&version, least)) {
        report.notes.push(format!("version {version} is too old: FMP installs {least} and later"));
    }
    version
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
        report.notes.push(format!(
            "Jobs among these hooks of Helm run at their events, as those of a chart: {}",
            listed(hooks)
        ));
    }
}

fn namespace(objects: &[Object], of_secrets: &BTreeSet<String>, decisions: &Decisions, report: &mut Report) -> String {
    let mut named: BTreeSet<&str> = objects.iter().filter_map(Object::namespace).collect();
    named.extend(of_secrets.iter().map(String::as_str));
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
        Some(Entrance::Service(..)) if all.iter().any(|it| it.kind() == "Ingress" && it.name() == INGRESS) => {
            let what =
                format!("FMP creates Ingress/{INGRESS} for `--entrance`, and the manifests have one of this name.");
            report.ask(what, ["--entrance none".to_owned(), "--skip PATH".to_owned()]);
            return None;
        }
        // With `external`, the entrance would lead to a database server.
        Some(Entrance::Service(service, _)) if decisions.databases.iter().any(|it| it.service == *service) => {
            format!("`--entrance` and `--database` name the same Service {service}.")
        }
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
