//! Reads which keys have signed the tokens in Secrets. These tokens never expire.
//!
//! The header of a token has the id of its key, which is a digest of the public key (`keyIDFromPublicKey` in
//! <https://github.com/kubernetes/kubernetes/blob/v1.29.15/pkg/serviceaccount/jwt.go>).

use std::collections::BTreeMap;

use base64::{
    Engine as _,
    prelude::{BASE64_STANDARD, BASE64_URL_SAFE_NO_PAD},
};
use fmp_core::{
    Digest,
    observed::{Fact, KeyUses, ObjectSeen},
    resource::{KeyKind, KeyNumber},
};
use serde::Deserialize;

use super::{Answers, Unanswered, script::PORT};
use crate::transport::quote;

const SCRIPT: &str = include_str!("tokens.sh");

/// The header of a token.
#[derive(Deserialize)]
struct Header {
    kid: String,
}

/// The line of the probe script that asks for the keys.
pub(super) fn question() -> String {
    let options = format!("--kubeconfig=\"$config\" --server=https://127.0.0.1:{PORT} --request-timeout=3s");
    format!("ask tokens sh -c {} tokens {options}\n", quote(SCRIPT))
}

/// Reads the answer to [`question`] as an entry among the objects of the API.
pub(super) fn read(answers: &Answers) -> Fact<ObjectSeen> {
    match answers.get("tokens") {
        Ok(text) => Fact::Known(parse(text).to_object()),
        Err(Unanswered { why, .. }) => Fact::Unknown(why),
    }
}

fn parse(text: &str) -> KeyUses {
    let words = |line: &str| line.split(' ').map(str::to_owned).collect::<Vec<_>>();
    let lines: Vec<Vec<String>> = text.lines().map(words).collect();
    let keys: BTreeMap<String, KeyNumber> = lines
        .iter()
        .filter_map(|line| match line.as_slice() {
            [word, path, key] if word == "key" => Some((id_of_key(key)?, number_at(path)?)),
            _ => None,
        })
        .collect();
    let mut uses = KeyUses::default();
    for line in &lines {
        let [word, name, header] = line.as_slice() else { continue };
        if word != "secret" {
            continue;
        }
        match id_in_header(header).and_then(|id| keys.get(&id)) {
            Some(key) => {
                *uses.by_key.entry(*key).or_default() += 1;
                uses.examples.entry(*key).or_insert_with(|| name.clone());
            }
            None => uses.others += 1,
        }
    }
    uses
}

/// The id of a public key, whose text is base64 without the first and the last line.
fn id_of_key(text: &str) -> Option<String> {
    let der = BASE64_STANDARD.decode(text).ok()?;
    Some(BASE64_URL_SAFE_NO_PAD.encode(Digest::of(der).as_bytes()))
}

fn id_in_header(header: &str) -> Option<String> {
    let json = BASE64_URL_SAFE_NO_PAD.decode(header).ok()?;
    serde_json::from_slice::<Header>(&json).ok().map(|header| header.kid)
}

/// The number of the key whose public part is at `path`.
fn number_at(path: &str) -> Option<KeyNumber> {
    KeyNumber::all().find(|number| KeyKind::ServiceAccounts.key(*number).public_path() == Some(path))
}
