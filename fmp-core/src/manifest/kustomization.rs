//! Finds the files, folders and URLs that a kustomization names.
//!
//! The fields are those of <https://github.com/kubernetes-sigs/kustomize/blob/master/api/types/kustomization.go>.

use saphyr_parser::{BufferedInput, Event, Parser};

use super::yaml::{self, Dialect};
use crate::tree::Tree;

/// The fields that name sources, and the fields of their items that do so.
const FIELDS: [&str; 19] = [
    "bases",
    "components",
    "configMapGenerator",
    "configurations",
    "crds",
    "env",
    "envs",
    "files",
    "generators",
    "openapi",
    "patches",
    "patchesJson6902",
    "patchesStrategicMerge",
    "path",
    "replacements",
    "resources",
    "secretGenerator",
    "transformers",
    "validators",
];

/// These characters end a line in YAML 1.1, which kustomize reads, but not in YAML 1.2.
const OLD_LINE_ENDS: [char; 3] = ['\u{85}', '\u{2028}', '\u{2029}'];

/// The sources in the text of a kustomization. Some fields also take YAML in place of a path, which is returned like one.
///
/// # Errors
/// Why the text can't be read, or why kustomize may read it differently.
pub fn sources(text: &str) -> Result<Vec<String>, String> {
    let (documents, faults) = yaml::documents(text, Dialect::Rendered);
    if let Some(fault) = faults.into_iter().next() {
        return Err(fault.message);
    }
    // kustomize decodes a text with the tag `!!binary`.
    let mut events = Parser::new(BufferedInput::new(text.chars())).map_while(Result::ok);
    if events.any(|(event, _)| matches!(event, Event::Scalar(_, _, _, Some(_)))) || text.contains(OLD_LINE_ENDS) {
        return Err("it has a tag or an unusual line end".to_owned());
    }
    Ok(documents.iter().flat_map(|document| named_in(&document.tree)).collect())
}

/// Whether a source is a URL or a git repository. A generator's file may have `KEY=` before it.
pub fn is_remote(source: &str) -> bool {
    let is_scheme = |start: &str| start.chars().all(|c| c.is_alphanumeric() || "+-._=:".contains(c));
    source.split_once("://").is_some_and(|(start, _)| is_scheme(start))
        || ["git@", "github.com/", "github.com:"].iter().any(|start| source.starts_with(start))
}

fn named_in(tree: &Tree) -> Vec<String> {
    // Go ignores the case of a field's name, also beyond ASCII.
    let is_listed = |name: &str| FIELDS.iter().any(|field| field.eq_ignore_ascii_case(&name.to_uppercase()));
    match tree {
        Tree::Text(text) => vec![text.clone()],
        Tree::List(items) => items.iter().flat_map(named_in).collect(),
        Tree::Map(fields) => {
            fields.iter().filter(|(name, _)| is_listed(name)).flat_map(|(_, value)| named_in(value)).collect()
        }
        Tree::Null | Tree::Bool(_) | Tree::Whole(_) | Tree::Fraction(_) => Vec::new(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_fields_with_sources_count() {
        let text = "Resources: [a]\ncommonAnnotations: {path: b}\nconfigMapGenerator: [{files: [c], literals: [d]}]\n";
        assert_eq!(sources(text).unwrap(), ["a", "c"]);
    }

    #[test]
    fn a_text_that_kustomize_reads_differently_is_refused() {
        for text in ["resources: [!!binary 'Li4=']", "# a\u{2028}resources: [..]", "<<: {resources: [..]}"] {
            assert!(sources(text).is_err(), "{text}");
        }
    }

    #[test]
    fn a_patch_that_contains_a_url_is_not_remote() {
        assert!(is_remote("key=https://example.org/a") && !is_remote("data:\n  url: https://example.org/a"));
    }
}
