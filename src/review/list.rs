//! The review of a run: the effects of all its plans, as text and as a hidden line of Markdown.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
    io::{Read as _, Write as _},
};

use base64::{Engine as _, prelude::BASE64_STANDARD};
use flate2::{Compression, read::ZlibDecoder, write::ZlibEncoder};
use fmp_core::Digest;
use fmp_plan::Plan;

use super::effects::{self, Effect};

/// The first line of the text has the cluster's name between these words.
const FIRST_LINE: [&str; 2] = ["review of ", ", format 1"];
const LAST_LINE: &str = "end of the review";

/// The size in bytes up to which a compressed review is read. A new cluster of 5,000 nodes needs a few megabytes.
const LARGEST_REVIEW: u64 = 64 << 20;

/// What the plans for one cluster do.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Review {
    pub(super) cluster: String,
    pub(super) effects: BTreeSet<Effect>,
}

impl Review {
    pub(super) fn of<'p>(cluster: &str, plans: impl IntoIterator<Item = &'p Plan>) -> Self {
        let plans = plans.into_iter().filter(|plan| !plan.steps.is_empty());
        Self { cluster: cluster.to_owned(), effects: plans.flat_map(effects::of).collect() }
    }

    /// A short word that stands for exactly this review.
    pub(super) fn code(&self) -> String {
        effects::short(Digest::of(self.to_string()))
    }

    /// The effects by the places that have them in common.
    pub(super) fn by_places(&self) -> BTreeMap<String, Vec<&str>> {
        let mut places: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
        self.effects.iter().for_each(|effect| places.entry(&effect.what).or_default().push(&effect.place));
        let mut groups: BTreeMap<String, Vec<&str>> = BTreeMap::new();
        places.into_iter().for_each(|(what, places)| groups.entry(places.join(" ")).or_default().push(what));
        groups
    }

    /// Whether a text has the first line of a review, in any format.
    pub(super) fn is_in(text: &str) -> bool {
        text.lines().any(|line| line.starts_with(FIRST_LINE[0]))
    }

    /// Reads the review at the end of a text. `None` if it is incomplete or has another format.
    pub(super) fn parse(text: &str) -> Option<Self> {
        let mut lines = text.lines().map(str::trim_end).skip_while(|line| !line.starts_with(FIRST_LINE[0]));
        let cluster = lines.next()?.strip_prefix(FIRST_LINE[0])?.strip_suffix(FIRST_LINE[1])?.to_owned();
        let (mut effects, mut places) = (BTreeSet::new(), None);
        for line in lines {
            if line == LAST_LINE {
                return Some(Self { cluster, effects });
            }
            match line.strip_prefix("    ") {
                Some(what) => {
                    let effect = |place: &str| Effect { what: what.to_owned(), place: place.to_owned() };
                    effects.extend(str::split(places?, ' ').map(effect));
                }
                None => places = Some(line.strip_prefix("  ")?),
            }
        }
        None
    }

    /// The text, compressed into one word.
    pub(super) fn packed(&self) -> String {
        let mut encoder = ZlibEncoder::new(Vec::new(), Compression::best());
        let bytes = encoder.write_all(self.to_string().as_bytes()).and_then(|()| encoder.finish());
        BASE64_STANDARD.encode(bytes.expect("memory takes every byte"))
    }

    pub(super) fn unpack(word: &str) -> Option<Self> {
        let (bytes, mut text) = (BASE64_STANDARD.decode(word).ok()?, String::new());
        ZlibDecoder::new(&bytes[..]).take(LARGEST_REVIEW).read_to_string(&mut text).ok()?;
        Self::parse(&text)
    }
}

impl fmt::Display for Review {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{}{}{}", FIRST_LINE[0], self.cluster, FIRST_LINE[1])?;
        for (places, effects) in self.by_places() {
            writeln!(f, "  {places}")?;
            effects.iter().try_for_each(|what| writeln!(f, "    {what}"))?;
        }
        writeln!(f, "{LAST_LINE}")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = "review of shop, format 1\n  cluster\n    delete Service/shop/old\n  work-1 work-2\n    drain\n    \
                        restart kubelet.service\nend of the review\n";

    #[test]
    fn a_review_is_read_as_it_was_written() {
        let review = Review::parse(&format!("the plan\n\n{}", TEXT.replace('\n', " \r\n"))).unwrap();
        assert_eq!((review.effects.len(), review.to_string()), (5, TEXT.to_owned()));
        assert_eq!(Review::unpack(&review.packed()), Some(review));
    }

    #[test]
    fn a_damaged_review_is_refused() {
        for (from, to) in
            [("format 1", "format 2"), ("end of the review\n", ""), ("  cluster\n", ""), ("    drain", "drain")]
        {
            assert_eq!(Review::parse(&TEXT.replace(from, to)), None, "{from}");
        }
        let packed = Review::parse(TEXT).unwrap().packed();
        assert_eq!(Review::unpack(&packed[..packed.len() - 8]), None);
    }
}
