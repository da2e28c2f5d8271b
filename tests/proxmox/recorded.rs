//! A Proxmox that repeats the answers of fakepve in `fixtures/proxmox/`. `FMP_WRITE=1 ./scripts/full proxmox` records them.

use std::{
    collections::{BTreeMap, VecDeque},
    fs,
    sync::{Arc, Mutex},
};

use fmp::{
    core::{Digest, Secret},
    providers::environment::hypervisor::{Hypervisor as _, HypervisorError},
};

use crate::{
    scenarios::{MAIN_1, image, listed, proxmox},
    server::{Answer, Request, serve},
    support::fixtures,
};

pub(crate) struct Pve {
    pub(crate) port: u16,
    pub(crate) ca: String,
    requests: Arc<Mutex<Vec<Request>>>,
}

impl Pve {
    pub(crate) fn start(scenario: &str) -> Self {
        Self::with_edits(scenario, |text| text)
    }

    /// Each request gets its recorded answers in their order. The last one is repeated.
    fn with_edits(scenario: &str, edit: impl FnOnce(String) -> String) -> Self {
        let mut answers: BTreeMap<&str, VecDeque<(&str, &str)>> = BTreeMap::new();
        for line in edit(fs::read_to_string(fixtures().join(format!("proxmox/{scenario}.tsv"))).unwrap()).leak().lines()
        {
            let (request, answer) = line.split_once('\t').unwrap();
            answers.entry(request).or_default().push_back(answer.split_once('\t').unwrap());
        }
        let requests = Arc::new(Mutex::new(Vec::new()));
        let (received, answers) = (requests.clone(), Mutex::new(answers));
        let (port, ca) = serve(move |request| {
            received.lock().unwrap().push(request.clone());
            let mut answers = answers.lock().unwrap();
            let Some(queue) = answers.get_mut(&*format!("{} {}", request.method, request.path)) else {
                return Answer::new("501 this request was not recorded", "");
            };
            let (status, body) = if queue.len() > 1 { queue.pop_front().unwrap() } else { queue[0] };
            Answer::new(status, body)
        });
        Self { port, ca, requests }
    }

    /// The recording has the effects of the fault already.
    #[expect(clippy::unused_self, reason = "the scenarios also run against fakepve, which needs the fault")]
    pub(crate) const fn cause(&self, _fault: &str) {}

    /// The method and path of each request that was no question.
    pub(crate) fn changes(&self) -> Vec<String> {
        let requests = self.requests.lock().unwrap();
        let changes = requests.iter().filter(|request| request.method != "GET");
        changes.map(|request| format!("{} {}", request.method, request.path)).collect()
    }

    fn bodies(&self, path_end: &str) -> Vec<String> {
        let requests = self.requests.lock().unwrap();
        let sent = requests.iter().filter(|request| request.method != "GET" && request.path.ends_with(path_end));
        sent.map(|request| String::from_utf8_lossy(&request.body).into_owned()).collect()
    }
}

/// The form is that which `file_upload_multipart` in Proxmox's web server expects. This server reads only bodies with a length.
#[tokio::test]
async fn an_upload_has_its_fields_in_order_and_the_file_last() {
    let pve = Pve::start("life");
    let proxmox = proxmox(&pve);
    let (_folder, image) = image();
    crate::scenarios::create(&proxmox, &image).await.unwrap();
    let vm = listed(&proxmox, MAIN_1).await.unwrap();
    proxmox.insert_seed(&vm, &Secret::new("seed")).await.unwrap();
    let body = pve.bodies("/upload").remove(0);
    let (boundary, _) = body.split_once("\r\n").unwrap();
    let field = |name: &str, value: &str| format!("--\r\nContent-Disposition: form-data; name=\"{name}\"{value}\r\n");
    let file = format!("; filename=\"fmp-seed-{}.iso\"\r\ncontent-type: application/octet-stream\r\n\r\nseed", vm.uuid);
    let expected = [
        field("content", "\r\n\r\niso"),
        field("checksum-algorithm", "\r\n\r\nsha256"),
        field("checksum", &format!("\r\n\r\n{}", Digest::of("seed").hex())),
        field("filename", &file),
    ];
    assert_eq!(body.replace(boundary, "--"), expected.concat() + "----\r\n");
    assert!(pve.bodies("/config")[0].contains("&digest="), "a change does not name the configuration that it expects");
}

/// In Proxmox's source, an upload runs on the node that receives it, and a disk that can't be removed is only a warning.
#[tokio::test]
async fn a_task_is_followed_on_its_own_node_and_a_disk_that_stays_is_an_error() {
    let pve = Pve::with_edits("deletion", |text| {
        let warning = "WARN: Could not remove disk 'local-lvm:vm-211-disk-0', check manually: busy";
        text.replace("UPID:pve1:", "UPID:pve2:")
            .replace("pve1/tasks", "pve2/tasks")
            .replace("\"exitstatus\": \"OK\"", "\"exitstatus\": \"WARNINGS: 1\"")
            .replace("TASK OK", warning)
    });
    let proxmox = proxmox(&pve);
    let error = proxmox.delete(&listed(&proxmox, MAIN_1).await.unwrap()).await.unwrap_err();
    assert!(matches!(&error, HypervisorError::Failed { said, .. } if said.contains("vm-211-disk-0")), "{error}");
}

/// Proxmox's web server answers for a node that it can't reach with a status line and no body.
#[tokio::test]
async fn a_message_in_the_status_line_is_read() {
    let pve = Pve::with_edits("deletion", |text| {
        let line = text.lines().find(|line| line.starts_with("DELETE")).unwrap();
        text.replace(line, &format!("{}\t595 No route to host\t", line.split('\t').next().unwrap()))
    });
    let proxmox = proxmox(&pve);
    let error = proxmox.delete(&listed(&proxmox, MAIN_1).await.unwrap()).await.unwrap_err();
    assert_eq!(error.to_string(), "the hypervisor pve1 does not answer: No route to host");
}

/// The added answers have the form of `permissions` in Proxmox's `AccessControl.pm`.
#[tokio::test]
async fn a_free_id_proves_absence_only_to_a_token_that_would_see_the_machine() {
    for (privilege, is_proof) in [("VM.Audit", true), ("VM.Allocate", false)] {
        let pve = Pve::with_edits("no-quorum", |text| {
            let answer = |path: &str, privileges: &str| {
                let query = path.replace('/', "%2F");
                format!(
                    "GET /api2/json/access/permissions?path={query}\t200 OK\t{{\"data\":{{\"{path}\":{{{privileges}}}}}}}\n"
                )
            };
            answer("/pool/fmp", &format!("\"{privilege}\":1")) + &answer("/vms/211", "") + &text
        });
        let found = crate::scenarios::absence(&proxmox(&pve), MAIN_1).await.map_err(|error| error.remedy().to_owned());
        assert_eq!(found.err().as_deref(), (!is_proof).then_some("give it VM.Audit on /pool/fmp"));
    }
}
