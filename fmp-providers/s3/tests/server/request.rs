//! Requests to the test server: reads them, and checks their signatures and digests as a storage does.

use std::{
    collections::BTreeMap,
    io::{BufRead, Read},
};

use base64::{Engine as _, engine::general_purpose::STANDARD};
use fmp_core::Digest;
use ring::hmac::{self, HMAC_SHA256};

pub(super) struct Request {
    /// The first line and the headers.
    pub(super) head: String,
    pub(super) method: String,
    pub(super) path: String,
    pub(super) query: BTreeMap<String, String>,
    pub(super) body: Vec<u8>,
}

impl Request {
    pub(super) fn read_head(input: &mut impl BufRead) -> Option<Self> {
        let mut head = String::new();
        while !head.ends_with("\r\n\r\n") {
            if input.read_line(&mut head).ok()? == 0 {
                return None;
            }
        }
        let head = head.replace("\r\n", "\n");
        let mut words = head.split_whitespace();
        let (method, url) = (words.next()?.to_owned(), words.next()?);
        let (path, query) = url.split_once('?').unwrap_or((url, ""));
        let pair = |pair: &str| pair.split_once('=').map(|(key, value)| (key.to_owned(), value.replace("%2F", "/")));
        let (path, query) = (path.to_owned(), query.split('&').filter_map(pair).collect());
        Some(Self { head, method, path, query, body: Vec::new() })
    }

    pub(super) fn read_body(&mut self, input: &mut impl Read) -> Option<()> {
        self.body = vec![0; self.header("content-length").and_then(|length| length.parse().ok()).unwrap_or(0)];
        input.read_exact(&mut self.body).ok()
    }

    pub(super) fn header(&self, name: &str) -> Option<&str> {
        self.head.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(": "))
    }

    pub(super) fn line(&self) -> &str {
        self.head.lines().next().unwrap_or_default()
    }

    /// The path and the query.
    pub(super) fn url(&self) -> &str {
        self.line().split(' ').nth(1).unwrap_or_default()
    }

    /// A part of the header with the signature.
    fn signed(&self, part: &str) -> Option<&str> {
        let (_, rest) = self.header("authorization")?.split_once(&format!("{part}="))?;
        rest.split(", ").next()
    }

    pub(super) fn names_key(&self, access: &str) -> bool {
        self.signed("Credential").is_some_and(|credential| credential.starts_with(&format!("{access}/")))
    }

    /// Whether the signature is right
    /// ([rules](https://docs.aws.amazon.com/AmazonS3/latest/API/sig-v4-header-based-auth.html)).
    pub(super) fn is_signed(&self, secret: &str) -> bool {
        let value = |name| self.header(name).unwrap_or_default();
        let (names, scope) = (self.signed("SignedHeaders").unwrap_or_default(), self.signed("Credential"));
        let Some((_, scope)) = scope.and_then(|credential| credential.split_once('/')) else { return false };
        let headers: String = names.split(';').map(|name| format!("{name}:{}\n", value(name))).collect();
        let query = self.url().split_once('?').map_or("", |(_, query)| query);
        let content = value("x-amz-content-sha256");
        let canonical = format!("{}\n{}\n{query}\n{headers}\n{names}\n{content}", self.method, self.path);
        let text = format!("AWS4-HMAC-SHA256\n{}\n{scope}\n{}", value("x-amz-date"), Digest::of(canonical).hex());
        let code =
            |key: &[u8], text: &str| hmac::sign(&hmac::Key::new(HMAC_SHA256, key), text.as_bytes()).as_ref().to_vec();
        let key = scope.split('/').fold(format!("AWS4{secret}").into_bytes(), |key, part| code(&key, part));
        let signature: String = code(&key, &text).iter().map(|byte| format!("{byte:02x}")).collect();
        self.signed("Signature") == Some(&signature)
    }

    pub(super) fn has_signed_content(&self) -> bool {
        self.header("x-amz-content-sha256") == Some(&Digest::of(&self.body).hex())
    }

    /// Whether the MD5 digest is that of the content. It may be missing unless it is `needed`.
    pub(super) fn has_right_md5(&self, needed: bool) -> bool {
        match self.header("content-md5") {
            Some(told) => told == STANDARD.encode(*md5::compute(&self.body)),
            None => !needed,
        }
    }
}
