//! Decides whether etcd may go to another minor version, by [etcd's rules](https://etcd.io/docs/v3.6/upgrades/upgrade_3_6/).
//!
//! Once all members run the new minor version, only a snapshot leads back.

use std::collections::BTreeMap;

use fmp_core::upgrade::release_numbers;

use super::Versions;

/// The release that every member needs before the first one goes to 3.6.
const NEEDED_BEFORE_3_6: [u16; 3] = [3, 5, 32];

/// The release of etcd in the bundle, and those that run.
#[derive(Debug, Clone, Default)]
pub(crate) struct EtcdReleases {
    pub(crate) wanted: String,
    /// The release of each member by its peer URL, as far as it is known.
    pub(crate) running: BTreeMap<String, String>,
}

/// Why etcd can't go to the wanted release. The text is the condition to wait for.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum EtcdObstacle {
    /// The cluster needs another bundle first, so nothing is planned.
    Refused(String),
    /// The members keep their release for now. Everything else goes on.
    Later(String),
}

impl EtcdReleases {
    /// Returns why the members can't get the wanted release now. An upgrade that has begun always goes on.
    pub(crate) fn obstacle(&self, kubernetes: &Versions) -> Option<EtcdObstacle> {
        let [_, wanted, _] = release_numbers(&self.wanted)?;
        let running =
            || self.running.iter().filter_map(|(url, release)| Some((release_numbers(release)?, release, url)));
        let (oldest, newest) = (running().min()?, running().max()?);
        let refused = |needed: String, (_, release, url): (_, &String, &String), why: &str| {
            Some(EtcdObstacle::Refused(format!("the bundle has etcd {needed}: {url} runs {release}, and {why}")))
        };
        if newest.0[1] > wanted {
            return refused(format!("3.{} or later", newest.0[1]), newest, "FMP never takes etcd back a minor version");
        }
        if oldest.0[1] + 1 < wanted {
            return refused(format!("3.{} first", oldest.0[1] + 1), oldest, "no minor version may be skipped");
        }
        if newest.0[1] == wanted {
            return None;
        }
        if wanted == 6 && oldest.0 < NEEDED_BEFORE_3_6 {
            return refused("3.5.32 or a later 3.5 first".to_owned(), oldest, "3.6 needs that on every member");
        }
        let control_plane =
            kubernetes.control_plane_changes().then_some("the upgrade of the control plane is finished");
        kubernetes.etcd_obstacle().or(control_plane).map(|until| EtcdObstacle::Later(until.to_owned()))
    }
}

#[cfg(test)]
mod tests {
    use fmp_core::{graph::Desired, observed::Fact};

    use super::*;
    use crate::testing::{Lab, url};

    fn obstacle(lab: &Lab, running: [&str; 3], wanted: &str) -> String {
        let running = (1..).map(url).zip(running.map(str::to_owned)).collect();
        let versions = Versions::new(&lab.spec, &Desired::default(), &lab.seen);
        format!("{:?}", EtcdReleases { wanted: wanted.to_owned(), running }.obstacle(&versions))
    }

    #[test]
    fn etcd_goes_up_one_minor_version_from_a_late_patch_release() {
        let lab = Lab::settled(3, 0);
        for (running, wanted, expected) in [
            (["3.5.21"; 3], "3.5.36", "None"),
            (["3.5.36"; 3], "3.6.17", "None"),
            (["3.5.36", "3.5.31", "3.5.36"], "3.6.17", "Refused(\"the bundle has etcd 3.5.32 or a later 3.5 first"),
            (["3.5.36"; 3], "3.7.0", "Refused(\"the bundle has etcd 3.6 first"),
            (["3.5.36", "3.6.17", "3.5.36"], "3.5.36", "Refused(\"the bundle has etcd 3.6 or later"),
        ] {
            let found = obstacle(&lab, running, wanted);
            assert!(found.contains(expected), "{running:?} to {wanted}: {found}");
        }
    }

    #[test]
    fn a_new_minor_version_begins_only_with_healthy_members_and_a_settled_control_plane() {
        let mut lab = Lab::settled_at("1.28.15", 3, 0);
        lab.want("1.29.15");
        assert!(obstacle(&lab, ["3.5.36"; 3], "3.6.17").contains("Later(\"the upgrade of the control plane"));
        lab.member(2).healthy = Fact::Known(false);
        assert!(obstacle(&lab, ["3.5.36"; 3], "3.6.17").contains("Later(\"etcd's member on main-2 answers"));
        assert_eq!(obstacle(&lab, ["3.6.17", "3.5.36", "3.5.36"], "3.6.17"), "None", "it has begun");
    }
}
