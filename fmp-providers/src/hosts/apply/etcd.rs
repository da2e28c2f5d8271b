//! Steps for etcd: the first start of a member, a new etcd from the data of a single member, adding, promoting and removing
//! members, and saving the state of etcd.

use std::collections::BTreeMap;

use fmp_core::{
    NodeName,
    paths::{BACKUP_NOTE, key, unit},
};
use fmp_exec::{Applied, Failure, FailureKind, Retry};
use fmp_plan::action::{RiskyChange, SavedForm};

use super::{Work, permanent_failure};
use crate::{
    hosts::{FOLDERS, ledger},
    transport::Input,
};

const START: &str = include_str!("scripts/etcd.sh");
const CONTINUE: &str = include_str!("scripts/etcd-continue.sh");
const SAVE: &str = include_str!("scripts/etcd-save.sh");
const MEMBER: &str = include_str!("scripts/member.sh");

/// Starts the etcd member of the step's host on an empty data folder. The member's unit allows an empty data folder only if a
/// permit file exists.
pub(super) async fn start(
    work: Work<'_>,
    state: &str,
    members: &BTreeMap<NodeName, String>,
) -> Result<Applied, Failure> {
    let members: Vec<String> = members.iter().map(|(node, peer_url)| format!("{node}={peer_url}")).collect();
    let name = ledger::file_name(key::ETCD_MEMBER);
    let unit_name = ledger::file_name(&key::unit(unit::ETCD));
    let input = Input::from(members.join(",").as_str());
    work.run(work.host()?, START, &[state, &name, unit::ETCD, &unit_name, &work.directories.etcd], input).await
}

/// Starts a new etcd with the data of the member on the step's host, as its only member.
pub(super) async fn continue_alone(work: Work<'_>, peer_url: &str) -> Result<Applied, Failure> {
    let host = work.host()?;
    let script = format!("{FOLDERS}\n{CONTINUE}");
    work.run(host, &script, &[host.0.as_str(), peer_url, unit::ETCD, &work.directories.etcd], Input::Empty).await
}

/// Saves the state of etcd on `main`: as an encrypted backup, or as a snapshot.
pub(super) async fn save(
    work: Work<'_>,
    main: &NodeName,
    before: RiskyChange,
    form: SavedForm,
) -> Result<Applied, Failure> {
    let form = match form {
        SavedForm::Backup => "backup",
        SavedForm::Snapshot => "snapshot",
    };
    let [etcd, apiserver] = [unit::ETCD, unit::APISERVER].map(fmp_core::paths::start_record);
    let words = [form, before.snapshot(), unit::BACKUP, BACKUP_NOTE, &etcd, &apiserver];
    match work.run(work.named(main)?, SAVE, &words, Input::Empty).await {
        // Adding a member may be the fix for this main's problem, so a failed snapshot does not block the change.
        Err(failure) if before == RiskyChange::Members && failure.retry == Retry::Never && is_of_the_main(&failure) => {
            Ok(Applied::Done)
        }
        saved => saved,
    }
}

/// Whether the step failed because of the main's disk or programs.
const fn is_of_the_main(failure: &Failure) -> bool {
    matches!(failure.kind, FailureKind::NoRoom { .. } | FailureKind::Program { .. } | FailureKind::Other(_))
}

/// Changes the members of etcd through the first main whose etcd answers.
pub(super) async fn change(work: Work<'_>, how: &str, peer_url: &str, id: &str) -> Result<Applied, Failure> {
    let mut failure = permanent_failure("there is no main to ask");
    for main in work.mains() {
        match work.run(main, MEMBER, &[how, peer_url, id], Input::Empty).await {
            Err(error) if can_try_next_main(&error) => failure = error,
            answer => return answer,
        }
    }
    Err(failure)
}

/// Whether the failed command changed nothing and may succeed on another main.
pub(super) fn can_try_next_main(failure: &Failure) -> bool {
    let elsewhere = match failure.kind {
        FailureKind::Unreachable(_) => true,
        FailureKind::Other(_) | FailureKind::Program { .. } => failure.retry == Retry::Later,
        FailureKind::Lost(_)
        | FailureKind::Torn(_)
        | FailureKind::NoRoom { .. }
        | FailureKind::Undrained { .. }
        | FailureKind::Deadline { .. }
        | FailureKind::Fenced { .. }
        | FailureKind::Bundle(_) => false,
    };
    elsewhere && failure.effect == fmp_exec::Effect::None
}
