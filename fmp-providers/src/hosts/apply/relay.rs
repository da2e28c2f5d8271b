//! Decides from where a host gets a file of the bundle: from the operator's computer if no host has the file, and otherwise from a host
//! that has it.
//!
//! Hosts give files to each other with `fmp-host serve` and `fmp-host fetch`. If they can't reach each other, the operator's computer
//! sends the file. Read [`Relay::origin`] first.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::{SocketAddr, SocketAddrV4},
    sync::{Mutex, MutexGuard, OnceLock},
    time::Duration,
};

use fmp_core::{
    Digest, NodeName, Secret,
    host_program::{ProblemKind, RELAY_NAME, RELAY_PORT},
    observed::{Fact, FileSeen, Observed},
    paths,
};
use tokio::{
    sync::{Notify, Semaphore, SemaphorePermit},
    task::JoinSet,
    time::timeout,
};

use super::delivery::{FileReport, locked};
use crate::{
    hosts::{Managed, observe::unix_ms},
    pki,
    transport::Input,
};

/// Starts `fmp-host serve`: `PROGRAM ADDRESS`.
const SERVE: &str = r#"cd "${FMP_ROOT:-/}" && exec ".$1" serve --address "$2" --folder ./var/lib/fmp"#;

/// Stops `fmp-host serve` by deleting its folder.
const END: &str = r#"rm -rf "${FMP_ROOT:-}"/var/lib/fmp/.fmp-tmp-shared-*"#;

/// How many hosts may get files from one host at the same time. With more, each would wait longer until it can pass the file on.
const PER_SOURCE: usize = 3;

/// How many files the operator's computer sends at the same time. This many fill a network connection. With more, hosts would
/// wait longer for the first file.
const FROM_OPERATOR: usize = 4;

/// How many hosts a host may try for one file.
const SOURCES: usize = 3;

/// If transfers from this many hosts have failed and none has succeeded, hosts stop fetching from each other. A firewall probably
/// blocks all of them.
const FAILURES: usize = 3;

/// For each file, how many hosts are remembered that have it from an earlier run. A few are enough, because each transfer adds
/// another source.
const REMEMBERED: usize = 2;

/// The time limit for a file that another host is getting. Several gigabytes over a slow connection take this long.
const PATIENCE: Duration = Duration::from_mins(15);

/// The time limit for starting or ending `fmp-host serve`.
const COMMAND_LIMIT: Duration = Duration::from_secs(20);

/// How long the certificate of a provider is valid. Longer than any run.
const CERTIFICATE_S: i64 = 7 * 24 * 60 * 60;

/// The state of the hosts that serve files to other hosts.
#[derive(Debug)]
pub(super) struct Relay {
    state: Mutex<State>,
    /// Notifies waiting hosts that a file or a transfer slot may be available now.
    changed: Notify,
    /// Locked while a host with files from an earlier run begins to serve, so that others wait for it.
    starting: tokio::sync::Mutex<()>,
    /// The connection of the operator's computer.
    line: Semaphore,
    /// The certificate and its key, as PEM. `None` if they can't be made.
    identity: OnceLock<Option<Secret>>,
}

#[derive(Debug, Default)]
struct State {
    /// The hosts that give files to others.
    serving: BTreeSet<NodeName>,
    /// The serving hosts that have a file.
    holders: BTreeMap<Digest, BTreeSet<NodeName>>,
    /// Programs that hosts have from earlier runs, with their paths. These hosts do not serve yet.
    present: BTreeMap<NodeName, BTreeMap<Digest, String>>,
    /// The files that a serving host is getting from the operator's computer.
    coming: BTreeSet<Digest>,
    /// The files that a host did not keep for others, most often because its disk is too full. Other hosts don't wait for these.
    not_kept: BTreeSet<Digest>,
    /// The number of hosts that are getting a file from a host.
    busy: BTreeMap<NodeName, usize>,
    /// Failed transfers, as pairs of the receiving host and the source.
    failed: BTreeSet<(NodeName, NodeName)>,
    /// Hosts from which another host got a file.
    proven: BTreeSet<NodeName>,
    has_succeeded: bool,
}

/// The source from which a host gets a file. The transfer slot at this source is released when this value is dropped.
#[derive(Debug)]
pub(super) struct Origin<'a> {
    relay: &'a Relay,
    node: &'a NodeName,
    digest: Digest,
    source: Source<'a>,
}

#[derive(Debug)]
enum Source<'a> {
    /// The operator's computer.
    Operator {
        /// Whether other hosts wait until this host has the file.
        is_awaited: bool,
        _place: Option<SemaphorePermit<'a>>,
    },
    /// One of these hosts, the first if possible.
    Hosts(Vec<NodeName>),
}

impl Default for Relay {
    fn default() -> Self {
        let (state, changed, starting) = (Mutex::default(), Notify::new(), tokio::sync::Mutex::default());
        Self { state, changed, starting, line: Semaphore::new(FROM_OPERATOR), identity: OnceLock::new() }
    }
}

impl State {
    /// Returns the hosts from which `node` can get the file, the least busy first.
    fn sources(&self, node: &NodeName, digest: Digest) -> Vec<NodeName> {
        let holders = self.holders.get(&digest).into_iter().flatten();
        let mut sources: Vec<_> = holders.filter(|holder| self.may_give(holder, node)).cloned().collect();
        sources.sort_by_key(|source| self.busy.get(source).copied().unwrap_or(0));
        sources.truncate(SOURCES);
        sources
    }

    /// Whether `node` may try to get files from `source`. A source is given up after two hosts have failed with it and none has
    /// succeeded.
    fn may_give(&self, source: &NodeName, node: &NodeName) -> bool {
        source != node
            && !self.failed.contains(&(node.clone(), source.clone()))
            && (self.proven.contains(source) || self.failed.iter().filter(|(_, failed)| failed == source).count() < 2)
    }

    /// Whether hosts can get files from each other, as far as this is known.
    fn is_on(&self) -> bool {
        self.has_succeeded || self.failed.len() < FAILURES
    }

    /// Takes a transfer slot for `node` at the best source of a file. Returns `None` if all slots are taken.
    fn take_place<'a>(&mut self, node: &NodeName, digest: Digest) -> Option<Source<'a>> {
        let sources = if self.is_on() { self.sources(node, digest) } else { Vec::new() };
        match sources.first() {
            Some(first) => {
                let busy = self.busy.entry(first.clone()).or_default();
                (*busy < PER_SOURCE).then(|| *busy += 1)?;
                Some(Source::Hosts(sources))
            }
            None if self.is_on() && self.coming.contains(&digest) => None,
            None => {
                let is_awaited =
                    self.serving.contains(node) && !self.not_kept.contains(&digest) && self.coming.insert(digest);
                Some(Source::Operator { is_awaited, _place: None })
            }
        }
    }

    /// Returns a host that has the file from an earlier run, if no other host can give it to `node`.
    fn earlier_holder(&self, node: &NodeName, digest: Digest) -> Option<NodeName> {
        if !self.is_on() || self.coming.contains(&digest) || !self.sources(node, digest).is_empty() {
            return None;
        }
        let mut holders =
            self.present.iter().filter(|(_, files)| files.contains_key(&digest)).map(|(holder, _)| holder);
        holders.find(|holder| self.may_give(holder, node)).cloned()
    }
}

impl Relay {
    fn state(&self) -> MutexGuard<'_, State> {
        locked(&self.state)
    }

    /// Remembers which hosts have which programs of the bundle.
    pub(super) fn remember(&self, observed: &Observed) {
        let mut state = self.state();
        state.present.clear();
        let mut holders: BTreeMap<Digest, usize> = BTreeMap::new();
        for (node, host) in &observed.hosts {
            let Fact::Known(host) = host else { continue };
            if state.serving.contains(node) {
                continue;
            }
            for (path, file) in host.files.iter().filter(|(path, _)| path.starts_with(paths::STORE)) {
                let Fact::Known(FileSeen { digest: Some(digest), .. }) = file else { continue };
                let holders = holders.entry(*digest).or_default();
                *holders += 1;
                if *holders <= REMEMBERED {
                    state.present.entry(node.clone()).or_default().insert(*digest, path.clone());
                }
            }
        }
    }

    /// Chooses the source from which the host `node` gets a file, and waits until the source has a free slot. `program` is the
    /// path of `fmp-host`.
    pub(super) async fn origin<'a>(
        &'a self,
        hosts: &BTreeMap<NodeName, Managed>,
        program: &str,
        node: &'a NodeName,
        digest: Digest,
    ) -> Origin<'a> {
        let choose = async {
            loop {
                let mut changed = std::pin::pin!(self.changed.notified());
                // Register before checking the state, so that no notification is missed.
                changed.as_mut().enable();
                {
                    let _one_at_a_time = self.starting.lock().await;
                    let earlier = self.state().earlier_holder(node, digest);
                    if let Some(holder) = earlier {
                        self.serve(hosts, program, &holder).await;
                    }
                }
                let source = self.state().take_place(node, digest);
                match source {
                    Some(source) => return source,
                    None => changed.await,
                }
            }
        };
        let source = timeout(PATIENCE, choose).await;
        let source = source.unwrap_or(Source::Operator { is_awaited: false, _place: None });
        let mut origin = Origin { relay: self, node, digest, source };
        let is_on = self.state().is_on();
        if is_on && let Source::Operator { _place: place, .. } = &mut origin.source {
            *place = self.line.acquire().await.ok();
        }
        origin
    }

    /// Starts serving the host's files to other hosts. If this fails, they get the files from another source.
    pub(super) async fn serve(&self, hosts: &BTreeMap<NodeName, Managed>, program: &str, node: &NodeName) {
        // A second start would end the transfers from this host.
        if self.state().serving.contains(node) {
            return;
        }
        let present = self.state().present.remove(node).unwrap_or_default();
        let (Some(host), Some(identity)) = (hosts.get(node), self.identity()) else { return };
        if hosts.len() < 2 {
            return;
        }
        let files: String = present.iter().map(|(digest, path)| format!("{} .{path}\n", digest.hex())).collect();
        // Reserve the memory for everything now. A growing vector would leave copies of the key in memory.
        let mut input = Vec::with_capacity(identity.expose().len() + files.len());
        input.extend_from_slice(identity.expose());
        input.extend_from_slice(files.as_bytes());
        let words = ["-c", SERVE, "fmp", program, &address(host).to_string()];
        let run = host.transport.run("sh", &words, Input::Secret(Secret::new(input)));
        let output = timeout(host.pace.time_limit(COMMAND_LIMIT), run).await;
        if output.is_ok_and(|output| output.is_ok_and(|output| output.success())) {
            let mut state = self.state();
            state.serving.insert(node.clone());
            for digest in present.into_keys() {
                state.holders.entry(digest).or_default().insert(node.clone());
            }
        }
    }

    /// Returns the certificate and the key by which the hosts recognise each other. They are made once, and only in memory.
    pub(super) fn identity(&self) -> Option<&Secret> {
        let make = || {
            let issued = pki::create_for_peers(RELAY_NAME, unix_ms() / 1000, CERTIFICATE_S).ok()?;
            let mut text = Vec::with_capacity(issued.certificate.len() + issued.key.expose().len());
            text.extend_from_slice(issued.certificate.as_bytes());
            text.extend_from_slice(issued.key.expose());
            Some(Secret::new(text))
        };
        self.identity.get_or_init(make).as_ref()
    }

    /// Ends the programs that give files to other hosts, and so frees the space of the images that they keep.
    /// Returns the hosts of these programs.
    pub(super) async fn end(&self, hosts: &BTreeMap<NodeName, Managed>) -> BTreeSet<NodeName> {
        let serving = {
            let mut state = self.state();
            state.holders.clear();
            std::mem::take(&mut state.serving)
        };
        let mut ending = JoinSet::new();
        for host in serving.iter().filter_map(|node| hosts.get(node)) {
            let (transport, limit) = (host.transport.clone(), host.pace.time_limit(COMMAND_LIMIT));
            // Without this command the programs end a little later, with their connection.
            ending.spawn(async move { timeout(limit, transport.run("sh", &["-c", END], Input::Empty)).await.is_ok() });
        }
        ending.join_all().await;
        serving
    }
}

impl Origin<'_> {
    /// Returns the arguments for the shell function `receive` and its input, if the file comes from another host.
    pub(super) fn command(&self, hosts: &BTreeMap<NodeName, Managed>) -> Option<(String, Secret)> {
        let Source::Hosts(sources) = &self.source else { return None };
        let sources = sources.iter().filter_map(|source| hosts.get(source)).map(address);
        let words: String = sources.map(|address| format!(" {address}")).collect();
        Some((format!("fetch --from{words}"), self.relay.identity()?.clone()))
    }

    /// Records the host's report about the transfer.
    pub(super) fn note(&self, hosts: &BTreeMap<NodeName, Managed>, report: &FileReport) {
        let mut state = self.relay.state();
        if report.is_shared && state.serving.contains(self.node) {
            state.holders.entry(self.digest).or_default().insert(self.node.clone());
        } else if report.is_written {
            state.not_kept.insert(self.digest);
        }
        let (Source::Hosts(sources), Some(result)) = (&self.source, &report.fetched) else { return };
        let has_failed = |source: &NodeName| match result {
            Ok(fetched) => {
                hosts.get(source).is_some_and(|host| fetched.failed.contains(&SocketAddr::V4(address(host))))
            }
            // All other problems are caused by the receiving host, not by the source.
            Err(problem) => problem.error == ProblemKind::Unavailable,
        };
        if result.is_ok() {
            state.has_succeeded = true;
            state.proven.extend(sources.iter().find(|source| !has_failed(source)).cloned());
        }
        state.failed.extend(
            sources.iter().filter(|source| has_failed(source)).map(|source| (self.node.clone(), source.clone())),
        );
    }
}

impl Drop for Origin<'_> {
    fn drop(&mut self) {
        let mut state = self.relay.state();
        match &self.source {
            Source::Operator { is_awaited: true, .. } => drop(state.coming.remove(&self.digest)),
            Source::Operator { .. } => {}
            Source::Hosts(sources) => {
                if let Some(busy) = sources.first().and_then(|source| state.busy.get_mut(source)) {
                    *busy -= 1;
                }
            }
        }
        drop(state);
        self.relay.changed.notify_waiters();
    }
}

/// The address at which a host gives files to others.
fn address(host: &Managed) -> SocketAddrV4 {
    SocketAddrV4::new(host.address, RELAY_PORT)
}
