//! Runs both pipelines for a simulated cluster.

use std::{fs, io::Write as _};

use base64::{Engine as _, prelude::BASE64_STANDARD};
use flate2::{Compression, write::ZlibEncoder};

use crate::{
    code_host::Host,
    repository::{Repository, SIMULATED, assert_has, config_map},
    runner::{Event, Project},
    stories::{self, UNREVIEWED, last_comment, reviewed},
};

fn installed(host: Host) -> Project {
    let project = Project::new(host);
    stories::a_new_cluster(&project, &[("cluster.toml", SIMULATED)]);
    project
}

fn branches_compete_and_the_cluster_drifts(host: Host) {
    let project = installed(host);
    stories::two_independent_branches(&project);
    stories::two_competing_branches(&project);
    stories::a_stale_review(&project);
    stories::drift(&project, || _ = project.tree.fmp("fault work-1 stop kubelet", 0), "unit/kubelet.service");
}

#[test]
fn branches_compete_and_the_cluster_drifts_on_github() {
    branches_compete_and_the_cluster_drifts(Host::GitHub);
}

#[test]
fn thorough_branches_compete_and_the_cluster_drifts_on_gitlab() {
    branches_compete_and_the_cluster_drifts(Host::GitLab);
}

/// The files block it first, and then the cluster does. All clones are shallow.
#[test]
fn thorough_a_blocked_upgrade_goes_on_when_its_cause_is_gone() {
    for host in [Host::GitHub, Host::GitLab] {
        let project = Project { depth: Some("1"), ..installed(host) };
        let number = project.open(|tree| tree.edit("1.29.15", "1.31.14"));
        project.run(Event::Pull(number), 3);
        assert_has(&last_comment(&project, number), &["locked plan", "outage main-1"]);
        project.push(number, |tree| tree.add("consent = ['outage main-1']", "[cluster]"));
        project.run(Event::Pull(number), 0);
        let [plan] = &project.posts(Some(number))[..] else { panic!("the comment is updated") };
        assert_has(plan, &["more plans", "are evicted"]);

        project.tree.fmp("fault main-1 alarm NOSPACE", 0);
        let commit = project.merge(number);
        project.run(Event::Push(&commit), 3);
        assert_has(&last_comment(&project, number), &["the plan is blocked", "would stop half-way"]);
        project.tree.fmp("fault main-1 disarm", 0);
        project.run(Event::Push(&commit), 0);
        assert_has(&project.tree.fmp("status", 0), &["Kubernetes 1.31.14"]);
    }
}

/// The review lacks the drains, which only a later hop has.
#[test]
fn thorough_a_run_that_ends_half_way_says_so_and_goes_on_with_a_code() {
    let (project, mut review) = (installed(Host::GitHub), ZlibEncoder::new(Vec::new(), Compression::fast()));
    let number = reviewed(&project, |tree| {
        tree.edit("1.29.15", "1.31.14");
        tree.add("consent = ['outage main-1']", "[cluster]");
        let text = tree.save("plan --against HEAD", "whole");
        review.write_all(text.replace("    drain\n", "").as_bytes()).unwrap();
    });
    let last_line = format!("\n<!-- fmp review {} -->\n", BASE64_STANDARD.encode(review.finish().unwrap()));
    project.server.state().posts.last_mut().unwrap().text.push_str(&last_line);
    let commit = project.merge(number);
    for said in ["the next plan needs more", "nothing was changed"] {
        assert_has(&project.run(Event::Push(&commit), 3), &[said]);
        assert_has(&last_comment(&project, number), &["### Not finished: the rest needs a review", ": drain"]);
    }
    stories::approve(&project, &last_comment(&project, number));
}

#[test]
fn thorough_only_the_pipelines_own_comment_from_before_the_merge_counts() {
    for host in [Host::GitHub, Host::GitLab] {
        let project = installed(host);
        let number = reviewed(&project, |tree| tree.write("shop/b.yaml", &config_map("b", "1")));
        let plan = last_comment(&project, number);
        // Copies by other users fill the first page.
        let own = project.server.state().posts.pop().unwrap();
        (0..3).for_each(|_| project.server.state().post(Some(number), "visitor", &plan));
        let commit = project.merge(number);
        assert_has(&project.run(Event::Push(&commit), 3), &["it has no plan"]);
        project.server.state().post(Some(number), host.bot(), &plan);
        assert_has(&project.run(Event::Push(&commit), 3), &["edited after the merge"]);
        project.server.state().posts.last_mut().unwrap().updated_at = own.updated_at;
        project.run(Event::Push(&commit), 0);
    }
}

#[test]
fn thorough_a_commit_without_a_plan_withdraws_the_earlier_one() {
    for host in [Host::GitHub, Host::GitLab] {
        let project = installed(host);
        let number = reviewed(&project, |tree| tree.write("shop/b.yaml", &config_map("b", "1")));
        project.push(number, |tree| tree.edit("[network]", "[netwrok]"));
        project.run(Event::Pull(number), 1);
        assert_has(&project.posts(Some(number)).concat(), &["### No plan"]);
        project.push(number, |tree| tree.edit("[netwrok]", "[network]"));
        project.run(Event::Push(&project.merge(number)), 3);
        assert_has(&last_comment(&project, number), &[UNREVIEWED]);
    }
}

#[test]
fn thorough_a_comment_says_that_the_plan_for_its_commit_has_changed() {
    let project = installed(Host::GitHub);
    let number = reviewed(&project, |tree| tree.write("shop/a.yaml", &config_map("a", "2")));
    let warns = || {
        project.run(Event::Pull(number), 0);
        let commit = project.server.state().pulls[number - 1].commit.clone();
        let comment = last_comment(&project, number);
        assert_has(&comment, &[&format!("For commit `{commit}`")]);
        comment.contains("The plan for this commit has changed")
    };
    project.merge(project.open(|tree| tree.write("shop/b.yaml", &config_map("b", "1"))));
    assert!(!warns(), "the effects are the same");
    project
        .merge(project.open(|tree| tree.write("shop/a.yaml", &format!("immutable: false\n{}", config_map("a", "1")))));
    assert!(warns());
    assert!(warns(), "another run keeps the warning");
    project.push(number, |tree| tree.write("README.md", "The cluster.\n"));
    assert!(!warns(), "a new commit dismisses the approvals");
}

/// The queue runs after the approval, so its plan is not reviewed.
#[test]
fn a_merge_queue_writes_no_comment() {
    for host in [Host::GitHub, Host::GitLab] {
        let project = Project::new(host);
        let number = project.open(|tree| {
            tree.write("cluster.toml", SIMULATED);
            tree.fmp(host.pick("init --ci github", "init --ci gitlab"), 0);
        });
        project.run(Event::Queue(number), 0);
        assert_eq!(project.posts(Some(number)), [""; 0]);
    }
}

#[test]
fn thorough_a_plan_that_is_too_large_for_a_comment_is_shortened_and_applied() {
    let project = installed(Host::GitHub);
    let text = |line: &str| (0..900).map(|at| format!("{line} {at}\n")).collect::<String>();
    for line in ["the first text of this line", "``` </details> @everyone /merge <!-- fmp code 0 --> $(false) and more"]
    {
        let number = reviewed(&project, |tree| {
            (0..3).for_each(|at| tree.write(&format!("shop/{at}.yaml"), &config_map(&format!("c{at}"), &text(line))));
            tree.write(
                "shop/many.yaml",
                &(0..40)
                    .map(|at| format!("---\n{}", config_map(&format!("m{at}"), &text(line)[..3000])))
                    .collect::<String>(),
            );
        });
        project.run(Event::Push(&project.merge(number)), 0);
    }
    assert_has(&project.posts(Some(3))[0][..660], &["### Plan: 43 changes", "shortened to fit", "what happens"]);
}

/// The pipeline of a cluster on machines, whose runner has shell scripts in place of these programs.
fn with_stand_ins(host: Host, programs: &[(&str, &str)]) -> Project {
    let project = Project::new(host);
    project.tree.write("cluster.toml", SIMULATED);
    project.tree.edit("'sim'", "'ssh'");
    project.tree.edit("settings", "profile = 'general'\nsettings");
    project.tree.fmp(host.pick("init --ci github", "init --ci gitlab"), 0);
    project.tree.write("bundle.lock", "the merged lock\n");
    project.tree.commit();
    project.tree.git(&["push", "origin", "main"]);
    for (name, script) in programs {
        project.tree.stand_in(name, script);
    }
    project
}

/// With an empty store, a build leaves out or replaces `fmp-host`.
#[test]
fn a_new_runner_keeps_the_merged_lock() {
    let fmp = "case $2 in verify) exit 1 ;; build) echo another >bundle.lock ;; *) cat bundle.lock ;; esac";
    for host in [Host::GitHub, Host::GitLab] {
        assert_has(&with_stand_ins(host, &[("fmp", fmp)]).run(Event::Night, 0), &["the merged lock"]);
    }
}

#[test]
fn the_ssh_agent_ends_with_a_job_that_fails() {
    let programs = [
        ("fmp", "[ \"$1\" = bundle ] || exit 3"),
        ("ssh-agent", "echo \"agent $1\" >&2"),
        ("ssh-add", "cat >/dev/null"),
    ];
    for host in [Host::GitHub, Host::GitLab] {
        let mut project = with_stand_ins(host, &programs);
        project.runner.insert("FMP_SSH_KEY".to_owned(), "canary-ssh".to_owned());
        assert_has(&project.run(Event::Night, 3), &["agent -s\nagent -k\n"]);
    }
}

#[test]
fn a_reused_runner_has_only_the_present_host_keys_and_its_own() {
    for host in [Host::GitHub, Host::GitLab] {
        let mut project = with_stand_ins(host, &[("fmp", "true")]);
        let file = project.tree.beside(".ssh/known_hosts");
        fs::create_dir(project.tree.beside(".ssh")).unwrap();
        fs::write(&file, "own key").unwrap();
        for keys in ["old key\nsecond key", "new key", ""] {
            project.runner.insert("FMP_KNOWN_HOSTS".to_owned(), keys.to_owned());
            project.run(Event::Night, 0);
            let expected = format!("own key\n# begin of fmp shop\n{keys}\n# end of fmp shop\n");
            assert_eq!(fs::read_to_string(&file).unwrap(), expected);
        }
    }
}

#[test]
fn gh_gets_the_server_of_its_workflow_and_a_token_for_it() {
    let fmp = "[ \"$1\" != ci ] || [ \"$GH_ENTERPRISE_TOKEN\" != \"$GH_TOKEN\" ] || echo \"a token for $GH_HOST\"";
    let mut project = with_stand_ins(Host::GitHub, &[("fmp", fmp)]);
    project.runner.insert("GITHUB_SERVER_URL".to_owned(), "https://git.example.org".to_owned());
    let number = project.open(|tree| tree.write("README.md", "The cluster.\n"));
    for event in [Event::Pull(number), Event::Night] {
        assert_has(&project.run(event, 0), &["a token for git.example.org\n"]);
    }
}

#[test]
fn init_adds_a_pipeline_to_an_existing_cluster_and_replaces_nothing() {
    let tree = Repository::new();
    tree.write("clusters/shop.toml", SIMULATED);
    tree.write(".gitlab-ci.yml", "stages: [test, deploy]\n");
    let init = |host: &str, exit| tree.fmp(&format!("--file clusters/shop.toml init --ci {host}"), exit);
    assert_has(&init("gitlab", 0), &["wrote .gitlab/fmp-shop.yml", "add this to .gitlab-ci.yml"]);
    assert_eq!(
        (tree.read("clusters/shop.toml"), tree.read(".gitlab-ci.yml")),
        (SIMULATED.into(), "stages: [test, deploy]\n".into())
    );
    assert_has(&tree.read(".gitlab/fmp-shop.yml"), &["fmp --file=clusters/shop.toml ci gitlab apply"]);
    assert_has(&init("gitlab", 0), &["is up to date"]);
    tree.write(".github/workflows/fmp-shop.yml", "mine");
    assert_has(&init("github", 1), &["exists already"]);
    assert_has(&tree.fmp("--file $(false).toml init --ci github", 1), &["a pipeline can't name"]);
    assert_has(&tree.fmp("--file ../cluster.toml init --ci github", 1), &["not in a git repository"]);
    assert!(!tree.beside("cluster.toml").exists());
}

#[test]
fn each_cluster_of_a_repository_has_its_own_check_and_include() {
    let tree = Repository::new();
    tree.write("cluster.toml", SIMULATED);
    tree.write("staging.toml", &SIMULATED.replace("'shop'", "'staging'"));
    tree.fmp("init --ci gitlab", 0);
    let said = tree.fmp("--file staging.toml init --ci gitlab", 0);
    assert!(said.contains("- local: .gitlab/fmp-staging.yml") && !said.contains("include:"), "{said}");
    tree.fmp("--file staging.toml init --ci github", 0);
    assert_has(&tree.read(".github/workflows/fmp-staging.yml"), &["name: fmp staging plan\n"]);
}
