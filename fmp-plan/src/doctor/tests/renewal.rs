//! Tests problems of certificates that nodes renew without FMP.

use fmp_core::{
    Severity,
    observed::{Fact, FileSeen},
    paths::{RENEWAL_NOTE, unit::RENEWAL_TIMER},
    spec::SettingsVersion,
};

use super::{changed_lab, check, problems};
use crate::{
    diff::DAY_S,
    doctor::{Fix, Kind},
    testing::Lab,
};

/// A cluster whose `work-1` has a certificate for so many days more, and has written `note` after its last attempt.
fn with_certificate(days: i64, note: &str) -> Lab {
    changed_lab(|lab| {
        lab.seen.now = 400 * DAY_S;
        let timer = lab.unit("work-1", "kubelet.service").clone();
        let host = lab.host("work-1");
        host.units.insert(RENEWAL_TIMER.to_owned(), Fact::Known(timer));
        let note = FileSeen {
            digest: None,
            mode: 0o644,
            owner: "0:0".to_owned(),
            bytes: 100,
            stat: String::new(),
            text: Some(note.to_owned()),
        };
        host.files.insert(RENEWAL_NOTE.to_owned(), Fact::Known(note));
        match host.certificates.get_mut("/etc/kubernetes/pki/kube-proxy.crt") {
            Some(Fact::Known(seen)) => {
                (seen.not_before, seen.not_after) = ((35 + days) * DAY_S, (400 + days) * DAY_S);
            }
            other => panic!("{other:?}"),
        }
    })
}

#[test]
fn a_certificate_that_its_node_did_not_renew_is_found_before_a_plan_renews_it() {
    let note = format!(r#"{{"at": {}, "problem": "main-2 is not Ready"}}"#, 400 * DAY_S - 7200);
    check(&with_certificate(100, &note), &[]);
    let late = with_certificate(70, &note);
    let [problem] = <[_; 1]>::try_from(problems(&late)).unwrap();
    assert_eq!((problem.kind, problem.severity), (Kind::Certificate, Severity::Warning));
    assert_eq!(problem.what, "/etc/kubernetes/pki/kube-proxy.crt should have been renewed");
    let evidence = ["system:kube-proxy: 70 days left", "last attempt 2 hours ago: main-2 is not Ready"];
    assert_eq!(problem.evidence, evidence);
    assert!(matches!(problem.fix, Fix::Hand(_)), "{problem:?}");
    check(&with_certificate(50, ""), &[("work-1", Kind::Certificate, true)]);
}

/// Without a renewal timer, certificates expire a year after the last `fmp apply`, and the cluster stops working.
#[test]
fn certificates_that_no_node_renews_are_found_two_months_before_they_expire() {
    let with_days = |days: i64, settings| {
        let mut lab = with_certificate(days, "");
        lab.host("work-1").units.remove(RENEWAL_TIMER);
        lab.spec.settings = settings;
        let found = problems(&lab).into_iter().filter(|problem| problem.kind == Kind::Certificate);
        found.map(|problem| (problem.severity, problem.cause)).collect::<Vec<_>>()
    };
    assert_eq!(with_days(61, SettingsVersion::V2), []);
    for (days, severity) in [(59, Severity::Warning), (8, Severity::Warning), (6, Severity::Error)] {
        for (settings, why) in
            [(SettingsVersion::V2, "the bundle has no `fmp-host`"), (SettingsVersion::V1, "settings = 2")]
        {
            let [(seen, cause)] = <[_; 1]>::try_from(with_days(days, settings)).unwrap();
            assert!(seen == severity && cause.contains(why), "{days} days: {seen:?}, {cause}");
        }
    }
}

#[test]
fn a_certificate_that_is_still_valid_does_not_explain_a_node_that_is_not_ready() {
    let mut lab = with_certificate(3, "");
    lab.api().nodes.get_mut("work-1").unwrap().ready = false;
    let node = problems(&lab).into_iter().find(|problem| problem.kind == Kind::NodeNotReady).unwrap();
    assert!(!node.cause.contains("kube-proxy.crt"), "{}", node.cause);
}
