//! Tests that images are added to the image storage and pulled from the storage.

use fmp_core::bundle::{Entry, Kind, Lock, SourceKind};

use super::*;

const REFERENCE: &str = "fmp.local/shop/front:1.0";
const REPOSITORY: &str = "/var/lib/fmp-registry/docker/registry/v2/repositories/fmp.local/shop/front";
const LINK: &str =
    "/var/lib/fmp-registry/docker/registry/v2/repositories/fmp.local/shop/front/_manifests/tags/1.0/current/link";

fn data(content: &str) -> String {
    let hex = Digest::of(content).hex();
    format!("/var/lib/fmp-registry/docker/registry/v2/blobs/sha256/{}/{hex}/data", &hex[..2])
}

/// Adds the archive of an image with these contents to the lab's store. Returns the digest and the size of the archive.
fn archive(lab: &Lab, contents: &[&str]) -> (Digest, u64) {
    let folder = lab.path("b", "archive");
    let blobs = folder.join("blobs/sha256");
    fs::create_dir_all(&blobs).unwrap();
    for content in contents {
        fs::write(blobs.join(Digest::of(content).hex()), content).unwrap();
    }
    fs::write(folder.join("oci-layout"), "{}").unwrap();
    let tar = Command::new("tar").arg("-C").arg(&folder).args(["-cf", "-", "oci-layout", "blobs"]).output().unwrap();
    fs::remove_dir_all(folder).unwrap();
    let stored = lab.provider.store.put(&tar.stdout[..]).unwrap();
    (stored.digest, stored.size)
}

fn store_action((archive, bytes): (Digest, u64), manifest: &str, before: Before) -> Action {
    let manifest = Digest::of(manifest);
    Action::StoreImage { reference: REFERENCE.into(), archive, bytes, manifest, path: LINK.into(), before }
}

#[tokio::test]
async fn an_image_is_stored_where_the_registry_reads_it() {
    for packing in [Packing::Plain, Packing::Gzip] {
        let mut lab = Lab::new();
        lab.provider.packing = packing;
        let action = store_action(archive(&lab, &["manifest", "config", "layer"]), "manifest", Before::Absent);
        assert_eq!(lab.apply(action.clone()).await.unwrap(), Applied::Done);
        for content in ["manifest", "config", "layer"] {
            assert_eq!(lab.read(&data(content)), content);
        }
        let digest = |content: &str| Digest::of(content).to_string();
        assert_eq!(lab.read(LINK), digest("manifest"), "without a line break");
        let hex = |content: &str| Digest::of(content).hex();
        for (link, content) in [
            (format!("_layers/sha256/{}/link", hex("config")), "config"),
            (format!("_layers/sha256/{}/link", hex("layer")), "layer"),
            (format!("_manifests/revisions/sha256/{}/link", hex("manifest")), "manifest"),
            (format!("_manifests/tags/1.0/index/sha256/{}/link", hex("manifest")), "manifest"),
        ] {
            assert_eq!(lab.read(&format!("{REPOSITORY}/{link}")), digest(content), "{link}");
        }
        assert_eq!(lab.file_names("/var/lib/fmp-registry"), ["docker"], "temporary files remain");
        let entry = lab.read("/var/lib/fmp/ledger/stored-image%2Ffmp.local%2Fshop%2Ffront%3A1.0");
        assert!(entry.starts_with("kind stored-image\n") && entry.ends_with(&format!("file {LINK}\n")), "{entry}");
        assert_eq!(lab.apply(action).await.unwrap(), Applied::AlreadyDone);
    }
}

#[tokio::test]
async fn undamaged_blobs_of_a_killed_run_are_used_and_others_written_again() {
    let lab = Lab::new();
    lab.write_file(&data("config"), "conf");
    lab.write_file(&data("layer"), "layer");
    lab.write_file("/var/lib/fmp-registry/.fmp-tmp-image-part-0", "half");
    let whole = fs::metadata(lab.path("a", &data("layer"))).unwrap().modified().unwrap();
    let action = store_action(archive(&lab, &["manifest", "config", "layer"]), "manifest", Before::Absent);
    assert_eq!(lab.apply(action).await.unwrap(), Applied::Done);
    assert_eq!(lab.read(&data("config")), "config");
    assert_eq!(fs::metadata(lab.path("a", &data("layer"))).unwrap().modified().unwrap(), whole);
    assert_eq!(lab.file_names("/var/lib/fmp-registry"), ["docker"]);
}

#[tokio::test]
async fn a_tag_gets_another_manifest_unless_it_differs_from_the_plan() {
    let lab = Lab::new();
    lab.write_file(LINK, "sha256:of somebody");
    let image = archive(&lab, &["manifest", "config"]);
    let stale = lab.apply(store_action(image, "manifest", Before::Absent)).await.unwrap();
    assert!(matches!(stale, Applied::Stale(_)), "{stale:?}");
    assert_eq!(lab.read(LINK), "sha256:of somebody");
    let expected = Before::Digest(Digest::of("sha256:of somebody"));
    assert_eq!(lab.apply(store_action(image, "manifest", expected)).await.unwrap(), Applied::Done);
    assert_eq!(lab.read(LINK), Digest::of("manifest").to_string());
}

#[tokio::test]
async fn an_archive_without_its_manifest_or_with_damaged_blobs_is_refused() {
    let lab = Lab::new();
    let lacking = lab.apply(store_action(archive(&lab, &["config"]), "manifest", Before::Absent)).await.unwrap_err();
    assert!(lacking.to_string().contains("does not contain its manifest"), "{lacking}");

    let folder = lab.path("b", "lie");
    fs::create_dir_all(folder.join("blobs/sha256")).unwrap();
    fs::write(folder.join("blobs/sha256").join(Digest::of("manifest").hex()), "something else").unwrap();
    let tar = Command::new("tar").arg("-C").arg(&folder).args(["-cf", "-", "blobs"]).output().unwrap();
    let stored = lab.provider.store.put(&tar.stdout[..]).unwrap();
    let lie = lab.apply(store_action((stored.digest, stored.size), "manifest", Before::Absent)).await.unwrap_err();
    assert!(matches!(lie.kind, FailureKind::Torn(_)), "{lie}");
    assert!(!lab.path("a", LINK).exists() && !lab.path("a", &data("manifest")).exists());
}

/// Creates a host with a test client for containerd. After a pull, containerd has the image `REFERENCE` with this manifest.
fn lab_with_containerd(manifest: &str) -> Lab {
    let lab = Lab::new();
    lab.write_file("/var/lib/fmp/ledger/artifact%2Fctr", "kind artifact\nprogram /programs/ctr\n");
    let digest = Digest::of(manifest);
    lab.add_program(
        "ctr",
        &format!(
            r#"case "$*" in
                *"images ls name"*) echo "REF TYPE DIGEST SIZE"; cat "$FMP_ROOT/held" 2>/dev/null ;;
                *"images label registry.k8s.io/gone:"*) exit 1 ;;
                *"images tag --force"*) echo "{REFERENCE} application/vnd.oci.image.manifest.v1+json {digest} 1 MiB" >"$FMP_ROOT/held" ;;
                *"images rm {REFERENCE}"*) rm "$FMP_ROOT/held" ;;
                *"content fetch"*) [ ! -e "$FMP_ROOT/silent" ] || {{ cat "$FMP_ROOT/silent" >&2; exit 1; }} ;;
            esac
            exit 0"#
        ),
    );
    lab.add_program("systemd-run", "while [ \"$1\" != -- ]; do shift; done\nshift\nexec \"$@\"");
    lab
}

fn pull_action() -> Action {
    Action::PullImage { reference: REFERENCE.into(), manifest: Digest::of("manifest") }
}

#[tokio::test]
async fn an_image_is_pulled_by_digest_and_then_named_and_pinned() {
    let lab = lab_with_containerd("manifest");
    assert_eq!(lab.apply(pull_action()).await.unwrap(), Applied::Done);
    let calls = lab.read("calls");
    let pinned = format!("fmp.local/shop/front@{}", Digest::of("manifest"));
    let fetch = calls.lines().find(|line| line.contains("ctr -n k8s.io content fetch")).unwrap();
    assert!(fetch.ends_with(&pinned) && fetch.contains("--hosts-dir") && fetch.contains("/etc/containerd/certs.d"));
    for call in [format!("images tag --force {pinned} {REFERENCE}"), format!("images rm {pinned}")] {
        assert!(calls.contains(&call), "{calls}");
    }
    assert!(calls.contains(&format!("images label {REFERENCE} io.cri-containerd.image=managed")), "{calls}");
    assert_eq!(lab.apply(pull_action()).await.unwrap(), Applied::AlreadyDone);
}

#[tokio::test]
async fn another_image_of_the_same_name_is_replaced() {
    let lab = lab_with_containerd("manifest");
    lab.write_file(
        "held",
        &format!("{REFERENCE} application/vnd.oci.image.manifest.v1+json {} 1 MiB\n", Digest::of("old")),
    );
    assert_eq!(lab.apply(pull_action()).await.unwrap(), Applied::Done);
    assert!(lab.read("held").contains(&Digest::of("manifest").to_string()));
}

#[tokio::test]
async fn a_failed_pull_is_explained_and_tried_again() {
    let lab = lab_with_containerd("manifest");
    lab.write_file("silent", "ctr: connection refused\n");
    let failure = lab.apply(pull_action()).await.unwrap_err();
    assert_eq!((failure.effect, failure.retry), (Effect::None, Retry::Later));
    let told = failure.to_string();
    assert!(
        told.contains("a can't pull the image, neither from the image storage nor from the image's own registry"),
        "{told}"
    );
    assert!(told.contains("connection refused"), "{told}");
    assert!(!lab.path("a", "held").exists());
}

#[tokio::test]
async fn a_registry_that_rejects_the_credentials_is_not_asked_again() {
    let lab = lab_with_containerd("manifest");
    let refusals = [
        "level=info msg=\"trying next host\" error=\"Head https://fmp.local/v2/: connection refused\"\nctr: pull access denied: \
         authorization failed: no basic auth credentials",
        "unexpected status from HEAD request to https://r.example.org/v2/fmp.local/shop/front: 403 Forbidden",
    ];
    let own = "unexpected status from HEAD request to https://fmp.local/v2/shop/front: 403 Forbidden";
    for complaint in refusals.into_iter().chain([own]) {
        lab.write_file("silent", complaint);
        assert_eq!(lab.apply(pull_action()).await.unwrap_err().retry, Retry::Later, "without credentials: {complaint}");
    }
    lab.write_file("/etc/containerd/certs.d/fmp.local/hosts.toml", "  Authorization = \"Basic x\"\n");
    for complaint in refusals {
        lab.write_file("silent", complaint);
        let failure = lab.apply(pull_action()).await.unwrap_err();
        assert_eq!((failure.effect, failure.retry), (Effect::None, Retry::Never), "{complaint}");
        let told = failure.to_string();
        assert!(told.contains("correct the `credentials` under [images]"), "{told}");
        assert!(!told.contains("level=info"), "{told}");
    }
    lab.write_file("silent", own);
    assert_eq!(
        lab.apply(pull_action()).await.unwrap_err().retry,
        Retry::Later,
        "the error is from the image's own registry"
    );
}

#[tokio::test]
async fn an_image_with_another_manifest_is_not_kept() {
    let lab = lab_with_containerd("another");
    let failure = lab.apply(pull_action()).await.unwrap_err();
    assert!(failure.to_string().contains("does not have the manifest"), "{failure}");
    assert!(!lab.path("a", "held").exists());
}

/// Returns the lock of a bundle with these images.
fn bundle(references: &[&str]) -> Lock {
    let image = |(at, reference): (usize, &&str)| Entry {
        name: format!("image-{at}").parse().unwrap(),
        version: "1".to_owned(),
        digest: Digest::of(reference),
        size: 1,
        kind: Kind::Image((*reference).to_owned()),
        source: SourceKind::File,
        manifest: None,
    };
    references.iter().enumerate().map(image).collect()
}

/// Otherwise the images of all releases would stay until the disk is full.
#[tokio::test]
async fn an_image_that_the_bundle_no_longer_has_is_unpinned_with_the_next_bundle() {
    const OLD: &str = "registry.k8s.io/pause:3.8";
    const NEWER: &str = "registry.k8s.io/pause:3.10";
    let mut lab = lab_with_containerd("manifest");
    let entry = |name: &str| format!("/var/lib/fmp/ledger/image%2Fregistry.k8s.io%2F{name}");
    for name in ["pause%3A3.8", "pause%3A3.9", "gone%3A1"] {
        lab.write_file(&entry(name), "kind image\ncluster -\nprevious absent\nepoch 1\n");
    }
    // The second run continues the first one. In the third run the user has gone back to the earlier release.
    let runs = [(7, None, true), (8, None, true), (9, Some(OLD), true), (10, None, true), (11, Some(NEWER), false)];
    for (epoch, other, is_pinned) in runs {
        let mut references = vec![REFERENCE, "registry.k8s.io/pause:3.9"];
        references.extend(other);
        let provider = std::mem::replace(&mut lab.provider, Lab::new().provider);
        lab.provider = provider.with_bundle(&bundle(&references));
        lab.cx.epoch = epoch;
        lab.write_file("held", "");
        assert_eq!(lab.apply(pull_action()).await.unwrap(), Applied::Done);
        let unpinned = lab.read("calls").contains(&format!("images label {OLD} io.cri-containerd.pinned=\n"));
        assert_eq!((!unpinned, lab.path("a", &entry("pause%3A3.8")).exists()), (is_pinned, is_pinned), "run {epoch}");
    }
    assert!(lab.path("a", &entry("pause%3A3.9")).exists());
    assert!(!lab.path("a", &entry("gone%3A1")).exists(), "a person has deleted this image");
    assert!(!lab.read("calls").contains("pause:3.9"), "an image of the bundle was changed");
}
