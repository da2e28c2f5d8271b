//! Tests an upgrade with several hops, from the oldest version in the lab's lock, while clients send requests.
//!
//! If an earlier release of FMP knows that version, it creates the cluster. What would stop the upgrade has to be named first. Two
//! runs are killed: one while the apiservers differ, one while a node is drained.

use std::{
    fs,
    io::{self, BufRead as _, BufReader},
    path::Path,
    process::Command,
    sync::mpsc,
    thread,
    time::{Duration, Instant},
};

use fmp::{
    bundle::lock,
    core::{
        KubeVersion,
        upgrade::{Part, Route},
    },
};

use crate::{
    clients::{self, Clients},
    earlier_release,
    killed::LEASE_IS_HELD,
    lab::{EVENT_TIMEOUT, Lab, all_nodes, fixture, kubernetes, lock_path, wait_for},
    runner::say,
    upgrade::{check_versions, earlier_lock, with_version},
};

/// The lines after which a run is killed, one for each run.
const KILLS: [&str; 2] = ["main-2/unit/kube-apiserver.service done", "work-2/unit/kubelet.service/drain done"];

/// The longest time for which a run may print nothing.
const SILENCE: Duration = Duration::from_mins(10);

pub(crate) fn run(lab: &Lab) {
    let whole = lock::read(&lock_path()).ok().flatten().expect("the runner has checked that it is there");
    assert!(!whole.earlier().is_empty(), "the lock has no earlier versions; run `./scripts/full route`");
    let (lock, oldest) = earlier_lock(lab);
    let with_settings = create_cluster(lab, &lock, oldest);
    let file = lab.path_of("route.toml");
    fs::write(&file, with_version_of(&with_settings, oldest)).expect("the target directory can be written");
    check_versions(lab, oldest);
    clients::deploy(lab);
    clients::scale_to_two(lab);
    check_obstacles(lab, &file, oldest);

    let clients = Clients::start_with_senders(lab, &file, &all_nodes().collect::<Vec<_>>(), clients::STEADY_SENDERS);
    let mut log = Log { began: Instant::now(), lines: Vec::new() };
    let ends: Vec<_> = [Some(KILLS[0]), Some(KILLS[1]), None].map(|kill| log.add_run(lab, &file, kill)).into();
    let failures = clients.end("route");
    log.report(&lab.path_of("route.log"));
    assert_eq!(ends, [None, None, Some(0)], "route.log has the output");

    let route = Route::new(&fmp::Files::from(&file).read_spec().expect("it was applied"), &whole).expect("it was gone");
    let drains = route.hops().iter().filter(|hop| hop.part == Part::Nodes).count();
    for node in all_nodes() {
        // A cordon that was there already is not `done`.
        assert_eq!(log.count(&format!("{node}/unit/kubelet.service/cordon done")), drains, "{node}");
    }
    say(&format!("  each node was drained {drains} times"));
    lab.is_in_sync_for(&file, &["plan", "--deep"]);
    check_versions(lab, kubernetes());
    clients::check_no_failures(&failures);
    lab.destroy_for(&file);
}

/// Creates the cluster in the version `oldest`, and returns the text of its `cluster.toml`.
fn create_cluster(lab: &Lab, lock: &Path, oldest: KubeVersion) -> String {
    let (program, settings) = earlier_release::newest_for(oldest).unzip();
    let file = lab.write_variant("earlier.toml", |text| {
        with_version(&settings.map_or(text.to_owned(), |line| earlier_release::with_settings(text, line)), oldest)
    });
    let own = lab.command_with(&file, lock, &["apply", "--yes"]);
    let mut command = Command::new(program.as_deref().map_or(own.get_program(), Path::as_os_str));
    command.args(own.get_args()).env("XDG_STATE_HOME", lab.path_of("state"));
    say(&format!("  {} creates a cluster with Kubernetes {oldest}", command.get_program().display()));
    lab.run(command, None).exits(0);
    fs::read_to_string(file).expect("it was written")
}

fn with_version_of(text: &str, oldest: KubeVersion) -> String {
    text.replace(&oldest.to_string(), &kubernetes().to_string())
}

/// Checks that objects and clients which would stop a later hop are named, and that no hop begins.
fn check_obstacles(lab: &Lab, file: &Path, oldest: KubeVersion) {
    let objects = fixture("real/obstacles.yaml");
    lab.kubectl_reading(&objects, &["apply", "-f", "-"]);
    let mut words = vec!["the webhook pods.example.org refuses all pods", "no controller creates again: default/alone"];
    if oldest.minor < 32 && kubernetes().minor >= 32 {
        lab.kubectl(&["get", "--raw", "/apis/flowcontrol.apiserver.k8s.io/v1beta3/flowschemas"]);
        words.push("has no flowcontrol.apiserver.k8s.io/v1beta3 any more");
    }
    let planned = lab.fmp_for(file, &["plan"]).exits(3).says(&words);
    planned.err.lines().for_each(|line| say(&format!("  {line}")));
    lab.fmp_for(file, &["apply", "--yes"]).exits(3).says(&words).says(&["nothing was changed"]);
    lab.kubectl_reading(&objects, &["delete", "--grace-period=1", "-f", "-"]);
}

/// What all runs have printed, each line with the time since the first run began.
struct Log {
    began: Instant,
    lines: Vec<(Duration, String)>,
}

impl Log {
    /// Runs `fmp apply --yes` as soon as the lease is free, and kills it after a line with these words. Returns its exit code.
    fn add_run(&mut self, lab: &Lab, file: &Path, kill_after: Option<&str>) -> Option<i32> {
        wait_for("a run gets the lease", EVENT_TIMEOUT, || {
            let refusals = self.count(LEASE_IS_HELD);
            let code = self.follow(lab.command_for(file, &["apply", "--yes"]), kill_after);
            if self.count(LEASE_IS_HELD) == refusals { Ok(code) } else { Err(LEASE_IS_HELD.to_owned()) }
        })
    }

    fn follow(&mut self, mut command: Command, kill_after: Option<&str>) -> Option<i32> {
        let (output, pipe) = io::pipe().expect("a pipe can be made");
        let mut child =
            command.stdout(pipe.try_clone().expect("it can be shared")).stderr(pipe).spawn().expect("it is there");
        drop(command);
        let (tell, lines) = mpsc::channel();
        thread::spawn(move || {
            BufReader::new(output).lines().map_while(Result::ok).try_for_each(|line| tell.send(line))
        });
        loop {
            let line = match lines.recv_timeout(SILENCE) {
                Err(mpsc::RecvTimeoutError::Disconnected) => break,
                line => line.ok(),
            };
            let is_killed = line.as_ref().is_none_or(|line| kill_after.is_some_and(|words| line.contains(words)));
            self.lines.extend(line.map(|line| (self.began.elapsed(), line)));
            if is_killed {
                child.kill().expect("it can be killed");
                self.lines.push((self.began.elapsed(), "killed".to_owned()));
                break;
            }
        }
        child.wait().expect("its end can be seen").code()
    }

    fn count(&self, words: &str) -> usize {
        self.lines.iter().filter(|(_, line)| line.contains(words)).count()
    }

    /// Writes all lines to `path`, and prints when each hop began.
    fn report(&self, path: &Path) {
        let timed = |(time, line): &(Duration, String)| format!("{:>6} s  {line}", time.as_secs());
        fs::write(path, self.lines.iter().map(timed).collect::<Vec<_>>().join("\n"))
            .expect("the folder can be written");
        let marks = self.lines.iter().filter(|(_, line)| line.starts_with("hop ") || line == "killed");
        marks.chain(self.lines.last()).for_each(|line| say(&timed(line)));
    }
}
