//! `[nodes.NAME.bmc]`: the baseboard management controller through which FMP sees and switches the power of a server.

use std::{collections::BTreeMap, fmt::Write as _, ops::Range};

use toml::Spanned;

use super::{
    decode::{Read, Section, Value, declare_keys},
    forms::{FILE, HTTPS_URL, SECRET, SHA256, TEXT},
    hypervisors::{Kind, unused_table},
    key::{Change, Key, Presence, Table},
    nodes::RawNode,
    problem::{Code, Problem, Sink},
    values,
    vm::plain,
};
use crate::{Digest, NodeName};

/// The BMC of a server, reached by Redfish.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Bmc {
    /// The URL of the server's system in Redfish, without `/` at its end.
    pub url: String,
    /// The user to log in as.
    pub user: String,
    /// The place of the user's password: `file:PATH` or `env:NAME`.
    pub password: String,
    /// The digest of the BMC's certificate, if it is pinned.
    pub fingerprint: Option<Digest>,
    /// The authority of the BMC's certificate as `file:PATH`. Without it and without a fingerprint, this computer's authorities
    /// apply.
    pub ca: Option<String>,
}

impl Bmc {
    pub(super) fn write_for_digest(&self, text: &mut String) {
        let Self { url, user, password, fingerprint, ca } = self;
        _ = writeln!(text, "bmc {url} {user}\nbmc password {password}");
        fingerprint.iter().for_each(|fingerprint| _ = writeln!(text, "bmc fingerprint {fingerprint}"));
        ca.iter().for_each(|ca| _ = writeln!(text, "bmc ca {ca}"));
    }
}

pub(super) const TABLE: Table = Table {
    path: "nodes.NAME.bmc",
    required: false,
    about: "The server's BMC, with `environment.kind = \"ssh\"`. FMP reads the power state through Redfish. A retired server that \
            is off leaves without the consent `destroyed`, if its BMC reports the `systemUUID` of its Node.",
    example: "[nodes.main-2.bmc]\nurl = \"https://192.0.2.102/redfish/v1/Systems/1\"\nuser = \"fmp\"\n\
              password = \"env:BMC_PASSWORD\"\n",
    keys: BmcKeys::KEYS,
};

const URL: Key = Key {
    name: "url",
    takes: HTTPS_URL,
    presence: Presence::Required,
    only_for: &[],
    example: "\"https://192.0.2.102/redfish/v1/Systems/1\"",
    change: Change::Free("only FMP's own connection changes"),
    about: "The URL of the server's system in Redfish.",
};

declare_keys! {
    /// The values in `[nodes.NAME.bmc]`.
    struct BmcKeys {
        #[read(value, url)]
        url: String = URL,
        #[read(value, values::text)]
        user: String = Key { name: "user", takes: TEXT, example: "\"fmp\"", about: "The user to log in as.", ..URL },
        #[read(value, values::secret_reference)]
        password: String = Key {
            name: "password",
            takes: SECRET,
            example: "\"env:BMC_PASSWORD\"",
            about: "The place of the user's password. The password itself never belongs here.",
            ..URL
        },
        #[read(value, values::sha256)]
        fingerprint: Digest = Key {
            name: "fingerprint",
            takes: SHA256,
            presence: Presence::Optional("an authority has to vouch for the certificate"),
            example: "\"sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef\"",
            about: "The SHA-256 digest of the BMC's certificate, also as `openssl x509 -fingerprint -sha256` prints it.",
            ..URL
        },
        #[read(value, values::file_reference)]
        ca: String = Key {
            name: "ca",
            takes: FILE,
            presence: Presence::Optional("the authorities that this computer trusts"),
            example: "\"file:bmc-ca.pem\"",
            about: "The authority of the BMC's certificate, as PEM. Write either this or `fingerprint`.",
            ..URL
        },
    }
}

/// `[nodes.NAME.bmc]` as `cluster.toml` contains it.
pub(super) struct RawBmc {
    place: Option<Range<usize>>,
    keys: BmcKeys,
}

impl RawBmc {
    pub(super) fn decode(section: &Section<'_>) -> Self {
        let keys = BmcKeys::decode(section);
        if keys.fingerprint.is_some() {
            section.note_unused("ca", "`fingerprint` is written, too", "remove one of the two keys");
        }
        Self { place: section.place_as_table(), keys }
    }

    /// The BMC. `None` if the node has none, or after a problem.
    pub(super) fn resolved(&self) -> Option<Bmc> {
        let BmcKeys { url, user, password, fingerprint, ca } = &self.keys;
        Some(Bmc {
            url: plain(url.as_ref())?,
            user: plain(user.as_ref())?,
            password: plain(password.as_ref())?,
            fingerprint: plain(fingerprint.as_ref()),
            ca: plain(ca.as_ref()),
        })
    }
}

/// Reports BMCs of machines that FMP creates, and nodes that name the same system.
pub(super) fn check<'a>(sink: &Sink, kind: Kind, nodes: impl Iterator<Item = (&'a NodeName, &'a RawNode)>) {
    let mut seen = BTreeMap::new();
    for (name, RawNode { bmc, .. }) in nodes {
        if let Some(place) = bmc.place.clone().filter(|_| kind != Kind::Ssh) {
            sink.note(unused_table("bmc", place, kind, "`ssh`, which can be `simulated`"));
        } else if let Some(url) = &bmc.keys.url
            && let Some((other, first)) = seen.insert(url.get_ref(), (name, url.span()))
        {
            let message = format!("{other} and {name} have the same BMC");
            let problem = Problem::new(Code::DuplicateTarget, message, url.span(), "used again here");
            sink.note(problem.with_place(first, "used here").help("each node needs a server of its own"));
        }
    }
}

fn url(value: &Value<'_>) -> Read<String> {
    values::https_url(value).map(|(server, path)| server + &path)
}
