//! Files that `cluster.toml` names for the platform (archive, licence, certificate) and for the registry (credentials).
//!
//! Manifests are read by [`super::manifests`].

use std::{
    collections::BTreeMap,
    env, fmt, fs,
    path::{Path, PathBuf},
};

use fmp_core::{
    Digest, Secret,
    credentials::{self, Credentials},
    manifest::ManifestFile,
    platform::{Archive, ArchiveFiles, DESCRIPTION, FileBeside, SUMS, Tls},
    spec::{self, Beside, ImageSource, Mirror, Spec},
    text,
};
use fmp_providers::pki;
use miette::{IntoDiagnostic, WrapErr, miette};

use super::text::read_unchanged;

/// Reads the platform's files. `text` is the content of `cluster.toml`, which is in `folder`.
pub(crate) fn read_platform_files(folder: &Path, text: &str) -> miette::Result<Beside> {
    let mut found = Beside::default();
    if let Some(path) = spec::platform_path(text) {
        let archive = read_archive(&folder.join(&path), &path)?;
        found.archive = Some((path, archive));
    }
    for path in spec::platform_files(text) {
        let content = fs::read(folder.join(&path)).map(Secret::new);
        let content =
            content.into_diagnostic().wrap_err_with(|| format!("{path}, which [platform] names, can't be read"))?;
        found.files.insert(path, Digest::of(content.expose()));
    }
    Ok(found)
}

/// Reads the platform's archive in `folder`. Error messages call the archive `name`.
pub(crate) fn read_archive(folder: &Path, name: &str) -> miette::Result<Archive> {
    let of = |file: &str| {
        read_unchanged(&folder.join(file)).wrap_err_with(|| format!("{name} is not an archive of the platform"))
    };
    let files = ArchiveFiles {
        name: name.to_owned(),
        description: of(DESCRIPTION)?,
        sums: of(SUMS)?,
        manifests: read_archive_manifests(folder)?,
    };
    Archive::parse(&files).map_err(miette::Report::new).wrap_err_with(|| format!("the platform's archive {name}"))
}

/// All files in the archive's folder `manifests` and its subfolders, sorted by path.
fn read_archive_manifests(archive: &Path) -> miette::Result<Vec<ManifestFile>> {
    let mut files = Vec::new();
    let mut folders = vec![archive.join("manifests")];
    while let Some(folder) = folders.pop() {
        let listed = || fs::read_dir(&folder)?.map(|entry| Ok(entry?.path())).collect::<std::io::Result<Vec<_>>>();
        let paths = listed().into_diagnostic().wrap_err_with(|| format!("{} can't be read", folder.display()))?;
        for path in paths {
            if path.is_dir() {
                folders.push(path);
                continue;
            }
            let name = path.strip_prefix(archive).ok().and_then(Path::to_str);
            let name = name
                .ok_or_else(|| miette!("the file name {} in the archive is not valid UTF-8", path.display()))?
                .to_owned();
            files.push(ManifestFile { name, text: read_unchanged(&path)? });
        }
    }
    files.sort_by(|one, other| one.name.cmp(&other.name));
    Ok(files)
}

/// Refuses a key that does not belong to the certificate, and files that the ingress controller can't read. The controller would
/// silently use its default certificate. It gets both files unchanged, and finds no PEM after a byte-order mark.
pub(crate) fn check_key_pair(folder: &Path, tls: &Tls) -> miette::Result<()> {
    let (certificate, key) = (&tls.certificate.path, &tls.key.path);
    let read =
        |path: &String| fs::read(folder.join(path)).map(Secret::new).into_diagnostic().wrap_err_with(|| path.clone());
    let (public, secret) = (read(certificate)?, read(key)?);
    for (path, pem) in [(certificate, &public), (key, &secret)] {
        if !text::utf8(pem.expose()).is_ok_and(|pem| text::without_mark(pem) == pem) {
            let help =
                "save it as UTF-8 without a byte-order mark; `openssl` converts binary certificates and keys to PEM";
            return Err(miette!(help = help, "{path}, which [platform] names, is not a plain text file as PEM is"));
        }
    }
    let fits = pki::is_pair(&String::from_utf8_lossy(public.expose()), &secret).into_diagnostic();
    if fits.wrap_err_with(|| format!("{certificate}, which [platform] names"))? == Some(false) {
        let help = "check that both files belong together, and that the domain's own certificate is the first in its file, \
                    before the certificates that signed it";
        return Err(miette!(help = help, "{key} is not the key of the certificate {certificate}"));
    }
    Ok(())
}

/// Reads the credentials for the registry, if `cluster.toml` names some. The error is a sentence.
pub(crate) fn read_credentials(folder: &Path, spec: &Spec) -> Result<Option<Credentials>, String> {
    let ImageSource::Registry(Mirror { host, credentials: Some(reference), .. }) = &spec.images else {
        return Ok(None);
    };
    let named = |why: &dyn fmt::Display| format!("{reference}, which [images] names, {why}");
    let text = read_secret(folder, reference).map_err(|why| named(&why))?;
    let text = str::from_utf8(text.expose()).unwrap_or_default();
    let found =
        credentials::read(text, host).map_err(|why| named(&format_args!("has no usable credentials: {why}")))?;
    Ok(Some(found))
}

/// Reads the keys of the storage for backups, if `cluster.toml` names some. The error is a sentence.
pub(crate) fn read_storage_keys(folder: &Path, spec: &Spec) -> Result<Option<Credentials>, String> {
    let Some(storage) = spec.backup.as_ref().and_then(|backups| backups.storage.as_ref()) else { return Ok(None) };
    let reference = &storage.credentials;
    let named = |why: &dyn fmt::Display| format!("{reference}, which [backup.storage] names, {why}");
    let text = read_secret(folder, reference).map_err(|why| named(&why))?;
    let text = str::from_utf8(text.expose()).unwrap_or_default();
    let found = credentials::read_storage_keys(text);
    found.map(Some).map_err(|why| named(&format_args!("has no usable keys: {why}")))
}

/// Reads the public keys that may log in to new virtual machines.
pub(super) fn read_login_keys(folder: &Path, spec: &mut Spec) {
    let read = |reference: &str| Ok(String::from_utf8_lossy(read_secret(folder, reference)?.expose()).into_owned());
    spec.hypervisors.iter_mut().for_each(|hypervisors| hypervisors.vm.read_login_keys(read));
}

/// Reads the secret text at `reference`: `file:PATH` or `env:NAME`. The error continues a sentence about this place.
pub(crate) fn read_secret(folder: &Path, reference: &str) -> Result<Secret, String> {
    let text = if let Some(name) = reference.strip_prefix("env:") {
        env::var(name).map(Secret::new).map_err(|_| "is not set, or is not valid UTF-8".to_owned())?
    } else {
        fs::read(path_of(folder, reference)).map(Secret::new).map_err(|error| format!("can't be read: {error}"))?
    };
    let decoded = text::decode(text.expose()).map_err(|why| format!("can't be read: {why}"))?;
    // The decoded text may be a copy, whose memory has to be overwritten, too.
    Ok(Secret::new(decoded.into_owned()))
}

/// The path that `file:PATH` names.
pub(super) fn path_of(folder: &Path, reference: &str) -> PathBuf {
    let path = reference.strip_prefix("file:").unwrap_or(reference);
    match (path.strip_prefix("~/"), env::home_dir()) {
        (Some(rest), Some(home)) => home.join(rest),
        _ => folder.join(path),
    }
}

/// The files whose content is put into objects of the API, by the digest that they had when `cluster.toml` was read.
pub(crate) fn paths_by_digest(folder: &Path, spec: &Spec) -> BTreeMap<Digest, PathBuf> {
    let platform = spec.platform.iter();
    let all = platform.flat_map(|platform| {
        let tls = platform.tls.iter().flat_map(|Tls { certificate, key }| [certificate, key]);
        platform.licence.iter().chain(tls)
    });
    all.map(|FileBeside { path, digest }| (*digest, folder.join(path))).collect()
}

#[cfg(test)]
mod tests {
    use fmp_core::resource::Authority;

    use super::*;

    #[test]
    fn the_key_of_another_certificate_is_refused() {
        let folder = tempfile::tempdir().unwrap();
        let [own, other] = [(); 2].map(|()| pki::Authority::create(Authority::Cluster, 0).unwrap());
        let (certificate, own, other) = (own.public.unwrap(), own.private.unwrap(), other.private.unwrap());
        let file = |path: &str| FileBeside { path: path.to_owned(), digest: Digest::of("") };
        let tls = Tls { certificate: file("tls.crt"), key: file("tls.key") };
        let check = |certificate: &str, key: &Secret| {
            fs::write(folder.path().join("tls.crt"), certificate).unwrap();
            fs::write(folder.path().join("tls.key"), key.expose()).unwrap();
            check_key_pair(folder.path(), &tls).map_err(|error| format!("{error:?}"))
        };
        assert_eq!(check(&certificate, &own), Ok(()));
        let why = check(&certificate, &other).unwrap_err();
        assert!(why.contains("tls.key is not the key of the certificate tls.crt"), "{why}");
        for unreadable in [format!("\u{feff}{certificate}"), "\0".to_owned()] {
            let why = check(&unreadable, &own).unwrap_err();
            assert!(why.contains("tls.crt, which [platform] names, is not a plain text file"), "{why}");
        }
        let why = check("nothing", &own).unwrap_err();
        assert!(why.contains("tls.crt, which [platform] names") && why.contains("not a PEM certificate"), "{why}");
    }
}
