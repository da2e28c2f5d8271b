//! Tests of shared volumes: which nodes mount the share, and what the provisioner is told.

use serde_json::{Value, json};

use super::components::{cluster_of_size, lowered, manifest};
use crate::{
    manifest::{ManifestFile, parse},
    os::Need,
    resource::ResourceId,
    role::{
        paths::{SHARED_VOLUMES, key, unit, unit_file},
        testing::{node, text},
    },
    spec::{Bundled, Packages, SharedVolumes, Spec},
};

fn cluster_with_share(mains: usize, works: usize) -> Spec {
    let mut spec = cluster_of_size(mains, works);
    let [source, filesystem, options, class] = ["files:/export", "nfs", "nfsvers=4.2", "files"].map(str::to_owned);
    spec.components.shared_volumes = Some(SharedVolumes { source, filesystem, options, class });
    spec.packages = Packages::Repository;
    spec
}

#[test]
fn only_nodes_with_applications_mount_the_share_and_the_others_close_its_place() {
    let mut open = cluster_with_share(3, 2);
    open.nodes.get_mut("main-2").unwrap().takes_workloads = true;
    for (spec, name, mounts) in [
        (cluster_with_share(3, 2), "work-1", true),
        (cluster_with_share(3, 2), "main-1", false),
        (cluster_with_share(3, 0), "main-1", true),
        (open, "main-2", true),
    ] {
        let desired = lowered(&spec);
        let file = text(&desired, name, &unit_file(unit::SHARE));
        let mount = format!("share.sh mount fmp-{} nfs files:/export nfsvers=4.2\n", spec.name);
        assert_eq!((file.contains(&mount), file.contains("close\n")), (mounts, !mounts), "{name}: {file}");
        let find = |key: String| desired.find(&ResourceId::node(&node(name), key));
        assert_eq!(find(key::package(Need::Nfs)).is_some(), mounts, "{name}");
        let class = desired.find(&ResourceId::cluster(key::object("StorageClass//files")));
        for later in [class, find(key::unit(unit::KUBELET))] {
            assert!(desired.dependencies(later.unwrap()).contains(&find(key::unit(unit::SHARE)).unwrap()), "{name}");
        }
    }
}

#[test]
fn the_provisioner_has_a_configuration_for_every_class() {
    let mut spec = cluster_with_share(3, 2);
    let text = "apiVersion: storage.k8s.io/v1\nkind: StorageClass\nmetadata: {name: kept}\nprovisioner: rancher.io/local-path\n";
    let objects = parse(&[ManifestFile { name: "own.yaml".to_owned(), text: text.to_owned() }]).unwrap();
    spec.components.manifests.insert("own".to_owned(), Bundled { path: "own".to_owned(), objects });
    let configuration = |spec: &Spec| -> Value {
        let map = manifest(&lowered(spec), "ConfigMap/kube-system/local-path-config");
        serde_json::from_str(map["data"]["config.json"].as_str().unwrap()).unwrap()
    };
    let local = configuration(&cluster_of_size(3, 2));
    let classes = json!({ "files": { "sharedFileSystemPath": SHARED_VOLUMES }, "kept": local, "local-path": local });
    assert_eq!(configuration(&spec), json!({ "storageClassConfigs": classes }));
    let class = manifest(&lowered(&spec), "StorageClass//files");
    assert_eq!((&class["parameters"]["nodePath"], &class["reclaimPolicy"]), (&json!(SHARED_VOLUMES), &json!("Retain")));
}
