//! The load balancers of the nodes. The programs of a node reach the API only through the node's own balancer. The balancer
//! knows the apiservers that its configuration named when the balancer last read it.

use std::net::Ipv4Addr;

pub(crate) use fmp_core::paths::unit::BALANCER;
use fmp_core::{
    NodeName,
    paths::{BALANCER_CONFIG as CONFIG, KEEPALIVED as KEEPALIVED_CONFIG, unit::ENTRANCE},
};

use super::{World, authorities::ApiserverIdentity, files::File, host::Host};

/// The apiservers that answer and report that they are ready. Load balancers check both.
#[derive(Debug)]
pub(crate) struct ReadyApiservers {
    pub(crate) part: u8,
    addresses: Vec<Ipv4Addr>,
    /// The signer and the trusted authorities of each apiserver. Empty if the cluster never had several authorities, because then
    /// all programs trust each other.
    identities: Vec<ApiserverIdentity>,
}

impl Host {
    /// The addresses of the servers that the balancer's configuration file names now.
    pub(crate) fn backends(&self) -> Vec<Ipv4Addr> {
        let text = self.files.get(CONFIG).and_then(File::text).unwrap_or_default();
        text.lines().filter_map(backend_address).collect()
    }

    /// Whether the node's own programs reach an apiserver through the node's load balancer.
    pub(crate) fn can_reach_api(&self, api: Option<&ReadyApiservers>) -> bool {
        let Some(ReadyApiservers { part, addresses, identities }) = api else { return false };
        let running = self.units.get(BALANCER).and_then(|unit| unit.running.as_ref());
        *part == self.part
            && self.answers(BALANCER)
            && identities.iter().all(|identity| identity.accepts(self))
            && running.is_some_and(|running| match &running.backends {
                Some(backends) => backends.iter().any(|backend| addresses.contains(backend)),
                None => true,
            })
    }
}

impl Host {
    /// The shared addresses that this node can hold: the address of the entrance, and the addresses of Services.
    fn possible_shared_addresses(&self) -> Vec<Ipv4Addr> {
        let text =
            self.files.get(KEEPALIVED_CONFIG).and_then(File::text).filter(|_| self.runs(ENTRANCE)).unwrap_or_default();
        text.lines().filter_map(|line| line.trim().split_once("/32 dev ")?.0.parse().ok()).collect()
    }
}

/// The address in a line `server NAME ADDRESS:PORT …` of the balancer's configuration.
fn backend_address(line: &str) -> Option<Ipv4Addr> {
    let mut words = line.split_whitespace();
    (words.next() == Some("server")).then(|| words.nth(1)?.split_once(':')?.0.parse().ok()).flatten()
}

impl World {
    /// The apiservers that are ready now. `None` if no apiserver is ready.
    pub(crate) fn ready_apiservers(&self) -> Option<ReadyApiservers> {
        let quorum = self.quorum_part();
        let serving: Vec<&Host> =
            self.mains().map(|(_, host)| host).filter(|host| self.is_ready(host, quorum)).collect();
        let addresses: Vec<Ipv4Addr> =
            serving.iter().filter_map(|host| host.facts.addresses.first().copied()).collect();
        let identities = self.identities_of_apiservers(&serving);
        quorum.filter(|_| !addresses.is_empty()).map(|part| ReadyApiservers { part, addresses, identities })
    }
}

impl World {
    /// The shared addresses that `node` holds now. Of all nodes with the same role, the first one that can hold them does so. A
    /// main can hold them only while it reaches an apiserver.
    pub(crate) fn shared_addresses(&self, node: &NodeName) -> Vec<Ipv4Addr> {
        let Some(own) = self.hosts.get(node).filter(|own| !own.possible_shared_addresses().is_empty()) else {
            return Vec::new();
        };
        let api = self.ready_apiservers();
        let can = |host: &Host| {
            !host.possible_shared_addresses().is_empty() && (!host.main || host.can_reach_api(api.as_ref()))
        };
        let mut role = self.hosts.iter().filter(|(_, host)| host.main == own.main);
        let holder = role.find(|(_, host)| can(host)).map(|(name, _)| name);
        if holder == Some(node) { own.possible_shared_addresses() } else { Vec::new() }
    }
}

#[cfg(test)]
mod tests {
    use fmp_core::NodeName;

    use super::{BALANCER, CONFIG};
    use crate::{World, scenario::Shape, testing};

    fn settled() -> (World, NodeName) {
        (testing::settled(&Shape::usual()), "work-01".parse().unwrap())
    }

    fn is_ready(world: &mut World) -> bool {
        testing::wait(world);
        world.why_not_ready("work-01", world.ready_apiservers().as_ref()).is_none()
    }

    #[test]
    fn a_node_without_its_load_balancer_is_not_ready() {
        let (mut world, node) = settled();
        assert!(is_ready(&mut world));
        world.stop(&node, BALANCER);
        assert!(!is_ready(&mut world));
        world.restart(&node, BALANCER);
        assert!(is_ready(&mut world));
    }

    #[test]
    fn a_load_balancer_uses_the_configuration_from_its_last_start() {
        let (mut world, node) = settled();
        world.edit_file(&node, CONFIG, "    server main-1 198.18.0.1:6443 check\n");
        for main in ["main-2", "main-3"] {
            assert!(is_ready(&mut world), "what it has not read it does not know");
            world.restart(&node, BALANCER);
            assert!(is_ready(&mut world), "main-1 serves");
            world.stop(&main.parse().unwrap(), "kube-apiserver.service");
        }
        world.restart(&"main-2".parse().unwrap(), "kube-apiserver.service");
        world.stop(&"main-1".parse().unwrap(), "kube-apiserver.service");
        assert!(!is_ready(&mut world), "main-2 serves, and is not named");
    }
}
