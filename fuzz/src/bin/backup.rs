//! Unpacks the input as a decrypted backup.
#![no_main]

#[path = "../../../src/backup/unpack/mod.rs"]
mod unpack;

use std::fs;

use fmp_core::spec::Keys;

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| {
    let outer = tempfile::tempdir().unwrap();
    let folder = tempfile::tempdir_in(&outer).unwrap();
    let files = ["/var/lib/fmp/cluster-id"].into();
    let wanted = unpack::WantedContent { cluster: "prod".to_owned(), files, keys: Keys::default() };
    _ = unpack::unpack(&*fmp_fuzz::with_checksums(bytes), folder.path(), &wanted);
    assert_eq!(fs::read_dir(&outer).unwrap().count(), 1, "a file was written beside the folder");
});
