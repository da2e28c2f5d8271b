//! Draws the clusters of seeds, and writes their `cluster.toml` as a person would.

use std::fmt::Write as _;

use fmp_core::{KubeVersion, profile::Profiles};

use crate::random::Stream;

/// The kind of change that a scenario makes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Kind {
    /// A cluster is installed on machines without any data.
    Install,
    /// A setting changes in a complete cluster, and units have to be restarted.
    Change,
    /// One work node or two mains are added.
    Scale,
    /// One machine of a complete cluster is replaced by a new one without any data.
    Replacement,
    /// Kubernetes is upgraded to the next minor version.
    Upgrade,
    /// One work node leaves, or two of five mains leave.
    Retirement,
    /// The certificates of a complete cluster have to be renewed.
    Renewal,
    /// The whole cluster has stopped: all machines are off, or the units of the control plane are stopped on all mains.
    ColdStart,
}

/// A set of scenarios from which seeds are drawn. A seed of a deck always gives the same run, so new kinds of scenarios get
/// their own deck.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Deck {
    /// Installations, changed settings, new nodes, replaced machines, upgrades, and nodes that leave. Faults begin during the
    /// time that an installation takes. They do not affect nodes that leave.
    First,
    /// Upgrades, and nodes that leave. Faults can begin at any time of the change and affect any node.
    DayTwo,
    /// Renewals of certificates, and cold starts. Faults can begin at any time of the change.
    Upkeep,
    /// Accidents and mistakes in `cluster.toml` that can cost a cluster its data. Only violations that concern data count,
    /// because no simulated person makes the repairs that the plan asks for.
    DataLoss,
    /// Replacements of keys by two people with different copies of `cluster.toml`. Meanwhile mains are off, come back, or are not
    /// named in the file. Only violations that concern data or etcd's quorum count.
    Rotation,
    /// The scenarios of [`Deck::First`], with any version of Kubernetes that FMP supports.
    Minors,
    /// Upgrades from Kubernetes 1.29 to the newest version, hop by hop. Faults can begin at any time of the upgrade.
    Route,
    /// Hosts that wait for security updates or for a reboot, alone or during an upgrade.
    Reboots,
    /// Upgrades, reboots, charts and a share together with silent hosts, cordons, restores and other checkouts.
    Combined,
    /// Seven machines on three hypervisors, of which at least one is silent for a while. Some clusters have servers with BMCs
    /// instead.
    Hypervisors,
}

/// A scenario without its faults.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Drawn {
    /// The kind of change.
    pub kind: Kind,
    /// The shape of the cluster before the change.
    pub shape: Shape,
    /// The wanted shape. It equals `shape` if the specification does not change.
    pub then: Shape,
    /// The name of the node whose machine is replaced.
    pub replaced: Option<String>,
}

/// The size and settings of a cluster.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Shape {
    /// The number of mains that stay.
    pub mains: u8,
    /// The number of work nodes that stay.
    pub works: u8,
    /// The number of additional mains that leave.
    pub leaving_mains: u8,
    /// The number of additional work nodes that leave.
    pub leaving_works: u8,
    /// Whether the machine of the last leaving node is destroyed, and a consent says so.
    pub destroyed: bool,
    /// Whether each work node has a separate disk for its data.
    pub disks: bool,
    /// The kind of environment, as in `cluster.toml`, or `redfish` for existing servers with BMCs.
    pub environment: &'static str,
    /// The name of the profile.
    pub profile: &'static str,
    /// The version of Kubernetes.
    pub kubernetes: &'static str,
    /// The mode of the network, as in `cluster.toml`.
    pub network: &'static str,
}

/// Profiles that change one setting each: of the apiserver, of etcd and of the kubelet.
const PROFILES_WITH_ONE_CHANGE: [(&str, &str); 3] =
    [("audit", "audit-max-age-days = 7"), ("quota", "etcd-quota-bytes = 4294967296"), ("pods", "max-pods = 200")];

/// A profile that moves etcd's data to another directory. FMP must not do this in a running cluster.
const PROFILE_WITH_MOVED_ETCD: (&str, &str) = ("moved", "directories.etcd = \"/data/etcd\"");

/// The profiles of FMP, and those of `PROFILES_WITH_ONE_CHANGE` and `PROFILE_WITH_MOVED_ETCD`.
pub(super) fn profiles() -> Profiles {
    let add = |profiles: Profiles, (name, setting): (&str, &str)| {
        let text = format!(
            "schema = 1\ninherits = \"local\"\ntitle = \"{name}\"\nrelaxes = [\"one setting\"]\n\n[settings]\n{setting}\n"
        );
        profiles.with(name, &text)
    };
    PROFILES_WITH_ONE_CHANGE.into_iter().chain([PROFILE_WITH_MOVED_ETCD]).fold(Profiles::shipped(), add)
}

/// The versions of Kubernetes that all decks except [`Deck::Minors`] draw.
const KUBERNETES_VERSIONS: [&str; 3] = ["1.27.16", "1.28.15", "1.29.15"];

impl Shape {
    /// Returns a cluster with three mains and four work nodes.
    pub const fn usual() -> Self {
        let (leaving_mains, leaving_works, destroyed, disks, environment) = (0, 0, false, false, "ssh");
        let (profile, kubernetes, network) = ("local", "1.29.15", "flannel");
        Self {
            mains: 3,
            works: 4,
            leaving_mains,
            leaving_works,
            destroyed,
            disks,
            environment,
            profile,
            kubernetes,
            network,
        }
    }

    /// The text of `cluster.toml` for this cluster.
    pub fn file(&self) -> String {
        let Self { mains, works, leaving_mains, leaving_works, environment, profile, kubernetes, network, .. } = self;
        let (environment, machines) = (super::hypervisors::environment(environment), *environment);
        let mut file = format!(
            "[cluster]\nname = 'drawn'\nprofile = '{profile}'\nkubernetes = '{kubernetes}'\n\
             [environment]\n{environment}\
             [network]\nmode = '{network}'\npods = '10.0.0.0/8'\nnode-prefix = 24\nservices = '172.20.0.0/16'\n"
        );
        if self.disks {
            file.insert_str(0, "storage.kind = 'disk'\n");
        }
        let outage = (*mains == 1).then(|| "'outage main-1'".to_owned());
        let destroyed = self.last_leaving_node().filter(|_| self.destroyed).map(|name| format!("'destroyed {name}'"));
        let consents: Vec<String> = outage.into_iter().chain(destroyed).collect();
        if !consents.is_empty() {
            file.insert_str(0, &format!("consent = [{}]\n", consents.join(", ")));
        }
        let within = |at: u8, staying: u8| if at > staying { "retired" } else { "nodes" };
        for at in 1..=mains + leaving_mains {
            _ = writeln!(file, "[{}.main-{at}]\nrole = 'main'\naddress = '198.18.0.{at}'", within(at, *mains));
            file += &super::hypervisors::machine(machines, at);
        }
        for at in 1..=works + leaving_works {
            _ = writeln!(file, "[{}.work-{at:02}]\nrole = 'work'\naddress = '198.18.1.{at}'", within(at, *works));
            file += &super::hypervisors::machine(machines, at.saturating_add(100));
            if self.disks {
                _ = writeln!(file, "storage.disk = '/dev/disk/by-id/wwn-0x{at:x}'");
            }
        }
        file
    }

    /// The name of the last node that leaves.
    pub(super) fn last_leaving_node(&self) -> Option<String> {
        let main = (self.leaving_mains > 0).then(|| format!("main-{}", self.mains + self.leaving_mains));
        main.or_else(|| (self.leaving_works > 0).then(|| format!("work-{:02}", self.works + self.leaving_works)))
    }
}

impl Drawn {
    /// Returns the scenario of a seed of a deck.
    pub fn of_deck(deck: Deck, seed: u64) -> Self {
        match deck {
            Deck::First => Self::of(seed),
            Deck::Minors => Self::of(seed).with_any_version(&mut Stream::new(seed, "minor")),
            Deck::DayTwo => {
                Self::upgrade_or_retirement(&mut Stream::new(seed, "day two")).with_environment_and_disks(seed)
            }
            Deck::Upkeep => {
                Self::renewal_or_cold_start(&mut Stream::new(seed, "upkeep")).with_environment_and_disks(seed)
            }
            Deck::Route => Self::whole_route(&mut Stream::new(seed, "route")).with_environment_and_disks(seed),
            Deck::Reboots => Self::reboots(&mut Stream::new(seed, "reboots")).with_environment_and_disks(seed),
            Deck::Combined => Self::combined(&mut Stream::new(seed, "combined")),
            Deck::Hypervisors => super::hypervisors::drawn(&mut Stream::new(seed, "hypervisors")),
            Deck::DataLoss => Self::data_loss_scenario(&mut Stream::new(seed, "data loss")),
            Deck::Rotation => Self::complete_cluster(&mut Stream::new(seed, "rotated")),
        }
    }

    /// Returns the scenario of a seed of the first deck. Nearly half of these scenarios are installations of three mains and
    /// four work nodes.
    pub fn of(seed: u64) -> Self {
        Self::drawn_on_existing_machines(seed).with_environment_and_disks(seed)
    }

    /// Moves a scenario to another version of Kubernetes. An upgrade still goes up by one minor version.
    fn with_any_version(mut self, stream: &mut Stream) -> Self {
        let step = usize::from(self.kind == Kind::Upgrade);
        let at = usize::try_from(stream.below((KubeVersion::KNOWN.len() - step) as u64)).unwrap_or_default();
        (self.shape.kubernetes, self.then.kubernetes) = (KubeVersion::KNOWN[at], KubeVersion::KNOWN[at + step]);
        self
    }

    /// Adds to a scenario the kind of environment, the disks, and whether a leaving machine is destroyed.
    fn with_environment_and_disks(mut self, seed: u64) -> Self {
        let drawn = &mut self;
        // Installations use machines that already exist. In an environment that creates machines, there is no lease before the
        // first main exists, so several installations could run at the same time.
        if drawn.kind != Kind::Install && Stream::new(seed, "environment").chance(300) {
            (drawn.shape.environment, drawn.then.environment) = ("sim", "sim");
        }
        let disks = Stream::new(seed, "disks").chance(150);
        (drawn.shape.disks, drawn.then.disks) = (disks, disks);
        let may_be_gone = drawn.kind == Kind::Retirement;
        drawn.then.destroyed = may_be_gone && Stream::new(seed, "destroyed").chance(400);
        self
    }

    /// Draws a scenario on machines that already exist.
    fn drawn_on_existing_machines(seed: u64) -> Self {
        // Upgrades and leaving nodes were added later. They use their own stream, so that all other seeds keep their scenarios.
        let mut later = Stream::new(seed, "after the first day");
        if later.chance(150) {
            return Self::upgrade_or_retirement(&mut later);
        }
        let mut stream = Stream::new(seed, "topology");
        if stream.chance(500) {
            return Self { kind: Kind::Install, shape: Shape::usual(), then: Shape::usual(), replaced: None };
        }
        let kinds = [Kind::Install, Kind::Change, Kind::Scale, Kind::Replacement];
        let kind = stream.pick(&kinds).copied().unwrap_or(Kind::Install);
        let shape =
            if kind == Kind::Install { shape_of_any_size(&mut stream) } else { shape_to_install_once(&mut stream) };
        let mut then = shape.clone();
        let mut replaced = None;
        match kind {
            Kind::Change => then.profile = stream.pick(&PROFILES_WITH_ONE_CHANGE).map_or("audit", |(name, _)| name),
            Kind::Scale if stream.chance(500) => then.works += 1,
            Kind::Scale => then.mains += 2,
            Kind::Replacement if shape.mains > 1 && stream.chance(600) => {
                replaced = Some(format!("main-{}", stream.between(1, u64::from(shape.mains))));
            }
            Kind::Replacement => replaced = Some(format!("work-{:02}", stream.between(1, u64::from(shape.works)))),
            Kind::Install | Kind::Upgrade | Kind::Retirement | Kind::Renewal | Kind::ColdStart => {}
        }
        Self { kind, shape, then, replaced }
    }

    /// Draws an upgrade, or nodes that leave.
    fn upgrade_or_retirement(stream: &mut Stream) -> Self {
        let works = stream.pick(&[1, 4]).copied().unwrap_or(1);
        let shape = Shape { works, ..Shape::usual() };
        let kind = if stream.chance(500) { Kind::Upgrade } else { Kind::Retirement };
        let (shape, then) = match kind {
            Kind::Upgrade => {
                let at = usize::try_from(stream.below(KUBERNETES_VERSIONS.len() as u64 - 1)).unwrap_or_default();
                let at_version = |kubernetes| Shape { kubernetes, ..shape.clone() };
                (at_version(KUBERNETES_VERSIONS[at]), at_version(KUBERNETES_VERSIONS[at + 1]))
            }
            Kind::Retirement if stream.chance(500) => {
                (Shape { mains: 5, ..shape.clone() }, Shape { leaving_mains: 2, ..shape })
            }
            Kind::Retirement
            | Kind::Install
            | Kind::Change
            | Kind::Scale
            | Kind::Replacement
            | Kind::Renewal
            | Kind::ColdStart => (Shape { works: works + 1, ..shape.clone() }, Shape { leaving_works: 1, ..shape }),
        };
        Self { kind, shape, then, replaced: None }
    }

    /// Draws an upgrade to the newest version.
    fn whole_route(stream: &mut Stream) -> Self {
        let shape = Shape { works: stream.pick(&[1, 2]).copied().unwrap_or(1), ..Shape::usual() };
        let kubernetes = KubeVersion::KNOWN[KubeVersion::KNOWN.len() - 1];
        Self { kind: Kind::Upgrade, then: Shape { kubernetes, ..shape.clone() }, shape, replaced: None }
    }

    /// Draws a cluster that keeps its version, or goes up by one or two minor versions.
    fn reboots(stream: &mut Stream) -> Self {
        let shape = shape_to_install_once(stream);
        let kubernetes =
            stream.pick(&["1.29.15", "1.29.15", "1.30.14", "1.31.14"]).copied().unwrap_or(shape.kubernetes);
        let kind = if kubernetes == shape.kubernetes { Kind::Change } else { Kind::Upgrade };
        Self { kind, then: Shape { kubernetes, ..shape.clone() }, shape, replaced: None }
    }

    /// Draws a small cluster that may get another version and another node. Long routes are rare, because they take long.
    fn combined(stream: &mut Stream) -> Self {
        let shape = Shape { works: 2, ..Shape::usual() };
        let kubernetes = match stream.below(20) {
            0 => "1.33.13",
            1..8 => "1.31.14",
            8..11 => "1.30.14",
            _ => shape.kubernetes,
        };
        let kind = if kubernetes == shape.kubernetes { Kind::Change } else { Kind::Upgrade };
        let works = shape.works + u8::from(stream.chance(200));
        Self { kind, then: Shape { works, kubernetes, ..shape.clone() }, shape, replaced: None }
    }

    /// Draws a cluster with so few mains that some accidents affect all of them. The cluster is complete or is being installed.
    fn data_loss_scenario(stream: &mut Stream) -> Self {
        let kind = if stream.chance(200) { Kind::Install } else { Kind::Change };
        let shape = Shape {
            mains: stream.pick(&[1, 3, 3, 3, 5]).copied().unwrap_or(3),
            works: u8::try_from(stream.below(3)).unwrap_or_default(),
            environment: if stream.chance(300) { "sim" } else { "ssh" },
            ..Shape::usual()
        };
        let profile = if kind == Kind::Change && stream.chance(300) { "quota" } else { shape.profile };
        Self { kind, then: Shape { profile, ..shape.clone() }, shape, replaced: None }
    }

    /// Draws a complete cluster of which only the file changes.
    fn complete_cluster(stream: &mut Stream) -> Self {
        let shape = Shape {
            mains: stream.pick(&[3, 3, 5]).copied().unwrap_or(3),
            works: u8::try_from(stream.below(2)).unwrap_or_default(),
            ..Shape::usual()
        };
        Self { kind: Kind::Change, then: shape.clone(), shape, replaced: None }
    }

    /// Draws a renewal of certificates or a cold start. The specification does not change.
    fn renewal_or_cold_start(stream: &mut Stream) -> Self {
        let kind = if stream.chance(500) { Kind::Renewal } else { Kind::ColdStart };
        let shape = shape_to_install_once(stream);
        Self { kind, then: shape.clone(), shape, replaced: None }
    }
}

/// Draws a cluster of any size. Most are small, but a few have up to 57 nodes.
fn shape_of_any_size(stream: &mut Stream) -> Shape {
    let works = match stream.below(100) {
        0 => stream.between(20, 50),
        1..10 => stream.between(5, 12),
        _ => stream.below(4),
    };
    Shape {
        mains: stream.pick(&[1, 3, 3, 5, 7]).copied().unwrap_or(3),
        works: u8::try_from(works).unwrap_or_default(),
        kubernetes: stream.pick(&KUBERNETES_VERSIONS).copied().unwrap_or("1.29.15"),
        network: stream.pick(&["flannel", "routed"]).copied().unwrap_or("flannel"),
        ..Shape::usual()
    }
}

/// Draws a complete cluster. There are only a few possible shapes, so that each has to be installed only once.
fn shape_to_install_once(stream: &mut Stream) -> Shape {
    Shape {
        mains: stream.pick(&[1, 3, 3, 5]).copied().unwrap_or(3),
        works: stream.pick(&[1, 4]).copied().unwrap_or(1),
        ..Shape::usual()
    }
}
