//! Recipes: each describes all resources of the nodes of one role. The resources are then added to the graph for each
//! node.
//!
//! All nodes share the texts, programs and lists of inputs that are the same everywhere. Only resources that depend on
//! the node are created separately. A recipe refers to its resources by their keys, so a key can be used before its
//! resource is added. In this module a resource of a recipe is called a part.

use std::{
    collections::{BTreeMap, BTreeSet},
    rc::Rc,
    sync::Arc,
};

use super::{
    paths::{self, key},
    pki::{Pair, Subject},
    this_node::ThisNode,
};
use crate::{
    graph::{Added, Builder},
    renewal::Renewal,
    resource::{
        Artifact, Authority, Certificate, Effect, File, Holding, Input, Resource, ResourceId, Text, Trust, Trusted,
    },
    spec::{SettingsVersion, Spec},
};

/// The resources of a role (parts) by key, and the order between them.
pub(super) struct Recipe<'a> {
    /// The permission bits of files that only root reads.
    mode_for_root: u32,
    parts: BTreeMap<Arc<str>, PartSource<'a>>,
    /// Pairs of keys. The first part needs the second.
    needs: BTreeSet<(Arc<str>, Arc<str>)>,
    /// Pairs of a part's key and a path. The part needs the part that creates the path.
    reads: Vec<(Arc<str>, Arc<str>)>,
    /// The key of the part that creates each path.
    creators: BTreeMap<Arc<str>, Arc<str>>,
    /// Functions that create the certificates of a node.
    certificates: Vec<CertificateSource<'a>>,
    /// Pairs of a path and of a unit that reads this file only when it starts.
    restarts: BTreeSet<(Arc<str>, Arc<str>)>,
    /// The authority of each kind that signs now.
    signers: [Authority; 3],
}

type CertificateSource<'a> = Rc<dyn Fn(&ThisNode<'_>) -> Certificate + 'a>;

/// A certificate that nodes renew themselves.
pub(super) struct Renewed<'a> {
    certificate: CertificateSource<'a>,
    restarts: Rc<BTreeSet<(Arc<str>, Arc<str>)>>,
}

impl Renewed<'_> {
    /// The certificate on `node`, with the units that have to restart for it.
    pub(super) fn on(&self, node: &ThisNode<'_>) -> Renewal {
        let Certificate { path, key_path, request } = (self.certificate)(node);
        let restarts = self.restarts.iter().filter(|(read, _)| *read == path).map(|(_, unit)| unit.clone()).collect();
        Renewal { path, key_path, restarts, request }
    }
}

/// How a part is created for a node.
enum PartSource<'a> {
    /// The part is the same on every node.
    Same(Resource),
    /// The part differs between nodes. The function creates it.
    Each(Box<dyn Fn(&ThisNode<'_>) -> Resource + 'a>),
}

impl<'a> Recipe<'a> {
    /// An empty recipe.
    pub(super) fn new(spec: &Spec) -> Self {
        let mode_for_root = match spec.settings {
            SettingsVersion::V1 => 0o644,
            SettingsVersion::V2 | SettingsVersion::V3 => 0o600,
        };
        Self {
            mode_for_root,
            parts: BTreeMap::new(),
            needs: BTreeSet::new(),
            reads: Vec::new(),
            creators: BTreeMap::new(),
            certificates: Vec::new(),
            restarts: BTreeSet::new(),
            signers: Authority::FIRST.map(|first| spec.authorities(first).signer),
        }
    }

    /// Adds a part that is the same on every node. Returns its key.
    pub(super) fn add_shared(&mut self, key: &str, resource: Resource) -> Arc<str> {
        self.add(key, PartSource::Same(resource))
    }

    /// Adds a part that differs between nodes. Returns its key.
    pub(super) fn add_per_node(&mut self, key: &str, make: impl Fn(&ThisNode<'_>) -> Resource + 'a) -> Arc<str> {
        self.add(key, PartSource::Each(Box::new(make)))
    }

    /// Adds a text file that every user may read.
    pub(super) fn add_file(&mut self, path: &str, text: impl Into<Arc<str>>) {
        self.add_file_with_mode(path, 0o644, text);
    }

    /// Adds a text file that only root reads.
    pub(super) fn add_file_for_root(&mut self, path: &str, text: impl Into<Arc<str>>) {
        self.add_file_with_mode(path, self.mode_for_root, text);
    }

    /// Adds a text file with these permission bits.
    pub(super) fn add_file_with_mode(&mut self, path: &str, mode: u32, text: impl Into<Arc<str>>) {
        let file = File { path: path.into(), mode, content: Text::new(text) };
        let key = self.add_shared(&key::file(path), Resource::File(file));
        self.declare_ledger_entry(&key, [path]);
    }

    /// Adds a text file that only root reads, and whose content differs between nodes.
    pub(super) fn add_file_per_node<T: Into<Text>>(&mut self, path: &str, text: impl Fn(&ThisNode<'_>) -> T + 'a) {
        self.add_file_per_node_with_mode(path, self.mode_for_root, text);
    }

    /// Adds a text file with these permission bits, whose content differs between nodes.
    pub(super) fn add_file_per_node_with_mode<T: Into<Text>>(
        &mut self,
        path: &str,
        mode: u32,
        text: impl Fn(&ThisNode<'_>) -> T + 'a,
    ) {
        let shared: Arc<str> = path.into();
        let key = self.add_per_node(&key::file(path), move |node| {
            Resource::File(File { path: shared.clone(), mode, content: text(node).into() })
        });
        self.declare_ledger_entry(&key, [path]);
    }

    /// Adds a program of the bundle.
    pub(super) fn add_program(&mut self, artifact: &Artifact) {
        let key = self.add_shared(&key::artifact(&artifact.name), Resource::Artifact(artifact.clone()));
        self.declare_ledger_entry(&key, [&*artifact.path]);
    }

    /// Adds a value that several hosts share, such as a key or a certificate.
    pub(super) fn add_trust(&mut self, trust: Trust) {
        let key = self.add_shared(&key::trust(trust.what), Resource::Trust(trust));
        let private = trust.what.private_path().filter(|_| trust.private);
        let paths: Vec<&str> = trust.what.public_path().into_iter().chain(private).collect();
        self.declare_ledger_entry(&key, paths);
    }

    /// Adds a certificate with its private key. The present authority of the same kind as `authority` signs the certificate.
    pub(super) fn add_certificate(
        &mut self,
        pair: &Pair,
        authority: Authority,
        subject: impl Fn(&ThisNode<'_>) -> Subject + 'a,
    ) {
        let signer = self.signers.into_iter().find(|signer| signer.kind() == authority.kind()).unwrap_or(authority);
        let shared = pair.clone();
        let make: CertificateSource<'a> = Rc::new(move |node| Certificate {
            path: shared.certificate.clone(),
            key_path: shared.key.clone(),
            request: subject(node).signed_by(signer),
        });
        self.certificates.push(make.clone());
        let key =
            self.add_per_node(&key::certificate(&pair.certificate), move |node| Resource::Certificate(make(node)));
        self.declare_ledger_entry(&key, [&*pair.certificate, &*pair.key]);
        self.needs(&key, &key::trust(signer.holding()));
    }

    /// Notes that `unit` reads the files in `inputs` whose change requires a restart.
    pub(super) fn note_restarts(&mut self, unit: &str, inputs: &[Input]) {
        let read_once = inputs.iter().filter(|input| input.effect == Effect::Restart);
        self.restarts.extend(read_once.map(|input| (input.path.clone(), unit.into())));
    }

    /// The certificates that were added so far, for the file by which nodes renew them.
    pub(super) fn renewed(&self) -> Vec<Renewed<'a>> {
        let restarts = Rc::new(self.restarts.clone());
        let renewed = |make: &CertificateSource<'a>| Renewed { certificate: make.clone(), restarts: restarts.clone() };
        self.certificates.iter().map(renewed).collect()
    }

    /// Makes the part `dependent` come after the part `dependency` on each node.
    pub(super) fn needs(&mut self, dependent: &str, dependency: &str) {
        self.needs.insert((dependent.into(), dependency.into()));
    }

    /// Makes the file at `path` come after the file with trusted authorities that it names, if the cluster has such a file.
    /// Otherwise a program that reads `path` would not find the authorities.
    pub(super) fn needs_trusted_file(&mut self, path: &str, trusted: Option<Trusted>) {
        if let Some(trusted) = trusted {
            self.needs(&key::file(path), &key::trust(trusted.holding()));
        }
    }

    /// Adds a dependency as `needs` does, but only if the recipe already has a part `dependent`.
    pub(super) fn needs_if_there(&mut self, dependent: &str, dependency: &str) {
        if self.parts.contains_key(dependent) {
            self.needs(dependent, dependency);
        }
    }

    /// Makes the part `dependent` come after the part that creates `path`.
    pub(super) fn needs_path(&mut self, dependent: &str, path: &str) {
        self.reads.push((dependent.into(), path.into()));
    }

    /// Declares that the part `key` creates `paths`, and that the host's ledger contains the part. Each ledger entry
    /// contains the cluster's id, so the part comes after this id.
    pub(super) fn declare_ledger_entry<'p>(&mut self, key: &str, paths: impl IntoIterator<Item = &'p str>) {
        let identity = key::trust(Holding::ClusterId);
        if key != identity {
            self.needs(key, &identity);
        }
        self.creators.extend(paths.into_iter().map(|path| (path.into(), key.into())));
    }

    /// Makes the part `key` come before all parts added so far that create a path in one of `folders`.
    pub(super) fn add_order_before_content(&mut self, key: &str, folders: &BTreeSet<String>) {
        let is_inside = |path: &str| folders.iter().any(|folder| paths::is_below(path, folder));
        let inside: Vec<Arc<str>> =
            self.creators.iter().filter(|(path, _)| is_inside(path)).map(|(_, creator)| creator.clone()).collect();
        inside.iter().for_each(|creator| self.needs(creator, key));
    }

    fn add(&mut self, key: &str, make: PartSource<'a>) -> Arc<str> {
        let key: Arc<str> = key.into();
        let before = self.parts.insert(key.clone(), make);
        assert!(before.is_none(), "`{key}` was added twice");
        key
    }

    /// Checks the recipe and sorts its parts.
    ///
    /// # Panics
    /// If a part needs a part or a path that no role adds, which is a bug of a role.
    pub(super) fn finish(mut self) -> Template<'a> {
        for (dependent, path) in std::mem::take(&mut self.reads) {
            let creator = self.creators.get(&path);
            let creator = creator.unwrap_or_else(|| panic!("`{dependent}` needs {path}, which no role creates"));
            self.needs.insert((dependent, creator.clone()));
        }
        let (keys, sources): (Vec<_>, Vec<_>) = self.parts.into_iter().unzip();
        let at = |key: &Arc<str>| {
            keys.binary_search(key).unwrap_or_else(|_| panic!("a part needs `{key}`, which no role adds"))
        };
        let needs = self.needs.iter().map(|(dependent, dependency)| (at(dependent), at(dependency))).collect();
        Template { keys, sources, needs }
    }
}

/// A finished recipe. Its parts are sorted by key, and the order between them refers to positions.
pub(super) struct Template<'a> {
    keys: Vec<Arc<str>>,
    sources: Vec<PartSource<'a>>,
    needs: Vec<(usize, usize)>,
}

impl Template<'_> {
    /// Adds all parts to the graph for one node. Returns their places in the graph, in the order of their keys.
    pub(super) fn add_to(&self, builder: &mut Builder, node: &ThisNode<'_>) -> Vec<Added> {
        let added: Vec<Added> = (self.keys.iter().zip(&self.sources))
            .map(|(key, make)| {
                let resource = match make {
                    PartSource::Same(resource) => resource.clone(),
                    PartSource::Each(make) => make(node),
                };
                builder.add(ResourceId::node(node.name, key.clone()), resource)
            })
            .collect();
        for (dependent, dependency) in &self.needs {
            builder.needs(added[*dependent], added[*dependency]);
        }
        added
    }

    /// The position of the part `key` in the list that [`add_to`](Self::add_to) returns. `None` if there is no such
    /// part.
    pub(super) fn position(&self, key: &str) -> Option<usize> {
        self.keys.binary_search_by(|other| (**other).cmp(key)).ok()
    }
}
