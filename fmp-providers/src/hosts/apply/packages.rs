//! Installs and updates packages of the operating system.

use std::{collections::BTreeMap, sync::Arc};

use fmp_bundle::Store;
use fmp_core::{os::Manager, resource::PackageFile};
use fmp_exec::{Applied, Failure};
use fmp_plan::action::{PackageInstall, PackagesFrom};
use tokio::io::{AsyncRead, AsyncReadExt as _};

use super::{Work, upload};
use crate::transport::{Input, quote};

const SCRIPT: &str = include_str!("scripts/packages.sh");
const UPDATE: &str = include_str!("scripts/update.sh");

/// The script that installs the packages. It runs in a separate unit on the host.
const INSTALL: &str = include_str!("scripts/packages-install.sh");

/// Installs missing packages with the package manager `manager`.
pub(super) async fn install(
    work: Work<'_>,
    manager: Manager,
    packages: &[PackageInstall],
    from: &PackagesFrom,
) -> Result<Applied, Failure> {
    let words = packages.iter().flat_map(|PackageInstall { name, quiet }| {
        [name.to_string(), if quiet.is_empty() { "-".to_owned() } else { quiet.join(",") }]
    });
    run(work, SCRIPT, manager, words.collect(), from).await
}

/// Updates packages to these versions.
pub(super) async fn update(
    work: Work<'_>,
    manager: Manager,
    versions: &BTreeMap<Arc<str>, Arc<str>>,
    from: &PackagesFrom,
) -> Result<Applied, Failure> {
    let words = versions.iter().map(|(package, version)| format!("{package}={version}"));
    run(work, UPDATE, manager, words.collect(), from).await
}

/// Runs one of the two scripts. `packages` are its arguments about packages.
async fn run(
    work: Work<'_>,
    script: &str,
    manager: Manager,
    packages: Vec<String>,
    from: &PackagesFrom,
) -> Result<Applied, Failure> {
    let files = from.files();
    let mut words = vec![manager.as_str().to_owned(), from.as_str().to_owned()];
    words.extend(packages);
    words.push("--".to_owned());
    for PackageFile { package, digest, bytes, .. } in files {
        words.extend([package.to_string(), bytes.to_string(), digest.hex()]);
    }
    let words: Vec<&str> = words.iter().map(String::as_str).collect();
    let script = format!("install={}\n{}\n{script}", quote(INSTALL), work.proxy_options());
    let content = contents(work.store, files).await?;
    let mut answer = work.run(work.host()?, &script, &words, content).await;
    for file in files {
        answer = upload::check_local_file(work.store, &file.package, file.digest, answer).await;
    }
    answer
}

/// Returns the contents of all files, one after another. The files are not compressed for the upload, because packages already
/// are compressed.
async fn contents(store: &Store, files: &[PackageFile]) -> Result<Input, Failure> {
    let mut all: Option<Box<dyn AsyncRead + Send + Unpin>> = None;
    for file in files {
        let opened = tokio::fs::File::open(store.path(file.digest)).await;
        let what = || format!("the package {} ({})", file.package, file.digest);
        let opened = opened.map_err(|error| upload::unreadable_file(what(), error))?;
        all = Some(match all {
            None => Box::new(opened),
            Some(before) => Box::new(before.chain(opened)),
        });
    }
    Ok(all.map_or(Input::Empty, Input::Reader))
}
