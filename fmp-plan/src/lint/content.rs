//! Checks what steps write: texts, paths, modes and names. Also checks that the plan contains no secret.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::SocketAddrV4,
};

use fmp_core::{Digest, NodeName};

use super::{Findings, Rule};
use crate::{
    Plan, Step,
    action::{Action, PackageInstall, PackagesFrom},
};

/// Checks what can be judged from a single step.
pub(super) fn check_step(step: &Step, findings: &mut Findings) {
    let description = step.action.describe();
    for path in &description.paths {
        if let Some(wrong) = path_mistake(path) {
            findings.add(Rule::Path, &step.id, format!("`{path}` {wrong}"));
        }
    }
    for url in &description.peer_urls {
        let address = url.strip_prefix("https://").and_then(|address| address.parse::<SocketAddrV4>().ok());
        if address.is_none_or(|address| address.port() == 0) {
            findings.add(Rule::PeerUrl, &step.id, format!("`{url}` is not `https://ADDRESS:PORT`"));
        }
    }
    if let Some(name) = invalid_name(&step.action) {
        findings.add(Rule::Name, &step.id, format!("`{name}` is not a valid name for what this step changes"));
    }
    match &step.action {
        Action::WriteFiles { files, .. } => {
            for file in files.iter().filter(|file| file.mode & !0o755 != 0 || file.mode & 0o400 == 0) {
                findings.add(Rule::Mode, &step.id, format!("{} would have mode {:04o}", file.path, file.mode));
            }
        }
        Action::IssueCertificates { certificates } => {
            for issue in certificates {
                let request = &issue.request;
                if request.common_name.trim().is_empty() || request.days <= request.renew_days {
                    let message = format!("{} has no common name, or is due for renewal as soon as issued", issue.path);
                    findings.add(Rule::Certificate, &step.id, message);
                }
            }
        }
        _ => {}
    }
}

fn path_mistake(path: &str) -> Option<&'static str> {
    let Some(parts) = path.strip_prefix('/') else { return Some("is not absolute") };
    let printable = |c: char| c.is_ascii_graphic();
    if parts.split('/').any(|part| matches!(part, "" | "." | "..")) {
        Some("has an empty, `.` or `..` component")
    } else if !parts.chars().all(printable) {
        Some("contains a space, a control character or a non-ASCII character")
    } else {
        None
    }
}

const fn is_disk_name_char(c: char) -> bool {
    c.is_ascii_alphanumeric() || matches!(c, '-' | '_' | '.' | ':' | '+' | '=' | '@')
}

fn is_stable(disk: &str) -> bool {
    disk.strip_prefix("/dev/disk/by-id/").is_some_and(|name| name.chars().all(is_disk_name_char))
}

fn is_logical(disk: &str) -> bool {
    let of_lvm = |word: &str| {
        word.starts_with(|c: char| c.is_ascii_lowercase())
            && word.chars().all(|c| matches!(c, 'a'..='z' | '0'..='9' | '-'))
    };
    let names = disk.strip_prefix("/dev/").and_then(|names| names.split_once('/'));
    names.is_some_and(|(group, volume)| of_lvm(group) && of_lvm(volume))
}

fn invalid_name(action: &Action) -> Option<&str> {
    let plain = |c: char| c.is_ascii_alphanumeric() || "-_.@".contains(c);
    let graphic = |text: &str| !text.is_empty() && text.chars().all(|c| c.is_ascii_graphic());
    let is_unit = |unit: &str| {
        let stem = unit.strip_suffix(".service").or_else(|| unit.strip_suffix(".timer"));
        stem.is_some_and(|stem| !stem.is_empty() && stem.chars().all(plain))
    };
    let is_mount = |unit: &str| {
        unit.strip_suffix(".mount").is_some_and(|stem| !stem.is_empty() && stem.chars().all(|c| plain(c) || c == '\\'))
    };
    let (name, good): (&str, bool) = match action {
        Action::StartUnit { unit }
        | Action::RestartUnit { unit, .. }
        | Action::ReloadUnit { unit }
        | Action::EnableUnit { unit } => (unit, is_unit(unit)),
        Action::StopUnits { units } | Action::Reboot { units } => match units.iter().find(|unit| !is_unit(unit)) {
            Some(unit) => (unit, false),
            None => ("no unit", !units.is_empty()),
        },
        Action::RemoveEtcdMember { id, .. } => {
            (id, !id.is_empty() && id.chars().all(|c| matches!(c, '0'..='9' | 'a'..='f')))
        }
        Action::ImportImage { reference, .. }
        | Action::StoreImage { reference, .. }
        | Action::PullImage { reference, .. } => (reference, graphic(reference)),
        Action::ApplyObject { key, .. } | Action::DeleteObject { key, .. } | Action::AwaitRollout { key } => {
            (key, graphic(key) && key.split('/').count() == 3 && !key.starts_with('/') && !key.ends_with('/'))
        }
        Action::InstallPackages { packages, from, .. } => match invalid_package_name(packages, from, is_unit) {
            Some(wrong) => (wrong, false),
            None => ("no package", !packages.is_empty()),
        },
        Action::UpdatePackages { versions, from, .. } => {
            let wrong = versions.iter().flat_map(<[_; 2]>::from).find(|word| !is_word_of_package(word, "+-._:~^"));
            match wrong.map(|word| &**word).or_else(|| invalid_package_name(&[], from, is_unit)) {
                Some(wrong) => (wrong, false),
                None => ("no package", !versions.is_empty()),
            }
        }
        Action::MakeVolume { disk, group: None, .. } | Action::GrowVolume { disk, group: None, .. } => {
            (disk, is_stable(disk))
        }
        Action::MakeVolume { disk, group: Some(group), .. } | Action::GrowVolume { disk, group: Some(group), .. } => {
            match group.disks.iter().find(|member| !is_stable(&member.disk)) {
                Some(member) => (&member.disk, false),
                None => (disk, **disk == *group.logical.device() && is_logical(disk) && !group.disks.is_empty()),
            }
        }
        Action::MountVolume { disk, mounts, .. } => match mounts.iter().find(|mount| !is_mount(&mount.unit)) {
            Some(mount) => (&mount.unit, false),
            None => (disk, (is_stable(disk) || is_logical(disk)) && !mounts.is_empty()),
        },
        Action::ProvisionMachine { request } => {
            let names = [&request.storage, &request.bridge, &request.place.host, &request.user];
            let is_name = |name: &str| graphic(name) && !name.starts_with('-') && !name.contains([',', '/', '=']);
            (names.into_iter().find(|name| !is_name(name))?, false)
        }
        Action::Upload { name, .. } => (name, !name.is_empty() && name.chars().all(plain)),
        _ => return None,
    };
    (!good).then_some(name)
}

/// Returns a wrong name of a package or unit. Names of packages become arguments of a package manager, so they must not
/// begin like an option.
fn invalid_package_name<'a>(
    packages: &'a [PackageInstall],
    from: &'a PackagesFrom,
    is_unit: impl Fn(&str) -> bool,
) -> Option<&'a str> {
    let names = packages.iter().map(|package| &*package.name).chain(from.files().iter().map(|file| &*file.package));
    let units = packages.iter().flat_map(|package| &package.quiet).map(|unit| &**unit);
    let wrong_unit = units.into_iter().find(|unit| !is_unit(unit));
    names.into_iter().find(|name| !is_word_of_package(name, "+-._")).or(wrong_unit)
}

/// Whether a name or a version begins with a letter or digit, and has no other characters than these and `signs`.
fn is_word_of_package(word: &str, signs: &str) -> bool {
    let begins = |c: char| c.is_ascii_alphanumeric();
    word.starts_with(begins) && word.chars().all(|c| begins(c) || signs.contains(c))
}

/// Checks that the plan has exactly the texts that its steps write, and that no two steps of a host write the same
/// path.
pub(super) fn check_texts(plan: &Plan, findings: &mut Findings) {
    let mut used: BTreeSet<Digest> = BTreeSet::new();
    let mut writers: BTreeMap<(&NodeName, &str), &Step> = BTreeMap::new();
    for step in &plan.steps {
        let description = step.action.describe();
        for digest in description.texts {
            used.insert(digest);
            if !plan.texts.contains_key(&digest) {
                findings.add(Rule::Text, &step.id, format!("writes {digest}, which is not among the plan's texts"));
            }
        }
        for (node, path) in
            step.subject.node().into_iter().flat_map(|node| description.paths.iter().map(move |path| (node, *path)))
        {
            if let Some(other) = writers.insert((node, path), step) {
                findings.add(Rule::Path, &step.id, format!("`{path}` is written by {} as well", other.id));
            }
        }
    }
    for (digest, text) in &plan.texts {
        if Digest::of(&**text) != *digest {
            findings.add(Rule::Text, digest, "the text stored under this digest does not match it");
        }
        if !used.contains(digest) {
            findings.add(Rule::Text, digest, "no step writes it");
        }
    }
}

/// Words that only occur in secrets.
const SECRETS: [&str; 4] = ["PRIVATE KEY-----", "client-key-data:", "\"kind\":\"Secret\"", "kind: Secret\n"];

pub(super) fn check_secrets(plan: &Plan, findings: &mut Findings) {
    let mut look = |at: &str, text: &str| {
        let keys = text.contains("EncryptionConfiguration") && text.contains("secret:");
        if keys || SECRETS.iter().any(|secret| text.contains(secret)) {
            findings.add(Rule::Secret, at, "it holds what looks like a secret");
        }
    };
    plan.texts.iter().for_each(|(digest, text)| look(&digest.to_string(), text));
    plan.steps.iter().for_each(|step| look(step.id.as_str(), &step.reason));
    plan.waiting.iter().for_each(|item| look(&item.what, &item.until));
    plan.basis.facts.iter().for_each(|fact| look(&fact.key.to_string(), &fact.value));
    for change in &plan.changes {
        change.why.iter().chain(&change.diff).for_each(|text| look(&change.id, text));
    }
}
