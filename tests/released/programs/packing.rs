//! Makes the platform's archive from a vendor's folder.

use std::{error::Error, path::Path};

use fmp::platform::{Decisions, pack};

#[test]
fn an_archive_is_written_when_everything_is_decided() -> Result<(), Box<dyn Error>> {
    let vendor = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/released/stored/platform/vendor");
    let folder = tempfile::tempdir()?;
    let archive = folder.path().join("platform");
    let mut decisions = Decisions::default();
    assert!(!pack(&vendor, &archive, &decisions)?.undecided.is_empty());

    decisions.version = Some("23.12".to_owned());
    decisions.entrance = Some("web:80".parse()?);
    decisions.secrets.push("web:password".parse()?);
    let report = pack(&vendor, &archive, &decisions)?;
    assert!(report.is_complete() && archive.join("platform.toml").exists());
    assert_eq!((report.objects, report.images.len()), (3, 1));
    Ok(())
}
