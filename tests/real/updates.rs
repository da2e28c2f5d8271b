//! Tests a plan that reboots all nodes while clients send requests. Two of the hosts get a security update first.

use crate::{
    clients::{self, Clients},
    interrupted,
    lab::{Lab, all_nodes},
    runner::say,
};

const UPDATED: [&str; 2] = ["main-2", "work-3"];

/// Installs version 1 of a package, and makes a folder with version 2 the host's only repository.
const PUBLISH: &str = r#"set -e
mkdir -p /srv/repository/package/DEBIAN && cd /srv/repository
for version in 1 2; do
    printf 'Package: patched\nVersion: %s\nArchitecture: all\nMaintainer: nobody\nDescription: none\n' $version >package/DEBIAN/control
    dpkg-deb --build package patched_$version.deb
done
dpkg --install patched_1.deb
suite=dists/$(. /etc/os-release && echo $VERSION_CODENAME)-security
mkdir -p $suite/main/binary-amd64
entry() { echo "$(sha256sum <$1 | cut -d ' ' -f 1) $(stat -c %s $1)"; }
entry patched_2.deb | { read -r sum size; cat package/DEBIAN/control; printf 'Filename: patched_2.deb\nSize: %s\nSHA256: %s\n' $size $sum; } \
    >$suite/main/binary-amd64/Packages
printf 'Suite: stable-security\nCodename: %s\nDate: %s\nSHA256:\n %s main/binary-amd64/Packages\n' ${suite#*/} "$(date -Ru)" \
    "$(entry $suite/main/binary-amd64/Packages)" >$suite/Release
rm -f /etc/apt/sources.list.d/*
echo "deb [trusted=yes] file:/srv/repository ${suite#*/} main" >/etc/apt/sources.list
apt-get update 2>&1"#;

pub(crate) fn run(lab: &Lab) {
    clients::deploy(lab);
    clients::scale_to_two(lab);
    for node in all_nodes() {
        lab.sh(node, if UPDATED.contains(&node) { PUBLISH } else { "touch /run/reboot-required" });
        lab.sh(node, "touch /run/before-the-reboot");
    }
    let named = ["main-1 main-3 work-1 work-2 work-4: a reboot is due", "main-2 work-3: security updates for patched"];
    lab.fmp(&["plan"]).exits(0).says(&named);

    let file = lab.write_variant("updates.toml", |text| format!("{text}\n[maintenance]\nsecurity-updates = true\n"));
    lab.fmp_for(&file, &["plan"]).exits(2).says(&["patched has an update to 2"]);
    let clients = Clients::start_with_senders(lab, &file, &all_nodes().collect::<Vec<_>>(), clients::STEADY_SENDERS);
    let applied = interrupted::apply(lab, &file, 0);
    let failures = clients.end("reboot of all nodes");
    applied.exits(0).err.lines().last().into_iter().for_each(|line| say(&format!("  {line}")));
    lab.is_in_sync_for(&file, &["plan"]);
    for node in all_nodes() {
        lab.sh(node, "test ! -e /run/before-the-reboot");
    }
    for node in UPDATED {
        assert_eq!(lab.sh(node, "dpkg-query --show --showformat='${Version}' patched"), "2", "{node}");
    }
    clients::check_no_failures(&failures);
}
