//! Limits for the depth and the size of YAML. They are checked while a text is parsed, before its values take memory or stack.

use std::{cell::Cell, collections::BTreeMap};

use saphyr_parser::Event;

use crate::tree::Tree;

/// The deepest nesting of lists and maps. `serde_json` reads 128 levels, and an observation adds some around each object.
const MAX_DEPTH: usize = 100;

/// The largest size of a file. The API stores objects of up to 1.5 MiB.
const MAX_BYTES: usize = 64 << 20;

/// The largest number of keys and values in a file. Each takes a few hundred bytes while the file is read.
const MAX_VALUES: usize = 2_000_000;

/// The limit that a text exceeds.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub(super) enum Exceeded {
    #[error("lists and maps are nested more than {MAX_DEPTH} levels deep")]
    Depth,
    #[error("the file has more than {} MiB or {MAX_VALUES} values", MAX_BYTES >> 20)]
    Size,
}

impl Exceeded {
    pub(super) const fn help(self) -> &'static str {
        match self {
            Self::Depth => "check that the file is a manifest",
            Self::Size => "split the file; each anchor and each alias counts as a copy of its value",
        }
    }
}

/// Checks a text before it is parsed. JSON is parsed without events, so its separators count as values.
pub(super) fn check_text(text: &str) -> Result<(), Exceeded> {
    let separators = || text.bytes().filter(|byte| b",[{".contains(byte)).count();
    let is_too_large = text.len() > MAX_BYTES || text.len() > MAX_VALUES && separators() > MAX_VALUES;
    if is_too_large { Err(Exceeded::Size) } else { Ok(()) }
}

/// Whether a value that was read as JSON is too deep.
pub(super) fn is_too_deep(tree: &Tree) -> bool {
    fn depth(tree: &Tree) -> usize {
        let parts = tree.list().into_iter().flatten().chain(tree.map().into_iter().flat_map(BTreeMap::values));
        parts.map(|part| depth(part) + 1).max().unwrap_or(0)
    }
    depth(tree) > MAX_DEPTH
}

/// Counts the punctuation that the scanner reads between two events. It keeps all tokens of a value in brackets until its end.
#[derive(Debug, Default)]
pub(super) struct Lookahead(Cell<usize>);

impl Lookahead {
    /// Whether the scanner may read one more character.
    pub(super) fn allows(&self, next: char) -> bool {
        self.0.set(self.0.get() + usize::from(next.is_ascii_punctuation()));
        self.0.get() <= MAX_VALUES
    }

    /// Begins to count for the next event. Fails if a character was refused.
    pub(super) fn reset(&self) -> Result<(), Exceeded> {
        if self.0.take() > MAX_VALUES { Err(Exceeded::Size) } else { Ok(()) }
    }
}

/// The size of a value whose aliases are expanded.
#[derive(Debug, Clone, Copy, Default)]
struct Size {
    depth: usize,
    values: usize,
    bytes: usize,
}

impl Size {
    fn include(&mut self, part: Self) {
        self.depth = self.depth.max(part.depth + 1);
        self.values += part.values;
        self.bytes += part.bytes;
    }
}

/// Measures a text by the events of its parser.
#[derive(Debug, Default)]
pub(super) struct Meter {
    /// The lists and maps that have begun, each with the number of its anchor, or with 0.
    open: Vec<(Size, usize)>,
    anchors: BTreeMap<usize, Size>,
    total: Size,
}

impl Meter {
    pub(super) fn count(&mut self, event: &Event<'_>) -> Result<(), Exceeded> {
        let (size, anchor) = match event {
            Event::SequenceStart(anchor, _) | Event::MappingStart(anchor, _) => {
                let empty = self.charge(Size { depth: 1, values: 1, bytes: 0 })?;
                self.open.push((empty, *anchor));
                return Ok(());
            }
            Event::SequenceEnd | Event::MappingEnd => self.open.pop().unwrap_or_default(),
            Event::Scalar(text, _, anchor, _) => {
                (self.charge(Size { depth: 0, values: 1, bytes: text.len() })?, *anchor)
            }
            Event::Alias(anchor) => {
                (self.charge(self.anchors.get(anchor).copied().unwrap_or(Size { values: 1, ..Size::default() }))?, 0)
            }
            _ => return Ok(()),
        };
        if anchor > 0 {
            // The loader keeps a copy for aliases.
            self.charge(size)?;
            self.anchors.insert(anchor, size);
        }
        if let Some((parent, _)) = self.open.last_mut() {
            parent.include(size);
        }
        Ok(())
    }

    /// Adds a value at the present level to the total.
    fn charge(&mut self, size: Size) -> Result<Size, Exceeded> {
        self.total.include(size);
        if self.open.len() + size.depth > MAX_DEPTH {
            return Err(Exceeded::Depth);
        }
        if self.total.values > MAX_VALUES || self.total.bytes > MAX_BYTES { Err(Exceeded::Size) } else { Ok(size) }
    }
}
