//! Names and reads the ledger of a host. The ledger has one small file for each resource that FMP has created on the host. FMP
//! writes this file before it creates the resource.
//!
//! The file's name is the escaped key of the resource. Each line of the file has a word and its value. The first lines are
//! `kind`, `cluster` and `previous`. The other lines name the parts of the resource: `file PATH` is observed by its digest,
//! `program PATH` by a cached digest, `secret PATH` only as present or absent, and `unit NAME` is a unit.

use std::fmt::Write as _;

use fmp_core::observed::LedgerEntry;

/// The folder of the ledger on a host.
pub(crate) const DIRECTORY: &str = "/var/lib/fmp/ledger";

/// The cluster id in entries that were written before the host had a cluster id.
const NO_CLUSTER: &str = "-";

/// Returns the name of the ledger's file for the resource with this key.
pub(crate) fn file_name(key: &str) -> String {
    let mut name = String::with_capacity(key.len());
    for c in key.chars() {
        // In a file's name, `/` would end the name, `:` ends the name in the probe's output, a leading `.` would hide the file,
        // and `%` marks an escaped character.
        if matches!(c, '/' | ':' | '%') || c.is_ascii_control() || (c == '.' && name.is_empty()) {
            // Writing to a String can't fail.
            let _ = write!(name, "%{:02X}", u32::from(c));
        } else {
            name.push(c);
        }
    }
    name
}

/// Returns the key of the resource for the name of a ledger's file, or `None` if FMP would not write this name.
pub(crate) fn key(file_name: &str) -> Option<String> {
    let mut parts = file_name.split('%');
    let mut key = parts.next()?.to_owned();
    for part in parts {
        let code = u8::from_str_radix(part.get(..2)?, 16).ok()?;
        key.push(char::from(code));
        key.push_str(part.get(2..)?);
    }
    Some(key)
}

/// Reads an entry of the ledger from the lines of its file. A power failure or a full disk may have truncated the file. Then the
/// change had not begun, and perhaps only the resource's key is known.
pub(crate) fn read(lines: &[&str], cluster_id: &str) -> LedgerEntry {
    let value_in = |lines: &[&str], word: &str| {
        let found = lines.iter().filter_map(|line| line.split_once(' ')).find(|(key, _)| *key == word);
        found.map(|(_, value)| value.to_owned())
    };
    let value = |word: &str| value_in(lines, word);
    // A truncated id would look like the id of another cluster. Only the last line can be truncated, so it is ignored here.
    let whole = lines.split_last().map_or(lines, |(_, before)| before);
    let cluster = value_in(whole, "cluster").filter(|id| id != NO_CLUSTER);
    LedgerEntry {
        kind: value("kind").unwrap_or_default(),
        cluster_id: cluster.unwrap_or_else(|| cluster_id.to_owned()),
        previous: value("previous").unwrap_or_default(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_can_be_read_back_from_its_file_name() {
        for key in ["file/etc/x.conf", "image/registry.k8s.io/pause:3.9", "unit/etcd.service", "a%2Fb", ".hidden"] {
            let name = file_name(key);
            assert!(!name.contains(['/', ':']) && !name.starts_with('.'), "{name}");
            assert_eq!(super::key(&name).as_deref(), Some(key));
        }
    }

    #[test]
    fn an_entry_without_a_cluster_belongs_to_its_host() {
        let entry = read(&["kind file", "cluster -", "previous absent", "file /etc/x"], "c1");
        let expected = ("file", "c1", "absent");
        assert_eq!((entry.kind.as_str(), entry.cluster_id.as_str(), entry.previous.as_str()), expected);
    }
}
