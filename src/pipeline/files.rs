//! Writes the file of a pipeline into a repository.

use std::{
    fs,
    path::{Path, PathBuf},
};

use fmp_core::spec::{Environment, Spec};
use miette::{IntoDiagnostic as _, WrapErr as _, miette};

use super::CodeHost;
use crate::{
    Files, Result,
    cluster::checkout::{git, place_in_repository},
    replace::replace_file,
};

const GITHUB: &str = include_str!("templates/github.yml");
const GITLAB: &str = include_str!("templates/gitlab.yml");

/// The only file that GitLab reads by itself.
const GITLAB_ROOT: &str = ".gitlab-ci.yml";

/// Where a cluster's files are in their repository.
#[derive(Debug)]
pub struct Place {
    root: PathBuf,
    /// The options with which `fmp` finds the files from `root`, each after a space.
    options: String,
}

impl Place {
    /// Finds the repository of the files.
    ///
    /// # Errors
    /// There is none, or a path has characters that mean something to a shell or to YAML.
    pub fn find(files: &Files) -> Result<Self> {
        let (root, _) = place_in_repository(files.folder())?;
        let mut options = String::new();
        for (option, path) in [("file", Some(&files.file)), ("lock", files.lock.as_ref())] {
            let Some(path) = path else { continue };
            let (its_root, below) = place_in_repository(path.parent().unwrap_or(Path::new("")))?;
            let below = below.join(path.file_name().unwrap_or_default()).display().to_string();
            if its_root != root || !is_plain(&below) {
                let help = "its path in the repository may have only letters, digits and `._/-+`";
                return Err(miette!(help = help, "a pipeline can't name {}", path.display()).into());
            }
            options.extend((below != "cluster.toml").then(|| format!(" --{option}={below}")));
        }
        Ok(Self { root, options })
    }

    /// Writes the pipeline for a cluster. Returns lines that say what was written and what is left to do.
    ///
    /// # Errors
    /// The pipeline's file exists with another content, or can't be written.
    pub fn write(&self, host: CodeHost, spec: &Spec) -> Result<Vec<String>> {
        let (path, template) = match host {
            CodeHost::GitHub => (format!(".github/workflows/fmp-{}.yml", spec.name), GITHUB),
            CodeHost::GitLab => (format!(".gitlab/fmp-{}.yml", spec.name), GITLAB),
        };
        // A simulated cluster has no bundle.
        let is_needed = |line: &&str| spec.environment != Environment::Sim || !line.contains(" bundle ");
        let text = (template.split_inclusive('\n').filter(is_needed).collect::<String>())
            .replace("@CLUSTER@", &spec.name)
            .replace("@BRANCH@", &self.default_branch())
            .replace("@MAX_SIZE@", &host.max_bytes().to_string())
            .replace("@OPTIONS@", &self.options);
        let mut lines = vec![self.create(&path, &text)?];
        if host == CodeHost::GitLab {
            let include = format!("include:\n  - local: {path}\n");
            match fs::read_to_string(self.root.join(GITLAB_ROOT)) {
                Ok(own) if own.contains(&path) => {}
                // A second key `include` would replace the first one.
                Ok(own) if own.lines().any(|line| line.starts_with("include:")) => {
                    lines.push(format!("add this to the list `include` in {GITLAB_ROOT}:\n  - local: {path}"));
                }
                Ok(_) => lines.push(format!("add this to {GITLAB_ROOT}:\n{}", include.trim_end())),
                Err(_) => lines.push(self.create(GITLAB_ROOT, &include)?),
            }
        }
        lines.push("the first lines of the pipeline say which settings the repository needs".to_owned());
        Ok(lines)
    }

    /// The default branch of the remote repository, or else the usual one, or else the present one.
    fn default_branch(&self) -> String {
        let ask = |args: &[&str]| git(&self.root, args);
        let remote = ask(&["symbolic-ref", "refs/remotes/origin/HEAD"]);
        let remote = remote.and_then(|name| Some(name.strip_prefix("refs/remotes/origin/")?.to_owned()));
        let exists = |name: &String| ask(&["rev-parse", "--verify", &format!("refs/heads/{name}")]).is_some();
        let usual = || ["main", "master"].map(str::to_owned).into_iter().find(exists);
        let branch = remote.or_else(usual).or_else(|| ask(&["symbolic-ref", "--short", "HEAD"]));
        branch.filter(|branch| is_plain(branch)).unwrap_or_else(|| "main".to_owned())
    }

    fn create(&self, name: &str, text: &str) -> miette::Result<String> {
        let path = self.root.join(name);
        if fs::read(&path).is_ok_and(|present| present == text.as_bytes()) {
            return Ok(format!("{name} is up to date"));
        }
        if fs::symlink_metadata(&path).is_ok() {
            let help = "to get a new one, delete it first; `git diff` then shows what differs";
            return Err(miette!(help = help, "{name} exists already, and stays as it is"));
        }
        let folder = path.parent().map_or(Ok(()), fs::create_dir_all);
        folder.into_diagnostic().wrap_err_with(|| format!("{name} can't be written"))?;
        replace_file(&path, None, |out| out.write_all(text.as_bytes()))?;
        Ok(format!("wrote {name}"))
    }
}

/// Whether a name means nothing to a shell or to YAML.
fn is_plain(name: &str) -> bool {
    name.chars().all(|c| c.is_alphanumeric() || "._/-+".contains(c))
}
