//! Clients that send requests during a planned change: one to the API, the other to an application with three replicas. A planned
//! change must fail no request that is sent a second time to another address.
//!
//! The clients in `entrance.rs` and `apps.rs` are shell scripts. They measure how long nothing is answered after a failure, and
//! know only one address.

use std::{
    fs::File,
    net::{SocketAddr, TcpStream},
    os::fd::AsFd as _,
    path::Path,
    sync::{
        Arc, Mutex,
        mpsc::{self, Receiver, RecvTimeoutError, Sender},
    },
    thread::{self, JoinHandle},
    time::{Duration, Instant},
};

use rustix::thread::{LinkNameSpaceType, move_into_link_name_space};
use serde_json::{Value, json};
use ureq::{
    Agent, Body,
    http::Response,
    tls::{Certificate, ClientCert, PemItem, PrivateKey, RootCerts, TlsConfig, parse_pem},
};

use crate::{
    entrance::ENTRANCE,
    interrupted,
    lab::{EVENT_TIMEOUT, Lab, MAINS, WORKS, fixture, network_namespace, wait_for},
    runner::say,
    workload,
};

/// The port at which every node answers for the application, as in the fixture.
const NODE_PORT: u16 = 30081;

/// The object that the client of the API writes and reads, as in the fixture.
pub(crate) const CONFIG_MAP: &str = "written-by-a-client";

/// The time from the beginning of one request to the beginning of the next one. A request is later if all senders still wait.
const INTERVAL: Duration = Duration::from_millis(50);

/// The time limit for one attempt, and for its connection. Both suit a computer that runs all machines on two processors.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(10);
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);

/// How many requests in succession must be answered at the first attempt before a client begins to count.
const STEADY_REQUESTS: usize = 20;

/// With this many senders, a client keeps its rate while single requests are slow.
pub(crate) const STEADY_SENDERS: usize = 16;

/// How many failed requests a check prints.
const MOST_SHOWN: usize = 20;

/// The clients that run during one planned change.
pub(crate) struct Clients([Client; 2]);

/// A client that sends requests in threads of its own.
struct Client {
    name: &'static str,
    end: Sender<()>,
    thread: JoinHandle<Counts>,
}

/// What a client sends, and the addresses to which it sends it.
struct Requests {
    agent: Agent,
    /// Sends the request with this number to an address.
    send: fn(&Agent, SocketAddr, usize) -> Result<(), String>,
    /// The addresses of the first attempts. Each request uses the next one.
    first: Vec<SocketAddr>,
    /// The addresses of the second attempts.
    second: Vec<SocketAddr>,
    /// How many requests may wait for their answers at the same time.
    senders: usize,
}

/// What a client has counted.
#[derive(Debug, Default)]
struct Counts {
    requests: usize,
    /// The number of requests that were answered at the second attempt.
    answered_later: usize,
    /// The errors of the requests that both attempts have failed.
    failures: Vec<String>,
    /// The longest time without an answer.
    longest_gap: Duration,
}

/// Creates the application and the object for the clients.
pub(crate) fn deploy(lab: &Lab) {
    WORKS.iter().for_each(|node| workload::import_test_image(lab, node));
    lab.kubectl_reading(&fixture("real/shop.yaml"), &["apply", "-f", "-"]);
    wait_for_replicas(lab, &lab.path_of("cluster.toml"));
}

/// Leaves the application two replicas, the fewest with which it survives a drain.
pub(crate) fn scale_to_two(lab: &Lab) {
    lab.kubectl(&["scale", "deployment/shop", "--replicas=2"]);
    wait_for_replicas(lab, &lab.path_of("cluster.toml"));
}

/// Waits until all replicas of the application are ready. `file` is the `cluster.toml` of the cluster.
pub(crate) fn wait_for_replicas(lab: &Lab, file: &Path) {
    let status = ["kubectl", "--", "rollout", "status", "deployment/shop", "--timeout=20s"];
    wait_for("all replicas of the application are ready", EVENT_TIMEOUT, || {
        lab.fmp_for(file, &status).success_or_output()
    });
}

/// Makes a planned change with one `fmp apply` for the `cluster.toml` `file`, while the clients use `nodes`. Afterwards the cluster
/// must be in sync. Returns the duration of the change, and the requests that failed twice.
pub(crate) fn apply(lab: &Lab, file: &Path, nodes: &[&str], change: &str) -> (Duration, Vec<String>) {
    apply_with_kills(lab, file, nodes, change, 0)
}

/// Makes a planned change like [`apply`], but kills this many runs before the last one.
pub(crate) fn apply_with_kills(
    lab: &Lab,
    file: &Path,
    nodes: &[&str],
    change: &str,
    kills: u64,
) -> (Duration, Vec<String>) {
    let clients = Clients::start(lab, file, nodes);
    let began = Instant::now();
    let applied = interrupted::apply(lab, file, kills);
    let took = began.elapsed();
    // What the clients have counted helps to explain a run that has failed.
    let failures = clients.end(change);
    applied.exits(0);
    lab.is_in_sync_for(file, &["plan"]);
    say(&format!("  {change}: `fmp apply` took {:.0} s", took.as_secs_f64()));
    (took, failures)
}

/// Fails the check if a request was answered at neither attempt.
#[track_caller]
pub(crate) fn check_no_failures(failures: &[String]) {
    let shown = failures.iter().take(MOST_SHOWN).cloned().collect::<Vec<_>>().join("\n");
    assert!(failures.is_empty(), "{} requests failed twice. The first ones:\n{shown}", failures.len());
}

impl Clients {
    /// Starts the clients, and returns when both get steady answers. They use the entrance of the API and these nodes. The planned
    /// change must keep all of these nodes. The `cluster.toml` `file` names the authority that signs their certificate.
    pub(crate) fn start(lab: &Lab, file: &Path, nodes: &[&str]) -> Self {
        Self::start_with_senders(lab, file, nodes, 1)
    }

    /// Like [`Clients::start`], but each client has this many requests under way before it waits.
    pub(crate) fn start_with_senders(lab: &Lab, file: &Path, nodes: &[&str], senders: usize) -> Self {
        let (mains, works): (Vec<&str>, Vec<&str>) = nodes.iter().partition(|node| node.starts_with("main-"));
        let at = |names: &[&str], port: u16| -> Vec<SocketAddr> {
            let address = |name: &&str| SocketAddr::new(lab.address(name).parse().expect("it is an address"), port);
            names.iter().map(address).collect()
        };
        let api = Requests {
            agent: agent(administrator(lab, file, mains[0]), senders),
            // Senders would overwrite each other's numbers.
            send: if senders == 1 { write_and_read } else { write_or_read },
            first: vec![ENTRANCE.parse().expect("it is an address")],
            second: at(&mains, 6443),
            senders,
        };
        let application = Requests {
            agent: agent(TlsConfig::builder().build(), senders),
            send: call,
            first: at(&works, NODE_PORT),
            second: at(&works, NODE_PORT),
            senders,
        };
        Self([Client::start("the API", api), Client::start("the application", application)])
    }

    /// Ends the clients, and prints what they have counted while `change` was made. Returns the requests that failed twice.
    pub(crate) fn end(self, change: &str) -> Vec<String> {
        let mut failures = Vec::new();
        for Client { name, end, thread } in self.0 {
            drop(end);
            let counts = thread.join().unwrap_or_else(|_| panic!("{change}: the client of {name} has panicked"));
            say(&format!(
                "  {change}: {name}: {} requests, {} answered at the second attempt, {} failed twice, longest time without an \
                 answer {} ms",
                counts.requests,
                counts.answered_later,
                counts.failures.len(),
                counts.longest_gap.as_millis()
            ));
            failures.extend(counts.failures.into_iter().map(|why| format!("{change}: {name}: {why}")));
        }
        failures
    }
}

impl Client {
    fn start(name: &'static str, requests: Requests) -> Self {
        let (end, ended) = mpsc::channel();
        let (tell, told) = mpsc::channel();
        let run = move || {
            enter_lab_network();
            wait_for(&format!("{name} answers {STEADY_REQUESTS} requests in succession"), EVENT_TIMEOUT, || {
                (0..STEADY_REQUESTS).try_for_each(|number| requests.attempt(requests.first_address(number), number))
            });
            _ = tell.send(());
            requests.send_until(ended)
        };
        let thread = thread::Builder::new().name(format!("client of {name}")).spawn(run).expect("a thread can be made");
        assert!(told.recv().is_ok(), "the client of {name} got no steady answers. Its own message says why");
        Self { name, end, thread }
    }
}

impl Requests {
    /// Sends requests until the other end of `ended` is dropped.
    fn send_until(&self, ended: Receiver<()>) -> Counts {
        let began = Instant::now();
        // The sender that holds this lock waits for the time of the next request.
        let turn = Mutex::new((ended, began, 0));
        let next = || {
            let (ended, due, number) = &mut *turn.lock().expect("no sender has panicked");
            let is_due =
                ended.recv_timeout(due.saturating_duration_since(Instant::now())) == Err(RecvTimeoutError::Timeout);
            (*due, *number) = ((*due + INTERVAL).max(Instant::now()), *number + 1);
            is_due.then_some(*number)
        };
        let counted = Mutex::new((Counts::default(), began));
        let send = || {
            enter_lab_network();
            while let Some(number) = next() {
                let after = began.elapsed().as_secs_f64();
                let result = self.send_twice(number);
                let (counts, last_answer) = &mut *counted.lock().expect("no sender has panicked");
                counts.requests += 1;
                counts.longest_gap = counts.longest_gap.max(last_answer.elapsed());
                match result {
                    Ok(attempts) => {
                        counts.answered_later += attempts - 1;
                        *last_answer = Instant::now();
                    }
                    Err(why) => counts.failures.push(format!("the request after {after:.1} s: {why}")),
                }
            }
        };
        thread::scope(|scope| (0..self.senders).for_each(|_| _ = scope.spawn(send)));
        counted.into_inner().expect("no sender has panicked").0
    }

    /// Sends a request. If it fails, sends it once more, to the first other address that accepts a connection. Returns the number
    /// of attempts.
    fn send_twice(&self, number: usize) -> Result<usize, String> {
        let first = self.first_address(number);
        let Err(why) = self.attempt(first, number) else { return Ok(1) };
        let accepts =
            |address: &&SocketAddr| **address != first && TcpStream::connect_timeout(address, CONNECT_TIMEOUT).is_ok();
        let second = self.second.iter().find(accepts);
        let second = second.ok_or_else(|| format!("{why}; then no other address accepted a connection"))?;
        self.attempt(*second, number).map_err(|again| format!("{why}; then {again}"))?;
        Ok(2)
    }

    fn first_address(&self, number: usize) -> SocketAddr {
        self.first[number % self.first.len()]
    }

    fn attempt(&self, address: SocketAddr, number: usize) -> Result<(), String> {
        (self.send)(&self.agent, address, number).map_err(|why| format!("{address}: {why}"))
    }
}

/// Writes a number to the object in the API, and reads the object.
fn write_and_read(agent: &Agent, address: SocketAddr, number: usize) -> Result<(), String> {
    let request = agent.put(url(address, CONFIG_MAP)).content_type("application/json");
    read_to_end(request.send(object(CONFIG_MAP, number)))?;
    let seen = read(agent, address)?;
    if seen["data"]["number"] == *number.to_string() {
        Ok(())
    } else {
        Err(format!("{number} was written, but read: {seen}"))
    }
}

/// Writes an object with every second request, and reads one with the others. Writes that are under way at the same time go to
/// different objects, because API servers would repeat them until one has no conflict.
fn write_or_read(agent: &Agent, address: SocketAddr, number: usize) -> Result<(), String> {
    if !number.is_multiple_of(2) {
        return read(agent, address).map(drop);
    }
    let name = format!("{CONFIG_MAP}-{}", number % 200);
    let request = agent.patch(url(address, &name) + "?fieldManager=client");
    read_to_end(request.content_type("application/apply-patch+yaml").send(object(&name, number))).map(drop)
}

fn object(name: &str, number: usize) -> String {
    let data = json!({ "number": number.to_string() });
    json!({ "apiVersion": "v1", "kind": "ConfigMap", "metadata": { "name": name }, "data": data }).to_string()
}

fn read(agent: &Agent, address: SocketAddr) -> Result<Value, String> {
    let answer = read_to_end(agent.get(url(address, CONFIG_MAP)).call())?;
    serde_json::from_str(&answer).map_err(|error| format!("{error}: {answer}"))
}

/// Returns the text of an answer. A connection is used again only if its answer was read to the end.
fn read_to_end(answer: Result<Response<Body>, ureq::Error>) -> Result<String, String> {
    answer.and_then(|mut answer| answer.body_mut().read_to_string()).map_err(|error| error.to_string())
}

fn url(address: SocketAddr, name: &str) -> String {
    format!("https://{address}/api/v1/namespaces/default/configmaps/{name}")
}

/// Calls the application. The number has no meaning there.
fn call(agent: &Agent, address: SocketAddr, _: usize) -> Result<(), String> {
    read_to_end(agent.get(format!("http://{address}/cgi-bin/who")).call()).map(drop)
}

fn agent(tls: TlsConfig, senders: usize) -> Agent {
    let config = Agent::config_builder().tls_config(tls).proxy(None);
    let config =
        config.max_idle_connections(senders * WORKS.len() + MAINS.len()).max_idle_connections_per_host(senders);
    let config = config.timeout_connect(Some(CONNECT_TIMEOUT)).timeout_global(Some(ATTEMPT_TIMEOUT));
    config.build().new_agent()
}

/// Returns the settings of an administrator's connection to the API. `main` has the certificates of the trusted authorities.
pub(crate) fn administrator(lab: &Lab, file: &Path, main: &str) -> TlsConfig {
    let credential: Value = serde_json::from_str(&lab.fmp_for(file, &["credential"]).exits(0).out).expect("it is JSON");
    let pem = |key: &str| credential["status"][key].as_str().expect("a credential has it").as_bytes();
    let certificate = Certificate::from_pem(pem("clientCertificateData")).expect("it is a certificate");
    let key = PrivateKey::from_pem(pem("clientKeyData")).expect("it is a key");
    let trusted = lab.sh(main, "cd /etc/kubernetes/pki && { cat trusted-ca.crt 2>/dev/null || cat ca.crt; }");
    let trusted = parse_pem(trusted.as_bytes()).filter_map(|item| match item {
        Ok(PemItem::Certificate(certificate)) => Some(certificate),
        _ => None,
    });
    #[expect(deprecated, reason = "it lacks post-quantum algorithms, which API servers do not require")]
    let ring = rustls::crypto::ring::default_provider();
    TlsConfig::builder()
        .root_certs(RootCerts::from(trusted))
        .client_cert(Some(ClientCert::new_with_certs(&[certificate], key)))
        .unversioned_rustls_crypto_provider(Arc::new(ring))
        .build()
}

/// Moves the current thread into the network of the machines.
pub(crate) fn enter_lab_network() {
    let namespace = File::open(network_namespace()).expect("the machines have a network");
    move_into_link_name_space(namespace.as_fd(), Some(LinkNameSpaceType::Network)).expect("root may enter it");
}
