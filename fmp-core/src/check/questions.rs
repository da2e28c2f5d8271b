//! The facts for which FMP has to ask a host before it can check the host.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::{entrance, ports, programs, share};
use crate::{
    network_policies::KERNEL_MODULE,
    profile::{Ports, Profile},
    spec::{Role, Spec},
};

/// The names of programs, modules, sysctls and ports for which FMP asks a host.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Questions {
    /// The programs to search for in root's PATH, in `/usr/sbin` and in `/sbin`.
    pub programs: BTreeSet<String>,
    /// The kernel modules to search for. A module is available if it is loaded, built in, or installed.
    pub modules: BTreeSet<String>,
    /// The sysctls whose values FMP needs.
    pub sysctls: BTreeSet<String>,
    /// The TCP ports for which FMP needs the program that listens there.
    pub ports: Vec<Ports>,
}

/// The facts for which FMP has to ask hosts of `role`.
pub fn questions(spec: &Spec, profile: &Profile, role: Role) -> Questions {
    let image_storage_ports = ports::image_storage_port(role).map(|port| Ports(port..=port));
    let mut questions = Questions {
        programs: programs::required_programs(&profile.host, role).map(str::to_owned).collect(),
        modules: profile.host.modules.clone(),
        sysctls: profile.host.sysctls.keys().cloned().collect(),
        ports: ports::rules(&profile.host, role).map(|rule| rule.ports.clone()).chain(image_storage_ports).collect(),
    };
    questions.modules.extend(spec.enforces_policies.then(|| KERNEL_MODULE.to_owned()));
    if let Some(shared) = entrance::virtual_addresses(spec, role) {
        questions.programs.extend(entrance::PROGRAMS.map(str::to_owned));
        questions.ports.extend(shared.port.map(|port| Ports(port..=port)));
    }
    questions.programs.extend(share::program(spec, role).map(str::to_owned));
    questions.ports.extend(entrance::ingress(spec, role).iter().map(|port| Ports(*port..=*port)));
    questions
}
