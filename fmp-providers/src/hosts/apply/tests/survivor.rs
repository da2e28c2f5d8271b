//! Tests that etcd continues with the data of one member.

use super::*;
use crate::hosts::testing::recorded_call;

/// An `etcdutl` that finds this revision in a database.
fn etcdutl(revision: u32) -> String {
    format!(
        "case \"$*\" in
            *'snapshot status'*) echo '{{\"hash\":1,\"revision\":{revision},\"totalKey\":18}}' ;;
            *'snapshot restore'*)
                for word; do case $word in --data-dir=*) to=${{word#*=}}/member ;; esac; done
                mkdir -p \"$to/new\" \"$to/snap\" && {{ printf 'restored ' && cat \"$3\"; }} >\"$to/snap/db\" ;;
        esac"
    )
}

fn lab(revision: u32) -> Lab {
    let lab = Lab::new();
    lab.add_program("systemctl", "");
    // The member has no leader. From etcd 3.6 on, etcdctl can't read or restore a snapshot.
    lab.add_program("etcdctl", "exit 1");
    lab.add_program("etcdutl", &etcdutl(revision));
    lab.write_file("/var/lib/fmp/ledger/artifact%2Fetcdutl", "kind artifact\nprogram /programs/etcdutl\n");
    lab.write_file("/var/lib/fmp/cluster-id", "c0ffee\n");
    lab.write_file("/var/lib/fmp/etcd-born", "");
    lab.write_file("/var/lib/etcd/member/snap/db", "objects");
    lab
}

fn action() -> Action {
    Action::ContinueEtcd { peer_url: "https://192.0.2.1:2380".to_owned() }
}

#[tokio::test]
async fn a_new_etcd_gets_the_data_of_the_remaining_member() {
    let lab = lab(11);
    assert_eq!(lab.apply(action()).await.unwrap(), Applied::Done);
    assert!(lab.path("a", "/var/lib/etcd/member/new").exists());
    assert_eq!(lab.read("/var/lib/etcd/.before/member/snap/db"), "objects");
    let calls = lab.read("calls");
    let restore = calls.lines().find(|call| call.contains("snapshot restore")).unwrap();
    for part in ["--initial-cluster=a=https://192.0.2.1:2380 ", "--initial-cluster-token=c0ffee-7 ", "--mark-compacted"]
    {
        assert!(restore.contains(part), "{restore}");
    }
    // If the answer was lost, the run repeats the step.
    assert_eq!(lab.apply(action()).await.unwrap(), Applied::Done);
    assert_eq!(lab.read("calls").matches("snapshot restore").count(), 1);
    assert_eq!(lab.read("calls").matches("start -- etcd.service").count(), 2);
}

#[tokio::test]
async fn a_step_that_was_interrupted_between_its_renames_ends_with_the_restored_data() {
    let lab = lab(11);
    fs::remove_dir_all(lab.path("a", "/var/lib/etcd/member")).unwrap();
    lab.write_file("/var/lib/etcd/.restored/member/new", "");
    lab.write_file("/var/lib/etcd/.before/member/snap/db", "objects");
    assert_eq!(lab.apply(action()).await.unwrap(), Applied::Done);
    assert!(lab.path("a", "/var/lib/etcd/member/new").exists());
    assert!(!lab.read("calls").contains("snapshot restore"));
}

/// An earlier step failed while it restored the data, and the member lost its data only later.
#[tokio::test]
async fn restored_data_without_the_data_of_the_earlier_etcd_is_not_used() {
    let lab = lab(11);
    fs::remove_dir_all(lab.path("a", "/var/lib/etcd/member")).unwrap();
    lab.write_file("/var/lib/etcd/.restored/member/snap/db", "old objects");
    let Applied::Stale(mismatch) = lab.apply(action()).await.unwrap() else { panic!("it was used") };
    assert_eq!(mismatch.found, "absent");
    assert!(!lab.path("a", "/var/lib/etcd/member").exists());
}

#[tokio::test]
async fn a_member_that_does_not_run_first_reads_its_log() {
    let lab = lab(11);
    lab.add_program("systemctl", "case \"$*\" in is-active*) echo inactive ;; esac");
    let Applied::Stale(mismatch) = lab.apply(action()).await.unwrap() else { panic!("its log was ignored") };
    assert_eq!(mismatch.found, "stopped");
    let calls = lab.read("calls");
    assert!(calls.contains("start -- etcd.service") && !calls.contains("snapshot restore"), "{calls}");
}

#[tokio::test]
async fn a_member_with_a_leader_or_without_objects_keeps_its_data() {
    let with_leader = lab(11);
    let status = recorded_call("etcdctl/silent", "endpoint status --cluster -w json").out;
    with_leader.add_program("etcdctl", &format!("cat <<'STATUS'\n{status}STATUS"));
    let empty = lab(1);
    for (lab, found) in [(with_leader, "a leader"), (empty, "an empty or damaged database")] {
        let Applied::Stale(mismatch) = lab.apply(action()).await.unwrap() else { panic!("{found}") };
        assert!(mismatch.found.starts_with(found), "{mismatch:?}");
        assert_eq!(lab.read("/var/lib/etcd/member/snap/db"), "objects");
        let calls = lab.read("calls");
        assert_eq!(calls.contains("stop -- etcd.service"), calls.contains("start -- etcd.service"), "{calls}");
    }
}

#[tokio::test]
async fn a_member_that_was_never_ready_may_have_no_objects() {
    for (revision, is_damaged) in [(0, false), (1, false), (1, true)] {
        let lab = lab(revision);
        if is_damaged {
            lab.add_program("etcdutl", "exit 1");
        }
        fs::remove_file(lab.path("a", "/var/lib/fmp/etcd-born")).unwrap();
        assert_eq!(matches!(lab.apply(action()).await.unwrap(), Applied::Stale(_)), is_damaged);
    }
}

/// Kills the shell of the next step just before it starts the program with this number in its sequence of programs.
fn interrupt_before(lab: &Lab, program: u32) {
    let guard = "for run in \"$FMP_ROOT\"/run/fmp/running/*; do
            [ -e \"$run\" ] && read -r left <\"$FMP_ROOT/left\" || break
            [ \"$left\" = 0 ] && kill -KILL \"${run##*.}\" && command -p rm \"$run\" \"$FMP_ROOT/left\" && exit 1
            echo $((left - 1)) >\"$FMP_ROOT/left\"
        done 2>/dev/null";
    lab.write_file("/left", &format!("{program}\n"));
    for name in ["cat", "mkdir", "mv", "rm", "rmdir", "stat", "sync"] {
        lab.add_program(name, &format!("{guard}\ncommand -p {name} \"$@\""));
    }
    lab.add_program("systemctl", guard);
    lab.add_program("etcdctl", &format!("{guard}\nexit 1"));
    lab.add_program("etcdutl", &format!("{guard}\n{}", etcdutl(11)));
}

/// After each interruption, etcd can start with the old or with the restored data, or the step finds both and continues. A member
/// that was never ready still has its permit. With it, etcd could start on an empty folder.
#[tokio::test]
async fn thorough_the_step_can_be_interrupted_before_each_of_its_programs() {
    let (restored, mut interruptions) = ("restored objects", 0);
    loop {
        let mut lab = lab(11);
        lab.write_file("/run/fmp/etcd-permit.env", "ETCD_INITIAL_CLUSTER_STATE=new\n");
        interrupt_before(&lab, interruptions);
        let is_complete = lab.apply(action()).await.is_ok();
        let data = |lab: &Lab| fs::read_to_string(lab.path("a", "/var/lib/etcd/member/snap/db")).ok();
        assert!(data(&lab).is_some() || !lab.path("a", "/run/fmp/etcd-permit.env").exists(), "{interruptions}");
        if data(&lab).as_deref() != Some(restored) {
            lab.cx.epoch += 1;
            assert_eq!(lab.apply(action()).await.unwrap(), Applied::Done, "{interruptions}");
        }
        assert_eq!(data(&lab).as_deref(), Some(restored), "{interruptions}");
        assert_eq!(lab.read("/var/lib/etcd/.before/member/snap/db"), "objects", "{interruptions}");
        if is_complete {
            break;
        }
        interruptions += 1;
    }
    assert!(interruptions > 12, "only {interruptions} interruptions");
}
