//! `fmp machines import`: writes the machines that another tool lists into `cluster.toml`.
//!
//! The input is the JSON of `tofu output` or `terraform output`, the JSON of `ansible-inventory --list`, or a CSV file. An import
//! adds nodes and changes their values. It never removes or retires a node, and it keeps the comments of the file.

mod ansible;
mod edit;
mod machine;
mod opentofu;
mod sheet;
#[cfg(test)]
mod tests;

use std::{
    fs,
    io::Read,
    net::{IpAddr, Ipv4Addr, ToSocketAddrs as _},
    os::unix::fs::PermissionsExt as _,
};

use fmp_core::{
    NodeName,
    spec::{self, Code, Problem},
    text,
};
use miette::{IntoDiagnostic as _, WrapErr as _, miette};
use serde_json::Value;

use self::machine::Inventory;
use crate::{ErrorKind, Files, Result, error::WithKind as _, replace::replace_file};

/// The size in bytes of the largest input. Ansible repeats all variables for each host: about 20 kB with Kubespray's.
const LARGEST_INPUT: u64 = 128 << 20;

/// What to pass to an import.
const FORMATS: &str = "pass the output of `tofu output -json` or of `ansible-inventory --list`, or a CSV file with the \
                       columns name, role and address";

/// What an import has done.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Imported {
    /// The nodes that got a table.
    pub added: Vec<NodeName>,
    /// The values that changed in existing tables, each as a line for people.
    pub changed: Vec<String>,
    /// The nodes of `cluster.toml` that the input lacks. They stay in the file.
    pub missing: Vec<String>,
    /// What the import has left out or assumed, each as a sentence.
    pub notes: Vec<String>,
}

impl Imported {
    /// Whether `cluster.toml` was written.
    pub fn has_changes(&self) -> bool {
        !self.added.is_empty() || !self.changed.is_empty()
    }
}

/// Writes the machines in `input` into `cluster.toml`. Errors call the input `name`.
///
/// The file may be incomplete afterwards, for example with two main nodes. [`Files::read_spec_of_machines`] says so.
///
/// # Errors
/// The input has none of the three formats, lists no node, or has a value that `cluster.toml` does not take. The file stays as it
/// is then.
///
/// # Example
/// ```
#[doc = in_folder!("new")]
/// let sheet = "name,role,address\nwork-2,work,198.18.0.22\n";
/// let imported = fmp::import(&fmp::Files::from("cluster.toml"), "machines.csv", sheet.as_bytes())?;
/// assert_eq!(imported.added[0].as_str(), "work-2");
/// # Ok(()) }
/// ```
pub fn import(files: &Files, name: &str, input: impl Read) -> Result<Imported> {
    let inventory = read(input).wrap_err_with(|| format!("{name} can't be imported")).kind(ErrorKind::Input)?;
    let (file, before, profiles) = files.read_cluster_file().kind(ErrorKind::Config)?;
    let (after, imported) = edit::merge(&before, inventory, &resolve)
        .wrap_err_with(|| format!("{name} can't be imported into {file}"))
        .kind(ErrorKind::Input)?;
    if !imported.has_changes() {
        return Ok(imported);
    }
    if let Err(problems) = spec::parse_machines(&format!("{file} with the imported nodes"), &after, &profiles)
        && !problems.iter().all(is_gap)
    {
        return Err(ErrorKind::Input.error(miette::Report::new(problems).wrap_err(format!("{file} stays as it is"))));
    }
    write(files, &after).kind(ErrorKind::Io)?;
    Ok(imported)
}

/// Whether the problem is something that the file lacks. A person can add it after the import.
fn is_gap(problem: &Problem) -> bool {
    use Code::{EvenMains, MissingKey, NoImageStorage, NoMain, TooFewMains, TooFewWorkers};
    matches!(problem.code(), EvenMains | MissingKey | NoImageStorage | NoMain | TooFewMains | TooFewWorkers)
}

/// Reads an input of any format.
fn read(input: impl Read) -> miette::Result<Inventory> {
    let mut bytes = Vec::new();
    input.take(LARGEST_INPUT + 1).read_to_end(&mut bytes).into_diagnostic()?;
    if bytes.len() as u64 > LARGEST_INPUT {
        return Err(miette!("it is larger than 128 MiB, the limit for an import"));
    }
    let text = decode(&bytes)?;
    let inventory = if text.trim_start().starts_with(['{', '[']) {
        let json: Value =
            serde_json::from_str(&text).map_err(|error| miette!(help = FORMATS, "it is not JSON: {error}"))?;
        if json.get("_meta").is_some() { ansible::read(&json)? } else { opentofu::read(&json)? }
    } else if text.trim().is_empty() {
        return Err(miette!(help = "look for an error of the program that wrote it", "it is empty"));
    } else {
        sheet::read(&text)?
    };
    inventory.checked()
}

/// Spreadsheets on Windows save CSV in a code page, such as Windows-1251. All values that FMP takes are ASCII, so the code page
/// does not matter.
fn decode(bytes: &[u8]) -> miette::Result<String> {
    if bytes.starts_with(b"PK\x03\x04") {
        return Err(miette!(help = "save the sheet as CSV", "it is a workbook or a ZIP archive"));
    }
    match text::decode(bytes) {
        Err(text::NotText::Encoding { .. }) => Ok(bytes.iter().copied().map(char::from).collect()),
        decoded => decoded.map(String::from).into_diagnostic(),
    }
}

/// The IPv4 addresses that this computer's resolver knows for a host.
fn resolve(host: &str) -> Vec<Ipv4Addr> {
    let found = (host, 0).to_socket_addrs().into_iter().flatten();
    found.filter_map(|socket| if let IpAddr::V4(address) = socket.ip() { Some(address) } else { None }).collect()
}

/// Replaces `cluster.toml`. The file keeps its mode and its line ends, so that a diff shows only the import.
fn write(files: &Files, text: &str) -> miette::Result<()> {
    let mode = fs::metadata(&files.file).into_diagnostic()?.permissions().mode();
    let before = fs::read(&files.file).into_diagnostic()?;
    let mark = if before.starts_with("\u{feff}".as_bytes()) { "\u{feff}" } else { "" };
    let line_end = if before.windows(2).any(|pair| pair == b"\r\n") { "\r\n" } else { "\n" };
    replace_file(&files.file, Some(mode & 0o777), |out| write!(out, "{mark}{}", text.replace('\n', line_end)))
}
