//! Builds the observed state of a host from the host's answer to the probe.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::RangeInclusive,
};

use base64::{Engine as _, prelude::BASE64_STANDARD};
use fmp_core::{
    Digest,
    observed::{Certificate, Fact, FileSeen, Host, LedgerEntry, UnitSeen, place_of_certificate},
    paths::unit::ETCD,
};
use fmp_exec::provider::HostQuestions;

use super::{
    ask::Paths,
    facts::{FactLines, facts},
    health, packages,
    redacted::Redaction,
    sections::{Sections, UnreadableAnswer, absolute},
    texts::Texts,
    units::Units,
    volume,
};
use crate::{hosts::ledger, pki};

/// The observed state of each path.
type Files = BTreeMap<String, Fact<FileSeen>>;

/// Why a path is unknown that appears neither in the output of `stat` nor in its errors.
const MISSING_ANSWER: &str = "the host's answer does not contain it";

/// Paths that exist on no host, one for each kind of error that a missing file can give. `probe.sh` asks for them too, because the
/// wording of errors depends on the program and the language.
const NEVER_THERE: [&str; 2] = ["/proc/self/missing", "/dev/null/missing"];

/// Reads the answer of a probe. `asked_ms` lasts from the question to the answer, in milliseconds of this computer's clock.
///
/// # Errors
/// The answer is incomplete, or contains a line that the probe does not write.
pub(super) fn read(
    answer: &str,
    ask: &HostQuestions,
    asked_ms: &RangeInclusive<i64>,
    redaction: &Redaction<'_>,
) -> Result<(Host, health::HostDetails), UnreadableAnswer> {
    let sections = Sections::parse(answer)?;
    let texts = Texts::read(&sections)?;
    let units = Units::read(&sections)?;
    let named = FactLines::read(&sections)?;
    let paths = Paths::of(ask);
    let files = files(&sections, ask, &paths, redaction)?;
    let line = |path| texts.line(path).map_or(Fact::Absent, |text| Fact::Known(text.to_owned()));
    let cluster_id = line("/var/lib/fmp/cluster-id");
    let pod_cidr = texts.lines("/etc/fmp/node.env").iter().find_map(|line| line.strip_prefix("POD_CIDR="));
    let epoch = texts.line("/var/lib/fmp/epoch").and_then(|text| text.split(' ').next());
    let facts = facts(&sections, &texts, &units, ask, asked_ms)?;
    // The later of the two clocks is used, so that a backup that was just made never lies in the future.
    let now_ms = asked_ms.end() + facts.clock_offset_ms.max(0);
    let host = Host {
        facts,
        ledger: ledger(&texts, cluster_id.known().map_or("", String::as_str)),
        cluster_id,
        pinned_machine_id: line("/var/lib/fmp/machine-id"),
        units: units_seen(ask, &units, &texts, &named),
        certificates: certificates(&texts, &paths, &files),
        secrets: secrets(&sections, &paths, &files)?,
        files,
        images: images(&sections),
        etcd_data: named.has("etcd-data"),
        etcd_born: named.has("etcd-born"),
        epoch: epoch.and_then(|newest| newest.parse().ok()).unwrap_or_default(),
        running: running(&sections, &units),
        pod_cidr: pod_cidr.and_then(|range| range.parse().ok()),
        volume: ask.volume.as_ref().map(|_| volume::read(&sections, &texts)).transpose()?,
        packages: (!ask.packages.is_empty()).then(|| packages::read(&sections, &texts)).transpose()?,
        health: ask.health.as_ref().map(|ask| health::read(&sections, ask, now_ms / 1000)).transpose()?,
        strangers: named
            .pairs("installer")
            .into_iter()
            .map(|(name, path)| (name, absolute(&path).to_owned()))
            .collect(),
    };
    Ok((host, health::details(&sections)))
}

/// Returns the state of each unit. If a step was interrupted between two renames, etcd's data is not where its unit requires it.
/// systemd would notice this only at the next start. So the unit's condition is reported as failed now.
fn units_seen(
    ask: &HostQuestions,
    units: &Units<'_>,
    texts: &Texts<'_>,
    named: &FactLines<'_>,
) -> BTreeMap<String, Fact<UnitSeen>> {
    let mut seen: BTreeMap<_, _> = ask.units.iter().map(|name| (name.to_string(), units.seen(name, texts))).collect();
    if let Some(Fact::Known(etcd)) = seen.get_mut(ETCD).filter(|_| named.has("etcd-held-back")) {
        etcd.condition = false;
    }
    seen
}

/// Returns the names of running commands. They come from files called `NAME.PROCESS` and from transient units. A command that
/// waits for its own unit counts once, because both have the same name.
fn running(sections: &Sections<'_>, units: &Units<'_>) -> BTreeSet<String> {
    let commands = sections.lines("running").map(|file| file.rsplit_once('.').map_or(file, |(name, _)| name));
    commands.map(str::to_owned).chain(units.running()).collect()
}

fn ledger(texts: &Texts<'_>, cluster_id: &str) -> BTreeMap<String, LedgerEntry> {
    let entry = |(name, lines): (&str, &[&str])| Some((ledger::key(name)?, ledger::read(lines, cluster_id)));
    texts.below(ledger::DIRECTORY).filter_map(entry).collect()
}

/// The output of `stat` for one path.
struct Stat<'a> {
    /// The device, inode, size, mtime and ctime of the file.
    identity: &'a str,
    mode: u32,
    owner: &'a str,
    kind: &'a str,
}

/// Reads a line `PATH<tab>DEVICE INODE SIZE MTIME CTIME<tab>MODE<tab>OWNER<tab>KIND`, or an error of `stat` about a path.
fn stat_line(line: &str) -> Option<(&str, Result<Stat<'_>, &str>)> {
    if let Some(complaint) = line.strip_prefix("stat: ") {
        let (_, rest) = complaint.split_once('\'')?;
        let (path, why) = rest.rsplit_once("': ")?;
        return Some((absolute(path), Err(why)));
    }
    let mut fields = line.split('\t');
    let path = absolute(fields.next()?);
    let identity = fields.next()?;
    let mode = u32::from_str_radix(fields.next()?, 8).ok()?;
    Some((path, Ok(Stat { identity, mode, owner: fields.next()?, kind: fields.next()? })))
}

/// Returns the state of all paths that the questions or the ledger name.
fn files(
    sections: &Sections<'_>,
    ask: &HostQuestions,
    paths: &Paths,
    redaction: &Redaction<'_>,
) -> Result<Files, UnreadableAnswer> {
    let mut stats: BTreeMap<_, _> = sections.parsed("stat", stat_line)?.into_iter().collect();
    let words_for_missing = NEVER_THERE.map(|path| stats.remove(path)?.err());
    let mut digests: BTreeMap<_, _> = sections.parsed("sha256", sum_line)?.into_iter().collect();
    digests.extend(sections.parsed("programs", cached_line)?);
    let texts: BTreeMap<_, _> = sections.parsed("text", text_line)?.into_iter().collect();
    let redacted = redaction.read(sections)?;
    let all: BTreeSet<&str> = paths.all().chain(stats.keys().copied()).collect();
    let fact = |path: &str| match (stats.get(path), redacted.get(path)) {
        (Some(Ok(seen)), Some(Ok(text))) => Fact::Known(redacted_file(seen, text, ask.files.get(path))),
        (Some(Ok(_)), Some(Err(why))) => Fact::Unknown(why.clone()),
        (Some(Ok(seen)), None) if paths.are_read(path) && !digests.contains_key(path) => {
            Fact::Unknown(format!("it is a {}, not a regular file", seen.kind))
        }
        (Some(Ok(seen)), None) => Fact::Known(file(seen, digests.get(path).copied(), texts.get(path).cloned())),
        (Some(Err(why)), _) if words_for_missing.contains(&Some(*why)) => Fact::Absent,
        (Some(Err(why)), _) => Fact::Unknown((*why).to_owned()),
        (None, _) => Fact::Unknown(MISSING_ANSWER.to_owned()),
    };
    Ok(all.into_iter().map(|path| (path.to_owned(), fact(path))).collect())
}

/// Returns the state of a file that may contain credentials, with its redacted text. The file's real size is left out, because
/// the size would show the length of the credentials.
fn redacted_file(seen: &Stat<'_>, text: &str, wanted: Option<&Digest>) -> FileSeen {
    let digest = Digest::of(text);
    let shown = wanted.is_some_and(|wanted| *wanted != digest).then(|| text.to_owned());
    FileSeen { bytes: text.len() as u64, stat: String::new(), ..file(seen, Some(digest), shown) }
}

fn file(seen: &Stat<'_>, digest: Option<Digest>, text: Option<String>) -> FileSeen {
    let bytes = seen.identity.split(' ').nth(2).and_then(|size| size.parse().ok()).unwrap_or_default();
    FileSeen { digest, mode: seen.mode, owner: seen.owner.to_owned(), bytes, stat: seen.identity.to_owned(), text }
}

/// Reads a line `HEX  PATH`: a digest and the file that has this digest.
fn sum_line(line: &str) -> Option<(&str, Digest)> {
    let (hex, path) = line.split_once("  ")?;
    Some((absolute(path), Digest::from_hex(hex).ok()?))
}

/// Reads a line `STAT<tab>PATH<tab>HEX`: a file with its cached digest.
fn cached_line(line: &str) -> Option<(&str, Digest)> {
    let mut fields = line.split('\t').skip(1);
    Some((absolute(fields.next()?), Digest::from_hex(fields.next()?).ok()?))
}

/// Reads a line `PATH<tab>BASE64`: a file with its content. Binary content is left out, because its digest is enough.
fn text_line(line: &str) -> Option<(&str, String)> {
    let (path, encoded) = line.split_once('\t')?;
    let bytes = BASE64_STANDARD.decode(encoded).ok()?;
    Some((absolute(path), String::from_utf8(bytes).unwrap_or_default()))
}

fn certificates(texts: &Texts<'_>, paths: &Paths, files: &Files) -> BTreeMap<String, Fact<Certificate>> {
    let parse = |path: &String| match pki::inspect(&texts.lines(path).join("\n")) {
        Ok(seen) => Fact::Known(seen),
        Err(error) => Fact::Unknown(error.to_string()),
    };
    let fact = |path: &String| file_in_answer(files, path).and_then_known(|_| parse(path));
    let all = paths.certificates.iter().map(|path| (path.clone(), fact(path)));
    let further = paths.trusted.iter().flat_map(|path| {
        let list = pki::inspect_all(&texts.lines(path).join("\n"));
        let places = (1..).map(|place| place_of_certificate(path, place));
        places.zip(list.into_iter().map(Fact::Known)).skip(1).collect::<Vec<_>>()
    });
    all.chain(further).collect()
}

fn secrets(
    sections: &Sections<'_>,
    paths: &Paths,
    files: &Files,
) -> Result<BTreeMap<String, Fact<Digest>>, UnreadableAnswer> {
    let mac_line = |line| {
        let (path, sum) = str::split_once(line, '\t')?;
        // After the digest, sha256sum prints the name of its input.
        Some((absolute(path), Digest::from_hex(sum.strip_suffix("  -")?).ok()?))
    };
    let macs: BTreeMap<_, _> = sections.parsed("secrets", mac_line)?.into_iter().collect();
    let read = |path: &String| match macs.get(path.as_str()) {
        Some(mac) => Fact::Known(*mac),
        None => Fact::Unknown("it can't be read".to_owned()),
    };
    let fact = |path: &String| file_in_answer(files, path).and_then_known(|_| read(path));
    Ok(paths.secrets.iter().map(|path| (path.clone(), fact(path))).collect())
}

fn file_in_answer<'a>(files: &'a Files, path: &str) -> Fact<&'a FileSeen> {
    files.get(path).map_or_else(|| Fact::Unknown(MISSING_ANSWER.to_owned()), Fact::as_ref)
}

/// Reads the images in containerd. The first line is `listed<tab>CACHE KEY`. Each further line is `REFERENCE<tab>HEX`: the name
/// of an image and its digest.
fn images(sections: &Sections<'_>) -> Fact<BTreeMap<String, Digest>> {
    let image = |line: &str| {
        let (reference, hex) = line.split_once('\t')?;
        Some((reference.to_owned(), Digest::from_hex(hex).ok()?))
    };
    let mut lines = sections.lines("images");
    match lines.next().and_then(|line| line.strip_prefix("listed\t")) {
        None => Fact::Unknown("containerd does not run".to_owned()),
        Some("failed") => Fact::Unknown(lines.collect::<Vec<_>>().join(" ")),
        Some(_) => Fact::Known(lines.filter_map(image).collect()),
    }
}
