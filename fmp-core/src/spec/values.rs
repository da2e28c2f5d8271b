//! Readers for single values of `cluster.toml`. Each returns the checked value, or the problem with it.

use std::{collections::BTreeSet, net::Ipv4Addr, ops::RangeInclusive};

use toml::{Spanned, de::DeValue};

use super::{
    decode::{Read, Value, reserved, wrong_type},
    key::Word,
    problem::{Code, Problem},
    suggest::{self, closest},
};
use crate::{
    Digest, KubeVersion, NodeName,
    net::{BadCidr, Cidr},
    paths,
};

/// Reads a text with at least one visible character and without control characters. Such a text fits on one line.
pub(super) fn text(value: &Value<'_>) -> Read<String> {
    let DeValue::String(text) = value.get_ref() else { return Err(wrong_type(value, "a text")) };
    let bad = |message: &str, help: &str| Err(Problem::new(Code::BadText, message, value.span(), "").help(help));
    if text.trim().is_empty() {
        bad("this text is empty", "write a value between the quotation marks, or remove the key")
    } else if text.contains("PRIVATE KEY") {
        Err(inline_secret(value))
    } else if text.chars().any(char::is_control) {
        bad("this text has a line break or another control character", "write it on one line")
    } else {
        Ok(text.clone().into_owned())
    }
}

/// Reads a whole number within `range`.
pub(super) fn number<T: TryFrom<i64>>(value: &Value<'_>, range: &RangeInclusive<i64>) -> Read<T> {
    let DeValue::Integer(number) = value.get_ref() else { return Err(wrong_type(value, "a number")) };
    let read = i64::from_str_radix(number.as_str(), number.radix()).ok().filter(|number| range.contains(number));
    read.and_then(|number| T::try_from(number).ok()).ok_or_else(|| {
        let label = format!("{} to {}", range.start(), range.end());
        Problem::new(Code::BadNumber, format!("{number} is out of range"), value.span(), &label)
            .help(format!("write a whole number from {label}"))
    })
}

/// Whether programs of Kubernetes read `text` as a time, such as `90s` or `1h30m`.
pub(super) fn is_duration(text: &str) -> bool {
    seconds(text).is_some()
}

/// Returns the number of seconds that programs of Kubernetes read in a time such as `90s` or `1h30m`
/// ([format](https://pkg.go.dev/time#ParseDuration)). Returns `None` if the text is not a time.
pub(super) fn seconds(text: &str) -> Option<f64> {
    let (sign, mut rest) = text.strip_prefix('-').map_or((1.0, text), |rest| (-1.0, rest));
    if rest == "0" {
        return Some(0.0);
    }
    let mut sum = None;
    while !rest.is_empty() {
        let after_number = rest.trim_start_matches(|c: char| c.is_ascii_digit() || c == '.');
        let number: f64 = rest[..rest.len() - after_number.len()].parse().ok()?;
        rest = after_number.trim_start_matches(|c: char| c.is_ascii_lowercase());
        let unit_s = match &after_number[..after_number.len() - rest.len()] {
            "ns" => 1e-9,
            "us" => 1e-6,
            "ms" => 1e-3,
            "s" => 1.0,
            "m" => 60.0,
            "h" => 3600.0,
            _ => return None,
        };
        sum = Some(sum.unwrap_or(0.0) + number * unit_s);
    }
    sum.map(|sum: f64| sign * sum)
}

/// Reads `true` or `false`.
pub(super) fn switch(value: &Value<'_>) -> Read<bool> {
    let DeValue::Boolean(on) = value.get_ref() else { return Err(wrong_type(value, "true or false")) };
    Ok(*on)
}

/// Reads a TCP port.
pub(super) fn port(value: &Value<'_>) -> Read<u16> {
    number(value, &(1..=65_535))
}

/// Reads a list of any length. `items` is the name of its items in messages.
fn list<'v, 't>(value: &'v Value<'t>, items: &str) -> Read<&'v [Value<'t>]> {
    let DeValue::Array(list) = value.get_ref() else { return Err(wrong_type(value, &format!("a list of {items}"))) };
    Ok(list)
}

/// Reads a list with at most `most` items. `items` is their name in messages. If there are more, the problem has the
/// code `code`, and `help` tells the user which items to keep.
pub(super) fn short_list<'v, 't>(
    value: &'v Value<'t>,
    items: &str,
    most: usize,
    code: Code,
    help: &str,
) -> Read<&'v [Value<'t>]> {
    let list = list(value, items)?;
    if list.len() > most {
        let message = format!("too many {items}: {}, at most {most}", list.len());
        return Err(Problem::new(code, message, value.span(), "too many").help(help));
    }
    Ok(list)
}

/// The largest number of ports of an entrance. A script tests all these ports one after the other, every second.
pub(super) const MOST_PORTS: usize = 8;

/// Reads a list of TCP ports.
pub(super) fn ports(value: &Value<'_>) -> Read<BTreeSet<u16>> {
    let help = "a few ports are enough to tell whether applications answer";
    short_list(value, "ports", MOST_PORTS, Code::BadNumber, help)?.iter().map(port).collect()
}

/// Reads a list of texts, each with its place.
pub(super) fn texts(value: &Value<'_>) -> Read<Vec<Spanned<String>>> {
    read_each(list(value, "texts")?, text)
}

/// Reads each value of a list with `read`, and keeps the value's place.
fn read_each<'t, T>(list: &[Value<'t>], read: impl Fn(&Value<'t>) -> Read<T>) -> Read<Vec<Spanned<T>>> {
    list.iter().map(|value| Ok(Spanned::new(value.span(), read(value)?))).collect()
}

/// Reads one of `words`. `later` returns what a word is for that only a later version of FMP will support.
pub(super) fn choice(
    value: &Value<'_>,
    words: &'static [Word],
    later: impl Fn(&str) -> Option<&'static str>,
) -> Read<&'static str> {
    let written = text(value)?;
    let known = || words.iter().map(|known| known.word);
    if let Some(word) = known().find(|known| *known == written) {
        return Ok(word);
    }
    if let Some(purpose) = later(&written) {
        return Err(reserved(&written, purpose, value.span()));
    }
    // Other installers have other names for the roles.
    let meant = match written.as_str() {
        "master" | "control-plane" | "controlplane" | "controller" => "main",
        "node" | "worker" => "work",
        other => other,
    };
    let label = suggest::label(closest(meant, known()));
    let problem = Problem::new(Code::BadChoice, format!("unknown word `{written}`"), value.span(), &label);
    Err(problem.help(format!("write one of: {}", known().collect::<Vec<_>>().join(", "))))
}

/// Reads a version of Kubernetes. All three numbers are required.
pub(super) fn version(value: &Value<'_>) -> Read<KubeVersion> {
    let bad = |error| {
        Problem::new(Code::BadVersion, format!("{error}"), value.span(), "not a complete version")
            .help("write all three numbers, such as `1.29.15`: FMP installs exactly that release")
    };
    text(value)?.parse().map_err(bad)
}

/// Reads an IPv4 address that a machine can have.
pub(super) fn address(value: &Value<'_>) -> Read<Ipv4Addr> {
    let text = text(value)?;
    if text.parse::<std::net::Ipv6Addr>().is_ok() {
        return Err(ipv6(value));
    }
    let bad = |message: String| {
        Problem::new(Code::BadAddress, message, value.span(), "not the address of a machine")
            .help("write the IPv4 address at which other machines reach it, such as `192.0.2.21`")
    };
    let address: Ipv4Addr = text.parse().map_err(|_| bad(format!("`{text}` is not an IPv4 address")))?;
    if is_unusable(address) { Err(bad(format!("no machine can have the address {address}"))) } else { Ok(address) }
}

/// Whether no machine in a network can have this address.
pub(super) const fn is_unusable(address: Ipv4Addr) -> bool {
    address.is_unspecified()
        || address.is_loopback()
        || address.is_link_local()
        || address.is_multicast()
        || address.octets()[0] >= 240
}

/// The largest number of DNS servers to which `CoreDNS` forwards questions
/// ([documentation](https://coredns.io/plugins/forward/)).
pub(super) const MOST_SERVERS: usize = 15;

/// Reads a list of addresses of DNS servers.
pub(super) fn servers(value: &Value<'_>) -> Read<Vec<Ipv4Addr>> {
    let list = short_list(value, "servers", MOST_SERVERS, Code::BadAddress, "write the nearest ones")?;
    let help = "write an address that pods can reach: not 127.0.0.1, but the server that the node's resolver asks";
    list.iter().map(|server| address(server).map_err(|problem| problem.help(help))).collect()
}

/// Reads a range of IPv4 addresses in CIDR notation, without host bits.
pub(super) fn range(value: &Value<'_>) -> Read<Cidr> {
    let text = text(value)?;
    let problem = |error: &BadCidr| {
        Problem::new(Code::BadRange, format!("`{text}` is not a range: {error}"), value.span(), "not a range")
    };
    text.parse().map_err(|error| match error {
        BadCidr::Ipv6 => ipv6(value),
        BadCidr::HostBits(range) => problem(&error).help(format!("write `{range}`")),
        BadCidr::Form => problem(&error).help("write the first address, `/` and the length of the prefix"),
    })
}

/// The form of a DNS label, as a help text.
pub(super) const DNS_LABEL: &str = "write at most 63 of a-z, 0-9 and `-`, with a letter or digit at both ends";

/// Reads the name of a cluster, which is a DNS label.
pub(super) fn label_name(value: &Value<'_>) -> Read<String> {
    let name = text(value)?.parse::<NodeName>();
    name.map(|name| name.as_str().to_owned()).map_err(|error| {
        Problem::new(Code::BadName, error.to_string(), value.span(), "not a DNS label").help(DNS_LABEL)
    })
}

/// Reads a DNS name: labels joined by dots, at most 253 characters.
pub(super) fn domain(value: &Value<'_>) -> Read<String> {
    let name = text(value)?;
    if is_domain(&name) {
        return Ok(name);
    }
    let help = "write DNS labels of a-z, 0-9 and `-`, joined by dots, such as `cluster.local`";
    Err(Problem::new(Code::BadName, format!("`{name}` is not a DNS name"), value.span(), "").help(help))
}

/// Reads a host name or an IPv4 address, without a port.
pub(super) fn host(value: &Value<'_>) -> Read<String> {
    let name = text(value)?;
    if name.parse::<std::net::Ipv6Addr>().is_ok() {
        return Err(ipv6(value));
    }
    let help = "write a host name or an IPv4 address, without a port";
    let bad = || Problem::new(Code::BadName, format!("`{name}` is not a host"), value.span(), "").help(help);
    if is_domain(&name.to_ascii_lowercase()) { Ok(name) } else { Err(bad()) }
}

/// Reads a host with or without a port, such as `registry.example.org:5000`.
pub(super) fn endpoint(value: &Value<'_>) -> Read<String> {
    let written = text(value)?;
    let good = is_server(&written);
    let help = "write a host name in lower case or an IPv4 address, and `:` and the port unless it is 443";
    let message = format!("`{written}` is not the address of a registry");
    if good { Ok(written) } else { Err(Problem::new(Code::BadName, message, value.span(), "").help(help)) }
}

/// Reads a text that consists only of certificates as PEM.
pub(super) fn certificates(value: &Value<'_>) -> Read<String> {
    let DeValue::String(text) = value.get_ref() else { return Err(wrong_type(value, "a text")) };
    if text.contains("PRIVATE KEY") {
        return Err(inline_secret(value));
    }
    let (begin, end) = ("-----BEGIN CERTIFICATE-----", "-----END CERTIFICATE-----");
    let of_base64 =
        |line: &str| !line.is_empty() && line.bytes().all(|c| c.is_ascii_alphanumeric() || b"+/=".contains(&c));
    let mut inside = false;
    let mut count = 0;
    let good = text.trim().lines().all(|line| match (line.trim_end(), inside) {
        (line, false) if line == begin => {
            inside = true;
            true
        }
        (line, true) if line == end => {
            (inside, count) = (false, count + 1);
            true
        }
        (line, true) => of_base64(line),
        (_, false) => false,
    });
    if good && !inside && count > 0 {
        return Ok(text.trim().lines().fold(String::new(), |all, line| all + line.trim_end() + "\n"));
    }
    let help = "write the authority's certificate as PEM between two lines of \"\"\", from -----BEGIN to -----END";
    Err(Problem::new(Code::BadText, "this is not a certificate as PEM", value.span(), "").help(help))
}

/// Reads a user's name. Its characters have no special meaning in a shell, and `ssh` can't take the name for an option.
pub(super) fn user(value: &Value<'_>) -> Read<String> {
    let name = text(value)?;
    let plain = |c: char| c.is_ascii_alphanumeric() || "._-@\\".contains(c);
    let help = "write letters, digits, `.`, `_`, `-`, `@` and `\\`, without `-` at the beginning";
    let bad = || Problem::new(Code::BadName, format!("`{name}` is not a user's name"), value.span(), "").help(help);
    if !name.starts_with('-') && name.chars().all(plain) { Ok(name) } else { Err(bad()) }
}

/// Reads jump hosts: `[USER@]HOST[:PORT]`, with commas between them.
pub(super) fn jump_hosts(value: &Value<'_>) -> Read<String> {
    let hosts = text(value)?.split(',').map(str::trim).collect::<Vec<_>>().join(",");
    let is_host = |jump: &str| {
        let place = jump.rsplit_once('@').map_or(jump, |(_, place)| place);
        let (host, port) = place.split_once(':').map_or((place, None), |(host, port)| (host, Some(port)));
        !jump.starts_with(['-', '@'])
            && !jump.contains(char::is_whitespace)
            && is_domain(&host.to_ascii_lowercase())
            && port.is_none_or(|port| port.parse::<u16>().is_ok_and(|port| port > 0))
    };
    let help = "write `HOST`, `USER@HOST` or `USER@HOST:PORT`, and commas between several";
    let bad = || Problem::new(Code::BadName, format!("`{hosts}` is not a jump host"), value.span(), "").help(help);
    if hosts.split(',').all(is_host) { Ok(hosts) } else { Err(bad()) }
}

/// Reads a host key, and returns its type, a space, and its base64.
pub(super) fn host_key(value: &Value<'_>) -> Read<String> {
    let help = "write one line of `ssh-keyscan HOST`, after you have compared it on the host: `ssh-ed25519 AAAA…`";
    let bad = || Problem::new(Code::BadText, "this is not a host key", value.span(), "not type and key").help(help);
    host_key_in(&text(value)?).ok_or_else(bad)
}

/// Finds the key in a line of `ssh-keyscan`, which begins with the host, or of a `.pub` file, which ends with a comment.
fn host_key_in(line: &str) -> Option<String> {
    let is_base64 = |word: &str| word.bytes().all(|c| c.is_ascii_alphanumeric() || b"+/=".contains(&c));
    let is_key =
        |pair: &&[&str]| (pair[0].starts_with("ssh-") || pair[0].starts_with("ecdsa-sha2-")) && is_base64(pair[1]);
    let words: Vec<&str> = line.split_whitespace().collect();
    // A line of `known_hosts` that begins with `@` revokes a key or names an authority.
    let is_plain_line = line.trim().lines().count() == 1 && !words[0].starts_with(['@', '#']);
    words.windows(2).take(2).find(is_key).filter(|_| is_plain_line).map(|pair| pair.join(" "))
}

/// The directory in which udev keeps stable names for disks.
const STABLE_DISK_DIRECTORY: &str = "/dev/disk/by-id/";

/// Reads the name of a whole disk. The name must stay the same at each boot.
pub(super) fn disk(value: &Value<'_>) -> Read<String> {
    let path = text(value)?;
    let bad = |why: &str| {
        let problem = Problem::new(Code::BadDisk, format!("`{path}` {why}"), value.span(), "not a disk's stable name");
        Err(problem.help(
            "write the name of a whole disk from `ls -l /dev/disk/by-id` on the host, such as `wwn-0x5000c500a1b2c3d4`; a \
             virtual disk without such a name needs a serial number, or `disk.EnableUUID = TRUE` on VMware",
        ))
    };
    let Some(name) = path.strip_prefix(STABLE_DISK_DIRECTORY) else {
        return bad("can be another disk after a boot: only names under /dev/disk/by-id are stable");
    };
    let part = name.rsplit_once("-part").is_some_and(|(_, number)| number.bytes().all(|c| c.is_ascii_digit()));
    let zero =
        name.strip_prefix("wwn-0x").or(name.strip_prefix("nvme-eui.")).is_some_and(|id| id.bytes().all(|c| c == b'0'));
    let plain = |c: u8| c.is_ascii_alphanumeric() || b"-_.:+=@".contains(&c);
    if name.is_empty() || name.starts_with('.') || !name.bytes().all(plain) {
        bad("is not the name of a disk")
    } else if part {
        bad("is a partition")
    } else if ["dm-", "md-", "lvm-"].iter().any(|layer| name.starts_with(layer)) {
        bad("is a layer on top of other disks")
    } else if zero {
        bad("is the name of every disk without an id of its own")
    } else {
        Ok(path)
    }
}

/// Reads a list with at least one disk.
pub(super) fn disks(value: &Value<'_>) -> Read<Vec<Spanned<String>>> {
    let disks = read_each(list(value, "disks")?, disk)?;
    if disks.is_empty() { Err(empty_list(value, Code::BadDisk)) } else { Ok(disks) }
}

pub(super) fn empty_list(value: &Value<'_>, code: Code) -> Problem {
    Problem::new(code, "this list is empty", value.span(), "empty").help("add a value, or remove the key")
}

/// Reads the name of a volume group or of a logical volume. LVM allows more characters, but reserves some words
/// ([names](https://man7.org/linux/man-pages/man8/lvm.8.html)). A volume group is also a directory under /dev, so names
/// that exist there are refused, too.
pub(super) fn volume_name(value: &Value<'_>) -> Read<String> {
    const RESERVED_NAMES: [&str; 12] =
        ["block", "bus", "char", "cpu", "disk", "dri", "fd", "input", "mapper", "net", "pts", "shm"];
    let name = text(value)?;
    let plain = |c: u8| c.is_ascii_lowercase() || c.is_ascii_digit() || c == b'-';
    let bad = |why: &str| {
        let help = "write at most 32 of a-z, 0-9 and `-`, with a letter first, such as `fmp`";
        Err(Problem::new(Code::BadName, format!("`{name}` {why}"), value.span(), "not a name for LVM").help(help))
    };
    if name.len() > 32 || !name.bytes().all(plain) || !name.starts_with(|c: char| c.is_ascii_lowercase()) {
        bad("is not the name of a volume")
    } else if ["snapshot", "pvmove"].iter().any(|word| name.starts_with(word))
        || RESERVED_NAMES.contains(&name.as_str())
    {
        bad("is reserved by LVM or under /dev")
    } else {
        Ok(name)
    }
}

/// Reads a directory that can be a mount point for data. It must not overlap a directory of the operating system.
pub(super) fn directory(value: &Value<'_>) -> Read<String> {
    let path = text(value)?;
    let bad = |why: String| {
        let problem = Problem::new(Code::BadMount, format!("`{path}` {why}"), value.span(), "not a directory for data");
        Err(problem.help("write the directory where a program keeps its data, such as `/var/lib/containerd`"))
    };
    let parts = path.strip_prefix('/').map(|rest| rest.split('/').collect::<Vec<_>>()).unwrap_or_default();
    let plain = |part: &&str| {
        let inner = part.bytes().all(|c| c.is_ascii_alphanumeric() || b"-_.".contains(&c));
        inner && !matches!(*part, "" | "." | "..")
    };
    if parts.is_empty() || !parts.iter().all(plain) {
        return bad("is not an absolute path of letters, digits, `-`, `_` and `.`".to_owned());
    }
    match paths::NOT_MOUNTED.iter().find(|system_directory| paths::overlap(&path, system_directory)) {
        Some(system_directory) => bad(format!("overlaps {system_directory}, which the system needs")),
        None => Ok(path),
    }
}

/// Reads a list of directories that can be mount points. None may be inside another.
pub(super) fn directories(value: &Value<'_>) -> Read<Vec<String>> {
    let mut all: Vec<String> = Vec::new();
    for value in list(value, "directories")? {
        let path = directory(value)?;
        if let Some(other) = all.iter().find(|other| paths::overlap(&path, other)) {
            let problem = Problem::new(Code::BadMount, format!("`{path}` and `{other}` overlap"), value.span(), "");
            return Err(problem.help("keep the outer one"));
        }
        all.push(path);
    }
    if all.is_empty() { Err(empty_list(value, Code::BadMount)) } else { Ok(all) }
}

/// Reads the place of a secret: `file:PATH` or `env:NAME`. The secret itself is never accepted.
pub(super) fn secret_reference(value: &Value<'_>) -> Read<String> {
    let text = text(value)?;
    let named = ["file:", "env:"].iter().filter_map(|prefix| text.strip_prefix(prefix)).any(|rest| !rest.is_empty());
    // Any other text may be the secret itself, so messages don't show it.
    if named { Ok(text) } else { Err(inline_secret(value)) }
}

/// Reads the place of a file that is no secret: `file:PATH`.
pub(super) fn file_reference(value: &Value<'_>) -> Read<String> {
    let text = text(value)?;
    if text.strip_prefix("file:").is_some_and(|path| !path.is_empty()) {
        return Ok(text);
    }
    let help = "write `file:` and the path on this computer, relative to this file";
    Err(Problem::new(Code::BadText, "this is not the place of a file", value.span(), "not `file:PATH`").help(help))
}

/// Reads a SHA-256 digest as `sha256sum` or `openssl` prints it, with or without `sha256:`.
pub(super) fn sha256(value: &Value<'_>) -> Read<Digest> {
    let text = text(value)?.to_ascii_lowercase();
    let digits = ["sha256:", "sha256 fingerprint="].iter().find_map(|start| text.strip_prefix(start)).unwrap_or(&text);
    Digest::from_hex(&digits.replace(':', "")).map_err(|_| {
        Problem::new(Code::BadText, "this is not a SHA-256 digest", value.span(), "")
            .help("write its 64 hexadecimal digits")
    })
}

/// Reads the URL of a server to which FMP sends a secret. Returns the URL without its path, and the path without `/` at its end.
pub(super) fn https_url(value: &Value<'_>) -> Read<(String, String)> {
    let url = text(value)?;
    if url.contains(['@', '?']) {
        let problem =
            Problem::new(Code::InlineSecret, "this URL must have no user and no query", value.span(), "not shown");
        return Err(problem.help("write only the host, its port and the path").conceal(value.span()));
    }
    let rest = url.strip_prefix("https://").unwrap_or_default();
    let (server, path) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
    let server = server.to_ascii_lowercase();
    if is_server(&server) && path.chars().all(|c| c.is_ascii_graphic() && c != '#') {
        return Ok((format!("https://{server}"), path.trim_end_matches('/').to_owned()));
    }
    let help = "write `https://`, a host name or an IPv4 address, and the port unless it is 443";
    Err(Problem::new(Code::BadText, format!("`{url}` is not an HTTPS URL"), value.span(), "").help(help))
}

/// Whether `text` is a host in lower case, with or without a port.
fn is_server(text: &str) -> bool {
    let (name, port) = text.split_once(':').map_or((text, None), |(name, port)| (name, Some(port)));
    is_domain(name) && port.is_none_or(|port| port.parse::<u16>().is_ok_and(|port| port > 0))
}

fn inline_secret(value: &Value<'_>) -> Problem {
    Problem::new(Code::InlineSecret, "a secret must not be in this file", value.span(), "not shown")
        .help("write where it is: `file:PATH` or `env:NAME`")
        .conceal(value.span())
}

fn ipv6(value: &Value<'_>) -> Problem {
    Problem::new(Code::Ipv6, "IPv6 is not supported yet", value.span(), "IPv6").help("write an IPv4 address")
}

/// Whether `name` is a DNS subdomain
/// ([RFC 1123](https://kubernetes.io/docs/concepts/overview/working-with-objects/names/#dns-subdomain-names)).
pub(super) fn is_domain(name: &str) -> bool {
    name.len() <= 253 && name.split('.').all(|label| label.parse::<NodeName>().is_ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_host_key_is_found_in_lines_of_ssh_keyscan_and_of_pub_files() {
        let key = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAA";
        for line in
            [key.to_owned(), format!("192.0.2.1 {key}"), format!("ssh-gate {key}"), format!("{key} root@main-1\n")]
        {
            assert_eq!(host_key_in(&line).as_deref(), Some(key), "{line}");
        }
        for line in [String::new(), "ssh-ed25519".to_owned(), format!("@revoked {key}"), format!("{key}\n{key}")] {
            assert_eq!(host_key_in(&line), None, "{line}");
        }
    }
}
