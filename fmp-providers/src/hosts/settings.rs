//! How a [`HostProvider`] is created and configured.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::PathBuf,
    sync::Arc,
};

use fmp_bundle::Store;
use fmp_core::{
    Digest, NodeName,
    bundle::{Entry, Kind, Lock},
    credentials::Credentials,
    host_program,
    manifest::sops::SecretValues,
    paths::{self, key},
    profile::Directories,
};

use super::{ApiLoad, Deliveries, HostCredentials, HostProvider, Managed, Packing, ledger};
use crate::transport::Transport;

/// The settings of a [`HostProvider`]. Start with `HostSettings::default()` and set the fields that you need.
#[derive(Debug, Default)]
#[non_exhaustive]
pub struct HostSettings {
    /// The bundle's lock. If it has the program `fmp-host`, steps use this program; otherwise scripts and kubectl do its work. Images
    /// that the lock does not have are unpinned.
    pub bundle: Option<Lock>,
    /// How programs and images are sent to hosts that lack the program `fmp-host`.
    pub packing: Packing,
    /// The folders in which containerd, etcd and the kubelet keep their data on the hosts.
    pub directories: Directories,
    /// The files on this computer whose content goes into Secrets, by the digest that each had when it was read.
    pub secret_files: BTreeMap<Digest, PathBuf>,
    /// The values of Secrets from encrypted manifests.
    pub secret_values: SecretValues,
    /// The nodes' credentials for the registry, or why they can't be read. With an error, the provider reports the files that
    /// contain credentials as unknown and does not write them.
    pub registry_credentials: Option<Result<Credentials, String>>,
    /// The same for the keys of the storage for backups.
    pub storage_keys: Option<Result<Credentials, String>>,
    /// The environment variables with which programs on the hosts download packages and images through a proxy.
    pub proxy: Vec<(&'static str, String)>,
    /// Separate connections to mains for the lease, so that large uploads can't delay its renewal. For a main without one, the
    /// usual connection is used.
    pub lease_links: BTreeMap<NodeName, Arc<dyn Transport>>,
    /// The hosts that a person has declared to belong to the cluster. [`HostProvider::destroy`] cleans them even if they show
    /// another installer or another machine id.
    pub adopted: BTreeSet<NodeName>,
}

impl HostProvider {
    /// Creates a provider for `hosts`, with the default settings. The provider takes programs and images from `store`.
    pub fn new(hosts: BTreeMap<NodeName, Managed>, store: Store) -> Self {
        Self::with_settings(hosts, store, HostSettings::default())
    }

    /// Creates a provider for `hosts`. The provider takes programs and images from `store`.
    pub fn with_settings(hosts: BTreeMap<NodeName, Managed>, store: Store, settings: HostSettings) -> Self {
        let provider = Self {
            hosts,
            store,
            packing: settings.packing,
            deliveries: Deliveries::default(),
            api_load: ApiLoad::default(),
            directories: settings.directories,
            files: settings.secret_files,
            secret_values: settings.secret_values,
            credentials: HostCredentials { registry: settings.registry_credentials, storage: settings.storage_keys },
            program: None,
            proxy: assignments(settings.proxy),
            images: Vec::new(),
            leases: settings.lease_links,
            adopted: settings.adopted,
        };
        match &settings.bundle {
            Some(lock) => provider.with_bundle(lock),
            None => provider,
        }
    }

    pub(super) fn with_bundle(self, lock: &Lock) -> Self {
        let program = lock.entry(host_program::NAME).map(|entry| paths::store_path(&entry.digest, host_program::NAME));
        let image = |entry: &Entry| match &entry.kind {
            Kind::Image(reference) => Some(ledger::file_name(&key::image(reference))),
            Kind::Binary | Kind::Package(_) => None,
        };
        let images = lock.all_entries().filter_map(image).collect();
        Self { program, images, deliveries: Deliveries::with_programs_of(lock), ..self }
    }
}

fn assignments<'v>(variables: impl IntoIterator<Item = (&'v str, String)>) -> Vec<String> {
    variables.into_iter().map(|(name, value)| format!("{name}={value}")).collect()
}

/// The setters of earlier releases.
impl HostProvider {
    /// Sets [`HostSettings::bundle`].
    #[must_use]
    #[deprecated(note = "set `HostSettings::bundle`")]
    pub fn installing(self, lock: &Lock) -> Self {
        self.with_bundle(lock)
    }

    /// Sets [`HostSettings::packing`].
    #[must_use]
    #[deprecated(note = "set `HostSettings::packing`")]
    pub fn packed(self, packing: Packing) -> Self {
        Self { packing, ..self }
    }

    /// Sets [`HostSettings::directories`].
    #[must_use]
    #[deprecated(note = "set `HostSettings::directories`")]
    pub fn keeping(self, directories: Directories) -> Self {
        Self { directories, ..self }
    }

    /// Sets [`HostSettings::secret_files`].
    #[must_use]
    #[deprecated(note = "set `HostSettings::secret_files`")]
    pub fn giving(self, files: BTreeMap<Digest, PathBuf>) -> Self {
        Self { files, ..self }
    }

    /// Sets [`HostSettings::registry_credentials`].
    #[must_use]
    #[deprecated(note = "set `HostSettings::registry_credentials`")]
    pub fn signing_in(self, credentials: Result<Credentials, String>) -> Self {
        Self { credentials: HostCredentials { registry: Some(credentials), ..self.credentials }, ..self }
    }

    /// Sets [`HostSettings::storage_keys`].
    #[must_use]
    #[deprecated(note = "set `HostSettings::storage_keys`")]
    pub fn storing_backups(self, keys: Result<Credentials, String>) -> Self {
        Self { credentials: HostCredentials { storage: Some(keys), ..self.credentials }, ..self }
    }

    /// Sets [`HostSettings::proxy`].
    #[must_use]
    #[deprecated(note = "set `HostSettings::proxy`")]
    pub fn downloading_through<'v>(self, proxy: impl IntoIterator<Item = (&'v str, String)>) -> Self {
        Self { proxy: assignments(proxy), ..self }
    }

    /// Sets [`HostSettings::lease_links`].
    #[must_use]
    #[deprecated(note = "set `HostSettings::lease_links`")]
    pub fn leasing(self, leases: BTreeMap<NodeName, Arc<dyn Transport>>) -> Self {
        Self { leases, ..self }
    }
}
