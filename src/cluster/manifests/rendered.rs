//! Renders folders with a kustomization or a Helm chart.

use std::{
    ffi::OsStr,
    path::{self, Path, PathBuf},
    process::Command,
    thread,
};

use fmp_core::{
    KubeVersion,
    manifest::{
        self, Folder, ManifestFile,
        chart::{self, Release},
        schema, sops,
    },
};
use miette::{IntoDiagnostic as _, miette};

use super::{complaint, ignored, programs, read, sorted_entries};
use crate::Files;

/// The names under which kustomize looks for its file.
pub(super) const KUSTOMIZATIONS: [&str; 3] = ["kustomization.yaml", "kustomization.yml", "Kustomization"];

pub(super) const CHART: &str = "Chart.yaml";
pub(super) const VALUES: &str = "values.yaml";

/// The content of a folder from which a program makes the objects.
pub(super) enum Package {
    Kustomization,
    /// The folder is a chart.
    Chart,
    /// The folder has packed charts at these paths, and perhaps values. Only one chart is allowed.
    PackedCharts(Vec<PathBuf>),
}

impl Package {
    /// The package in a folder. `None` for a folder of plain manifests.
    pub(super) fn in_folder(folder: &Path) -> Option<Self> {
        if KUSTOMIZATIONS.iter().any(|name| folder.join(name).exists()) {
            return Some(Self::Kustomization);
        }
        if folder.join(CHART).exists() {
            return Some(Self::Chart);
        }
        let entries = sorted_entries(folder).ok()?;
        let archives: Vec<_> =
            entries.iter().filter(|entry| entry.extension() == Some(OsStr::new("tgz"))).cloned().collect();
        let has_manifests = entries.iter().any(|entry| super::is_manifest(entry) && !ignored::has_values(entry));
        (!archives.is_empty() && !has_manifests).then_some(Self::PackedCharts(archives))
    }

    /// The name of the program that renders the package.
    pub(super) const fn program(&self) -> &'static str {
        match self {
            Self::Kustomization => "kubectl",
            Self::Chart | Self::PackedCharts(_) => "helm",
        }
    }

    /// The manifests or templates in `folder` that have no content at all. Their objects may still exist.
    pub(super) fn empty_files(&self, folder: &Path) -> Vec<PathBuf> {
        let folder = if matches!(self, Self::Chart) { &folder.join("templates") } else { folder };
        let is_empty = |file: &PathBuf| {
            super::is_manifest(file) && file.is_file() && read(file).is_ok_and(|text| text.trim().is_empty())
        };
        sorted_entries(folder).unwrap_or_default().into_iter().filter(is_empty).collect()
    }

    /// Makes the objects. `name` is the name of the folder in `cluster.toml`. For a chart its release is returned too.
    pub(super) fn render(
        &self,
        files: &Files,
        name: &str,
        folder: &Path,
        kubernetes: KubeVersion,
    ) -> miette::Result<(Folder, Option<Release>)> {
        let shown = folder.display().to_string();
        // helm would take a relative path that does not exist for the name of a repository, and one with `-` for a flag.
        let absolute = |path: &Path| path::absolute(path).into_diagnostic();
        let (chart, description, values) = match self {
            Self::Kustomization => {
                let mut kubectl = programs::isolated_command(files, self.program())?;
                let text = self.output(kubectl.arg("kustomize").arg(absolute(folder)?), &shown)?;
                return Ok((manifest::parse_rendered(&ManifestFile { name: shown, text })?, None));
            }
            Self::Chart => (absolute(folder)?, read(&folder.join(CHART))?, None),
            Self::PackedCharts(archives) => {
                let [archive] = &archives[..] else {
                    return Err(miette!(help = "keep one of them", "{shown} has {} packed charts", archives.len()));
                };
                (absolute(archive)?, String::new(), Some(absolute(&folder.join(VALUES))?))
            }
        };
        if let Some(file) = misnamed_values(folder) {
            return Err(miette!(help = format!("rename it to {VALUES}"), "helm would not read {}", file.display()));
        }
        if let Some(file) = encrypted_values(folder) {
            return Err(miette!(help = sops::ONLY_SECRETS, "{} is encrypted with SOPS", file.display()));
        }
        let release = Release::new(name, &description);
        let template = || {
            let mut helm = programs::isolated_command(files, self.program())?;
            helm.args(["template", "--include-crds", "--skip-tests"]).args(capabilities(kubernetes));
            helm.args(
                values
                    .iter()
                    .filter(|values| values.exists())
                    .flat_map(|values| [OsStr::new("--values"), values.as_os_str()]),
            );
            self.output(helm.arg(format!("--namespace={}", release.namespace)).args(["--", name]).arg(&chart), &shown)
        };
        let (one, other) = thread::scope(|scope| {
            let other = scope.spawn(template);
            (template(), other.join().expect("it only runs a program"))
        });
        Ok((chart::parse(&release, shown.trim_end_matches('/'), [&one?, &other?])?, Some(release)))
    }

    fn output(&self, command: &mut Command, folder: &str) -> miette::Result<String> {
        let ended = programs::run(command, self.program())?;
        if ended.status != Some(0) {
            let by_hand = match self {
                Self::Kustomization => format!("kubectl kustomize {folder}"),
                Self::Chart => format!("helm template {folder}"),
                Self::PackedCharts(_) => format!("helm template {folder}/*.tgz --values {folder}/{VALUES}"),
            };
            let help = format!(
                "`{by_hand}` prints the whole message, which may quote a password. FMP renders without a network, so \
                 everything that the folder needs has to be on this computer"
            );
            let parts: String =
                complaint::without_values(&ended.errors).iter().map(|part| format!(": {part}")).collect();
            return Err(miette!(help = help, "{} can't render {folder}{parts}", self.program()));
        }
        let text = String::from_utf8(ended.output.expose().to_vec()).into_diagnostic()?;
        if text.lines().all(|line| line.trim_start_matches('-').trim().is_empty() || line.starts_with('#')) {
            let help = "its objects are kept; to delete them, remove the folder from [components.manifests]";
            return Err(miette!(help = help, "{} makes no object from {folder}", self.program()));
        }
        Ok(text)
    }
}

/// A file such as `values.yaml.txt` in a folder without `values.yaml`. The chart would get its defaults unnoticed.
fn misnamed_values(folder: &Path) -> Option<PathBuf> {
    let is_similar = |file: &PathBuf| {
        file.file_name().is_some_and(|name| name.to_string_lossy().to_lowercase().starts_with("values.y"))
    };
    sorted_entries(folder).ok()?.into_iter().find(is_similar).filter(|_| !folder.join(VALUES).exists())
}

/// An encrypted `values.yaml` of the chart in `folder` or of its subcharts. helm would take the ciphertext for the values.
fn encrypted_values(folder: &Path) -> Option<PathBuf> {
    let own = Some(folder.join(VALUES)).filter(|file| read(file).is_ok_and(|text| sops::is_encrypted(&text)));
    // Links to folders could form a loop.
    let subcharts = sorted_entries(&folder.join("charts")).ok().filter(|_| !folder.is_symlink()).unwrap_or_default();
    own.or_else(|| subcharts.iter().find_map(|subchart| encrypted_values(subchart)))
}

/// The flags that tell a chart what this version of Kubernetes has. Versions of the API that are off by default are left out.
fn capabilities(kubernetes: KubeVersion) -> [String; 2] {
    let stable =
        schema::kinds(kubernetes.minor).filter(|(version, _)| !version.contains("alpha") && !version.contains("beta"));
    let kinds: Vec<String> = stable.map(|(version, kind)| format!("{version}/{kind}")).collect();
    [format!("--kube-version=v{kubernetes}"), format!("--api-versions={}", kinds.join(","))]
}
