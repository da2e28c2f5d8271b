//! Reads machines from CSV, as spreadsheets save it.

use csv::{ReaderBuilder, StringRecord};
use miette::{IntoDiagnostic as _, miette};

use super::{
    FORMATS,
    machine::{Columns, Inventory},
};

/// What spreadsheets put between cells. It depends on the language of the system.
const SEPARATORS: [u8; 4] = *b",;\t|";

/// How many rows may stand above the headings, such as a title. A longer search would read a wrong file four times.
const MOST_TITLE_ROWS: usize = 50;

pub(super) fn read(text: &str) -> miette::Result<Inventory> {
    // The reader counts only `\n` as a line, and Excel on macOS may end lines with `\r`.
    let text = text.replace("\r\n", "\n").replace('\r', "\n");
    for separator in SEPARATORS {
        let reader =
            ReaderBuilder::new().delimiter(separator).has_headers(false).flexible(true).from_reader(text.as_bytes());
        let mut records = reader.into_records();
        let mut first_rows = records.by_ref().take(MOST_TITLE_ROWS + 1).map_while(Result::ok);
        let Some(columns) = first_rows.find_map(|row| Columns::find(cells(&row))) else { continue };
        let mut rows = Vec::new();
        for record in records {
            let record = record.into_diagnostic()?;
            let cells = cells(&record);
            let is_blank = cells.iter().find(|cell| !cell.is_empty()).is_none_or(|first| first.starts_with('#'));
            if !is_blank && !columns.are(&cells) {
                rows.push((format!("line {}", line(&text, &record)), cells));
            }
        }
        return Inventory::of_table(&columns, rows);
    }
    Err(miette!(help = FORMATS, "it is not JSON, and has no row of headings such as `name,role,address`"))
}

/// The line on which a record begins. Its position is that of the empty lines before it.
fn line(text: &str, record: &StringRecord) -> u64 {
    record.position().map_or(0, |position| {
        let rest = text.bytes().skip(usize::try_from(position.byte()).unwrap_or(usize::MAX));
        position.line() + rest.take_while(|byte| *byte == b'\n').count() as u64
    })
}

fn cells(record: &StringRecord) -> Vec<String> {
    record.iter().map(|cell| content(cell).to_owned()).collect()
}

/// A cell without spaces and without the marks that keep a spreadsheet from converting it: `="…"` and `'…`.
fn content(cell: &str) -> &str {
    let cell = cell.trim();
    // The reader keeps quotation marks that follow a space.
    let unquoted = cell.trim_start_matches('=').strip_prefix('"').and_then(|rest| rest.strip_suffix('"'));
    let cell = unquoted.unwrap_or(cell).trim_matches('\'').trim();
    if ["-", "\u{2013}", "\u{2014}", "n/a", "null"].iter().any(|none| cell.eq_ignore_ascii_case(none)) {
        ""
    } else {
        cell
    }
}
