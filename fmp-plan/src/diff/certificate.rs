//! Compares certificates: whether each has the wanted content, is signed by the present authority, and is valid for long
//! enough.

use std::collections::BTreeSet;

use fmp_core::{
    NodeName,
    graph::{Desired, Handle},
    observed::{Certificate as Seen, Fact},
    paths::key,
    resource::{Authority, BACKDATED_S, Certificate, CertificateRequest, Object, Resource, ResourceId, Usage},
};

use super::{Delta, HostView, Sides, Task, Work, trust::Holders};
use crate::{
    action::{Action, CertificateIssue},
    fact::FactKey,
    plan::{Note, Reason, Verb},
};

pub(crate) const DAY_S: i64 = 24 * 60 * 60;

pub(super) fn delta(sides: Sides<'_>, host: &HostView<'_>, wanted: &Certificate) -> Delta {
    let seen = host.ask(|host| host.certificates.get(&*wanted.path));
    let key = host.ask(|host| host.files.get(&*wanted.key_path));
    let lasts = matches!((&seen, &key), (Fact::Known(seen), Fact::Known(_)) if seen.not_after > sides.observed.now);
    let present = seen.known().filter(|_| lasts);
    let binding = present.and_then(|seen| binding_of_new_group(sides, seen, &wanted.request));
    let (verb, why) = match (seen, key) {
        (Fact::Unknown(why), _) | (_, Fact::Unknown(why)) => {
            return Delta::blocked(host.until_known(&wanted.path, &why));
        }
        (Fact::Absent, _) => (Verb::Create, Vec::new()),
        (Fact::Known(_), Fact::Absent) => (Verb::Update, vec![Reason::KeyMissing]),
        (Fact::Known(seen), Fact::Known(_)) => (Verb::Update, differences(sides, seen, &wanted.request)),
    };
    if verb == Verb::Update && why.is_empty() {
        return Delta::InSync;
    }
    if let Some(until) = clock_obstacle(sides, host.name) {
        return Delta::blocked(until);
    }
    // Other hosts check the certificate by their own clocks. So a certificate that is still valid is kept while the clock of
    // any host is behind. An expired certificate is of no use to any host, so it is replaced at once.
    let others = || sides.spec.nodes.keys().find_map(|name| clock_obstacle(sides, name));
    if let Some(until) = lasts.then(others).flatten() {
        return Delta::blocked(until);
    }
    let holders = match sides.trust.lenders(wanted.request.signer) {
        Ok(holders) => holders,
        Err(until) => return Delta::blocked(until),
    };
    let issue = CertificateIssue {
        path: wanted.path.clone(),
        key_path: wanted.key_path.clone(),
        request: wanted.request.clone(),
        holders,
    };
    let mut facts = host.premises(|| FactKey::Certificate { node: host.name.clone(), path: wanted.path.clone() });
    facts.extend(binding.map(|binding| FactKey::Object { key: binding.key.clone() }));
    let task = match binding {
        // The certificate gets its own step, after the step that applies the binding. Until then only the present certificate has
        // the administrator's rights.
        Some(_) => Task::One(Action::IssueCertificates { certificates: vec![issue] }),
        None => Task::Issue(issue),
    };
    Delta::from(Work::new(verb, task, facts).with_reasons(why))
}

/// Returns the object that gives the certificate's new group its rights, if the certificate moves to such a group. The object has
/// the group's name. With Kubernetes 1.29, the administrator's certificate moves to the group `kubeadm:cluster-admins`.
fn binding_of_new_group<'a>(sides: Sides<'a>, present: &Seen, wanted: &CertificateRequest) -> Option<&'a Object> {
    let object = |group: &String| match sides.desired.resource(binding_of_group(sides.desired, group)?) {
        Resource::Object(object) => Some(object),
        _ => None,
    };
    wanted.organizations.difference(&present.organizations).find_map(object)
}

/// Returns the object that has to be applied before `work`, if the work moves a certificate to another group. The object gives
/// this group its rights.
pub(crate) fn binding_before(desired: &Desired, work: &Work) -> Option<Handle> {
    let Task::One(Action::IssueCertificates { certificates }) = &work.task else { return None };
    let mut groups = certificates.iter().flat_map(|issue| &issue.request.organizations);
    groups.find_map(|group| binding_of_group(desired, group))
}

/// Returns the object that gives the members of `group` their rights, if the cluster has such an object.
fn binding_of_group(desired: &Desired, group: &str) -> Option<Handle> {
    desired.find(&ResourceId::cluster(key::object(&format!("ClusterRoleBinding//{group}"))))
}

/// Returns a condition to wait for if a host's clock is so far behind that a new certificate would not be valid there yet. The
/// new certificate would replace one that is valid there.
fn clock_obstacle(sides: Sides<'_>, name: &NodeName) -> Option<String> {
    let behind_s = -sides.observed.host(name)?.facts.clock_offset_ms / 1000;
    // With only two clocks, the wrong one can't be identified.
    let until = |name| {
        format!(
            "the clocks of {name} and this computer agree: it is behind, and a new certificate would not be valid there"
        )
    };
    (behind_s > BACKDATED_S).then(|| until(name))
}

/// A note is shown if an authority expires within so many days. Certificates that are signed later would outlive the
/// authority: like those of kubeadm, they are valid for a year.
const AUTHORITY_DAYS: i64 = 365;

/// Returns notes about authorities that expire soon. A person decides when the cluster changes to another one.
pub(crate) fn authority_expiry_notes(sides: Sides<'_>) -> Vec<Note> {
    let ends = |authority: Authority| match sides.trust.holders(authority.holding()) {
        Holders::Held(mains) => {
            let seen = |main| sides.observed.host(main)?.certificates.get(authority.certificate())?.known();
            mains.iter().filter_map(seen).map(|seen| seen.not_after).min()
        }
        Holders::Nobody { .. } | Holders::Blocked { .. } => None,
    };
    let soon = |authority: &Authority| {
        ends(*authority).is_some_and(|end| end <= sides.observed.now.saturating_add(AUTHORITY_DAYS * DAY_S))
    };
    let told = |authority: Authority| {
        let state = if ends(authority).is_some_and(|end| end <= sides.observed.now) {
            "has expired, and no program trusts what it signs".to_owned()
        } else {
            format!("expires within {AUTHORITY_DAYS} days, and what it signs from now on would outlive it")
        };
        let what = format!(
            "{} {state}; [keys.{}] in cluster.toml replaces it in three phases",
            authority.certificate(),
            authority.kind()
        );
        Note { about: authority.holding().to_string(), what }
    };
    let trusted = |first| sides.spec.authorities(first).trusted.iter();
    Authority::FIRST.into_iter().flat_map(trusted).filter(soon).map(told).collect()
}

fn differences(sides: Sides<'_>, seen: &Seen, wanted: &CertificateRequest) -> Vec<Reason> {
    let mut why = Vec::new();
    let mut differ = |name: &str, found: &str, wanted: &str| {
        if found != wanted {
            let [name, found, wanted] = [name, found, wanted].map(str::to_owned);
            why.push(Reason::Property { name, found, wanted });
        }
    };
    differ("common name", &seen.common_name, &wanted.common_name);
    differ("organizations", &joined_words(&seen.organizations), &joined_words(&wanted.organizations));
    differ("names", &joined_words(&seen.names), &joined_words(&wanted.names));
    differ("usages", &joined_words(&seen.usages), usage_words(wanted.usage));
    if let Some(signer) = authority_key(sides, wanted.signer) {
        differ("signed by key", &seen.signer, signer);
    }
    if sides.observed.now >= seen.not_after {
        why.push(Reason::words("it has expired"));
    } else if sides.observed.now + i64::from(wanted.renew_days) * DAY_S >= seen.not_after {
        why.push(Reason::Expires { days: wanted.renew_days });
    }
    why
}

/// The subject key of the present authority. None if the authority is only being created: then all certificates are issued
/// anyway.
fn authority_key(sides: Sides<'_>, authority: Authority) -> Option<&str> {
    match sides.trust.holders(authority.holding()) {
        Holders::Held(mains) => mains.iter().find_map(|main| {
            let certificate = sides.observed.host(main)?.certificates.get(authority.certificate())?;
            certificate.known().map(|seen| seen.subject_key.as_str())
        }),
        Holders::Nobody { .. } | Holders::Blocked { .. } => None,
    }
}

fn joined_words(items: &BTreeSet<String>) -> String {
    if items.is_empty() { "none".to_owned() } else { items.iter().cloned().collect::<Vec<_>>().join(" ") }
}

const fn usage_words(usage: Usage) -> &'static str {
    match usage {
        Usage::Server => "server",
        Usage::Client => "client",
        Usage::ServerAndClient => "client server",
    }
}

#[cfg(test)]
mod tests {
    use fmp_core::observed::ObjectSeen;

    use super::*;
    use crate::{
        Action,
        step::{Budget, Disruption, StepId},
        testing::{Lab, authority, ids, node, step, waits},
    };

    const APISERVER: &str = "/etc/kubernetes/pki/apiserver.crt";

    /// Checks for which reasons the apiserver's certificate of `main-1` is issued again after `change`.
    #[track_caller]
    fn check(change: impl FnOnce(&mut Seen), why: &[&str]) {
        let mut lab = Lab::settled(3, 0);
        match lab.host("main-1").certificates.get_mut(APISERVER) {
            Some(Fact::Known(seen)) => change(seen),
            other => panic!("{other:?}"),
        }
        let plan = lab.plan();
        let found: Vec<_> = plan.changes.iter().map(|change| change.why.clone()).collect();
        assert_eq!(found.concat(), why);
        if why.is_empty() {
            return;
        }
        let Action::IssueCertificates { certificates } = &step(&plan, "main-1/certificates").action else { panic!() };
        assert_eq!(certificates.len(), 1);
        assert_eq!(certificates[0].holders, ["main-1", "main-2", "main-3"].map(node));
        assert_eq!(ids(&plan), ["main-1/certificates"], "the apiserver reads it again by itself");
    }

    #[test]
    fn a_certificate_with_wrong_properties_is_issued_again() {
        check(|seen| seen.common_name = "x".into(), &["common name is x, wanted kube-apiserver"]);
        check(|seen| _ = seen.usages.insert("client".into()), &["usages is client server, wanted server"]);
        check(|seen| seen.signer = "two".into(), &["signed by key is two, wanted Cluster one"]);
        check(|_| {}, &[]);
    }

    #[test]
    fn a_certificate_is_issued_again_before_it_expires() {
        let days = |n: i64| n * DAY_S;
        check(|seen| seen.not_after = days(59), &["it expires within 60 days"]);
        check(|seen| seen.not_after = days(61), &[]);
        check(|seen| seen.not_after = 0, &["it has expired"]);
    }

    #[test]
    fn certificates_in_use_are_renewed_within_the_budgets() {
        let mut lab = Lab::settled(3, 2);
        for name in ["main-1", "main-2", "work-1"] {
            for seen in lab.host(name).certificates.values_mut() {
                if let Fact::Known(seen) = seen {
                    seen.not_after = DAY_S.max(seen.not_after.min(59 * DAY_S));
                }
            }
        }
        let plan = lab.plan();
        let unit = |name: &str| step(&plan, &format!("{name}/certificates")).unit.clone().unwrap();
        assert_eq!(unit("main-1"), Disruption { node: node("main-1"), budget: Budget::Mains });
        assert_eq!(unit("work-1"), Disruption { node: node("work-1"), budget: Budget::Works });
        assert_eq!(crate::lint::lint(&plan), []);
        let new = Lab::bare(3, 1).plan();
        assert_eq!(step(&new, "work-1/certificates").unit, None, "what is new is in use nowhere");
    }

    #[test]
    fn no_valid_certificate_is_replaced_while_a_clock_is_behind() {
        let mut lab = Lab::settled(3, 1);
        let apiserver = lab.host("main-1").certificates.get_mut(APISERVER);
        let Some(Fact::Known(seen)) = apiserver else { panic!("{apiserver:?}") };
        seen.not_after = DAY_S;
        lab.host("main-1").facts.clock_offset_ms = -3_600_000;
        assert_eq!(ids(&lab.plan()), ["main-1/certificates"], "it is valid there from an hour ago");
        lab.host("main-1").facts.clock_offset_ms = -3_601_000;
        let plan = lab.plan();
        assert_eq!(ids(&plan), [""; 0]);
        let until = "the clocks of main-1 and this computer agree: it is behind, and a new certificate would not be valid there";
        let told: Vec<&str> = plan.waiting.iter().map(|item| item.until.as_str()).collect();
        assert_eq!(told, [until]);
        // On `main-2`, whose clock is behind, a new certificate of `main-1` would not be valid yet.
        lab.host("main-1").facts.clock_offset_ms = 0;
        lab.host("main-2").facts.clock_offset_ms = -3_601_000;
        assert_eq!(ids(&lab.plan()), [""; 0]);
        lab.seen.now = 2 * DAY_S;
        assert_eq!(ids(&lab.plan()), ["main-1/certificates"], "it has ended");
    }

    /// With Kubernetes 1.29, the administrator moves to another group. A certificate for this group has no rights until the
    /// group's binding exists.
    #[test]
    fn the_administrator_changes_the_group_only_after_its_binding() {
        const BINDING: &str = "ClusterRoleBinding//kubeadm:cluster-admins";
        let mut lab = Lab::settled_at("1.28.15", 3, 1);
        lab.want("1.29.15");
        let after = |lab: &Lab| step(&lab.plan(), "main-1/certificate/etc/kubernetes/pki/admin.crt").after.clone();
        let applied = StepId::new(format!("cluster/object/{BINDING}"));
        assert!(after(&lab).contains(&applied), "{:?}", after(&lab));
        let digest = lab.object(BINDING).manifest.digest.to_string();
        lab.api().objects.insert(BINDING.to_owned(), Fact::Known(ObjectSeen { digest, fields: None }));
        assert!(!after(&lab).contains(&applied));
    }

    #[test]
    fn the_administrator_keeps_the_group_while_its_binding_has_to_wait() {
        const CERTIFICATE: &str = "main-1/certificate/etc/kubernetes/pki/admin.crt";
        let mut lab = Lab::settled_at("1.28.15", 3, 1);
        lab.want("1.29.15");
        // The alarm keeps the upgrade from beginning, so the binding is not applied.
        lab.member(2).alarms.insert("NOSPACE".into());
        let plan = lab.plan();
        assert!(!ids(&plan).contains(&CERTIFICATE), "{:#?}", ids(&plan));
        assert!(waits(&plan, CERTIFICATE).is_some_and(|until| until.contains("kube-apiserver")), "{:#?}", plan.waiting);
    }

    #[test]
    fn an_authority_that_expires_soon_causes_only_a_note() {
        let mut lab = Lab::settled(3, 1);
        for main in ["main-1", "main-2", "main-3"] {
            match lab.host(main).certificates.get_mut(Authority::Etcd.certificate()) {
                Some(Fact::Known(seen)) => seen.not_after = AUTHORITY_DAYS * DAY_S,
                other => panic!("{other:?}"),
            }
        }
        let plan = lab.plan();
        assert_eq!(plan.standing(), crate::Standing::InSync);
        let told: Vec<&str> = plan.notes.iter().map(|note| note.about.as_str()).collect();
        assert_eq!(told, ["etcd-ca"]);
        assert_eq!(Lab::settled(3, 1).plan().notes, []);
    }

    #[test]
    fn a_certificate_without_its_key_is_issued_again() {
        let mut lab = Lab::settled(1, 0);
        lab.host("main-1").files.insert("/etc/kubernetes/pki/apiserver.key".into(), Fact::Absent);
        let plan = lab.plan();
        assert_eq!(plan.changes[0].why, ["its private key is gone"]);
    }

    #[test]
    fn no_certificate_is_issued_while_the_mains_have_different_authorities() {
        let mut lab = Lab::settled(3, 1);
        lab.host("work-1").certificates.retain(|path, _| path.ends_with("/ca.crt"));
        let two = authority(Authority::Cluster, "two");
        lab.host("main-2").certificates.insert(Authority::Cluster.certificate().into(), Fact::Known(two));
        let plan = lab.plan();
        assert_eq!(ids(&plan), Vec::<&str>::new());
        assert!(plan.waiting.iter().any(|item| item.what.starts_with("work-1/certificate")));
        assert!(waits(&plan, "work-1/trust/ca").unwrap().starts_with("one ca is left"));
    }
}
