//! Notes about faults that a cluster keeps until a person asks for newer settings or a newer bundle. FMP does neither by itself,
//! because a cluster that is in sync must stay so.

use fmp_core::{
    bundle::Lock,
    host_program,
    spec::{SettingsVersion, Spec},
};

/// The first version of `fmp-host` without the faults in [`PROGRAM`].
const CORRECTED_SINCE: u32 = 6;

const FIRST_DEFAULTS: &str = "newer defaults are stricter, and this cluster keeps those of the first release; to change that, write `settings = 3` \
     under [cluster]";

const BALANCERS: &str = "the load balancers on the nodes take a busy apiserver for a dead one, and end its connections\n  \
                         fix: write `settings = 3` under [cluster], then run `fmp apply`";

const PROGRAM: &str = "the bundle has an old `fmp-host`: it lets kubelets get certificates for the addresses of other servers, and \
                       backups of an empty or cut-off etcd push out good ones\n  \
                       fix: run `fmp bundle build --update`, then `fmp apply`";

pub(super) fn notes(spec: &Spec, lock: &Lock) -> impl Iterator<Item = &'static str> {
    let is_old = host_program::version_in(lock).is_some_and(|version| version < CORRECTED_SINCE);
    let all = [
        (spec.settings < SettingsVersion::V2, FIRST_DEFAULTS),
        (spec.settings < SettingsVersion::V3, BALANCERS),
        (is_old, PROGRAM),
    ];
    all.into_iter().filter_map(|(applies, note)| applies.then_some(note))
}

#[cfg(test)]
mod tests {
    use fmp_core::{profile::Profiles, spec};

    use super::*;

    fn told(settings: SettingsVersion, version: u32) -> Vec<&'static str> {
        let text = include_str!("../../fixtures/local-7/cluster.toml");
        let spec = Spec { settings, ..spec::parse("cluster.toml", text, &Profiles::shipped()).unwrap() };
        let lock = Lock::parse(include_str!("../../fixtures/bundle-renewal.lock")).unwrap();
        let mut program = lock.entry(host_program::NAME).unwrap().clone();
        program.version = version.to_string();
        notes(&spec, &[program].into_iter().collect()).collect()
    }

    #[test]
    fn a_cluster_of_an_earlier_release_is_told_its_faults() {
        assert_eq!(told(SettingsVersion::V1, host_program::VERSION), [FIRST_DEFAULTS, BALANCERS]);
        assert_eq!(told(SettingsVersion::V2, 5), [BALANCERS, PROGRAM]);
        assert_eq!(told(SettingsVersion::V3, host_program::VERSION), [""; 0]);
    }
}
