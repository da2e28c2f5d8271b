//! Files that hosts get from each other. A shell script takes the place of `fmp-host`.

use std::collections::BTreeSet;

use fmp_core::{host_program::UNPACKS_SINCE, observed::Fact};
use fmp_exec::{Provider as _, Questions, provider::HostQuestions};

use super::{
    deliveries::{add_tool, install},
    *,
};

/// A `fmp-host` that finds the folders of the other hosts beside its own. Without the file `closed`, a host can be reached.
const PROGRAM: &str = r#"#!/bin/sh
echo "$*" >>"$FMP_ROOT/transfers"
what=$1
while [ $# -gt 0 ]; do
    case $1 in
        --to) to=$2 ;;
        --digest) hex=$2 ;;
        --from) [ "$2" = 192.0.2.1:7445 ] && from=a || from=b ;;
    esac
    shift
done
case $what in
    unpack)
        cat >/dev/null
        cp "$FMP_ROOT/../a/content" "$to"
        ;;
    serve)
        cat >"$FMP_ROOT/identity"
        shared=./var/lib/fmp/.fmp-tmp-shared-1
        mkdir "$shared"
        sed -n 's/^\([0-9a-f]\{64\}\) \(.*\)/\1 \2/p' "$FMP_ROOT/identity" | while read -r hex path; do
            ln -s "$PWD/$path" "$shared/$hex"
        done
        ;;
    fetch)
        cat >"$FMP_ROOT/identity"
        if [ -e "$FMP_ROOT/../$from/closed" ] || ! cp "$FMP_ROOT/../$from/var/lib/fmp/.fmp-tmp-shared-1/$hex" "$to"; then
            echo '{"error":"unavailable","message":"no answer"}'
            exit 3
        fi
        echo '{"bytes":5000,"failed":[]}'
        ;;
esac
"#;

/// Two hosts with different addresses, and the step that uploads a program.
fn lab() -> (Lab, Action) {
    let mut lab = Lab::new();
    install(&mut lab, PROGRAM, UNPACKS_SINCE);
    for (last, host) in (1..).zip(lab.provider.hosts.values_mut()) {
        host.address = [192, 0, 2, last].into();
    }
    let action = add_tool(&lab);
    (lab, action)
}

/// Returns how a host got its files.
fn ways(lab: &Lab, host: &str) -> Vec<String> {
    let calls = fs::read_to_string(lab.path(host, "transfers")).unwrap_or_default();
    let words = calls.lines().filter_map(|line| line.split(" --unsynced").next());
    words.filter(|words| !words.starts_with("serve")).map(str::to_owned).collect()
}

#[tokio::test]
async fn a_file_is_sent_once_and_then_goes_from_host_to_host() {
    let (lab, action) = lab();
    let (one, two) = tokio::join!(lab.apply_to("a", action.clone()), lab.apply_to("b", action.clone()));
    assert_eq!((one.unwrap(), two.unwrap()), (Applied::Done, Applied::Done));
    let all: BTreeSet<_> = [ways(&lab, "a"), ways(&lab, "b")].concat().into_iter().collect();
    let [fetched, sent] = [0, 1].map(|at| all.iter().nth(at).unwrap().as_str());
    assert!(all.len() == 2 && fetched.starts_with("fetch --from 192.0.2.") && sent == "unpack", "{all:?}");
    let Action::Upload { path, .. } = action else { unreachable!() };
    assert!(fs::read(lab.path("b", &path)).unwrap() == fs::read(lab.path("a", &path)).unwrap());
    let delivered = lab.provider.delivered();
    assert_eq!((delivered.bytes, delivered.relayed_bytes), (2 * (5000 + PROGRAM.len() as u64), 5000));
}

#[tokio::test]
async fn hosts_recognise_each_other_by_a_key_that_is_no_argument_and_in_no_file() {
    let (lab, action) = lab();
    lab.apply_to("a", action.clone()).await.unwrap();
    lab.apply_to("b", action).await.unwrap();
    let identity = lab.read("identity");
    assert!(identity.contains("BEGIN CERTIFICATE") && identity.contains("PRIVATE KEY"));
    assert_eq!(identity, fs::read_to_string(lab.path("b", "identity")).unwrap());
    assert!(!lab.arguments().contains("PRIVATE KEY") && !format!("{:?}", lab.provider).contains("PRIVATE KEY"));
}

#[tokio::test]
async fn a_host_that_can_not_be_reached_is_no_failure() {
    let (lab, action) = lab();
    lab.write_file("closed", "");
    assert_eq!(lab.apply_to("a", action.clone()).await.unwrap(), Applied::Done);
    assert_eq!(lab.apply_to("b", action).await.unwrap(), Applied::Done);
    assert_eq!(ways(&lab, "b"), ["fetch --from 192.0.2.1:7445", "unpack"]);
    // For the next file, the host does not try the other host again.
    let stored = lab.provider.store.put(&b"x"[..]).unwrap();
    lab.write_file("content", "x");
    let action = upload_action(stored.digest, stored.size, Before::Absent);
    lab.apply_to("a", action.clone()).await.unwrap();
    lab.apply_to("b", action).await.unwrap();
    assert_eq!(ways(&lab, "b")[2..], ["unpack"]);
}

#[tokio::test]
async fn a_new_host_gets_programs_from_a_host_of_the_running_cluster() {
    let (mut lab, action) = lab();
    lab.apply_to("a", action.clone()).await.unwrap();
    // Another run begins.
    lab.provider.sync(&BTreeSet::new()).await;
    assert!(lab.file_names("/var/lib/fmp").iter().all(|name| !name.contains("tmp")), "the folder for others remains");
    install(&mut lab, PROGRAM, UNPACKS_SINCE);
    lab.add_program("systemctl", "case $* in *--version*) echo 'systemd 252 (252.1)' ;; esac");
    let Action::Upload { path, .. } = &action else { unreachable!() };
    let questions = HostQuestions { programs: [path.clone()].into(), ..HostQuestions::default() };
    let questions = Questions { hosts: [("a".parse().unwrap(), questions)].into(), ..Questions::default() };
    let observed = lab.provider.observe(&lab.cx, &questions).await;
    assert!(matches!(observed.hosts["a"], Fact::Known(_)), "{:?}", observed.hosts);
    assert_eq!(lab.apply_to("b", action).await.unwrap(), Applied::Done);
    assert_eq!(ways(&lab, "b"), ["fetch --from 192.0.2.1:7445"]);
}

/// The archive of an image is deleted after its import, unless it is kept for other hosts.
#[tokio::test]
async fn a_host_passes_an_image_on_only_if_its_disk_has_room() {
    // `free` is the number of free blocks, out of a million blocks of 4096 bytes.
    for (free, way) in
        [(500_000, "fetch --from 192.0.2.1:7445"), (50_000, "fetch --from 192.0.2.1:7445"), (50, "unpack")]
    {
        let (lab, _) = lab();
        for host in ["a", "b"] {
            let ledger = lab.path(host, "/var/lib/fmp/ledger");
            fs::create_dir_all(&ledger).unwrap();
            fs::write(ledger.join("artifact%2Fctr"), "kind artifact\nprogram /programs/ctr\n").unwrap();
            lab.add_program_to(host, "ctr", "");
            lab.add_program_to(host, "systemd-run", "while [ \"$1\" != -- ]; do shift; done\nshift\nexec \"$@\"");
            let filled = format!("s/%a/{free}/g; s/%b/1000000/g; s/%S/4096/g");
            let stat = format!("case $* in *%a*) echo \"$3\" | sed '{filled}' ;; *) exec /usr/bin/stat \"$@\" ;; esac");
            lab.add_program_to(host, "stat", &stat);
        }
        let stored = lab.provider.store.put(lab.read("content").as_bytes()).unwrap();
        let (reference, archive, bytes) = ("fmp.local/shop:1".into(), stored.digest, stored.size);
        let action = Action::ImportImage { reference, archive, bytes, manifest: None };
        assert_eq!(lab.apply_to("a", action.clone()).await.unwrap(), Applied::Done);
        assert_eq!(lab.apply_to("b", action).await.unwrap(), Applied::Done);
        assert_eq!(ways(&lab, "b"), [way]);
        assert_eq!(lab.file_names("/var/lib/fmp").iter().filter(|name| name.contains("tmp-image")).count(), 0);
    }
}
