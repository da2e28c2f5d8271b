//! Runs the jobs of a generated pipeline as its code host would: their conditions, clones, variables and scripts.

use std::{
    collections::BTreeMap,
    env, fs,
    os::unix::fs::symlink,
    path::{Path, PathBuf},
    process::Command,
};

use saphyr::{LoadableYamlNode as _, YamlOwned};
use serde_json::Value;

use crate::{
    code_host::{Host, Pull, Server, TOKEN},
    repository::{GIT_SETTINGS, Repository, all_output, git, program},
};

type Variables = BTreeMap<String, String>;

/// The state of a simulated cluster. Only jobs with the cluster's environment get it.
const WORLD: &str = "cluster.sim.json";

/// What starts a pipeline.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Event<'a> {
    Pull(usize),
    /// A pull request enters the merge queue, which GitLab calls a merge train.
    Queue(usize),
    /// A push of this commit to the default branch.
    Push(&'a str),
    Night,
    /// A person starts it with this code.
    Approval(&'a str),
}

/// A repository at a code host, with a pipeline.
pub(crate) struct Project {
    pub(crate) host: Host,
    pub(crate) server: Server,
    /// The clone of the people who work on it.
    pub(crate) tree: Repository,
    /// The variables of the runner itself.
    pub(crate) runner: Variables,
    /// The depth of all clones, in place of what the pipeline asks for.
    pub(crate) depth: Option<&'static str>,
}

/// The exit code of the first script that has failed, and what all scripts have printed.
#[derive(Debug, Default)]
pub(crate) struct Run {
    pub(crate) exit: i32,
    pub(crate) log: String,
}

impl Project {
    pub(crate) fn new(host: Host) -> Self {
        let (tree, server) = (Repository::new(), Server::start(host));
        git(&tree.beside(""), &["clone", "--bare", "tree", "origin.git"]);
        tree.git(&["remote", "add", "origin", "../origin.git"]);
        fs::create_dir(tree.beside("bin")).unwrap();
        symlink(program(), tree.beside("bin/fmp")).unwrap();
        for name in ["gh", "glab"] {
            let stand_in = fs::canonicalize("tests/pull_requests/client").unwrap();
            let program = env::var_os("FMP_CLIENTS").map_or(stand_in, |folder| Path::new(&folder).join(name));
            symlink(program, tree.beside("bin").join(name)).unwrap();
        }
        let path = format!("{}:{}", tree.beside("bin").display(), env::var("PATH").unwrap());
        let mut runner = variables(&[("PATH", &path), ("HOME", tree.beside("").to_str().unwrap())]);
        // The real programs reach nothing but the server.
        runner.extend(variables(&[
            ("HTTP_PROXY", &server.url),
            ("HTTPS_PROXY", &server.url),
            ("GH_HOST", "github.localhost"),
            ("GITHUB_SERVER_URL", "http://github.localhost"),
        ]));
        runner.extend(variables(&[
            ("API_PROTOCOL", "http"),
            ("GLAB_CHECK_UPDATE", "false"),
            ("GLAB_SEND_TELEMETRY", "false"),
        ]));
        runner.extend(variables(&GIT_SETTINGS));
        Self { host, server, tree, runner, depth: None }
    }

    /// Opens a pull request with one commit on top of the default branch. The branch's name would do harm in a shell.
    pub(crate) fn open(&self, edit: impl FnOnce(&Repository)) -> usize {
        let number = self.server.state().pulls.len() + 1;
        let branch = format!("{number}\";$(exit${{IFS}}9)`false`';false;#");
        self.tree.git(&["branch", &branch, "main"]);
        self.server.state().pulls.push(Pull { branch, ..Pull::default() });
        self.push(number, edit);
        number
    }

    /// Adds a commit to a pull request.
    pub(crate) fn push(&self, number: usize, edit: impl FnOnce(&Repository)) {
        self.tree.git(&["switch", &self.pull(number).branch]);
        edit(&self.tree);
        self.server.state().pulls[number - 1].commit = self.tree.commit();
        self.tree.git(&["push", "origin", "HEAD"]);
        self.tree.git(&["switch", "main"]);
    }

    fn pull(&self, number: usize) -> Pull {
        self.server.state().pulls[number - 1].clone()
    }

    /// Merges a pull request, every second one as a squash. Returns the new commit.
    pub(crate) fn merge(&self, number: usize) -> String {
        let how = if number.is_multiple_of(2) { "--squash" } else { "--no-ff" };
        self.tree.git(&["merge", "--no-commit", how, &self.pull(number).commit]);
        let commit = self.tree.commit();
        self.tree.git(&["push", "origin", "main"]);
        let mut state = self.server.state();
        state.pulls[number - 1].merged = Some((commit.clone(), state.now()));
        commit
    }

    /// Runs a pipeline, checks its exit code, and returns its log.
    #[track_caller]
    pub(crate) fn run(&self, event: Event<'_>, exit: i32) -> String {
        let commit = match event {
            Event::Pull(number) if self.host == Host::GitHub && self.pull(number).merged.is_none() => {
                self.tree.git(&["switch", "--detach", "main"]);
                self.tree.git(&["merge", "--no-ff", "--no-edit", &self.pull(number).commit]);
                self.tree.git(&["push", "--force", "origin", &format!("HEAD:refs/pull/{number}/merge")]);
                let commit = self.tree.git(&["rev-parse", "HEAD"]);
                self.tree.git(&["switch", "main"]);
                commit
            }
            Event::Pull(number) | Event::Queue(number) => self.pull(number).commit,
            Event::Push(commit) => commit.to_owned(),
            Event::Night | Event::Approval(_) => self.tree.git(&["rev-parse", "main"]),
        };
        let folder = self.host.pick(".github/workflows/", ".gitlab/");
        let path = self.tree.git(&["ls-tree", "--name-only", &commit, folder]);
        let text = self.tree.git(&["show", &format!("{commit}:{path}")]);
        let pipeline = YamlOwned::load_from_str(&text).unwrap().remove(0);
        let run =
            self.host.pick(Self::run_github as fn(_, _, _, _) -> _, Self::run_gitlab)(self, &pipeline, event, &commit);
        assert_eq!(run.exit, exit, "{event:?}:\n{}", run.log);
        assert!(!run.log.contains("canary"), "{}", run.log);
        run.log
    }

    fn run_github(&self, pipeline: &YamlOwned, event: Event<'_>, commit: &str) -> Run {
        let (pipeline, mut run) = (json(pipeline), Run::default());
        let mut context = self.github_context(event);
        let name = context["github.event_name"].clone();
        assert!(pipeline["on"].get(&name).is_some() && pipeline["on"]["push"]["branches"][0] == "main");
        for job in pipeline["jobs"].as_object().unwrap().values() {
            if evaluate(job["if"].as_str().unwrap(), &context).is_empty() {
                continue;
            }
            let (has_key, temporary) = (job["environment"].is_string(), self.empty_folder("temporary"));
            context.extend(has_key.then(|| ("secrets.SOPS_AGE_KEY".to_owned(), "canary-key".to_owned())));
            let ssh_key = self.runner.get("FMP_SSH_KEY").filter(|_| has_key);
            context.extend(ssh_key.map(|key| ("secrets.FMP_SSH_KEY".to_owned(), key.clone())));
            let host_keys = self.runner.get("FMP_KNOWN_HOSTS").filter(|_| has_key);
            context.extend(host_keys.map(|keys| ("vars.FMP_KNOWN_HOSTS".to_owned(), keys.clone())));
            let steps = job["steps"].as_array().unwrap();
            assert_eq!(steps[0]["with"]["persist-credentials"], false);
            let clone = self.clone_of(commit, &steps[0]["with"]["fetch-depth"].to_string());
            for step in &steps[1..] {
                if step["if"].as_str().map_or(run.exit != 0, |condition| evaluate(condition, &context).is_empty()) {
                    continue;
                }
                let mut own = variables(&[
                    ("GITHUB_REPOSITORY", "shop/cluster"),
                    ("GITHUB_EVENT_NAME", &name),
                    ("GITHUB_REF_NAME", "main"),
                    ("RUNNER_TEMP", temporary.to_str().unwrap()),
                    ("GITHUB_STEP_SUMMARY", temporary.join("summary").to_str().unwrap()),
                ]);
                let named = [&pipeline["env"], &step["env"]].into_iter().filter_map(Value::as_object).flatten();
                own.extend(named.map(|(name, value)| (name.clone(), evaluate(value.as_str().unwrap(), &context))));
                let script = step["run"].as_str().unwrap();
                assert!(!script.contains("${{"), "no text becomes part of a script: {script}");
                let prints_plan = script.contains(" --against ") || script.contains(" ci github apply ");
                assert!(!prints_plan || script.contains("::stop-commands::"), "a plan stays text in the log: {script}");
                self.run_script(script, (&clone, has_key), &own, &mut run);
            }
        }
        run
    }

    fn github_context(&self, event: Event<'_>) -> Variables {
        let mut context =
            variables(&[("github.token", TOKEN), ("github.ref", "refs/heads/main"), ("!cancelled()", "true")]);
        context.extend(match event {
            Event::Pull(number) => variables(&[
                ("github.event_name", "pull_request"),
                ("github.ref", &format!("refs/pull/{number}/merge")),
                ("github.event.pull_request.number", &number.to_string()),
                ("github.event.pull_request.head.sha", &self.pull(number).commit),
                ("github.event.pull_request.head.repo.full_name", "shop/cluster"),
                ("github.repository", "shop/cluster"),
            ]),
            Event::Queue(number) => variables(&[
                ("github.event_name", "merge_group"),
                ("github.ref", &format!("refs/heads/gh-readonly-queue/main/pr-{number}")),
            ]),
            Event::Push(_) => variables(&[("github.event_name", "push")]),
            Event::Night => variables(&[("github.event_name", "schedule")]),
            Event::Approval(code) => variables(&[("github.event_name", "workflow_dispatch"), ("inputs.approve", code)]),
        });
        context
    }

    /// The jobs run in the order of the file. Artifacts stay in the folder.
    fn run_gitlab(&self, pipeline: &YamlOwned, event: Event<'_>, commit: &str) -> Run {
        let (jobs, context, mut run) = (json(pipeline), self.gitlab_context(event, commit), Run::default());
        let names = pipeline.as_mapping().unwrap().keys().map(|name| name.as_str().unwrap());
        for job in names.filter(|name| !name.starts_with('.')).map(|name| extended(&jobs, name)) {
            let rule = &job["rules"][0];
            if evaluate(rule["if"].as_str().unwrap(), &context).is_empty() || run.exit != 0 && rule["when"] != "always"
            {
                continue;
            }
            let (environment, mut own) = (job["environment"]["name"].as_str().unwrap_or_default(), context.clone());
            let has_key = environment.starts_with("fmp/clusters/");
            own.extend(environment.starts_with("fmp/").then(|| ("GITLAB_TOKEN".to_owned(), TOKEN.to_owned())));
            own.extend(has_key.then(|| ("SOPS_AGE_KEY".to_owned(), "canary-key".to_owned())));
            for (name, value) in job["variables"].as_object().unwrap() {
                let value = value.as_str().unwrap();
                own.insert(name.clone(), value.strip_prefix('$').map_or(value, |name| &context[name]).to_owned());
            }
            let clone = if own.get("GIT_STRATEGY").is_some_and(|strategy| strategy == "none") {
                let (clone, artifacts) = (self.empty_folder("empty"), ".fmp-plan");
                fs::rename(self.tree.beside("clone").join(artifacts), clone.join(artifacts)).unwrap();
                clone
            } else {
                self.clone_of(commit, own.get("GIT_DEPTH").map_or("1", String::as_str))
            };
            let script = ["before_script", "script"].map(|part| job[part][0].as_str().unwrap()).join("\n");
            self.run_script(&script, (&clone, has_key), &own, &mut run);
        }
        run
    }

    fn gitlab_context(&self, event: Event<'_>, commit: &str) -> Variables {
        let mut context = variables(&[
            ("CI_PROJECT_ID", "7"),
            ("CI_PIPELINE_ID", "31"),
            ("CI_SERVER_URL", &self.server.url),
            ("CI_PROJECT_URL", &format!("{}/shop/cluster", self.server.url)),
            ("CI_JOB_TOKEN", "canary-job"),
            ("CI_DEFAULT_BRANCH", "main"),
            ("CI_COMMIT_BRANCH", "main"),
            ("CI_COMMIT_REF_NAME", "main"),
            ("CI_COMMIT_SHA", commit),
        ]);
        context.extend(match event {
            Event::Pull(number) | Event::Queue(number) => variables(&[
                ("CI_PIPELINE_SOURCE", "merge_request_event"),
                (
                    "CI_MERGE_REQUEST_EVENT_TYPE",
                    if matches!(event, Event::Queue(_)) { "merge_train" } else { "detached" },
                ),
                ("CI_COMMIT_BRANCH", ""),
                ("CI_COMMIT_REF_NAME", &self.pull(number).branch),
                ("CI_MERGE_REQUEST_IID", &number.to_string()),
                ("CI_MERGE_REQUEST_PROJECT_ID", "7"),
                ("CI_MERGE_REQUEST_DIFF_BASE_SHA", &self.tree.git(&["merge-base", "main", commit])),
            ]),
            Event::Push(_) => variables(&[("CI_PIPELINE_SOURCE", "push")]),
            Event::Night => variables(&[("CI_PIPELINE_SOURCE", "schedule")]),
            Event::Approval(code) => variables(&[("CI_PIPELINE_SOURCE", "web"), ("FMP_APPROVE", code)]),
        });
        context
    }

    fn empty_folder(&self, name: &str) -> PathBuf {
        let folder = self.tree.beside(name);
        _ = fs::remove_dir_all(&folder);
        fs::create_dir(&folder).unwrap();
        folder
    }

    /// A new clone with a detached commit. The depth 0 stands for the whole history of all branches.
    fn clone_of(&self, commit: &str, depth: &str) -> PathBuf {
        let (clone, depth) = (self.empty_folder("clone"), self.depth.filter(|_| depth == "0").unwrap_or(depth));
        git(&clone, &["init"]);
        git(&clone, &["remote", "add", "origin", &format!("file://{}", self.tree.beside("origin.git").display())]);
        if depth == "0" {
            git(&clone, &["fetch", "origin"]);
        } else {
            git(&clone, &["fetch", &format!("--depth={depth}"), "origin", commit]);
        }
        git(&clone, &["switch", "--detach", commit]);
        clone
    }

    fn run_script(&self, script: &str, (clone, has_key): (&Path, bool), own: &Variables, run: &mut Run) {
        let is_secret = |value: &String| value == TOKEN || value == "canary-key";
        assert!(!script.contains(" plan ") || !own.values().any(is_secret), "files of a pull request meet a secret");
        let copy = |from: &Path, to: &Path| _ = has_key.then(|| fs::copy(from.join(WORLD), to.join(WORLD)));
        copy(&self.tree.path(""), clone);
        let mut bash = Command::new("bash");
        bash.args(["--noprofile", "--norc", "-eo", "pipefail", "-c", script]).current_dir(clone);
        let output = bash.env_clear().envs(&self.runner).envs(own).output().unwrap();
        copy(clone, &self.tree.path(""));
        run.log.push_str(&all_output(&output));
        run.exit = if run.exit == 0 { output.status.code().unwrap() } else { run.exit };
    }

    /// The texts that the pipeline has written in a pull request, or for `None` in open issues.
    pub(crate) fn posts(&self, pull: Option<usize>) -> Vec<String> {
        let state = self.server.state();
        let own = state.posts.iter().filter(|post| post.pull == pull && post.is_open && post.author == self.host.bot());
        own.map(|post| post.text.clone()).collect()
    }
}

fn variables(pairs: &[(&str, &str)]) -> Variables {
    pairs.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect()
}

/// The value of an expression with `&&`, `==` and `!=`. It is empty for false, and for an unknown name.
fn evaluate(expression: &str, context: &Variables) -> String {
    let expression = expression.trim_start_matches("${{").trim_end_matches("}}").trim();
    let value = |part| evaluate(part, context);
    let truth = |is_true: bool| if is_true { "true".to_owned() } else { String::new() };
    if let Some((one, other)) = expression.split_once("&&") {
        return truth(!value(one).is_empty() && !value(other).is_empty());
    }
    match expression.split(' ').collect::<Vec<_>>()[..] {
        [one, sign @ ("==" | "!="), other] => truth((value(one) == value(other)) == (sign == "==")),
        [text] if text.starts_with(['\'', '"']) => text[1..text.len() - 1].to_owned(),
        [name] => context.get(name.trim_start_matches('$')).cloned().unwrap_or_default(),
        _ => panic!("this runner does not understand `{expression}`"),
    }
}

/// A job of GitLab with all that it inherits.
fn extended(jobs: &Value, name: &str) -> Value {
    let mut job = jobs[name]["extends"].as_str().map_or(Value::Null, |parent| extended(jobs, parent));
    for (key, value) in jobs[name].as_object().unwrap() {
        match value.as_object() {
            Some(fields) => fields.iter().for_each(|(field, value)| job[key][field] = value.clone()),
            None => job[key] = value.clone(),
        }
    }
    job
}

fn json(yaml: &YamlOwned) -> Value {
    let field = |(key, value): (&YamlOwned, _)| (key.as_str().unwrap().to_owned(), json(value));
    let map = yaml.as_mapping().map(|fields| fields.iter().map(field).collect());
    let list = || yaml.as_sequence().map(|items| items.iter().map(json).collect());
    let scalar =
        || yaml.as_str().map(Value::from).or(yaml.as_bool().map(Value::from)).or(yaml.as_integer().map(Value::from));
    map.or_else(list).or_else(scalar).unwrap_or_default()
}
