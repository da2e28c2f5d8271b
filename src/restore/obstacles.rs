//! Decides whether a backup may be restored on the mains as they are.
//!
//! A restore never replaces data that an etcd has used. A person who wants to give up such data moves it away.

use std::collections::BTreeMap;

use fmp_core::{
    NodeName,
    backup::{Backup, SNAPSHOT},
    observed::{Fact, LedgerEntry, Observation, Observed},
    role::paths::key,
    spec::{Role, Spec},
};
use fmp_providers::hosts::EtcdOrigin;

/// Returns why the backup can't be restored now, with what a person can do. `origins` names the restore that has made the data of a
/// main.
pub(super) fn find(
    spec: &Spec,
    observed: &Observed,
    backup: &Backup,
    origins: &BTreeMap<NodeName, EtcdOrigin>,
) -> Vec<String> {
    let directory = &spec.profile.settings.directories.etcd;
    let give_up = format!(
        "to go back to the backup and lose every later change, run `systemctl stop etcd` and move {directory}/member out of \
         {directory} on each main that has it"
    );
    if observed.etcd.known().is_some() {
        return vec![format!("the cluster is alive: its etcd answers, so nothing has to be restored; {give_up}")];
    }
    let machines = observed.machines.known().into_iter().flat_map(BTreeMap::keys);
    let unnamed = machines.filter(|name| !spec.has_table(name.as_str()));
    let mut found: Vec<String> = unnamed
        .map(|name| {
            format!("{name} may run a member of etcd: its machine exists, and cluster.toml does not name it; write its table back")
        })
        .collect();
    let first = origins.values().next();
    for (name, node) in spec.everyone() {
        let is_main = spec.has_role(name.as_str(), Role::Main);
        match observed.hosts.get(name) {
            Some(Fact::Known(host)) => {
                if let Some(id) = host.cluster_id.known().filter(|id| **id != backup.cluster_id) {
                    found.push(format!(
                        "{name} belongs to the cluster {id}, and the backup is one of {}; clean it, or take it out of cluster.toml",
                        backup.cluster_id
                    ));
                }
                let is_of_this_restore = origins
                    .get(name)
                    .is_some_and(|origin| backup.files.get(SNAPSHOT) == Some(&origin.snapshot) && Some(origin) == first);
                if host.etcd_data && !is_of_this_restore {
                    found.push(format!(
                        "{name} has data of etcd; if most mains have theirs, `fmp apply` starts the cluster with it; {give_up}"
                    ));
                }
            }
            Some(Fact::Unknown(why)) if is_main && !observed.is_off(name) => found.push(format!(
                "{name} ({}) does not say whether it has data of etcd: {why}; bring it back, or take its table out of cluster.toml \
                 if its machine is gone for good",
                node.address
            )),
            Some(Fact::Absent | Fact::Unknown(_)) | None => {}
        }
    }
    found
}

/// Returns why the missing machine of a main can't be provisioned now. The main may still have one, with data of etcd, at a place
/// where FMP no longer looks.
pub(super) fn of_new_machines(spec: &Spec, observed: &Observation) -> Vec<String> {
    let mut found = Vec::new();
    for (main, node) in spec.mains().filter(|(main, _)| matches!(observed.hosts.get(*main), Some(Fact::Absent))) {
        if let Err(until) = fmp_plan::check_place_of_machine(spec, observed, &observed.details, main, node) {
            found.push(format!("the machine of {main} waits until {until}"));
        }
    }
    found
}

/// Returns the observation that the next `fmp apply` will make of restored mains, as far as the planner's checks for foreign hosts need
/// it.
pub(super) fn after_restore(spec: &Spec, observed: &Observed, backup: &Backup) -> Observed {
    let mut after = observed.clone();
    for (main, _) in spec.mains() {
        let Some(Fact::Known(host)) = after.hosts.get_mut(main) else { continue };
        host.cluster_id = Fact::Known(backup.cluster_id.clone());
        (host.etcd_data, host.etcd_born) = (true, true);
        let entry = LedgerEntry {
            kind: key::ETCD_MEMBER.to_owned(),
            cluster_id: backup.cluster_id.clone(),
            previous: "absent".to_owned(),
        };
        host.ledger.entry(key::ETCD_MEMBER.to_owned()).or_insert(entry);
    }
    after
}

#[cfg(test)]
mod tests {
    use fmp_core::{Digest, profile::Profiles, spec};

    use super::*;

    /// A cluster with three mains. The third main was replaced by a new machine.
    const CLUSTER: &str = include_str!("../../tests/released/stored/replaced/cluster.toml");
    const OBSERVED: &str = include_str!("../../tests/released/stored/replaced/observed.json");

    fn spec() -> Spec {
        spec::parse("cluster.toml", CLUSTER, &Profiles::shipped()).unwrap()
    }

    fn backup() -> Backup {
        Backup {
            format: fmp_core::backup::FORMAT,
            cluster: "replaced".to_owned(),
            cluster_id: "0a72ac03e0a3".to_owned(),
            node: "main-1".parse().unwrap(),
            created: 1_699_990_000,
            kubernetes: "1.29.15".parse().unwrap(),
            revision: 3,
            keys: 8,
            files: BTreeMap::from([(SNAPSHOT.to_owned(), Digest::of("a snapshot"))]),
        }
    }

    fn origin(token: &str) -> EtcdOrigin {
        EtcdOrigin { token: token.to_owned(), snapshot: Digest::of("a snapshot") }
    }

    /// The state of the cluster after its etcd has ended.
    fn without_etcd() -> Observed {
        let observed: Observed = serde_json::from_str(OBSERVED).unwrap();
        Observed { etcd: Fact::Unknown("no answer".to_owned()), ..observed }
    }

    #[track_caller]
    fn says(found: &[String], words: &[&str]) {
        assert_eq!(found.len(), words.len(), "{found:#?}");
        for (obstacle, words) in found.iter().zip(words) {
            assert!(obstacle.contains(words), "{obstacle}");
        }
    }

    #[test]
    fn a_living_cluster_is_not_restored() {
        let observed: Observed = serde_json::from_str(OBSERVED).unwrap();
        says(&find(&spec(), &observed, &backup(), &BTreeMap::new()), &["its etcd answers"]);
    }

    #[test]
    fn data_that_an_etcd_has_used_is_not_replaced() {
        let found = find(&spec(), &without_etcd(), &backup(), &BTreeMap::new());
        says(&found, &["main-1 has data of etcd", "main-2 has data of etcd"]);
    }

    #[test]
    fn an_interrupted_restore_continues_but_not_with_another_one() {
        let mains = ["main-1", "main-2"].map(|main| main.parse::<NodeName>().unwrap());
        let origins = |tokens: [&str; 2]| -> BTreeMap<NodeName, EtcdOrigin> {
            mains.iter().cloned().zip(tokens.map(origin)).collect()
        };
        says(&find(&spec(), &without_etcd(), &backup(), &origins(["one", "one"])), &[]);
        says(&find(&spec(), &without_etcd(), &backup(), &origins(["one", "two"])), &["main-2 has data"]);
        let files = BTreeMap::from([(SNAPSHOT.to_owned(), Digest::of("a later snapshot"))]);
        let other = Backup { files, ..backup() };
        says(&find(&spec(), &without_etcd(), &other, &origins(["one", "one"])), &["main-1 has", "main-2 has"]);
    }

    #[test]
    fn a_backup_of_another_cluster_or_a_silent_main_stops_the_restore() {
        let mut observed = without_etcd();
        for host in observed.hosts.values_mut() {
            if let Fact::Known(host) = host {
                host.etcd_data = false;
            }
        }
        says(&find(&spec(), &observed, &backup(), &BTreeMap::new()), &[]);
        let other = Backup { cluster_id: "c0ffee".to_owned(), ..backup() };
        let foreign = "belongs to the cluster 0a72ac03e0a3, and the backup is one of c0ffee";
        says(&find(&spec(), &observed, &other, &BTreeMap::new()), &[foreign, foreign]);
        observed.hosts.insert("main-3".parse().unwrap(), Fact::Unknown("no route".to_owned()));
        says(&find(&spec(), &observed, &backup(), &BTreeMap::new()), &["main-3 (198.18.0.13) does not say"]);
    }

    #[test]
    fn a_machine_that_is_not_asked_may_run_a_member_of_etcd() {
        let mut observed = without_etcd();
        let Fact::Known(machines) = &mut observed.machines else { panic!("the machines are known") };
        let machine = machines.values().next().unwrap().clone();
        machines.insert("main-4".parse().unwrap(), machine);
        let found = find(&spec(), &observed, &backup(), &BTreeMap::new());
        says(&found, &["main-4 may run a member of etcd", "main-1 has", "main-2 has"]);
    }

    #[test]
    fn a_main_whose_earlier_place_is_unknown_gets_a_machine_only_with_the_consent() {
        let mut observed = Observation::from(without_etcd());
        observed.observed.api = Fact::Unknown("no answer".to_owned());
        observed.observed.hosts.insert("main-3".parse().unwrap(), Fact::Absent);
        let found = |consents: &str| {
            let text = format!("{consents}\n{}", include_str!("../../fixtures/scenarios/hypervisors/three.toml"));
            of_new_machines(&spec::parse("cluster.toml", &text, &Profiles::shipped()).unwrap(), &observed)
        };
        says(&found(""), &["the machine of main-3 waits until the API says where its machine was"]);
        says(&found("consent = ['destroyed main-3']"), &[]);
    }

    #[test]
    fn the_next_plan_accepts_restored_mains() {
        let after = after_restore(&spec(), &without_etcd(), &backup());
        let host = after.host(&"main-3".parse().unwrap()).unwrap();
        assert!(host.etcd_data && host.ledger.contains_key(key::ETCD_MEMBER));
    }
}
