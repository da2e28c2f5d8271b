//! Tests `fmp accept`: it accepts a cluster that works, finds faults that only pods notice, and leaves nothing behind.

use std::{fs, path::Path};

use serde_json::Value;

use crate::{
    backup::create_key,
    lab::{Lab, ProgramResult, all_nodes},
    runner::say,
};

/// Runs `fmp accept`. Returns its result, and the names of the checks with each outcome: passed, failed, not tried.
fn accept(lab: &Lab, file: &Path, flags: &[&str]) -> (ProgramResult, [String; 3]) {
    let out = lab.path_of("acceptance");
    let ran = lab.fmp_for(file, &[&["accept", "--out", out.to_str().expect("the path is UTF-8")], flags].concat());
    ran.out.lines().for_each(|line| say(&format!("  {line}")));
    assert_eq!(ran.err, "");
    let report = fs::read_to_string(out.with_extension("json")).expect("the report was written");
    let report: Value = serde_json::from_str(&report).expect("the report is JSON");
    let names = |outcome: &str| {
        let checks = report["checks"].as_array().into_iter().flatten().filter(|check| check["outcome"] == outcome);
        checks.filter_map(|check| check["name"].as_str()).collect::<Vec<_>>().join(" ")
    };
    assert!(!lab.kubectl(&["get", "namespaces,persistentvolumes"]).contains("fmp-accept"));
    for node in all_nodes() {
        let left = lab.sh(node, "systemctl list-units --no-legend 'fmp-accept*'; iptables -t mangle -S; ls /run");
        assert!(!left.to_lowercase().contains("fmp-accept"), "{node}: {left}");
    }
    (ran, ["passed", "failed", "not-tried"].map(names))
}

pub(crate) fn run(lab: &Lab) {
    let (key, backups) = create_key(lab);
    let file = lab
        .write_variant("accept.toml", |text| format!("{text}{backups}[components.volumes]\nkind = \"local-path\"\n"));
    lab.fmp_for(&file, &["apply", "--yes"]).exits(0);
    let (ran, [passed, ..]) = accept(lab, &file, &["--identity", key.to_str().expect("the path is UTF-8")]);
    ran.exits(0);
    assert_eq!(passed, "requirements in-sync health workloads pods network dns volumes entrances backup");
    let page = fs::read_to_string(lab.path_of("acceptance.md")).expect("the page was written");
    assert!(page.contains("| work-1, work-2, work-3, work-4 | work | Debian"), "{page}");
    lab.fmp(&["apply", "--yes"]).exits(0);

    lab.kubectl(&["cordon", "work-4"]);
    let (ran, [_, failed, _]) = accept(lab, &lab.path_of("cluster.toml"), &[]);
    lab.kubectl(&["uncordon", "work-4"]);
    ran.exits(1).says(&["work-4: its pod does not run"]);
    assert_eq!(failed, "pods");

    // The hosts themselves still reach everything, so neither the plan nor the doctor sees these faults.
    let pods = |node| lab.kubectl(&["get", "node", node, "-o", "jsonpath={.spec.podCIDR}"]);
    let faults = [
        ("work-2", format!("-s {} -p tcp --sport 8080", pods("work-3"))),
        ("work-1", format!("-s {} -p udp --dport 53", pods("work-1"))),
    ];
    let change = |verb: &str| {
        for (node, packets) in &faults {
            lab.sh(node, &format!("iptables -t raw {verb} PREROUTING {packets} -j DROP"));
        }
    };
    change("-I");
    let (ran, [_, failed, not_tried]) = accept(lab, &lab.path_of("cluster.toml"), &["--disrupt", "--yes"]);
    change("-D");
    ran.exits(1).says(&[
        "work-2: its pod gets no answer from the pod on work-3",
        "work-1: its pod gets no answer from the DNS",
    ]);
    assert_eq!(failed, "network dns");
    assert!(not_tried.ends_with("reboot-work reboot-main lose-work lose-main"), "{not_tried}");
}

pub(crate) fn run_with_disruptions(lab: &Lab) {
    all_nodes().for_each(|node| _ = lab.sh(node, "touch /run/before-the-reboot"));
    let (ran, [passed, ..]) = accept(lab, &lab.path_of("cluster.toml"), &["--disrupt", "--yes"]);
    ran.exits(0);
    assert!(passed.ends_with("reboot-work reboot-main lose-work lose-main"), "{passed}");
    let rebooted = all_nodes().filter(|node| lab.try_sh(node, "test -e /run/before-the-reboot").is_err());
    assert_eq!(rebooted.count(), 2);
    lab.is_in_sync(&["plan"]);
}
