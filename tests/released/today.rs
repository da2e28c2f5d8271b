//! Today's program, run in a copy of a folder that an earlier release left behind.

use std::{
    env, fs,
    path::{Path, PathBuf},
    process::Command,
};

use tempfile::TempDir;

/// How a command ended.
#[derive(Debug)]
pub(crate) struct Ended {
    pub(crate) code: i32,
    pub(crate) stdout: String,
    pub(crate) stderr: String,
}

/// A copy of a folder, with a home directory of its own.
pub(crate) struct Copy(TempDir);

/// Where everything lies that earlier releases left behind.
pub(crate) fn released() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/released")
}

impl Copy {
    /// An empty folder.
    pub(crate) fn empty() -> Self {
        Self(tempfile::tempdir().unwrap())
    }

    /// A copy of the folder `from`, with all that is in it.
    pub(crate) fn of(from: &Path) -> Self {
        let copy = Self::empty();
        copy_all(from, copy.0.path());
        copy
    }

    pub(crate) fn path(&self, name: impl AsRef<Path>) -> PathBuf {
        self.0.path().join(name)
    }

    /// Runs `fmp`.
    pub(crate) fn fmp<'a>(&self, args: impl IntoIterator<Item = &'a str>) -> Ended {
        self.run(Command::new(env!("CARGO_BIN_EXE_fmp")), args)
    }

    /// Runs `fmp`, which finds the programs in `folder` before those of this computer.
    pub(crate) fn fmp_with_programs<'a>(
        &self,
        folder: impl AsRef<Path>,
        args: impl IntoIterator<Item = &'a str>,
    ) -> Ended {
        let mut command = Command::new(env!("CARGO_BIN_EXE_fmp"));
        let path = env::var("PATH").unwrap_or_default();
        command.env("PATH", format!("{}:{path}", self.path(folder).display()));
        self.run(command, args)
    }

    fn run<'a>(&self, mut command: Command, args: impl IntoIterator<Item = &'a str>) -> Ended {
        command.current_dir(self.0.path()).args(args).env("HOME", self.path("home"));
        for (name, folder) in [("XDG_STATE_HOME", "state"), ("XDG_CACHE_HOME", "cache")] {
            command.env(name, self.path(folder));
        }
        let output = command.output().unwrap();
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
        let code = output.status.code().unwrap_or(-1);
        Ended { code, stdout: text(&output.stdout), stderr: text(&output.stderr) }
    }
}

fn copy_all(from: &Path, to: &Path) {
    for entry in fs::read_dir(from).unwrap() {
        let entry = entry.unwrap();
        let target = to.join(entry.file_name());
        if entry.file_type().unwrap().is_dir() {
            fs::create_dir(&target).unwrap();
            copy_all(&entry.path(), &target);
        } else {
            fs::copy(entry.path(), target).unwrap();
        }
    }
}
