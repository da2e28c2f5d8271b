//! Writes a plan as Markdown for a pull request. The summary is visible, and the steps of each node are folded.
//!
//! Everything that comes from the plan is inside code blocks. So a name or a file's content never becomes markup, a link or the
//! mention of a person.

use std::fmt::{Display, Write as _};

use super::{
    headline::decision,
    line::{counted, write_line},
    summary::{self, TextContext},
    text::{plain_counts, step_groups, text_in},
    timeline::{self, Timeline},
    words::Words,
};
use crate::{Plan, Standing, plan::FORMATS, upgrade::HopPlan, verdict::Verdict};

/// The language of the block with the chart.
const CHART: &str = "mermaid";

/// How many characters of a line a shortened block keeps. A single line must not take the room of the whole block.
const MAX_SHORTENED_LINE: usize = 400;

const SHORTENED: &str = "\n**This plan is shortened to fit here.** `fmp plan` prints all of it.\n";

/// Returns the whole plan as Markdown, in the words of the newest format.
pub fn markdown(plan: &Plan, context: &TextContext) -> String {
    markdown_with_timeline(plan, context, &Timeline::new())
}

/// Like [`markdown`], with a chart of the steps in `timeline`.
pub fn markdown_with_timeline(plan: &Plan, context: &TextContext, timeline: &Timeline) -> String {
    markdown_with_verdict(plan, &Verdict::default(), context, timeline)
}

/// Like [`markdown_with_timeline`], and begins with the verdict.
pub fn markdown_with_verdict(plan: &Plan, verdict: &Verdict, context: &TextContext, timeline: &Timeline) -> String {
    Comment { plan, verdict, context, timeline, later: &[], assumption: None }.markdown(usize::MAX)
}

/// Everything that a reviewer reads about a run.
#[doc(hidden)]
#[derive(Debug, Clone, Copy)]
pub struct Comment<'a> {
    /// The first plan of the run.
    pub plan: &'a Plan,
    /// The verdict on it.
    pub verdict: &'a Verdict,
    /// Its estimated times and unused consents.
    pub context: &'a TextContext,
    /// When its steps run.
    pub timeline: &'a Timeline,
    /// The plans that follow in the same run. The last one may be blocked.
    pub later: &'a [HopPlan],
    /// What the plan assumes about the cluster, in FMP's own words.
    pub assumption: Option<&'a str>,
}

impl Comment<'_> {
    /// Returns at most `max_bytes` of Markdown. The decision comes first, and details give way to it. The heading is always there.
    pub fn markdown(&self, max_bytes: usize) -> String {
        let mut out = self.heading();
        self.assumption.inspect(|assumption| _ = writeln!(out, "\n> {assumption}"));
        let blocks = self.blocks();
        let whole: String = blocks.iter().map(Block::markdown).collect();
        if out.len() + whole.len() <= max_bytes {
            return out + &whole;
        }
        out.push_str(SHORTENED);
        for block in blocks {
            // No block may take the room of all later ones.
            let room = max_bytes.saturating_sub(out.len()).min(max_bytes / 5);
            out.extend(block.within(room));
        }
        out
    }

    fn heading(&self) -> String {
        let is_blocked = |plan: &HopPlan| plan.standing() == Standing::Blocked;
        let title = if self.verdict.refuses() {
            "Refused plan"
        } else if self.plan.standing() == Standing::Blocked {
            "Blocked plan"
        } else if self.later.last().is_some_and(is_blocked) {
            "Partly blocked plan"
        } else {
            "Plan"
        };
        let later = self.later.iter().filter(|plan| !is_blocked(plan)).count();
        let later = if later == 0 { String::new() } else { format!("; then {}", counted(later, "more plan")) };
        format!("### {title}: {}{later}\n", plain_counts(self.plan))
    }

    /// The parts below the heading, the most important one first.
    fn blocks(&self) -> Vec<Block> {
        let Self { plan, verdict, context, timeline, later, .. } = *self;
        let words = Words::of(*FORMATS.end());
        let mut facts = lines([format!("cluster {}", plan.cluster)]);
        summary::write(&mut facts, plan, context);
        let mut basis = String::new();
        super::text::write_basis(&mut basis, plan);
        let mut blocks = vec![
            Block::visible("text", lines(verdict.to_string().lines())),
            Block::visible("text", facts),
            Block::visible("text", decisions(later)),
            Block::visible(
                "text",
                waiting(later.last().filter(|it| it.plan.steps.is_empty()).map_or(plan, |it| &it.plan)),
            ),
            Block::visible("text", lines(plan.notes.iter().map(|note| format!("note: {}: {}", note.about, note.what)))),
            Block::visible(CHART, timeline::gantt(plan, timeline).unwrap_or_default()),
        ];
        let steps = |(heading, steps): (String, Vec<String>)| Block::folded(heading, "diff", lines(steps));
        blocks.extend(step_groups(plan, words).into_iter().map(steps));
        for (number, next) in (2..).zip(later).filter(|(_, next)| next.standing() == Standing::Steps) {
            blocks.push(Block::folded(format!("plan {number}"), "text", text_in(&next.plan, words.format)));
        }
        blocks.push(Block::folded("made for".to_owned(), "text", basis));
        blocks.retain(|block| !block.text.is_empty());
        blocks
    }
}

/// What each later plan does, or why it is refused.
fn decisions(later: &[HopPlan]) -> String {
    let mut out = String::new();
    for (number, next) in (2..).zip(later).filter(|(_, next)| !next.plan.steps.is_empty()) {
        let (state, text) = if next.verdict.refuses() {
            ("is refused", next.verdict.to_string())
        } else {
            ("follows", decision(&next.plan).replacen(&format!("cluster {}: ", next.plan.cluster), "", 1))
        };
        write_line(&mut out, 0, format_args!("plan {number} {state}"));
        text.lines().for_each(|line| write_line(&mut out, 1, format_args!("{line}")));
    }
    out
}

fn waiting(plan: &Plan) -> String {
    let mut out = String::new();
    super::waiting::write(&mut out, plan, Words::of(*FORMATS.end()));
    out.trim_start_matches('\n').to_owned()
}

fn lines(lines: impl IntoIterator<Item = impl Display>) -> String {
    let mut out = String::new();
    lines.into_iter().for_each(|line| write_line(&mut out, 0, format_args!("{line}")));
    out
}

/// Returns `lines` as a code block of at most `max_bytes`.
#[doc(hidden)]
pub fn code_block(language: &'static str, text: &[String], max_bytes: usize) -> String {
    Block::visible(language, lines(text)).within(max_bytes).unwrap_or_default()
}

/// A code block. Its text is ASCII.
struct Block {
    /// The line that a reader clicks to see the block. `None` if the block is always visible.
    heading: Option<String>,
    language: &'static str,
    text: String,
}

impl Block {
    const fn visible(language: &'static str, text: String) -> Self {
        Self { heading: None, language, text }
    }

    const fn folded(heading: String, language: &'static str, text: String) -> Self {
        Self { heading: Some(heading), language, text }
    }

    /// The fence is longer than any row of backticks in the text. GitHub needs the empty lines to read folded content as Markdown.
    fn markdown(&self) -> String {
        let longest_row = self.text.split(|c| c != '`').map(str::len).max().unwrap_or(0);
        let fence = "`".repeat(3.max(longest_row + 1));
        // GitLab takes a line that begins with `/` for a command, and FMP one that begins with `<` for its own data.
        let harmless = |line: &str| format!("{}{line}\n", if line.starts_with(['/', '<']) { " " } else { "" });
        let text: String = self.text.lines().map(harmless).collect();
        let block = format!("\n{fence}{}\n{text}{fence}\n", self.language);
        match &self.heading {
            Some(heading) => {
                format!("\n<details>\n<summary>{}</summary>\n{block}\n</details>\n", escaped_html(heading))
            }
            None => block,
        }
    }

    /// The Markdown of as many lines as fit into `max_bytes`. `None` if there is no room, or for a part of a chart.
    fn within(self, max_bytes: usize) -> Option<String> {
        let whole = self.markdown();
        if whole.len() <= max_bytes {
            return Some(whole);
        }
        let all: Vec<String> = self.text.lines().map(|line| cut(line) + "\n").collect();
        let heading = self.heading.as_deref().map(cut);
        let first = |count: usize| {
            let rest = (count < all.len()).then(|| format!("... and {}\n", counted(all.len() - count, "more line")));
            let text = all[..count].concat() + &rest.unwrap_or_default();
            Self { heading: heading.clone(), language: self.language, text }.markdown()
        };
        let counts: Vec<usize> = (1..=all.len()).collect();
        let count = counts.partition_point(|count| first(*count).len() <= max_bytes);
        (count > 0 && self.language != CHART).then(|| first(count))
    }
}

fn cut(line: &str) -> String {
    match line.char_indices().nth(MAX_SHORTENED_LINE) {
        Some((end, _)) => format!("{}...", &line[..end]),
        None => line.to_owned(),
    }
}

fn escaped_html(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{plan::Note, testing::Lab};

    #[test]
    fn the_steps_of_each_node_are_folded() {
        let mut lab = Lab::settled(3, 1);
        lab.outdate("main-2", "kube-scheduler.service");
        lab.edit("work-1", "/etc/crictl.yaml");
        let text = markdown(&lab.plan(), &TextContext::default());
        assert!(text.starts_with("### Plan: 2 changes, 2 steps, 0 waiting\n"), "{text}");
        for heading in ["main-2", "work-1"] {
            assert!(text.contains(&format!("<details>\n<summary>{heading}</summary>\n\n```diff\n")), "{text}");
        }
        assert_eq!(text.matches("</details>").count(), 3);
    }

    #[test]
    fn text_of_users_stays_text() {
        let mut plan = Lab::settled(3, 1).plan();
        let what = "````\n</details><img src=x> @everyone [link](https://example.org)";
        plan.notes.push(Note { about: "Node work-9".to_owned(), what: what.to_owned() });
        let text = markdown(&plan, &TextContext::default());
        let (before, after) = text.split_once("note: Node work-9: ````").unwrap();
        assert!(before.ends_with("`````text\n"), "{text}");
        assert!(after.contains("@everyone [link](https://example.org)\n`````\n"), "{text}");
        assert_eq!(escaped_html("<a & b>"), "&lt;a &amp; b&gt;");
    }

    #[test]
    fn no_line_of_a_block_is_a_command_for_the_code_host() {
        let lines = ["/merge", "<!-- fmp review -->"].map(str::to_owned);
        assert_eq!(code_block("text", &lines, 100), "\n```text\n /merge\n <!-- fmp review -->\n```\n");
    }

    #[test]
    fn a_long_plan_is_shortened_and_keeps_its_decision() {
        let mut plan = Lab::bare(3, 20).plan();
        plan.notes.push(Note { about: "long".to_owned(), what: "`".repeat(20_000) });
        let (verdict, context, timeline) = (&Verdict::default(), &TextContext::default(), &Timeline::new());
        let comment = Comment { plan: &plan, verdict, context, timeline, later: &[], assumption: None };
        let whole = comment.markdown(usize::MAX);
        assert_eq!(comment.markdown(whole.len()), whole);
        for max_bytes in [1_000, 4_000, 20_000, whole.len() - 1] {
            let text = comment.markdown(max_bytes);
            assert!(text.len() <= max_bytes && text.contains(SHORTENED), "{text}");
            assert!(text.contains("a new cluster is installed on 23 hosts"), "{text}");
            assert_eq!(text.matches("<details>").count(), text.matches("</details>").count());
            assert_eq!(text.lines().filter(|line| line.starts_with("```")).count() % 2, 0, "{text}");
        }
    }
}
