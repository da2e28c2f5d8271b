//! Signs requests to S3 with the keys of the storage: [AWS Signature Version
//! 4](https://docs.aws.amazon.com/AmazonS3/latest/API/sig-v4-header-based-auth.html), in headers.
//!
//! The signature covers the content too, so a changed request is refused. The secret key itself is never sent.

use std::fmt::Write as _;

use fmp_core::Digest;
use ring::hmac::{self, HMAC_SHA256};
use time::OffsetDateTime;

use crate::Keys;

/// The headers that are signed, besides those that a client adds by itself.
const SIGNED: &str = "host;x-amz-content-sha256;x-amz-date";

/// A request before it is signed.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Request<'a> {
    pub(crate) method: &'a str,
    /// The host as the header `Host` has it, with a port unless that is the usual one.
    pub(crate) host: &'a str,
    /// The path of the URL, encoded.
    pub(crate) path: &'a str,
    /// The query of the URL, encoded, with its parameters in alphabetical order.
    pub(crate) query: &'a str,
    /// The digest of the content.
    pub(crate) content: Digest,
}

/// The headers that make a storage accept a request, by name.
pub(crate) fn headers(
    request: Request<'_>,
    keys: &Keys,
    region: &str,
    now: OffsetDateTime,
) -> [(&'static str, String); 3] {
    let Request { method, host, path, query, content } = request;
    let (date, moment) = written_time(now);
    let content = content.hex();
    let canonical = format!(
        "{method}\n{path}\n{query}\nhost:{host}\nx-amz-content-sha256:{content}\nx-amz-date:{moment}\n\n{SIGNED}\n{content}"
    );
    let scope = format!("{date}/{region}/s3/aws4_request");
    let text = format!("AWS4-HMAC-SHA256\n{moment}\n{scope}\n{}", Digest::of(canonical).hex());
    let signature = hex(code(&signing_key(keys, &date, region), &text).as_ref());
    let access = &keys.access;
    let authorization =
        format!("AWS4-HMAC-SHA256 Credential={access}/{scope}, SignedHeaders={SIGNED}, Signature={signature}");
    [("authorization", authorization), ("x-amz-content-sha256", content), ("x-amz-date", moment)]
}

/// The key for the signatures of one day, region and service.
fn signing_key(keys: &Keys, date: &str, region: &str) -> hmac::Key {
    let first = fmp_core::Secret::new([b"AWS4", keys.secret.expose()].concat());
    let first = hmac::Key::new(HMAC_SHA256, first.expose());
    [date, region, "s3", "aws4_request"]
        .into_iter()
        .fold(first, |key, part| hmac::Key::new(HMAC_SHA256, code(&key, part).as_ref()))
}

fn code(key: &hmac::Key, text: &str) -> hmac::Tag {
    hmac::sign(key, text.as_bytes())
}

fn hex(bytes: &[u8]) -> String {
    bytes.iter().fold(String::new(), |mut text, byte| {
        _ = write!(text, "{byte:02x}");
        text
    })
}

/// A moment as `20130524` and as `20130524T000000Z`.
fn written_time(now: OffsetDateTime) -> (String, String) {
    let date = format!("{:04}{:02}{:02}", now.year(), u8::from(now.month()), now.day());
    let moment = format!("{date}T{:02}{:02}{:02}Z", now.hour(), now.minute(), now.second());
    (date, moment)
}

/// Encodes a text for a URL, as the signature demands it. `plain` are the characters that also stay as they are.
pub(crate) fn encoded(text: &str, plain: &str) -> String {
    text.bytes().fold(String::new(), |mut encoded, byte| {
        let stays = byte.is_ascii_alphanumeric() || b"-._~".contains(&byte) || plain.as_bytes().contains(&byte);
        _ = if stays { write!(encoded, "{}", char::from(byte)) } else { write!(encoded, "%{byte:02X}") };
        encoded
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The examples of Amazon's documentation, with their signatures.
    #[test]
    fn signatures_are_those_of_the_documentation() {
        let keys = Keys::new("AKIAIOSFODNN7EXAMPLE", "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY");
        let now = OffsetDateTime::from_unix_timestamp(1_369_353_600).unwrap();
        for (query, signature) in [
            ("lifecycle=", "fea454ca298b7da1c68078a5d1bdbfbbe0d65c699e0f91ac7a200a0136783543"),
            ("max-keys=2&prefix=J", "34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7"),
        ] {
            let host = "examplebucket.s3.amazonaws.com";
            let request = Request { method: "GET", host, path: "/", query, content: Digest::of("") };
            let [(_, authorization), ..] = headers(request, &keys, "us-east-1", now);
            assert_eq!(
                authorization,
                format!(
                    "AWS4-HMAC-SHA256 Credential=AKIAIOSFODNN7EXAMPLE/20130524/us-east-1/s3/aws4_request, \
                     SignedHeaders=host;x-amz-content-sha256;x-amz-date, Signature={signature}"
                )
            );
        }
    }

    #[test]
    fn other_characters_are_encoded() {
        assert_eq!(encoded("a b/c~+ä", "/"), "a%20b/c~%2B%C3%A4");
        assert_eq!(encoded("a/b=", ""), "a%2Fb%3D");
    }
}
