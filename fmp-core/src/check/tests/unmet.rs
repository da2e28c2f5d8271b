//! Manifests that need volumes or an ingress controller.

use super::super::unmet;
use crate::{
    manifest::{self, ManifestFile},
    platform::testing::{DATABASE_MANIFEST, archive, spec_with},
    spec::{Bundled, Ingress, SharedVolumes, Spec, Volumes},
};

/// A database that claims a volume for each of its pods.
const CLAIMS: &str =
    "  volumeClaimTemplates:\n    - {metadata: {name: data}, spec: {resources: {requests: {storage: 1Gi}}}}\n";

/// The checks that find something in a cluster with the platform, with `own` as the user's manifest.
fn found(change: impl Fn(&mut Spec), own: &str) -> Vec<String> {
    let database = DATABASE_MANIFEST.replacen("  template:", &format!("{CLAIMS}  template:"), 1);
    let mut spec = spec_with(archive(&database), 4, "domain = 'fmp.example.org'\n").unwrap();
    (spec.components.volumes, spec.components.ingress) = (Volumes::None, Ingress::None);
    if !own.is_empty() {
        let file = ManifestFile { name: "own.yaml".to_owned(), text: own.to_owned() };
        let objects = manifest::parse(&[file]).unwrap();
        spec.components.manifests.insert("own".to_owned(), Bundled { path: "own".to_owned(), objects });
    }
    change(&mut spec);
    unmet::needs(&spec).into_iter().map(|finding| finding.check).collect()
}

#[test]
fn a_platform_without_volumes_or_an_ingress_controller_is_reported() {
    assert_eq!(found(|_| (), ""), ["volumes", "ingress"]);
    let directory = "/data".to_owned();
    assert_eq!(
        found(|spec| spec.components.volumes = Volumes::LocalPath { directory: directory.clone() }, ""),
        ["ingress"]
    );
    assert_eq!(found(|spec| spec.components.ingress = Ingress::Traefik, ""), ["volumes"]);
}

#[test]
fn manifests_of_the_user_count() {
    let class =
        "apiVersion: storage.k8s.io/v1\nkind: StorageClass\nprovisioner: example.org/disks\nmetadata:\n  name: disks\n";
    let default = "  annotations: {storageclass.kubernetes.io/is-default-class: 'true'}\n";
    assert_eq!(found(|_| (), class), ["volumes", "ingress"], "no claim names this class");
    assert_eq!(found(|_| (), &format!("{class}{default}")), ["ingress"]);
    let ingress = "apiVersion: networking.k8s.io/v1\nkind: IngressClass\nmetadata: {name: own}\nspec: {controller: example.org/own}\n";
    assert_eq!(found(|_| (), ingress), ["volumes"]);
    let claim = "apiVersion: v1\nkind: PersistentVolumeClaim\nmetadata: {name: a, namespace: b}\nspec: {storageClassName: disks}\n";
    let local = Volumes::LocalPath { directory: "/data".to_owned() };
    let found = |own: &str| {
        found(|spec| (spec.components.volumes, spec.components.ingress) = (local.clone(), Ingress::Traefik), own)
    };
    assert_eq!(found(claim), ["volumes"]);
    assert_eq!(found(&format!("{claim}---\n{class}")), [""; 0]);
}

#[test]
fn claims_for_several_nodes_need_the_shared_class() {
    let is_reported = |has_share: bool, fields: &str| {
        let change = |spec: &mut Spec| {
            spec.components.volumes = Volumes::LocalPath { directory: "/data".to_owned() };
            let [source, filesystem, options, class] = ["a:/b", "nfs", "defaults", "shared"].map(str::to_owned);
            spec.components.shared_volumes = has_share.then_some(SharedVolumes { source, filesystem, options, class });
        };
        let claim = "apiVersion: v1\nkind: PersistentVolumeClaim\nmetadata: {name: a, namespace: b}\n";
        found(change, &format!("{claim}spec: {{{fields}}}\n")).contains(&"volumes".to_owned())
    };
    for (fields, without, with) in [
        ("accessModes: [ReadWriteOnce]", false, false),
        ("accessModes: [ReadWriteMany]", true, true),
        ("accessModes: [ReadOnlyMany], storageClassName: local-path", true, true),
        ("accessModes: [ReadWriteMany], storageClassName: shared", true, false),
        ("accessModes: [ReadWriteMany], volumeName: own", false, false),
    ] {
        assert_eq!((is_reported(false, fields), is_reported(true, fields)), (without, with), "{fields}");
    }
}
