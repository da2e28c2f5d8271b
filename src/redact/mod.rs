//! Removes secrets from any text. Finds them by their form, or by a word before them such as `password`.
//!
//! FMP itself writes no secrets, but files edited by hand and messages of other programs may contain some. In doubt a word is
//! removed: losing a harmless word is better than sending a secret.

mod objects;

/// The text that replaces each secret.
const REMOVED: &str = "[removed]";

/// The ends of names whose value is a secret: `token: …`, `--password=…`, `"client-key-data": "…"`.
const SECRET_NAMES: [&str; 29] = [
    "token",
    "password",
    "passwd",
    "passphrase",
    "secret",
    "auth",
    "key-data",
    "key_data",
    "keydata",
    "private-key",
    "api-key",
    "api_key",
    "apikey",
    "access-key",
    "access_key",
    "from-literal",
    "from_literal",
    "secretkey",
    "secret_key",
    "secret-key",
    "private_key",
    "privatekey",
    "encryption_key",
    "encryption-key",
    "pass",
    "psk",
    "pwd",
    "pw",
    "credential",
];

/// Options of curl before a value such as `user:word`.
const USER_OPTIONS: [&str; 4] = ["-u", "-U", "--user", "--proxy-user"];

/// Values after a name such as `token` that are not secret.
const HARMLESS_VALUES: [&str; 3] = ["true", "false", "null"];

/// The words before the credentials in an HTTP header.
const AUTH_SCHEMES: [&str; 2] = ["bearer", "basic"];

/// The base64 of `-----BEGIN`.
const ENCODED_PEM: &str = "LS0tLS1CRUdJTi";

/// Base64 of at least this length counts as a key, or a line of one. Digests are hexadecimal, and are kept.
const KEY_LENGTH: usize = 40;

/// The parts of the lines before and after a private key in a PEM file.
const PEM_KEY: (&str, &str, &str) = ("-----BEGIN ", "-----END ", "PRIVATE KEY-----");

/// The text with every secret replaced by `[removed]`.
pub(crate) fn redact(text: &str) -> String {
    let text = without_users(&without_keys(&objects::without_values(text)));
    let mut out = String::with_capacity(text.len());
    let mut rest = text.as_str();
    // Whether the last word was a line of base64 that was removed, so that a short word in the next line belongs to it.
    let mut in_base64 = false;
    while let Some(first) = rest.chars().next() {
        let length = rest.find(|c| !is_part_of_word(c)).unwrap_or(rest.len());
        if length == 0 {
            let (separator, after) = rest.split_at(separator_length(rest, first));
            in_base64 &= separator.trim_end_matches('n').chars().all(|c| c.is_whitespace() || c == '\\');
            out.push_str(separator);
            rest = after;
            continue;
        }
        let (word, after) = rest.split_at(length);
        let before = &text[..text.len() - after.len()];
        rest = after;
        let is_key = is_base64(word) && (in_base64 || (word.len() >= KEY_LENGTH && is_mixed(word)));
        in_base64 = is_key || word.contains(ENCODED_PEM);
        if is_key || is_secret(word) {
            out.push_str(REMOVED);
            continue;
        }
        out.push_str(word);
        if let Some((between, after)) = value_of_name(word, rest)
            .or_else(|| value_in_list(word, rest))
            .or_else(|| value_in_block(word, before, rest))
            .or_else(|| value_of_user_option(word, before, rest))
        {
            out.push_str(between);
            out.push_str(REMOVED);
            rest = after;
        }
    }
    out
}

/// The length of the separator at the start of the text: one character, or an escape sequence with all its backslashes. In a
/// text within JSON the `n` of `\n` does not belong to the next word.
fn separator_length(text: &str, first: char) -> usize {
    if first != '\\' {
        return first.len_utf8();
    }
    let plain = text.trim_start_matches('\\');
    text.len() - plain.len() + plain.chars().next().map_or(0, char::len_utf8)
}

fn is_part_of_word(c: char) -> bool {
    c.is_ascii_alphanumeric() || "+/_.-".contains(c)
}

/// Whether a word is a private key in base64, a signed token (JWT) or a bootstrap token.
fn is_secret(word: &str) -> bool {
    let is_signed = word.find("eyJ").is_some_and(|at| word.len() - at >= 32 && word[at..].contains('.'));
    word.contains(ENCODED_PEM) || is_signed || word.split(['/', '+', '-', '_']).any(is_bootstrap_token)
}

/// Whether a word is a bootstrap token, `abcdef.0123456789abcdef`, perhaps followed by a full stop.
fn is_bootstrap_token(word: &str) -> bool {
    let plain = |part: &str| part.bytes().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit());
    let parts = word.trim_matches('.').split_once('.');
    parts.is_some_and(|(id, rest)| (id.len(), rest.len()) == (6, 16) && plain(id) && plain(rest))
}

fn is_base64(word: &str) -> bool {
    word.chars().all(|c| c.is_ascii_alphanumeric() || "+/".contains(c))
}

/// Whether a word has upper-case and lower-case letters and digits, as random base64 does. Names and digests do not.
fn is_mixed(word: &str) -> bool {
    let has = |kind: fn(&u8) -> bool| word.as_bytes().iter().any(kind);
    has(u8::is_ascii_uppercase) && has(u8::is_ascii_lowercase) && has(u8::is_ascii_digit)
}

fn is_secret_name(word: &str) -> bool {
    let word = word.to_ascii_lowercase();
    SECRET_NAMES.iter().any(|name| word.ends_with(name))
}

fn is_auth_scheme(word: &str) -> bool {
    AUTH_SCHEMES.iter().any(|scheme| word.eq_ignore_ascii_case(scheme))
}

/// Finds the secret value after a name such as `password`. Returns the text between them and the text after the value.
fn value_of_name<'a>(word: &str, rest: &'a str) -> Option<(&'a str, &'a str)> {
    let is_scheme = is_auth_scheme(word);
    let begins = if is_secret_name(word) {
        let unquoted = |text: &'a str| text.trim_start_matches(['"', '\'', '\\', ' ']);
        match unquoted(rest).strip_prefix([':', '=']) {
            Some(value) => unquoted(value),
            // `--token abc`, unless another flag follows; or `auth_pass abc` at the end of a line.
            None => rest
                .strip_prefix(' ')
                .filter(|value| !value.starts_with(['-', ' ']) && (word.starts_with("--") || is_last_word(value)))?,
        }
    } else if is_scheme {
        rest.strip_prefix(' ')?
    } else {
        return None;
    };
    let between = &rest[..rest.len() - begins.len()];
    let quotes = end_of_quotes(between, begins);
    // The value of `password: two words` ends with the line, that of `--password=one` with the word.
    let is_line = !is_scheme && rest.starts_with(": ");
    let ends = |c: char| "\n\r\"'\\".contains(c) || (!is_line && (c.is_whitespace() || ",}]".contains(c)));
    let end = quotes.unwrap_or_else(|| end_after_scheme(begins, begins.find(ends).unwrap_or(begins.len())));
    let (value, after) = begins.split_at(end);
    let is_prose = is_scheme && (value.len() < 8 || value.bytes().all(|c| c.is_ascii_lowercase()));
    let is_structure = quotes.is_none() && (value.starts_with(['{', '[', '|', '>']) || value.starts_with("${"));
    let is_harmless = value.is_empty() || is_structure || HARMLESS_VALUES.contains(&value.trim_end()) || is_prose;
    (!is_harmless).then_some((between, after))
}

/// Whether the rest of the line is a single word.
fn is_last_word(value: &str) -> bool {
    let line = value.split(['\n', '\r', '\\', '"']).next().unwrap_or_default();
    !line.is_empty() && !line.contains(char::is_whitespace)
}

/// The end of a value. In `Bearer abc` the value includes the word after the scheme.
fn end_after_scheme(value: &str, end: usize) -> usize {
    let Some(rest) = value[end..].strip_prefix(' ') else { return end };
    if !is_auth_scheme(&value[..end]) {
        return end;
    }
    end + 1 + rest.find(|c: char| c.is_whitespace() || "\"'\\,".contains(c)).unwrap_or(rest.len())
}

/// Finds the secret value if its name is a value itself, in JSON or YAML: `{"name": "DB_PASSWORD", "value": "…"}`,
/// `["--password", "…"]`. Returns the text between the name and the secret value, and the text after the value.
fn value_in_list<'a>(word: &str, rest: &'a str) -> Option<(&'a str, &'a str)> {
    if !is_secret_name(word) {
        return None;
    }
    let space = |text: &'a str| text.trim_start_matches(['"', '\'', '\\', ' ', '\n', '\r', '\t', ',']);
    // In a text within JSON a line ends with `\n`, whose `n` is left here.
    let next = space(rest);
    let next = next.strip_prefix("n ").map_or(next, space);
    let begins = if let Some(value) = next.strip_prefix("value") {
        space(space(value).strip_prefix(':')?)
    } else if word.starts_with("--") && rest.starts_with(['"', '\'', '\\', '\n']) {
        next.strip_prefix("- ").map_or(next, space)
    } else {
        return None;
    };
    let end = begins.find(['"', '\'', '\\', '\n', '\r']).unwrap_or(begins.len());
    let is_no_value = begins.starts_with("--") || begins.starts_with(['{', '[', ':', ']', '}']);
    (end > 0 && !is_no_value).then(|| (&rest[..rest.len() - begins.len()], &begins[end..]))
}

/// Finds a secret value of several lines, after `password: |`, `password = """` or `password:`. The value ends where its
/// indentation ends. Returns the text between the name and the value, and the text after the value.
fn value_in_block<'a>(word: &str, before: &str, rest: &'a str) -> Option<(&'a str, &'a str)> {
    if !is_secret_name(word) {
        return None;
    }
    let (first, after) = rest.split_once('\n')?;
    let value = first.trim_start_matches('"').trim_start().strip_prefix([':', '='])?.trim();
    if matches!(value, "\"\"\"" | "'''") {
        let end = after.find(value).unwrap_or(after.len());
        return Some((&rest[..=first.len()], &after[end..]));
    }
    if !(value.is_empty() || value.starts_with(['|', '>'])) {
        return None;
    }
    let depth = |line: &str| line.len() - line.trim_start().len();
    let own = depth(before.rsplit('\n').next().unwrap_or_default());
    let deeper = |line: &&str| line.trim().is_empty() || depth(line) > own;
    let length: usize = after.split_inclusive('\n').take_while(deeper).map(str::len).sum();
    let lines = after[..length].trim_end();
    // A table contains further names, and each of them is checked separately.
    let is_table = value.is_empty() && lines.lines().any(|line| line.contains(": ") || line.ends_with(':'));
    let taken = first.len() + 1 + lines.len();
    (!lines.is_empty() && !is_table).then(|| (&rest[..=first.len()], &rest[taken..]))
}

/// Finds the user and password in `curl -u user:word` and `curl -uuser:word`. Returns the text between the option and the value,
/// and the text after the value.
fn value_of_user_option<'a>(word: &str, before: &str, rest: &'a str) -> Option<(&'a str, &'a str)> {
    let begins = if USER_OPTIONS.contains(&word) {
        rest.trim_start_matches([' ', '='])
    } else if word.starts_with("-u") && before.lines().next_back()?.contains("curl ") {
        rest
    } else {
        return None;
    };
    let value = begins.trim_start_matches(['"', '\'', '\\']);
    let is_quoted = value.len() < begins.len();
    let ends = |c: char| "\n\r\"'\\".contains(c) || (!is_quoted && c.is_whitespace());
    let end = value.find(ends).unwrap_or(value.len());
    let (_, password) = value[..end].split_once(':')?;
    (!password.is_empty()).then(|| (&rest[..rest.len() - value.len()], &value[end..]))
}

/// The end of a quoted value. The opening quote is in `before`, the closing one has to be in the same line.
fn end_of_quotes(before: &str, value: &str) -> Option<usize> {
    let (_, opened) = before.split_once([':', '='])?;
    let (at, quote) = opened.char_indices().rfind(|(_, c)| "\"'".contains(*c))?;
    let backslashes = trailing_backslashes(&opened[..at]);
    if opened[..at].contains(['"', '\'']) {
        return None;
    }
    let line = value.lines().next()?;
    let quotes = line.match_indices(quote).map(|(at, _)| (at, trailing_backslashes(&line[..at])));
    let mut ends = quotes.filter(|(_, count)| *count <= backslashes || is_delimiter(*count, backslashes));
    ends.next().map(|(at, count)| at - count.min(backslashes))
}

fn trailing_backslashes(text: &str) -> usize {
    text.len() - text.trim_end_matches('\\').len()
}

/// Whether a quote after `count` backslashes starts or ends a string. `usual` is the number of backslashes before such quotes
/// at this depth of texts within texts; pairs of further ones belong to the string.
const fn is_delimiter(count: usize, usual: usize) -> bool {
    count >= usual && (count - usual).is_multiple_of(2 * (usual + 1))
}

/// Removes private keys in PEM form, also where the text contains only the start or the end of one.
fn without_keys(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    let mut rest = text;
    loop {
        match (pem_line(rest, PEM_KEY.0), pem_line(rest, PEM_KEY.1)) {
            (None, None) => break,
            (Some((at, _)), Some((end, after))) if at < end => {
                out.push_str(&rest[..at]);
                rest = &rest[after..];
            }
            // The start of the key was cut off, so everything before may belong to it.
            (_, Some((_, after))) => {
                out.clear();
                rest = &rest[after..];
            }
            (Some((at, _)), None) => {
                out.push_str(&rest[..at]);
                rest = "";
            }
        }
        out.push_str(REMOVED);
    }
    out + rest
}

/// The start and end of the first line that begins with `begin` and names a private key.
fn pem_line(text: &str, begin: &str) -> Option<(usize, usize)> {
    text.match_indices(begin).find_map(|(at, _)| {
        let label = at + begin.len();
        let end = label + text[label..].find(PEM_KEY.2)?;
        (!text[label..end].contains('-')).then_some((at, end + PEM_KEY.2.len()))
    })
}

/// Removes users and passwords from URLs, `https://user:word@host`, and from proxy addresses without a scheme.
fn without_users(text: &str) -> String {
    let is_end = |c: char| c.is_whitespace() || "\"'<>,".contains(c);
    text.split_inclusive(is_end).map(|part| without_password(&without_user(part))).collect()
}

/// Removes `user:word` from `user:word@host`. The digest in the name of an image also follows an `@`, and is kept.
fn without_password(text: &str) -> String {
    let Some(at) = text.rfind('@').filter(|at| !text[*at..].starts_with("@sha256:")) else { return text.to_owned() };
    let marks = ["://", ":\\/\\/", "="];
    let begin = marks.iter().find_map(|mark| text[..at].rfind(mark).map(|found| found + mark.len())).unwrap_or(0);
    // `https://user:word@host` or `user:word@proxy:3128`. But `system:node@cluster` is the name of a context.
    let has_scheme = text[..begin].ends_with('/');
    let has_port = text[at..].rsplit_once(':').is_some_and(|(_, port)| port.starts_with(|c: char| c.is_ascii_digit()));
    if text[begin..at].contains(':') && (has_scheme || has_port) {
        format!("{}{REMOVED}{}", &text[..begin], &text[at..])
    } else {
        text.to_owned()
    }
}

/// Removes everything before the `@` in the host part of URLs.
fn without_user(text: &str) -> String {
    let mut parts = text.split("://");
    let mut out = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        out.push_str("://");
        let authority = part.find(|c: char| c.is_whitespace() || "/\"'\\<>,".contains(c)).unwrap_or(part.len());
        match part[..authority].rfind('@') {
            Some(at) => {
                out.push_str(REMOVED);
                out.push_str(&part[at..]);
            }
            None => out.push_str(part),
        }
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn secrets_are_found_by_the_name_before_them() {
        for (text, wanted) in [
            ("token: s3cr3t\nnext", "token: [removed]\nnext"),
            ("--password=p@ss!word x", "--password=[removed] x"),
            (r#"{"client-key-data":"LS0x","a":1}"#, r#"{"client-key-data":"[removed]","a":1}"#),
            (r"- name: key1\n  secret: aGVsbG8=\n", r"- name: key1\n  secret: [removed]\n"),
            (r#""text": "a\nsecret: \"x y\"""#, r#""text": "a\nsecret: \"[removed]\"""#),
            (r#"password: "two words" and"#, r#"password: "[removed]" and"#),
            (r#"{"password":"a \" b \\","c":"d"}"#, r#"{"password":"[removed]","c":"d"}"#),
            ("password: 'it never ends", "password: '[removed]"),
            ("password: \"$ecret\"", "password: \"[removed]\""),
            ("password: $2y$10$abc\nnext", "password: [removed]\nnext"),
            ("password: correct horse\nnext", "password: [removed]\nnext"),
            ("password=Tr0ub4&dor x", "password=[removed] x"),
            ("token=Bearer abc x", "token=[removed] x"),
            ("token: Bearer abc\nx", "token: [removed]\nx"),
            ("a:\n  password: |\n    one\n    two\n  next: 1", "a:\n  password: |\n[removed]\n  next: 1"),
            ("  password:\n    one\n  next: 1", "  password:\n[removed]\n  next: 1"),
            ("password = \"\"\"\none\n\"\"\"\nnext", "password = \"\"\"\n[removed]\"\"\"\nnext"),
            (
                r#"{"name":"DB_PASSWORD","value":"hunter2"},{"name":"A","value":"b"}"#,
                r#"{"name":"DB_PASSWORD","value":"[removed]"},{"name":"A","value":"b"}"#,
            ),
            ("- name: DB_PASSWORD\n  value: hunter2\n- name: A", "- name: DB_PASSWORD\n  value: [removed]\n- name: A"),
            (r#"["--password","hunter2","--x"]"#, r#"["--password","[removed]","--x"]"#),
            ("- --password\n- hunter2\n- --x", "- --password\n- [removed]\n- --x"),
            ("HTTPS_PROXY=user:pw@proxy:3128 x", "HTTPS_PROXY=[removed]@proxy:3128 x"),
            ("secretKey: abc", "secretKey: [removed]"),
            ("kubeadm join --token abc --discovery", "kubeadm join --token [removed] --discovery"),
            (r#"{"auths":{"here":{"auth":"dTpw"}}}"#, r#"{"auths":{"here":{"auth":"[removed]"}}}"#),
            ("--from-literal=user=me x", "--from-literal=[removed] x"),
            ("BOOTSTRAP_TOKEN=abc", "BOOTSTRAP_TOKEN=[removed]"),
            ("stats auth admin:hunter2\nx", "stats auth [removed]\nx"),
            ("    auth_pass hunter2\n  }", "    auth_pass [removed]\n  }"),
            (r"user a insecure-password hunter2\nx", r"user a insecure-password [removed]\nx"),
            ("# smtp pass: hunter2\nx", "# smtp pass: [removed]\nx"),
            ("-passin pass:hunter2 x", "-passin pass:[removed] x"),
            ("  psk=hunter2 # of the office", "  psk=[removed] # of the office"),
            ("bindpw hunter2\nx", "bindpw [removed]\nx"),
            ("olcRootPW: hunter2\nx", "olcRootPW: [removed]\nx"),
            ("# curl -u admin:hunter2 https://here", "# curl -u [removed] https://here"),
            ("# curl -uadmin:hunter2 https://here", "# curl -uadmin[removed] https://here"),
            ("curl --user 'admin:two words' x", "curl --user '[removed]' x"),
            ("Authorization: Bearer abc123XYZ0", "Authorization: Bearer [removed]"),
            ("Authorization: Basic dXNlcjpwYXNz", "Authorization: Basic [removed]"),
        ] {
            assert_eq!(redact(text), wanted);
        }
    }

    #[test]
    fn secrets_are_found_by_their_form() {
        let signed = format!("eyJ{}.{}.x", "a".repeat(30), "b".repeat(30));
        for secret in ["abcdef.0123456789abcdef", &signed, "LS0tLS1CRUdJTiBFQyBQUklWQVRFIEtFWS0tLS0tCg=="] {
            for text in [secret.to_owned(), format!("is {secret}, said"), format!("{{\"a\":\"b\\n{secret}\\n\"}}")] {
                let left = redact(&text);
                assert!(!left.contains(secret.trim_end_matches('=')) && left.contains(REMOVED), "{text}: {left}");
            }
        }
        assert_eq!(redact("https://user:word@proxy:3128/x"), "https://[removed]@proxy:3128/x");
        assert_eq!(redact("https://user:pa/ss@proxy/x"), "https://[removed]@proxy/x");
        assert_eq!(redact("join with abcdef.0123456789abcdef."), "join with [removed]");
        let wrapped = format!("LS0tLS1CRUdJTiBFQyBQUklWQVRF\n{}\nc2hvcnQ=\nend of it", "aB1+".repeat(16));
        assert_eq!(redact(&wrapped), "[removed]\n[removed]\n[removed]=\nend of it");
        let der = "MHcCAQEEIAbc1".repeat(4);
        assert_eq!(redact(&format!("key {der}\n-- and so on")), "key [removed]\n-- and so on");
    }

    #[test]
    fn private_keys_are_removed_even_if_they_are_cut_off() {
        let key = |kind: &str, body: &str| format!("-----{}N {kind}-----\n{body}\n-----END {kind}-----", "BEGI");
        for kind in ["PRIVATE KEY", "EC PRIVATE KEY", "RSA PRIVATE KEY"] {
            let whole = key(kind, "canary");
            assert_eq!(redact(&format!("a {whole} b {whole} c")), "a [removed] b [removed] c");
            let escaped = whole.replace('\n', "\\n");
            assert_eq!(redact(&format!("a {escaped} b")), "a [removed] b");
            let (first, last) = whole.split_at(whole.len() / 2);
            assert_eq!(redact(&format!("a {first}")), "a [removed]");
            assert_eq!(redact(&format!("y{last} b")), "[removed] b");
        }
        let certificate = key("CERTIFICATE", "public");
        assert_eq!(redact(&certificate), certificate);
    }

    #[test]
    fn other_text_is_kept() {
        for text in [
            "automountServiceAccountToken: false",
            "resources: [\"secrets\", \"tokenreviews\"]",
            "\"secrets\": {}, \"token\": {\"a\": 1}",
            "client-key: /etc/kubernetes/pki/admin.key",
            "--anonymous-auth=false --client-cert-auth=true --token --secret",
            r#"{"token":"","secret":null,"a":"b"}"#,
            "--initial-cluster-token=${ETCD_INITIAL_CLUSTER_TOKEN}",
            "bearer token, basic authentication",
            "sha256:0123456789abcdef https://127.0.0.1:7443/readyz",
            "registry.k8s.io/coredns/coredns:v1.11.3@sha256:0123456789abcdef",
            "  secret:\n    secretName: ours\n  next: 1",
            "  - name: system:kube-scheduler@fmp-sim\n",
            "identity = \"env:FMP_KEY\" at ёж \\",
            "journalctl -u kubelet.service: what it says",
        ] {
            assert_eq!(redact(text), text);
        }
    }
}
