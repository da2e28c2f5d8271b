//! Version numbers of Kubernetes.

use std::{fmt, str::FromStr};

/// A released version of Kubernetes, such as `1.29.15`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct KubeVersion {
    /// The minor version: 29 in `1.29.15`.
    pub minor: u16,
    /// The patch version: 15 in `1.29.15`.
    pub patch: u16,
}

impl KubeVersion {
    /// The version with which new clusters start.
    pub const NEWEST: Self = Self { minor: 37, patch: 3 };

    /// The oldest minor version that still gets fixes from upstream.
    pub const OLDEST_MAINTAINED_MINOR: u16 = 35;

    /// One release of each minor version that FMP supports, the oldest first: the newest that was known when FMP learned it.
    pub const KNOWN: &[&str] = &[
        "1.25.16", "1.26.15", "1.27.16", "1.28.15", "1.29.15", "1.30.14", "1.31.14", "1.32.13", "1.33.13", "1.34.11",
        "1.35.12", "1.36.8", "1.37.3",
    ];
}

/// The error for a text that is not a version of Kubernetes.
#[derive(Debug, thiserror::Error, PartialEq, Eq)]
#[error("`{0}` is not a version of Kubernetes: write it as 1.29.15, with all three numbers")]
pub struct BadVersion(String);

impl FromStr for KubeVersion {
    type Err = BadVersion;

    fn from_str(text: &str) -> Result<Self, BadVersion> {
        let bad = || BadVersion(text.to_owned());
        let version = semver::Version::parse(text.strip_prefix('v').unwrap_or(text)).map_err(|_| bad())?;
        let plain = version.major == 1 && version.pre.is_empty() && version.build.is_empty();
        match (plain, u16::try_from(version.minor), u16::try_from(version.patch)) {
            (true, Ok(minor), Ok(patch)) => Ok(Self { minor, patch }),
            _ => Err(bad()),
        }
    }
}

impl fmt::Display for KubeVersion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "1.{}.{}", self.minor, self.patch)
    }
}

serde_as_text!(KubeVersion);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_version_can_begin_with_v() {
        let version = KubeVersion { minor: 29, patch: 15 };
        assert_eq!("1.29.15".parse(), Ok(version));
        assert_eq!("v1.29.15".parse(), Ok(version));
        assert_eq!(version.to_string(), "1.29.15");
    }

    #[test]
    fn known_versions_lead_to_the_newest_without_a_gap() {
        let known: Vec<KubeVersion> = KubeVersion::KNOWN.iter().map(|text| text.parse().unwrap()).collect();
        assert!(known.iter().map(|version| version.minor).eq(25..=KubeVersion::NEWEST.minor));
        assert_eq!(known.last(), Some(&KubeVersion::NEWEST));
    }

    #[test]
    fn incomplete_and_unsupported_versions_are_refused() {
        for bad in ["1.29", "2.0.0", "1.29.0-rc.1", "1.29.x", ""] {
            assert!(bad.parse::<KubeVersion>().is_err(), "{bad}");
        }
    }
}
