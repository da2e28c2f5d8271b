//! Reads `known_hosts` files as OpenSSH does
//! ([format](https://man.openbsd.org/sshd.8#SSH_KNOWN_HOSTS_FILE_FORMAT)).
//!
//! Lines that can't be read are skipped, as OpenSSH skips them: many files have comments in old encodings, or keys of kinds that
//! are no longer in use.

use base64::{Engine as _, prelude::BASE64_STANDARD};
use ring::hmac;
use russh::keys::PublicKey;

/// What `known_hosts` files contain about one host.
#[derive(Debug, Default)]
pub(super) struct KnownKeys {
    /// The host's keys.
    pub(super) keys: Vec<PublicKey>,
    /// The authorities that may sign certificates of the host.
    pub(super) authorities: Vec<PublicKey>,
    /// The revoked keys, whatever host their lines name. No server should present one of these keys.
    pub(super) revoked: Vec<PublicKey>,
    /// Whether the files name the host only without its port. Then the keys may be those of another server at the same address.
    pub(super) is_port_unknown: bool,
}

/// A name under which `known_hosts` can have a host: in lower case, and in the form `[HOST]:PORT` if the port is not 22.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum KeyName {
    /// The name that OpenSSH looks up. Patterns apply to it.
    OpenSsh(String),
    /// The host without its port, although the port is not 22. OpenSSH looks it up after the name with the port.
    WithoutPort(String),
    /// The name in `cluster.toml`, if `~/.ssh/config` replaces it by another one. Only lines without patterns match it, because a
    /// pattern may exclude the other name.
    Exact(String),
}

impl KnownKeys {
    /// Adds the keys of the host `name` in the file with the content `bytes`.
    pub(super) fn add(&mut self, bytes: &[u8], name: &KeyName) {
        self.is_port_unknown = matches!(name, KeyName::WithoutPort(_));
        for line in bytes.split(|byte| *byte == b'\n') {
            let line = String::from_utf8_lossy(line);
            let mut words = line.split_ascii_whitespace().peekable();
            let marker = words.next_if(|word| word.starts_with('@'));
            let (Some(patterns), Some(kind), Some(key)) = (words.next(), words.next(), words.next()) else { continue };
            if patterns.starts_with('#') {
                continue;
            }
            let list = match marker {
                None => &mut self.keys,
                Some("@cert-authority") => &mut self.authorities,
                Some("@revoked") => &mut self.revoked,
                Some(_) => continue,
            };
            if (marker == Some("@revoked") || names_host(patterns, name))
                && let Ok(key) = PublicKey::from_openssh(&format!("{kind} {key}"))
            {
                list.push(key);
            }
        }
    }

    /// Whether the files name no key and no authority for the host.
    pub(super) fn is_unknown(&self) -> bool {
        self.keys.is_empty() && self.authorities.is_empty()
    }
}

/// Whether the first field of a line names the host: a hashed name, or a list of patterns. A pattern after `!` excludes hosts.
fn names_host(patterns: &str, name: &KeyName) -> bool {
    let name = match name {
        KeyName::Exact(_) if patterns.contains(['*', '?', '!']) => return false,
        KeyName::OpenSsh(name) | KeyName::WithoutPort(name) | KeyName::Exact(name) => name,
    };
    if let Some(hashed) = patterns.strip_prefix("|1|") {
        return hashed.split_once('|').is_some_and(|(salt, hash)| is_hash_of(name, salt, hash));
    }
    let any = |excluding: bool| {
        let patterns =
            patterns.split(',').map(|each| each.strip_prefix('!').map_or((false, each), |each| (true, each)));
        patterns
            .filter(|(excludes, _)| *excludes == excluding)
            .any(|(_, pattern)| matches(&pattern.to_lowercase(), name))
    };
    !any(true) && any(false)
}

fn is_hash_of(name: &str, salt: &str, hash: &str) -> bool {
    let (Ok(salt), Ok(hash)) = (BASE64_STANDARD.decode(salt), BASE64_STANDARD.decode(hash)) else { return false };
    let key = hmac::Key::new(hmac::HMAC_SHA1_FOR_LEGACY_USE_ONLY, &salt);
    hmac::verify(&key, name.as_bytes(), &hash).is_ok()
}

/// Whether `text` matches `pattern`, in which `*` stands for any text and `?` for one character.
pub(super) fn matches(pattern: &str, text: &str) -> bool {
    let (pattern, text): (Vec<char>, Vec<char>) = (pattern.chars().collect(), text.chars().collect());
    let (mut at, mut from) = (0, 0);
    // The position after the last `*`, and where the text begins that follows this star.
    let mut star = None;
    while from < text.len() {
        match pattern.get(at) {
            Some('*') => {
                at += 1;
                star = Some((at, from));
            }
            Some(character) if *character == '?' || *character == text[from] => {
                at += 1;
                from += 1;
            }
            _ => {
                let Some((after_star, begin)) = star else { return false };
                star = Some((after_star, begin + 1));
                (at, from) = (after_star, begin + 1);
            }
        }
    }
    pattern[at..].iter().all(|character| *character == '*')
}

#[cfg(test)]
mod tests {
    use super::*;

    const KEY: &str = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJdD7y3aLq454yWBdwLWbieU1ebz9/cu7/QEXn9OIeZJ";

    /// Returns the numbers of keys, authorities and revoked keys that `line` has for the host `name`.
    fn found(line: &[u8], name: &str) -> [usize; 3] {
        let mut known = KnownKeys::default();
        known.add(line, &KeyName::OpenSsh(name.to_owned()));
        [known.keys.len(), known.authorities.len(), known.revoked.len()]
    }

    #[test]
    fn every_form_of_a_line_is_read() {
        // `ssh-keygen -H` wrote the hashed name.
        let hashed = "|1|syjDJqxgrfXfR2f4cIXWlTapKYU=|EJJWx6sgFsEUlS/oUkP+y2AwxF0=";
        for (patterns, is_named) in [
            ("work-1", true),
            ("work-2,work-1", true),
            ("WORK-1", true),
            ("work-*", true),
            ("w?rk-1", true),
            ("*,!work-1", false),
            ("!work-2,work-*", true),
            ("!work-2", false),
            ("work-1.example.org", false),
            ("[work-1]:22", false),
            (hashed, false),
        ] {
            let line = format!("{patterns} {KEY} a comment\n");
            assert_eq!(found(line.as_bytes(), "work-1"), [usize::from(is_named), 0, 0], "{patterns}");
        }
        assert_eq!(found(format!("{hashed} {KEY}").as_bytes(), "example.com"), [1, 0, 0]);
        assert_eq!(found(format!("[work-1]:2222 {KEY}").as_bytes(), "[work-1]:2222"), [1, 0, 0]);
        assert_eq!(found(format!("@cert-authority *.lab {KEY}").as_bytes(), "work-1.lab"), [0, 1, 0]);
        assert_eq!(found(format!("@revoked work-2 {KEY}").as_bytes(), "work-1"), [0, 0, 1]);
    }

    #[test]
    fn patterns_do_not_name_the_host_of_cluster_toml() {
        let found = |patterns: &str| {
            let mut known = KnownKeys::default();
            known.add(format!("{patterns} {KEY}").as_bytes(), &KeyName::Exact("work-1".to_owned()));
            !known.is_unknown()
        };
        assert!(found("other,Work-1") && !found("work-*") && !found("*,!192.0.2.1"));
    }

    #[test]
    fn spaces_comments_and_unreadable_lines_do_no_harm() {
        let key = KEY.replace(' ', "\t");
        let mut text =
            format!("# work-1 {KEY}\n#work-1 {KEY}\n\nwork-1 nonsense\nwork-1 ssh-ed25519 AAAA\n  work-1\t{key}\r\n");
        text.push_str("work-1 1024 35 1234 of protocol 1\n");
        assert_eq!(found(text.as_bytes(), "work-1"), [1, 0, 0]);
        let latin_1 = [format!("work-1 {KEY} B").as_bytes(), b"\xfcro\n", format!("work-1 {KEY}").as_bytes()].concat();
        assert_eq!(found(&latin_1, "work-1"), [2, 0, 0]);
    }
}
