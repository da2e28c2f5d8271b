//! `[cluster]`: the cluster's version and profile.

use serde::{Deserialize, Serialize};
use strum::{VariantArray, VariantNames};
use toml::Spanned;

use super::{
    decode::Section,
    forms::{NAME, TEXT, VERSION},
    hypervisors::Kind,
    key::{Change, Key, Presence, Table, Type, Word},
    problem::{Code, Problem, Sink},
};
use crate::{
    KubeVersion,
    profile::{KubeMinor, Profile, ProfileError, Profiles},
    role::minor,
};

/// Which settings programs on the hosts get where `cluster.toml` and the profile say nothing.
///
/// Settings that became stricter after the first release apply only from a later version on. So a cluster whose file
/// names no version keeps exactly the files and flags that it has.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
#[non_exhaustive]
pub enum SettingsVersion {
    /// The settings of the first release.
    #[default]
    V1,
    /// Settings as the CIS Kubernetes Benchmark recommends them.
    V2,
    /// Like [`SettingsVersion::V2`], with more robust files and units. They keep a cluster working in cases where version 2 may
    /// fail.
    V3,
}

impl SettingsVersion {
    pub(super) fn write_for_digest(self, text: &mut String) {
        match self {
            Self::V1 => {}
            Self::V2 => text.push_str("settings 2\n"),
            Self::V3 => text.push_str("settings 3\n"),
        }
    }
}

/// Where the cluster's machines come from.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
#[derive(VariantArray, VariantNames)]
#[strum(serialize_all = "lowercase")]
pub enum Environment {
    /// The machines already exist. FMP reaches them by SSH.
    Ssh,
    /// FMP creates the machines on the operator's computer and reaches them by SSH.
    Local,
    /// There are no machines. FMP simulates the cluster.
    Sim,
}

impl Environment {
    /// The word for this environment in `cluster.toml`.
    pub const fn as_str(self) -> &'static str {
        <Self as VariantNames>::VARIANTS[self as usize]
    }

    /// The operating system of the machines that FMP creates: a word of [`crate::os::System`]. `None` if the machines
    /// already exist.
    pub const fn system(self) -> Option<&'static str> {
        match self {
            Self::Ssh => None,
            Self::Local | Self::Sim => Some("debian-12"),
        }
    }

    /// Whether this environment itself creates machines. [`Spec::makes_machines`](super::Spec::makes_machines) also knows of
    /// hypervisors.
    pub const fn makes_machines(self) -> bool {
        match self {
            Self::Ssh => false,
            Self::Local | Self::Sim => true,
        }
    }
}

pub(super) const TABLES: &[Table] = &[CLUSTER];

const CLUSTER: Table = Table {
    path: "cluster",
    required: true,
    about: "The cluster's name, its version of Kubernetes and the requirements on its machines.",
    example: "[cluster]\nname = \"fmp\"\nkubernetes = \"1.37.3\"\nprofile = \"general\"\nmachines = \"virtual\"\n",
    keys: &[
        Key {
            name: "name",
            takes: NAME,
            presence: Presence::Required,
            only_for: &[],
            example: "\"fmp\"",
            change: Change::Depends(&[
                (
                    "with shared volumes",
                    Change::Fixed {
                        why: "its folder on the share has this name",
                        way: "rename only the context in your kubeconfig",
                    },
                ),
                ("otherwise", Change::Free("programs on the nodes do not use it")),
            ]),
            about: "The cluster's name. Contexts in kubeconfigs contain it, and `fmp destroy --name` asks for it. A \
                    cluster whose nodes have volumes has to keep it.",
        },
        Key {
            name: "kubernetes",
            takes: VERSION,
            presence: Presence::Required,
            only_for: &[],
            example: "\"1.37.3\"",
            change: Change::Rolling(
                "Kubernetes restarts; a node's pods move elsewhere before its kubelet gets another minor version",
            ),
            about: "The version of Kubernetes on every node, with all three numbers. To [upgrade](UPGRADES.md), write \
                    a later one. There is no way back to an older one.",
        },
        Key {
            name: "profile",
            takes: TEXT,
            presence: Presence::Optional(
                "`fmp-23.12` for existing machines, `general` on hypervisors, otherwise `local`",
            ),
            only_for: &[],
            example: "\"general\"",
            change: Change::Depends(&[("each value that differs", Change::Rolling("see [Profiles](#profiles)"))]),
            about: "The requirements that `fmp check` compares hosts with, and settings of the kubelet and \
                    containerd: `general`, `fmp-23.12`, `fmp-23.12-early`, `local`, or the path of a profile of your own (it \
                    contains `/` or ends with `.toml`).",
        },
        Key {
            name: "machines",
            takes: Type::Choice(&[Word { word: "virtual", about: "" }, Word { word: "bare-metal", about: "" }]),
            presence: Presence::Optional("`bare-metal` for existing machines, otherwise `virtual`"),
            only_for: &[],
            example: "\"virtual\"",
            change: Change::Free("only `fmp check` reads it"),
            about: "Whether the machines are virtual or physical. A profile can ask for other numbers and sizes of \
                    each.",
        },
        Key {
            name: "settings",
            takes: Type::Number { least: 1, most: 3 },
            presence: Presence::Default("1"),
            only_for: &[],
            example: "3",
            change: Change::Rolling("Kubernetes and containerd restart with the other settings"),
            about: "Which defaults programs on the hosts get. `fmp init` writes 3. From 2 on they are those that the \
                    CIS Kubernetes Benchmark recommends, and nodes renew their certificates. From 3 on load balancers \
                    keep a busy API server in use, nodes wait for a late disk and mount it by its name, volumes of pods \
                    have a directory of their own, and `groups-claim` needs a `groups-prefix`. Without this key a \
                    cluster keeps the defaults of the first release.",
        },
        Key {
            name: "plan-format",
            takes: Type::Number { least: 1, most: 2 },
            presence: Presence::Default("1"),
            only_for: &[],
            example: "2",
            change: Change::Free("only `fmp plan` reads it"),
            about: "The [format](PLAN_FORMAT.md) in which `fmp plan` writes text and JSON without `--format-version`. \
                    `fmp init` writes 2.",
        },
    ],
};

/// Loads the profile that `cluster.toml` names as `name`. Without a name the default profile of `environment` is
/// loaded.
pub(super) fn profile(
    sink: &Sink,
    name: Option<&Spanned<String>>,
    environment: Kind,
    profiles: &Profiles,
) -> Option<Profile> {
    let usual = environment.usual_profile();
    let (name, place) = name.map_or((usual, 0..0), |name| (name.get_ref().as_str(), name.span()));
    let problem = |error: ProfileError| {
        let help = match error {
            ProfileError::Missing { .. } => "write one of these names, or the path of a file",
            ProfileError::Content { .. } | ProfileError::Schema { .. } | ProfileError::Circle { .. } => {
                "begin with `schema = 1` and `inherits = \"fmp-23.12\"`, and add what differs"
            }
        };
        Problem::new(Code::BadProfile, error.to_string(), place, "this profile").help(help)
    };
    sink.value_or_report(profiles.load(name).map_err(problem))
}

/// Reads the version of the default settings.
pub(super) fn settings(section: &Section<'_>) -> Option<SettingsVersion> {
    let version: u8 = section.number("settings")?.into_inner();
    Some(match version {
        1 => SettingsVersion::V1,
        2 => SettingsVersion::V2,
        _ => SettingsVersion::V3,
    })
}

/// Checks the format of plans. The cluster does not depend on it, so it is in [`Spec::values`](super::Spec::values) only.
pub(super) fn check_plan_format(section: &Section<'_>) {
    let _: Option<Spanned<u8>> = section.number("plan-format");
}

/// Reports a problem if `profile` does not allow this version of Kubernetes.
pub(super) fn check_version(sink: &Sink, profile: &Profile, version: &Spanned<KubeVersion>) {
    if profile.allows(version.get_ref().minor) {
        return;
    }
    let allowed = profile.kubernetes.iter().map(KubeMinor::to_string).collect::<Vec<_>>().join(", ");
    let message = format!("profile {} does not allow Kubernetes {}", profile.name, version.get_ref());
    let problem = Problem::new(Code::UnsupportedKubernetes, message, version.span(), "not allowed");
    let is_for_platform = profile.name.starts_with("fmp-") && minor::of(*version.get_ref()).is_some();
    let other = if is_for_platform { "; a cluster without the platform can have `profile = \"general\"`" } else { "" };
    sink.note(problem.help(format!("allowed: {allowed}{other}")));
}
