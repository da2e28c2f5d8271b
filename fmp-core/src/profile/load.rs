//! Reads profiles together with the profiles from which they inherit, and refuses profiles that contradict themselves.

use std::{collections::BTreeMap, ops::RangeInclusive};

use toml::{Table, Value};

use super::{Directories, Machines, Profile};
use crate::{Digest, KubeVersion, text};

/// The schema of profiles that this release of FMP reads.
const SCHEMA: i64 = 1;

/// The minor versions of Kubernetes that FMP supports. A profile may allow fewer.
const SUPPORTED_MINORS: RangeInclusive<u16> = 25..=KubeVersion::NEWEST.minor;

/// The last minor version that counts for the digest of a profile. Plans and clusters store this digest, so it must not change when
/// a release of FMP adds a minor version to a profile.
const LAST_MINOR_IN_DIGEST: u16 = 29;

/// The largest number of steps in a chain of inheritance. A longer chain is considered a circle.
const MAX_INHERITANCE_STEPS: usize = 8;

/// Folders of the operating system. A folder directly inside one of them may be used by other programs, too, so FMP
/// does not accept it as a data directory.
const SYSTEM_FOLDERS: [&str; 17] = [
    "bin", "boot", "dev", "etc", "home", "lib", "media", "mnt", "opt", "proc", "root", "run", "sbin", "srv", "sys",
    "usr", "var",
];

/// The texts of all known profiles, by the names under which `cluster.toml` refers to them.
#[derive(Debug, Clone)]
pub struct Profiles(BTreeMap<String, String>);

/// Why a profile can't be read.
#[derive(Debug, thiserror::Error)]
pub enum ProfileError {
    /// There is no profile with this name.
    #[error("there is no profile `{name}`; known: {known}")]
    Missing {
        /// The name of the missing profile.
        name: String,
        /// The names of all known profiles, joined by commas.
        known: String,
    },
    /// The text is not TOML, or it is not a valid profile.
    #[error("profile `{name}` can't be read: {message}")]
    Content {
        /// The name of the profile.
        name: String,
        /// What is wrong, on one line.
        message: String,
    },
    /// The profile has another schema than this release of FMP reads, or names no schema.
    #[error("profile `{name}` has no line `schema = {SCHEMA}`")]
    Schema {
        /// The name of the profile.
        name: String,
    },
    /// The profile inherits from itself, directly or through other profiles.
    #[error("profile `{name}` inherits from itself")]
    Circle {
        /// The name of the profile at which the chain of inheritance became too long.
        name: String,
    },
}

impl Profiles {
    /// The profiles that are part of FMP.
    pub fn shipped() -> Self {
        let shipped = [
            ("fmp-23.12", include_str!("data/fmp-23.12.toml")),
            ("fmp-23.12-early", include_str!("data/fmp-23.12-early.toml")),
            ("general", include_str!("data/general.toml")),
            ("local", include_str!("data/local.toml")),
            ("local-vm", include_str!("data/local-vm.toml")),
        ];
        Self(shipped.into_iter().map(|(name, text)| (name.to_owned(), text.to_owned())).collect())
    }

    /// Adds a profile of the user. `text` is the content of the file `name`.
    #[must_use]
    pub fn with(mut self, name: &str, text: &str) -> Self {
        self.0.insert(name.to_owned(), text.to_owned());
        self
    }

    /// The names of all known profiles, sorted.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.0.keys().map(String::as_str)
    }

    /// Reads the profile `name`, the profiles from which it inherits, and the profile that it names for virtual
    /// machines.
    ///
    /// # Errors
    /// If a profile does not exist, is not TOML, has unknown keys or another schema, or contradicts itself.
    pub fn load(&self, name: &str) -> Result<Profile, ProfileError> {
        let (profile, vm) = self.read(name)?;
        let mut profile = profile_with_digest(profile)?;
        if let Some(vm) = vm {
            // If the profile for virtual machines has the key `vm` too, the key is ignored.
            let (mut vm, _) = self.read(&vm)?;
            // All nodes of a cluster have the same data directories.
            vm.settings.directories = profile.settings.directories.clone();
            profile.vm = Some(Box::new(profile_with_digest(vm)?));
        }
        Ok(profile)
    }

    /// Reads the profile `name` without computing its digest. Also returns the name of the profile for virtual
    /// machines.
    fn read(&self, name: &str) -> Result<(Profile, Option<String>), ProfileError> {
        let mut table = self.table(name, MAX_INHERITANCE_STEPS)?;
        let vm = match table.remove("vm") {
            None => None,
            Some(Value::String(vm)) => Some(vm),
            Some(_) => return Err(content_error(name, "`vm` is the name of a profile".to_owned())),
        };
        let mut profile: Profile =
            table.try_into().map_err(|error: toml::de::Error| content_error(name, one_line(&error)))?;
        name.clone_into(&mut profile.name);
        Ok((profile, vm))
    }

    /// The table of the profile `name`, merged with the tables of the profiles from which it inherits. `generations` is
    /// the number of profiles that may still follow.
    fn table(&self, name: &str, generations: usize) -> Result<Table, ProfileError> {
        let missing = || {
            let known = self.names().collect::<Vec<_>>().join(", ");
            ProfileError::Missing { name: name.to_owned(), known }
        };
        let text = self.0.get(name).ok_or_else(missing)?;
        let mut table: Table = text.parse().map_err(|error: toml::de::Error| ProfileError::Content {
            name: name.to_owned(),
            message: format!("{} at line {}{}", error.message(), line_number(text, &error), lookalike_at(text, &error)),
        })?;
        if table.remove("schema") != Some(Value::Integer(SCHEMA)) {
            return Err(ProfileError::Schema { name: name.to_owned() });
        }
        match (table.remove("inherits"), generations) {
            (None, _) => Ok(table),
            (Some(_), 0) => Err(ProfileError::Circle { name: name.to_owned() }),
            (Some(parent), _) => {
                let parent = parent.as_str().unwrap_or_default();
                Ok(merged(self.table(parent, generations - 1)?, table))
            }
        }
    }
}

impl Default for Profiles {
    fn default() -> Self {
        Self::shipped()
    }
}

fn content_error(name: &str, message: String) -> ProfileError {
    ProfileError::Content { name: name.to_owned(), message }
}

/// Computes the digest of `profile`. Returns an error if the profile contradicts itself.
fn profile_with_digest(mut profile: Profile) -> Result<Profile, ProfileError> {
    if let Some(message) = contradiction(&profile) {
        return Err(content_error(&profile.name, message));
    }
    let mut counted = profile.clone();
    counted.kubernetes.retain(|minor| minor.0 <= LAST_MINOR_IN_DIGEST);
    let meaning = toml::to_string(&counted).map_err(|error| content_error(&profile.name, error.to_string()))?;
    profile.digest = Digest::of(meaning);
    Ok(profile)
}

/// Merges the table of a profile (`child`) into that of the profile from which it inherits (`parent`), key by key. The
/// child's list `relaxes` is appended to the parent's. All other values of the child replace those of the parent.
fn merged(mut parent: Table, child: Table) -> Table {
    for (key, value) in child {
        let value = match (parent.remove(&key), value) {
            (Some(Value::Table(old)), Value::Table(new)) => Value::Table(merged(old, new)),
            // The requirements that the parent relaxes are still relaxed in the child.
            (Some(Value::Array(old)), Value::Array(new)) if key == "relaxes" => [old, new].concat().into(),
            (_, value) => value,
        };
        parent.insert(key, value);
    }
    parent
}

/// The first contradiction in a profile, in words. `None` if there is none.
fn contradiction(profile: &Profile) -> Option<String> {
    let unknown = profile.kubernetes.iter().find(|minor| !SUPPORTED_MINORS.contains(&minor.0));
    let kind = [Machines::Virtual, Machines::BareMetal].into_iter().find(|kind| !profile.machines.contains_key(kind));
    let settings = &profile.settings;
    if let Some(minor) = unknown {
        Some(format!(
            "FMP does not support Kubernetes {minor}, only 1.{} to 1.{}",
            SUPPORTED_MINORS.start(),
            SUPPORTED_MINORS.end()
        ))
    } else if profile.kubernetes.is_empty() {
        Some("it allows no version of Kubernetes".to_owned())
    } else if !profile.kubernetes.is_sorted_by(|a, b| a < b) {
        Some("the versions of Kubernetes are not in ascending order".to_owned())
    } else if let Some(kind) = kind {
        Some(format!("[machines.{kind}] is missing"))
    } else if settings.shutdown_grace_critical_s > settings.shutdown_grace_s {
        Some("shutdown-grace-critical-s is a part of shutdown-grace-s and can't be longer".to_owned())
    } else if profile.systems.is_empty() {
        Some("it allows no operating system".to_owned())
    } else {
        shared_directory(&settings.directories)
    }
}

/// Reports a data directory that other programs may use, too. `fmp destroy` deletes each data directory with all its
/// content.
fn shared_directory(Directories { containerd, etcd, kubelet }: &Directories) -> Option<String> {
    let all = [containerd, etcd, kubelet];
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "._-/".contains(c);
    let is_separate = |path: &str| {
        let parts: Vec<&str> = path.split('/').skip(1).collect();
        let of_the_system = parts.first().is_some_and(|first| SYSTEM_FOLDERS.contains(first));
        path.starts_with('/')
            && path.chars().all(is_plain)
            && parts.iter().all(|part| !["", ".", ".."].contains(part))
            && parts.len() >= if of_the_system { 3 } else { 2 }
    };
    let contains = |one: &String, other: &String| other.strip_prefix(&**one).is_some_and(|rest| rest.starts_with('/'));
    if let Some(path) = all.into_iter().find(|path| !is_separate(path)) {
        return Some(format!("[settings.directories] needs separate folders, such as /var/lib/etcd, not `{path}`"));
    }
    let pairs = all.iter().flat_map(|one| all.iter().map(move |other| (*one, *other)));
    let nested = pairs.clone().find(|(one, other)| contains(one, other));
    let same = etcd == kubelet || etcd == containerd || kubelet == containerd;
    let shared = nested.map(|(one, other)| format!("`{other}` is inside `{one}`"));
    let shared = shared.or_else(|| same.then(|| "two of them are the same".to_owned()));
    shared.map(|how| format!("[settings.directories] needs separate folders: {how}"))
}

/// The number of the line in `text` with the error, counted from 1.
fn line_number(text: &str, error: &toml::de::Error) -> usize {
    let start = error.span().map_or(text.len(), |span| span.start);
    crate::text::line_and_column(text, start).0
}

/// A hint for the error message if the line with the error has a lookalike character. Empty otherwise.
fn lookalike_at(text: &str, error: &toml::de::Error) -> String {
    let line = text::lines_at(text, error.span().unwrap_or(text.len()..text.len()));
    text::lookalike_in_syntax(line).map_or_else(String::new, |found| format!(": {found}"))
}

fn one_line(error: &toml::de::Error) -> String {
    error.to_string().lines().map(str::trim).collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::spec::Role;

    fn user_profile(text: &str) -> Result<Profile, ProfileError> {
        Profiles::shipped().with("own.toml", text).load("own.toml")
    }

    #[test]
    fn every_shipped_profile_can_be_read() {
        let profiles = Profiles::shipped();
        for name in profiles.names() {
            profiles.load(name).unwrap();
        }
    }

    #[test]
    fn only_local_profiles_relax_requirements() {
        let profiles = Profiles::shipped();
        let relaxed: Vec<&str> =
            profiles.names().filter(|name| !profiles.load(name).unwrap().relaxes.is_empty()).collect();
        assert_eq!(relaxed, ["local", "local-vm"]);
    }

    #[test]
    fn shipped_profiles_have_the_vendors_requirements() {
        let profiles = Profiles::shipped();
        for (name, machines, mains, works, memory_gb) in [
            ("fmp-23.12", Machines::Virtual, 3, 4, 16),
            ("fmp-23.12", Machines::BareMetal, 3, 4, 16),
            ("fmp-23.12-early", Machines::Virtual, 1, 4, 8),
            ("fmp-23.12-early", Machines::BareMetal, 3, 4, 8),
        ] {
            let profile = profiles.load(name).unwrap();
            let (main, work) = (profile.size(machines, Role::Main), profile.size(machines, Role::Work));
            assert_eq!((main.count, work.count, main.memory_gb), (mains, works, memory_gb), "{name} {machines}");
        }
        let now = profiles.load("fmp-23.12").unwrap();
        assert!((24..=30).filter(|&minor| now.allows(minor)).eq(25..=29));
    }

    #[test]
    fn profiles_without_the_platform_allow_every_supported_version() {
        for name in ["general", "local", "local-vm"] {
            let profile = Profiles::shipped().load(name).unwrap();
            assert!(profile.kubernetes.iter().map(|minor| minor.0).eq(SUPPORTED_MINORS), "{name}");
        }
    }

    #[test]
    fn a_later_minor_version_does_not_change_the_digest() {
        let digest = |minors: &str| {
            user_profile(&format!("schema = 1\ninherits = 'local'\nkubernetes = [{minors}]")).unwrap().digest
        };
        assert_eq!(digest("'1.29'"), digest("'1.29', '1.30'"));
        assert_ne!(digest("'1.29'"), digest("'1.28', '1.29'"));
    }

    #[test]
    fn a_users_profile_inherits_values_that_it_does_not_contain() {
        let user_profile =
            user_profile("schema = 1\ninherits = 'fmp-23.12'\n[machines.virtual.work]\ncpus = 8\n").unwrap();
        let parent = Profiles::shipped().load("fmp-23.12").unwrap();
        assert_eq!(user_profile.size(Machines::Virtual, Role::Work).cpus, 8);
        assert_eq!(user_profile.size(Machines::Virtual, Role::Work).memory_gb, 16);
        assert_eq!(user_profile.host, parent.host);
        assert_ne!(user_profile.digest, parent.digest);
    }

    #[test]
    fn a_users_profile_can_change_a_data_directory() {
        let user_profile =
            user_profile("schema = 1\ninherits = 'local'\n[settings.directories]\netcd = '/data/etcd'\n").unwrap();
        assert_eq!(
            (user_profile.settings.directories.etcd.as_str(), user_profile.settings.directories.kubelet.as_str()),
            ("/data/etcd", "/var/lib/kubelet")
        );
    }

    #[test]
    fn virtual_machines_have_the_settings_of_the_product() {
        let profiles = Profiles::shipped();
        let vm = profiles.load("local").unwrap().vm.unwrap();
        let real = profiles.load("fmp-23.12").unwrap();
        assert_eq!(
            (&vm.settings, vm.host.swap, vm.host.kernel_is),
            (&real.settings, real.host.swap, real.host.kernel_is)
        );
        assert_eq!((vm.name.as_str(), vm.vm.is_none(), real.vm.is_none()), ("local-vm", true, true));
    }

    #[test]
    fn virtual_machines_have_the_data_directories_of_the_cluster() {
        let user_profile =
            user_profile("schema = 1\ninherits = 'local'\n[settings.directories]\nkubelet = '/data/kubelet'\n")
                .unwrap();
        let [vm, usual] = [user_profile.vm.unwrap(), Profiles::shipped().load("local-vm").unwrap().into()];
        assert_eq!(vm.settings.directories.kubelet, "/data/kubelet");
        assert_ne!(vm.digest, usual.digest);
    }

    #[test]
    fn the_profile_for_virtual_machines_does_not_change_the_digest() {
        let with = |text: &str| user_profile(&format!("schema = 1\ninherits = 'local'\n{text}")).unwrap();
        let (one, other) = (with("vm = 'fmp-23.12'"), with(""));
        assert_eq!(one.digest, other.digest);
        assert_ne!(one.vm.unwrap().digest, other.vm.unwrap().digest);
    }

    #[test]
    fn relaxed_requirements_are_inherited() {
        let relaxes = |text: &str| user_profile(&format!("schema = 1\ninherits = 'local'\n{text}")).unwrap().relaxes;
        assert_eq!(relaxes("relaxes = ['more']").len(), relaxes("").len() + 1);
    }

    #[test]
    fn the_digest_depends_only_on_the_content() {
        let (one, two) = ("[settings]\nmax-pods = 50\n", "# fewer\n[settings]\nmax-pods = 0x32\n");
        let digest = |text| user_profile(&format!("schema = 1\ninherits = 'local'\n{text}")).unwrap().digest;
        assert_eq!(digest(one), digest(two));
    }

    #[test]
    fn a_wrong_profile_is_refused_with_a_reason() {
        for (text, reason) in [
            ("", "has no line `schema = 1`"),
            ("schema = 2", "has no line `schema = 1`"),
            ("schema = 1\n[machines", "at line 2"),
            ("schema = 1\ninherits = 'local'\n[settings]\nmax-pot = 1", "max-pot"),
            ("schema = 1\ninherits = 'local'\n[host]\nkernel = 'new'", "`new` is not a kernel's version"),
            ("schema = 1\ninherits = 'local'\nkubernetes = ['1.99']", "FMP does not support Kubernetes 1.99"),
            ("schema = 1\ninherits = 'local'\nkubernetes = []", "no version of Kubernetes"),
            ("schema = 1\ninherits = 'local'\n[settings.directories]\netcd = '/'", "separate folders"),
            ("schema = 1\ninherits = 'local'\n[settings.directories]\netcd = ''", "separate folders"),
            ("schema = 1\ninherits = 'local'\n[settings.directories]\netcd = '/data'", "not `/data`"),
            ("schema = 1\ninherits = 'local'\n[settings.directories]\nkubelet = '/var/lib'", "not `/var/lib`"),
            ("schema = 1\ninherits = 'local'\n[settings.directories]\nkubelet = '/data/x/../..'", "separate folders"),
            ("schema = 1\ninherits = 'local'\n[settings.directories]\nkubelet = '/data/a b'", "separate folders"),
            ("schema = 1\ninherits = 'local'\n[settings.directories]\netcd = '/var/lib/kubelet/etcd'", "is inside"),
            ("schema = 1\ninherits = 'local'\n[settings.directories]\netcd = '/var/lib/kubelet'", "are the same"),
            ("schema = 1\ninherits = 'nobody'", "there is no profile `nobody`; known: "),
            ("schema = 1\ninherits = 'own.toml'", "inherits from itself"),
            ("schema = 1\ninherits = 'local'\nvm = 1", "`vm` is the name of a profile"),
            ("schema = 1\ninherits = 'local'\nvm = 'nobody'", "there is no profile `nobody`; known: "),
            ("schema = 1\ntitle = 'half'", "missing field"),
        ] {
            let error = user_profile(text).expect_err(text).to_string();
            assert!(error.contains(reason), "{text}: {error}");
            assert!(!error.contains('\n'), "{error}");
        }
    }
}
