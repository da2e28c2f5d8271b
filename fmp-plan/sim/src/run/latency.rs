//! How long messages, observations and steps take between a controller and the hosts. All such durations of simulated runs are
//! in this file.

use fmp_core::resource::Check;
use fmp_plan::Action;

use crate::{random::Stream, step_times::StepTimes, world::Pace};

/// Milliseconds that a message needs between a controller and a host.
pub(super) const MESSAGE_MS: u64 = 20;

/// Milliseconds from the start of an observation until it looks at the hosts, and again from then until its answer arrives.
pub(super) const HALF_OBSERVATION_MS: u64 = 300;

/// Milliseconds after which a controller gives up a connection without an answer.
pub(super) const CONNECTION_TIMEOUT_MS: u64 = 10_000;

/// Milliseconds after which a person who interrupted a run interrupts it again.
pub(super) const SECOND_INTERRUPT_MS: u64 = 60_000;

/// Milliseconds between the first and the second look of a watch. Each further pause is twice as long, up to
/// [`LONGEST_POLL_PAUSE_MS`].
pub(super) const FIRST_POLL_PAUSE_MS: u64 = 100;

/// The longest pause of a watch, in milliseconds.
pub(super) const LONGEST_POLL_PAUSE_MS: u64 = 10_000;

/// Milliseconds for which an apiserver continues to answer after it was told to stop: its `--shutdown-delay-duration`. On real
/// machines an apiserver answers again 15 s after the beginning of its restart.
const APISERVER_SHUTDOWN_MS: u64 = 10_000;

/// The constant part of an action's duration on a host, in milliseconds. Stopping etcd also stops the apiserver of the same
/// host.
fn constant_duration_ms(action: &Action) -> u64 {
    let stops = |unit: &str| matches!(unit, "kube-apiserver.service" | "etcd.service");
    match action {
        Action::RestartUnit { unit, .. } if stops(unit) => APISERVER_SHUTDOWN_MS,
        Action::StopUnits { units } if units.iter().any(|unit| stops(unit)) => APISERVER_SHUTDOWN_MS,
        _ => 0,
    }
}

/// The usual duration of an action on a host, in milliseconds.
const fn usual_duration_ms(action: &Action) -> u64 {
    match action {
        Action::CreateMachine { .. } | Action::StartMachine => 8_000,
        // The image is cloned, and the machine boots for the first time.
        Action::ProvisionMachine { .. } => 40_000,
        Action::EstablishTrust { .. } | Action::IssueCertificates { .. } => 120,
        // The upload of some tens of megabytes over a usual connection.
        Action::Upload { .. } | Action::ImportImage { .. } | Action::StoreImage { .. } | Action::PullImage { .. } => {
            1_500
        }
        Action::WriteFiles { .. } => 80,
        Action::StartUnit { .. } | Action::RestartUnit { .. } => 250,
        // A few packages are unpacked and configured.
        Action::InstallPackages { .. } | Action::UpdatePackages { .. } => 20_000,
        // The tables of a file system of a few terabytes are written, or all of etcd's database.
        Action::MakeVolume { .. } | Action::SaveEtcd { .. } => 3_000,
        Action::StopUnits { .. } => 2_000,
        // Pods have half a minute to end.
        Action::DrainNode { .. } => 30_000,
        Action::BootstrapEtcd { .. }
        | Action::StartEtcdLearner { .. }
        | Action::MountVolume { .. }
        | Action::GrowVolume { .. } => 300,
        Action::RemoveEtcdMember { .. } | Action::AddEtcdLearner { .. } | Action::PromoteEtcdLearner { .. } => 200,
        _ => 150,
    }
}

/// The duration of an action on a host, in milliseconds, drawn from `stream`. It is the constant part plus 50 % to 150 % of the
/// usual duration. At the pace `Measured`, it is 90 % to 110 % of the measured duration, if there is one.
pub(super) fn of(action: &Action, pace: Pace, stream: &mut Stream) -> u64 {
    let measured = (pace == Pace::Measured).then(|| StepTimes::measured().of(action)).flatten();
    if let Some(time) = measured {
        return time.applied_ms * 9 / 10 + stream.below(time.applied_ms / 5 + 1);
    }
    let usual = usual_duration_ms(action);
    constant_duration_ms(action) + usual / 2 + stream.below(usual + 1)
}

/// How long a watch waits for its check, in milliseconds. Watches on real hosts have the same limits.
pub(super) const fn watch_timeout_ms(check: &Check) -> u64 {
    match check {
        Check::UnitActive { .. } | Check::Listening { .. } | Check::ApiReady { .. } => 180_000,
        Check::EtcdHealthy { .. } | Check::NodeReady { .. } => 300_000,
        Check::MachineUp { .. } | Check::Booted { .. } => 600_000,
    }
}
