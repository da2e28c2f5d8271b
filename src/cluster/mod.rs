//! A cluster as its files describe it, with connections to its hosts. Most functions of this library take a [`Cluster`].

pub(crate) mod checkout;
mod connections;
mod files;
mod hypervisors;
pub(crate) mod manifests;
mod own;
pub(crate) mod referenced_files;
mod simulated_lock;
pub(crate) mod text;

use std::{
    borrow::Cow,
    fmt,
    path::{Path, PathBuf},
    sync::OnceLock,
};

pub use connections::Connections;
use files::Content;
pub use files::Files;
use fmp_bundle::Store;
use fmp_core::{
    bundle::Lock,
    credentials::Credentials,
    manifest::{Unread, sops::SecretValues},
    observed::Observation,
    role::LowerError,
    spec::{Environment, Spec},
    upgrade::{Hop, Route},
};
use fmp_exec::{Context, ExtraQuestions, Questions};
use fmp_plan::{Plan, Planner, upgrade::HopPlan};
use miette::miette;

use crate::{
    Error, ErrorKind, Result,
    error::WithKind as _,
    observe::{self, QuestionSet},
};

/// A line for people, which a function reports while it works. The wording may change in any release.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Message<'a> {
    /// What was done, or is done now. The `fmp` program prints it to standard output.
    Progress(&'a str),
    /// A warning, or other information besides the result. The `fmp` program prints it to standard error.
    Note(&'a str),
}

/// A cluster and everything that belongs to it on this computer. The files are read once, when the cluster is opened.
///
/// # Example
/// ```
#[doc = in_folder!("new")]
/// use fmp::{Cluster, Files, Message};
///
/// let mut files = Files::from("cluster.toml");
/// files.store = Some("store".into());
/// let cluster = Cluster::open(files)?.without_prompts().on_message(|message| match message {
///     Message::Progress(line) => println!("{line}"),
///     Message::Note(line) => eprintln!("{line}"),
/// });
/// assert_eq!(cluster.spec().name, "small");
/// # Ok(()) }
/// ```
pub struct Cluster {
    pub(crate) files: Files,
    pub(crate) spec: Spec,
    /// The text of `cluster.toml`.
    pub(crate) text: String,
    /// Files in folders of manifests that could not be read. `None` if the folders were not read at all.
    unread: Option<Unread>,
    /// The values of the Secrets in encrypted manifests.
    secret_values: SecretValues,
    pub(crate) lock: Lock,
    route: OnceLock<Result<Route, LowerError>>,
    pub(crate) store: Store,
    /// The credentials for the registry, if `cluster.toml` names some; or why they can't be read.
    credentials: Option<Result<Credentials, String>>,
    /// The same for the keys of the storage for backups.
    storage_keys: Option<Result<Credentials, String>>,
    connections: OnceLock<Connections>,
    own: own::Own,
    /// Whether SSH may ask a person for passwords.
    prompts: bool,
    listener: Box<dyn Fn(Message<'_>) + Send + Sync>,
}

impl Cluster {
    /// Reads `cluster.toml`, all files that it names, and the bundle's lock. No host is contacted yet.
    ///
    /// # Errors
    /// A file can't be read or has mistakes. The error lists all mistakes in `cluster.toml`.
    pub fn open(files: impl Into<Files>) -> Result<Self> {
        let files = files.into();
        Self::new(files.read_all().kind(ErrorKind::Config)?, files)
    }

    /// Like [`open`](Self::open), but does not read manifests and the files of the platform, so these may be missing. That is enough
    /// for the status, the history and new backups. Functions that need a plan refuse such a cluster.
    ///
    /// # Errors
    /// `cluster.toml` or the lock can't be read or has mistakes.
    pub fn open_machines(files: impl Into<Files>) -> Result<Self> {
        let files = files.into();
        Self::new(files.read_machines().kind(ErrorKind::Config)?, files)
    }

    fn new(Content { mut spec, text, unread, secret_values }: Content, files: Files) -> Result<Self> {
        let lock = files.lock_for(&spec)?;
        manifests::render_for_upgrade(&files, &mut spec, lock.earlier().keys().copied());
        let (credentials, storage_keys) = match spec.environment {
            Environment::Sim => (None, None),
            Environment::Local | Environment::Ssh => (
                referenced_files::read_credentials(files.folder(), &spec).transpose(),
                referenced_files::read_storage_keys(files.folder(), &spec).transpose(),
            ),
        };
        let (store, connections, listener) = (files.open_store()?, OnceLock::new(), Box::new(|_: Message<'_>| {}));
        Ok(Self {
            files,
            spec,
            text,
            unread,
            secret_values,
            lock,
            route: OnceLock::new(),
            store,
            credentials,
            storage_keys,
            connections,
            own: own::Own::default(),
            prompts: true,
            listener,
        })
    }

    /// Never asks a person for a password or a passphrase. A host that needs one counts as not answering.
    #[must_use]
    pub fn without_prompts(self) -> Self {
        Self { prompts: false, connections: OnceLock::new(), ..self }
    }

    /// Calls `listener` for each message. Without a listener, messages are dropped.
    #[must_use]
    pub fn on_message(self, listener: impl Fn(Message<'_>) + Send + Sync + 'static) -> Self {
        Self { listener: Box::new(listener), ..self }
    }

    /// The content of `cluster.toml`. After [`open_machines`](Self::open_machines) it has no manifests and no platform, so a plan for
    /// it would delete their objects. To change the cluster, use [`prepare`](crate::apply::prepare()), which checks this.
    pub const fn spec(&self) -> &Spec {
        &self.spec
    }

    /// The bundle's lock.
    pub const fn lock(&self) -> &Lock {
        &self.lock
    }

    /// The connections to all hosts.
    ///
    /// # Errors
    /// The SSH settings of a node can't be used.
    pub fn connections(&self) -> Result<&Connections> {
        if let Some(connections) = self.connections.get() {
            return Ok(connections);
        }
        let connections = self.connect().kind(ErrorKind::Access)?;
        Ok(self.connections.get_or_init(|| connections))
    }

    /// Asks all hosts for their state. The facts about a host that does not answer are unknown.
    ///
    /// # Errors
    /// The bundle lacks a program or an image that the cluster needs, or the SSH settings of a node can't be used.
    pub async fn observe(&self, set: QuestionSet) -> Result<Observation> {
        let providers = &self.connections()?.providers;
        let mut observed = observe::observe_in_detail(providers, &Context::default(), &self.questions_of(set)?).await;
        observe::add_dry_runs_on_route(providers, &self.spec, self.route()?, &mut observed).await;
        Ok(observed)
    }

    /// Observes the cluster and makes its plan, as `fmp plan` does. Hosts are also asked for all that the verdict needs, so
    /// [`plan_hop`](Self::plan_hop) gives the same result for the returned observation.
    ///
    /// # Errors
    /// Fails like [`observe`](Self::observe) and [`plan`](Self::plan).
    ///
    /// # Example
    /// ```
    #[doc = in_folder!("leaving")]
    /// use fmp::{observe::QuestionSet, planner::{Standing, render}};
    ///
    /// let cluster = fmp::Cluster::open("cluster.toml")?;
    /// let (observed, planned) = cluster.observe_and_plan(QuestionSet::Plan).await?;
    /// print!("{}{}", render::text(&planned.plan), planned.verdict);
    /// assert_eq!(planned.standing(), Standing::Steps);
    /// assert_eq!(cluster.plan_hop(&observed)?, planned);
    /// # Ok(()) }
    /// ```
    pub async fn observe_and_plan(&self, set: QuestionSet) -> Result<(Observation, HopPlan)> {
        let (providers, questions) = (&self.connections()?.providers, self.questions_of(set)?);
        let planner = self.planner()?;
        let observed = observe::for_verdict(providers, &planner, questions).await;
        Ok(observe::plan(providers, &planner.with_checkout(self.checkout(&observed)), observed).await?)
    }

    fn questions_of(&self, set: QuestionSet) -> Result<Questions> {
        let mut questions = self.questions()?;
        match set {
            QuestionSet::Plan => {}
            QuestionSet::Deep => questions.deep = true,
            QuestionSet::Workloads => questions.besides = ExtraQuestions::Workloads,
            QuestionSet::Requirements => observe::add_requirements(&mut questions, &self.spec),
            QuestionSet::Health => {
                observe::add_requirements(&mut questions, &self.spec);
                observe::add_health(&mut questions, &self.spec);
            }
        }
        Ok(questions)
    }

    /// Makes the plan for an observation. It deletes no object whose manifest may be in an unread file. In a git checkout
    /// that lacks the commit which was applied last, every change waits.
    ///
    /// # Errors
    /// The bundle lacks a program or an image that the cluster needs, or the cluster was opened without its manifests.
    pub fn plan(&self, observed: &Observation) -> Result<Plan> {
        Ok(self.plan_hop(observed)?.plan)
    }

    /// Like [`plan`](Self::plan), with the verdict on the plan and its hop of an [upgrade](crate::upgrade).
    ///
    /// # Errors
    /// Fails like [`plan`](Self::plan).
    ///
    /// # Example
    /// ```
    #[doc = in_folder!("leaving")]
    /// let cluster = fmp::Cluster::open("cluster.toml")?;
    /// let observed = fmp::plans::read_observation("observed.json".as_ref())?; // from `fmp observe`
    /// let planned = cluster.plan_hop(&observed)?;
    /// assert!(planned.plan.steps.iter().any(|step| step.id.as_str() == "work-3/retire/drain"));
    /// # Ok(()) }
    /// ```
    pub fn plan_hop(&self, observed: &Observation) -> Result<HopPlan> {
        Ok(self.planner()?.with_checkout(self.checkout(observed)).plan(observed)?)
    }

    /// The last hop that FMP has begun on this cluster. It may be unfinished.
    pub(crate) fn present_hop(&self, observed: &Observation) -> Result<&Hop> {
        Ok(self.plan_hop(observed)?.present(self.route()?))
    }

    pub(crate) fn route(&self) -> Result<&Route> {
        self.route.get_or_init(|| Route::new(&self.spec, &self.lock)).as_ref().map_err(Error::no_plan)
    }

    /// The file in which `fmp apply` records the events of its last run. `None` without a home directory.
    pub fn journal_path(&self) -> Option<PathBuf> {
        let state = std::env::var_os("XDG_STATE_HOME").map(PathBuf::from);
        let state = state.or_else(|| Some(std::env::home_dir()?.join(".local/state")))?;
        Some(state.join("fmp").join(&self.spec.name).join("journal.jsonl"))
    }

    /// Checks that the credentials for the registry and for the storage of backups can be read. Files on the nodes depend on them.
    ///
    /// # Errors
    /// A file with credentials is missing or has mistakes.
    pub fn check_credentials(&self) -> Result<()> {
        if self.storage_keys.is_some() {
            self.storage_keys()?;
        }
        let help = "create the file with `podman login --authfile FILE REGISTRY`, or with `docker login REGISTRY`, which \
                    writes ~/.docker/config.json";
        match &self.credentials {
            None | Some(Ok(_)) => Ok(()),
            Some(Err(why)) => Err(ErrorKind::Access.error(miette!(help = help, "{why}"))),
        }
    }

    /// The keys of the storage for backups.
    pub(crate) fn storage_keys(&self) -> Result<&Credentials> {
        let help =
            "write `aws_access_key_id = …` and `aws_secret_access_key = …` into the file, as `aws configure` does";
        match &self.storage_keys {
            Some(Ok(keys)) => Ok(keys),
            Some(Err(why)) => Err(ErrorKind::Access.error(miette!(help = help, "{why}"))),
            None => Err(no_storage()),
        }
    }

    pub(crate) fn is_simulated(&self) -> bool {
        self.spec.environment == Environment::Sim
    }

    /// The connections, for work that runs programs on hosts. A simulated cluster is refused.
    pub(crate) fn real_hosts(&self) -> Result<&Connections> {
        let connections = self.connections()?;
        if connections.world.is_some() {
            let help = "use `fmp status` or `fmp observe` to see its state";
            let simulated = miette!(help = help, "this cluster is simulated, so no program can run on its hosts");
            return Err(ErrorKind::Unsupported.error(simulated));
        }
        Ok(connections)
    }

    pub(crate) fn questions(&self) -> Result<Questions> {
        observe::questions(&self.spec, &self.lock).map_err(|cause| Error::no_questions(&cause))
    }

    /// Files in folders of manifests that could not be read.
    pub(crate) fn unread_files(&self) -> Result<&Unread> {
        let help = "open it with `Cluster::open`";
        let missing = || {
            miette!(help = help, "the cluster was opened without its manifests, so a plan would delete their objects")
        };
        self.unread.as_ref().ok_or_else(missing).kind(ErrorKind::Unsupported)
    }

    /// The planner for the files of this cluster. It does not know the state of the checkout, which depends on an observation.
    pub(crate) fn planner(&self) -> Result<Planner<'_>> {
        Ok(Planner::on_route(&self.spec, Cow::Borrowed(self.route()?)).with_unread(self.unread_files()?.clone()))
    }

    /// The folder of `cluster.toml`.
    pub(crate) fn folder(&self) -> &Path {
        self.files.folder()
    }

    pub(crate) fn progress(&self, line: &str) {
        (self.listener)(Message::Progress(line));
    }

    pub(crate) fn note(&self, line: &str) {
        (self.listener)(Message::Note(line));
    }
}

pub(crate) fn no_storage() -> Error {
    let help = "docs/BACKUP.md shows how to add it";
    ErrorKind::Unsupported.error(miette!(help = help, "cluster.toml has no section [backup.storage]"))
}

impl fmt::Debug for Cluster {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Cluster").field("name", &self.spec.name).field("files", &self.files).finish_non_exhaustive()
    }
}
