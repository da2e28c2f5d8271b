//! Runs the programs that turn files into manifests: helm, kubectl and sops.

use std::{
    io::{self, Read},
    path::{self, PathBuf},
    process::{Command, Stdio},
    sync::mpsc,
    thread,
    time::Duration,
};

use fmp_core::Secret;
use miette::{IntoDiagnostic as _, WrapErr as _, miette};

use crate::Files;

/// The time limit of one program. The largest public charts take a few seconds.
const TIME_LIMIT: Duration = Duration::from_mins(2);

/// A program that has ended.
pub(super) struct Ended {
    /// The exit status. `None` after a signal.
    pub(super) status: Option<i32>,
    pub(super) output: Secret,
    pub(super) errors: String,
}

/// The path of a program of the bundle, if the store has it.
pub(crate) fn in_store(files: &Files, name: &str) -> Option<PathBuf> {
    let digest = files.read_lock().ok()?.entry(name)?.digest;
    path::absolute(files.open_store().ok()?.path(digest)).ok().filter(|path| path.exists())
}

/// A command for the bundle's program. Without a bundle, as on the computer of a reviewer, it is the program in `PATH`.
pub(super) fn command(files: &Files, name: &str) -> miette::Result<Command> {
    let in_path = || {
        std::env::split_paths(&std::env::var_os("PATH")?).map(|folder| folder.join(name)).find(|path| path.is_file())
    };
    let missing = || {
        miette!(help = "run `fmp bundle build`, which adds it", "the manifests need {name}, and the bundle lacks it")
    };
    Ok(Command::new(in_store(files, name).or_else(in_path).ok_or_else(missing)?))
}

/// Like [`command`], for a program whose output must depend only on its files. It finds no settings, no cluster, no other program, and
/// only a proxy that refuses all connections.
pub(super) fn isolated_command(files: &Files, name: &str) -> miette::Result<Command> {
    let mut command = command(files, name)?;
    let proxies = ["HTTP_PROXY", "HTTPS_PROXY"].map(|name| (name, "http://127.0.0.1:0"));
    command.env_clear().envs([("HOME", "/nonexistent"), ("PATH", "/nonexistent")]).envs(proxies);
    Ok(command)
}

/// Runs a program to its end. Its output goes through a pipe into memory.
pub(super) fn run(command: &mut Command, name: &str) -> miette::Result<Ended> {
    let child = command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn();
    let mut child = child.into_diagnostic().wrap_err_with(|| format!("{name} can't be started"))?;
    let readers = [read_all(child.stdout.take()), read_all(child.stderr.take())];
    let read = |reader: &mpsc::Receiver<_>| reader.recv_timeout(TIME_LIMIT).ok();
    let Some((output, errors)) = read(&readers[0]).and_then(|output| Some((output, read(&readers[1])?))) else {
        _ = child.kill().and_then(|()| child.wait());
        return Err(miette!("{name} has not ended after {} minutes", TIME_LIMIT.as_secs() / 60));
    };
    let (status, errors) = (child.wait().into_diagnostic()?.code(), errors.into_diagnostic()?);
    Ok(Ended {
        status,
        output: output.into_diagnostic()?,
        errors: String::from_utf8_lossy(errors.expose()).trim().to_owned(),
    })
}

fn read_all(pipe: Option<impl Read + Send + 'static>) -> mpsc::Receiver<io::Result<Secret>> {
    let (sender, receiver) = mpsc::channel();
    thread::spawn(move || {
        let mut bytes = Vec::new();
        let read = pipe.map_or(Ok(0), |mut pipe| pipe.read_to_end(&mut bytes));
        sender.send(read.map(|_| Secret::new(bytes)))
    });
    receiver
}
