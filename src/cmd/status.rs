//! `fmp status`: a verdict, and a short overview of etcd, the apiservers, the nodes and the entrances.

use std::{io::IsTerminal as _, time::Duration};

use fmp::{Cluster, status::Status};
use miette::IntoDiagnostic as _;

use super::{Exit, cli::StatusArgs, output, signals};

/// The pause between two observations of `--watch`.
const PAUSE: Duration = Duration::from_secs(2);

/// Moves the cursor to the top left corner, and erases the screen.
const CLEAR_SCREEN: &str = "\u{1b}[H\u{1b}[J";

/// `fmp status`. The exit code is 1 if something does not run that should.
pub(crate) async fn run(open: impl Fn() -> fmp::Result<Cluster>, args: &StatusArgs) -> miette::Result<Exit> {
    if args.watch {
        return watch(open, args).await;
    }
    let status = fmp::status(&open()?).await?;
    if args.json {
        output::print_json(&status)?;
    } else {
        output::print(&output::colour::status(&status.lines()));
    }
    Ok(Exit::success_if(status.healthy))
}

/// Shows the status whenever it changes, until a signal asks to stop or nobody reads the output. The exit code is that of the last
/// status.
async fn watch(open: impl Fn() -> fmp::Result<Cluster>, args: &StatusArgs) -> miette::Result<Exit> {
    let mut cluster = open()?;
    let mut requests = signals::requests_to_stop();
    let (mut shown, mut is_healthy) = (String::new(), false);
    loop {
        let next = async {
            if !shown.is_empty() {
                tokio::time::sleep(PAUSE).await;
            }
            // Somebody may edit `cluster.toml` meanwhile. An unchanged cluster keeps its connections.
            if let Some(edited) = open().ok().filter(|opened| opened.spec() != cluster.spec()) {
                cluster = edited;
            }
            fmp::status(&cluster).await
        };
        let status = tokio::select! {
            status = next => status?,
            Some(()) = requests.recv() => break,
        };
        is_healthy = status.healthy;
        let text = watched_text(&status, args)?;
        if text != shown && !output::try_print(&text) {
            break;
        }
        shown = text;
    }
    Ok(Exit::success_if(is_healthy))
}

/// A line of JSON, a text that replaces the screen, or a text for a log.
fn watched_text(status: &Status, args: &StatusArgs) -> miette::Result<String> {
    if args.json {
        return Ok(serde_json::to_string(status).into_diagnostic()? + "\n");
    }
    let mut lines = status.lines();
    let Some((columns, rows)) = terminal_size::terminal_size().filter(|_| std::io::stdout().is_terminal()) else {
        return Ok(format!("{status}\n"));
    };
    // The verdict must not scroll away. Two rows are for the last line and the cursor.
    let mut used = 2;
    let fitting = lines.iter().take_while(|line| {
        used += line.text.chars().count().div_ceil(columns.0.into());
        used <= rows.0.into()
    });
    let hidden = lines.split_off(fitting.count()).len();
    let hidden = if hidden == 0 { String::new() } else { format!("{hidden} more lines: `fmp status`. ") };
    Ok(format!("{CLEAR_SCREEN}{}{hidden}Ctrl-C stops watching.\n", output::colour::status(&lines)))
}
