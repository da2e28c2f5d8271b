//! Checks whether the servers of release files answer. Releases from a server that does not answer use another source.

use std::{collections::BTreeSet, thread, time::Duration};

use super::{Manifest, Release, Source};
use crate::download::{Client, DownloadError};

/// The time limit for the first answer of a server. Networks without internet access often drop packets instead of refusing them.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(5);

impl Manifest {
    /// Asks the servers from which releases would be downloaded. If a server does not answer, its releases use another source from
    /// now on. Returns whether there is such a server.
    ///
    /// Asks only for releases that can use another source, and for none of the releases `unneeded`.
    ///
    /// # Errors
    /// The certificates of this computer can't be read.
    pub(super) fn find_silent_servers(&mut self, unneeded: &[String]) -> Result<bool, DownloadError> {
        let is_needed = |release: &&Release| !unneeded.iter().any(|name| *name == release.name.as_str());
        let replaceable = self.releases.iter().filter(is_needed).filter(|release| self.is_replaceable(release));
        let urls: BTreeSet<&str> = replaceable.flat_map(|release| self.chosen(release).urls()).collect();
        let mut addresses: Vec<&str> = urls.into_iter().collect();
        addresses.dedup_by_key(|url| server(url));
        if addresses.is_empty() {
            return Ok(false);
        }
        let client = &Client::new()?;
        let silent: BTreeSet<String> = thread::scope(|scope| {
            let asked = addresses.iter().map(|url| {
                let server = server(url).replace("oci://", "https://");
                (url, scope.spawn(move || client.answers(&server, ANSWER_TIMEOUT)))
            });
            let asked: Vec<_> = asked.collect();
            let is_silent = |(url, answer): (&&str, thread::ScopedJoinHandle<'_, bool>)| {
                (!answer.join().unwrap_or(false)).then(|| server(url).to_owned())
            };
            asked.into_iter().filter_map(is_silent).collect()
        });
        let is_any_silent = !silent.is_empty();
        self.unreachable.extend(silent);
        Ok(is_any_silent)
    }

    /// Whether `release` can use another source. A release in the earlier lock keeps its source.
    fn is_replaceable(&self, release: &Release) -> bool {
        release.sources.len() > 1 && !self.locked.contains_key(&release.name)
    }
}

impl Source {
    /// Returns the addresses of the source's downloads.
    fn urls(&self) -> Box<dyn Iterator<Item = &str> + '_> {
        match self {
            Self::Url(downloads) => Box::new(downloads.values().map(|download| download.url.as_str())),
            Self::Conda(_)
            | Self::Go(_)
            | Self::C(_)
            | Self::Deb(_)
            | Self::Debs(_)
            | Self::File(_)
            | Self::Own
            | Self::Archived(_)
            | Self::Compose(_)
            | Self::Packages(_) => Box::new(std::iter::empty()),
        }
    }

    /// Returns the servers from which the source downloads files.
    pub(super) fn servers(&self) -> impl Iterator<Item = &str> {
        self.urls().map(server)
    }
}

/// Returns the scheme and the server of a URL, for example `https://dl.k8s.io`.
fn server(url: &str) -> &str {
    let rest = url.find("://").map_or(0, |at| at + 3);
    url[rest..].find('/').map_or(url, |end| &url[..rest + end])
}
