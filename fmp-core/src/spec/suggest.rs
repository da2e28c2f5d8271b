//! Finds the known word that is most similar to an unknown one, for messages such as "did you mean `address`?".

/// The candidate that is most similar to `word`. `None` if more than a third of the letters differ in every candidate.
pub(crate) fn closest<'c>(word: &str, candidates: impl IntoIterator<Item = &'c str>) -> Option<&'c str> {
    let bound = (word.chars().count() / 3).max(1);
    let plain = |text: &str| text.to_lowercase().replace('_', "-");
    let distance = |candidate: &'c str| (strsim::levenshtein(&plain(word), &plain(candidate)), candidate);
    let near = candidates.into_iter().map(distance).filter(|(distance, _)| *distance <= bound);
    near.min().map(|(_, candidate)| candidate)
}

/// The label at an unknown word. `meant` is the known word that [`closest`] found.
pub(super) fn label(meant: Option<&str>) -> String {
    meant.map_or_else(|| "unknown".to_owned(), |meant| format!("did you mean `{meant}`?"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_closest_word_is_suggested() {
        let known = ["address", "host-key", "kind", "labels", "role"];
        for (written, meant) in [
            ("adress", Some("address")),
            ("host_key", Some("host-key")),
            ("Role", Some("role")),
            ("lables", Some("labels")),
            ("size", None),
            ("", None),
        ] {
            assert_eq!(closest(written, known), meant, "{written}");
        }
    }
}
