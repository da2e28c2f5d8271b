//! fakepve as a program of its own. `scripts/lib/proxmox.sh` installs it and sets the variables.

use std::{
    cell::RefCell,
    env, fs,
    io::{BufRead as _, BufReader, Write as _},
    path::Path,
    process::{Child, ChildStdout, Command, Stdio},
};

use tempfile::TempDir;

use crate::support::fixtures;

pub(crate) struct Pve {
    pub(crate) port: u16,
    pub(crate) ca: String,
    program: RefCell<(Child, BufReader<ChildStdout>)>,
    folder: TempDir,
    /// The name of the recording of this run.
    scenario: Option<String>,
}

impl Pve {
    /// Starts a server. With `FMP_WRITE=1`, its answers become the recording of `scenario`.
    pub(crate) fn start(scenario: &str) -> Self {
        let mut pve = Self::unrecorded();
        pve.scenario = env::var_os("FMP_WRITE").map(|_| scenario.to_owned());
        pve
    }

    pub(crate) fn unrecorded() -> Self {
        let variable = |name| env::var_os(name).expect("run this with `./scripts/full proxmox`");
        let folder = tempfile::tempdir().unwrap();
        let mut command = Command::new(variable("FMP_PYTHON"));
        command.arg(Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/proxmox/server.py"));
        command.arg(folder.path()).arg(variable("FMP_PVE_REPORT"));
        command.args(env::var_os("FMP_PVE_SCHEMAS").iter().flat_map(env::split_paths));
        let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        let mut output = BufReader::new(child.stdout.take().unwrap());
        let port = line_of(&mut output).parse().unwrap();
        let ca = fs::read_to_string(folder.path().join("fakepve.crt")).unwrap();
        Self { port, ca, program: RefCell::new((child, output)), folder, scenario: None }
    }

    /// Runs a method of `Faults` in `server.py`.
    pub(crate) fn cause(&self, fault: &str) {
        self.command(fault);
    }

    /// The machines, disks and seeds, as JSON.
    pub(crate) fn inventory(&self) -> String {
        self.command("inventory")
    }

    /// The method and path of each request that was no question.
    pub(crate) fn changes(&self) -> Vec<String> {
        let transcript = self.transcript();
        let changes = transcript.lines().filter(|line| !line.starts_with("GET"));
        changes.filter_map(|line| line.split('\t').next()).map(str::to_owned).collect()
    }

    fn command(&self, line: &str) -> String {
        let (child, output) = &mut *self.program.borrow_mut();
        writeln!(child.stdin.as_mut().unwrap(), "{line}").unwrap();
        line_of(output)
    }

    fn transcript(&self) -> String {
        fs::read_to_string(self.folder.path().join("transcript")).unwrap_or_default()
    }
}

impl Drop for Pve {
    fn drop(&mut self) {
        let (child, _) = self.program.get_mut();
        _ = (child.kill(), child.wait());
        if let Some(scenario) = &self.scenario {
            fs::write(fixtures().join(format!("proxmox/{scenario}.tsv")), self.transcript()).unwrap();
        }
    }
}

fn line_of(output: &mut BufReader<ChildStdout>) -> String {
    output.lines().next().expect("fakepve has ended").unwrap()
}
