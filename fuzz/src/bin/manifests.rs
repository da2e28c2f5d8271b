//! Reads the input as a manifest that a person has written, and as the configuration of a kubelet.
#![no_main]

use fmp_core::{
    KubeVersion,
    manifest::{self, ManifestFile, schema},
    pod_room, text,
};

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| {
    let Ok(text) = text::decode(bytes) else { return };
    _ = pod_room::is_less("maxPods: 110", &text);
    match manifest::parse_folder(&[ManifestFile { name: "a.yaml".to_owned(), text: text.into_owned() }], &[]) {
        Ok(folder) => {
            for object in &folder.objects {
                let tree = object.tree();
                assert!(tree.map().is_some(), "the JSON of {} can't be read again", object.key);
                for mistake in schema::mistakes(&tree, KubeVersion::NEWEST.minor) {
                    assert!(folder.origins.place(object, &mistake.path).is_some());
                }
            }
        }
        Err(bad) => assert!(bad.iter().all(|problem| problem.to_string().starts_with("a.yaml:"))),
    }
});
