//! Reads the input as an archive of the platform. Zero bytes separate its description, its two manifests, and further sums.
#![no_main]

use fmp_core::{
    Digest,
    manifest::ManifestFile,
    platform::{Archive, ArchiveFiles, DESCRIPTION, Platform},
};

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| {
    let text = String::from_utf8_lossy(bytes);
    let mut parts = text.split('\0');
    let files = [DESCRIPTION, "manifests/platform/a.yaml", "manifests/db/a.yaml"]
        .map(|name| ManifestFile { name: name.to_owned(), text: parts.next().unwrap_or_default().to_owned() });
    let sums = files.iter().map(|file| format!("{}  {}\n", Digest::of(&file.text).hex(), file.name));
    let sums = sums.chain(parts.map(str::to_owned)).collect();
    let [description, manifests @ ..] = files;
    let files = ArchiveFiles { name: String::new(), description: description.text, sums, manifests: manifests.into() };
    let Ok(archive) = Archive::parse(&files) else { return };
    let (path, installation, licence, tls, external) = Default::default();
    let platform = Platform { path, archive, installation, domain: Some("a.test".to_owned()), licence, tls, external };
    _ = platform.weaknesses();
    assert!(platform.objects().iter().all(|object| object.tree().map().is_some()));
});
