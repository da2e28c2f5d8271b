//! Network policies that are not enforced.

use fmp_core::paths::unit::POLICIES;

use super::*;

fn with_policies(mut lab: Lab) -> Lab {
    lab.api().network_policies = Fact::Known(["kube-system/fmp-coredns", "shop/deny"].map(str::to_owned).into());
    lab
}

fn lines(lab: &Lab) -> Vec<String> {
    problems(lab).into_iter().map(|problem| format!("{}: {}", problem.subject, problem.what)).collect()
}

#[test]
fn policies_without_effect_are_found() {
    let expected = "cluster: NetworkPolicy shop/deny: the network mode `routed` does not enforce network policies";
    assert_eq!(lines(&with_policies(Lab::settled(3, 2))), [expected]);
    assert_eq!(lines(&with_policies(Lab::enforcing(3, 2))), [""; 0]);
}

#[test]
fn a_kernel_that_cannot_enforce_policies_is_named_and_blocks_nothing() {
    let mut lab = with_policies(Lab::enforcing(3, 2));
    lab.host("work-2").facts.modules.clear();
    let limitation = "not enforced for pods on work-2, where the kernel has no module nft_queue";
    let of_node = "work-2: the kernel has no module nft_queue, so no NetworkPolicy is enforced for its pods";
    assert_eq!(lines(&lab), [&format!("cluster: NetworkPolicy shop/deny: {limitation}"), of_node]);
    let plan = lab.plan();
    assert_eq!(plan.standing(), crate::Standing::InSync);
    assert_eq!(plan.notes.iter().map(|note| &note.what).collect::<Vec<_>>(), [limitation]);
}

#[test]
fn a_program_that_enforces_nothing_is_found() {
    let mut lab = Lab::enforcing(3, 2);
    let found = |lab: &Lab| {
        let mut observation = Observation::from(lab.seen.clone());
        observation.details.enforces_policies = [(node("work-1"), false), (node("work-2"), true)].into();
        let problems = diagnose_in_detail(&lab.spec, &observation, &lab.plan());
        problems.into_iter().map(|problem| format!("{}: {}", problem.subject, problem.what)).collect::<Vec<_>>()
    };
    assert_eq!(found(&lab), ["work-1: kube-network-policies enforces no NetworkPolicy on this node"]);
    lab.stop("work-1", POLICIES, "inactive");
    assert_eq!(found(&lab), ["work-1: kube-network-policies.service does not run"]);
}
