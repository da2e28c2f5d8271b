//! The authorities that simulated apiservers publish for extensions of the API. Apiservers never remove an authority.

use std::{collections::BTreeSet, sync::LazyLock};

use fmp_core::{
    NodeName,
    observed::{ExtensionTrust, ObjectSeen},
    paths::EXTENSION_TRUST,
    resource::{Authority, KeyNumber},
};
use fmp_exec::{Applied, Failure};

use super::{World, api::APISERVER, host::Host};

/// The first authorities of the kinds that apiservers publish: those of clients and of other apiservers.
const PUBLISHED: [Authority; 2] = [Authority::Cluster, Authority::FrontProxy];

/// The paths of all authorities of these kinds. They are made once, since the world needs them after every change.
static PUBLISHED_PATHS: LazyLock<BTreeSet<String>> = LazyLock::new(|| {
    let all = PUBLISHED.into_iter().flat_map(|first| KeyNumber::all().map(move |number| first.with_number(number)));
    all.map(|authority| authority.certificate().to_owned()).collect()
});

impl Host {
    /// The authorities that this host's apiserver publishes, if it answers.
    fn published_authorities(&self) -> BTreeSet<String> {
        let (Some(first), Some(last)) = (PUBLISHED_PATHS.first(), PUBLISHED_PATHS.last()) else {
            return BTreeSet::new();
        };
        let paths = self
            .files
            .range::<String, _>(first..=last)
            .map(|(path, _)| path)
            .filter(|path| PUBLISHED_PATHS.contains(*path));
        let known: BTreeSet<String> = self.keys_of_authorities(paths).into_iter().collect();
        self.trusted_by(APISERVER).unwrap_or_default().intersection(&known).cloned().collect()
    }
}

impl World {
    pub(super) fn extension_trust(&self) -> ExtensionTrust {
        self.objects.get(EXTENSION_TRUST).and_then(ObjectSeen::answer).unwrap_or_default()
    }

    fn authorities_of_apiservers(&self) -> BTreeSet<String> {
        self.mains()
            .filter(|(_, host)| host.answers(APISERVER))
            .flat_map(|(_, host)| host.published_authorities())
            .collect()
    }

    /// Publishes the authorities of each apiserver that answers. The world stores nothing as long as the cluster has had only its
    /// first authorities.
    pub(crate) fn publish_authorities(&mut self) {
        let present = self.authorities_of_apiservers();
        if !self.objects.contains_key(EXTENSION_TRUST) && present.len() <= PUBLISHED.len() {
            return;
        }
        let mut trust = self.extension_trust();
        trust.published.extend(present);
        self.objects.insert(EXTENSION_TRUST.to_owned(), trust.to_object());
    }

    /// Deletes the published authorities, so that the apiservers publish their present ones.
    pub(crate) fn forget_authorities(&mut self, by: Option<&NodeName>) -> Result<Applied, Failure> {
        self.check_api(by)?;
        let published = self.authorities_of_apiservers();
        if self.extension_trust().published == published {
            return Ok(Applied::AlreadyDone);
        }
        self.objects.insert(EXTENSION_TRUST.to_owned(), ExtensionTrust { published }.to_object());
        Ok(Applied::Done)
    }
}
