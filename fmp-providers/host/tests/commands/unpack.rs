//! Files that arrive packed.

use std::{fs, io::Write as _, os::unix::fs::PermissionsExt as _};

use flate2::{Compression, write::GzEncoder};
use fmp_core::Digest;

use crate::run;

/// Content that is longer than one read, and repeats itself only after a while.
fn content() -> Vec<u8> {
    (0..400_000_u32).flat_map(|number| (number.wrapping_mul(2_654_435_761) >> 20).to_le_bytes()).collect()
}

fn gzip(content: &[u8]) -> Vec<u8> {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
    encoder.write_all(content).unwrap();
    encoder.finish().unwrap()
}

fn zstd_frame(content: &[u8]) -> Vec<u8> {
    zstd::encode_all(content, 3).unwrap()
}

#[test]
fn a_file_is_unpacked_from_each_format() {
    let folder = tempfile::tempdir().unwrap();
    let content = content();
    let (first, second) = content.split_at(1000);
    let digest = Digest::of(&content);
    for (name, packed) in [
        ("plain", content.clone()),
        ("gzip", gzip(&content)),
        ("gzip-in-parts", [gzip(first), gzip(second)].concat()),
        ("zstd", zstd_frame(&content)),
        ("zstd-in-frames", [zstd_frame(first), zstd_frame(second)].concat()),
    ] {
        let to = folder.path().join(name);
        let output = run(&format!("unpack --to {} --digest {digest} --mode 755", to.display()), &packed);
        assert_eq!((output.status, &output.answer["bytes"]), (0, &content.len().into()), "{name}: {output:?}");
        assert!(fs::read(&to).unwrap() == content, "{name}");
        assert_eq!(fs::metadata(&to).unwrap().permissions().mode() & 0o7777, 0o755, "{name}");
        fs::write(folder.path().join("packed"), &packed).unwrap();
        let from = folder.path().join("packed");
        let arguments = format!("unpack --unsynced --from {} --to {} --digest {digest}", from.display(), to.display());
        let output = run(&arguments, b"");
        assert_eq!(output.status, 0, "{name}: {output:?}");
        let output = run(&format!("{arguments} --blake3 {}", blake3::hash(&content)), b"");
        assert_eq!(output.status, 0, "{name}: {output:?}");
    }
}

#[test]
fn a_wrong_or_broken_content_changes_nothing() {
    let folder = tempfile::tempdir().unwrap();
    let to = folder.path().join("file");
    fs::write(&to, "old").unwrap();
    let packed = zstd_frame(&content());
    let digest = Digest::of(content());
    for (what, input, error) in [
        ("another content", b"new".to_vec(), "digest"),
        ("a part of the content", packed[..packed.len() / 2].to_vec(), "input"),
        ("nothing", Vec::new(), "digest"),
    ] {
        let output = run(&format!("unpack --to {} --digest {digest}", to.display()), &input);
        assert_eq!((output.status, &output.answer["error"]), (1, &error.into()), "{what}: {output:?}");
        let arguments = format!("unpack --to {} --digest {digest} --blake3 {}", to.display(), blake3::hash(&content()));
        let output = run(&arguments, &input);
        assert_eq!((output.status, &output.answer["error"]), (1, &error.into()), "{what}: {output:?}");
        assert_eq!(fs::read_to_string(&to).unwrap(), "old", "{what}");
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 1, "{what} left a temporary file");
    }
}
