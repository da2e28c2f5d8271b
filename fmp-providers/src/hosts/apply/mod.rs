//! Changes hosts. Each kind of action has its own file here, and each step is one command on one host.
//!
//! Every command takes the host's lock and refuses an older epoch. The command then compares the state of the host with the state
//! that the action expects, except for restarts and new certificates. The command writes to the ledger, and only then makes the
//! change. `scripts/prelude.sh` has the shared shell functions. [`answer`] reads the result of a command. Contents and secrets
//! are sent over the command's standard input.

mod answer;
mod certificates;
mod content;
pub(super) mod delivery;
mod encryption;
mod etcd;
mod extensions;
mod files;
mod image;
pub(super) mod load;
mod nodes;
pub(super) mod objects;
mod packages;
pub(super) mod progress;
mod reboot;
mod relay;
pub(super) mod restore;
mod trust;
mod unit;
mod upload;
mod volumes;

#[cfg(test)]
mod tests;

use std::{collections::BTreeMap, path::PathBuf, time::Duration};

use fmp_bundle::Store;
use fmp_core::{Digest, NodeName, Secret, manifest::sops::SecretValues, profile::Directories};
use fmp_exec::{Applied, Context, Effect, Failure, FailureKind, Retry, limits::command_limit_ms};
use fmp_plan::action::{Action, Before, Evict, MemberBefore, UnitBefore};
use tokio::time::timeout;

use self::{delivery::Deliveries, load::ApiLoad, volumes::VolumeIdentity};
use super::{HostCredentials, Managed, Pace, Packing, SUM};
use crate::transport::{Input, Output, TransportError, quote};

const EPOCH: &str = include_str!("../../epoch.sh");
const PRELUDE: &str = include_str!("scripts/prelude.sh");
const HOST_PROGRAM: &str = include_str!("scripts/host-program.sh");

/// All data that is needed to carry out one step.
#[derive(Debug, Clone, Copy)]
pub(super) struct Work<'a> {
    pub(super) hosts: &'a BTreeMap<NodeName, Managed>,
    pub(super) store: &'a Store,
    pub(super) packing: Packing,
    pub(super) deliveries: &'a Deliveries,
    pub(super) api_load: &'a ApiLoad,
    pub(super) directories: &'a Directories,
    pub(super) files: &'a BTreeMap<Digest, PathBuf>,
    pub(super) secret_values: &'a SecretValues,
    pub(super) credentials: &'a HostCredentials,
    /// The path of the program `fmp-host` on hosts, if the bundle has it.
    pub(super) program: Option<&'a str>,
    pub(super) proxy: &'a [String],
    /// The names of the ledger's entries for all images of the bundle.
    pub(super) images: &'a [String],
    pub(super) cx: &'a Context,
    /// The host that is changed. `None` for a change of the cluster, which any main can make.
    pub(super) node: Option<&'a NodeName>,
    /// The name of the command, in messages and on the host.
    pub(super) name: &'a str,
    /// The start time of the step, in seconds since 1970. New certificates are valid from an hour before this time.
    pub(super) now: i64,
}

/// Carries out the action of a step, and gives up if its host hangs. The command may then go on, and keeps the host's lock.
pub(super) async fn apply_in_time(work: Work<'_>, action: &Action) -> Result<Applied, Failure> {
    let pace = work.host().map_or(Pace::Own, |(_, host)| host.pace);
    let limit = pace.time_limit(Duration::from_millis(command_limit_ms(action)));
    timeout(limit, Box::pin(apply(work, action))).await.unwrap_or_else(|_| {
        let kind = FailureKind::Other(format!(
            "its command has not ended after {} minutes; look for a dead disk with `dmesg`, and for the command with `ls \
             /run/fmp/running`",
            limit.as_secs() / 60
        ));
        Err(Failure { effect: Effect::MayHaveHappened, retry: Retry::Never, kind, source: None })
    })
}

#[expect(clippy::too_many_lines, reason = "one match shows all actions side by side")]
async fn apply(work: Work<'_>, action: &Action) -> Result<Applied, Failure> {
    match action {
        Action::CreateMachine { .. } | Action::ProvisionMachine { .. } | Action::StartMachine => {
            Err(permanent_failure("a host can't create machines"))
        }
        Action::EstablishTrust { items } => trust::establish(work, items).await,
        Action::Upload { name, digest, path, bytes, before } => {
            let program = upload::Program { name, digest: *digest, path, bytes: *bytes, before: *before };
            work.deliveries.upload(work, program).await
        }
        Action::WriteFiles { files, remove } => files::write(work, files, remove).await,
        Action::IssueCertificates { certificates } => certificates::issue(work, certificates).await,
        Action::StartUnit { unit } => unit::change(work, "start", unit).await,
        Action::RestartUnit { unit, before: UnitBefore::Active } => unit::change(work, "restart", unit).await,
        Action::RestartUnit { unit, before: UnitBefore::Starting } => {
            unit::change(work, "restart-starting", unit).await
        }
        Action::ReloadUnit { unit } => unit::change(work, "reload", unit).await,
        Action::EnableUnit { unit } => unit::change(work, "enable", unit).await,
        Action::BootstrapEtcd { members } => etcd::start(work, "new", members).await,
        Action::StartEtcdLearner { members } => etcd::start(work, "existing", members).await,
        Action::ContinueEtcd { peer_url } => etcd::continue_alone(work, peer_url).await,
        Action::RemoveEtcdMember { peer_url, id, before: MemberBefore::Silent } => {
            etcd::change(work, "remove", peer_url, id).await
        }
        Action::RemoveEtcdMember { peer_url, id, before: MemberBefore::Answering } => {
            etcd::change(work, "remove-answering", peer_url, id).await
        }
        Action::AddEtcdLearner { peer_url } => etcd::change(work, "add", peer_url, "-").await,
        Action::PromoteEtcdLearner { peer_url } => etcd::change(work, "promote", peer_url, "-").await,
        Action::SaveEtcd { main, before, form } => etcd::save(work, main, *before, *form).await,
        Action::ImportImage { reference, archive, bytes, manifest } => {
            image::import(work, reference, (*archive, *bytes), *manifest).await
        }
        Action::StoreImage { reference, archive, bytes, manifest, path, before } => {
            let image = image::StoredImage { reference, archive: *archive, bytes: *bytes, manifest: *manifest, path };
            image::store(work, image, *before).await
        }
        Action::PullImage { reference, manifest } => image::pull(work, reference, *manifest).await,
        Action::InstallPackages { manager, packages, from } => packages::install(work, *manager, packages, from).await,
        Action::UpdatePackages { manager, versions, from } => packages::update(work, *manager, versions, from).await,
        Action::Reboot { .. } => reboot::reboot(work).await,
        Action::MakeVolume { disk, filesystem, uuid, before, group } => {
            let which = VolumeIdentity { disk, filesystem: *filesystem, uuid };
            match group {
                Some(group) => volumes::make_group(work, which, group).await,
                None => volumes::make(work, which, before.as_ref()).await,
            }
        }
        Action::MountVolume { disk, filesystem, uuid, mounts } => {
            volumes::mount(work, VolumeIdentity { disk, filesystem: *filesystem, uuid }, mounts).await
        }
        Action::GrowVolume { disk, filesystem, uuid, directory, bytes: _, group } => {
            let which = VolumeIdentity { disk, filesystem: *filesystem, uuid };
            match group {
                Some(group) => volumes::grow_group(work, which, directory, group).await,
                None => volumes::grow(work, which, directory).await,
            }
        }
        Action::CordonNode { node } => nodes::change(work, "cordon", node, Evict::Replaceable).await,
        Action::DrainNode { node, evict } => nodes::change(work, "drain", node, *evict).await,
        Action::UncordonNode { node } => nodes::change(work, "uncordon", node, Evict::Replaceable).await,
        Action::StopUnits { units } => unit::stop(work, units).await,
        Action::DeleteNode { node } => nodes::change(work, "delete", node, Evict::Replaceable).await,
        Action::DeleteKeys { certificates, shared } => trust::delete(work, certificates, shared).await,
        Action::ApplyNode { node, object } => objects::node(work, node, object).await,
        Action::DeleteObject { key, before } => objects::delete(work, key, before).await,
        Action::AwaitRollout { key } => objects::await_rollout(work, key).await,
        Action::EncryptSecrets { key } => encryption::encrypt_secrets(work, *key).await,
        Action::ForgetAuthorities { kubernetes, front_proxy } => {
            extensions::forget_authorities(work, *kubernetes, *front_proxy).await
        }
        Action::ApplyObject { key, manifest, taking } => objects::object(work, key, *manifest, taking).await,
    }
}

impl<'a> Work<'a> {
    /// Returns the host that the step changes.
    pub(super) fn host(self) -> Result<(&'a NodeName, &'a Managed), Failure> {
        let node = self.node.ok_or_else(|| permanent_failure("the step names no host"))?;
        self.named(node)
    }

    /// Returns the host with the name `node`.
    fn named(self, node: &NodeName) -> Result<(&'a NodeName, &'a Managed), Failure> {
        self.hosts
            .get_key_value(node)
            .ok_or_else(|| permanent_failure(format!("{node} is not among the hosts of this run")))
    }

    /// Returns all mains, with the step's own host last. An etcd member should be changed through another member if possible.
    fn mains(self) -> Vec<(&'a NodeName, &'a Managed)> {
        let mut mains: Vec<_> = self.hosts.iter().filter(|(_, host)| host.main).collect();
        mains.sort_by_key(|(node, _)| self.node == Some(node));
        mains
    }

    /// Returns the line of a script that sets `$proxy`: options of `systemd-run` for a unit that downloads through the proxy.
    fn proxy_options(self) -> String {
        let options: Vec<String> = self.proxy.iter().map(|variable| format!("--setenv={variable}")).collect();
        format!("proxy={}", quote(&options.join(" ")))
    }

    /// Returns the line of a script that sets `$kept`: the names of the ledger's entries for all images of the bundle.
    fn kept_images(self) -> String {
        format!("kept={}", quote(&self.images.join("\n")))
    }

    /// Runs `script` with the shared functions on a host, and reads its result.
    pub(super) async fn run(
        self,
        host: (&NodeName, &Managed),
        script: &str,
        args: &[&str],
        input: Input,
    ) -> Result<Applied, Failure> {
        answer::read(host.0, self.name, &self.call(host, script, args, input).await?)
    }

    /// Runs `script` with the shared functions on a host, and returns its output.
    async fn call(
        self,
        (node, host): (&NodeName, &Managed),
        script: &str,
        args: &[&str],
        input: Input,
    ) -> Result<Output, Failure> {
        let (script, command) = (self::script(script), command(self.cx.epoch, self.name));
        let epoch = self.cx.epoch.to_string();
        let mut words = vec!["-c", &script, "fmp", &epoch, &command];
        words.extend(args);
        host.transport.run("sh", &words, input).await.map_err(|error| transport_failure(node, error))
    }

    /// Returns `script` with the shell function `fmp_host`, which runs the program `fmp-host`.
    fn with_host_program(self, script: &str) -> String {
        format!("host_program='{}'\n{HOST_PROGRAM}\n{script}", self.program.unwrap_or_default())
    }

    /// Reads the file `path` on a host. The file may be a secret.
    async fn read(self, (node, host): (&NodeName, &Managed), path: &str) -> Result<Secret, Failure> {
        let output = host.transport.run("cat", &["--", path], Input::Empty).await;
        let output = output.map_err(|error| Failure { effect: Effect::None, ..transport_failure(node, error) })?;
        // Put the output into a `Secret` before any operation can fail, so that the output is always overwritten.
        let (success, status, complaint) = (output.success(), output.status, output.complaint().into_owned());
        let secret = Secret::new(output.stdout);
        if success {
            return Ok(secret);
        }
        let (host, program) = (node.to_string(), format!("cat {path}"));
        let kind = FailureKind::Program { host, program, status, stderr: complaint };
        Err(Failure { effect: Effect::None, retry: Retry::Later, kind, source: None })
    }

    /// Reads the file `path` from the first of the hosts `holders` that returns it.
    async fn read_from_any(self, holders: &[NodeName], path: &str) -> Result<Secret, Failure> {
        let mut failure = permanent_failure(format!("no host has {path}"));
        for node in holders {
            match self.read(self.named(node)?, path).await {
                Ok(secret) => return Ok(secret),
                Err(error) => failure = error,
            }
        }
        Err(failure)
    }
}

/// Returns the complete text of a script: the shared shell functions, then `script`.
pub(super) fn script(script: &str) -> String {
    format!("{EPOCH}\n{SUM}\n{PRELUDE}\n{script}")
}

/// Returns the name of a step's command on its host, for example `fmp-7-main-1-files`. The name is also a valid name for a unit.
pub(super) fn command(epoch: u64, step: &str) -> String {
    let plain = |c: char| if c.is_ascii_lowercase() || c.is_ascii_digit() { c } else { '-' };
    format!("fmp-{epoch}-{}", step.chars().map(plain).collect::<String>())
}

/// Returns the failure of a step that has changed nothing. Trying the step again would not help.
fn permanent_failure(what: impl Into<String>) -> Failure {
    Failure { effect: Effect::None, retry: Retry::Never, kind: FailureKind::Other(what.into()), source: None }
}

/// Returns the same failure as [`permanent_failure`], with a cause.
fn permanent_failure_with_cause(what: &str, source: impl std::error::Error + Send + Sync + 'static) -> Failure {
    Failure { source: Some(Box::new(source)), ..permanent_failure(what) }
}

/// Returns the failure of a script that was not started, or whose connection was lost.
pub(super) fn transport_failure(node: &NodeName, error: TransportError) -> Failure {
    let lost = error.may_have_happened();
    let name = node.to_string();
    Failure {
        effect: if lost { Effect::MayHaveHappened } else { Effect::None },
        retry: if error.is_transient() { Retry::Later } else { Retry::Never },
        kind: if lost { FailureKind::Lost(name) } else { FailureKind::Unreachable(name) },
        source: Some(Box::new(error)),
    }
}

/// Returns the expected state of a file as an argument for a script.
fn before_word(before: Before) -> String {
    match before {
        Before::Absent => "absent".to_owned(),
        Before::Digest(digest) => digest.hex(),
    }
}

/// Returns the text with this digest, which the plan must contain.
fn text<'a>(cx: &'a Context, digest: &Digest) -> Result<&'a str, Failure> {
    cx.texts
        .get(digest)
        .map(|text| &**text)
        .ok_or_else(|| permanent_failure(format!("the plan does not contain the text {digest}")))
}
