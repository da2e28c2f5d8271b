//! Runs the probe in folders instead of on hosts. The facts about the machine are those of this computer.

mod credentials;
mod cut_files;
mod names;
mod systems;

use std::{collections::BTreeMap, sync::Arc};

use fmp_core::{
    Digest, NodeName,
    observed::{DirectorySeen, Fact, Host, Observed, PackageSeen, PackagesSeen, VolumeNote},
    profile::Directories,
    resource::{Authority, Filesystem, Holding},
};
use fmp_exec::{
    Provider as _,
    provider::{GroupQuestion, HostQuestions, Questions, VolumeQuestion},
};
use fmp_plan::action::{Action, TrustItem, TrustSource};

use crate::{
    hosts::{
        HostCredentials, Managed, Pace,
        testing::{Lab, recorded_call},
    },
    transport::{Input, Output, Stream, Traffic, Transport, TransportError},
};

const SYSTEMCTL: &str = "case $1 in --version) echo 'systemd 252 (252.39)' ;; is-enabled) echo static ;; *) \
    printf 'Id=x.service\\nLoadState=loaded\\nActiveState=active\\nSubState=running\\nUnitFileState=enabled\\nNeedDaemonReload=no\\nDropInPaths=\\nConditionResult=yes\\nInvocationID=abc\\nMainPID=0\\n\\n'; \
    printf 'Id=y.service\\nLoadState=not-found\\nActiveState=inactive\\nMainPID=0\\n\\n'; \
    printf 'Id=etcd.service\\nLoadState=loaded\\nActiveState=inactive\\nConditionResult=yes\\nMainPID=0\\n\\n'; \
    printf 'Id=w.service\\nLoadState=not-found\\nActiveState=failed\\nMainPID=0\\n'; \
    for name in firewalld ufw; do \
        [ ! -e run/$name ] || printf '\\nId=%s.service\\nLoadState=loaded\\nActiveState=active\\nMainPID=0\\n' $name; \
    done ;; esac";

async fn observe_hosts(lab: &Lab, ask: HostQuestions) -> Observed {
    for name in ["a", "b"] {
        lab.add_program_to(name, "systemctl", SYSTEMCTL);
    }
    let hosts = ["a", "b"].map(|name| (name.parse().unwrap(), ask.clone())).into();
    lab.provider.observe(&lab.cx, &Questions { hosts, ..Questions::default() }).await
}

async fn observe_host(lab: &Lab, ask: HostQuestions) -> Host {
    let mut seen = observe_hosts(lab, ask).await;
    let name: NodeName = "a".parse().unwrap();
    match seen.hosts.remove(&name) {
        Some(Fact::Known(host)) => host,
        other => panic!("{other:?}"),
    }
}

#[tokio::test]
async fn a_text_is_returned_only_if_it_differs() {
    let lab = Lab::new();
    lab.write_file("/etc/same", "same\n");
    lab.write_file("/etc/other", "by hand\n\n");
    let files = ["/etc/same", "/etc/other", "/etc/none"].map(|path| (path.into(), Digest::of("same\n"))).into();
    let host = observe_host(&lab, HostQuestions { files, ..HostQuestions::default() }).await;
    let same = host.files["/etc/same"].known().unwrap();
    assert_eq!((same.digest, same.text.as_deref()), (Some(Digest::of("same\n")), None));
    assert_eq!(host.files["/etc/other"].known().unwrap().text.as_deref(), Some("by hand\n\n"));
    assert_eq!(host.files["/etc/none"], Fact::Absent);
}

#[tokio::test]
async fn a_path_that_is_not_a_regular_file_is_unknown() {
    let lab = Lab::new();
    lab.write_file("/etc/folder/x", "");
    let files = [("/etc/folder".into(), Digest::of(""))].into();
    let host = observe_host(&lab, HostQuestions { files, ..HostQuestions::default() }).await;
    assert!(matches!(host.files["/etc/folder"], Fact::Unknown(_)));
}

#[tokio::test]
async fn paths_from_the_ledger_are_observed_and_secrets_have_no_digest() {
    let lab = Lab::new();
    lab.write_file("/etc/ours", "ours");
    lab.write_file("/etc/ours.key", "canary");
    lab.write_file("/var/lib/fmp/cluster-id", "c1\n");
    lab.write_file(
        "/var/lib/fmp/ledger/certificate%2Fetc%2Fours",
        "kind certificate\ncluster -\nprevious absent\nfile /etc/ours\nsecret /etc/ours.key\n",
    );
    // Another run may delete an entry after the probe has listed all of them.
    std::os::unix::fs::symlink("gone", lab.path("a", "/var/lib/fmp/ledger/artifact%2Fgone")).unwrap();
    let host = observe_host(&lab, HostQuestions::default()).await;
    assert_eq!(host.ledger["certificate/etc/ours"].cluster_id, "c1");
    assert_eq!(host.files["/etc/ours"].known().unwrap().digest, Some(Digest::of("ours")));
    assert_eq!(host.files["/etc/ours.key"].known().unwrap().digest, None);
}

#[tokio::test]
async fn a_program_is_read_again_when_it_changes() {
    let lab = Lab::new();
    lab.write_file("/var/lib/fmp/cluster-id", "c1\n");
    let ask = HostQuestions { programs: ["/opt/tool".into()].into(), ..HostQuestions::default() };
    for content in ["one", "two!"] {
        lab.write_file("/opt/tool", content);
        // The second observation uses the cache that the first observation has written.
        for _ in 0..2 {
            let host = observe_host(&lab, ask.clone()).await;
            assert_eq!(host.files["/opt/tool"].known().unwrap().digest, Some(Digest::of(content)));
        }
    }
    assert_eq!(lab.read("/var/lib/fmp/digests").lines().filter(|line| !line.is_empty()).count(), 1);
}

#[tokio::test]
async fn images_are_read_from_the_table_of_ctr() {
    let lab = Lab::new();
    lab.write_file("/table", &recorded_call("host/ctr", "images ls").out);
    lab.add_program("ctr", "cat \"$FMP_ROOT/table\"");
    std::fs::create_dir_all(lab.path("a", "/run/containerd")).unwrap();
    let _socket = std::os::unix::net::UnixListener::bind(lab.path("a", "/run/containerd/containerd.sock")).unwrap();
    let ask = HostQuestions { programs: ["/programs/ctr".into()].into(), ..HostQuestions::default() };
    let host = observe_host(&lab, ask).await;
    let Fact::Known(images) = &host.images else { panic!("{:?}", host.images) };
    let images: Vec<String> = images.iter().map(|(name, digest)| format!("{name} {}", digest.short())).collect();
    assert_eq!(images, ["registry.k8s.io/pause:3.9 4cc980e6e47c"]);
}

#[tokio::test]
async fn each_digest_is_cached_before_the_next_program_is_read() {
    let lab = Lab::new();
    lab.write_file("/var/lib/fmp/cluster-id", "c1\n");
    lab.write_file("/opt/one", "one");
    lab.write_file("/opt/two", "two");
    lab.add_program("openssl", "case $* in */opt/two) cp var/lib/fmp/digests noted ;; esac\nexec sha256sum \"$4\"");
    let programs = ["/opt/one".into(), "/opt/two".into()].into();
    let host = observe_host(&lab, HostQuestions { programs, ..HostQuestions::default() }).await;
    assert_eq!(host.files["/opt/two"].known().unwrap().digest, Some(Digest::of("two")));
    let noted = lab.read("/noted");
    let (key, rest) = noted.trim_end().split_once('\t').unwrap();
    assert_eq!(rest, format!("./opt/one\t{}", Digest::of("one").hex()));
    // The key has the inode, the size and two times. If the key had a value that changes with each boot, FMP would read half a
    // gigabyte again after each boot.
    assert_eq!(key.split(' ').count(), 4, "{key}");
}

#[tokio::test]
async fn secrets_on_two_hosts_can_be_compared() {
    let lab = Lab::new();
    let item = |from: TrustSource| Action::EstablishTrust {
        items: Holding::ALL.map(|what| TrustItem { what, private: true, from: from.clone() }).to_vec(),
    };
    lab.apply(item(TrustSource::Create)).await.unwrap();
    lab.apply_to("b", item(TrustSource::Copy(vec!["a".parse().unwrap()]))).await.unwrap();
    std::fs::write(lab.path("b", "/etc/kubernetes/encryption.yaml"), "another").unwrap();
    let ask = HostQuestions { trust: Holding::ALL.into(), ..HostQuestions::default() };
    let seen = observe_hosts(&lab, ask.clone()).await;
    let [one, two] = ["a", "b"].map(|name| seen.host(&name.parse().unwrap()).unwrap());
    let mac = |host: &Host, path: &str| *host.secrets[path].known().unwrap();
    assert_eq!(mac(one, Authority::Cluster.key()), mac(two, Authority::Cluster.key()));
    assert_ne!(mac(one, "/etc/kubernetes/encryption.yaml"), mac(two, "/etc/kubernetes/encryption.yaml"));
    let certificate = |host: &Host| host.certificates[Authority::Etcd.certificate()].known().unwrap().key;
    assert_eq!(certificate(one), certificate(two));
    // Each observation uses another nonce, so a stored digest can't be compared with guesses.
    let later = observe_hosts(&lab, ask).await;
    assert_ne!(
        mac(one, Authority::Cluster.key()),
        mac(later.host(&"a".parse().unwrap()).unwrap(), Authority::Cluster.key())
    );
}

#[tokio::test]
async fn units_are_read_with_their_stamps() {
    let lab = Lab::new();
    lab.write_file("/run/fmp/stamp/x.service", "invocation abc\n/etc/x\tsha256:1\n");
    let units = ["x.service".into(), "y.service".into(), "w.service".into(), "z.service".into()].into();
    let host = observe_host(&lab, HostQuestions { units, ..HostQuestions::default() }).await;
    assert_eq!(host.units["x.service"].known().unwrap().stamp.as_ref().unwrap().0["/etc/x"], "sha256:1");
    assert_eq!(host.units["y.service"], Fact::Absent);
    // The unit's file is gone, but processes that the unit has started may be running.
    assert_eq!(host.units["w.service"].known().unwrap().active, "failed");
    assert!(matches!(host.units["z.service"], Fact::Unknown(_)));
}

/// Each unit about which systemctl is asked costs some milliseconds on every host.
#[tokio::test]
async fn systemctl_is_asked_only_what_no_file_answers() {
    let lab = Lab::new();
    for unit in ["etc/systemd/system/etcd.service", "etc/systemd/system/x.service", "lib/systemd/system/ufw.service"] {
        lab.write_file(&format!("/{unit}"), "");
    }
    lab.write_file("/etc/systemd/system/multi-user.target.wants/x.service", "");
    let units = ["etcd.service".into(), "x.service".into()].into();
    let host = observe_host(&lab, HostQuestions { units, ..HostQuestions::default() }).await;
    assert_eq!(host.units["x.service"].known().unwrap().enabled, "enabled");
    assert_eq!(host.units["etcd.service"].known().unwrap().enabled, "static");
    let calls = lab.read("calls");
    assert!(calls.contains("is-enabled -- etcd.service\n"), "{calls}");
    assert!(calls.contains(" ufw.service") && !calls.contains("firewalld"), "{calls}");
}

/// The library has these names on Debian and on Red Hat, which adds a tag after the version. During an update there may be two.
#[tokio::test]
async fn the_version_of_systemd_is_in_the_name_of_its_library() {
    for (names, version, asks) in [
        (&["x86_64-linux-gnu/systemd/libsystemd-shared-255.so"][..], 255, false),
        (&["systemd/libsystemd-shared-239-82.el8.so"], 239, false),
        (&["systemd/libsystemd-shared-239.so", "x86_64-linux-gnu/systemd/libsystemd-shared-255.so"], 252, true),
        (&["systemd/libsystemd-shared-local.so"], 252, true),
        (&[], 252, true),
    ] {
        let lab = Lab::new();
        names.iter().for_each(|name| lab.write_file(&format!("/usr/lib/{name}"), ""));
        let host = observe_host(&lab, HostQuestions::default()).await;
        assert_eq!(host.facts.systemd, version, "{names:?}");
        assert_eq!(lab.read("calls").contains("--version"), asks, "{names:?}");
    }
}

#[tokio::test]
async fn drop_ins_are_read_without_passwords() {
    const PATH: &str = "/etc/systemd/system/x.service.d/a.conf";
    let text = "[Service]\nNice=1\nEnvironment=A=canary \\\n  B=canary\nExecStartPre=/x http://me:canary@host/ -v\n\
                ExecStart=/x -v \"--password=my canary\"\n";
    let lab = Lab::new();
    lab.write_file(PATH, text);
    let ask = HostQuestions { units: ["x.service".into()].into(), ..HostQuestions::default() };
    assert!(!observe_host(&lab, ask.clone()).await.files.contains_key(PATH), "the host belongs to no cluster yet");
    lab.write_file("/var/lib/fmp/cluster-id", "c1\n");
    let host = observe_host(&lab, ask).await;
    let file = host.files[PATH].known().unwrap();
    assert_eq!(file.digest, Some(Digest::of(text)));
    let shown = "[Service]\nNice=1\nEnvironment= [hidden]\nExecStartPre=/x http://[hidden]@host/ -v\n\
                 ExecStart=/x -v \"--password=[hidden]\n";
    assert_eq!(file.text.as_deref(), Some(shown));
}

#[tokio::test]
async fn packages_are_installed_partly_installed_absent_or_unknown() {
    let lab = Lab::new();
    let ask =
        HostQuestions { packages: ["haproxy", "kmod", "runc"].map(Into::into).into(), ..HostQuestions::default() };
    let line = |name: &str, status: &str| format!("printf 'package\\t{name}\\t{status}\\t2.6-1\\n'");
    let all = [line("haproxy", "half-configured"), line("kmod", "installed"), line("runc", "config-files")].join("; ");
    lab.add_program("dpkg-query", &format!("{all}; exit 1"));
    lab.write_file("/var/lib/fmp/ledger/packages", "kind packages\nbegun kmod\ninstalled kmod\nbegun haproxy\n");
    let seen = observe_host(&lab, ask.clone()).await.packages.unwrap();
    let there = [
        ("haproxy".to_owned(), PackageSeen::Partly("half-configured".to_owned())),
        ("kmod".to_owned(), PackageSeen::Installed("2.6-1".to_owned())),
    ];
    assert_eq!(seen, PackagesSeen { there: Fact::Known(there.into()), begun: ["haproxy".to_owned()].into() });
    lab.add_program("dpkg-query", "exit 2");
    let seen = observe_host(&lab, ask).await.packages.unwrap();
    assert!(matches!(&seen.there, Fact::Unknown(why) if why.contains("status 2")), "{seen:?}");
    assert_eq!(observe_host(&lab, HostQuestions::default()).await.packages, None, "it was not asked for");
}

#[tokio::test]
async fn the_update_of_astra_is_read_from_its_own_file() {
    let lab = Lab::new();
    let version = async || observe_host(&lab, HostQuestions::default()).await.facts.os_version;
    lab.write_file("/etc/os-release", "ID=astra\nVERSION_ID=1.7_x86-64\n");
    assert_eq!(version().await, "1.7_x86-64");
    lab.write_file("/etc/astra/build_version", "1.7.5.16\n");
    assert_eq!(version().await, "1.7.5.16");
    lab.write_file("/etc/os-release", "ID=debian\nVERSION_ID=\"12\"\n");
    assert_eq!(version().await, "12");
}

#[tokio::test]
async fn an_incomplete_answer_makes_the_host_unknown() {
    let lab = Lab::new();
    lab.add_program("ip", "kill -9 $PPID");
    let seen = observe_hosts(&lab, HostQuestions::default()).await;
    assert!(matches!(seen.hosts[&"a".parse::<NodeName>().unwrap()], Fact::Unknown(_)));
    assert!(matches!(seen.hosts[&"b".parse::<NodeName>().unwrap()], Fact::Known(_)));
}

/// A transport that always fails: the host's address belongs to another machine, or the host does not answer.
#[derive(Debug)]
struct FailingTransport(TransportError);

#[async_trait::async_trait]
impl Transport for FailingTransport {
    async fn run(&self, _: &str, _: &[&str], _: Input) -> Result<Output, TransportError> {
        Err(self.0.clone())
    }

    async fn tunnel(&self, _: u16) -> Result<Box<dyn Stream>, TransportError> {
        Err(self.0.clone())
    }

    fn traffic(&self) -> Traffic {
        Traffic::default()
    }
}

#[tokio::test]
async fn a_changed_host_key_is_reported_and_does_not_count_as_no_answer() {
    let (host, expected, seen) = (|| "h".to_owned(), "SHA256:one".to_owned(), || "SHA256:two".to_owned());
    let refusals = [
        ("changed", TransportError::HostKeyChanged { host: host(), expected, seen: seen() }),
        ("revoked", TransportError::HostKeyRevoked { host: host(), seen: seen() }),
        ("unknown", TransportError::HostKeyUnknown { host: host(), seen: seen() }),
        ("broken", TransportError::Broken { host: host() }),
    ];
    let names: Vec<NodeName> = refusals.iter().map(|(name, _)| name.parse().unwrap()).collect();
    let hosts = names.iter().zip(refusals).map(|(name, (_, error))| {
        (
            name.clone(),
            Managed {
                transport: Arc::new(FailingTransport(error)),
                address: [192, 0, 2, 1].into(),
                main: false,
                pace: Pace::Own,
            },
        )
    });
    let ask = Questions {
        hosts: names.iter().map(|name| (name.clone(), HostQuestions::default())).collect(),
        ..Questions::default()
    };
    let seen = super::observe(&hosts.collect(), &Directories::default(), &HostCredentials::default(), None, &ask).await;
    assert!(seen.hosts.values().all(|host| matches!(host, Fact::Unknown(_))), "{:?}", seen.hosts);
    let told: Vec<_> = seen.other_keys.iter().map(|(name, told)| (name.as_str(), told.as_str())).collect();
    let names: Vec<_> = told.iter().map(|(name, _)| *name).collect();
    assert_eq!(names, ["changed", "revoked"]);
    assert!(told[0].1.contains("expected SHA256:one, the server presents SHA256:two"), "{told:?}");
}

/// Returns the values that a unit writes into its stamp for each path when the unit starts.
fn written_stamps(lab: &Lab, paths: &[&str]) -> BTreeMap<String, String> {
    let (root, notes) = (lab.path("a", ""), lab.path("a", "run/fmp/stamp"));
    let root = root.to_str().unwrap().trim_end_matches('/');
    let script = include_str!("../../../../fmp-core/src/role/data/stamp.sh");
    let moved = script.replace("/run/fmp/stamp", notes.to_str().unwrap());
    assert_ne!(moved, script, "the notes lie elsewhere now");
    let mut stamp = std::process::Command::new("sh");
    stamp.args(["-c", &moved, "stamp", "x.service"]).args(paths.iter().map(|path| format!("{root}{path}")));
    assert!(stamp.env("INVOCATION_ID", "abc").status().unwrap().success());
    let stamp = std::fs::read_to_string(notes.join("x.service")).unwrap();
    let pair = |line: &str| {
        let (path, value) = line.split_once('\t').unwrap();
        (path.strip_prefix(root).unwrap().to_owned(), value.to_owned())
    };
    stamp.lines().skip(1).map(pair).collect()
}

#[tokio::test]
async fn the_planner_can_compare_files_with_a_units_stamps() {
    const MIB: usize = 1 << 20;
    let lab = Lab::new();
    let texts = ["/etc/empty", "/etc/small", "/etc/with space", "/etc/limit", "/etc/above"];
    let secrets = ["/etc/kubernetes/pki/sa.key", "/etc/kubernetes/encryption.yaml"];
    for (path, bytes) in texts.into_iter().zip([0, 1, 2, MIB, MIB + 1]) {
        lab.write_file(path, &"x".repeat(bytes));
    }
    secrets.iter().for_each(|path| lab.write_file(path, "canary"));
    lab.write_file("/opt/tool", &"x".repeat(2 * MIB));
    let all: Vec<&str> = texts.into_iter().chain(secrets).chain(["/opt/tool", "/etc/gone"]).collect();
    let noted = written_stamps(&lab, &all);
    let ask = HostQuestions {
        files: texts.into_iter().chain(["/etc/gone"]).map(|path| (path.into(), Digest::of(""))).collect(),
        keys: secrets.map(Into::into).into(),
        programs: ["/opt/tool".into()].into(),
        ..HostQuestions::default()
    };
    let host = observe_host(&lab, ask).await;
    let seen = |path: &&str| Some((String::from(*path), host.files[*path].known()?.as_stamped(path)));
    assert_eq!(all.iter().filter_map(seen).collect::<BTreeMap<_, _>>(), noted);
    let by_digest = noted.iter().filter(|(_, value)| value.starts_with("sha256:")).map(|(path, _)| path.as_str());
    assert_eq!(by_digest.collect::<Vec<_>>(), ["/etc/empty", "/etc/limit", "/etc/small", "/etc/with space"]);
}

#[tokio::test]
async fn a_command_is_observed_while_it_is_running() {
    let lab = Lab::new();
    for left in ["fmp-6-a-files.1", "fmp-7-a-upload-x.2"] {
        lab.write_file(&format!("/run/fmp/running/{left}"), "");
    }
    let file = lab.path("a", "/run/fmp/running/fmp-7-a-upload-x.2");
    let mut runs = std::process::Command::new("flock");
    // The command prints a line when it has the lock, so the test continues only after that.
    let mut runs = runs.arg(file).args(["sh", "-c", "echo; exec cat >/dev/null"]);
    runs = runs.stdin(std::process::Stdio::piped()).stdout(std::process::Stdio::piped());
    let mut runs = runs.spawn().unwrap();
    std::io::Read::read_exact(&mut runs.stdout.take().unwrap(), &mut [0]).unwrap();
    assert_eq!(observe_host(&lab, HostQuestions::default()).await.running, ["fmp-7-a-upload-x".to_owned()].into());
    drop(runs.stdin.take());
    runs.wait().unwrap();
    assert!(observe_host(&lab, HostQuestions::default()).await.running.is_empty());
}

#[tokio::test]
async fn the_newest_epoch_is_observed() {
    let lab = Lab::new();
    assert_eq!(observe_host(&lab, HostQuestions::default()).await.epoch, 0);
    for (noted, newest) in [("30\n", 30), ("31 4711 desk\n", 31)] {
        lab.write_file("/var/lib/fmp/epoch", noted);
        assert_eq!(observe_host(&lab, HostQuestions::default()).await.epoch, newest);
    }
}

#[tokio::test]
async fn etcds_data_is_looked_for_in_the_profiles_folder() {
    let mut lab = Lab::new();
    lab.write_file("/data/etcd/member/wal", "");
    assert!(!observe_host(&lab, HostQuestions::default()).await.etcd_data);
    let etcd = "/data/etcd".to_owned();
    lab.provider.directories = Directories { etcd, ..Directories::default() };
    assert!(observe_host(&lab, HostQuestions::default()).await.etcd_data);
}

#[tokio::test]
async fn restored_data_of_etcd_counts_only_beside_the_data_that_it_replaces() {
    let lab = Lab::new();
    lab.write_file("/var/lib/etcd/.restored/member/wal", "");
    assert!(!observe_host(&lab, HostQuestions::default()).await.etcd_data);
    lab.write_file("/var/lib/etcd/.before/member/wal", "");
    assert!(observe_host(&lab, HostQuestions::default()).await.etcd_data);
}

/// systemd has not tried to start etcd since its data was moved away, so it still says that the unit's conditions hold.
#[tokio::test]
async fn etcd_is_held_back_while_its_data_is_not_in_its_place() {
    let lab = Lab::new();
    let ask = || HostQuestions { units: ["etcd.service".into()].into(), ..HostQuestions::default() };
    lab.write_file("/var/lib/etcd/.restored/member/wal", "");
    lab.write_file("/var/lib/etcd/.before/member/wal", "");
    for condition in [false, true] {
        let seen = observe_host(&lab, ask()).await;
        assert_eq!(seen.units["etcd.service"].known().unwrap().condition, condition);
        lab.write_file("/var/lib/etcd/member/wal", "");
    }
}

#[tokio::test]
async fn forbidden_actions_are_observed_if_selinux_is_enforcing() {
    let lab = Lab::new();
    lab.write_file("/sys/fs/selinux/booleans/haproxy_connect_any", "0 0");
    lab.write_file("/sys/fs/selinux/booleans/keepalived_connect_any", "1 1");
    for (enforces, off) in [("0", Vec::new()), ("1", vec!["haproxy_connect_any"])] {
        lab.write_file("/sys/fs/selinux/enforce", enforces);
        let seen = observe_host(&lab, HostQuestions::default()).await.facts.selinux_off;
        assert_eq!(seen.iter().collect::<Vec<_>>(), off, "{enforces}");
    }
}

#[tokio::test]
async fn an_active_firewall_is_observed() {
    let lab = Lab::new();
    let steps = [
        ("/etc/ufw/ufw.conf", "# remains of a package\nENABLED=yes\n", None),
        ("/run/ufw", "", Some("ufw")),
        ("/etc/ufw/ufw.conf", "ENABLED=no\n", None),
        ("/run/firewalld", "", Some("firewalld")),
    ];
    for (path, text, filters) in steps {
        lab.write_file(path, text);
        let seen = observe_host(&lab, HostQuestions::default()).await.facts.firewall;
        assert_eq!(seen.as_deref(), filters, "{path}: {text}");
    }
}

#[tokio::test]
async fn a_volume_is_observed_only_if_it_is_asked_for() {
    let lab = Lab::new();
    lab.write_file("/dev/sdb", "x");
    lab.write_file("/dev/disk/by-id/wwn-0x5", "");
    std::fs::remove_file(lab.path("a", "/dev/disk/by-id/wwn-0x5")).unwrap();
    std::os::unix::fs::symlink("../../sdb", lab.path("a", "/dev/disk/by-id/wwn-0x5")).unwrap();
    for (file, text) in [("size", "8\n"), ("dev", "8:16\n"), ("ro", "0\n"), ("serial", "S 1\n")] {
        lab.write_file(&format!("/sys/class/block/sdb/{file}"), text);
    }
    lab.write_file("/proc/self/mountinfo", "22 1 8:1 / / rw - ext4 /dev/sda1 rw\n");
    lab.write_file("/proc/swaps", "Filename Type\n");
    lab.write_file("/var/lib/kubelet/pki/x", "");
    lab.write_file("/var/lib/fmp/ledger/volume", "kind volume\ndisk /dev/disk/by-id/wwn-0x5\nuuid u\n");
    let ask = VolumeQuestion {
        disk: "/dev/disk/by-id/wwn-0x5".into(),
        group: None,
        filesystem: Filesystem::Ext4,
        directories: ["/srv/fmp", "/var/lib/kubelet"].map(Into::into).into(),
    };
    let host = observe_host(&lab, HostQuestions { volume: Some(ask), ..HostQuestions::default() }).await;
    let volume = host.volume.unwrap();
    let disk = volume.disk.known().unwrap();
    assert_eq!((disk.device.as_str(), disk.bytes, disk.identity.as_str()), ("sdb", 4096, "S 1"));
    assert_eq!(disk.blank, Some(false), "a disk that is shorter than it says can't be read whole");
    let note =
        VolumeNote { disk: "/dev/disk/by-id/wwn-0x5".into(), uuid: "u".into(), members: BTreeMap::new(), made: false };
    assert_eq!(volume.note, Some(note));
    let directories: Vec<_> = volume.directories.into_iter().collect();
    let expected = [
        ("/srv/fmp".to_owned(), DirectorySeen::Free),
        ("/var/lib/kubelet".to_owned(), DirectorySeen::Holds("pki".into())),
    ];
    assert_eq!(directories, expected);
    let host = observe_host(&lab, HostQuestions::default()).await;
    assert_eq!(host.volume, None, "it was not asked for");
}

#[tokio::test]
async fn a_volume_group_is_observed_with_all_its_disks() {
    let lab = Lab::new();
    for (disk, numbers) in [("sdb", "8:16"), ("sdc", "8:32"), ("dm-0", "253:0")] {
        lab.write_file(&format!("/dev/{disk}"), "");
        std::fs::File::options()
            .write(true)
            .open(lab.path("a", &format!("/dev/{disk}")))
            .unwrap()
            .set_len(4096)
            .unwrap();
        for (file, text) in [("size", "8\n"), ("dev", &format!("{numbers}\n")), ("ro", "0\n")] {
            lab.write_file(&format!("/sys/class/block/{disk}/{file}"), text);
        }
    }
    for (name, target) in
        [("/dev/disk/by-id/b", "../../sdb"), ("/dev/disk/by-id/c", "../../sdc"), ("/dev/fmp/data", "../dm-0")]
    {
        lab.write_file(name, "");
        std::fs::remove_file(lab.path("a", name)).unwrap();
        std::os::unix::fs::symlink(target, lab.path("a", name)).unwrap();
    }
    lab.write_file(
        "/proc/self/mountinfo",
        "22 1 8:1 / / rw - ext4 /dev/sda1 rw\n40 22 253:0 / /srv/fmp rw - xfs /dev/dm-0 rw\n",
    );
    lab.write_file("/proc/swaps", "Filename Type\n");
    lab.write_file(
        "/var/lib/fmp/ledger/volume",
        "kind volume\ndisk /dev/fmp/data\nuuid u\nmember /dev/disk/by-id/b i\nmade\n",
    );
    lab.add_program("vgs", "[ $# -eq 0 ] || echo '  100'");
    lab.add_program("pvs", r"printf '  i\t/dev/sdb\t900\n'");
    lab.add_program("lvs", r"printf '  data\t800\n'");
    let disks = ["b", "c", "d"].map(|disk| format!("/dev/disk/by-id/{disk}").into()).into();
    let ask = VolumeQuestion {
        disk: "/dev/fmp/data".into(),
        group: Some(GroupQuestion { name: "fmp".into(), disks }),
        filesystem: Filesystem::Xfs,
        directories: vec!["/srv/fmp".into()],
    };
    let host = observe_host(&lab, HostQuestions { volume: Some(ask.clone()), ..HostQuestions::default() }).await;
    let volume = host.volume.unwrap();
    assert_eq!(volume.disk.known().unwrap().device, "dm-0");
    assert_eq!(volume.directories["/srv/fmp"], DirectorySeen::Ours("/".into()));
    assert_eq!(volume.note.unwrap().members, [("/dev/disk/by-id/b".to_owned(), "i".to_owned())].into());
    let beneath = volume.group.unwrap();
    let blank = |name: &str| beneath.disks[name].as_ref().map_known(|disk| disk.blank);
    assert_eq!(blank("/dev/disk/by-id/c"), Fact::Known(Some(true)), "also after the volume was finished");
    assert_eq!(blank("/dev/disk/by-id/d"), Fact::Absent);
    let group = beneath.group.known().unwrap();
    assert_eq!((group.members["i"].bytes, group.volumes["data"], group.free_bytes), (900, 800, 100));
    lab.add_program("vgs", "exit 5");
    let host = observe_host(&lab, HostQuestions { volume: Some(ask), ..HostQuestions::default() }).await;
    assert!(matches!(host.volume.unwrap().group.unwrap().group, Fact::Unknown(_)));
}
