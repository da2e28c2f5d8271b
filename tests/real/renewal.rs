//! Tests that the nodes renew their certificates without `fmp`. Here a certificate is valid for 15 minutes, and the test waits until each
//! one was renewed three times. Meanwhile clients send requests.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use crate::{
    clients::{self, Clients},
    lab::{EVENT_TIMEOUT, Lab, all_nodes, wait_for},
};

/// How long new certificates are valid during the test, in seconds.
const LIFETIME_S: u32 = 900;

/// How often each certificate is renewed.
const RENEWALS: usize = 3;

/// The time limit for these renewals. The first comes at once, and each other after three quarters of the validity.
const LIMIT: Duration = Duration::from_mins(40);

/// Lets the timer run twice a minute, and issues short-lived certificates.
const SHORTEN: &str = r#"
set -e
cd /run/systemd/system
mkdir -p fmp-renew.service.d fmp-renew.timer.d
command=$(sed -n 's/^ExecStart=//p' /etc/systemd/system/fmp-renew.service)
printf '[Service]\nExecStart=\nExecStart=%s --lifetime LIFETIME\n' "$command" >fmp-renew.service.d/test.conf
printf '[Timer]\nOnCalendar=\nOnCalendar=*:*:0/30\nRandomizedDelaySec=0\nAccuracySec=1s\n' >fmp-renew.timer.d/test.conf
systemctl daemon-reload
systemctl restart fmp-renew.timer
"#;

/// Lets nodes issue certificates for a year again. The timer still runs twice a minute.
const LENGTHEN: &str = "rm -r /run/systemd/system/fmp-renew.service.d && systemctl daemon-reload";

const HOURLY: &str =
    "rm -r /run/systemd/system/fmp-renew.timer.d && systemctl daemon-reload && systemctl restart fmp-renew.timer";

/// Prints the path of each certificate that the node renews.
const PATHS: &str = r#"sed -n 's/^ *"path": "\(.*\)",$/\1/p' /etc/fmp/renewal.json"#;

/// Reads paths of certificates, and prints those that expire within 300 days.
const SHORT_LIVED: &str =
    r#"while read -r path; do openssl x509 -noout -checkend 25920000 -in "$path" >/dev/null || echo "$path"; done"#;

pub(crate) fn run(lab: &Lab) {
    clients::deploy(lab);
    let clients = Clients::start(lab, &lab.path_of("cluster.toml"), &all_nodes().collect::<Vec<_>>());
    let mut seen = BTreeMap::new();
    note_certificates(lab, &mut seen);
    all_nodes().for_each(|node| _ = lab.sh(node, &SHORTEN.replace("LIFETIME", &LIFETIME_S.to_string())));
    wait_for("every node has renewed its certificates three times", LIMIT, || {
        note_certificates(lab, &mut seen);
        all_were_renewed(&seen)?;
        all_programs_accept_each_other(lab)
    });
    all_nodes().for_each(|node| _ = lab.sh(node, LENGTHEN));
    wait_for("every node has certificates for a year", LIMIT, || {
        let short: Vec<String> = all_nodes().map(|node| lab.sh(node, &format!("{PATHS} | {SHORT_LIVED}"))).collect();
        if short.iter().all(String::is_empty) { Ok(()) } else { Err(format!("{short:#?}")) }
    });
    all_nodes().for_each(|node| _ = lab.sh(node, HOURLY));
    wait_for("all programs accept the last certificates", EVENT_TIMEOUT, || all_programs_accept_each_other(lab));
    let failures = clients.end("renewal");
    lab.fmp(&["plan"]).exits(0);
    clients::check_no_failures(&failures);
}

/// Adds the digest of each certificate to those that it has had.
fn note_certificates(lab: &Lab, seen: &mut BTreeMap<String, BTreeSet<String>>) {
    for node in all_nodes() {
        for line in lab.sh(node, &format!("{PATHS} | xargs sha256sum")).lines() {
            let (digest, path) = line.split_once("  ").expect("sha256sum prints the digest and the path");
            seen.entry(format!("{node}: {path}")).or_default().insert(digest.to_owned());
        }
    }
}

fn all_were_renewed(seen: &BTreeMap<String, BTreeSet<String>>) -> Result<(), String> {
    assert!(seen.len() > 3 * all_nodes().count(), "{seen:?}");
    let late = seen.iter().filter(|(_, all)| all.len() <= RENEWALS);
    let late: Vec<String> = late.map(|(name, all)| format!("{name} {}", all.len())).collect();
    if late.is_empty() { Ok(()) } else { Err(format!("{late:#?}")) }
}

/// Checks that each kubelet reaches the API, and that API servers reach each kubelet.
fn all_programs_accept_each_other(lab: &Lab) -> Result<(), String> {
    let away: Vec<String> =
        lab.nodes("main-1")?.into_iter().filter(|(_, seen)| !seen.ready).map(|(name, _)| name).collect();
    if !away.is_empty() {
        return Err(format!("not Ready: {away:?}"));
    }
    for node in all_nodes() {
        let path = format!("/api/v1/nodes/{node}/proxy/healthz");
        lab.fmp(&["kubectl", "--", "get", "--raw", &path]).success_or_output()?;
    }
    Ok(())
}
