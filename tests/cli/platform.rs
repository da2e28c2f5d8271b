//! Tests `fmp platform pack`, `fmp init --platform`, and what `fmp apply` says about a platform before its first step.

use std::{
    collections::BTreeSet,
    fs,
    io::Read as _,
    path::{Path, PathBuf},
    process::Command,
};

use fmp::core::{platform::Platform, resource::Object};

use super::{Folder, all_output, code, fixtures};

/// The name of the image in `fixtures/images`.
const WEB: &str = "registry.example.org/shop/web:1";

const VERSION: &str = "--platform-version 23.12";

/// The decisions about the test platform, as `scripts/lib/platform.sh` reads them.
const DECISIONS: &str = include_str!("../../fixtures/platform/decisions");

/// The tiny images that stand for those of the test platform.
const IMAGES: &str = "--image docker.tar=fmp.local/standin-postgres:15 --image podman-oci.tar=fmp.local/standin-redis:7.0 \
                      --image skopeo-dir=fmp.local/standin-search:1.35.2";

const COMPONENTS: &str = "[components.volumes]\nkind = \"local-path\"\n[components.ingress]\nkind = \"traefik\"\n";

const PLATFORM: &str = "[platform]\narchive = \"platform\"\ninstallation = \"test\"\ndomain = \"fmp.example.org\"\n";

fn copy(from: &Path, to: &Path) {
    assert!(Command::new("cp").arg("--recursive").args([from, to]).status().unwrap().success());
}

/// A folder whose subfolder `vendor` has these files of `fixtures/images`, and `manifests` in one file.
fn vendor(images: &[&str], manifests: &str) -> Folder {
    let folder = Folder { path: tempfile::tempdir().unwrap() };
    fs::create_dir(folder.file("vendor")).unwrap();
    images.iter().for_each(|name| copy(&fixtures().join("images").join(name), &folder.file("vendor")));
    fs::write(folder.file("vendor/all.yaml"), manifests).unwrap();
    folder
}

fn test_platform() -> Folder {
    let folder = vendor(&["docker.tar", "podman-oci.tar", "skopeo-dir"], "");
    copy(&fixtures().join("platform/manifests"), &folder.file("vendor"));
    folder
}

/// A pod with one container. `more` continues the container.
fn pod(image: &str, more: &str) -> String {
    format!(
        "---\n{{apiVersion: v1, kind: Pod, metadata: {{name: web, namespace: shop}}, \
         spec: {{containers: [{{name: web, image: '{image}', {more}}}]}}}}\n"
    )
}

/// Runs a command, and returns its output as one line.
#[track_caller]
fn run(folder: &Folder, command: &str, exit: i32) -> String {
    let output = folder.fmp(&command.split_whitespace().collect::<Vec<_>>());
    assert_eq!(code(&output), exit, "{command}: {}", all_output(&output));
    all_output(&output).split_whitespace().filter(|word| *word != "│").collect::<Vec<_>>().join(" ")
}

#[track_caller]
fn pack(folder: &Folder, flags: &str, exit: i32) -> String {
    let said = run(folder, &format!("platform pack vendor {flags}"), exit);
    assert_eq!(folder.file("platform").exists(), exit == 0, "{said}");
    let names = fs::read_dir(folder.path.path()).unwrap().map(|entry| entry.unwrap().file_name());
    assert!(names.into_iter().all(|name| !name.to_string_lossy().starts_with('.')), "a temporary folder is left");
    said
}

#[track_caller]
fn says(said: &str, parts: &[&str]) {
    parts.iter().for_each(|part| assert!(said.contains(part), "`{part}` is not in: {said}"));
}

/// Writes a simulated cluster with the archive in `platform`.
fn cluster(folder: &Folder, components: &str) {
    let text = fs::read_to_string(fixtures().join("sim-7/cluster.toml")).unwrap();
    fs::write(folder.file("cluster.toml"), format!("{text}{components}{PLATFORM}")).unwrap();
}

fn platform(folder: &Folder) -> Platform {
    cluster(folder, COMPONENTS);
    fmp::Files::from(folder.file("cluster.toml")).read_spec().unwrap().platform.unwrap()
}

/// Builds a bundle of the archive's images. Returns the names of the files in the only layer of the image `name`.
fn files_in_bundled_image(folder: &Folder, name: &str) -> Vec<PathBuf> {
    fs::write(folder.file("bundle.toml"), "platform = \"platform\"\nrelease = {}\n").unwrap();
    run(folder, "bundle build", 0);
    let lock = fmp::bundle::lock::read(&folder.file("bundle.lock")).unwrap().unwrap();
    let image = fs::File::open(folder.file("store/blobs").join(lock.entry(name).unwrap().digest.hex())).unwrap();
    let mut names = Vec::new();
    for entry in tar::Archive::new(image).entries().unwrap() {
        let (mut blob, mut plain) = (Vec::new(), Vec::new());
        entry.unwrap().read_to_end(&mut blob).unwrap();
        let layer = if flate2::read::GzDecoder::new(&*blob).read_to_end(&mut plain).is_ok() { plain } else { blob };
        let mut layer = tar::Archive::new(&*layer);
        names.extend(layer.entries().unwrap().map_while(Result::ok).map(|file| file.path().unwrap().into_owned()));
    }
    names
}

#[test]
fn every_form_of_a_saved_image_reaches_the_bundle() {
    let unnamed = ["docker-by-id.tar", "skopeo-dir", "skopeo-dir-both", "skopeo-oci-tag"];
    let names = fs::read_dir(fixtures().join("images")).unwrap().map(|file| file.unwrap().file_name());
    let names: Vec<String> = names.map(|name| name.into_string().unwrap()).collect();
    assert!(names.len() > 12, "{names:?}");
    for name in names.iter().filter(|name| !["README.md", "podman-arm.tar"].contains(&name.as_str())) {
        let folder = vendor(&[name], &pod(WEB, ""));
        if unnamed.contains(&name.as_str()) {
            says(&pack(&folder, VERSION, 3), &[&format!("--image {name}=REFERENCE"), "No file has the image"]);
            pack(&folder, &format!("{VERSION} --image {name}={WEB}"), 0);
        } else {
            pack(&folder, VERSION, 0);
        }
        assert_eq!(files_in_bundled_image(&folder, "platform-web"), [Path::new("web")], "{name}");
    }
}

#[test]
fn an_archive_that_is_compressed_with_zstd_gives_the_same_bytes() {
    let (plain, compressed) = (vendor(&["docker.tar"], &pod(WEB, "")), vendor(&[], &pod(WEB, "")));
    let image = fs::read(plain.file("vendor/docker.tar")).unwrap();
    fs::write(compressed.file("vendor/web.tar.zst"), zstd::encode_all(&*image, 1).unwrap()).unwrap();
    let sums = [plain, compressed].map(|folder| {
        pack(&folder, VERSION, 0);
        fs::read_to_string(folder.file("platform/SHA256SUMS")).unwrap()
    });
    assert!(sums[0] == sums[1] && sums[0].contains("images/web.tar"), "{sums:?}");
}

#[test]
fn damaged_images_are_not_packed() {
    let folder = vendor(&["docker.tar"], &pod(WEB, ""));
    let mut image = fs::read(folder.file("vendor/docker.tar")).unwrap();
    let content = image.windows(4).position(|bytes| bytes == b"web\n").unwrap();
    fs::write(folder.file("vendor/docker.tar"), &image[..content]).unwrap();
    says(&pack(&folder, VERSION, 3), &["docker.tar is incomplete"]);
    image[content] = b'W';
    fs::write(folder.file("vendor/docker.tar"), &image).unwrap();
    says(&pack(&folder, VERSION, 1), &["docker.tar can't be packed", "is damaged"]);

    let folder = vendor(&["skopeo-dir"], &pod(WEB, ""));
    let files = fs::read_dir(folder.file("vendor/skopeo-dir")).unwrap().map(|file| file.unwrap().path());
    files.filter(|path| fs::read(path).unwrap().starts_with(b"\x1f\x8b")).for_each(|it| fs::remove_file(it).unwrap());
    says(&pack(&folder, VERSION, 3), &["skopeo-dir is incomplete: it lacks the blob"]);
}

#[test]
fn an_image_that_no_file_brings_is_named() {
    let folder = vendor(&["podman-arm.tar", "docker.tar"], &pod("registry.example.org/shop/web:arm", ""));
    let said = pack(&folder, VERSION, 3);
    says(&said, &["No file has the image registry.example.org/shop/web:arm. It is used by Pod/web.", "linux/arm64"]);
    says(&said, &["--image docker.tar=registry.example.org/shop/web:arm", "--pull registry.example.org/shop/web:arm"]);

    let folder = vendor(&[], &pod("nginx:1", "imagePullPolicy: Never"));
    says(&pack(&folder, &format!("{VERSION} --pull nginx:1"), 3), &["imagePullPolicy: Never"]);
}

#[test]
fn two_images_with_one_name_are_not_packed() {
    let folder = vendor(&["docker-two.tar.gz"], &pod(WEB, ""));
    let said = pack(&folder, &format!("{VERSION} --image docker-two.tar.gz={WEB}"), 3);
    says(&said, &["stands for 2 images"]);
    let ids: Vec<&str> = said.split("--image ").skip(1).map(|answer| &answer[..12]).collect();
    let both = format!("{VERSION} --image {}={WEB} --image {}={WEB}", ids[0], ids[1]);
    says(&pack(&folder, &both, 3), &[&format!("Which image is {WEB}?")]);
}

#[test]
fn every_decision_about_the_test_platform_is_asked_for_at_once() {
    let folder = test_platform();
    let said = pack(&folder, IMAGES, 3);
    says(&said, &["--platform-version NUMBER", "--entrance web:80", "--entrance none", "Its keys: api-key, cluster."]);
    for name in ["postgres", "redis", "search"] {
        says(
            &said,
            &[&format!("--database {name}:kind="), &format!("--no-database {name}"), &format!("--own-secret {name}")],
        );
    }
    says(&said, &["--secret postgres:KEY,KEY", "Its Services: postgres, postgres-nodes."]);
    for left_out in DECISIONS.lines().filter(|line| !line.starts_with("--title")) {
        pack(&folder, &format!("{IMAGES} {}", DECISIONS.replace(left_out, "")), 3);
    }
}

#[test]
fn decisions_that_contradict_the_manifests_are_refused() {
    let folder = test_platform();
    for (right, wrong, what) in [
        ("service=redis,voters=3", "service=redis,voters=2", "must be odd"),
        ("service=redis,voters=3", "service=redis,voters=3,copies=5", "state 3 copies, not 5"),
        ("service=redis,", "service=redis-nodes,", "has the ports 6379, 26379"),
        ("service=redis,", "service=cache,", "no Service cache"),
        ("--database=redis:", "--database=cache:", "No StatefulSet is called cache"),
        ("service=redis,", "service=web,", "name the same Service web"),
        ("web:80", "web:8080", "no Service has this name and TCP port"),
        ("--secret=redis:password", "--secret=redis", "Which keys has the Secret redis?"),
        ("--secret=redis:password", "--secret=redis:a.b", "can't create the key `a.b`"),
        ("--secret=search", "--secret=search --own-secret=search", "two decisions about the Secret search"),
        ("--secret=search", "--secret=search --namespace=other", "these are named: fmp, other"),
    ] {
        assert!(DECISIONS.contains(right), "{right}");
        says(&pack(&folder, &format!("{IMAGES} {}", DECISIONS.replace(right, wrong)), 3), &[what]);
    }
}

#[test]
fn the_packed_test_platform_equals_its_description_and_is_installed() {
    let packed = test_platform();
    pack(&packed, &format!("{IMAGES} {DECISIONS}"), 0);
    let by_hand = Folder { path: tempfile::tempdir().unwrap() };
    copy(&fixtures().join("platform"), by_hand.path.path());
    let sums = "mkdir images && touch images/postgres.tar images/redis.tar images/search.tar && \
                sha256sum platform.toml images/* manifests/*/* >SHA256SUMS";
    assert!(Command::new("sh").args(["-c", sums]).current_dir(by_hand.file("platform")).status().unwrap().success());
    let facts = |platform: Platform| {
        let (objects, weaknesses, archive) = (platform.objects(), platform.weaknesses(), platform.archive);
        let sets = archive.databases.into_values().map(|set| (set.kind, set.service, set.port, set.copies, set.voters));
        let images: Vec<_> = archive.images.into_values().map(|image| image.reference).collect();
        (objects, weaknesses, sets.collect::<Vec<_>>(), images)
    };
    assert_eq!(facts(platform(&packed)), facts(platform(&by_hand)));
    let own: BTreeSet<String> =
        platform(&packed).archive.databases["postgres"].objects.iter().map(Object::kind).map(Into::into).collect();
    assert_eq!(own, ["PodDisruptionBudget", "Service", "StatefulSet"].map(String::from).into());

    assert!(platform(&packed).archive.databases["redis"].objects.iter().any(|object| object.name() == "redis-0"));

    assert!(!run(&packed, "apply --yes", 0).contains("warning"));
    run(&packed, "plan", 0);
    says(&run(&packed, &format!("platform pack vendor {IMAGES} {DECISIONS}"), 1), &["platform exists already"]);
}

#[test]
fn manifests_are_read_as_kubectl_reads_them_and_their_secrets_are_not_packed() {
    let manifests = "apiVersion: v1\nkind: Secret\nmetadata: {name: db}\nstringData: {DB_PASSWORD: hunter2}\n---\n\
                     apiVersion: v1\nkind: Pod\nmetadata: {name: web, annotations: {a: \"\\\"yes\\\" \\u2028\\x7f\\U0001F680\"}}\nspec:\n  \
                     enableServiceLinks: no\n  volumes: [{name: db, secret: {secretName: db, defaultMode: 0440}}]\n  \
                     containers: [{name: web, image: registry.example.org/shop/web:1}]\n";
    let folder = vendor(&["docker.tar"], manifests);
    let said = pack(&folder, VERSION, 3);
    says(&said, &["--namespace NAME", "Its keys: DB_PASSWORD.", "--secret db --own-secret db"]);
    let said = said + &pack(&folder, &format!("{VERSION} --namespace shop --secret db --title=a\"\\\u{7f}"), 0);
    let archive = platform(&folder).archive;
    assert_eq!((&*archive.title, &archive.secrets["db"]), ("a\"\\\u{7f}", &vec!["DB_PASSWORD".to_owned()]));
    let [pod] = archive.objects.as_slice() else { panic!("{:?}", archive.objects) };
    says(&pod.tree().line(), &["\"namespace\":\"shop\"", "\"defaultMode\":288", "\"enableServiceLinks\":false"]);
    assert!(!said.contains("hunter2") && !pod.manifest.text.contains("hunter2"));
    run(&folder, "apply --yes", 0);
}

#[test]
fn a_number_of_copies_in_quotes_does_not_count_as_one() {
    let set = "{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: db, namespace: shop}, spec: {replicas: '3'}}";
    says(&pack(&vendor(&[], set), VERSION, 3), &["Copies: not a number."]);
}

#[test]
fn the_database_of_an_operator_needs_its_port() {
    let database = "---\n{apiVersion: stackgres.io/v1, kind: SGCluster, metadata: {name: db, namespace: shop}, \
                    spec: {instances: 3, image: registry.example.org/shop/db:1}}\n";
    let folder = vendor(&["docker-two.tar.gz"], &(pod(WEB, "") + database));
    says(&pack(&folder, VERSION, 3), &["Is SGCluster.stackgres.io/db a replicated database? Copies: 3."]);
    let flags = format!("{VERSION} --database db:kind=postgresql,service=db,voters=3");
    says(&pack(&folder, &flags, 3), &["`,port=N`"]);
    assert!(!pack(&folder, &format!("{flags},port=5432"), 0).contains("no manifest names"));
    let archive = platform(&folder).archive;
    assert_eq!((archive.databases["db"].port, archive.databases["db"].copies, archive.images.len()), (5432, 3, 2));
}

#[test]
fn files_that_are_no_manifests_are_named_and_can_be_skipped() {
    let folder = vendor(&["docker.tar", "README.md"], &pod(WEB, ""));
    fs::create_dir(folder.file("vendor/chart")).unwrap();
    fs::write(folder.file("vendor/chart/Chart.yaml"), "name: web\n").unwrap();
    fs::write(folder.file("vendor/values.yaml"), "replicas: 2\n").unwrap();
    says(&pack(&folder, VERSION, 1), &["values.yaml", "`--skip PATH`"]);
    let flags = format!("{VERSION} --skip ./values.yaml");
    says(&pack(&folder, &flags, 3), &["`helm template`", "--skip chart"]);
    says(&pack(&folder, &format!("{flags} --skip charts"), 1), &["charts does not exist"]);
    says(&pack(&folder, &format!("{flags} --skip chart/"), 0), &["no image: README.md"]);
}

#[test]
fn hooks_for_tests_and_deletions_are_not_packed() {
    let hook = |name, events| {
        pod(WEB, "").replace(
            "name: web, namespace",
            &format!("name: {name}, annotations: {{helm.sh/hook: '{events}'}}, namespace"),
        )
    };
    let hooks = [("a", "pre-delete"), ("b", "test"), ("c", "post-rollback"), ("d", "pre-install, pre-delete")];
    let folder = vendor(&["docker.tar"], &hooks.map(|(name, events)| hook(name, events)).concat());
    says(&pack(&folder, VERSION, 0), &["delete or roll back: Pod a, Pod b, Pod c"]);
    assert_eq!(platform(&folder).archive.objects.iter().map(Object::name).collect::<Vec<_>>(), ["d"]);
}

#[test]
fn the_image_of_an_operators_database_is_needed_and_reaches_the_nodes() {
    for key in ["image", "imageName", "dockerImage"] {
        let database = format!(
            "{{apiVersion: acid.zalan.do/v1, kind: postgresql, metadata: {{name: db, namespace: shop}}, \
             spec: {{numberOfInstances: 3, {key}: '{WEB}', logoImage: 'https://example.org/a:b'}}}}"
        );
        says(&pack(&vendor(&[], &database), VERSION, 3), &[&format!("No file has the image {WEB}"), "Copies: 3."]);
        let folder = vendor(&["docker.tar"], &database.replace("kind: postgresql", "kind: Postgres"));
        pack(&folder, &format!("{VERSION} --no-database db"), 0);
        cluster(&folder, COMPONENTS);
        says(&run(&folder, "plan", 2), &[&format!("image/{WEB}")]);
    }
}

#[test]
fn manifests_that_would_be_overlooked_are_named() {
    let folder = vendor(&["docker.tar", "skopeo-oci-tag"], &pod(WEB, ""));
    let make = "cd vendor; tar czf more.tgz all.yaml; gzip <all.yaml >one.yaml.gz; cp all.yaml skopeo-oci-tag; \
                head -c 512 more.tgz | gzip >notes.gz; touch a b c d; head -c 2048 docker.tar >cut.tar; mkdir ../.fmp-pack-x";
    assert!(Command::new("sh").args(["-ec", make]).current_dir(folder.path.path()).status().unwrap().success());
    let said = run(&folder, &format!("platform pack vendor {VERSION}"), 3);
    says(
        &said,
        &["more.tgz contains all.yaml", "one.yaml.gz is a compressed manifest", "skopeo-oci-tag contains all.yaml"],
    );
    says(&said, &["no image: a, b, c, d, notes.gz", "cut.tar is incomplete", "delete ./.fmp-pack-x"]);
}

#[test]
fn an_earlier_archive_in_the_folder_and_a_path_from_the_root_are_left_out() {
    let folder = vendor(&["docker.tar"], &pod(WEB, ""));
    run(&folder, &format!("platform pack vendor {VERSION} --out vendor/earlier"), 0);
    fs::write(folder.file("vendor/values.yaml"), "replicas: 2\n").unwrap();
    let skipped = folder.file("vendor/values.yaml").canonicalize().unwrap();
    says(&pack(&folder, &format!("{VERSION} --skip {}", skipped.display()), 0), &["packed archive: earlier"]);
}

#[test]
fn manifests_that_could_not_work_are_named() {
    let licence = "env: [{name: A, valueFrom: {secretKeyRef: {name: fmp-licence, key: fmp.prm}}}]";
    let ingress = "---\n{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: fmp, namespace: shop}, \
                   spec: {tls: [{secretName: web-tls}]}}\n";
    let secret = "---\n{apiVersion: v1, kind: Secret, metadata: {name: db, namespace: other}, stringData: {a: b}}\n";
    let pulled = pod("shop/web:${TAG}", licence).replace("spec: {", "spec: {imagePullSecrets: [{name: regcred}], ");
    let said = pack(&vendor(&[], &(pulled + ingress + secret)), &format!("{VERSION} --entrance web:80"), 3);
    says(
        &said,
        &["the key fmp.prm of the Secret fmp-licence", "${TAG} is not the name of an image", "FMP creates Ingress/fmp"],
    );
    says(&said, &["Secret regcred for a registry", "Secret web-tls for a registry or for TLS", "named: other, shop"]);
}

#[test]
fn a_mistake_in_a_file_shows_none_of_its_passwords() {
    let secret = "apiVersion: v1\nkind: Secret\nmetadata: {name: db}\nstringData:\n  password: hunter2\n user: a\n";
    for text in [secret, "adminPassword: hunter2\n"] {
        let said = pack(&vendor(&[], text), VERSION, 1);
        assert!(said.contains("vendor/all.yaml:") && !said.contains("hunter2"), "{said}");
    }
}

/// Installs a packed platform. Checks that `warning` is printed before anything else, and that `fmp check` has it too.
#[track_caller]
fn is_named_before_the_first_step(folder: &Folder, components: &str, warning: &str) {
    cluster(folder, components);
    let mut both = Command::new("sh");
    both.args(["-c", "\"$0\" --store store apply --yes 2>&1", env!("CARGO_BIN_EXE_fmp")])
        .current_dir(folder.path.path());
    let said = all_output(&both.output().unwrap());
    assert!(said.starts_with(&format!("cluster: warning: {warning}")) && said.contains("in sync"), "{said}");
    says(&run(folder, "check", 0), &[warning]);
}

#[test]
fn missing_volumes_and_a_missing_ingress_controller_are_named_before_the_first_step() {
    for (components, warning) in [
        (
            "[components.ingress]\nkind = \"traefik\"\n",
            "volumes: volumes are claimed for which there is no StorageClass",
        ),
        ("[components.volumes]\nkind = \"local-path\"\n", "ingress: there is no ingress controller"),
    ] {
        let folder = test_platform();
        pack(&folder, &format!("{IMAGES} {DECISIONS}"), 0);
        is_named_before_the_first_step(&folder, components, warning);
    }
}

#[test]
fn a_missing_image_is_named_before_the_first_step() {
    let folder = vendor(&[], &pod("nginx:1", ""));
    says(&pack(&folder, &format!("{VERSION} --pull nginx:1"), 0), &["nodes will pull docker.io/library/nginx:1"]);
    let warning = "images: the platform's archive lacks the image docker.io/library/nginx:1, which is used by Pod/web";
    is_named_before_the_first_step(&folder, COMPONENTS, warning);
}

#[test]
fn an_image_file_that_was_lost_after_packing_stops_the_bundle() {
    let folder = vendor(&["docker.tar"], &pod(WEB, ""));
    pack(&folder, VERSION, 0);
    fs::remove_file(folder.file("platform/images/web.tar")).unwrap();
    fs::write(folder.file("bundle.toml"), "platform = \"platform\"\nrelease = {}\n").unwrap();
    says(&run(&folder, "bundle build", 1), &["images/web.tar"]);
    fs::copy(fixtures().join("bundle.lock"), folder.file("bundle.lock")).unwrap();
    cluster(&folder, "");
    says(&run(&folder, "apply --yes", 1), &["platform-web"]);
}

#[test]
fn a_platform_that_is_too_old_is_refused_before_the_first_step() {
    let folder = vendor(&["docker.tar"], &pod(WEB, ""));
    says(&pack(&folder, "--platform-version 23.06", 0), &["version 23.06 is too old"]);
    cluster(&folder, COMPONENTS);
    says(&run(&folder, "apply --yes", 1), &["the archive has version 23.06 of the platform, and FMP installs 23.12"]);
    says(&all_output(&folder.fmp(&["status"])), &["not installed yet"]);
}

#[test]
fn a_packed_platform_is_installed_with_the_file_of_init() {
    let installed = || {
        let folder = test_platform();
        pack(&folder, &format!("{IMAGES} {DECISIONS}"), 0);
        run(&folder, "init --platform --environment sim", 0);
        assert!(!run(&folder, "apply --yes", 0).contains("warning"));
        fmp::Files::from(folder.file("cluster.toml")).read_spec().unwrap().platform.unwrap().installation
    };
    assert_ne!(installed(), installed());
}

#[test]
fn init_follows_the_stages_and_each_of_its_examples_is_valid() {
    for environment in ["ssh", "local", "sim"] {
        let folder = test_platform();
        run(&folder, &format!("init --platform --environment {environment}"), 0);
        let text = fs::read_to_string(folder.file("cluster.toml")).unwrap();
        let stages: Vec<&str> = text.lines().filter_map(|line| line.strip_prefix("# Stage ")?.get(..1)).collect();
        assert_eq!(stages, ["1", "2", "3", "4", "5", "6"]);
        assert!(text.lines().all(|line| line.chars().count() <= 80), "{text}");
        let read = |text: &str| {
            fs::write(folder.file("cluster.toml"), text.replace("age1…", super::practice::RECIPIENT)).unwrap();
            fmp::Files::from(folder.file("cluster.toml")).read_spec().unwrap_or_else(|why| panic!("{text}\n{why:?}"))
        };
        assert!(read(&text).platform.is_none(), "there is no archive yet");
        pack(&folder, &format!("{IMAGES} {DECISIONS}"), 0);
        fs::write(folder.file("fmp.prm"), "a licence").unwrap();
        let pair = rcgen::generate_simple_self_signed(["fmp.example.org".to_owned()]).unwrap();
        fs::write(folder.file("tls.crt"), pair.cert.pem()).unwrap();
        fs::write(folder.file("tls.key"), pair.signing_key.serialize_pem()).unwrap();
        // The two sources of images exclude each other.
        for other_source in ["#source = \"storage\"", "#source = \"registry\""] {
            let paragraphs = text.split_inclusive("\n\n").filter(|paragraph| !paragraph.contains(other_source));
            let lines = paragraphs.flat_map(|paragraph| paragraph.split_inclusive('\n'));
            let all: String = lines
                .map(|line| line.strip_prefix('#').filter(|it| !it.starts_with([' ', ':'])).unwrap_or(line))
                .collect();
            let spec = read(&all);
            assert!(spec.backup.is_some() && spec.platform.is_some_and(|platform| platform.tls.is_some()));
        }
    }
}
