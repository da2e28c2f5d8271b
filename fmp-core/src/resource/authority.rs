//! The certificate authorities of a cluster, and the files in which programs find the authorities that they trust.
//!
//! A cluster begins with one authority of each kind. While it changes to another one, programs trust both. So the
//! certificate of the authority that signs and the certificates that programs trust are in different files then.

use std::{fmt, str::FromStr};

use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

use super::{
    Holding, KeyKind, KeyNumber, LaterKey,
    key::{LATER_KEYS, numbered},
};

/// The certificate authorities of a cluster. A new cluster has the same authorities as with kubeadm.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Authority {
    /// The first authority that signs the certificates of API servers, kubelets and clients of the API.
    Cluster,
    /// The first authority that signs the certificates of etcd's members and clients.
    Etcd,
    /// The first authority that signs the client certificate of the front proxy.
    FrontProxy,
    /// An authority that came after the first one of its kind.
    Later(LaterAuthority),
}

/// An authority that came after the first one of its kind. [`Authority::with_number`] makes it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct LaterAuthority {
    first: First,
    number: KeyNumber,
}

/// The first authority of a kind.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum First {
    Cluster,
    Etcd,
    FrontProxy,
}

impl Authority {
    /// The first authorities of all kinds.
    pub const FIRST: [Self; 3] = [Self::Cluster, Self::Etcd, Self::FrontProxy];

    /// The path of the authority's certificate.
    pub const fn certificate(self) -> &'static str {
        match self {
            Self::Cluster => "/etc/kubernetes/pki/ca.crt",
            Self::Etcd => "/etc/kubernetes/pki/etcd/ca.crt",
            Self::FrontProxy => "/etc/kubernetes/pki/front-proxy-ca.crt",
            Self::Later(later) => match later.key().public_path() {
                Some(path) => path,
                None => panic!("every authority has a certificate"),
            },
        }
    }

    /// The path of the authority's private key.
    pub const fn key(self) -> &'static str {
        match self {
            Self::Cluster => "/etc/kubernetes/pki/ca.key",
            Self::Etcd => "/etc/kubernetes/pki/etcd/ca.key",
            Self::FrontProxy => "/etc/kubernetes/pki/front-proxy-ca.key",
            Self::Later(later) => later.key().private_path(),
        }
    }

    /// The common name in the authority's certificate. Those of the first authorities are the same as with kubeadm. Each
    /// authority has its own name, so that programs and people can tell them apart.
    pub const fn common_name(self) -> &'static str {
        const CLUSTER: [&str; LATER_KEYS] = numbered!("kubernetes-", "");
        const ETCD: [&str; LATER_KEYS] = numbered!("etcd-ca-", "");
        const FRONT_PROXY: [&str; LATER_KEYS] = numbered!("front-proxy-ca-", "");
        match self {
            Self::Cluster => "kubernetes",
            Self::Etcd => "etcd-ca",
            Self::FrontProxy => "front-proxy-ca",
            Self::Later(later) => later.key().among(match later.first {
                First::Cluster => &CLUSTER,
                First::Etcd => &ETCD,
                First::FrontProxy => &FRONT_PROXY,
            }),
        }
    }

    /// The kind of the authority's key.
    pub const fn kind(self) -> KeyKind {
        match self {
            Self::Cluster => KeyKind::Kubernetes,
            Self::Etcd => KeyKind::Etcd,
            Self::FrontProxy => KeyKind::FrontProxy,
            Self::Later(later) => later.first.kind(),
        }
    }

    /// The number of the authority among those of its kind.
    pub const fn number(self) -> KeyNumber {
        match self {
            Self::Cluster | Self::Etcd | Self::FrontProxy => KeyNumber::FIRST,
            Self::Later(later) => later.number,
        }
    }

    /// The authority of the same kind with this number.
    #[must_use]
    pub const fn with_number(self, number: KeyNumber) -> Self {
        let first = match self {
            Self::Cluster => First::Cluster,
            Self::Etcd => First::Etcd,
            Self::FrontProxy => First::FrontProxy,
            Self::Later(later) => later.first,
        };
        if number.get() == KeyNumber::FIRST.get() {
            match first {
                First::Cluster => Self::Cluster,
                First::Etcd => Self::Etcd,
                First::FrontProxy => Self::FrontProxy,
            }
        } else {
            Self::Later(LaterAuthority { first, number })
        }
    }

    /// The authority as a value that hosts share.
    pub const fn holding(self) -> Holding {
        self.kind().key(self.number())
    }
}

impl First {
    const fn kind(self) -> KeyKind {
        match self {
            Self::Cluster => KeyKind::Kubernetes,
            Self::Etcd => KeyKind::Etcd,
            Self::FrontProxy => KeyKind::FrontProxy,
        }
    }
}

impl LaterAuthority {
    const fn key(self) -> LaterKey {
        match self.first.kind().key(self.number) {
            Holding::Later(key) => key,
            _ => panic!("the authority is not the first one"),
        }
    }
}

/// The authority's name in files: `etcd`, or `etcd-2` for the second one.
impl fmt::Display for Authority {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self.kind() {
            KeyKind::Etcd => "etcd",
            KeyKind::FrontProxy => "front-proxy",
            KeyKind::Kubernetes | KeyKind::ServiceAccounts | KeyKind::Encryption => "cluster",
        })?;
        match self {
            Self::Cluster | Self::Etcd | Self::FrontProxy => Ok(()),
            Self::Later(later) => write!(f, "-{}", later.number),
        }
    }
}

/// A text that names no authority.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error(
    "`{0}` is no authority: it is `cluster`, `etcd` or `front-proxy`, or one of them with a number, as in `etcd-2`"
)]
pub struct BadAuthority(String);

impl FromStr for Authority {
    type Err = BadAuthority;

    fn from_str(text: &str) -> Result<Self, BadAuthority> {
        let number = text.rsplit_once('-').and_then(|(_, number)| number.parse::<u8>().ok());
        let number = number.and_then(|number| KeyNumber::try_from(number).ok()).unwrap_or(KeyNumber::FIRST);
        // Each authority has only one name, so `etcd-02` is none.
        let all = Self::FIRST.into_iter().map(|first| first.with_number(number));
        all.into_iter().find(|authority| authority.to_string() == text).ok_or_else(|| BadAuthority(text.to_owned()))
    }
}

impl Serialize for Authority {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for Authority {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        String::deserialize(deserializer)?.parse().map_err(de::Error::custom)
    }
}

/// The authorities of one kind that programs trust. There is at least one.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Trusted {
    /// The first authority of the kind, whether or not it is trusted.
    first: Authority,
    /// The numbers of the trusted authorities, as bits.
    numbers: u128,
}

impl Trusted {
    /// The authority `one` alone.
    pub const fn only(one: Authority) -> Self {
        Self { first: one.with_number(KeyNumber::FIRST), numbers: 1 << one.number().get() }
    }

    /// These authorities and `another` one of the same kind.
    #[must_use]
    pub const fn and(self, another: Authority) -> Self {
        Self { first: self.first, numbers: self.numbers | 1 << another.number().get() }
    }

    /// The kind of the authorities' keys.
    pub const fn kind(self) -> KeyKind {
        self.first.kind()
    }

    /// The trusted authorities, the oldest first.
    pub fn iter(self) -> impl Iterator<Item = Authority> {
        let numbers = (1..=KeyNumber::MOST).filter(move |number| self.numbers >> number & 1 == 1);
        numbers.filter_map(|number| KeyNumber::try_from(number).ok()).map(move |number| self.first.with_number(number))
    }

    /// Whether programs trust only the first authority of the kind. Then they read the file with its certificate.
    const fn is_first_alone(self) -> bool {
        self.numbers == Self::only(self.first).numbers
    }

    /// The path of the file that programs read.
    pub const fn path(self) -> &'static str {
        match self.kind() {
            _ if self.is_first_alone() => self.first.certificate(),
            KeyKind::Etcd => "/etc/kubernetes/pki/etcd/trusted-ca.crt",
            KeyKind::FrontProxy => "/etc/kubernetes/pki/trusted-front-proxy-ca.crt",
            KeyKind::Kubernetes | KeyKind::ServiceAccounts | KeyKind::Encryption => {
                "/etc/kubernetes/pki/trusted-ca.crt"
            }
        }
    }

    /// The shared value with the file that programs read.
    pub const fn holding(self) -> Holding {
        if self.is_first_alone() { Holding::Authority(self.first) } else { Holding::Trusted(self) }
    }
}

/// The name of the file's entry in ledgers. It does not depend on which authorities are in the file.
impl fmt::Display for Trusted {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "trusted-{}", Holding::Authority(self.first))
    }
}

impl Serialize for Trusted {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(self.iter())
    }
}

impl<'de> Deserialize<'de> for Trusted {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let all = Vec::<Authority>::deserialize(deserializer)?;
        let (one, others) = all.split_first().ok_or_else(|| de::Error::custom("no authority is trusted"))?;
        if others.iter().any(|other| other.kind() != one.kind()) {
            return Err(de::Error::custom("authorities of different kinds don't share a file"));
        }
        Ok(others.iter().fold(Self::only(*one), |trusted, other| trusted.and(*other)))
    }
}

/// The authorities of one kind, as `cluster.toml` wants them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Authorities {
    /// The authority that signs new certificates. It is one of the trusted ones.
    pub signer: Authority,
    /// The authorities that programs trust.
    pub trusted: Trusted,
}

#[cfg(test)]
mod tests {
    use super::*;

    fn etcd(number: u8) -> Authority {
        Authority::Etcd.with_number(KeyNumber::try_from(number).unwrap())
    }

    #[test]
    fn each_authority_has_its_own_files_and_name() {
        assert_eq!(etcd(1), Authority::Etcd);
        assert_eq!(etcd(2).certificate(), "/etc/kubernetes/pki/etcd/ca-2.crt");
        assert_eq!(etcd(99).key(), "/etc/kubernetes/pki/etcd/ca-99.key");
        assert_eq!((etcd(10).common_name(), etcd(10).number().get()), ("etcd-ca-10", 10));
        assert_eq!(etcd(7).holding().public_path(), Some(etcd(7).certificate()));
    }

    #[test]
    fn authorities_keep_their_names_in_files() {
        for authority in Authority::FIRST.into_iter().chain([etcd(2), etcd(42)]) {
            let text = serde_json::to_string(&authority).unwrap();
            assert_eq!(serde_json::from_str::<Authority>(&text).unwrap(), authority);
        }
        assert_eq!(serde_json::to_string(&Authority::FrontProxy).unwrap(), r#""front-proxy""#);
        for wrong in ["etcd-1", "etcd-02", "etcd-100", "etcd-", "Etcd", "front"] {
            assert!(wrong.parse::<Authority>().is_err(), "{wrong}");
        }
    }

    #[test]
    fn only_clusters_with_a_later_authority_have_a_separate_file() {
        let first = Trusted::only(Authority::Etcd);
        assert_eq!(first.path(), Authority::Etcd.certificate());
        assert_eq!(first.holding(), Holding::Authority(Authority::Etcd));
        let both = first.and(etcd(2));
        assert_eq!((both.path(), both.holding()), ("/etc/kubernetes/pki/etcd/trusted-ca.crt", Holding::Trusted(both)));
        assert_eq!(both.iter().collect::<Vec<_>>(), [Authority::Etcd, etcd(2)]);
        let second = Trusted::only(etcd(2));
        assert_eq!(second.path(), both.path(), "programs keep the path when the first authority goes");
        assert_eq!(second.to_string(), "trusted-etcd-ca");
    }

    #[test]
    fn a_list_of_trusted_authorities_survives_its_file() {
        let both = Trusted::only(Authority::Etcd).and(etcd(3));
        let text = serde_json::to_string(&both).unwrap();
        assert_eq!(text, r#"["etcd","etcd-3"]"#);
        assert_eq!(serde_json::from_str::<Trusted>(&text).unwrap(), both);
        for wrong in ["[]", r#"["etcd","cluster"]"#] {
            assert!(serde_json::from_str::<Trusted>(wrong).is_err(), "{wrong}");
        }
    }
}
