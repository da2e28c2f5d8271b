//! Secrets in files that [SOPS](https://getsops.io) has encrypted.
//!
//! The manifest of such a Secret has a mark in the place of each value. The mark contains the digest of the *encrypted* value. SOPS
//! encrypts each value with a random nonce, so no password can be guessed from this digest. When a person edits a file, SOPS keeps the
//! encrypted form of all values that stay, so a plan can say which keys change.

use std::collections::BTreeMap;

use base64::{Engine as _, prelude::BASE64_STANDARD};

use super::{
    Fault, LAST_APPLIED, ManifestFile, annotate,
    collect::Collector,
    path::FieldPath,
    yaml::{self, Dialect},
};
use crate::{Digest, Secret, resource::Object, tree::Tree};

/// The beginning of a mark. A digest and `@` follow.
pub const MARK: &str = "@encrypted ";

/// The annotation of a Secret with a word `KEY=DIGEST` for each value. FMP never reads the values themselves from the API.
pub const VALUES: &str = "fmp.io/encrypted-values";

/// The beginning of each value that SOPS has encrypted.
const ENCRYPTED: &str = "ENC[AES256_GCM,";

pub(super) const ONLY_VALUES: &str = "encrypt the file with `sops encrypt --encrypted-regex '^(data|stringData)$'`";

/// The advice for encrypted input of a chart or a kustomization.
#[doc(hidden)]
pub const ONLY_SECRETS: &str = "FMP decrypts only Secrets in folders of plain manifests, because plans show all other objects. \
                                Put the value into such a Secret, and refer to it by its name";

/// The values for the marks in manifests, in base64, by the digest in the mark.
pub type SecretValues = BTreeMap<Digest, Secret>;

/// An encrypted file with the output of `sops decrypt` for it.
#[derive(Debug)]
pub struct DecryptedFile {
    /// The file as it is on the disk. Messages show only this text.
    pub file: ManifestFile,
    /// The decrypted content.
    pub content: Secret,
}

impl DecryptedFile {
    /// The file with empty values, for a plan that is never carried out. Its objects equal those of the decrypted file, since marks
    /// depend only on the encrypted values. `None` if more than the values is encrypted.
    #[doc(hidden)]
    pub fn without_values(file: &ManifestFile) -> Option<Self> {
        let mut content = String::new();
        for mut document in yaml::documents(&file.text, Dialect::Rendered).0 {
            let Tree::Map(fields) = &mut document.tree else { return None };
            fields.remove("sops");
            for part in ["data", "stringData"] {
                let Some(Tree::Map(values)) = fields.get_mut(part) else { continue };
                let encrypted = values.values_mut().filter(|it| it.text().is_some_and(|it| it.starts_with(ENCRYPTED)));
                encrypted.for_each(|value| *value = Tree::Text(String::new()));
            }
            content.extend(["---\n", &document.tree.line(), "\n"]);
        }
        (!content.contains(ENCRYPTED)).then(|| Self { file: file.clone(), content: Secret::new(content) })
    }
}

/// Whether SOPS has encrypted a file.
pub fn is_encrypted(text: &str) -> bool {
    let has_metadata = || {
        yaml::documents(text, Dialect::Rendered).0.iter().any(|document| document.tree.at(["sops", "mac"]).is_some())
    };
    text.contains(ENCRYPTED) && has_metadata()
}

/// Whether a pod would get an encrypted value in the place of a password. An operator may decrypt objects of its own kinds.
pub(super) fn has_ciphertext(object: &Object) -> bool {
    !super::is_foreign(object.kind()) && object.manifest.text.contains(&format!(" \"{ENCRYPTED}"))
}

/// Adds the Secrets of a file to `collector`, and their values to `values`.
pub(super) fn add<'f>(
    collector: &mut Collector<'f>,
    values: &mut SecretValues,
    DecryptedFile { file, content }: &'f DecryptedFile,
) {
    let (documents, _) = yaml::documents(&file.text, Dialect::Rendered);
    // These faults are dropped, because they may quote a value.
    let (decrypted, faults) = yaml::documents(str::from_utf8(content.expose()).unwrap_or_default(), Dialect::Rendered);
    if !faults.is_empty() || documents.len() != decrypted.len() {
        let fault = Fault::new("the decrypted file is no manifest".to_owned(), 0..0, "correct it with `sops edit`");
        return collector.report(file, fault);
    }
    for (mut document, decrypted) in documents.into_iter().zip(decrypted) {
        match with_marks(&document.tree, decrypted.tree, values) {
            Ok(tree) => {
                document.tree = tree;
                collector.add_encrypted(file, document);
            }
            Err((message, help)) => collector.report(file, Fault::new(message, document.place, help)),
        }
    }
}

/// Finds an encrypted field that is no value of the Secret and may still be secret. By default SOPS also encrypts the fields that identify
/// the Secret, which is harmless.
fn encrypted_and_shown(secret: &Tree) -> Option<FieldPath> {
    let fields = |path: &[&str]| secret.at(path.iter().copied()).and_then(Tree::map).into_iter().flatten();
    let is_secret = |known: &[&str], (key, value): &(&String, &Tree)| {
        !known.contains(&key.as_str()) && value.line().contains(ENCRYPTED)
    };
    let known = ["apiVersion", "data", "immutable", "kind", "metadata", "sops", "stringData", "type"];
    let at_top = fields(&[]).find(|field| is_secret(&known, field)).map(|(key, _)| FieldPath::from([key.as_str()]));
    let annotation = fields(&["metadata", "annotations"]).find(|field| is_secret(&[LAST_APPLIED], field));
    at_top.or_else(|| annotation.map(|(key, _)| FieldPath::from(["metadata", "annotations", key])))
}

/// Replaces the values of a decrypted Secret by marks. Fails with a message and advice.
fn with_marks(encrypted: &Tree, mut secret: Tree, values: &mut SecretValues) -> Result<Tree, (String, &'static str)> {
    let is = |key, wanted| secret.get(key).and_then(Tree::text) == Some(wanted);
    if !(is("apiVersion", "v1") && is("kind", "Secret")) {
        let help = "plans show all other objects in full: move this one into a file that is not encrypted";
        return Err(("an encrypted file may contain only Secrets".to_owned(), help));
    }
    if let Some(field) = encrypted_and_shown(encrypted) {
        return Err((format!("{field} is encrypted, but plans would show it"), ONLY_VALUES));
    }
    let (mut marks, mut words) = (BTreeMap::new(), BTreeMap::new());
    // As in the API, a key in `stringData` replaces the same key in `data`.
    for part in ["data", "stringData"] {
        if secret.get(part).is_some_and(|part| part.map().is_none() && *part != Tree::Null) {
            return Err((format!("{part} has to be a map"), "correct it with `sops edit`"));
        }
        for (key, value) in secret.get(part).and_then(Tree::map).into_iter().flatten() {
            let wrong = |what, help| (format!("{} {what}", FieldPath::from([part, key])), help);
            let text =
                value.text().ok_or_else(|| wrong("has to be a text", "put it in quotation marks, with `sops edit`"))?;
            // SOPS leaves empty values as they are.
            let stored = encrypted
                .at([part, key])
                .and_then(Tree::text)
                .filter(|it| it.starts_with(ENCRYPTED) || text.is_empty());
            let stored = stored.ok_or_else(|| wrong("is not encrypted", ONLY_VALUES))?;
            let content = if part == "data" {
                BASE64_STANDARD.decode(text.replace(['\n', '\r'], "")).ok()
            } else {
                Some(text.into())
            };
            let content =
                Secret::new(content.ok_or_else(|| wrong("is not base64", "write plain texts under `stringData`"))?);
            let digest = Digest::of(format!("{part} {stored}"));
            values.insert(digest, Secret::new(BASE64_STANDARD.encode(content.expose())));
            marks.insert(key.clone(), Tree::Text(format!("{MARK}{digest}@")));
            words.insert(key, format!("{key}={}", digest.short()));
        }
    }
    let words = words.into_values().collect::<Vec<_>>().join(" ");
    FieldPath::from(["stringData"]).set(&mut secret, None);
    FieldPath::from(["data"]).set(&mut secret, Some(Tree::Map(marks)));
    // An exported Secret has all its values in this annotation.
    FieldPath::from(["metadata", "annotations", LAST_APPLIED]).set(&mut secret, None);
    annotate(&mut secret, [(VALUES, words)]);
    Ok(secret)
}
