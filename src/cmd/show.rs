//! `fmp show`: prints a saved plan, one of its steps, or a text that it writes.

use std::io::IsTerminal as _;

use fmp::apply::Refusal;
use fmp_core::observed::Observed;
use fmp_plan::render::{self, TextContext};
use miette::miette;

use super::{Exit, cli::ShowArgs, output};

/// `fmp show`.
pub(crate) fn run(args: &ShowArgs) -> miette::Result<Exit> {
    let plan = fmp::plans::read(&args.plan)?;
    let Some(wanted) = &args.step else {
        super::plan::print(&plan, args.format, TextContext::default)?;
        let refusal = Refusal::if_invalid(&plan).inspect(|refusal| output::print_note(&refusal.to_string()));
        return Ok(Exit::success_if(refusal.is_none()));
    };
    let text = render::written_text(&plan, wanted);
    if let Some(step) = plan.steps.iter().find(|step| step.id.as_str() == wanted) {
        let manifest = text.map(|text| format!("\n{text}"));
        output::pager::print(&(render::step(step) + &printable(&manifest.unwrap_or_default())));
    } else if let Some(text) = text {
        let observed = args.observed.as_deref().map(fmp::plans::read_observation).transpose()?;
        let difference = observed.and_then(|observed| difference(&observed, wanted, text));
        output::pager::print(&printable(&difference.unwrap_or_else(|| text.to_owned())));
    } else {
        return Err(miette!(
            help = "`fmp show PLAN` lists the steps, and the files that they write",
            "the plan has no step `{wanted}` and writes no such file"
        ));
    }
    Ok(Exit::Success)
}

/// The difference between a file on its host and the text that the plan writes there. `None` if the observation does not have
/// the file's text.
fn difference(observed: &Observed, file: &str, text: &str) -> Option<String> {
    let (node, path) = render::node_and_path(file)?;
    let seen = observed.host(&node.parse().ok()?)?.files.get(path)?.known()?;
    let Some(before) = &seen.text else {
        output::print_note("the observation does not have the present text of this file");
        return None;
    };
    let difference = similar::TextDiff::from_lines(&**before, text);
    Some(difference.unified_diff().header(&format!("{path} on {node}"), "the plan").to_string())
}

/// A text as it can be printed. On a terminal, control characters are escaped, so that a file can't move the cursor.
pub(super) fn printable(text: &str) -> String {
    if !std::io::stdout().is_terminal() {
        return text.to_owned();
    }
    let escaped =
        |c: char| if c.is_control() && c != '\n' && c != '\t' { c.escape_default().to_string() } else { c.to_string() };
    text.chars().map(escaped).collect()
}
