//! `[packages]`: whether FMP or the user installs packages of the operating system.

use std::fmt::Write as _;

use strum::{VariantArray, VariantNames};
use toml::Spanned;

use super::{
    decode::Section,
    key::{Change, Key, Presence, Table, Type, Word},
};

/// How hosts get the packages of the operating system that they lack.
#[derive(Debug, Clone, Copy, PartialEq, Eq, VariantArray, VariantNames)]
#[strum(serialize_all = "lowercase")]
pub enum Packages {
    /// The user installs the packages. `fmp check` names those that are missing.
    None,
    /// FMP installs the packages from the package repositories that the host uses.
    Repository,
    /// FMP installs the packages from files of the bundle. This is for hosts that reach no repository.
    Bundle,
}

impl Packages {
    /// The word for this choice in `cluster.toml`.
    pub const fn as_str(self) -> &'static str {
        <Self as VariantNames>::VARIANTS[self as usize]
    }

    pub(super) fn write_for_digest(self, text: &mut String) {
        match self {
            Self::None => {}
            Self::Repository | Self::Bundle => _ = writeln!(text, "packages {}", self.as_str()),
        }
    }
}

pub(super) const TABLES: &[Table] = &[PACKAGES];

const PACKAGES: Table = Table {
    path: "packages",
    required: false,
    about: "Packages of the operating system that nodes need, such as haproxy and conntrack. `fmp check` names \
            those that are missing.",
    example: "[packages]\nsource = \"repository\"\n",
    keys: &[Key {
        name: "source",
        takes: Type::Choice(&[
            Word { word: "none", about: "you install them" },
            Word {
                word: "repository",
                about: "FMP installs them from the package repositories that the host is set up with",
            },
            Word { word: "bundle", about: "FMP installs them from the bundle, for hosts without a repository" },
        ]),
        presence: Presence::Default("\"none\""),
        only_for: &[],
        example: "\"repository\"",
        change: Change::Free("packages that are installed stay"),
        about: "Who installs missing packages. Installed ones are never removed, and upgraded only with `security-updates` \
                under `[maintenance]`.",
    }],
};

pub(super) fn decode(section: &Section<'_>) -> Option<Packages> {
    section.choice("source").map(Spanned::into_inner)
}
