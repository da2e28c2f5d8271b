//! Colours plans and the status for a terminal.

use std::fmt::Write as _;

use anstream::{AutoStream, ColorChoice};
use clap::builder::styling::{AnsiColor, Style};
use fmp::status::{Line, Weight};

/// Whether standard output shows colours. `NO_COLOR` switches them off.
fn has_colours() -> bool {
    AutoStream::choice(&std::io::stdout()) != ColorChoice::Never
}

/// Colours the text of a plan if standard output shows colours.
pub(crate) fn plan(text: &str) -> String {
    if has_colours() { coloured_plan(text) } else { text.to_owned() }
}

/// Joins the lines of a status, and colours the verdict, problems and notices if standard output shows colours.
pub(crate) fn status(lines: &[Line]) -> String {
    let (mut out, has_colours) = (String::new(), has_colours());
    for (number, Line { weight, text, .. }) in lines.iter().enumerate() {
        let colour = match weight {
            Weight::Problem => Some(AnsiColor::Red),
            Weight::Notice => Some(AnsiColor::Yellow),
            _ => (number == 0).then_some(AnsiColor::Green),
        };
        let style = if number == 0 { Style::new().bold() } else { Style::new() }.fg_color(colour.map(Into::into));
        let style = if has_colours { style } else { Style::new() };
        _ = writeln!(out, "{style}{text}{style:#}");
    }
    out
}

fn coloured_plan(text: &str) -> String {
    let mut out = String::with_capacity(text.len() * 2);
    let mut lines = text.lines().peekable();
    while let Some(line) = lines.next() {
        let has_lines_below = lines.peek().is_some_and(|next| indent(next) > indent(line));
        let style = style_of_line(line, has_lines_below);
        _ = writeln!(out, "{style}{line}{style:#}");
    }
    out
}

fn indent(line: &str) -> usize {
    line.len() - line.trim_start().len()
}

/// The style of a line. Its sign says what happens: `+` created, `~` changed, `-` removed, `!` restarted. The lines of a diff
/// begin with `|`.
fn style_of_line(line: &str, has_lines_below: bool) -> Style {
    let text = line.trim_start();
    let colour = match text.split_once(' ') {
        Some(("+", _)) => Some(AnsiColor::Green),
        Some(("~", _)) => Some(AnsiColor::Yellow),
        Some(("-", _)) => Some(AnsiColor::Red),
        Some(("!", _)) => Some(AnsiColor::Magenta),
        Some(("|", changed)) if changed.starts_with('+') => Some(AnsiColor::Green),
        Some(("|", changed)) if changed.starts_with('-') => Some(AnsiColor::Red),
        Some(("|", changed)) if changed.starts_with('@') => Some(AnsiColor::Cyan),
        _ if line == "deletes" => Some(AnsiColor::Red),
        _ => None,
    };
    let is_heading = indent(line) == 0 && has_lines_below;
    let style = if is_heading { Style::new().bold() } else { Style::new() };
    style.fg_color(colour.map(Into::into))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn colours_change_no_character_of_the_text() {
        let text = "plan for x, format 2\ndeletes\n  Namespace shop\n\nsteps\n  work-1\n    ~ files: write 1 files\n      | -a\n";
        let coloured = coloured_plan(text);
        assert_eq!(anstream::adapter::strip_str(&coloured).to_string(), text);
        assert!(
            coloured.contains("\u{1b}[33m    ~ files") && coloured.contains("\u{1b}[31m      | -a"),
            "{coloured:?}"
        );
    }
}
