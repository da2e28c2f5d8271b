//! Finds out who creates the Secrets that the manifests contain or use.

use std::collections::BTreeSet;

use fmp_core::{
    manifest::chart::SecretKeys,
    platform::{LICENCE_KEY, LICENCE_SECRET, TLS_KEYS, TLS_SECRET, is_key_of_secret},
};

use super::{
    Decisions, RandomSecret, Report, argument, listed,
    pods::{Needs, SecretUse},
};

/// Returns the keys of each Secret that FMP fills with random values. `shipped` has the keys of the Secrets in the vendor's
/// manifests. FMP never packs their values.
pub(super) fn decide(needs: &Needs, shipped: &SecretKeys, decisions: &Decisions, report: &mut Report) -> SecretKeys {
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
    check_secrets_from_files(needs, shipped, report);
    for (name, users) in needs.credentials.iter().filter(|(name, _)| !decided.contains(name.as_str())) {
        let what =
            format!("FMP does not create the Secret {name} for a registry or for TLS. It is used by {}", listed(users));
        report.notes.push(what);
    }
    if !decisions.own_secrets.is_empty() {
        report.notes.push(format!("FMP does not create these Secrets: {}", listed(&decisions.own_secrets)));
    }
    random
}

/// Checks that pods use only those keys of the licence and the certificate that FMP creates.
fn check_secrets_from_files(needs: &Needs, shipped: &SecretKeys, report: &mut Report) {
    for (name, file, keys) in [(LICENCE_SECRET, "licence", &[LICENCE_KEY][..]), (TLS_SECRET, "tls", &TLS_KEYS)] {
        if needs.secrets.contains_key(name) || needs.credentials.contains_key(name) || shipped.contains_key(name) {
            report.notes.push(format!("the Secret {name} needs `{file}` under [platform] in cluster.toml"));
        }
        let used = needs.secrets.get(name).into_iter().flat_map(|used| &used.keys);
        for key in used.filter(|key| !keys.contains(&key.as_str())) {
            let what =
                format!("A pod needs the key {key} of the Secret {name}, and FMP creates only {}.", listed(keys));
            report.lacks(format!("{what} Correct the manifests."), []);
        }
    }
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
