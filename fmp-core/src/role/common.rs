//! The data that the recipes of all roles need: the specification, and the content of the bundle.

use super::{
    components::{self, Images},
    error::LowerError,
    images::ImageRegistry,
    minor::{self, Minor},
    packages::PackageSources,
    programs::Programs,
};
use crate::{
    bundle::Lock,
    profile::{Profile, Settings},
    resource::{Authority, Image, Object, Resource},
    spec::Spec,
};

/// The data that all nodes of a cluster have in common.
#[derive(Debug, Clone)]
pub(super) struct Common<'a> {
    pub(super) spec: &'a Spec,
    pub(super) lock: &'a Lock,
    /// The profile that applies to these nodes.
    pub(super) profile: &'a Profile,
    pub(super) settings: &'a Settings,
    /// The minor version of the control plane.
    pub(super) minor: &'static Minor,
    /// The minor version of the kubelets. It is an earlier one during an upgrade.
    pub(super) node_minor: &'static Minor,
    pub(super) programs: Programs,
    pub(super) images: Images,
    /// The objects of the user's manifests and of the platform.
    pub(super) user_objects: Vec<Object>,
    /// The registry or image storage from which nodes pull images. `None` if FMP copies images to every node.
    pub(super) storage: Option<ImageRegistry>,
    pub(super) packages: PackageSources,
}

/// The allowed cipher suites for TLS 1.2. They have forward secrecy and authenticated encryption, as all suites of TLS
/// 1.3 have. The names are those of [Go](https://pkg.go.dev/crypto/tls#pkg-constants).
pub(super) const CIPHERS: [&str; 6] = [
    "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256",
    "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384",
    "TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256",
    "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256",
    "TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384",
    "TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256",
];

/// The setting by which a client of the API gives up a silent connection after 10 s plus 5 s. The control plane
/// considers a node lost after 40 s, so client-go's defaults of 30 s plus 15 s would be too late.
pub(super) const HTTP2_HEALTH: &str = "Environment=HTTP2_READ_IDLE_TIMEOUT_SECONDS=10 HTTP2_PING_TIMEOUT_SECONDS=5";

/// A name in a YAML file. Programs of Kubernetes read some names without quotes as a number or as true or false, and then don't
/// start. All other names stay as they are, because clusters have these files already.
pub(super) fn yaml_name(name: &str) -> String {
    let is_number = name.starts_with(|first: char| first.is_ascii_digit()) && name.parse::<f64>().is_ok();
    let has_base =
        |prefix, base| name.strip_prefix(prefix).is_some_and(|digits| u64::from_str_radix(digits, base).is_ok());
    let is_switch = ["y", "yes", "on", "true", "n", "no", "off", "false"].contains(&name);
    if is_number || is_switch || has_base("0x", 16) || has_base("0o", 8) || has_base("0b", 2) {
        format!("\"{name}\"")
    } else {
        name.to_owned()
    }
}

impl<'a> Common<'a> {
    /// Collects the data for nodes with the cluster's own profile.
    ///
    /// # Errors
    /// If FMP does not support the version of Kubernetes, or if the bundle lacks a program, an image or a package.
    pub(super) fn new(spec: &'a Spec, lock: &'a Lock) -> Result<Self, LowerError> {
        let (minor, node_minor) = minor::checked(spec, lock)?;
        let user_objects = components::user_objects(spec);
        let (programs, images) = (Programs::read(spec, node_minor, lock)?, Images::read(spec, lock, &user_objects)?);
        let storage = ImageRegistry::read(spec, lock)?;
        let packages = PackageSources::read(spec, lock)?;
        let (profile, settings) = (&spec.profile, &spec.profile.settings);
        Ok(Self { spec, lock, profile, settings, minor, node_minor, programs, images, user_objects, storage, packages })
    }

    /// The common data for nodes whose profile is `profile`.
    pub(super) fn with_profile(&self, profile: &'a Profile) -> Self {
        Self { profile, settings: &profile.settings, ..self.clone() }
    }

    /// The resource for an image of the bundle on a node. The node pulls the image if the cluster has a registry for
    /// its nodes. Otherwise FMP copies the image to the node.
    pub(super) fn image_resource(&self, image: &Image) -> Resource {
        Resource::Image(self.storage.as_ref().map_or_else(|| image.clone(), |storage| storage.image_to_pull(image)))
    }

    /// The path of the file with all trusted authorities of the same kind as `authority`.
    pub(super) fn trusted(&self, authority: Authority) -> &'static str {
        self.spec.authorities(authority).trusted.path()
    }

    /// The line `OOMScoreAdjust=` for a unit that the kernel should kill later than pods when memory is short. `None`
    /// if the host does not allow lower scores.
    pub(super) fn oom_score_line(&self, score: i16) -> Option<String> {
        (!self.settings.restrict_oom_score_adj).then(|| format!("OOMScoreAdjust={score}"))
    }
}

#[cfg(test)]
mod tests {
    use super::yaml_name;

    /// `kubectl config view` of Kubernetes 1.29 has confirmed which of these names need quotes.
    #[test]
    fn only_names_that_yaml_takes_for_other_values_get_quotes() {
        for name in ["2024", "08", "1e3", "0x1f", "1.5", "on", "y", "no", "true"] {
            assert_eq!(yaml_name(name), format!("\"{name}\""));
        }
        for name in ["fmp", "prod-1", "12-a", "1-2", "e5", "2024-01-01", "0xyz", "null", "cluster.local"] {
            assert_eq!(yaml_name(name), name);
        }
    }
}
