//! Registries from which nodes pull the bundle's images: the image storage on a separate machine, or a registry of the
//! user.
//!
//! FMP copies images to the image storage as files, and the registry program there is read-only. The name of each
//! repository begins with the original registry of its images. The container runtime of each node asks the image
//! storage (or the user's registry) first, and then the original registry. [`add`] sets up the image storage, and
//! [`add_hosts`] the nodes.

use std::{collections::BTreeMap, sync::Arc};

use super::{
    common::Common,
    error::LowerError,
    machine,
    paths::{self, key, unit::REGISTRY as UNIT},
    pki::{Pair, Subject, local_names},
    programs::{self, REGISTRY},
    recipe::Recipe,
    service::{RESTART_DELAY, Ready, Service, ServiceKind, restart},
    this_node::ThisNode,
};
use crate::{
    bundle::{Kind, Lock},
    credentials::MARK,
    resource::{Authority, Image, ImageName, Resource, Stored, Way},
    spec::{IMAGES_PORT, ImageSource, Mirror, Role, Spec},
};

const CONFIG: &str = "/etc/fmp/registry.yaml";

/// The registry from which nodes pull, and all images in it. These are all images of the bundle.
#[derive(Debug, Clone)]
pub(super) struct ImageRegistry {
    stored: BTreeMap<Arc<str>, (Image, Stored)>,
    /// The address to which nodes connect, in the form `HOST:PORT`.
    endpoint: String,
    /// The certificate authority that signs the registry's certificate.
    trust: Signer,
    /// Whether the registry requires credentials.
    needs_credentials: bool,
}

/// The certificate authority that signs a registry's certificate.
#[derive(Debug, Clone)]
enum Signer {
    /// The authority of the cluster.
    Cluster,
    /// Authorities of the user, as PEM.
    User(Arc<str>),
    /// An authority that the operating system of each machine trusts.
    Public,
}

impl ImageRegistry {
    /// The registry from which the nodes of this cluster pull. Returns `None` if FMP copies images to every node.
    ///
    /// # Errors
    /// If nodes can't pull an image, because its name is incomplete or the lock lacks the digest of its manifest.
    pub(super) fn read(spec: &Spec, lock: &Lock) -> Result<Option<Self>, LowerError> {
        let (endpoint, trust, needs_credentials) = match (&spec.images, spec.image_storage()) {
            (ImageSource::Bundle, _) | (ImageSource::Storage, None) => return Ok(None),
            (ImageSource::Storage, Some((_, node))) => {
                (format!("{}:{IMAGES_PORT}", node.address), Signer::Cluster, false)
            }
            (ImageSource::Registry(Mirror { host, ca, credentials }), _) => {
                let trust = ca.as_ref().map_or(Signer::Public, |ca| Signer::User(ca.as_str().into()));
                (host.clone(), trust, credentials.is_some())
            }
        };
        let mut stored = BTreeMap::new();
        for entry in lock.entries() {
            let Kind::Image(reference) = &entry.kind else { continue };
            let unfit = |why| LowerError::Image { name: entry.name.to_string(), reference: reference.clone(), why };
            let name = ImageName::parse(reference)
                .ok_or_else(|| unfit("its reference does not contain a registry and a tag"))?;
            let manifest =
                entry.manifest.ok_or_else(|| unfit("bundle.lock does not contain the digest of its manifest"))?;
            let link = paths::stored_image(&name.repository(), &name.tag).into();
            let image = programs::image(lock, entry.name.as_str())?;
            stored.insert(image.reference.clone(), (image, Stored { name, manifest, link }));
        }
        Ok(Some(Self { stored, endpoint, trust, needs_credentials }))
    }

    /// The image as a resource that a node pulls from this registry.
    pub(super) fn image_to_pull(&self, image: &Image) -> Image {
        let stored = self.stored.get(&image.reference);
        let way = stored.map_or_else(|| image.way.clone(), |(_, stored)| Way::Pull { manifest: stored.manifest });
        Image { way, ..image.clone() }
    }

    /// The references of all images in the registry.
    pub(super) fn references(&self) -> impl Iterator<Item = &str> {
        self.stored.keys().map(|reference| &**reference)
    }

    fn names(&self) -> impl Iterator<Item = &ImageName> {
        self.stored.values().map(|(_, stored)| &stored.name)
    }
}

/// Adds all resources of the machine that stores images to its recipe.
pub(super) fn add<'a>(recipe: &mut Recipe<'a>, common: &'a Common<'_>) {
    let Some(storage) = &common.storage else { return };
    machine::add(recipe, common, Role::Images);
    let program = common.programs.path(REGISTRY);
    let pair = Pair::at("/etc/fmp/registry");
    recipe.add_certificate(&pair, Authority::Cluster, |node| Subject::server(node.name.as_str(), local_names(node)));
    let (certificate, secret) = (pair.certificate.clone(), pair.key.clone());
    recipe.add_file_per_node(CONFIG, move |node| config(&certificate, &secret, node));
    let inputs = [program, CONFIG, &pair.certificate, &pair.key].map(restart).into();
    Service {
        name: UNIT,
        about: "The images of the cluster, for its nodes to pull",
        documentation: "https://distribution.github.io/distribution/",
        after: "",
        mounts: paths::IMAGE_STORAGE,
        conditions: Vec::new(),
        kind: ServiceKind::Simple,
        restart_delay: RESTART_DELAY,
        options: hardening(),
        command: vec![program.to_owned(), "serve".to_owned(), CONFIG.to_owned()],
        inputs,
        ready: Ready::Listening(IMAGES_PORT),
    }
    .add(recipe);
    for (image, stored) in storage.stored.values() {
        let image = Image { way: Way::Store(stored.clone()), ..image.clone() };
        let key = recipe.add_shared(&key::stored_image(&image.reference), Resource::Image(image));
        recipe.declare_ledger_entry(&key, []);
    }
}

/// Options that restrict the registry's unit. The registry only reads files and answers on one port. systemd 239 knows
/// all of these directives.
fn hardening() -> Vec<String> {
    [
        // By default the registry sends traces to a port of its own machine.
        "Environment=OTEL_TRACES_EXPORTER=none",
        "CapabilityBoundingSet=",
        "NoNewPrivileges=yes",
        "PrivateDevices=yes",
        "PrivateTmp=yes",
        "ProtectHome=yes",
        "ProtectSystem=full",
        "ProtectKernelModules=yes",
        "ProtectKernelTunables=yes",
        "RestrictAddressFamilies=AF_INET AF_INET6 AF_UNIX",
        "RestrictNamespaces=yes",
        "RestrictRealtime=yes",
        "LimitNOFILE=1048576",
    ]
    .map(str::to_owned)
    .into()
}

/// The registry's configuration. The registry is read-only, because FMP adds images as files.
fn config(certificate: &str, secret: &str, node: &ThisNode<'_>) -> String {
    format!(
        "\
# The images of the cluster. Only FMP adds some, and not over the network.
version: 0.1
log:
  accesslog:
    disabled: true
  level: warn
storage:
  filesystem:
    rootdirectory: {root}
  maintenance:
    readonly:
      enabled: true
    uploadpurging:
      enabled: false
http:
  addr: {address}:{IMAGES_PORT}
  tls:
    certificate: {certificate}
    key: {secret}
    minimumtls: tls1.2
",
        root = paths::IMAGE_STORAGE,
        address = node.node.address,
    )
}

/// Adds the files that tell a node's container runtime to ask this registry first. There is one file for each original
/// registry. The runtime reads these files at each pull, so they come before the images, whose keys are `images`.
pub(super) fn add_hosts<'k>(
    recipe: &mut Recipe<'_>,
    common: &Common<'_>,
    storage: &ImageRegistry,
    images: impl Iterator<Item = &'k Arc<str>> + Clone,
) {
    let folders: BTreeMap<String, &ImageName> = storage.names().map(|name| (directory(&name.domain), name)).collect();
    for (directory, name) in folders {
        let path = format!("{}/{directory}/hosts.toml", paths::REGISTRY_HOSTS);
        // A file with credentials is readable only for root.
        let mode = if storage.needs_credentials { 0o600 } else { 0o644 };
        recipe.add_file_with_mode(&path, mode, hosts(common, storage, name));
        if matches!(storage.trust, Signer::Cluster) {
            recipe.needs_trusted_file(&path, common.spec.trusted_file(Authority::Cluster));
        }
        images.clone().for_each(|image| recipe.needs(image, &key::file(&path)));
    }
    let trusted = match &storage.trust {
        Signer::Cluster => key::trust(common.spec.authorities(Authority::Cluster).trusted.holding()),
        Signer::User(certificates) => {
            recipe.add_file(paths::REGISTRY_AUTHORITIES, certificates.clone());
            key::file(paths::REGISTRY_AUTHORITIES)
        }
        Signer::Public => return,
    };
    images.for_each(|image| recipe.needs(image, &trusted));
}

/// The folder in which containerd looks for the settings of the registry `domain`. For a registry with a port,
/// containerd accepts two names of the folder. This function returns the name without a colon.
fn directory(domain: &str) -> String {
    match domain.split_once(':') {
        Some((host, port)) => format!("{host}_{port}_"),
        None => domain.to_owned(),
    }
}

/// The file with containerd's settings for one original registry. containerd asks `storage` first. The file names no
/// `server`, so containerd then asks the original registry
/// (<https://github.com/containerd/containerd/blob/v1.7.27/docs/hosts.md>). The credentials are a header that
/// containerd sends only to `storage`. containerd reads the file at each pull, so a change needs no restart.
fn hosts(common: &Common<'_>, storage: &ImageRegistry, name: &ImageName) -> String {
    let ca = match storage.trust {
        Signer::Cluster => Some(common.trusted(Authority::Cluster)),
        Signer::User(_) => Some(paths::REGISTRY_AUTHORITIES),
        Signer::Public => None,
    };
    let ca = ca.map_or_else(String::new, |path| format!("  ca = \"{path}\"\n"));
    let address = format!("https://{}/v2/{}", storage.endpoint, name.folder());
    let header = if storage.needs_credentials {
        format!("[host.\"{address}\".header]\n  Authorization = \"Basic {MARK}\"\n")
    } else {
        String::new()
    };
    format!(
        "# Images of {} are stored here. After it that registry itself is asked.\n\
         [host.\"{address}\"]\n  capabilities = [\"pull\", \"resolve\"]\n  override_path = true\n{ca}{header}",
        name.domain,
    )
}
