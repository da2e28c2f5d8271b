//! Reads example lines about a host's health, and asks test servers on this computer.

use std::{
    io::{BufRead as _, BufReader, Write as _},
    net::{TcpListener, UdpSocket},
    thread,
};

use fmp_core::{NodeName, host_program::backup::BackupNote};
use fmp_exec::{
    Provider as _,
    provider::{HostQuestions, Questions},
};

use super::*;
use crate::hosts::testing::{Lab, recorded_call};

const ADDRESS: Ipv4Addr = Ipv4Addr::new(10, 96, 0, 1);

const NAME: &str = "kubernetes.default.svc.cluster.local";

/// Returns a DNS answer with these addresses.
fn answer(addresses: &[[u8; 4]]) -> Vec<u8> {
    let mut bytes = query(NAME);
    bytes[2..4].copy_from_slice(&[0x85, 0x80]);
    bytes[7] = u8::try_from(addresses.len()).unwrap();
    for address in addresses {
        bytes.extend([0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 5, 0, 4]);
        bytes.extend(address);
    }
    bytes
}

#[test]
fn an_answer_is_right_if_it_has_the_expected_address() {
    assert_eq!(name_answer(&answer(&[[10, 96, 0, 1]]), ADDRESS), NameAnswer::Right);
    assert_eq!(name_answer(&answer(&[[10, 96, 0, 2], [10, 96, 0, 1]]), ADDRESS), NameAnswer::Right);
    let wrong = |bytes: &[u8]| match name_answer(bytes, ADDRESS) {
        NameAnswer::Wrong(what) => what,
        other => panic!("{other:?}"),
    };
    assert_eq!(wrong(&answer(&[[192, 0, 2, 1]])), "192.0.2.1");
    assert_eq!(wrong(&answer(&[])), "no address");
    let mut refusal = answer(&[]);
    refusal[3] = 0x83;
    assert_eq!(wrong(&refusal), "NXDOMAIN");
    let whole = answer(&[[10, 96, 0, 1]]);
    assert_eq!(wrong(&whole[..whole.len() - 2]), "an answer that can't be read");
    assert_eq!(wrong(&[1, 2, 3, 4]), "an answer that can't be read");
    assert_eq!(name_answer(&[], ADDRESS), NameAnswer::Silence);
}

#[test]
fn links_and_routes_are_read_as_ip_prints_them() {
    let links = recorded_call("host/ip", "-o link show up").out;
    let links: Vec<_> = links.lines().filter_map(link).collect();
    assert_eq!(links, [("lo", 65536), ("other", 1500), ("eth0", 1450), ("cni0", 1500), ("flannel.1", 1500)]);
    let routes = recorded_call("host/ip", "-4 route show").out;
    let routes: Vec<String> = routes
        .lines()
        .filter_map(route)
        .map(|Route { to, via, link }| via.map_or_else(|| format!("{to} {link}"), |via| format!("{to} {via} {link}")))
        .collect();
    let expected = [
        "0.0.0.0/0 198.18.0.1 eth0",
        "10.244.0.0/24 cni0",
        "10.244.1.0/24 198.18.0.21 eth0",
        "10.244.2.0/24 10.244.2.0 flannel.1",
        "192.0.2.7/32 eth0",
        "198.18.0.0/24 eth0",
    ];
    assert_eq!(routes, expected, "a blackhole has no link");
}

#[test]
fn buckets_are_read_as_etcd_prints_them() {
    assert_eq!(parse_bucket(r#"bucket{le="0.001"} 17"#), Some((1_000, 17)));
    assert_eq!(parse_bucket(r#"bucket{le="8.192"} 1.234567e+06"#), Some((8_192_000, 1_234_567)));
    assert_eq!(parse_bucket(r#"bucket{le="+Inf"} 17"#), None);
    assert_eq!(parse_bucket("sum 0.5"), None);
    assert_eq!(["17", "1.2e+07", "-1", "NaN"].map(count), [Some(17), Some(12_000_000), None, None]);
}

#[test]
fn folders_on_the_root_file_system_are_left_out() {
    let told = |path: &str, id: &str| format!("{path}\t{id} 4096 1000 100 50 5");
    let lines = [told(".", "a"), told("./x", "b"), told("./y", "a")];
    let own = FileSystem { bytes: 4_096_000, free_bytes: 409_600, inodes: 50, free_inodes: 5 };
    let lines = lines.iter().map(|value| ("room", value.as_str())).collect();
    assert_eq!(HealthLines(lines).file_systems(), BTreeMap::from([("/x".to_owned(), own)]));
}

#[test]
fn a_host_without_bash_says_so() {
    let fsync = HealthLines(vec![("bash", "missing")]).fsync();
    assert_eq!(fsync, Fact::Unknown("the host has no bash, which this check needs".to_owned()));
}

async fn observe_health(lab: &Lab, ask: HealthQuestion) -> HostHealth {
    lab.add_program("systemctl", "case $1 in --version) echo 'systemd 252 (252.39)' ;; esac");
    let ask = HostQuestions { health: Some(ask), ..HostQuestions::default() };
    let questions = Questions { hosts: [("a".parse().unwrap(), ask)].into(), ..Questions::default() };
    let mut seen = lab.provider.observe(&lab.cx, &questions).await;
    match seen.hosts.remove(&"a".parse::<NodeName>().unwrap()) {
        Some(Fact::Known(host)) => host.health.unwrap(),
        other => panic!("{other:?}"),
    }
}

/// `modules.dep` has a line for each installed module, with the modules that it needs (`man modules.dep`).
#[tokio::test]
async fn a_module_that_is_installed_need_not_be_loaded() {
    let lab = Lab::new();
    lab.add_program("systemctl", "case $1 in --version) echo 'systemd 252 (252.39)' ;; esac");
    let release = std::fs::read_to_string("/proc/sys/kernel/osrelease").unwrap();
    let installed =
        "kernel/net/netfilter/nft_osf.ko: kernel/net/netfilter/nfnetlink_osf.ko kernel/net/netfilter/nf_tables.ko\n";
    lab.write_file(&format!("/lib/modules/{}/modules.dep", release.trim()), installed);
    let ask = HostQuestions { modules: ["nft_osf", "osf"].map(str::to_owned).into(), ..HostQuestions::default() };
    let name: NodeName = "a".parse().unwrap();
    let questions = Questions { hosts: [(name.clone(), ask)].into(), ..Questions::default() };
    let seen = lab.provider.observe(&lab.cx, &questions).await;
    assert_eq!(seen.host(&name).unwrap().facts.modules, ["nft_osf".to_owned()].into());
}

/// The real `blkid` reads three files in place of the host's disks.
#[tokio::test]
async fn disks_with_the_same_uuid_are_found() {
    const ID: &str = "3d9f70cd-bc9d-417a-ac29-66623b6cb6a7";
    let lab = Lab::new();
    lab.write_file("/var/lib/fmp/ledger/volume", "kind volume\n");
    let format = |name, id| format!("truncate -s 1M {name} && /sbin/mkswap -U {id} {name} >/dev/null 2>&1");
    let disks = [format("sdb", ID), format("sdc", "random"), format("sdd", ID)].join("\n");
    lab.add_program("blkid", &format!("cd \"$FMP_ROOT\"\n{disks}\nexec /sbin/blkid \"$@\" sdb sdc sdd"));
    let found = observe_health(&lab, HealthQuestion::default()).await.disks_with_one_id;
    assert_eq!(found, BTreeMap::from([(ID.to_owned(), ["sdb", "sdd"].map(str::to_owned).into())]));
}

fn loopback(port: u16) -> SocketAddrV4 {
    SocketAddrV4::new(Ipv4Addr::LOCALHOST, port)
}

/// Returns what a host reports about the DNS server at this port.
async fn name_answer_of_port(port: u16) -> Fact<NameAnswer> {
    let name = NameQuestion { server: loopback(port), name: NAME.to_owned(), address: ADDRESS };
    let lab = Lab::new();
    // The printf of uutils writes each line separately, like that of bash.
    lab.add_program("printf", "exec bash -c 'printf \"$@\"' bash \"$@\"");
    let seen = observe_health(&lab, HealthQuestion { name: Some(name), ..HealthQuestion::default() }).await;
    assert_eq!(seen.etcd_fsync, Fact::Absent, "it was not asked for");
    seen.name
}

#[tokio::test]
async fn a_host_asks_for_a_name_in_one_datagram() {
    let server = UdpSocket::bind("127.0.0.1:0").unwrap();
    let port = server.local_addr().unwrap().port();
    let asked = thread::spawn(move || {
        let mut bytes = [0; 512];
        let (length, peer) = server.recv_from(&mut bytes).unwrap();
        server.send_to(&answer(&[[10, 96, 0, 1]]), peer).unwrap();
        bytes[..length].to_vec()
    });
    assert_eq!(name_answer_of_port(port).await, Fact::Known(NameAnswer::Right));
    assert_eq!(asked.join().unwrap(), query(NAME));
}

#[tokio::test]
async fn a_server_that_does_not_answer_is_reported_as_silent() {
    // This port is bound, but no program reads from it. So the question gets no answer.
    let server = UdpSocket::bind("127.0.0.1:0").unwrap();
    assert_eq!(name_answer_of_port(server.local_addr().unwrap().port()).await, Fact::Known(NameAnswer::Silence));
}

#[tokio::test]
async fn etcds_figures_are_read_from_loopback() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = listener.local_addr().unwrap().port();
    let served = thread::spawn(move || {
        let (mut peer, _) = listener.accept().unwrap();
        let first = BufReader::new(peer.try_clone().unwrap()).lines().next().unwrap().unwrap();
        let figures = "# TYPE etcd_disk_wal_fsync_duration_seconds histogram\n\
            etcd_disk_wal_fsync_duration_seconds_bucket{le=\"0.001\"} 90\n\
            etcd_disk_wal_fsync_duration_seconds_bucket{le=\"0.002\"} 100\n\
            etcd_disk_wal_fsync_duration_seconds_bucket{le=\"+Inf\"} 100\n\
            etcd_disk_wal_fsync_duration_seconds_sum 0.1\n\
            etcd_disk_wal_fsync_duration_seconds_count 100\n";
        write!(peer, "HTTP/1.0 200 OK\r\n\r\n{figures}").unwrap();
        first
    });
    let ask = HealthQuestion { etcd_metrics: Some(loopback(port)), ..HealthQuestion::default() };
    let seen = observe_health(&Lab::new(), ask.clone()).await;
    assert_eq!(served.join().unwrap(), "GET /metrics HTTP/1.0");
    let expected = Latencies { at_most_us: [(1_000, 90), (2_000, 100)].into(), total: 100 };
    assert_eq!(seen.etcd_fsync, Fact::Known(expected));
    let seen = observe_health(&Lab::new(), ask).await;
    assert_eq!(seen.etcd_fsync, Fact::Unknown("etcd did not tell its figures".to_owned()));
}

#[tokio::test]
async fn a_link_has_its_mtu_and_its_addresses() {
    let lab = Lab::new();
    lab.write_file("/var/lib/etcd/x", "");
    let ip = "case \"$*\" in *link*) echo '2: eth0: <UP> mtu 1400 qdisc x' ;; \
        *addr*) echo '2: eth0    inet 192.0.2.1/24 scope global eth0' ;; esac";
    lab.add_program("ip", ip);
    let directories = ["/var/lib/etcd".into(), "/none".into()].into();
    let seen = observe_health(&lab, HealthQuestion { directories, ..HealthQuestion::default() }).await;
    assert_eq!(seen.file_systems, BTreeMap::new(), "both folders are on the root file system");
    assert_eq!(seen.links["eth0"], Link { mtu: 1400, addresses: [Ipv4Addr::new(192, 0, 2, 1)].into() });
}

#[tokio::test]
async fn a_host_reports_which_entrances_accept_connections() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let gone = TcpListener::bind("127.0.0.1:0").unwrap();
    let at = |listener: &TcpListener| listener.local_addr().unwrap().to_string();
    let (open, closed) = (at(&listener), at(&gone));
    drop(gone);
    let entrances = [open.clone(), closed.clone()].into();
    let seen = observe_health(&Lab::new(), HealthQuestion { entrances, ..HealthQuestion::default() }).await;
    assert_eq!(seen.entrances, Fact::Known([(open, true), (closed, false)].into()));
    let seen = observe_health(&Lab::new(), HealthQuestion::default()).await;
    assert_eq!(seen.entrances, Fact::Absent, "it was not asked for");
}

#[tokio::test]
async fn earlier_pod_networks_and_dns_servers_are_reported() {
    let lab = Lab::new();
    for file in ["10-calico.conflist", "calico-kubeconfig", "a.conf"] {
        lab.write_file(&format!("/etc/cni/net.d/{file}"), "{}");
    }
    lab.write_file("/etc/resolv.conf", "search example.org\nnameserver 127.0.0.1\n");
    lab.write_file("/etc/dnsmasq.conf", "server=/corp/192.0.2.9\nserver=192.0.2.8#5353\nserver=192.0.2.7#53\n");
    lab.add_program("iptables", "echo 'iptables v1.8.2 (nf_tables)'");
    let setup = HostSetup {
        pod_networks: ["10-calico.conflist", "a.conf"].map(str::to_owned).into(),
        dns_servers: vec!["127.0.0.1".to_owned()],
        dns_servers_for_pods: vec!["192.0.2.7".to_owned()],
        iptables: Some("iptables v1.8.2 (nf_tables)".to_owned()),
    };
    assert_eq!(observe_health(&lab, HealthQuestion::default()).await.setup, setup);
}

#[tokio::test]
async fn the_newest_backup_of_the_cluster_and_the_last_note_are_reported() {
    let lab = Lab::new();
    let backups = Some(BackupQuestion { cluster: "prod".to_owned(), directory: "/srv/backups".to_owned() });
    let ask = HealthQuestion { backups, ..HealthQuestion::default() };
    let seen = observe_health(&lab, ask.clone()).await.backups.unwrap();
    assert_eq!(seen, BackupsSeen { newest: Fact::Absent, last: None });
    lab.write_file("/var/lib/fmp/cluster-id", "6f1d09ab52c7\n");
    for (cluster, time) in [
        ("prod-6f1d09ab", 1_797_000_000),
        ("prod-6f1d09ab", 1_797_003_600),
        ("prod-c0ffee00", 1_798_000_000),
        ("test-6f1d09ab", 1_798_000_000),
    ] {
        lab.write_file(&format!("/srv/backups/{cluster}-{time}.tar.age"), "");
    }
    lab.write_file("/var/lib/fmp/backup.json", "{\"began\":1797007200,\"problem\":\"the disk is full\"}\n");
    let seen = observe_health(&lab, ask).await.backups.unwrap();
    let problem = Some("the disk is full".to_owned());
    assert_eq!(seen.newest, Fact::Known(1_797_003_600));
    assert_eq!(seen.last, Some(BackupNote { began: 1_797_007_200, made: None, problem, stored: None }));
    assert_eq!(observe_health(&lab, HealthQuestion::default()).await.backups, None, "it was not asked for");
}

/// One backup was made while the clock was ahead. The cluster has also lost its first etcd.
#[tokio::test]
async fn a_backup_with_a_time_in_the_future_is_not_the_newest() {
    let lab = Lab::new();
    lab.write_file("/var/lib/fmp/cluster-id", "6f1d09ab52c7\n");
    let backups = Some(BackupQuestion { cluster: "prod".to_owned(), directory: "/srv/backups".to_owned() });
    let ask = HealthQuestion { backups, ..HealthQuestion::default() };
    lab.write_file("/srv/backups/prod-6f1d09ab-9000000000.tar.age", "");
    let newest = observe_health(&lab, ask.clone()).await.backups.unwrap().newest;
    assert!(matches!(newest, Fact::Unknown(_)), "{newest:?}");
    lab.write_file("/srv/backups/prod-6f1d09ab-1700000000.tar.age", "");
    lab.write_file("/srv/backups/prod-6f1d09ab.2-1700000001.tar.age", "");
    assert_eq!(observe_health(&lab, ask).await.backups.unwrap().newest, Fact::Known(1_700_000_001));
}
