//! Reads the input as the output of helm, kustomize and sops, and as a vendor's manifests. A zero byte begins a second text: helm's
//! second run, or the decrypted file.
#![no_main]

use fmp_core::{
    Secret,
    manifest::{
        self, ManifestFile, chart, jobs,
        sops::{self, DecryptedFile},
    },
};

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| {
    let text = String::from_utf8_lossy(bytes);
    let (first, second) = text.split_once('\0').unwrap_or((&text, &text));
    let file = ManifestFile { name: "a.yaml".to_owned(), text: first.to_owned() };
    if sops::is_encrypted(first) {
        _ = manifest::parse_folder(&[], &[DecryptedFile { file, content: Secret::new(second) }]);
        return;
    }
    for object in chart::parse(&chart::Release::new("a", ""), "a", [first, second]).iter().flat_map(|it| &it.objects) {
        assert!(jobs::Hook::of(object).is_none() || jobs::record_of(object).is_some(), "a hook has no record");
    }
    _ = manifest::parse_rendered(&file);
    _ = chart::parse_in_namespace(&[file], "a");
});
