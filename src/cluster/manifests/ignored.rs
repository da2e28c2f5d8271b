//! Finds files that are meant to change what a folder makes, and that helm or kustomize would not read.

use std::path::{Path, PathBuf};

use super::{
    read,
    rendered::{CHART, VALUES},
    sorted_entries,
};

/// The words with which users name the values of their own sites.
const WORDS_OF_SITES: [&str; 12] = [
    "custom",
    "dev",
    "development",
    "local",
    "my",
    "override",
    "overrides",
    "prod",
    "production",
    "stage",
    "staging",
    "test",
];

const SEPARATORS: [char; 4] = ['-', '_', '.', ' '];

/// A file such as `kustomization.yaml.txt` or `Chart.yml` in a folder of plain manifests, with the name that it should have.
pub(super) fn misnamed_package(folder: &Path) -> Option<(PathBuf, &'static str)> {
    sorted_entries(folder).ok()?.into_iter().filter(|file| file.is_file()).find_map(|file| {
        let right = match yaml_stem(&file)?.as_str() {
            "kustomization" => "kustomization.yaml",
            "chart" => CHART,
            _ => return None,
        };
        // A manifest may have such a name too, as that of a Kustomization of Flux.
        let is_object =
            read(&file).is_ok_and(|text| text.contains("metadata") && !text.contains("kustomize.config.k8s.io"));
        (!(super::is_manifest(&file) && is_object)).then_some((file, right))
    })
}

/// A file such as `values-prod.yaml` beside a chart, unless `.helmignore` names it.
pub(super) fn other_values(folder: &Path) -> Option<PathBuf> {
    let patterns = read(&folder.join(".helmignore")).unwrap_or_default();
    // Published charts come with examples, such as `values.openshift.yaml`.
    let is_published = read(&folder.join(CHART)).is_ok_and(|text| {
        text.lines().any(|line| ["home:", "maintainers:", "sources:"].iter().any(|key| line.starts_with(key)))
    });
    let is_example = |file: &Path| {
        let stem = yaml_stem(file).unwrap_or_default();
        is_published && stem != "values" && !stem.split(SEPARATORS).any(|word| WORDS_OF_SITES.contains(&word))
    };
    let is_listed = |file: &Path| {
        let name = file.file_name().unwrap_or_default().to_string_lossy();
        patterns.lines().map(|line| line.trim().trim_start_matches('/')).any(|pattern| match pattern.split_once('*') {
            Some((start, end)) => name.strip_prefix(start).is_some_and(|rest| rest.ends_with(end)),
            None => name == pattern,
        })
    };
    sorted_entries(folder)
        .ok()?
        .into_iter()
        .find(|file| has_values(file) && !file.ends_with(VALUES) && !is_listed(file) && !is_example(file))
}

/// Whether the name of a file says that it has values for a chart.
pub(super) fn has_values(file: &Path) -> bool {
    let is_of_values = |stem: String| stem.split(SEPARATORS).any(|word| word == "values") && !stem.contains("schema");
    !super::is_hidden(file) && yaml_stem(file).is_some_and(is_of_values)
}

/// The name of a YAML file in lower case and without its endings. Editors on Windows add `.txt`.
fn yaml_stem(file: &Path) -> Option<String> {
    let name = file.file_name()?.to_str()?.to_lowercase();
    let name = name.trim_end_matches(".txt");
    let stem = name.trim_end_matches(".yaml").trim_end_matches(".yml");
    (stem != name || stem == "kustomization").then(|| stem.to_owned())
}
