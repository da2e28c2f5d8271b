//! `renew`: renews the certificates of this host that expire in the next months. A systemd timer starts it.
//!
//! A main node has the keys of the cluster's authorities and signs its certificates itself. Any other node sends a
//! `CertificateSigningRequest` for each certificate, which a main node approves (`approval`) and the controller manager signs.
//! `fmp_core::renewal` says when a certificate is due.

mod approval;
mod files;
mod request;
mod turn;

use std::{
    collections::{BTreeMap, BTreeSet},
    fs, thread,
    time::{Duration, Instant, SystemTime},
};

use fmp_core::{
    host_program::{Exit, Problem, ProblemKind},
    renewal::{Attempt, Due, Renewal, Renewals},
    resource::{Authority, BACKDATED_S, Usage},
};
use fmp_pki::Issued;
use serde::Serialize;

use self::{files::Files, turn::Turn};
use crate::{
    answer::{self, Answer as _},
    api::Api,
    arguments::{Arguments, parse},
    kubeconfig::Kubeconfig,
};

/// The longest wait for the answer to one request.
const ANSWER_LIMIT: Duration = Duration::from_secs(30);

/// How long a request for a certificate may wait for approval, in seconds. Main nodes look for requests every hour.
const APPROVAL_LIMIT_S: u64 = 2 * 60 * 60;

/// The problem that the program records before it changes anything. If the program is killed, this record stays.
const INTERRUPTED: &str = "the renewal was interrupted";

/// The answer of the command.
#[derive(Debug, Default, Serialize)]
struct Renewed {
    /// The paths of the renewed certificates.
    renewed: BTreeSet<String>,
    /// The names of the approved requests.
    approved: BTreeSet<String>,
}

/// A node, and what the command line says about the renewal of its certificates.
struct Node {
    renewals: Renewals,
    files: Files,
    kubeconfig: String,
    server: Option<String>,
    /// The validity of new certificates in seconds, if it is not the usual one.
    lifetime_s: Option<u32>,
    limit: Duration,
}

pub(crate) fn run(mut arguments: Arguments) -> Result<Exit, Problem> {
    let config = arguments.needed("config")?;
    let kubeconfig = arguments.needed("kubeconfig")?;
    let server = arguments.optional("server")?;
    let lifetime_s = arguments.optional("lifetime")?.map(|word| parse("lifetime", &word)).transpose()?;
    let files = Files::below(arguments.optional("root")?.unwrap_or_default());
    let limit = arguments.seconds(Some(APPROVAL_LIMIT_S))?;
    arguments.end()?;
    let text = fs::read_to_string(&config).map_err(Problem::file(&config))?;
    let renewals = Renewals::parse(&text)
        .map_err(|error| Problem::new(ProblemKind::Input, format!("{config} names no certificates: {error}")))?;
    let node = Node { renewals, files, kubeconfig, server, lifetime_s, limit };
    let result = node.renew();
    node.note(result.as_ref().err().map(|problem| problem.message.clone()))?;
    answer::print(&result?)
}

impl Node {
    fn renew(&self) -> Result<Renewed, Problem> {
        let signs = self.renewals.signs(|key| self.files.exists(key));
        // Certificates must be renewed even if the API does not answer. So an error of the approval is reported last.
        let approved = if signs { self.approve() } else { Ok(BTreeSet::new()) };
        let due = self.due();
        // After a failure, units may still use the old certificates, and other main nodes may still wait for this one.
        let has_failed = self.files.last_attempt().is_some_and(|last| last.problem.is_some());
        if !due.is_empty() || has_failed {
            self.note(Some(INTERRUPTED.to_owned()))?;
            if signs { self.sign(&due)? } else { self.replace(&due, &self.request(&due)?)? }
        }
        let renewed = due.iter().map(|(renewal, _)| renewal.path.to_string()).collect();
        Ok(Renewed { renewed, approved: approved? })
    }

    /// The certificates that have to be renewed.
    fn due(&self) -> Vec<(&Renewal, Due)> {
        let state = |renewal| {
            let due = self.files.due(&self.renewals.node, renewal, now(), self.lifetime_s(renewal));
            (renewal, due)
        };
        self.renewals.certificates.iter().map(state).filter(|(_, due)| *due > Due::No).collect()
    }

    fn lifetime_s(&self, renewal: &Renewal) -> i64 {
        self.lifetime_s.map_or_else(|| renewal.lifetime_s(), i64::from)
    }

    /// Signs the certificates with the authorities on this host. Only one main node does this at a time, and only while the
    /// cluster works. A certificate that is about to expire is renewed without these conditions, if the clock is synchronised.
    fn sign(&self, due: &[(&Renewal, Due)]) -> Result<(), Problem> {
        let is_urgent = due.iter().any(|(_, due)| *due == Due::Now);
        let turn = self.files.check_runs().and_then(|()| Turn::take(|| self.api(), &self.renewals.node));
        let turn = match turn {
            Err(problem) if is_urgent && files::is_clock_right()? => {
                answer::explain(&format!(
                    "a certificate is about to expire, so this node renews now despite this problem: {}",
                    problem.message
                ));
                None
            }
            turn => Some(turn?),
        };
        let signers: BTreeSet<Authority> = due.iter().map(|(renewal, _)| renewal.request.signer).collect();
        let load = |signer| Ok((signer, self.files.authority(signer)?));
        let authorities: BTreeMap<_, _> = signers.into_iter().map(load).collect::<Result<_, Problem>>()?;
        let mut issued = Vec::new();
        for (renewal, _) in due {
            // The validity begins an hour before now. This hour matters only for a short lifetime from the command line, so it is
            // added only there.
            let early_s = if self.lifetime_s.is_some() { BACKDATED_S } else { 0 };
            let seconds = self.lifetime_s(renewal) + early_s;
            let certificate =
                fmp_pki::issue_for(&authorities[&renewal.request.signer], &renewal.request, now(), seconds);
            issued.push(certificate.map_err(|error| Problem::new(ProblemKind::Input, error))?);
        }
        self.replace(due, &issued)?;
        turn.map_or(Ok(()), Turn::end)
    }

    /// Requests the certificates from the API, with the identity of this node.
    fn request(&self, due: &[(&Renewal, Due)]) -> Result<Vec<Issued>, Problem> {
        let api = self.api()?;
        let sent = due.iter().map(|(renewal, _)| request::send(&api, &renewal.request, self.lifetime_s(renewal)));
        let sent = sent.collect::<Result<Vec<_>, _>>()?;
        let end = Instant::now() + self.limit;
        sent.into_iter().map(|sent| sent.wait(&api, end)).collect()
    }

    fn replace(&self, due: &[(&Renewal, Due)], issued: &[Issued]) -> Result<(), Problem> {
        let pairs: Vec<(&Renewal, &Issued)> = due.iter().map(|(renewal, _)| *renewal).zip(issued).collect();
        self.files.replace(&pairs)?;
        files::restart(&self.files.outdated_units(&self.renewals.certificates)?)
    }

    fn approve(&self) -> Result<BTreeSet<String>, Problem> {
        let servers = self.renewals.certificates.iter().filter(|renewal| renewal.request.usage != Usage::Client);
        let own_names = servers.flat_map(|renewal| renewal.request.names.clone());
        approval::approve_all(&self.api()?, own_names.chain(self.files.registries()?).collect())
    }

    fn api(&self) -> Result<Api, Problem> {
        Api::new(Kubeconfig::read(&self.kubeconfig, self.server.clone())?, ANSWER_LIMIT)
    }

    fn note(&self, problem: Option<String>) -> Result<(), Problem> {
        self.files.note(&Attempt { at: now(), problem })
    }
}

/// The time of this host's clock, in seconds since 1970.
fn now() -> i64 {
    let since = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
    i64::try_from(since.as_secs()).unwrap_or(i64::MAX)
}

/// Calls `look` until it returns a value. Returns the last problem if the time `end` is reached first.
fn wait<T>(end: Instant, mut look: impl FnMut() -> Result<T, Problem>) -> Result<T, Problem> {
    let mut pause = Duration::from_millis(500);
    loop {
        match look() {
            Err(problem) if problem.error.exit() == Exit::Later && Instant::now() + pause < end => {
                thread::sleep(pause);
                pause = (pause * 2).min(Duration::from_secs(30));
            }
            answer => return answer,
        }
    }
}
