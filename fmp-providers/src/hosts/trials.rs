//! Carries out trials on new hosts: connections between the hosts, and a program that FMP uploads.
//!
//! Hosts listen with `systemd-socket-activate` and connect with `bash`, which every supported system has. A host without one
//! of them takes no part in the trials of connections.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::Ipv4Addr,
    time::Duration,
};

use fmp_core::{
    NodeName,
    check::{Connection, Port, ProgramRefusal, TrialResults, Trials},
};
use tokio::{io::DuplexStream, task::JoinSet, time::timeout};

use super::{HostProvider, Managed};
use crate::transport::Input;

const SCRIPT: &str = include_str!("trials.sh");

/// The time limit for each command of a trial. The longest command waits 10 s until another one listens.
const COMMAND_TIMEOUT: Duration = Duration::from_secs(20);

/// The time limit for a command that listens during the trial of all connections.
const LISTEN_TIMEOUT: Duration = Duration::from_secs(70);

/// A Linux program for x86-64 that ends at once without an error: the headers of an ELF file, and a call of `exit(0)`.
const PROGRAM: [u8; 129] = [
    0x7f, 0x45, 0x4c, 0x46, 2, 1, 1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 2, 0, 0x3e, 0, 1, 0, 0, 0, 0x78, 0, 0x40, 0, 0, 0, 0,
    0, 0x40, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0x40, 0, 0x38, 0, 1, 0, 0, 0, 0, 0, 0, 0, 1, 0,
    0, 0, 5, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0x40, 0, 0, 0, 0, 0, 0, 0, 0x40, 0, 0, 0, 0, 0, 0x81, 0, 0, 0, 0,
    0, 0, 0, 0x81, 0, 0, 0, 0, 0, 0, 0, 0, 0x10, 0, 0, 0, 0, 0, 0, 0xb8, 0x3c, 0, 0, 0, 0x31, 0xff, 0x0f, 0x05,
];

impl HostProvider {
    /// Carries out all trials at the same time.
    pub(super) async fn try_out(&self, trials: &Trials) -> TrialResults {
        let (refused_programs, failed_connections) =
            tokio::join!(self.refused_programs(&trials.programs), self.failed_connections(trials));
        TrialResults { refused_programs, failed_connections }
    }

    async fn refused_programs(&self, nodes: &BTreeSet<NodeName>) -> BTreeMap<NodeName, ProgramRefusal> {
        let commands = nodes.iter().map(|node| (node, vec!["program".to_owned()], Input::from(PROGRAM.to_vec())));
        let answers = self.run_all(commands, COMMAND_TIMEOUT).join_all().await;
        let refusal = |(node, answer): (NodeName, String)| Some((node, program_refusal(answer.lines().next()?)?));
        answers.into_iter().filter_map(refusal).collect()
    }

    async fn failed_connections(&self, trials: &Trials) -> BTreeSet<Connection> {
        let (listeners, inputs) = self.listen(&trials.listeners);
        let awaited = trials.listeners.iter().map(|(node, ports)| {
            let words = ["await".to_owned()].into_iter().chain(ports.iter().copied().map(port_word));
            (node, words.collect(), Input::Empty)
        });
        let ready = by_host(self.run_all(awaited, COMMAND_TIMEOUT).join_all().await);

        let connections: BTreeMap<(&NodeName, String), &Connection> =
            trials.connections.iter().filter_map(|each| Some(((&each.from, self.target(each)?), each))).collect();
        let mut targets: BTreeMap<&NodeName, Vec<String>> = BTreeMap::new();
        for (from, target) in connections.keys() {
            targets.entry(*from).or_insert_with(|| vec!["connect".to_owned()]).push(target.clone());
        }
        let commands = targets.into_iter().map(|(from, words)| (from, words, Input::Empty));
        let answers = self.run_all(commands, COMMAND_TIMEOUT).join_all().await;

        // The end of their input ends the commands that listen.
        drop(inputs);
        let received = by_host(listeners.join_all().await);
        let has = |lines: &BTreeMap<NodeName, BTreeSet<String>>, connection: &Connection| {
            lines.get(&connection.to).is_some_and(|ports| ports.contains(&port_word(connection.port)))
        };
        let mut failed = BTreeSet::new();
        for (from, answer) in &answers {
            for (result, target) in answer.lines().filter_map(|line| line.split_once('\t')) {
                let Some(&connection) = connections.get(&(from, target.to_owned())) else { continue };
                let is_awaited =
                    trials.listeners.get(&connection.to).is_some_and(|ports| ports.contains(&connection.port));
                let listens = !is_awaited || has(&ready, connection);
                let has_failed = match connection.port {
                    Port::Tcp(_) => result == "failed",
                    // A UDP sender does not learn whether its data arrives, so the receiver's report counts.
                    Port::Udp(_) => !has(&received, connection),
                };
                if listens && has_failed {
                    failed.insert(connection.clone());
                }
            }
        }
        failed
    }

    /// Starts to listen on all these hosts. The commands end when the returned streams are dropped, or when the connection to
    /// a host is lost.
    fn listen(
        &self,
        listeners: &BTreeMap<NodeName, BTreeSet<Port>>,
    ) -> (JoinSet<(NodeName, String)>, Vec<DuplexStream>) {
        let mut inputs = Vec::new();
        let commands = listeners.iter().filter_map(|(node, ports)| {
            let (input, reader) = tokio::io::duplex(1);
            inputs.push(input);
            let words = ["listen".to_owned(), self.hosts.get(node)?.address.to_string()];
            let words = words.into_iter().chain(ports.iter().copied().map(port_word)).collect();
            Some((node, words, Input::Reader(Box::new(reader))))
        });
        (self.run_all(commands, LISTEN_TIMEOUT), inputs)
    }

    /// Runs the script with these arguments and this input on each host. Returns the answers. A host that does not answer is
    /// left out, because its trials have no result.
    fn run_all<'n>(
        &self,
        commands: impl Iterator<Item = (&'n NodeName, Vec<String>, Input)>,
        limit: Duration,
    ) -> JoinSet<(NodeName, String)> {
        let mut running = JoinSet::new();
        for (node, words, input) in commands {
            let Some(Managed { transport, pace, .. }) = self.hosts.get(node) else { continue };
            let (node, transport, limit) = (node.clone(), transport.clone(), pace.time_limit(limit));
            running.spawn(async move {
                let words: Vec<&str> =
                    ["-c", SCRIPT, "fmp"].into_iter().chain(words.iter().map(String::as_str)).collect();
                let output = timeout(limit, transport.run("sh", &words, input)).await;
                let answer = output.ok().and_then(Result::ok).map(|output| output.text().into_owned());
                (node, answer.unwrap_or_default())
            });
        }
        running
    }

    /// The port as the script connects to it, such as `tcp/198.18.0.11/6443`.
    fn target(&self, connection: &Connection) -> Option<String> {
        let address: Ipv4Addr = self.hosts.get(&connection.to)?.address;
        Some(match connection.port {
            Port::Tcp(number) => format!("tcp/{address}/{number}"),
            Port::Udp(number) => format!("udp/{address}/{number}"),
        })
    }
}

/// The port as the script names it, such as `tcp/6443`.
fn port_word(port: Port) -> String {
    match port {
        Port::Tcp(number) => format!("tcp/{number}"),
        Port::Udp(number) => format!("udp/{number}"),
    }
}

/// The lines that each host has answered.
fn by_host(answers: Vec<(NodeName, String)>) -> BTreeMap<NodeName, BTreeSet<String>> {
    answers.into_iter().map(|(node, answer)| (node, answer.lines().map(str::to_owned).collect())).collect()
}

/// Reads a line `REASON<tab>DETAIL`.
fn program_refusal(line: &str) -> Option<ProgramRefusal> {
    let (reason, detail) = line.split_once('\t')?;
    Some(match reason {
        "noexec" => ProgramRefusal::NoExec(detail.to_owned()),
        "fapolicyd" => ProgramRefusal::Fapolicyd,
        "closed" => ProgramRefusal::ClosedEnvironment,
        _ => ProgramRefusal::Other(detail.to_owned()),
    })
}

#[cfg(test)]
mod tests {
    use std::net::{TcpListener, UdpSocket};

    use super::*;
    use crate::hosts::testing::Lab;

    fn node(name: &str) -> NodeName {
        name.parse().unwrap()
    }

    /// Two hosts on this computer's loopback interface.
    fn lab_on_loopback() -> Lab {
        let mut lab = Lab::new();
        for (last, host) in (1..).zip(lab.provider.hosts.values_mut()) {
            host.address = [127, 0, 0, last].into();
        }
        lab
    }

    /// A free port of this computer for each protocol.
    fn free_ports() -> [Port; 2] {
        let tcp = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().port();
        let udp = UdpSocket::bind("127.0.0.1:0").unwrap().local_addr().unwrap().port();
        [Port::Tcp(tcp), Port::Udp(udp)]
    }

    fn trials_from_a_to_b(ports: [Port; 2]) -> Trials {
        let connection = |port| Connection { from: node("a"), to: node("b"), port };
        Trials {
            connections: ports.map(connection).into(),
            listeners: [(node("b"), ports.into())].into(),
            ..Trials::default()
        }
    }

    #[tokio::test]
    async fn connections_between_hosts_succeed_and_leave_no_listener() {
        let (lab, ports) = (lab_on_loopback(), free_ports());
        assert_eq!(lab.provider.try_out(&trials_from_a_to_b(ports)).await, TrialResults::default());
        assert!(TcpListener::bind(("127.0.0.2", ports[0].number())).is_ok(), "a program still listens");
        assert!(UdpSocket::bind(("127.0.0.2", ports[1].number())).is_ok(), "a program still listens");
    }

    #[tokio::test]
    async fn blocked_connections_are_reported() {
        let (lab, ports) = (lab_on_loopback(), free_ports());
        // A `bash` that can't connect, as behind a firewall.
        lab.add_program("bash", "case $* in *tcp/*) exit 1 ;; esac");
        let trials = trials_from_a_to_b(ports);
        assert_eq!(lab.provider.try_out(&trials).await.failed_connections, trials.connections);
    }

    #[tokio::test]
    async fn a_host_that_can_not_listen_has_no_result() {
        let lab = lab_on_loopback();
        lab.add_program_to("b", "systemd-socket-activate", "exit 1");
        assert_eq!(lab.provider.try_out(&trials_from_a_to_b(free_ports())).await, TrialResults::default());
    }

    /// The kernel keeps the port of a VXLAN interface on all addresses, and no program can listen there.
    #[tokio::test]
    async fn the_tunnel_of_an_earlier_pod_network_is_not_taken_for_a_firewall() {
        let (lab, [tcp, _]) = (lab_on_loopback(), free_ports());
        let tunnel = UdpSocket::bind("0.0.0.0:0").unwrap();
        let udp = Port::Udp(tunnel.local_addr().unwrap().port());
        std::thread::spawn(move || while tunnel.recv_from(&mut [0; 8]).is_ok() {});
        assert_eq!(lab.provider.try_out(&trials_from_a_to_b([tcp, udp])).await, TrialResults::default());
    }

    #[tokio::test]
    async fn the_reason_is_found_why_a_program_does_not_run() {
        let lab = Lab::new();
        lab.write_file("/opt/x", "");
        let trials = Trials { programs: [node("a")].into(), ..Trials::default() };
        assert_eq!(lab.provider.try_out(&trials).await, TrialResults::default());
        // The host lets no uploaded program run: `chmod` does not make it executable.
        lab.add_program("chmod", "true");
        lab.add_program("systemctl", "[ -e \"$FMP_ROOT/fapolicyd\" ]");
        let refusal = async || lab.provider.try_out(&trials).await.refused_programs[&node("a")].clone();
        assert_eq!(refusal().await, ProgramRefusal::Other("Permission denied".to_owned()));
        lab.write_file("/sys/digsig/elf_mode", "1\n");
        assert_eq!(refusal().await, ProgramRefusal::ClosedEnvironment);
        lab.write_file("/fapolicyd", "");
        assert_eq!(refusal().await, ProgramRefusal::Fapolicyd);
        lab.add_program("findmnt", "case $* in *OPTIONS*) echo rw,noexec ;; *) echo /opt ;; esac");
        assert_eq!(refusal().await, ProgramRefusal::NoExec("/opt".to_owned()));
        assert_eq!(lab.file_names("/opt"), ["x"]);
    }
}
