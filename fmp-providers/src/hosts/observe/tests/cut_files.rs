//! Observes hosts on which a full disk or a power failure has truncated files that FMP writes there.

use std::{fs, os::unix::net::UnixListener};

use super::*;

const PROGRAMS: [&str; 2] = ["/opt/one", "/opt/two"];
const DIGESTS: &str = "var/lib/fmp/digests";
const IMAGES: &str = "var/lib/fmp/images";
const ENTRY: &str = "var/lib/fmp/ledger/file%2Fetc%2Fours";

/// Observes both hosts, and checks that their answers match the files on the hosts.
async fn check_answers(lab: &Lab, case: &str) {
    let programs = PROGRAMS.iter().map(|path| (*path).into()).chain(["/programs/ctr".into()]).collect();
    let seen = observe_hosts(lab, HostQuestions { programs, ..HostQuestions::default() }).await;
    for name in ["a", "b"] {
        let host = match &seen.hosts[name] {
            Fact::Known(host) => host,
            other => panic!("{name}, {case}: {other:?}"),
        };
        for path in PROGRAMS {
            assert_eq!(host.files[path].known().unwrap().digest, Some(Digest::of(path)), "{name}, {case}");
        }
        assert_eq!(host.images.known().unwrap().len(), 2, "{name}, {case}");
        let ours = host.ledger.get("file/etc/ours");
        assert!(ours.is_none_or(|entry| entry.cluster_id == "c1"), "{name}, {case}: {ours:?}");
        assert_eq!(host.files["/etc/theirs"].known().unwrap().digest, Some(Digest::of("x")), "{name}, {case}");
    }
}

/// Each observation takes a while, so each host tests every second truncation point. In half of the cases another line is
/// appended afterwards, as the upload of a program does.
#[tokio::test]
async fn thorough_a_file_that_was_cut_at_any_byte_spoils_only_its_last_entry() {
    let lab = Lab::new();
    let table = recorded_call("host/ctr", "images ls").out;
    let image = table.lines().last().unwrap().to_owned();
    let mut sockets = Vec::new();
    for name in ["a", "b"] {
        let write = |path: &str, text: &str| {
            let path = lab.path(name, path);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        };
        PROGRAMS.iter().for_each(|path| write(path, path));
        write("etc/theirs", "x");
        write("var/lib/fmp/cluster-id", "c1\n");
        write("var/lib/fmp/ledger/file%2Fetc%2Ftheirs", "kind file\ncluster -\nprevious absent\nfile /etc/theirs\n");
        write(ENTRY, "kind file\ncluster c1\nprevious absent\nepoch 1\nfile /etc/ours\n");
        write("table", &format!("{table}{}\n", image.replace("pause", "other")));
        fs::create_dir_all(lab.path(name, "run/containerd")).unwrap();
        sockets.push(UnixListener::bind(lab.path(name, "run/containerd/containerd.sock")).unwrap());
        fs::create_dir_all(lab.path(name, "var/lib/containerd/io.containerd.metadata.v1.bolt")).unwrap();
        write("var/lib/containerd/io.containerd.metadata.v1.bolt/meta.db", "");
        lab.add_program_to(name, "ctr", "cat \"$FMP_ROOT/table\"");
    }
    check_answers(&lab, "before").await;
    let files = [DIGESTS, IMAGES, ENTRY];
    let whole = ["a", "b"].map(|name| files.map(|file| fs::read_to_string(lab.path(name, file)).unwrap()));
    let last_line = |text: &str| text.lines().last().unwrap().len() + 1;
    let longest = whole.iter().flatten().map(|text| last_line(text)).max().unwrap();
    assert!(longest > 100 && whole[0][1].contains("other"), "{whole:?}");
    for missing in (1..=longest).step_by(2) {
        for (name, texts, missing) in [("a", &whole[0], missing), ("b", &whole[1], missing + 1)] {
            for (file, text) in files.into_iter().zip(texts) {
                fs::write(lab.path(name, file), &text[..text.len().saturating_sub(missing)]).unwrap();
            }
            if missing % 4 < 2 {
                let added = format!(
                    "{}{}\n",
                    fs::read_to_string(lab.path(name, DIGESTS)).unwrap(),
                    whole[0][0].lines().nth(1).unwrap()
                );
                fs::write(lab.path(name, DIGESTS), added).unwrap();
            }
        }
        check_answers(&lab, &format!("{missing} bytes are missing")).await;
    }
}
