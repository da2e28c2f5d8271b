//! Tests that etcd members are started, added, promoted and removed.

use super::*;

#[tokio::test]
async fn a_new_member_starts_with_a_permit_for_this_cluster() {
    let lab = Lab::new();
    lab.add_program("systemctl", "");
    lab.write_file("/var/lib/fmp/cluster-id", "c0ffee\n");
    let members = [("a".parse().unwrap(), "https://192.0.2.1:2380".to_owned())].into();
    assert_eq!(lab.apply(Action::BootstrapEtcd { members }).await.unwrap(), Applied::Done);
    let permit = lab.read("/run/fmp/etcd-permit.env");
    assert_eq!(
        permit,
        "ETCD_INITIAL_CLUSTER=a=https://192.0.2.1:2380\nETCD_INITIAL_CLUSTER_STATE=new\nETCD_INITIAL_CLUSTER_TOKEN=c0ffee\n"
    );
}

#[tokio::test]
async fn a_new_member_never_starts_on_a_folder_that_is_not_empty() {
    let lab = Lab::new();
    lab.add_program("systemctl", "");
    lab.write_file("/var/lib/fmp/cluster-id", "c0ffee\n");
    lab.write_file("/var/lib/etcd/lost+found", "");
    let born = lab.apply(Action::BootstrapEtcd { members: [].into() }).await.unwrap();
    assert!(matches!(born, Applied::Stale(_)), "{born:?}");
    assert!(!lab.path("a", "/run/fmp/etcd-permit.env").exists());
}

#[tokio::test]
async fn a_member_that_was_ready_once_does_not_start_as_a_new_one() {
    let lab = Lab::new();
    lab.add_program("systemctl", "");
    lab.write_file("/var/lib/fmp/cluster-id", "c0ffee\n");
    lab.write_file("/var/lib/fmp/etcd-born", "");
    let born = lab.apply(Action::BootstrapEtcd { members: [].into() }).await.unwrap();
    assert!(matches!(born, Applied::Stale(_)), "{born:?}");
    assert!(!lab.path("a", "/run/fmp/etcd-permit.env").exists());
    // The member may start again with an empty data folder if it becomes a learner, or if a person has removed its etcd on
    // purpose.
    assert_eq!(lab.apply(Action::StartEtcdLearner { members: [].into() }).await.unwrap(), Applied::Done);
    let remove = vec![FileRemoval { path: "/var/lib/fmp/etcd-born".into(), before: Digest::of("") }];
    assert_eq!(lab.apply(Action::WriteFiles { files: Vec::new(), remove }).await.unwrap(), Applied::Done);
    assert_eq!(lab.apply(Action::BootstrapEtcd { members: [].into() }).await.unwrap(), Applied::Done);
}

#[tokio::test]
async fn etcds_data_folder_is_set_by_the_profile() {
    let mut lab = Lab::new();
    let etcd = "/data/etcd".to_owned();
    lab.provider.directories = Directories { etcd, ..Directories::default() };
    lab.add_program("systemctl", "");
    lab.write_file("/var/lib/fmp/cluster-id", "c0ffee\n");
    lab.write_file("/data/etcd/lost+found", "");
    let born = lab.apply(Action::BootstrapEtcd { members: [].into() }).await.unwrap();
    let Applied::Stale(mismatch) = born else { panic!("{born:?}") };
    assert_eq!(mismatch.what, "a: /data/etcd");
    // If the profile sets another data folder, files in the default folder do not matter.
    fs::remove_file(lab.path("a", "/data/etcd/lost+found")).unwrap();
    lab.write_file("/var/lib/etcd/member/wal", "");
    assert_eq!(lab.apply(Action::BootstrapEtcd { members: [].into() }).await.unwrap(), Applied::Done);
}

const MEMBERS: &str = "echo '1a, started, a, https://192.0.2.1:2380, https://192.0.2.1:2379, false'\n\
    echo '2b, unstarted, , https://192.0.2.2:2380, , true'";

fn etcdctl(change: &str) -> String {
    format!("case \"$*\" in *'member list') {MEMBERS} ;; *) {change} ;; esac")
}

#[tokio::test]
async fn a_member_is_matched_by_its_peer_url_and_its_id() {
    let lab = Lab::new();
    lab.add_program("etcdctl", &etcdctl("true"));
    let member = |node: u8| format!("https://192.0.2.{node}:2380");
    let remove = |node, id: &str| {
        let before = MemberBefore::Silent;
        Action::RemoveEtcdMember { peer_url: member(node), id: id.to_owned(), before }
    };
    // FMP asks the changed member's own host last. Host `b` has no `etcdctl`, so FMP asks host `a`.
    let cases = [
        (remove(1, "1a"), "done"),
        (remove(1, "ff"), "stale"),
        (remove(3, "1a"), "already-done"),
        (Action::AddEtcdLearner { peer_url: member(3) }, "done"),
        (Action::AddEtcdLearner { peer_url: member(2) }, "already-done"),
        (Action::AddEtcdLearner { peer_url: member(1) }, "stale"),
        (Action::PromoteEtcdLearner { peer_url: member(2) }, "done"),
        (Action::PromoteEtcdLearner { peer_url: member(1) }, "already-done"),
        (Action::PromoteEtcdLearner { peer_url: member(3) }, "stale"),
    ];
    for (action, expected) in cases {
        let found = match lab.apply_to("b", action.clone()).await.unwrap() {
            Applied::Done => "done",
            Applied::AlreadyDone => "already-done",
            Applied::Stale(_) => "stale",
        };
        assert_eq!(found, expected, "{action:?}");
    }
}

#[tokio::test]
async fn a_member_that_must_answer_before_its_removal_is_kept_if_it_does_not() {
    let remove = |id: &str| {
        let (peer_url, before) = ("https://192.0.2.1:2380".to_owned(), MemberBefore::Answering);
        Action::RemoveEtcdMember { peer_url, id: id.to_owned(), before }
    };
    for (health, id, is_removed) in [("true", "1a", true), ("exit 1", "1a", false), ("true", "ff", false)] {
        let lab = Lab::new();
        // The real `etcdctl` also refuses `--endpoints` if the variable `ETCDCTL_ENDPOINTS` is set.
        let refuses = "case \"$*\" in *--endpoints*) exit 1 ;; esac";
        let asked = "printf '%s %s\\n' \"${ETCDCTL_ENDPOINTS-}\" \"$*\" >>asked";
        let program = format!(
            "{refuses}; {asked}; case \"$*\" in *'get fmp') {health} ;; esac; {}",
            etcdctl("case \"$*\" in *move-leader*) exit 1 ;; esac")
        );
        lab.add_program("etcdctl", &program);
        let applied = lab.apply_to("b", remove(id)).await.unwrap();
        assert_eq!(matches!(applied, Applied::Done), is_removed, "{health} {id}: {applied:?}");
        let calls = lab.read("calls");
        assert_eq!(calls.contains("member remove"), is_removed, "{calls}");
        assert_eq!(calls.contains("get fmp"), id == "1a", "{calls}");
        assert!(!calls.contains("--endpoints"), "{calls}");
    }
}

#[tokio::test]
async fn a_learner_that_is_behind_is_promoted_later() {
    let lab = Lab::new();
    let refusal = "echo 'etcdserver: can only promote a learner member which is in sync with leader' >&2; exit 1";
    lab.add_program("etcdctl", &etcdctl(refusal));
    let action = Action::PromoteEtcdLearner { peer_url: "https://192.0.2.2:2380".to_owned() };
    assert_eq!(lab.apply(action).await.unwrap_err().retry, Retry::Later);
}
