//! `[keys]`: which keys of each kind the cluster uses and accepts, by their numbers. So keys are replaced in steps.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt::Write as _,
    ops::RangeInclusive,
};

use super::{
    Spec,
    decode::{Read, Section, Value},
    key::{Change, Key, Presence, Table, Type},
    problem::{Code, Problem},
    values,
};
use crate::resource::{Authorities, Authority, Holding, KeyKind, KeyNumber, Trusted};

/// The keys that the cluster uses and accepts, for each kind that `cluster.toml` names.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Keys(BTreeMap<KeyKind, KeySet>);

/// The keys of one kind that exist at the same time.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct KeySet {
    /// The key that signs or encrypts.
    pub used: KeyNumber,
    /// The keys whose signatures and encrypted data are accepted. `used` is one of them.
    pub accepted: BTreeSet<KeyNumber>,
}

impl KeySet {
    /// The set with a single key, which is used and accepted.
    fn only(used: KeyNumber) -> Self {
        Self { used, accepted: BTreeSet::from([used]) }
    }
}

impl FromIterator<(KeyKind, KeySet)> for Keys {
    fn from_iter<I: IntoIterator<Item = (KeyKind, KeySet)>>(sets: I) -> Self {
        Self(sets.into_iter().collect())
    }
}

impl Keys {
    /// The keys of this kind. They are those of a new cluster if `cluster.toml` does not name the kind.
    pub fn of(&self, kind: KeyKind) -> KeySet {
        self.named(kind).cloned().unwrap_or_else(|| KeySet::only(KeyNumber::FIRST))
    }

    /// The keys of this kind, if `cluster.toml` names the kind.
    pub fn named(&self, kind: KeyKind) -> Option<&KeySet> {
        self.0.get(&kind)
    }

    /// The accepted keys of this kind.
    pub fn accepted(&self, kind: KeyKind) -> impl Iterator<Item = Holding> + use<> {
        self.of(kind).accepted.into_iter().map(move |number| kind.key(number))
    }

    pub(super) fn write_for_digest(&self, text: &mut String) {
        for (kind, KeySet { used, accepted }) in &self.0 {
            _ = write!(text, "keys.{kind} {used} of");
            accepted.iter().for_each(|number| _ = write!(text, " {number}"));
            text.push('\n');
        }
    }
}

impl Spec {
    /// The values that all main nodes share: the cluster's id, and the accepted keys of each kind.
    pub fn shared_values(&self) -> impl Iterator<Item = Holding> {
        [Holding::ClusterId].into_iter().chain(KeyKind::ALL.into_iter().flat_map(|kind| self.keys.accepted(kind)))
    }

    /// The authorities of the same kind as `authority`: which one signs, and which ones programs trust.
    pub fn authorities(&self, authority: Authority) -> Authorities {
        let KeySet { used, accepted } = self.keys.of(authority.kind());
        let signer = authority.with_number(used);
        let all = accepted.into_iter().map(|number| authority.with_number(number));
        Authorities { signer, trusted: all.fold(Trusted::only(signer), Trusted::and) }
    }

    /// The file with the trusted authorities of the same kind as `authority`, if it is a separate one.
    pub fn trusted_file(&self, authority: Authority) -> Option<Trusted> {
        let trusted = self.authorities(authority).trusted;
        matches!(trusted.holding(), Holding::Trusted(_)).then_some(trusted)
    }
}

/// The tables of the kinds whose keys can be replaced.
pub(super) const TABLES: &[Table] = &[KUBERNETES, ETCD, FRONT_PROXY, ENCRYPTION, SERVICE_ACCOUNTS];

const AUTHORITY_USED: &str = "The number of the authority that signs certificates. All programs must trust it before.";

const AUTHORITIES_ACCEPTED: &str = "The numbers of all authorities that programs trust. A new number creates an authority. A number \
                                    that is missing deletes its authority, once no certificate of it is in use.";

const KUBERNETES: Table = Table {
    path: "keys.kubernetes",
    required: false,
    about: "The certificate authorities of API servers, kubelets and clients of the API. [Rotating keys](KEYS.md) shows how to \
            replace an authority.",
    example: "[keys.kubernetes]\naccept = [1, 2]\n",
    keys: &[
        used(
            Change::Depends(&[
                (
                    "while pods trust only other authorities",
                    Change::Consent {
                        consent: "change keys.kubernetes.use",
                        notices: "pods that use the API and have not restarted since they can trust the new authority",
                        way: "restart these pods first",
                    },
                ),
                ("after that", Change::Rolling("the kubelets and controller managers")),
            ]),
            AUTHORITY_USED,
        ),
        accepted(
            Change::Rolling("all programs of FMP on all nodes, and the pods of its components"),
            AUTHORITIES_ACCEPTED,
        ),
    ],
};

const ETCD: Table = Table {
    path: "keys.etcd",
    required: false,
    about: "The certificate authorities of etcd's members and clients. [Rotating keys](KEYS.md) shows how to replace an authority.",
    example: "[keys.etcd]\naccept = [1, 2]\n",
    keys: &[
        used(
            Change::Free("all certificates for etcd are issued again, and programs read them by themselves"),
            AUTHORITY_USED,
        ),
        accepted(Change::Rolling("etcd's members and the API servers"), AUTHORITIES_ACCEPTED),
    ],
};

const FRONT_PROXY: Table = Table {
    path: "keys.front-proxy",
    required: false,
    about: "The certificate authorities of the front proxy, by which extensions of the API recognise API servers. \
            [Rotating keys](KEYS.md) shows how to replace an authority.",
    example: "[keys.front-proxy]\naccept = [1, 2]\n",
    keys: &[
        used(Change::Free("the API servers get new certificates, and read them by themselves"), AUTHORITY_USED),
        accepted(
            Change::Rolling("the API servers, controller managers and schedulers, the first time only"),
            AUTHORITIES_ACCEPTED,
        ),
    ],
};

const ENCRYPTION: Table = Table {
    path: "keys.encryption",
    required: false,
    about: "The keys with which API servers encrypt Secrets in etcd. [Rotating keys](KEYS.md) shows how to replace a key.",
    example: "[keys.encryption]\naccept = [1, 2]\n",
    keys: &[
        used(
            Change::Rolling("the API servers, after which all Secrets are encrypted again"),
            "The number of the key that encrypts Secrets.",
        ),
        accepted(
            Change::Rolling("the API servers"),
            "The numbers of all keys that decrypt Secrets. A new number creates a key. A number that is missing deletes its key, once \
             no Secret needs it.",
        ),
    ],
};

const SERVICE_ACCOUNTS: Table = Table {
    path: "keys.service-accounts",
    required: false,
    about: "The keys that sign the tokens of service accounts, with which pods log in to the API. [Rotating keys](KEYS.md) shows how \
            to replace a key.",
    example: "[keys.service-accounts]\naccept = [1, 2]\n",
    keys: &[
        used(
            Change::Rolling("the API servers and controller managers"),
            "The number of the key that signs new tokens.",
        ),
        accepted(
            Change::Depends(&[
                ("a new number", Change::Rolling("the API servers")),
                (
                    "a missing number while its tokens may be in use",
                    Change::Consent {
                        consent: "change keys.service-accounts.accept",
                        notices: "pods and other programs that still log in with a token of this key",
                        way: "wait until their tokens were replaced",
                    },
                ),
                ("a missing number after that", Change::Rolling("the API servers")),
            ]),
            "The numbers of all keys whose tokens are accepted. A new number creates a key. A number that is missing deletes its key, \
             once its tokens are no longer used.",
        ),
    ],
};

/// The key `use` in the table of a kind.
const fn used(change: Change, about: &'static str) -> Key {
    Key { name: "use", takes: NUMBER, presence: Presence::Default("1"), only_for: &[], example: "2", change, about }
}

/// The key `accept` in the table of a kind.
const fn accepted(change: Change, about: &'static str) -> Key {
    Key {
        name: "accept",
        takes: Type::List { of: &NUMBER, least: 1, most: Some(MOST_ACCEPTED) },
        presence: Presence::Optional("only the key in `use` is accepted"),
        only_for: &[],
        example: "[1, 2]",
        change,
        about,
    }
}

/// The number of a key.
const NUMBER: Type = Type::Number { least: 1, most: KeyNumber::MOST as i64 };

/// The numbers that a key can have.
const NUMBERS: RangeInclusive<i64> = 1..=KeyNumber::MOST as i64;

/// The largest number of accepted keys of a kind. Two are enough to replace one by the other.
const MOST_ACCEPTED: usize = 3;

/// Reads the tables of all kinds. Returns `None` after a problem.
pub(super) fn decode(section: &Section<'_>) -> Option<Keys> {
    let mut sets = BTreeMap::new();
    let mut is_correct = true;
    for kind in KeyKind::ALL {
        let table = section.section(kind.as_str());
        if table.place_in_file().is_some() {
            match key_set(&table) {
                Some(set) => _ = sets.insert(kind, set),
                None => is_correct = false,
            }
        }
    }
    is_correct.then_some(Keys(sets))
}

fn key_set(table: &Section<'_>) -> Option<KeySet> {
    let used = table.value("use", number)?;
    let Some(accepted) = table.value("accept", numbers) else {
        // If `accept` is written but wrong, the problem was already reported.
        let is_written = table.entries().any(|(name, _)| *name.get_ref() == "accept");
        return (!is_written).then(|| KeySet::only(*used.get_ref()));
    };
    let set = KeySet { used: *used.get_ref(), accepted: accepted.get_ref().clone() };
    if set.accepted.contains(&set.used) {
        return Some(set);
    }
    let all: BTreeSet<KeyNumber> = set.accepted.into_iter().chain([set.used]).collect();
    let all: Vec<String> = all.iter().map(ToString::to_string).collect();
    let message = format!("the key that is used, {}, is not accepted", set.used);
    let problem = Problem::new(Code::BadNumber, message, accepted.span(), "it is missing here");
    table.sink.note(problem.help(format!("write `accept = [{}]`", all.join(", "))));
    None
}

fn number(value: &Value<'_>) -> Read<KeyNumber> {
    let number: u8 = values::number(value, &NUMBERS)?;
    Ok(KeyNumber::try_from(number).expect("the number is within the limits"))
}

fn numbers(value: &Value<'_>) -> Read<BTreeSet<KeyNumber>> {
    let help = "two keys are enough to replace one by the other";
    values::short_list(value, "keys", MOST_ACCEPTED, Code::BadNumber, help)?.iter().map(number).collect()
}
