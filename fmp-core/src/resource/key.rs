//! Keys that can be replaced in a running cluster. Each key of a kind has a number.
//!
//! The first key of each kind has the paths and names that it always had. A key with a higher number has its number in
//! them, so two keys of a kind can exist side by side.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::{Authority, Holding};

/// The number of keys of a kind that can come after the first one.
pub(super) const LATER_KEYS: usize = KeyNumber::MOST as usize - 1;

/// Makes an array with one string for each later key of a kind: `$before`, the key's number, and `$after`.
macro_rules! numbered {
    ($before:literal, $after:literal) => {
        numbered!(@ $before, $after, 2 3 4 5 6 7 8 9
            10 11 12 13 14 15 16 17 18 19 20 21 22 23 24 25 26 27 28 29 30 31 32 33 34 35 36 37 38 39
            40 41 42 43 44 45 46 47 48 49 50 51 52 53 54 55 56 57 58 59 60 61 62 63 64 65 66 67 68 69
            70 71 72 73 74 75 76 77 78 79 80 81 82 83 84 85 86 87 88 89 90 91 92 93 94 95 96 97 98 99)
    };
    (@ $before:literal, $after:literal, $($number:literal)*) => { [$(concat!($before, $number, $after)),*] };
}

pub(super) use numbered;

/// The kinds of keys that can be replaced.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum KeyKind {
    /// The authority of API servers, kubelets and clients of the API.
    Kubernetes,
    /// The authority of etcd's members and clients.
    Etcd,
    /// The authority of the front proxy.
    FrontProxy,
    /// The key pair that signs tokens of service accounts.
    ServiceAccounts,
    /// The key with which API servers encrypt Secrets in etcd.
    Encryption,
}

impl KeyKind {
    /// All kinds, sorted.
    pub const ALL: [Self; 5] =
        [Self::Kubernetes, Self::Etcd, Self::FrontProxy, Self::ServiceAccounts, Self::Encryption];

    /// The name of the kind's table under `[keys]` in `cluster.toml`.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Kubernetes => "kubernetes",
            Self::Etcd => "etcd",
            Self::FrontProxy => "front-proxy",
            Self::ServiceAccounts => "service-accounts",
            Self::Encryption => "encryption",
        }
    }

    /// The authority whose keys have this kind. `None` if they belong to no authority.
    pub const fn authority(self) -> Option<Authority> {
        match self {
            Self::Kubernetes => Some(Authority::Cluster),
            Self::Etcd => Some(Authority::Etcd),
            Self::FrontProxy => Some(Authority::FrontProxy),
            Self::ServiceAccounts | Self::Encryption => None,
        }
    }

    /// The first key of this kind.
    pub const fn first(self) -> Holding {
        match self {
            Self::Kubernetes => Holding::Authority(Authority::Cluster),
            Self::Etcd => Holding::Authority(Authority::Etcd),
            Self::FrontProxy => Holding::Authority(Authority::FrontProxy),
            Self::ServiceAccounts => Holding::ServiceAccountKey,
            Self::Encryption => Holding::EncryptionConfig,
        }
    }

    /// The key of this kind with this number.
    pub const fn key(self, number: KeyNumber) -> Holding {
        if number.0 == KeyNumber::FIRST.0 { self.first() } else { Holding::Later(LaterKey { kind: self, number }) }
    }

    /// The name of a later key of this kind, without its number.
    const fn name_of_later(self) -> &'static str {
        match self {
            Self::Kubernetes => "ca",
            Self::Etcd => "etcd-ca",
            Self::FrontProxy => "front-proxy-ca",
            Self::ServiceAccounts => "service-account-key",
            Self::Encryption => "encryption-key",
        }
    }
}

impl fmt::Display for KeyKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

/// The number of a key among all keys of its kind that the cluster has had: 1 to 99.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(try_from = "u8", into = "u8")]
pub struct KeyNumber(u8);

impl KeyNumber {
    /// The number of the key that a new cluster gets.
    pub const FIRST: Self = Self(1);

    /// The highest number. With a new key every month it lasts for eight years.
    pub const MOST: u8 = 99;

    /// All numbers, sorted.
    pub fn all() -> impl Iterator<Item = Self> {
        (1..=Self::MOST).map(Self)
    }

    /// The number as an integer.
    pub const fn get(self) -> u8 {
        self.0
    }
}

/// A number that no key can have.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("a key has a number from 1 to 99, not {0}")]
pub struct BadKeyNumber(u8);

impl TryFrom<u8> for KeyNumber {
    type Error = BadKeyNumber;

    fn try_from(number: u8) -> Result<Self, BadKeyNumber> {
        if (1..=Self::MOST).contains(&number) { Ok(Self(number)) } else { Err(BadKeyNumber(number)) }
    }
}

impl From<KeyNumber> for u8 {
    fn from(number: KeyNumber) -> Self {
        number.0
    }
}

impl fmt::Display for KeyNumber {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// A key that came after the first one of its kind. [`KeyKind::key`] makes it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(try_from = "AnyKey", into = "AnyKey")]
pub struct LaterKey {
    kind: KeyKind,
    number: KeyNumber,
}

/// A [`LaterKey`] as files contain it. Its number may still be that of a first key, which has other names.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct AnyKey {
    kind: KeyKind,
    number: KeyNumber,
}

impl TryFrom<AnyKey> for LaterKey {
    type Error = &'static str;

    fn try_from(AnyKey { kind, number }: AnyKey) -> Result<Self, &'static str> {
        if number == KeyNumber::FIRST {
            Err("the first key of a kind has a name of its own")
        } else {
            Ok(Self { kind, number })
        }
    }
}

impl From<LaterKey> for AnyKey {
    fn from(LaterKey { kind, number }: LaterKey) -> Self {
        Self { kind, number }
    }
}

impl LaterKey {
    /// The kind of the key.
    pub const fn kind(self) -> KeyKind {
        self.kind
    }

    /// The number of the key, which is at least 2.
    pub const fn number(self) -> KeyNumber {
        self.number
    }

    /// The path of the file with the key's public part. `None` if the key has no public part.
    pub(super) const fn public_path(self) -> Option<&'static str> {
        let paths = match self.kind {
            KeyKind::Kubernetes => &numbered!("/etc/kubernetes/pki/ca-", ".crt"),
            KeyKind::Etcd => &numbered!("/etc/kubernetes/pki/etcd/ca-", ".crt"),
            KeyKind::FrontProxy => &numbered!("/etc/kubernetes/pki/front-proxy-ca-", ".crt"),
            KeyKind::ServiceAccounts => &numbered!("/etc/kubernetes/pki/sa-", ".pub"),
            KeyKind::Encryption => return None,
        };
        Some(self.among(paths))
    }

    /// The path of the file with the key's secret part. It ends with `.key`, so that `stamp.sh` and the observation
    /// take no digest of the file.
    pub(super) const fn private_path(self) -> &'static str {
        self.among(match self.kind {
            KeyKind::Kubernetes => &numbered!("/etc/kubernetes/pki/ca-", ".key"),
            KeyKind::Etcd => &numbered!("/etc/kubernetes/pki/etcd/ca-", ".key"),
            KeyKind::FrontProxy => &numbered!("/etc/kubernetes/pki/front-proxy-ca-", ".key"),
            KeyKind::ServiceAccounts => &numbered!("/etc/kubernetes/pki/sa-", ".key"),
            KeyKind::Encryption => &numbered!("/etc/kubernetes/encryption-", ".key"),
        })
    }

    /// The later key with the name that `Display` writes.
    pub(super) fn named(name: &str) -> Option<Self> {
        let (before, number) = name.rsplit_once('-')?;
        let kind = KeyKind::ALL.into_iter().find(|kind| kind.name_of_later() == before)?;
        let number = KeyNumber::try_from(number.parse::<u8>().ok()?).ok()?;
        Self::try_from(AnyKey { kind, number }).ok().filter(|key| key.to_string() == name)
    }

    /// This key's string in an array that `numbered!` has made.
    pub(super) const fn among(self, texts: &[&'static str; LATER_KEYS]) -> &'static str {
        texts[self.number.0 as usize - 2]
    }
}

impl fmt::Display for LaterKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}", self.kind.name_of_later(), self.number)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn number(number: u8) -> KeyNumber {
        KeyNumber::try_from(number).unwrap()
    }

    #[test]
    fn later_keys_have_their_number_in_paths_and_names() {
        let key = KeyKind::ServiceAccounts.key(number(2));
        assert_eq!(key.public_path(), Some("/etc/kubernetes/pki/sa-2.pub"));
        assert_eq!(key.private_path(), Some("/etc/kubernetes/pki/sa-2.key"));
        assert_eq!(key.to_string(), "service-account-key-2");
        let last = KeyKind::Encryption.key(number(99));
        assert_eq!((last.public_path(), last.private_path()), (None, Some("/etc/kubernetes/encryption-99.key")));
    }

    #[test]
    fn first_keys_keep_the_paths_and_names_that_they_always_had() {
        let first: Vec<Holding> = KeyKind::ALL.iter().map(|kind| kind.key(KeyNumber::FIRST)).collect();
        assert_eq!(first, Holding::ALL[1..]);
    }

    #[test]
    fn the_name_of_a_key_leads_back_to_the_key() {
        for kind in KeyKind::ALL {
            for key in [1, 2, 10, 99].map(|at| kind.key(number(at))) {
                assert_eq!(Holding::named(&key.to_string()), Some(key));
                let authority = kind.authority().map(|first| first.with_number(key.number()));
                assert_eq!((key.kind(), key.authority()), (Some(kind), authority));
            }
        }
        for name in ["service-account-key-1", "service-account-key-02", "ca-100", "ca-", "encryption-config-2", "x"] {
            assert_eq!(Holding::named(name), None, "{name}");
        }
    }

    #[test]
    fn a_plan_names_a_later_key_by_kind_and_number() {
        let key = KeyKind::FrontProxy.key(number(3));
        let json = r#"{"later":{"kind":"front-proxy","number":3}}"#;
        assert_eq!(serde_json::to_string(&key).unwrap(), json);
        assert_eq!(serde_json::from_str::<Holding>(json).unwrap(), key);
        for wrong in ["1", "0", "100"] {
            assert!(serde_json::from_str::<Holding>(&json.replace('3', wrong)).is_err(), "{wrong}");
        }
    }
}
