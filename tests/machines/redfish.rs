//! Tests Redfish with a server that gives the answers of sushy-tools in `fixtures/redfish/`.

use std::{
    net::TcpListener,
    sync::{Arc, Mutex},
    time::Duration,
};

use fmp::{
    core::{
        NodeName, Secret,
        observed::{Fact, MachineDetail},
    },
    exec::{Applied, Effect, Environment, Failure, Task, provider::Power},
    providers::environment::{Redfish, conformance},
};
use tokio::time::Instant;

use crate::{
    server::{Answer, Request, serve},
    support::{node, parsed},
};

const SYSTEM: &str = include_str!("../../fixtures/redfish/system.json");
const SYSTEMS: &str = include_str!("../../fixtures/redfish/systems.json");
const NOT_FOUND: &str = include_str!("../../fixtures/redfish/not-found.json");
const REFUSED_RESET: &str = include_str!("../../fixtures/redfish/refused-reset.json");
const WRONG_PASSWORD: &str = include_str!("../../fixtures/redfish/wrong-password.json");

const UUID: &str = "4c4c4544-0042-3610-8057-b4c04f4b3432";
const PATH: &str = "/redfish/v1/Systems/4c4c4544-0042-3610-8057-b4c04f4b3432";
const PASSWORD: &str = "canary password";
const LOGIN: &str = "Basic Zm1wOmNhbmFyeSBwYXNzd29yZA==";

/// A BMC, and the requests that it has received.
struct Bmc {
    port: u16,
    ca: String,
    requests: Arc<Mutex<Vec<Request>>>,
}

impl Bmc {
    /// Starts a BMC whose server is on. Like a real one, it reports a new state only after a while. `unusual` can replace answers.
    fn start(unusual: impl Fn(&Request) -> Option<Answer> + Send + Sync + 'static) -> Self {
        let requests = Arc::new(Mutex::new(Vec::new()));
        let (received, states) = (requests.clone(), Mutex::new(vec!["On"]));
        let (port, ca) = serve(move |request| {
            received.lock().unwrap().push(request.clone());
            unusual(request).unwrap_or_else(|| usual(request, &mut states.lock().unwrap()))
        });
        Self { port, ca, requests }
    }

    fn url(&self, path: &str) -> String {
        format!("https://localhost:{}{path}", self.port)
    }

    fn redfish(&self) -> Redfish {
        self.redfish_with(PATH, "ca = \"file:ca\"", PASSWORD)
    }

    fn redfish_with(&self, path: &str, trust: &str, password: &str) -> Redfish {
        let read = |reference: &str| {
            Ok(Secret::new(if reference == "file:ca" { self.ca.clone() } else { format!("{password}\r\n") }))
        };
        Redfish::new(&parsed(&cluster(&table("main-1", &self.url(path), trust))), &read)
    }

    fn posts(&self) -> Vec<String> {
        let requests = self.requests.lock().unwrap();
        let posts = requests.iter().filter(|request| request.method == "POST");
        posts.map(|request| String::from_utf8_lossy(&request.body).into_owned()).collect()
    }

    fn count(&self) -> usize {
        self.requests.lock().unwrap().len()
    }
}

/// `states` are the next states of the power. The last one stays.
fn usual(request: &Request, states: &mut Vec<&'static str>) -> Answer {
    match (&*request.method, &*request.path) {
        _ if request.headers["authorization"] != LOGIN => Answer::new("401 Unauthorized", WRONG_PASSWORD),
        ("GET", PATH) => in_state(if states.len() > 1 { states.remove(0) } else { states[0] }),
        ("GET", "/redfish/v1/Systems") => Answer::new("200 OK", SYSTEMS),
        ("POST", path) if path == format!("{PATH}/Actions/ComputerSystem.Reset") => {
            let is_off = String::from_utf8_lossy(&request.body).contains("ForceOff");
            *states = if is_off { vec!["PoweringOff", "Off"] } else { vec!["PoweringOn", "On"] };
            Answer::new("204 No Content", "")
        }
        _ => Answer::new("404 Not Found", NOT_FOUND),
    }
}

fn in_state(state: &str) -> Answer {
    Answer::new("200 OK", SYSTEM.replace("\"PowerState\":\"On\"", &format!("\"PowerState\":\"{state}\"")))
}

fn cluster(tables: &str) -> String {
    format!("{}{tables}", include_str!("../../fixtures/ssh-7/cluster.toml"))
}

fn table(node: &str, url: &str, trust: &str) -> String {
    format!("\n[nodes.{node}.bmc]\nurl = \"{url}\"\nuser = \"fmp\"\npassword = \"file:password\"\n{trust}\n")
}

async fn fact(redfish: &Redfish, name: &str) -> Fact<MachineDetail> {
    redfish.machines_in_detail().await.unwrap().machines.remove(&node(name)).unwrap()
}

async fn why_unknown(redfish: &Redfish) -> String {
    let Fact::Unknown(why) = fact(redfish, "main-1").await else { panic!("the server is known") };
    why
}

async fn switch_off(redfish: &Redfish) -> Result<Applied, Failure> {
    redfish.power(&node("main-1"), Power::Off).await
}

#[tokio::test]
async fn only_the_state_off_counts_as_off() {
    for (state, is_running) in
        [("On", true), ("PoweringOn", true), ("PoweringOff", true), ("Paused", true), ("Off", false)]
    {
        let redfish = Bmc::start(move |_| Some(in_state(state))).redfish();
        let Fact::Known(server) = fact(&redfish, "main-1").await else { panic!("{state} is unknown") };
        assert_eq!((server.running, server.uuid.as_deref()), (is_running, Some(UUID)), "{state}");
    }
}

#[tokio::test]
async fn servers_without_a_bmc_are_unknown_and_never_missing() {
    let redfish = Bmc::start(|_| None).redfish();
    assert!(matches!(fact(&redfish, "main-2").await, Fact::Unknown(_)));
    let Fact::Known(machines) = redfish.machines().await else { panic!("the machines are unknown") };
    assert_eq!(machines.values().filter(|machine| machine.running).count(), 7);
    assert_eq!(redfish.power(&node("main-2"), Power::Off).await.unwrap_err().effect, Effect::None);
}

/// A server whose disk is a text, and which answers if its BMC says that it is on.
struct Bed(Redfish, Mutex<Option<String>>);

impl conformance::Bed for Bed {
    fn environment(&self) -> &dyn Environment {
        &self.0
    }

    fn node(&self) -> NodeName {
        node("main-1")
    }

    fn address(&self) -> std::net::Ipv4Addr {
        [192, 0, 2, 11].into()
    }

    fn other_address(&self) -> std::net::Ipv4Addr {
        [192, 0, 2, 99].into()
    }

    fn answers(&self) -> Task<'_, Result<(), String>> {
        Box::pin(async {
            fact(&self.0, "main-1").await.known().filter(|server| server.running).map(drop).ok_or("off".to_owned())
        })
    }

    fn write<'a>(&'a self, words: &'a str) -> Task<'a, ()> {
        Box::pin(async { *self.1.lock().unwrap() = Some(words.to_owned()) })
    }

    fn read(&self) -> Task<'_, Option<String>> {
        Box::pin(async { self.1.lock().unwrap().clone() })
    }
}

#[tokio::test]
async fn a_server_conforms_in_its_power_and_is_never_created_or_deleted() {
    let bmc = Bmc::start(|_| None);
    let bed = Bed(bmc.redfish(), Mutex::default());
    conformance::power_is_cut_and_comes_back(&bed).await;
    assert_eq!(bed.0.delete(&node("main-1")).await.unwrap_err().effect, Effect::None);
    assert_eq!(bed.0.create(&node("main-1"), [192, 0, 2, 11].into(), None).await.unwrap_err().effect, Effect::None);
    assert_eq!(bmc.posts(), [r#"{"ResetType":"ForceOff"}"#, r#"{"ResetType":"On"}"#]);
}

#[tokio::test]
async fn a_refused_request_to_switch_is_an_error_with_the_message_of_the_bmc() {
    let bmc =
        Bmc::start(|request| (request.method == "POST").then(|| Answer::new("501 Not Implemented", REFUSED_RESET)));
    let why = switch_off(&bmc.redfish()).await.unwrap_err().to_string();
    assert!(why.contains("501") && why.contains("is not supported"), "{why}");
}

#[tokio::test]
async fn an_untrusted_server_gets_no_request_and_its_fingerprint_can_be_pinned() {
    let (bmc, other) = (Bmc::start(|_| None), Bmc::start(|_| None));
    let wrong_ca = Bmc { port: bmc.port, ..other }.redfish();
    let wrong_pin = bmc.redfish_with(PATH, &format!("fingerprint = \"sha256:{}\"", "0".repeat(64)), PASSWORD);
    let why = why_unknown(&wrong_ca).await;
    let (_, shown) = why.split_once("it shows ").unwrap();
    assert!(why_unknown(&wrong_pin).await.ends_with(shown));
    assert!(switch_off(&bmc.redfish_with(PATH, "", PASSWORD)).await.is_err());
    assert_eq!(bmc.count(), 0);
    assert!(
        fact(&bmc.redfish_with(PATH, &format!("fingerprint = \"{shown}\""), PASSWORD), "main-1")
            .await
            .known()
            .is_some()
    );
}

#[tokio::test]
async fn a_wrong_password_is_tried_once() {
    let bmc = Bmc::start(|_| None);
    let redfish = bmc.redfish_with(PATH, "ca = \"file:ca\"", "mistyped");
    assert!(why_unknown(&redfish).await.ends_with("does not accept the user `fmp` with this password"));
    assert_eq!(switch_off(&redfish).await.unwrap_err().effect, Effect::None);
    assert_eq!(bmc.count(), 1);
}

#[tokio::test]
async fn a_password_in_a_message_is_not_quoted() {
    let message = REFUSED_RESET.replace("Nmi", &format!("{PASSWORD} {LOGIN}\\u001b"));
    let redfish = Bmc::start(move |_| Some(Answer::new("400 Bad Request", &*message))).redfish();
    let shown = format!("{} {redfish:?}", why_unknown(&redfish).await);
    assert!(
        shown.contains("… Basic … is not supported") && !shown.contains(PASSWORD) && !shown.contains(LOGIN),
        "{shown}"
    );
}

#[tokio::test]
async fn a_missing_password_leaves_the_server_unknown() {
    let spec = parsed(&cluster(&table("main-1", "https://localhost/redfish/v1/Systems/1", "")));
    let why = why_unknown(&Redfish::new(&spec, &|_| Err("can't be read".to_owned()))).await;
    assert_eq!(why, "the BMC can't be asked: file:password can't be read");
}

#[tokio::test]
async fn a_wrong_path_is_answered_with_the_right_one() {
    let bmc = Bmc::start(|_| None);
    for path in ["/redfish/v1/Systems/1", "/redfish/v1/Systems"] {
        let why = why_unknown(&bmc.redfish_with(path, "ca = \"file:ca\"", PASSWORD)).await;
        assert!(why.ends_with(&format!("reports no power state at {path}; it has the systems {PATH}")), "{why}");
    }
}

#[tokio::test]
async fn redirects_and_actions_lead_only_to_the_same_server() {
    let other = Bmc::start(|_| None);
    let moved_to = |target: String| {
        let redirect = move || Answer {
            headers: vec![format!("location: {target}")],
            ..Answer::new("308 Permanent Redirect", "")
        };
        Bmc::start(move |request| (request.path == "/old").then(&redirect)).redfish_with(
            "/old",
            "ca = \"file:ca\"",
            PASSWORD,
        )
    };
    assert!(fact(&moved_to(PATH.to_owned()), "main-1").await.known().is_some());
    assert!(why_unknown(&moved_to(other.url(PATH))).await.contains("to no other server"));
    for server in [other.url(""), format!("//localhost:{}", other.port)] {
        let system = SYSTEM.replace("\"target\":\"", &format!("\"target\":\"{server}"));
        let failure =
            switch_off(&Bmc::start(move |_| Some(Answer::new("200 OK", &*system))).redfish()).await.unwrap_err();
        assert!(failure.effect == Effect::None && failure.to_string().contains("to no other server"), "{failure}");
    }
    assert_eq!(other.count(), 0);
}

#[tokio::test(start_paused = true)]
async fn silent_bmcs_cost_one_time_limit_together_and_only_once() {
    let silent = TcpListener::bind("127.0.0.1:0").unwrap();
    let trust = format!("fingerprint = \"sha256:{}\"", "0".repeat(64));
    let url = |name| format!("https://{}/redfish/v1/Systems/{name}", silent.local_addr().unwrap());
    let tables = ["main-1", "main-2", "main-3", "work-1", "work-2"].map(|name| table(name, &url(name), &trust));
    let redfish = Redfish::new(&parsed(&cluster(&tables.concat())), &|_| Ok(Secret::new(PASSWORD)));
    let began = Instant::now();
    for _ in 0..3 {
        assert!(why_unknown(&redfish).await.contains("within 5 s"));
    }
    assert!(began.elapsed() < Duration::from_secs(6), "{:?}", began.elapsed());
}
