//! Writes a plan as Markdown for a pull request. The summary is visible, and the steps of each node are folded.
//!
//! Everything that comes from the plan is inside code blocks. So a name or a file's content never becomes markup, a link or the
//! mention of a person.

use std::fmt::Write as _;

use super::{
    line::write_line,
    summary::{self, TextContext},
    text::{plain_counts, step_groups},
    timeline::{self, Timeline},
    words::Words,
};
use crate::{Plan, plan::FORMATS, verdict::Verdict};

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
    let words = Words::of(*FORMATS.end());
    let mut out = String::new();
    _ = writeln!(out, "### {}: {}", if verdict.refuses() { "Refused plan" } else { "Plan" }, plain_counts(plan));
    let mut reasons = String::new();
    verdict.to_string().lines().for_each(|line| write_line(&mut reasons, 0, format_args!("{line}")));
    if !reasons.is_empty() {
        write_block(&mut out, "text", &reasons);
    }
    let mut facts = String::new();
    write_line(&mut facts, 0, format_args!("cluster {}", plan.cluster));
    summary::write(&mut facts, plan, context);
    write_block(&mut out, "text", &facts);
    if let Some(chart) = timeline::gantt(plan, timeline) {
        write_block(&mut out, "mermaid", &chart);
    }
    for (heading, lines) in step_groups(plan, words) {
        let mut text = String::new();
        lines.iter().for_each(|line| write_line(&mut text, 0, format_args!("{line}")));
        write_folded(&mut out, &heading, "diff", &text);
    }
    let mut waiting = String::new();
    super::waiting::write(&mut waiting, plan, words);
    plan.notes.iter().for_each(|note| write_line(&mut waiting, 0, format_args!("note: {}: {}", note.about, note.what)));
    if !waiting.is_empty() {
        write_block(&mut out, "text", waiting.trim_start_matches('\n'));
    }
    let mut basis = String::new();
    super::text::write_basis(&mut basis, plan);
    write_folded(&mut out, "made for", "text", &basis);
    out
}

/// Writes a block that is folded until a reader opens it. GitHub needs the empty lines to read the content as Markdown.
fn write_folded(out: &mut String, heading: &str, language: &str, text: &str) {
    _ = write!(out, "\n<details>\n<summary>{}</summary>\n", escaped_html(heading));
    write_block(out, language, text);
    out.push_str("\n</details>\n");
}

/// Writes a code block whose fence is longer than any row of backticks in the text.
fn write_block(out: &mut String, language: &str, text: &str) {
    let longest_row = text.split(|c| c != '`').map(str::len).max().unwrap_or(0);
    let fence = "`".repeat(3.max(longest_row + 1));
    _ = write!(out, "\n{fence}{language}\n{text}{fence}\n");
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
}
