//! The model of an FMP cluster: its specification, the resources it should have, and observations of its hosts.
//!
//! This crate is pure: it uses no I/O, clock, randomness, environment variables or async code.

/// Implements `Serialize` and `Deserialize` for a type: the type is written as text by `Display` and read by `FromStr`.
macro_rules! serde_as_text {
    ($type:ty) => {
        impl serde::Serialize for $type {
            fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                serializer.collect_str(self)
            }
        }

        impl<'de> serde::Deserialize<'de> for $type {
            fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                let text = <std::borrow::Cow<'de, str> as serde::Deserialize>::deserialize(deserializer)?;
                text.parse().map_err(serde::de::Error::custom)
            }
        }
    };
}

pub mod applied;
pub mod backup;
pub mod bundle;
pub mod check;
pub mod credentials;
pub mod digest;
pub mod disk;
pub mod etcd;
pub mod finding;
pub mod graph;
pub mod host_program;
pub mod manifest;
pub mod net;
pub mod network_policies;
pub mod node;
pub mod observed;
pub mod os;
pub mod paths;
pub mod platform;
pub mod pod_room;
mod ports;
pub mod profile;
#[doc(hidden)]
pub mod quantity;
pub mod renewal;
pub mod resource;
pub mod role;
pub mod secret;
mod shortened;
#[doc(hidden)]
pub mod sources;
pub mod spec;
pub mod text;
pub mod tree;
pub mod updates;
pub mod upgrade;
mod version;

pub use digest::Digest;
pub use finding::{Finding, Severity};
/// The former name of the module [`node`].
pub use node as id;
pub use node::NodeName;
pub use secret::Secret;
pub use version::KubeVersion;
