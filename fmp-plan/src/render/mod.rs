//! Writes plans as text for people and as a graph for Graphviz. Equal plans give equal bytes.
//!
//! The words of steps in format 1 are in `format1`, all words of format 2 in `words`. A plan's file of format 1 contains the words
//! of its facts and reasons, so these are beside the types: in `fact::format1` and `plan::format1`.

mod dot;
mod fold;
mod format1;
mod headline;
mod line;
mod markdown;
mod order;
mod stages;
mod step;
mod summary;
mod text;
mod timeline;
mod waiting;
mod words;
mod written;

pub use dot::dot;
pub use headline::decision;
pub(crate) use line::listed_nodes;
pub use markdown::{Comment, code_block, markdown, markdown_with_timeline, markdown_with_verdict};
pub use step::step;
pub use summary::{TextContext, Times, without_context};
pub use text::{counts, format_of, text, text_in, text_uncounted, text_with};
pub use timeline::Timeline;
pub use written::{node_and_path, written_text};
