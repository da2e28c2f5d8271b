//! Tests upgrades together with silent hosts, new targets and restores.

use std::fs;

use super::{
    Folder,
    practice::{RECIPIENT, run},
    verdict::{check_says, installed},
};

const MAINS: [&str; 3] = ["main-1", "main-2", "main-3"];
const WORKS: [&str; 2] = ["work-01", "work-02"];

fn with_backups(kubernetes: &'static str) -> Folder {
    installed(kubernetes, &format!("[backup]\nrecipients = ['{RECIPIENT}']"))
}

/// Makes a backup, and returns the command that restores it.
fn back_up(folder: &Folder) -> String {
    run(folder, "backup", 0);
    let mut names =
        fs::read_dir(folder.path.path()).unwrap().map(|file| file.unwrap().file_name().into_string().unwrap());
    format!("restore {} --yes", names.find(|name| name.starts_with("drawn-")).unwrap())
}

fn wipe(folder: &Folder, nodes: &[&str]) {
    nodes.iter().for_each(|node| _ = run(folder, &format!("fault {node} wipe"), 0));
}

#[test]
fn a_route_comes_to_rest_while_a_host_is_silent() {
    let folder = with_backups("1.29.15");
    run(&folder, "fault work-02 unreachable", 0);
    folder.replace_text("cluster.toml", "1.29.15", "1.33.13");
    check_says(&folder, "apply --yes", 3, "work-02 waits until it answers");
    assert!(!run(&folder, "apply --yes", 3).contains("carrying out"));
}

#[test]
fn backups_keep_their_version_while_the_apiservers_do() {
    let folder = with_backups("1.28.15");
    run(&folder, "fault main-1 alarm NOSPACE", 0);
    folder.replace_text("cluster.toml", "1.28.15", "1.29.15");
    let plan = run(&folder, "plan", 2);
    assert!(!plan.contains("\"kubernetes\": \"1.29.15\""), "{plan}");
}

#[test]
fn a_higher_target_continues_the_route() {
    let folder = installed("1.29.15", "");
    run(&folder, "fault work-02 unreachable", 0);
    folder.replace_text("cluster.toml", "1.29.15", "1.30.14");
    run(&folder, "apply --yes", 3);
    run(&folder, "fault work-02 reachable", 0);
    folder.replace_text("cluster.toml", "1.30.14", "1.32.13");
    run(&folder, "apply --yes", 0);
}

#[test]
fn a_backup_is_not_restored_under_an_earlier_or_a_much_later_version() {
    let folder = with_backups("1.35.12");
    let restore = back_up(&folder);
    wipe(&folder, &[&MAINS[..], &WORKS].concat());
    for other in ["1.29.15", "1.34.11", "1.37.3"] {
        folder.replace_text("cluster.toml", "1.35.12", other);
        check_says(&folder, &restore, 3, "write 1.35.12 into cluster.toml");
        folder.replace_text("cluster.toml", other, "1.35.12");
    }
    run(&folder, &restore, 0);
}

#[test]
fn the_advice_for_a_backup_from_before_an_upgrade_leads_to_a_restore() {
    let folder = with_backups("1.29.15");
    let restore = back_up(&folder);
    folder.replace_text("cluster.toml", "1.29.15", "1.31.14");
    run(&folder, "apply --yes", 0);
    wipe(&folder, &MAINS);
    check_says(&folder, &restore, 3, "write 1.29.15 into cluster.toml");
    check_says(&folder, &restore, 3, "reinstall work-01, work-02");
    folder.replace_text("cluster.toml", "1.31.14", "1.29.15");
    check_says(&folder, &restore, 3, "reinstall work-01, work-02");
    wipe(&folder, &WORKS);
    run(&folder, &restore, 0);
    run(&folder, "apply --yes", 0);
}
