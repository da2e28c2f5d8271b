//! Takes from an error of helm or kustomize what is safe to show. Both programs quote values, and these may be passwords.

/// Causes as Helm 3.19 and kustomize 5 word them.
const CAUSES: [&str; 8] = [
    "chart requires kubeVersion",
    "error converting YAML to JSON",
    "execution error",
    "invalid literal source",
    "MalformedYAMLError",
    "missing in charts/ directory",
    "nil pointer",
    "no such file or directory",
];

const ENDINGS: [&str; 5] = [".json", ".tpl", ".txt", ".yaml", ".yml"];

/// The known causes, the files and the lines that `errors` names.
pub(super) fn without_values(errors: &str) -> Vec<String> {
    let mut parts: Vec<String> = CAUSES.into_iter().filter(|cause| errors.contains(cause)).map(str::to_owned).collect();
    let words: Vec<&str> = errors.split(|c: char| c.is_whitespace() || "'\"()".contains(c)).collect();
    for [before, word] in words.array_windows() {
        let word = word.trim_end_matches(':');
        let file = word.trim_end_matches(|c: char| c.is_ascii_digit() || c == ':');
        // A URL may have a password in it.
        let is_file = ENDINGS.iter().any(|ending| file.ends_with(ending)) && !file.contains([':', '=', '@']);
        let line = word.parse::<u32>().ok().filter(|_| *before == "line").map(|number| format!("line {number}"));
        let part = is_file.then(|| word.to_owned()).or(line).filter(|part| !parts.contains(part));
        parts.extend(part);
    }
    parts
}
