//! Replacements of keys that have stopped half-way.

use fmp_core::{
    resource::{KeyKind, KeyNumber},
    spec::{KeySet, Keys},
};

use super::*;

const DAY_S: i64 = 86_400;

/// The doctor's report about a cluster with these keys. The newest key has existed for `days` days.
fn told(used: u8, accepted: &[u8], days: i64) -> Option<(String, Fix)> {
    let number = |at: &u8| KeyNumber::try_from(*at).unwrap();
    let set = KeySet { used: number(&used), accepted: accepted.iter().map(number).collect() };
    let mut lab = Lab::settled_as(3, 1, |spec| spec.keys = Keys::from_iter([(KeyKind::Encryption, set)]));
    lab.seen.now = 1_797_000_000;
    let written = lab.seen.now - days * DAY_S;
    let path = KeyKind::Encryption.key(number(accepted.last().unwrap())).private_path().unwrap();
    for main in ["main-1", "main-2", "main-3"] {
        let Some(Fact::Known(seen)) = lab.host(main).files.get_mut(path) else { panic!("{main} has {path}") };
        seen.stat = format!("2049 7 1 {written}.000000001 {written}.000000001");
    }
    let found = problems(&lab).into_iter().find(|problem| problem.kind == Kind::Keys);
    found.map(|problem| (problem.evidence[0].clone(), problem.fix))
}

#[test]
fn a_replacement_of_a_key_that_has_stopped_is_found_with_the_next_edit() {
    let evidence = "the keys 1, 2 are accepted, and key 2 has existed for 31 days".to_owned();
    let fix = |words: &str| Fix::Hand(format!("write {words} under [keys.encryption], and apply"));
    assert_eq!(told(1, &[1, 2], 31), Some((evidence.clone(), fix("`use = 2`"))));
    assert_eq!(told(2, &[1, 2], 31), Some((evidence, fix("`use = 2` without `accept`"))));
    assert_eq!(told(1, &[1, 2], 30), None);
    assert_eq!(told(2, &[2], 1000), None);
}
