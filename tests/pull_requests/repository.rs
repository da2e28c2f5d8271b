//! A git repository with a cluster's files.

use std::{
    env, fs,
    os::unix::fs::PermissionsExt as _,
    path::{Path, PathBuf},
    process::{Command, Output},
};

/// The settings with which git ignores those of this computer.
pub(crate) const GIT_SETTINGS: [(&str, &str); 2] = [("GIT_CONFIG_GLOBAL", "/dev/null"), ("GIT_CONFIG_NOSYSTEM", "1")];

/// One main node and two work nodes in the simulator.
pub(crate) const SIMULATED: &str = "[cluster]\nname = 'shop'\nkubernetes = '1.29.15'\nsettings = 3\n\
    [environment]\nkind = 'sim'\n[network]\nmode = 'routed'\npods = '10.244.0.0/16'\nservices = '10.96.0.0/16'\n\
    [nodes.main-1]\nrole = 'main'\naddress = '198.18.0.11'\n\
    [nodes.work-1]\nrole = 'work'\naddress = '198.18.0.21'\n\
    [nodes.work-2]\nrole = 'work'\naddress = '198.18.0.22'\n";

/// The program `fmp` that was built with this test, also after the folder of both was moved.
pub(crate) fn program() -> PathBuf {
    env::current_exe().unwrap().ancestors().nth(2).unwrap().join("fmp")
}

#[track_caller]
pub(crate) fn git(folder: &Path, args: &[&str]) -> String {
    let mut git = Command::new("git");
    git.current_dir(folder).envs(GIT_SETTINGS).args(["-c", "user.name=test", "-c", "user.email=test@example.org"]);
    let output = git.args(args).output().unwrap();
    assert!(output.status.success(), "git {args:?}: {}", all_output(&output));
    String::from_utf8(output.stdout).unwrap().trim().to_owned()
}

pub(crate) fn all_output(output: &Output) -> String {
    format!("{}{}", String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr))
}

#[track_caller]
pub(crate) fn assert_has(text: &str, parts: &[&str]) {
    parts.iter().for_each(|part| assert!(text.contains(part), "`{part}` is missing in:\n{text}"));
}

pub(crate) fn config_map(name: &str, value: &str) -> String {
    let metadata = format!("{{name: {name}, namespace: default}}");
    format!(
        "apiVersion: v1\nkind: ConfigMap\nmetadata: {metadata}\ndata: {{value: {}}}\n",
        serde_json::Value::from(value)
    )
}

/// A work tree in a temporary folder, with room for other things beside it.
pub(crate) struct Repository(tempfile::TempDir);

impl Repository {
    pub(crate) fn new() -> Self {
        let repository = Self(tempfile::tempdir().unwrap());
        git(repository.0.path(), &["init", "--initial-branch=main", "tree"]);
        repository.write(".gitignore", "*.sim.json*\n");
        repository.commit();
        repository
    }

    pub(crate) fn beside(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.beside("tree").join(name)
    }

    pub(crate) fn read(&self, name: &str) -> String {
        fs::read_to_string(self.path(name)).unwrap()
    }

    pub(crate) fn write(&self, name: &str, text: &str) {
        fs::create_dir_all(self.path(name).parent().unwrap()).unwrap();
        fs::write(self.path(name), text).unwrap();
    }

    /// Puts a shell script in place of a program into the folder `bin` beside the work tree.
    pub(crate) fn stand_in(&self, name: &str, script: &str) {
        fs::create_dir_all(self.beside("bin")).unwrap();
        let path = self.beside("bin").join(name);
        // It may be a link to the real program.
        _ = fs::remove_file(&path);
        fs::write(&path, format!("#!/bin/sh\n{script}\n")).unwrap();
        fs::set_permissions(&path, fs::Permissions::from_mode(0o755)).unwrap();
    }

    /// Replaces a text in `cluster.toml`.
    #[track_caller]
    pub(crate) fn edit(&self, from: &str, to: &str) {
        assert_has(&self.read("cluster.toml"), &[from]);
        self.write("cluster.toml", &self.read("cluster.toml").replacen(from, to, 1));
    }

    /// Adds a table to `cluster.toml`, before another one.
    #[track_caller]
    pub(crate) fn add(&self, table: &str, before: &str) {
        self.edit(before, &format!("{table}\n{before}"));
    }

    #[track_caller]
    pub(crate) fn git(&self, args: &[&str]) -> String {
        git(&self.path(""), args)
    }

    pub(crate) fn commit(&self) -> String {
        self.git(&["add", "--all"]);
        self.git(&["commit", "--allow-empty", "--message=change"]);
        self.git(&["rev-parse", "HEAD"])
    }

    pub(crate) fn command(&self, line: &str) -> Command {
        let mut fmp = Command::new(program());
        fmp.current_dir(self.path("")).envs(GIT_SETTINGS).env("XDG_STATE_HOME", self.beside("state"));
        fmp.env("XDG_CACHE_HOME", self.beside("cache")).args(line.split(' '));
        fmp
    }

    /// Runs `fmp`, checks its exit code, and returns all that it prints.
    #[track_caller]
    pub(crate) fn fmp(&self, line: &str, exit: i32) -> String {
        let output = self.command(line).output().unwrap();
        assert_eq!(output.status.code(), Some(exit), "fmp {line}: {}", all_output(&output));
        all_output(&output)
    }

    /// Runs `fmp`, and writes its standard output into a file beside the work tree.
    pub(crate) fn save(&self, line: &str, name: &str) -> String {
        let output = self.command(line).output().unwrap();
        assert_ne!(output.status.code(), Some(1), "fmp {line}: {}", all_output(&output));
        fs::write(self.beside(name), &output.stdout).unwrap();
        String::from_utf8(output.stdout).unwrap()
    }
}
