//! Tests which texts `bundle.toml` may contain.

#![expect(clippy::unwrap_used, reason = "a test ends where something unexpected happens")]

use std::{
    error::Error,
    net::TcpListener,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    thread,
};

use fmp_bundle::{
    Manifest, Selection,
    lock::{Entry, Kind, Lock, SourceKind},
};
use fmp_core::{Digest, host_program};

/// Returns why `toml` is refused: the error and its causes, without the parser's excerpt of the text.
fn parse_error(toml: &str) -> String {
    let error = Manifest::parse(toml).expect_err(toml);
    match error.source().filter(|_| !error.to_string().starts_with("line ")) {
        Some(cause) => format!("{error}: {cause}"),
        None => error.to_string(),
    }
}

/// Returns why a release called `etcd` with these lines is refused.
fn release(lines: &str) -> String {
    parse_error(&format!("[release.etcd]\nversion = \"3.5.21\"\n{lines}"))
}

/// A test server that closes every connection without an answer.
struct SilentServer {
    address: String,
    was_asked: Arc<AtomicBool>,
}

impl SilentServer {
    fn new() -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap().to_string();
        let was_asked = Arc::new(AtomicBool::new(false));
        let asked = was_asked.clone();
        thread::spawn(move || listener.incoming().for_each(|_connection| asked.store(true, Ordering::SeqCst)));
        Self { address, was_asked }
    }

    /// Returns the lines of a release that can be downloaded from this server or built with Go.
    fn release(&self, name: &str) -> String {
        format!(
            "[release.{name}]\nversion = \"1\"\nurl.from = \"https://{}/{name}\"\n\
             go = {{ module = \"example.com/{name}\", packages = {{ {name} = \"example.com/{name}\" }} }}\n",
            self.address
        )
    }
}

fn sources(manifest: &Manifest) -> Vec<(String, SourceKind)> {
    manifest.outline().entries().map(|entry| (entry.name.to_string(), entry.source)).collect()
}

/// The cluster needs only the image. The registry of the image does not answer, so the image is made from a program of the
/// bundle.
#[test]
fn a_program_is_selected_if_a_needed_image_is_made_from_it() {
    let server = format!("oci://{}", SilentServer::new().address);
    let toml = format!(
        "[release.program]\nversion = \"1\"\nfile = {{ program = \"program\" }}\n{}",
        image_of_the_program(&server)
    );
    let needed = |_: &Manifest| Some(["image".to_owned()].into());
    let selected = Manifest::parse(&toml).unwrap().select(&Selection::default(), &needed).unwrap();
    let expected = [("image".to_owned(), SourceKind::Compose), ("program".to_owned(), SourceKind::File)];
    assert_eq!((sources(&selected.manifest), selected.silent), (expected.to_vec(), vec![server]));
    assert_eq!(selected.unneeded, [""; 0]);
}

/// Returns the lines of an image that can be downloaded from `server` or made from the release `program`.
fn image_of_the_program(server: &str) -> String {
    format!(
        "[release.image]\nversion = \"1\"\nimage = \"example/image:1\"\nurl.from = \"{server}/image:1\"\n\
         [release.image.compose]\nfrom = \"program\"\npath = \"/program\"\nentrypoint = [\"/program\"]\n"
    )
}

#[test]
fn the_server_of_a_program_is_asked_too_if_an_image_has_to_be_made_from_it() {
    let (registry, server) = (SilentServer::new(), SilentServer::new());
    let toml = server.release("program") + &image_of_the_program(&format!("oci://{}", registry.address));
    let needed = |_: &Manifest| Some(["image".to_owned()].into());
    let selected = Manifest::parse(&toml).unwrap().select(&Selection::default(), &needed).unwrap();
    let expected = [("image".to_owned(), SourceKind::Compose), ("program".to_owned(), SourceKind::Go)];
    assert_eq!(sources(&selected.manifest), expected);
}

/// No server answers. The lock has the release `old`, and the cluster now needs `new` too.
#[test]
fn only_servers_of_needed_releases_that_the_lock_lacks_are_asked() {
    let servers = ["new", "old", "unneeded"].map(|name| (name, SilentServer::new()));
    let toml = servers.each_ref().map(|(name, server)| server.release(name)).concat();
    let manifest = Manifest::parse(&toml).unwrap();
    let lock: Lock = manifest.outline().entries().filter(|entry| entry.name.as_str() == "old").cloned().collect();
    let selection = Selection { locked: Some(&lock), ..Selection::default() };
    let needed = |_: &Manifest| Some(["new".to_owned(), "old".to_owned()].into());
    let selected = manifest.select(&selection, &needed).unwrap();
    let expected = [("new".to_owned(), SourceKind::Go), ("old".to_owned(), SourceKind::Url)];
    assert_eq!(sources(&selected.manifest), expected);
    assert_eq!(selected.silent, [format!("https://{}", servers[0].1.address)]);
    assert_eq!(servers.map(|(_, server)| server.was_asked.load(Ordering::SeqCst)), [true, false, false]);
}

/// Many projects write a `v` before their versions. Addresses with `v{version}` get only one.
#[test]
fn a_version_can_have_a_leading_v() {
    let toml = "[release.kubelet]\nversion = \"v1.29.15\"\nfile = { kubelet = \"kubelet\" }\n\
                [release.shop]\nversion = \"v2\"\nimage = \"shop:{version}\"\nfile = { shop = \"shop.tar\" }\n";
    let manifest = Manifest::parse(toml).unwrap();
    let lock = manifest.outline();
    assert_eq!(lock.entry("kubelet").unwrap().version, "1.29.15");
    assert_eq!(lock.entry("shop").unwrap().kind, Kind::Image("docker.io/library/shop:v2".to_owned()));
    let (again, kept) = manifest.following(&lock).unwrap();
    assert_eq!((again.outline(), kept), (lock, vec![]));
}

#[test]
fn an_image_can_be_named_by_its_digest() {
    let reference = format!("registry.example.org/shop@{}", Digest::of("shop"));
    let toml = format!("[release.shop]\nversion = \"2\"\nimage = \"{reference}\"\nfile = {{ shop = \"shop.tar\" }}\n");
    let lock = Manifest::parse(&toml).unwrap().outline();
    assert_eq!(lock.entry("shop").unwrap().kind, Kind::Image(reference));
}

#[test]
fn the_shipped_bundle_toml_is_valid() {
    assert!(Manifest::shipped().outline().entry("kubelet").is_some());
}

#[test]
fn an_unknown_key_is_refused_with_its_line() {
    assert_eq!(release("verison = \"1\""), "line 3 of bundle.toml is wrong");
    assert_eq!(release("url = { from = \"a\", form = \"b\" }"), "line 3 of bundle.toml is wrong");
    assert_eq!(parse_error("[release.etcd]\nversion = 3"), "line 2 of bundle.toml is wrong");
}

#[test]
fn a_release_without_a_source_is_refused() {
    assert_eq!(
        release(""),
        "release `etcd` in bundle.toml is wrong: it has no source: add `url`, `go`, `c`, `deb`, `debs`, `file`, \
         `compose` or `packages`"
    );
}

#[test]
fn an_invalid_release_is_refused_with_the_reason() {
    for (lines, why) in [
        ("url = { from = \"https://a/{nmae}\" }", "`https://a/{nmae}` has an unknown placeholder"),
        ("artifacts = [\"etcd\", \"etcdctl\"]\nfile = { etcd = \"a\" }", "`etcdctl` is missing in `file`"),
        ("file = { etcd = \"a\", etcdctl = \"b\" }", "`file` has `etcdctl`, which is not in `artifacts`"),
        ("go = { module = \"a\", packages = {} }", "`etcd` is missing in `go.packages`"),
        ("url = { from = \"https://a/b\", sha256 = { b = \"0\" } }", "`url.sha256` has an invalid digest"),
        (
            "artifacts = [\"a\", \"b\"]\nc = { module = \"a\", version = \"1\", file = \"c\" }",
            "`c` makes exactly one artifact",
        ),
        ("artifacts = [\"a\", \"b\"]\ndeb = { package = \"a\", file = \"c\" }", "`deb` makes exactly one artifact"),
        ("deb = { package = \"--help\", file = \"bin/a\" }", "`--help` is not the name of a package"),
        ("deb = { package = \"etcd\", file = \"/bin/a\" }", "`/bin/a` is not the path of a file in a package"),
        ("deb = { package = \"etcd\", file = \"../a\" }", "`../a` is not the path of a file in a package"),
        ("debs = { systems = [], needs = [] }", "a release with `debs` can't have `version`"),
        ("image = \"Shop:\"\nfile = { etcd = \"a\" }", "`Shop:` is not the reference of an image"),
        ("compose = { from = \"etcd\", path = \"/a\", entrypoint = [] }", "`compose` makes an image: add `image`"),
        ("image = \"a\"\ncompose = { from = \"b\", path = \"/../a\", entrypoint = [] }", "`/../a` is not an absolute"),
        (
            "image = \"a\"\ncompose = { from = \"b\", path = \"/a\", links = [\"b\"], entrypoint = [] }",
            "`b` is not an absolute",
        ),
        (
            "image = \"a\"\ncompose = { from = \"b\", path = \"/a\", links = [\"/a\"], entrypoint = [] }",
            "the image has the path `/a` twice",
        ),
        (
            "image = \"a\"\ncompose = { from = \"b\", path = \"/a\", entrypoint = [] }",
            "`compose` needs the program `b`",
        ),
        (
            "packages = { install = [\"a\"], account = { name = \"a\", id = 1 }, entrypoint = [] }",
            "`packages` makes an image",
        ),
        (
            "image = \"a\"\npackages = { install = [], account = { name = \"a\", id = 1 }, entrypoint = [] }",
            "`packages.install` is empty",
        ),
        (
            "image = \"a\"\npackages = { install = [\"-a\"], account = { name = \"a\", id = 1 }, entrypoint = [] }",
            "`-a` is not the name of a package",
        ),
        (
            "image = \"a\"\npackages = { install = [\"a\"], account = { name = \"a\", id = 0 }, entrypoint = [] }",
            "`a` with the id 0 is not valid",
        ),
        (
            "image = \"a\"\npackages = { install = [\"a\"], account = { name = \"a:\", id = 1 }, entrypoint = [] }",
            "`a:` with the id 1 is not valid",
        ),
        (
            "image = \"a\"\npackages = { install = [\"a\"], leave-out = [\"/\"], account = { name = \"a\", id = 1 }, \
             entrypoint = [] }",
            "`/` is not the path of a file in a package",
        ),
    ] {
        let text = release(lines);
        assert!(text.contains(&format!("release `etcd` in bundle.toml is wrong: {why}")), "{text}");
    }
}

#[test]
fn packages_need_a_known_system() {
    let packages = |lines: &str| parse_error(&format!("[release.packages.debs]\n{lines}"));
    for (lines, why) in [
        ("systems = [\"debian-3\"]\nneeds = []", "`debian-3` is not a known system"),
        ("systems = []\nneeds = []\nsources = { \"arch\" = \"a\" }", "`arch` is not a known system"),
        ("systems = []\nneeds = [\"emacs\"]", "line 3 of bundle.toml is wrong"),
    ] {
        let text = packages(lines);
        assert!(text.contains(why), "{text}");
    }
    let text = parse_error("[release.etcd]\nfile = { etcd = \"a\" }");
    assert!(text.ends_with("it has no version: add `version`"), "{text}");
}

#[test]
fn an_artifact_belongs_to_one_release() {
    let one = "version = \"1\"\nartifacts = [\"etcd\"]\nfile = { etcd = \"a\" }\n";
    assert_eq!(
        parse_error(&format!("[release.a]\n{one}[release.b]\n{one}")),
        "the releases `a` and `b` both have an artifact `etcd`"
    );
}

const TOOL: &str = r#"
    [release.tool]
    version = "1.0"
    url.from = "https://example.com/tool-{version}"
    go.module = "example.com/tool"
    go.packages = { tool = "example.com/tool" }
"#;

/// Returns a lock that has the tool in this version, made from this source.
fn lock_with_tool(version: &str, source: SourceKind) -> Lock {
    let entries = Manifest::parse(TOOL).unwrap().outline();
    let entry = entries.entry("tool").unwrap().clone();
    [Entry { version: version.to_owned(), source, ..entry }].into_iter().collect()
}

#[test]
fn versions_and_sources_in_the_lock_override_bundle_toml() {
    let manifest = Manifest::parse(TOOL).unwrap();
    let (following, kept) = manifest.clone().following(&lock_with_tool("0.9", SourceKind::Go)).unwrap();
    let entry = following.outline().entry("tool").unwrap().clone();
    assert_eq!((entry.version.as_str(), entry.source), ("0.9", SourceKind::Go));
    let told: Vec<String> = kept.iter().map(ToString::to_string).collect();
    assert_eq!(told, ["tool: keeping 0.9 from `go` of bundle.lock, although bundle.toml has 1.0 from `url`"]);

    let (same, kept) = manifest.clone().following(&lock_with_tool("1.0", SourceKind::Url)).unwrap();
    assert_eq!((same.outline(), kept), (manifest.outline(), Vec::new()));
    // A source that `bundle.toml` no longer has can't be kept.
    let (described, _) = manifest.clone().following(&lock_with_tool("0.9", SourceKind::Deb)).unwrap();
    assert_eq!(described.outline(), manifest.outline());
}

#[test]
fn a_program_is_needed_if_its_image_is_needed() {
    let unneeded = |manifest: Manifest| manifest.unneeded(&["pause-image", "kubelet"].into());
    let composed = unneeded(Manifest::shipped().preferring(SourceKind::Go));
    assert!(composed.iter().all(|name| name != "pause" && name != "pause-image"), "{composed:?}");
    let downloaded = unneeded(Manifest::shipped());
    assert!(downloaded.contains(&"pause".to_owned()) && downloaded.contains(&"etcd".to_owned()), "{downloaded:?}");
}

#[test]
fn an_earlier_lock_without_the_program_for_hosts_stays_without_it() {
    let outline = Manifest::shipped().outline();
    let program = outline.entry(host_program::NAME).unwrap();
    assert_eq!(program.version, host_program::VERSION.to_string(), "bundle.toml names the version of the command line");
    let has_program = |locked: Option<&Lock>| {
        let selection = Selection { prefer: &[SourceKind::Url], without: &[], locked };
        let selected = Manifest::shipped().select(&selection, &|_| None).unwrap();
        selected.manifest.outline().entry(host_program::NAME).is_some()
    };
    assert!(has_program(None) && has_program(Some(&[program.clone()].into_iter().collect())));
    assert!(!has_program(Some(&Lock::default())));
}
