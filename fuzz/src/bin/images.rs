//! Reads the input as an archive of images, as `fmp platform pack` and `fmp bundle build` do.
#![no_main]

use std::{fs, io};

use fmp_bundle::saved::Saved;

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("images");
    fs::write(&path, fmp_fuzz::with_checksums(bytes)).unwrap();
    if let Ok((saved, _)) = Saved::readable_files(&path) {
        _ = saved.image_named("registry.example.org/shop/web:1");
    }
    let Ok(Some(saved)) = Saved::from_file(&path, folder.path()) else { return };
    for layer in saved.images("images").iter().flatten().flat_map(|image| &image.layers) {
        assert_eq!(io::copy(&mut layer.open().unwrap(), &mut io::sink()).unwrap(), layer.size);
    }
});
