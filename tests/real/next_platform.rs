//! Takes a platform from one release to the next while clients send requests. The new release renames the Deployment and its labels,
//! and changes the Jobs.

use std::fs;

use fmp::bundle::lock;

use crate::{
    clients::{self, CONFIG_MAP, Clients, STEADY_SENDERS},
    image,
    lab::{Lab, ProgramResult, all_nodes, fixture, lock_path},
    workload::static_busybox,
};

const SECTION: &str = "\n[platform]\narchive = \"next/platform\"\ninstallation = \"test\"\n";

pub(crate) fn run(lab: &Lab) {
    // The application of other checks has the same node port.
    lab.kubectl(&["delete", "--ignore-not-found", "service/shop", &format!("configmap/{CONFIG_MAP}")]);
    lab.kubectl(&["create", "configmap", CONFIG_MAP]);
    let manifests = fixture("real/platform-release.yaml");
    ship(lab, "23.12", &manifests.replace("NAME", "web"));
    apply(lab).exits(0);
    let secret = || lab.kubectl(&["-n", "fmp", "get", "secret/db", "-o", "jsonpath={.data}"]);
    let (password, nodes) = (secret(), all_nodes().collect::<Vec<_>>());
    let start_clients = || Clients::start_with_senders(lab, &lab.path_of("cluster.toml"), &nodes, STEADY_SENDERS);

    ship(lab, "24.01", &manifests.replace("NAME", "front"));
    let clients = start_clients();
    let applied = apply(lab);
    let ended =
        lab.fmp(&["kubectl", "--", "-n", "fmp", "wait", "--for=delete", "pod", "-l", "app=web", "--timeout=2m"]);
    let failures = clients.end("the next release");
    applied.exits(0).says(&["in sync after"]);
    ended.exits(0);
    clients::check_no_failures(&failures);
    assert_eq!(versions(lab, "deployments,jobs"), "front:24.01 init:23.12 migrate:24.01 reindex:24.01");
    assert!(secret() == password, "the password has changed");

    let never_ready = manifests.replace("/cgi-bin/who", "/missing").replace("Seconds: 600", "Seconds: 15");
    ship(lab, "24.02", &never_ready.replace("NAME", "broken"));
    let clients = start_clients();
    for _ in 0..2 {
        apply(lab).exits(1).says(&["Deployment/fmp/broken is not ready"]);
    }
    clients::check_no_failures(&clients.end("a release whose pods never get ready"));
    assert_eq!(versions(lab, "deployments"), "broken:24.02 front:24.01");

    lab.kubectl(&["delete", "namespace", "fmp"]);
    lab.fmp(&["apply", "--yes"]).exits(0);
}

/// Packs a release, and writes a lock with the lab's bundle and the release's image.
fn ship(lab: &Lab, version: &str, manifests: &str) {
    let folder = lab.path_of("next");
    _ = fs::remove_dir_all(&folder);
    fs::create_dir_all(folder.join("vendor")).expect("the lab's folder can be written");
    let write = |name: &str, content: &[u8]| fs::write(folder.join(name), content).expect("the folder can be written");
    write("vendor/all.yaml", manifests.replace("VERSION", version).as_bytes());
    write("vendor/web.tar", &image::archive(&static_busybox(lab)));
    write("bundle.toml", b"platform = 'platform'\nrelease = {}\n");
    let pack = format!(
        "platform pack vendor --platform-version {version} --namespace fmp --entrance none --secret db:PASSWORD \
         --image web.tar=fmp.test/platform:{version}"
    );
    let own_lock = folder.join("bundle.lock");
    for line in [&pack, "bundle build"] {
        let mut command =
            lab.command_with(&folder.join("cluster.toml"), &own_lock, &line.split(' ').collect::<Vec<_>>());
        command.current_dir(&folder);
        lab.run(command, None).exits(0);
    }
    let [mut whole, images] =
        [&lock_path(), &own_lock].map(|path| lock::read(path).ok().flatten().expect("it is a lock"));
    whole.merge(images);
    lock::write(&own_lock, &whole).expect("the folder can be written");
}

fn apply(lab: &Lab) -> ProgramResult {
    let file = lab.write_variant("next-platform.toml", |text| format!("{text}{SECTION}"));
    lab.run(lab.command_with(&file, &lab.path_of("next/bundle.lock"), &["apply", "--yes"]), None)
}

/// The name and the release of each workload of these kinds.
fn versions(lab: &Lab, kinds: &str) -> String {
    let format = "jsonpath={range .items[*]}{.metadata.name}{.spec.template.spec.containers[0].image} {end}";
    lab.kubectl(&["-n", "fmp", "get", kinds, "-o", format]).trim().replace("fmp.test/platform", "")
}
