//! Downloads the built-in bundle from a test server on this computer. The server has small files instead of the real releases.

#![expect(clippy::unwrap_used, reason = "an unexpected error makes a test fail")]

#[path = "downloads/registry.rs"]
mod registry;
#[path = "downloads/server.rs"]
mod server;

use std::{
    collections::BTreeMap,
    fs,
    path::Path,
    process::{Command, Output},
    sync::{Arc, Mutex},
};

use flate2::{Compression, write::GzEncoder};
use fmp::{
    bundle::Manifest,
    core::{Digest, bundle::Lock},
};
use server::Answer;

/// A server with release files: the files by path, and the paths that clients have requested.
#[derive(Clone, Default)]
struct TestServer {
    files: Arc<BTreeMap<String, Vec<u8>>>,
    asked: Arc<Mutex<Vec<String>>>,
}

impl TestServer {
    /// Starts the server. Returns its port and the certificate of its authority.
    fn serve(&self) -> (u16, String) {
        let site = self.clone();
        server::serve(move |request| {
            site.asked.lock().unwrap().push(request.path.clone());
            let file = site.files.get(&request.path);
            file.map_or_else(|| Answer::new("404 Not Found", ""), |file| Answer::new("200 OK", file.as_slice()))
        })
    }
}

/// Returns a `tar.gz` with these members. The content of each member is its own name.
fn archive(members: &[&str]) -> Vec<u8> {
    let mut tar = tar::Builder::new(GzEncoder::new(Vec::new(), Compression::fast()));
    for member in members {
        let mut header = tar::Header::new_gnu();
        header.set_size(member.len() as u64);
        tar.append_data(&mut header, member, member.as_bytes()).unwrap();
    }
    tar.into_inner().unwrap().finish().unwrap()
}

/// Returns the files of a container image in a registry: an index for two platforms, a manifest, a configuration and a layer.
fn image(name: &str, tag: &str) -> Vec<(String, Vec<u8>)> {
    let (config, layer) = (b"{}".to_vec(), archive(&["pause", "bin/netpol"]));
    let descriptor = |kind: &str, blob: &[u8]| {
        let (digest, size) = (Digest::of(blob), blob.len());
        format!(r#""mediaType":"application/vnd.oci.image.{kind}","digest":"{digest}","size":{size}"#)
    };
    let manifest = format!(
        r#"{{"schemaVersion":2,"config":{{{}}},"layers":[{{{}}}]}}"#,
        descriptor("config.v1+json", &config),
        descriptor("layer.v1.tar+gzip", &layer)
    );
    let child = |architecture: &str, manifest: &[u8]| {
        let described = descriptor("manifest.v1+json", manifest);
        format!(r#"{{{described},"platform":{{"os":"linux","architecture":"{architecture}"}}}}"#)
    };
    let index = format!(
        r#"{{"schemaVersion":2,"manifests":[{},{}]}}"#,
        child("arm64", b"another"),
        child("amd64", manifest.as_bytes())
    );
    let blob = |bytes: Vec<u8>| (format!("/v2/{name}/blobs/{}", Digest::of(&bytes)), bytes);
    let by_digest = (format!("/v2/{name}/manifests/{}", Digest::of(&manifest)), manifest.into_bytes());
    vec![(format!("/v2/{name}/manifests/{tag}"), index.into_bytes()), by_digest, blob(config), blob(layer)]
}

/// Returns a server that has all release files that a cluster needs, at their real paths.
fn upstream() -> TestServer {
    let mut files: BTreeMap<String, Vec<u8>> = BTreeMap::new();
    for name in ["kube-apiserver", "kube-controller-manager", "kube-proxy", "kube-scheduler", "kubectl", "kubelet"] {
        files.insert(format!("/v1.29.15/bin/linux/amd64/{name}"), name.into());
    }
    let etcd = ["etcd", "etcdctl", "etcdutl"].map(|name| format!("etcd-v3.5.21-linux-amd64/{name}"));
    let archives: [(&str, &[&str]); 3] = [
        ("/etcd-io/etcd/releases/download/v3.5.21/etcd-v3.5.21-linux-amd64.tar.gz", &etcd.each_ref().map(|it| &**it)),
        (
            "/containerd/containerd/releases/download/v1.7.32/containerd-static-1.7.32-linux-amd64.tar.gz",
            &["bin/containerd", "bin/containerd-shim-runc-v2", "bin/ctr"],
        ),
        (
            "/containernetworking/plugins/releases/download/v1.4.1/cni-plugins-linux-amd64-v1.4.1.tgz",
            &["./bridge", "./host-local", "./loopback", "./portmap"],
        ),
    ];
    files.extend(archives.map(|(path, members)| (path.to_owned(), archive(members))));
    files.insert("/flannel-io/flannel/releases/download/v0.25.7/flanneld-amd64".into(), b"flanneld".into());
    files.extend(image("pause", "3.9"));
    files.extend(image("coredns/coredns", "v1.11.3"));
    TestServer { files: Arc::new(files), asked: Arc::default() }
}

/// Runs `fmp bundle build` in a folder with a `cluster.toml`. All addresses in the built-in `bundle.toml` are replaced by
/// addresses of the test server.
fn build(folder: &Path, port: u16) -> Output {
    let server = format!("localhost:{port}");
    let mut list = Manifest::SHIPPED.to_owned();
    for upstream in ["dl.k8s.io", "github.com", "registry.k8s.io", "busybox.net", "docker.io", "quay.io"] {
        list = list.replace(&format!("https://{upstream}/"), &format!("https://{server}/"));
        list = list.replace(&format!("oci://{upstream}/"), &format!("oci://{server}/"));
    }
    fs::write(folder.join("bundle.toml"), list).unwrap();
    build_described(folder)
}

/// Runs `fmp bundle build` in a folder with a `bundle.toml`.
fn build_described(folder: &Path) -> Output {
    Command::new(env!("CARGO_BIN_EXE_fmp"))
        .current_dir(folder)
        .args(["--store", "store", "bundle", "build"])
        .env("SSL_CERT_FILE", folder.join("authority.pem"))
        // If all files can be downloaded, `fmp` needs neither Go nor a C compiler.
        .env("PATH", "")
        .env_remove("HTTPS_PROXY")
        .env_remove("https_proxy")
        .output()
        .unwrap()
}

/// Writes a `cluster.toml`, and the certificate of the test server's authority.
fn write_cluster(folder: &Path, authority: &str) {
    fs::write(folder.join("authority.pem"), authority).unwrap();
    fs::write(folder.join("cluster.toml"), include_str!("../fixtures/ssh-7/cluster.toml")).unwrap();
}

/// The server publishes digests in the form that each project uses. In the second build the digest of one file is wrong.
#[test]
fn downloads_are_compared_with_the_digests_that_their_projects_publish() {
    let mut site = upstream();
    let mut digests = BTreeMap::new();
    for (path, content) in site.files.iter().filter(|(path, _)| !path.starts_with("/v2/")) {
        let (hex, (folder, file)) = (Digest::of(content).hex(), path.rsplit_once('/').unwrap());
        let (sums, line) = match path.split('/').nth(1) {
            Some("etcd-io") => (format!("{folder}/SHA256SUMS"), format!("{}  other\n{hex}  {file}\n", "0".repeat(64))),
            Some("containerd") => (format!("{path}.sha256sum"), format!("{hex}  {file}\n")),
            _ => (format!("{path}.sha256"), hex),
        };
        digests.insert(sums, line.into_bytes());
    }
    for (wrong, expected) in [(None, 0), (Some("/v1.29.15/bin/linux/amd64/kubectl.sha256"), 1)] {
        let mut published = digests.clone();
        published.extend(wrong.map(|path| (path.to_owned(), "0".repeat(64).into_bytes())));
        Arc::make_mut(&mut site.files).extend(published);
        let (port, authority) = site.serve();
        let folder = tempfile::tempdir().unwrap();
        write_cluster(folder.path(), &authority);
        let built = build(folder.path(), port);
        let said = String::from_utf8_lossy(&built.stderr);
        assert_eq!(built.status.code(), Some(expected), "{said}");
        assert!(!said.contains("not compared"), "{said}");
        assert_eq!(said.contains("but its project publishes"), wrong.is_some(), "{said}");
        assert_eq!(folder.path().join("bundle.lock").exists(), wrong.is_none());
    }
}

#[test]
fn a_program_is_taken_out_of_an_image() {
    let files = image("networking/policies", "v1").into_iter().collect();
    let (port, authority) = TestServer { files: Arc::new(files), asked: Arc::default() }.serve();
    let build = |member: &str| {
        let folder = tempfile::tempdir().unwrap();
        fs::write(folder.path().join("authority.pem"), &authority).unwrap();
        let description = format!(
            "prefer = ['url']\n[release.policies]\nversion = '1'\n\
             url = {{ from = 'oci://localhost:{port}/networking/policies:v1', member = '{member}' }}\n"
        );
        fs::write(folder.path().join("bundle.toml"), description).unwrap();
        let said = String::from_utf8(build_described(folder.path()).stderr).unwrap();
        fs::read_to_string(folder.path().join("bundle.lock")).map_err(|_| said)
    };
    let lock = Lock::parse(&build("bin/netpol").unwrap()).unwrap();
    assert_eq!(lock.entry("policies").unwrap().digest, Digest::of("bin/netpol"));
    assert!(build("bin/other").unwrap_err().contains("bin/other"));
}

#[test]
fn only_the_files_that_a_cluster_uses_are_downloaded() {
    let site = upstream();
    let (port, authority) = site.serve();
    let folder = tempfile::tempdir().unwrap();
    write_cluster(folder.path(), &authority);
    let built = build(folder.path(), port);
    let said = String::from_utf8_lossy(&built.stderr);
    assert!(built.status.success(), "{said}");
    assert!(said.contains("traefik") && said.contains("--all"), "the output does not say what was left out: {said}");
    assert!(said.contains("kubelet: not compared with a published digest"), "the server has no digests: {said}");
    let lock = Lock::parse(&fs::read_to_string(folder.path().join("bundle.lock")).unwrap()).unwrap();
    let names: Vec<&str> = lock.entries().map(|entry| entry.name.as_str()).collect();
    let wanted = [
        "bridge",
        "containerd",
        "containerd-shim-runc-v2",
        "coredns-image",
        "ctr",
        "etcd",
        "etcdctl",
        "etcdutl",
        "flanneld",
        "host-local",
        "kube-apiserver",
        "kube-controller-manager",
        "kube-proxy",
        "kube-scheduler",
        "kubectl",
        "kubelet",
        "loopback",
        "pause-image",
        "portmap",
    ];
    assert_eq!(names, wanted);
    assert!(lock.entry("pause-image").unwrap().manifest.is_some());

    // The second build does not download the files again.
    site.asked.lock().unwrap().clear();
    let again = build(folder.path(), port);
    assert!(again.status.success(), "{}", String::from_utf8_lossy(&again.stderr));
    assert_eq!(*site.asked.lock().unwrap(), Vec::<String>::new());
}

/// The server's kubectl is a script that prints a prepared manifest.
#[test]
fn the_images_of_a_kustomization_come_into_the_bundle_and_stay_as_they_are_locked() {
    let mut site = upstream();
    let kubectl = "#!/bin/sh\nread -r line <\"$2/rendered\" && echo \"$line\"\n";
    Arc::make_mut(&mut site.files).extend([("/v1.29.15/bin/linux/amd64/kubectl".to_owned(), kubectl.into())]);
    Arc::make_mut(&mut site.files).extend(image("shop", "v1"));
    let ((port, authority), folder) = (site.serve(), tempfile::tempdir().unwrap());
    let file = |name: &str| folder.path().join(name);
    write_cluster(folder.path(), &authority);
    let cluster = fs::read_to_string(file("cluster.toml")).unwrap() + "[components.manifests]\nshop = \"shop\"\n";
    let reference = format!("localhost:{port}/shop:v1");
    let pod = format!(
        "{{apiVersion: v1, kind: Pod, metadata: {{name: a, namespace: b}}, spec: {{containers: [{{image: '{reference}'}}]}}}}\n"
    );
    fs::create_dir(file("shop")).unwrap();
    for (name, text) in
        [("cluster.toml", &*cluster), ("shop/kustomization.yaml", "resources: []\n"), ("shop/rendered", &pod)]
    {
        fs::write(file(name), text).unwrap();
    }
    let lock = || {
        let built = build(folder.path(), port);
        assert!(built.status.success(), "{}", String::from_utf8_lossy(&built.stderr));
        Lock::parse(&fs::read_to_string(file("bundle.lock")).unwrap()).unwrap()
    };
    let first = lock();
    assert_eq!(Manifest::added_images(&first).collect::<Vec<_>>(), [reference]);
    fs::remove_dir_all(file("store")).unwrap();
    assert_eq!(lock(), first);
}
