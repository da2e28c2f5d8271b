//! A shared file system that can't be used.

use fmp_core::{profile::Profiles, spec};

use super::*;

#[test]
fn a_share_that_does_not_answer_is_found() {
    let text = include_str!("../../../../fixtures/scenarios/shared-volumes/shared.toml");
    let components = spec::parse_machines("cluster.toml", text, &Profiles::shipped()).unwrap().components;
    let lab = Lab::settled_as(1, 3, |spec| spec.components = components.clone());
    let mut observation = Observation::from(lab.seen.clone());
    observation.details.share_answers = [(node("work-1"), true), (node("work-2"), false)].into();
    let problems = diagnose_in_detail(&lab.spec, &observation, &lab.plan());
    let silent = problems.iter().filter(|problem| problem.what.ends_with("is mounted, and does not answer"));
    assert_eq!(silent.map(|problem| &*problem.subject).collect::<Vec<_>>(), ["work-2"]);
}
