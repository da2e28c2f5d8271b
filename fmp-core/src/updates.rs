//! What the operating system of a host waits for: a reboot, and security updates.
//!
//! A host lists both in the file [`UPDATES`], because its package manager needs seconds for the answer. The lines are `reboot WHY`,
//! `update PACKAGE VERSION`, and `unknown WHY` if the package manager has failed.

use std::{cmp::Ordering, collections::BTreeMap, sync::Arc};

use crate::{observed::Host, paths::UPDATES};

/// What a host waits for.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Pending {
    /// Whether the host needs a reboot.
    pub reboot: bool,
    /// The packages with a security update, each with its new version.
    pub updates: BTreeMap<Arc<str>, Arc<str>>,
    /// Why the updates are not known.
    pub unknown: Option<String>,
}

impl Pending {
    /// Reads the list of a host. A host without the list waits for nothing.
    pub fn of(host: &Host) -> Self {
        Self::parse(host.files.get(UPDATES).and_then(|file| file.known()?.text.as_deref()).unwrap_or_default())
    }

    /// Reads the text of the list.
    pub fn parse(text: &str) -> Self {
        let mut pending = Self::default();
        for (word, rest) in text.lines().filter_map(|line| line.split_once(' ')) {
            match (word, rest.split_once(' ')) {
                ("reboot", _) => pending.reboot = true,
                ("update", Some((package, version))) => _ = pending.updates.insert(package.into(), version.into()),
                _ => pending.unknown = Some(rest.to_owned()),
            }
        }
        pending
    }
}

/// Compares two versions of a Debian package, as [deb-version(7)](https://manpages.debian.org/deb-version.7) says.
pub fn compare_debian_versions(one: &str, other: &str) -> Ordering {
    fn parts(version: &str) -> [&str; 3] {
        let (epoch, rest) = version.split_once(':').unwrap_or(("", version));
        let (upstream, revision) = rest.rsplit_once('-').unwrap_or((rest, ""));
        [epoch, upstream, revision]
    }
    let compared = parts(one).into_iter().zip(parts(other)).map(|(one, other)| compare_parts(one, other));
    compared.fold(Ordering::Equal, Ordering::then)
}

fn compare_parts(mut one: &str, mut other: &str) -> Ordering {
    let mut order = Ordering::Equal;
    while order.is_eq() && !(one.is_empty() && other.is_empty()) {
        order = take_text_and_number(&mut one).cmp(&take_text_and_number(&mut other));
    }
    order
}

/// Removes the next text and the number after it from `part`. Returns a value by which they can be sorted.
fn take_text_and_number<'a>(part: &mut &'a str) -> (Vec<i32>, usize, &'a str) {
    let (text, rest) = part.split_at(part.find(|c: char| c.is_ascii_digit()).unwrap_or(part.len()));
    let (number, rest) = rest.split_at(rest.find(|c: char| !c.is_ascii_digit()).unwrap_or(rest.len()));
    *part = rest;
    // A tilde comes even before the end of the text, and letters come before all other characters.
    let weight = |byte: u8| match byte {
        b'~' => -1,
        letter if letter.is_ascii_alphabetic() => i32::from(letter),
        other => i32::from(other) + 256,
    };
    let number = number.trim_start_matches('0');
    (text.bytes().map(weight).chain([0]).collect(), number.len(), number)
}

/// Compares two versions of an RPM package in the form `VERSION-RELEASE`, as rpm does.
pub fn compare_rpm_versions(one: &str, other: &str) -> Ordering {
    fn parts(version: &str) -> [Vec<RpmSegment<'_>>; 2] {
        <[&str; 2]>::from(version.rsplit_once('-').unwrap_or((version, ""))).map(rpm_segments)
    }
    parts(one).cmp(&parts(other))
}

/// A part of a version for rpm. The variants are in rpm's order.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum RpmSegment<'a> {
    Tilde,
    End,
    Caret,
    Letters(&'a str),
    /// The number of digits without leading zeros, and these digits.
    Number(usize, &'a str),
}

/// Splits a version into its segments. All other characters only separate them.
fn rpm_segments(mut rest: &str) -> Vec<RpmSegment<'_>> {
    let mut segments = Vec::new();
    while let Some(first) = rest.chars().next() {
        let run = |is_part: fn(&char) -> bool| rest.find(|c| !is_part(&c)).unwrap_or(rest.len());
        let length = run(char::is_ascii_digit).max(run(char::is_ascii_alphabetic)).max(first.len_utf8());
        let (text, after) = rest.split_at(length);
        let number = text.trim_start_matches('0');
        segments.extend(match first {
            '~' => Some(RpmSegment::Tilde),
            '^' => Some(RpmSegment::Caret),
            '0'..='9' => Some(RpmSegment::Number(number.len(), number)),
            _ => first.is_ascii_alphabetic().then_some(RpmSegment::Letters(text)),
        });
        rest = after;
    }
    segments.push(RpmSegment::End);
    segments
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `dpkg --compare-versions` has confirmed this order.
    #[test]
    fn versions_are_in_the_order_of_dpkg() {
        let ascending = "1.0~~ 1.0~rc1 1.0 1.0-1~deb12u1 1.0-1 1.0-1+deb12u2 1.0-1+deb12u10 1.0a 1.0+dfsg-1 1.0.1 1.9 \
                         1.10 99999999999999999999999 1:0.1";
        let all: Vec<&str> = ascending.split_whitespace().collect();
        for (at, one) in all.iter().enumerate() {
            for (other_at, other) in all.iter().enumerate() {
                assert_eq!(compare_debian_versions(one, other), at.cmp(&other_at), "{one} and {other}");
            }
        }
        assert!(compare_debian_versions("0:1.01-0", "1.1").is_eq());
    }

    /// `rpm.vercmp` of rpm 4.18 has confirmed this order.
    #[test]
    fn versions_are_in_the_order_of_rpm() {
        let ascending = "1.0~rc1-1 1.0-3.el8 1.0-3.el8.1 1.0-3.el8_6 1.0-3.el8_6.1 1.0-3.el8_10 1.0-3.1.el8 1.0-10.el8 \
                         1.0^git1-1 1.0a-1 1.0.1-1 1.9-1 1.10-1";
        let all: Vec<&str> = ascending.split_whitespace().collect();
        for (at, one) in all.iter().enumerate() {
            for (other_at, other) in all.iter().enumerate() {
                assert_eq!(compare_rpm_versions(one, other), at.cmp(&other_at), "{one} and {other}");
            }
        }
        assert!(compare_rpm_versions("1.01-1_a", "1.1-1.a").is_eq());
    }
}
