//! Finds and installs updates with this computer's apt and dpkg, which keep their state in the host's folder. Reboots are only
//! asked for.

use std::{collections::BTreeMap, process::Command};

use fmp_core::{os::Manager, paths::UPDATES, resource::PackageFile, updates::Pending};
use fmp_exec::{Provider as _, Questions, provider::HostQuestions};
use fmp_plan::action::PackagesFrom;

use super::*;
use crate::{hosts::testing::recorded_call, transport::Input};

/// The script that adds `NAME VERSION` to the repository `SUITE`. The package's own script fails while the host has a file `cut`.
const PUBLISH: &str = r#"set -e
cd "$FMP_ROOT/repository"
mkdir -p package/DEBIAN "dists/$3/main/binary-amd64"
printf 'Package: %s\nVersion: %s\nArchitecture: all\nMaintainer: nobody\nDescription: none\n' "$1" "$2" >package/DEBIAN/control
printf '#!/bin/sh\n[ ! -e "$DPKG_ROOT/cut" ]\n' >package/DEBIAN/postinst
chmod 755 package/DEBIAN package/DEBIAN/postinst
dpkg-deb --build package "$1_$2.deb"
index=main/binary-amd64/Packages
sum() { sha256sum <"$1" | cut -d ' ' -f 1; }
{ cat package/DEBIAN/control; printf 'Filename: %s\nSize: %s\nSHA256: %s\n' "$1_$2.deb" "$(stat -c %s "$1_$2.deb")" "$(sum "$1_$2.deb")"; } >"dists/$3/$index"
printf 'Suite: %s\nCodename: %s\nDate: %s\nSHA256:\n %s %s %s\n' "$3" "$3" "$(date -Ru)" "$(sum "dists/$3/$index")" \
    "$(stat -c %s "dists/$3/$index")" $index >"dists/$3/Release"
echo "deb [trusted=yes arch=amd64] copy:$PWD $3 main" >"../etc/apt/sources.list.d/$3.list""#;

async fn sh(lab: &Lab, script: &str, args: &[&str]) -> String {
    let output = lab.transport("a").run("sh", &[&["-c", script, "sh"], args].concat(), Input::Empty).await.unwrap();
    assert!(output.success(), "{script}: {}", output.complaint());
    output.text().into_owned()
}

/// A host whose reboot empties its folder `/run`.
fn host_of_a_cluster() -> Lab {
    let lab = Lab::new();
    lab.write_file("/etc/os-release", "ID=debian\nVERSION_ID=\"12\"\nVERSION_CODENAME=bookworm\n");
    lab.write_file("/var/lib/fmp/cluster-id", "id\n");
    let systemctl =
        r#"case $* in --version) echo 'systemd 252' ;; *is-active*) exit 3 ;; *reboot) rm -r "$FMP_ROOT/run" ;; esac"#;
    lab.add_program("systemctl", systemctl);
    lab.add_program("systemd-run", "while [ \"$1\" != -- ]; do shift; done\nshift\nexec \"$@\"");
    lab
}

/// A host with version 1 of the packages `safe` and `plain`. Both have a version 2, that of `safe` in the suite for security updates.
async fn lab() -> Lab {
    let lab = host_of_a_cluster();
    let root = lab.path("a", "").display().to_string();
    lab.write_file(
        "/apt.conf",
        &format!("Dir \"{root}\";\nAPT::Sandbox::User \"root\";\nAPT::Architecture \"amd64\";\n"),
    );
    lab.write_file("/var/lib/dpkg/status", "");
    let folders =
        ["repository", "etc/apt/sources.list.d", "var/lib/apt/lists", "var/cache/apt/archives", "var/log/apt"];
    assert!(Command::new("mkdir").arg("-p").args(folders).current_dir(&root).status().unwrap().success());
    let force = "DPKG_FORCE=not-root,script-chrootless,bad-path".to_owned();
    let variables = [format!("APT_CONFIG={root}apt.conf"), format!("DPKG_ROOT={root}"), force];
    lab.add_variables(&variables.each_ref().map(String::as_str));
    lab.add_variables(&[&format!("DPKG_ADMINDIR={root}var/lib/dpkg")]);
    for (name, suite) in [("safe", "bookworm-security"), ("plain", "bookworm")] {
        sh(&lab, PUBLISH, &[name, "1", suite]).await;
        sh(&lab, PUBLISH, &[name, "2", suite]).await;
    }
    sh(&lab, r#"dpkg --install "$FMP_ROOT"/repository/*_1.deb && apt-get update"#, &[]).await;
    lab
}

/// The host's list in a new observation.
async fn pending(lab: &Lab) -> String {
    let mut host = HostQuestions::default();
    host.ask_for_text(UPDATES);
    let ask = Questions { hosts: [("a".parse().unwrap(), host)].into(), ..Questions::default() };
    let observed = lab.provider.observe(&lab.cx, &ask).await;
    let host = observed.hosts.values().next().unwrap();
    let Pending { reboot, updates, unknown, .. } = Pending::of(host.known().unwrap_or_else(|| panic!("{host:?}")));
    format!("{reboot} {updates:?} {}", unknown.unwrap_or_default()).trim_end().to_owned()
}

fn update(version: &str, from: PackagesFrom) -> Action {
    Action::UpdatePackages { manager: Manager::Dpkg, versions: BTreeMap::from([("safe".into(), version.into())]), from }
}

async fn versions(lab: &Lab) -> String {
    sh(lab, "dpkg-query --show --showformat='${Package} ${Version} ${db:Status-Status}, '", &[]).await
}

#[tokio::test]
async fn only_security_updates_are_installed_and_one_reboot_follows() {
    let lab = lab().await;
    assert_eq!(pending(&lab).await, r#"false {"safe": "2"}"#);
    for expected in [Applied::Done, Applied::AlreadyDone] {
        assert_eq!(lab.apply(update("2", PackagesFrom::Repository)).await.unwrap(), expected);
    }
    assert_eq!(versions(&lab).await, "plain 1 installed, safe 2 installed, ");
    assert_eq!(pending(&lab).await, "true {}");
    for expected in [Applied::Done, Applied::AlreadyDone] {
        assert_eq!(lab.apply(Action::Reboot { units: Vec::new() }).await.unwrap(), expected);
    }
    assert_eq!(pending(&lab).await, "false {}");
}

#[tokio::test]
async fn the_package_manager_is_asked_again_only_after_a_change() {
    let lab = lab().await;
    sh(&lab, r#"cd "$FMP_ROOT" && touch -d yesterday var/lib/dpkg/status var/lib/apt/lists"#, &[]).await;
    let first = pending(&lab).await;
    lab.add_program("apt-get", "exit 124");
    assert_eq!(pending(&lab).await, first);
    sh(&lab, r#"touch "$FMP_ROOT/var/lib/apt/lists""#, &[]).await;
    assert_eq!(pending(&lab).await, "false {} the package manager gives no answer in time");
    sh(&lab, r#"rm "$FMP_ROOT/var/lib/fmp/cluster-id""#, &[]).await;
    assert_eq!(pending(&lab).await, "false {}");
    assert!(!lab.path("a", UPDATES).exists(), "it would make the host look foreign");
}

#[tokio::test]
async fn updates_are_found_if_the_sources_call_the_suite_stable_security() {
    let lab = lab().await;
    let rename = r#"cd "$FMP_ROOT" && mv repository/dists/bookworm-security repository/dists/stable-security &&
        sed -i 's/^Suite: .*/Suite: stable-security/' repository/dists/stable-security/Release &&
        sed -i 's/bookworm-security/stable-security/' etc/apt/sources.list.d/* && apt-get update"#;
    sh(&lab, rename, &[]).await;
    assert_eq!(pending(&lab).await, r#"false {"safe": "2"}"#);
}

#[tokio::test]
async fn a_pinned_package_has_no_update() {
    let lab = lab().await;
    lab.write_file("/etc/apt/preferences", "Package: safe\nPin: version 1\nPin-Priority: 900\n");
    assert_eq!(pending(&lab).await, "false {}");
}

#[tokio::test]
async fn an_interrupted_update_is_found_after_a_power_cut_and_completed() {
    let lab = lab().await;
    lab.write_file("/cut", "");
    assert!(lab.apply(update("2", PackagesFrom::Repository)).await.is_err());
    sh(&lab, r#"cd "$FMP_ROOT" && rm -r cut run"#, &[]).await;
    assert_eq!(pending(&lab).await, r#"false {"safe": "2"}"#);
    assert_eq!(lab.apply(update("2", PackagesFrom::Repository)).await.unwrap(), Applied::Done);
    assert_eq!(versions(&lab).await, "plain 1 installed, safe 2 installed, ");
}

#[tokio::test]
async fn a_version_that_the_repository_has_replaced_makes_the_step_stale() {
    let lab = lab().await;
    sh(&lab, PUBLISH, &["safe", "3", "bookworm-security"]).await;
    // apt takes a file with the same size and second for unchanged.
    sh(&lab, r#"rm "$FMP_ROOT"/var/lib/apt/lists/*Release"#, &[]).await;
    assert!(matches!(lab.apply(update("2", PackagesFrom::Repository)).await.unwrap(), Applied::Stale(_)));
    assert_eq!(pending(&lab).await, r#"true {"safe": "3"}"#);
}

#[tokio::test]
async fn the_bundle_updates_a_host_without_a_repository() {
    let lab = lab().await;
    let stored = lab.provider.store.put_file(&lab.path("a", "repository/safe_2.deb")).unwrap();
    sh(&lab, r#"rm -r "$FMP_ROOT/repository""#, &[]).await;
    let file = PackageFile { package: "safe".into(), version: "2".into(), digest: stored.digest, bytes: stored.size };
    assert_eq!(lab.apply(update("2", PackagesFrom::Bundle(vec![file]))).await.unwrap(), Applied::Done);
    assert_eq!(versions(&lab).await, "plain 1 installed, safe 2 installed, ");
}

/// The sentence is from `needs_restarting.py` of dnf-plugins-core 4.3.1.
#[tokio::test]
async fn dnf_causes_one_reboot_even_if_it_goes_on_asking() {
    let lab = host_of_a_cluster();
    lab.write_file("/var/lib/rpm/rpmdb.sqlite", "");
    lab.add_program("dnf", "echo 'Reboot is required to fully utilize these updates.'; exit 1");
    assert_eq!(pending(&lab).await, "true {}");
    assert_eq!(lab.apply(Action::Reboot { units: Vec::new() }).await.unwrap(), Applied::Done);
    assert_eq!(pending(&lab).await, "false {}");
}

#[tokio::test]
async fn the_updates_of_dnf_are_read_from_its_table() {
    let lab = host_of_a_cluster();
    lab.write_file("/var/lib/rpm/rpmdb.sqlite", "");
    lab.write_file("/var/cache/dnf/baseos/repodata/repomd.xml", "");
    let call = recorded_call("host/dnf", "--quiet --cacheonly check-update --security");
    lab.write_file("/table", &call.out);
    lab.add_program("dnf", &format!("cat \"$FMP_ROOT/table\"; exit {}", call.status));
    let long = "a-package-whose-name-is-so-long-that-it-does-not-fit-into-the-first-column-of-the-table";
    assert_eq!(pending(&lab).await, format!(r#"false {{"{long}": "2-1.el9", "epoch": "2:2-1.el9"}}"#));
}
