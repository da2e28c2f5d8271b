//! Reads answers of S3, which are XML.
//!
//! Only names that FMP gave are read from lists, and they have no characters that XML encodes. So it is enough to find the texts
//! between tags.

use time::{Date, Month, Time};

use crate::{StorageError, Stored, Unfinished};

/// A part of a list of objects.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct ListPart {
    pub(crate) objects: Vec<Stored>,
    /// The token for the next part, if there is one.
    pub(crate) next: Option<String>,
}

/// Returns the texts of all elements `tag`.
fn texts<'a>(xml: &'a str, tag: &str) -> impl Iterator<Item = &'a str> {
    let (open, close) = (format!("<{tag}>"), format!("</{tag}>"));
    let mut rest = xml;
    std::iter::from_fn(move || {
        let (_, after) = rest.split_once(&open)?;
        let (text, after) = after.split_once(&close)?;
        rest = after;
        Some(text)
    })
}

pub(crate) fn text<'a>(xml: &'a str, tag: &str) -> Option<&'a str> {
    texts(xml, tag).next()
}

/// Reads an answer to `ListObjectsV2`.
pub(crate) fn list(xml: &str) -> Result<ListPart, StorageError> {
    if !xml.contains("<ListBucketResult") {
        return Err(StorageError::Unreadable);
    }
    let object = |content| {
        let (name, bytes) = (text(content, "Key")?.to_owned(), text(content, "Size")?.parse().ok()?);
        Some(Stored { name, bytes, time: text(content, "LastModified").and_then(seconds) })
    };
    let objects = texts(xml, "Contents").map(|content| object(content).ok_or(StorageError::Unreadable));
    let next = text(xml, "NextContinuationToken").filter(|_| text(xml, "IsTruncated") == Some("true"));
    Ok(ListPart { objects: objects.collect::<Result<_, _>>()?, next: next.map(plain) })
}

/// Reads an answer to `ListMultipartUploads`.
pub(crate) fn uploads(xml: &str) -> Result<Vec<Unfinished>, StorageError> {
    if !xml.contains("<ListMultipartUploadsResult") {
        return Err(StorageError::Unreadable);
    }
    let upload = |content| {
        let (name, id) = (text(content, "Key")?.to_owned(), plain(text(content, "UploadId")?));
        Some(Unfinished { name, begun: text(content, "Initiated").and_then(seconds), id })
    };
    texts(xml, "Upload").map(|content| upload(content).ok_or(StorageError::Unreadable)).collect()
}

/// Reads a time such as `2026-12-22T15:15:20.000Z`, in seconds since 1970. Storages write all times in this form.
fn seconds(text: &str) -> Option<u64> {
    let number = |from: usize, to: usize| text.get(from..to)?.parse::<u8>().ok();
    let month = Month::try_from(number(5, 7)?).ok()?;
    let date = Date::from_calendar_date(text.get(..4)?.parse().ok()?, month, number(8, 10)?).ok()?;
    let time = Time::from_hms(number(11, 13)?, number(14, 16)?, number(17, 19)?).ok()?;
    date.with_time(time).assume_utc().unix_timestamp().try_into().ok()
}

/// The error of a request that the storage refused. A successful answer to the end of an upload may also have one.
pub(crate) fn refusal(status: u16, xml: &str) -> StorageError {
    let part = |tag| text(xml, tag).map(plain).unwrap_or_default();
    StorageError::Refused { status, code: part("Code"), message: part("Message") }
}

/// A text without the encoding of XML.
pub(crate) fn plain(text: &str) -> String {
    [("&lt;", "<"), ("&gt;", ">"), ("&quot;", "\""), ("&#34;", "\""), ("&apos;", "'"), ("&#39;", "'"), ("&amp;", "&")]
        .into_iter()
        .fold(text.to_owned(), |text, (encoded, plain)| text.replace(encoded, plain))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_are_read() {
        assert_eq!(seconds("2026-12-22T15:15:20.000Z"), Some(1_797_952_520));
        assert_eq!(seconds("2026-12-22T15:15:20Z"), Some(1_797_952_520));
        assert_eq!([seconds(""), seconds("2026-13-01T00:00:00Z"), seconds("Tue, 22 Dec 2026")], [None; 3]);
    }
}
