//! What happens to a cluster with a pipeline. Each story leaves the cluster in sync, and works on machines too.

use crate::{
    repository::{Repository, assert_has, config_map},
    runner::{Event, Project},
};

pub(crate) const UNREVIEWED: &str = "### Not applied: the cluster needs more than what was reviewed";

/// The last text that the pipeline has written in a pull request.
pub(crate) fn last_comment(project: &Project, number: usize) -> String {
    project.posts(Some(number)).pop().unwrap()
}

/// Approves the plan that a comment or an issue shows.
pub(crate) fn approve(project: &Project, text: &str) {
    let sentence = text.lines().find(|line| line.starts_with("To carry out")).unwrap();
    project.run(Event::Approval(sentence.rsplit('`').nth(1).unwrap()), 0);
}

/// Opens a pull request, lets it get its plan, and returns its number.
pub(crate) fn reviewed(project: &Project, edit: impl FnOnce(&Repository)) -> usize {
    let number = project.open(edit);
    project.run(Event::Pull(number), 0);
    number
}

/// The first pull request brings the cluster and its pipeline.
pub(crate) fn a_new_cluster(project: &Project, files: &[(&str, &str)]) {
    let number = reviewed(project, |tree| {
        files.iter().for_each(|(name, text)| tree.write(name, text));
        tree.add("[components.manifests]\nshop = 'shop'", "[environment]");
        tree.write("shop/a.yaml", &config_map("a", "1"));
        tree.fmp(project.host.pick("init --ci github", "init --ci gitlab"), 0);
    });
    assert_has(&last_comment(project, number), &["assumes that the cluster is new", "a new cluster is installed"]);
    project.run(Event::Push(&project.merge(number)), 0);
    assert_has(&last_comment(project, number), &["### Applied"]);
}

/// Both are reviewed against the same commit. Neither undoes the other, and the job of the first merge comes last.
pub(crate) fn two_independent_branches(project: &Project) {
    let one = reviewed(project, |tree| tree.write("shop/b.yaml", &config_map("b", "1")));
    let other = reviewed(project, |tree| tree.add("[nodes.work-1.labels]\nrack = 'a'", "[nodes.main-1]"));
    let commits = [project.merge(one), project.merge(other)];
    let log = project.run(Event::Push(&commits[1]), 0);
    assert_has(
        &log,
        &[&format!("request {one}: its plan was reviewed"), &format!("request {other}: its plan was reviewed")],
    );
    assert_has(&project.run(Event::Push(&commits[0]), 0), &["a later commit was applied already"]);
    assert_has(&project.run(Event::Night, 0), &["in sync"]);
}

/// git merges them without a conflict, but together they make an object that neither review has shown.
pub(crate) fn two_competing_branches(project: &Project) {
    let one =
        reviewed(project, |tree| tree.write("shop/a.yaml", &format!("immutable: false\n{}", config_map("a", "1"))));
    let other = reviewed(project, |tree| tree.write("shop/a.yaml", &config_map("a", "2")));
    project.run(Event::Push(&project.merge(one)), 0);
    assert_has(&project.run(Event::Push(&project.merge(other)), 3), &["nothing was changed"]);
    let refusal = last_comment(project, other);
    assert_has(&refusal, &[UNREVIEWED, "+ cluster: apply ConfigMap/default/a "]);
    project.run(Event::Approval("0123456789abcdef"), 3);
    approve(project, &refusal);
    assert_has(&last_comment(project, other), &["### Applied"]);
    assert_eq!(project.posts(Some(other)).len(), 2, "one plan and one result");
}

/// The branch gets another commit, and is merged before its plan is made again.
pub(crate) fn a_stale_review(project: &Project) {
    let number = reviewed(project, |tree| tree.write("shop/c.yaml", &config_map("c", "1")));
    project.push(number, |tree| tree.add("[kubelet]\nmaxPods = 200", "[network]"));
    let commit = project.merge(number);
    assert_has(&project.run(Event::Pull(number), 0), &["the comment stays as it is"]);
    project.run(Event::Push(&commit), 3);
    let refusal = last_comment(project, number);
    let difference = refusal.split("To carry out").next().unwrap();
    assert_has(difference, &[UNREVIEWED, ": restart kubelet.service"]);
    assert!(!difference.contains("ConfigMap/default/c"), "{difference}");
    approve(project, &refusal);
}

/// `cause` changes the cluster by hand, and `repair` is a line of the plan against it.
pub(crate) fn drift(project: &Project, cause: impl FnOnce(), repair: &str) {
    cause();
    project.run(Event::Night, 2);
    project.run(Event::Night, 2);
    let [issue] = &project.posts(None)[..] else { panic!("{:?}", project.posts(None)) };
    assert_has(issue, &[repair]);
    let number = reviewed(project, |tree| tree.write("README.md", "The cluster.\n"));
    assert_has(&last_comment(project, number), &["in sync: nothing to do"]);
    project.run(Event::Push(&project.merge(number)), 3);
    assert_has(&last_comment(project, number), &[UNREVIEWED]);
    approve(project, issue);
    assert_eq!(project.posts(None), [""; 0]);
    project.run(Event::Night, 0);
}
