//! Installs packages with test programs instead of package managers. For each package, a file in `/db` has the package's status.

use fmp_core::{os::Manager, resource::PackageFile};
use fmp_plan::action::{PackageInstall, PackagesFrom};

use super::*;

const QUERY: &str = r#"for word; do case $word in -*) ;; *) cat "$FMP_ROOT/db/$word" 2>/dev/null || found=1 ;; esac; done
exit ${found:-0}"#;

/// A test program that installs the packages in its arguments. Package files have the names of their packages. If the file `lock`
/// has any content, the first call fails as if another process had locked the package manager. A call with `--simulate` installs
/// nothing and ignores this lock. If the file `cut` exists, the first package remains partly installed.
const INSTALL: &str = r#"case $* in *--simulate*) exit 0 ;; esac
[ -z "$(cat "$FMP_ROOT/lock" 2>/dev/null)" ] || {
    rm "$FMP_ROOT/lock"
    echo 'dpkg: error: dpkg frontend lock was locked by another process with pid 7' >&2
    exit 2
}
for word; do
    case $word in
        -* | *=* | install | update) continue ;;
    esac
    name=${word##*/}
    name=${name%.*}
    if [ -f "$FMP_ROOT/cut" ]; then
        rm "$FMP_ROOT/cut"
        echo unpacked >"$FMP_ROOT/db/$name"
        echo 'somebody pulled the plug' >&2
        exit 1
    fi
    echo installed >"$FMP_ROOT/db/$name"
done"#;

/// Creates a host with a package manager and with the packages `installed`.
fn lab(installed: &[&str]) -> Lab {
    let lab = Lab::new();
    lab.write_file("/db/none", "");
    installed.iter().for_each(|name| lab.write_file(&format!("/db/{name}"), "installed\n"));
    for query in ["dpkg-query", "rpm"] {
        lab.add_program(query, QUERY);
    }
    for installer in ["dpkg", "apt-get", "dnf"] {
        lab.add_program(installer, INSTALL);
    }
    lab.add_program("systemctl", "case \"$*\" in *is-active*) exit 3 ;; esac");
    lab.add_program("systemd-run", "while [ \"$1\" != -- ]; do shift; done\nshift\nexec \"$@\"");
    lab
}

fn package_installs(names: &[&str]) -> Vec<PackageInstall> {
    let quiet = |name: &str| if name == "haproxy" { vec!["haproxy.service".into()] } else { Vec::new() };
    names.iter().map(|name| PackageInstall { name: (*name).into(), quiet: quiet(name) }).collect()
}

fn install_from_repository(manager: Manager, names: &[&str]) -> Action {
    Action::InstallPackages { manager, packages: package_installs(names), from: PackagesFrom::Repository }
}

/// Returns a step that installs packages like `install_from_repository`, but with files of the bundle.
fn install_from_bundle(lab: &Lab, names: &[&str], files: &[&str]) -> Action {
    let file = |name: &&str| {
        let stored = lab.provider.store.put(format!("content of {name}").as_bytes()).unwrap();
        PackageFile { package: (*name).into(), version: "1".into(), digest: stored.digest, bytes: stored.size }
    };
    let files = PackagesFrom::Bundle(files.iter().map(file).collect());
    Action::InstallPackages { manager: Manager::Dpkg, packages: package_installs(names), from: files }
}

/// Returns all calls of test programs, without the folder of these programs.
fn calls(lab: &Lab) -> Vec<String> {
    let name = |line: &str| line.split_once("/programs/").map_or_else(String::new, |(_, call)| call.to_owned());
    lab.read("calls").lines().map(name).collect()
}

/// Returns all calls of test programs that begin with `words`.
fn calls_with(lab: &Lab, words: &str) -> Vec<String> {
    calls(lab).into_iter().filter(|call| call.starts_with(words)).collect()
}

#[tokio::test]
async fn packages_come_from_the_repository_and_their_units_stay_disabled() {
    let lab = lab(&["kmod"]);
    let action = || install_from_repository(Manager::Dpkg, &["haproxy", "kmod", "procps"]);
    assert_eq!(lab.apply(action()).await.unwrap(), Applied::Done);
    let install = calls_with(&lab, "apt-get --quiet --yes").pop().unwrap();
    assert!(install.ends_with("install haproxy procps") && install.contains("--no-install-recommends"), "{install}");
    assert!(install.contains("--force-confold") && !install.contains("fix-broken"), "{install}");
    let units = ["--runtime mask", "--runtime unmask", "disable", "stop"];
    let told = calls_with(&lab, "systemctl").into_iter().filter(|call| call.ends_with(" haproxy.service"));
    assert_eq!(told.collect::<Vec<_>>(), units.map(|words| format!("systemctl --quiet {words} haproxy.service")));
    let entry = lab.read("/var/lib/fmp/ledger/packages");
    assert!(entry.starts_with("kind packages\ncluster -\nprevious absent\n"), "{entry}");
    assert!(entry.ends_with("begun haproxy\nbegun procps\ninstalled haproxy\ninstalled procps\n"), "{entry}");
    assert_eq!(lab.apply(action()).await.unwrap(), Applied::AlreadyDone);
    assert_eq!(calls_with(&lab, "apt-get --quiet --yes").len(), 1);
}

#[tokio::test]
async fn files_of_the_bundle_are_installed_without_a_repository() {
    let lab = lab(&["libboth"]);
    let action = install_from_bundle(&lab, &["haproxy"], &["haproxy", "libboth", "liblua"]);
    assert_eq!(lab.apply(action).await.unwrap(), Applied::Done);
    let simulated = calls_with(&lab, "apt-get");
    assert!(simulated.len() == 1 && simulated[0].contains("sourcelist=/dev/null"), "{simulated:?}");
    let install = calls_with(&lab, "dpkg --force").pop().unwrap();
    let names: Vec<&str> = install.split(' ').filter_map(|word| word.rsplit_once('/')).map(|(_, name)| name).collect();
    assert_eq!(names, ["haproxy.deb", "liblua.deb"], "an installed package was installed again");
    assert!(install.starts_with("dpkg --force-confold --force-confdef --install "), "{install}");
    assert_eq!(lab.file_names("/var/lib/fmp").into_iter().filter(|name| name.starts_with(".fmp-tmp-")).count(), 0);
}

#[tokio::test]
async fn an_interrupted_installation_is_completed_by_the_same_step() {
    for bundle in [false, true] {
        let lab = lab(&[]);
        let action = || {
            if bundle {
                install_from_bundle(&lab, &["haproxy"], &["haproxy", "liblua"])
            } else {
                install_from_repository(Manager::Dpkg, &["haproxy"])
            }
        };
        lab.write_file("/cut", "");
        let failure = lab.apply(action()).await.unwrap_err();
        assert_eq!(failure.effect, Effect::MayHaveHappened);
        let FailureKind::Program { stderr, .. } = &failure.kind else { panic!("{failure}") };
        assert!(stderr.contains("somebody pulled the plug"), "{stderr}");
        assert_eq!(lab.read("/db/haproxy"), "unpacked\n");
        assert_eq!(lab.apply(action()).await.unwrap(), Applied::Done);
        assert_eq!(lab.read("/db/haproxy"), "installed\n");
        if !bundle {
            assert_eq!(calls_with(&lab, "dpkg --force-confold --force-confdef --configure --pending").len(), 1);
            assert!(calls_with(&lab, "apt-get --quiet --yes").pop().unwrap().contains("--fix-broken"));
        }
        assert_eq!(lab.apply(action()).await.unwrap(), Applied::AlreadyDone);
    }
}

#[tokio::test]
async fn units_of_packages_from_an_interrupted_run_are_disabled() {
    let lab = lab(&["haproxy"]);
    lab.write_file(
        "/var/lib/fmp/ledger/packages",
        "kind packages\ncluster -\nprevious absent\nepoch 6\nbegun haproxy\n",
    );
    assert_eq!(lab.apply(install_from_repository(Manager::Dpkg, &["haproxy"])).await.unwrap(), Applied::Done);
    assert_eq!(calls_with(&lab, "systemctl --quiet disable haproxy.service").len(), 1);
    assert_eq!(lab.apply(install_from_repository(Manager::Dpkg, &["haproxy"])).await.unwrap(), Applied::AlreadyDone);
}

/// An earlier run had begun to install haproxy. Then the user installed and configured it for another purpose.
#[tokio::test]
async fn the_haproxy_of_a_person_goes_on_after_a_failed_installation() {
    let own = "5eb63bbbe01eeed093cb22bb8f5acdc3";
    for (manager, answers) in [
        (Manager::Dpkg, format!("case $* in *Conffiles*) echo ' /etc/haproxy/haproxy.cfg {own}'; exit ;; esac")),
        (
            Manager::Rpm,
            "case $* in
                *--verify*) grep -q world \"$FMP_ROOT/etc/haproxy/haproxy.cfg\" || echo 'S.5....T.  c /etc/haproxy/haproxy.cfg'; exit ;;
                *--configfiles*) echo /etc/haproxy/haproxy.cfg; exit ;;
            esac"
            .to_owned(),
        ),
    ] {
        for (path, text, is_theirs) in [
            ("/etc/haproxy/haproxy.cfg", "hello world", false),
            ("/etc/haproxy/haproxy.cfg", "frontend shop", true),
            ("/etc/haproxy/conf.d/shop.cfg", "frontend shop", true),
            ("/srv/linked.cfg", "frontend shop", true),
        ] {
            let lab = lab(&["haproxy"]);
            for query in ["dpkg-query", "rpm"] {
                lab.add_program(query, &format!("{answers}\n{QUERY}"));
            }
            lab.write_file("/etc/haproxy/haproxy.cfg", "hello world");
            lab.write_file(path, text);
            if path.starts_with("/srv") {
                std::os::unix::fs::symlink(lab.path("a", path), lab.path("a", "/etc/haproxy/shop.cfg")).unwrap();
            }
            lab.write_file("/var/lib/fmp/ledger/packages", "kind packages\ncluster -\nprevious absent\nepoch 6\nbegun haproxy\n");
            let done = if is_theirs { Applied::AlreadyDone } else { Applied::Done };
            assert_eq!(lab.apply(install_from_repository(manager, &["haproxy"])).await.unwrap(), done, "{path}: {text}");
            let is_stopped = !calls_with(&lab, "systemctl --quiet stop haproxy.service").is_empty();
            assert_eq!(is_stopped, !is_theirs, "{path}: {text}");
            assert!(lab.read("/var/lib/fmp/ledger/packages").ends_with("installed haproxy\n"));
        }
    }
}

#[tokio::test]
async fn a_lock_of_another_program_is_waited_for() {
    let lab = lab(&[]);
    lab.write_file("/lock", "held");
    assert_eq!(lab.apply(install_from_bundle(&lab, &["liblua"], &["liblua"])).await.unwrap(), Applied::Done);
    assert!(calls_with(&lab, "dpkg --force").len() + calls_with(&lab, "apt-get").len() >= 2);
}

#[tokio::test]
async fn an_incomplete_file_is_not_installed() {
    let lab = lab(&[]);
    let mut action = install_from_bundle(&lab, &["haproxy"], &["haproxy", "liblua"]);
    let Action::InstallPackages { from: PackagesFrom::Bundle(files), .. } = &mut action else { panic!() };
    files[0].bytes -= 1;
    let failure = lab.apply(action).await.unwrap_err();
    assert!(matches!(failure.kind, FailureKind::Torn(_)), "{failure}");
    assert!(calls_with(&lab, "dpkg --force").is_empty());
}

#[tokio::test]
async fn on_rocky_dnf_installs_and_rpm_shows_the_status() {
    let lab = lab(&["iproute"]);
    let action = || install_from_repository(Manager::Rpm, &["conntrack-tools", "iproute"]);
    assert_eq!(lab.apply(action()).await.unwrap(), Applied::Done);
    let install = "dnf --quiet --assumeyes --setopt=install_weak_deps=False install conntrack-tools";
    assert_eq!(calls_with(&lab, "dnf"), [install]);
    assert_eq!(lab.apply(action()).await.unwrap(), Applied::AlreadyDone);
    let Action::InstallPackages { packages, from, .. } = install_from_bundle(&lab, &["runc"], &["runc", "libx"]) else {
        panic!()
    };
    let action = Action::InstallPackages { manager: Manager::Rpm, packages, from };
    assert_eq!(lab.apply(action).await.unwrap(), Applied::Done);
    let install = calls_with(&lab, "dnf").pop().unwrap();
    assert!(install.contains("--disablerepo=* install ") && install.ends_with("/runc.rpm"), "{install}");
}

#[tokio::test]
async fn the_package_manager_uses_the_proxy() {
    let mut lab = lab(&[]);
    lab.provider.proxy = vec!["https_proxy=http://192.0.2.1:3128".to_owned(), "no_proxy=a,b".to_owned()];
    lab.apply(install_from_repository(Manager::Dpkg, &["haproxy"])).await.unwrap();
    let calls = lab.read("/calls");
    assert!(calls.contains(" --setenv=https_proxy=http://192.0.2.1:3128 --setenv=no_proxy=a,b -- sh "), "{calls}");
}

#[tokio::test]
async fn repositories_in_ranges_without_proxy_are_reached_directly() {
    let lab = lab(&[]);
    lab.add_program(
        "systemd-run",
        "while [ \"$1\" != -- ]; do shift; done\nshift\nexport no_proxy=a,192.0.2.0/24\nexec \"$@\"",
    );
    lab.add_program("apt-get", &format!("printf %s \"$no_proxy\" >\"$FMP_ROOT/no_proxy\"\n{INSTALL}"));
    lab.write_file(
        "/etc/apt/sources.list",
        "deb http://192.0.2.7/debian bookworm main\ndeb http://192.0.3.7/debian a b\n",
    );
    lab.write_file(
        "/etc/apt/sources.list.d/own.sources",
        "URIs: http://192.0.2.70:8080/own https://mirror.example/192.0.2.9\n",
    );
    lab.apply(install_from_repository(Manager::Dpkg, &["haproxy"])).await.unwrap();
    assert_eq!(lab.read("/no_proxy"), "a,192.0.2.0/24,192.0.2.7,192.0.2.70");
}
