//! Takes RPMs from a signed repository into a bundle, and from there to a host. This computer's dnf and rpm do the work, and keep
//! their state in the host's folder. The packages are empty ones with the names that Rocky Linux has.

use std::{collections::BTreeMap, process::Command};

use fmp_bundle::{Manifest, Tools};
use fmp_core::{
    bundle::{Entry, Kind, Lock},
    os::Manager,
    resource::PackageFile,
};
use fmp_plan::action::{PackageInstall, PackagesFrom};

use super::*;

/// `publish NAME VERSION DEPENDENCY…` adds a package to the repository, and `sign` signs all of them with a new key.
const FUNCTIONS: &str = r#"set -e
publish() {
    printf 'Name: %s\nVersion: %s\nRelease: 1.el9\nSummary: a\nLicense: MIT\nBuildArch: noarch\n' "$1" "$2" >spec
    shift 2
    for line; do echo "$line" >>spec; done
    printf '%%description\n%%files\n' >>spec
    rpmbuild --quiet --define "_topdir $PWD/build" --define "_rpmdir $PWD/repository" -bb spec
}
sign() {
    mkdir -p -m 700 .gnupg
    trap 'gpgconf --kill all' EXIT
    [ -e key ] || gpg --batch --passphrase '' --quick-generate-key vendor rsa2048 sign
    gpg --armor --export >key
    rpmsign --define "__gpg $(command -v gpg)" --define '_gpg_name vendor' --addsign repository/noarch/*.rpm
}
"#;

const FIRST_PACKAGES: &str = "publish glibc 1
for name in coreutils dnf openssh-server systemd util-linux bash; do publish $name 1 'Requires: glibc' 'Requires: bash'; done
publish libnetfilter_conntrack 1 'Requires: glibc'
publish man-pages 1
publish conntrack-tools 1 'Requires: libnetfilter_conntrack' 'Recommends: man-pages'
publish iptables-nft 1 'Requires: libnetfilter_conntrack'
sign";

const MANIFEST: &str = r#"[release.packages.debs]
systems = ["rocky-9"]
needs = ["bash", "conntrack", "iptables"]
sources = { "rocky-9" = "rocky.repo" }
"#;

/// A host whose dnf and rpm work in its folder. `None` if this computer lacks a program, which is an error in CI.
fn lab() -> Option<Lab> {
    let all = "for name in createrepo_c dnf gpg rpmbuild rpmsign; do command -v $name || exit; done; unshare -r true";
    if !crate::prerequisites::has("createrepo-c, dnf, gpg, rpm and user namespaces", all) {
        return None;
    }
    let lab = Lab::new();
    lab.add_program("systemctl", "case $* in *is-active*) exit 3 ;; esac");
    lab.add_program("systemd-run", "while [ \"$1\" != -- ]; do shift; done\nshift\nexec \"$@\"");
    lab.add_program("rpm", r#"exec unshare -r /usr/bin/rpm --root "$FMP_ROOT" "$@""#);
    let options = r#"--installroot "$FMP_ROOT" --releasever 9 --setopt=reposdir="$FMP_ROOT/etc/yum.repos.d""#;
    lab.add_program("dnf", &format!("exec unshare -r /usr/bin/dnf {options} \"$@\""));
    let vendor = lab.path("a", "/vendor").display().to_string();
    lab.write_file(
        "/vendor/rocky.repo",
        &format!("[base]\nbaseurl=file://{vendor}/repository\ngpgkey=file://{vendor}/key\n"),
    );
    publish(&lab, FIRST_PACKAGES);
    Some(lab)
}

fn publish(lab: &Lab, script: &str) {
    let (script, folder) = (format!("{FUNCTIONS}{script}\ncreaterepo_c repository"), lab.path("a", "/vendor"));
    let output = Command::new("sh").args(["-c", &script]).current_dir(&folder).env("HOME", &folder).output().unwrap();
    assert!(output.status.success(), "{output:?}");
}

fn build(lab: &Lab, manifest: &str) -> Result<Lock, String> {
    lab.write_file("/vendor/bundle.toml", manifest);
    let manifest = Manifest::read(&lab.path("a", "/vendor/bundle.toml")).unwrap();
    fmp_bundle::build(&lab.provider.store, &Tools::default(), &manifest, None, &|_| ())
        .map_err(|error| format!("{error:?}"))
}

fn files(lock: &Lock, packages: &[&str]) -> PackagesFrom {
    let file = |package: &&str| {
        let entry = lock.entry(&format!("rocky-9-{}", package.replace('_', "-"))).unwrap();
        let (package, version) = ((*package).into(), entry.version.as_str().into());
        PackageFile { package, version, digest: entry.digest, bytes: entry.size }
    };
    PackagesFrom::Bundle(packages.iter().map(file).collect())
}

async fn sh(lab: &Lab, script: &str) -> String {
    let output = lab.transport("a").run("sh", &["-c", script], crate::transport::Input::Empty).await.unwrap();
    assert!(output.success(), "{script}: {}", output.complaint());
    output.text().into_owned()
}

#[tokio::test]
async fn a_host_without_a_repository_gets_packages_and_updates_from_the_bundle() {
    let Some(lab) = lab() else { return };
    let lock = build(&lab, MANIFEST).unwrap();
    let told = |entry: &Entry| {
        let Kind::Package(of) = &entry.kind else { panic!("{entry:?}") };
        format!("{} {} for {:?}", of.package, entry.version, of.needs)
    };
    let expected = [
        "conntrack-tools 1-1.el9 for {Conntrack}",
        "iptables-nft 1-1.el9 for {Iptables}",
        "libnetfilter_conntrack 1-1.el9 for {Conntrack, Iptables}",
    ];
    assert_eq!(lock.entries().map(told).collect::<Vec<_>>(), expected);

    sh(&lab, r#"rpm --install "$FMP_ROOT"/vendor/repository/noarch/glibc-*.rpm"#).await;
    let install = |names: &[&str]| {
        let packages = vec![PackageInstall { name: "conntrack-tools".into(), quiet: Vec::new() }];
        Action::InstallPackages { manager: Manager::Rpm, packages, from: files(&lock, names) }
    };
    let failure = lab.apply(install(&["conntrack-tools"])).await.unwrap_err();
    assert!(format!("{failure:?}").contains("nothing provides libnetfilter_conntrack"), "{failure:?}");
    for expected in [Applied::Done, Applied::AlreadyDone] {
        assert_eq!(lab.apply(install(&["conntrack-tools", "libnetfilter_conntrack"])).await.unwrap(), expected);
    }

    publish(&lab, "publish conntrack-tools 2 'Requires: libnew'; publish libnew 1; sign");
    let earlier = files(&lock, &["conntrack-tools"]);
    let lock = build(&lab, &format!("{MANIFEST}as-of = \"later\"")).unwrap();
    for expected in [Applied::Done, Applied::AlreadyDone] {
        let versions = BTreeMap::from([("conntrack-tools".into(), "2-1.el9".into())]);
        let from = files(&lock, &["conntrack-tools", "libnew"]);
        assert_eq!(
            lab.apply(Action::UpdatePackages { manager: Manager::Rpm, versions, from }).await.unwrap(),
            expected
        );
    }
    // Someone has updated the package since the plan was made.
    let versions = BTreeMap::from([("conntrack-tools".into(), "1-1.el9".into())]);
    let update = Action::UpdatePackages { manager: Manager::Rpm, versions, from: earlier };
    assert_eq!(lab.apply(update).await.unwrap(), Applied::AlreadyDone);
    let installed = sh(&lab, "rpm --query --all --queryformat '%{NAME} %{VERSION}\\n' | sort").await;
    assert_eq!(installed, "conntrack-tools 2\nglibc 1\nlibnetfilter_conntrack 1\nlibnew 1\n");
}

#[test]
fn unsigned_and_missing_packages_and_missing_repositories_are_errors() {
    let Some(lab) = lab() else { return };
    publish(&lab, "publish haproxy 1");
    for (old, new, why) in [
        ("\"bash\"", "\"haproxy\"", "is not signed"),
        ("\"bash\"", "\"keepalived\"", "Unable to find a match: keepalived"),
        ("sources", "# sources", "RpmRepository"),
    ] {
        let error = build(&lab, &MANIFEST.replace(old, new)).unwrap_err();
        assert!(error.contains(why), "{error}");
    }
}
