//! Observes hosts. Each host runs one command, which changes nothing and answers every question with a fact.
//!
//! FMP sends a host one script with all questions ([`ask`]). The host's answer has sections ([`sections`]), from which FMP builds
//! a [`Host`]. At the same time FMP observes the cluster through programs on the mains ([`crate::cluster`]).

mod answer;
mod ask;
mod facts;
mod health;
mod listeners;
mod packages;
mod redacted;
pub(crate) mod sections;
#[cfg(test)]
mod tests;
mod texts;
mod units;
mod volume;

use std::{
    collections::BTreeMap,
    sync::Arc,
    time::{Duration, SystemTime, UNIX_EPOCH},
};

use fmp_core::{
    NodeName,
    observed::{Details, Fact, Host, Observation, Observed},
    profile::Directories,
};
use fmp_exec::provider::{HostQuestions, Questions};
use tokio::task::JoinSet;

pub(super) use self::ask::installers;
use self::redacted::Redaction;
use super::{HostCredentials, Managed, error_with_causes, unreachable};
use crate::{
    cluster,
    pki::{self, PkiError},
    transport::{Input, Transport, TransportError, question::within},
};

/// The time limit for the probe of a host. A probe usually takes a quarter of a second. A host that needs a hundred times as long
/// is overloaded or waits for a disk.
const PROBE_TIMEOUT: Duration = Duration::from_secs(30);

/// The time limit for a probe that reads all programs completely. On a slow disk such a probe takes minutes.
const DEEP_PROBE_TIMEOUT: Duration = Duration::from_mins(10);

/// Why a host could not be observed.
#[derive(Debug, thiserror::Error)]
enum ObserveError {
    #[error("{}", unreachable(.0))]
    Transport(TransportError),
    #[error("no answer within {} s", .0.as_secs())]
    Slow(Duration),
    #[error("the observation failed with status {status}: {stderr}")]
    Probe { status: i32, stderr: String },
    #[error(transparent)]
    Garbled(#[from] sections::UnreadableAnswer),
    #[error(transparent)]
    Pki(#[from] PkiError),
}

/// Observes all hosts and the cluster at the same time. `program` is the path of `fmp-host` on the hosts.
pub(super) async fn observe(
    managed: &BTreeMap<NodeName, Managed>,
    directories: &Directories,
    credentials: &HostCredentials,
    program: Option<&str>,
    ask: &Questions,
) -> Observation {
    let nonce = pki::random::<32>().map(|bytes| Arc::<str>::from(pki::hex(&bytes)));
    let mut probes = JoinSet::new();
    let mut hosts = BTreeMap::new();
    for (node, questions) in &ask.hosts {
        let (Some(host), Ok(nonce)) = (managed.get(node), &nonce) else {
            hosts.insert(node.clone(), Fact::Unknown("the host is not among those of this run".to_owned()));
            continue;
        };
        let (transport, nonce, deep) = (host.transport.clone(), nonce.clone(), ask.deep);
        let within = host.pace.time_limit(if deep { DEEP_PROBE_TIMEOUT } else { PROBE_TIMEOUT });
        let (node, questions, directories) = (node.clone(), questions.clone(), directories.clone());
        let credentials = credentials.clone();
        probes.spawn(async move {
            let redaction = Redaction::new(&nonce, &credentials);
            (node, probe(&*transport, &questions, &directories, (&redaction, deep), within).await)
        });
    }
    let mains: Vec<_> = managed.iter().filter(|(node, host)| host.main && ask.hosts.contains_key(*node)).collect();
    let (answers, seen) = tokio::join!(probes.join_all(), cluster::observe(&mains, ask, program));
    let (mut other_keys, mut details) = (BTreeMap::new(), Details::default());
    for (node, answer) in answers {
        let answer = answer.map(|(host, health::HostDetails { enforces_policies, share_answers })| {
            details.share_answers.extend(share_answers.map(|answers| (node.clone(), answers)));
            details.enforces_policies.extend(enforces_policies.map(|enforces| (node.clone(), enforces)));
            host
        });
        if let Err(error) = &answer
            && error.is_another_key()
        {
            other_keys.insert(node.clone(), error_with_causes(error));
        }
        hosts.insert(node, answer.map_or_else(|error| Fact::Unknown(error_with_causes(&error)), Fact::Known));
    }
    let not_asked = || Fact::Unknown("hosts don't know which machines exist".to_owned());
    let observed =
        Observed { now: unix_ms() / 1000, machines: not_asked(), hosts, other_keys, etcd: seen.etcd, api: seen.api };
    let mut observation = Observation::from(observed);
    observation.details = details;
    observation.details.etcd_versions = seen.etcd_versions;
    observation.details.system_uuids = seen.system_uuids;
    observation
}

impl ObserveError {
    /// Whether the server at the host's address has another host key than the known one.
    fn is_another_key(&self) -> bool {
        match self {
            Self::Transport(error) => error.is_another_key(),
            Self::Slow(_) | Self::Probe { .. } | Self::Garbled(_) | Self::Pki(_) => false,
        }
    }
}

/// Observes one host. Returns the host, and whether it enforces network policies. The probe fails after the time `deadline`.
async fn probe(
    transport: &dyn Transport,
    ask: &HostQuestions,
    directories: &Directories,
    (redaction, deep): (&Redaction<'_>, bool),
    deadline: Duration,
) -> Result<(Host, health::HostDetails), ObserveError> {
    let script = ask::script(ask, directories, redaction.nonce(), deep);
    let begun = unix_ms();
    let run = transport.run("sh", &["-c", r#"eval "$(cat)""#], Input::Bytes(script.into_bytes()));
    let output = within(deadline, run).await.ok_or(ObserveError::Slow(deadline))?.map_err(ObserveError::Transport)?;
    if !output.success() {
        return Err(ObserveError::Probe { status: output.status, stderr: output.complaint().into_owned() });
    }
    // If this computer's clock was set back during the probe, the range contains only the time of the question.
    let asked = begun..=unix_ms().max(begun);
    Ok(answer::read(&output.text(), ask, &asked, redaction)?)
}

/// Returns the time of this computer's clock, in milliseconds since 1970.
pub(super) fn unix_ms() -> i64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    i64::try_from(since.as_millis()).unwrap_or(i64::MAX)
}
