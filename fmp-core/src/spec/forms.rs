//! The types of values that several keys of `cluster.toml` share, and the patterns of texts.
//!
//! The patterns are for editors. They match every correct text, but also some wrong ones. The module `values` does the
//! exact check.

use super::key::{Form, Type};

const fn text(name: &'static str, pattern: &'static str) -> Type {
    Type::Text(Form { name, pattern })
}

const fn list(of: &'static Type, least: usize, most: Option<usize>) -> Type {
    Type::List { of, least, most }
}

pub(super) const TEXT: Type = text("text", "[^ ]");
pub(super) const PATH: Type = text("path", "[^ ]");
pub(super) const NAME: Type = text("DNS label", "^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$");
pub(super) const DOMAIN: Type = text("DNS name", r"^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$");
pub(super) const HOST: Type = text("host name or IPv4 address", "^[A-Za-z0-9.-]+$");
pub(super) const REGISTRY: Type = text("host name or IPv4 address, with or without a port", "^[a-z0-9.-]+(:[0-9]+)?$");
pub(super) const SERVER: Type = text("host name or IPv4 address, and port", "^[a-z0-9.-]+:[0-9]+$");
pub(super) const ADDRESS: Type = text("IPv4 address", r"^[0-9]+(\.[0-9]+){3}$");
pub(super) const RANGE: Type = text("IPv4 range", r"^[0-9]+(\.[0-9]+){3}/[0-9]+$");
pub(super) const ADDRESSES: Type = text("IPv4 address or range of addresses", r"^[0-9]+(\.[0-9]+){3}([/-][0-9.]+)?$");
pub(super) const VERSION: Type = text("version", r"^v?1\.[0-9]+\.[0-9]+$");
pub(super) const USER: Type = text("user name", r"^[A-Za-z0-9._@\\][A-Za-z0-9._@\\-]*$");
pub(super) const JUMP: Type = text("jump host", r"^[A-Za-z0-9._@\\:, -]+$");
pub(super) const HOST_KEY: Type = text("SSH host key", "^(ssh-|ecdsa-sha2-)[^ ]* [A-Za-z0-9+/=]+$");
pub(super) const SECRET: Type = text("`file:PATH` or `env:NAME`", "^(file|env):.");
pub(super) const IDENTITY: Type = text("`file:PATH` or `env:NAME`", "^(file|env):.");
pub(super) const FILE: Type = text("`file:PATH`", "^file:.");
pub(super) const SHA256: Type = text("SHA-256 digest", "[0-9A-Fa-f:]{64}");
pub(super) const GATEWAY: Type = text("IPv4 address with a prefix length", r"^[0-9]+(\.[0-9]+){3}/[0-9]+$");
pub(super) const HYPERVISOR: Type = text("hypervisor", "^[^ ,]+$");
pub(super) const HYPERVISOR_NAME: Type = text("name", "^[A-Za-z0-9][A-Za-z0-9._-]*$");
pub(super) const HTTPS_URL: Type = text("HTTPS URL", "^https://[^@?# ]+$");
pub(super) const STORAGE_URL: Type = text("URL without a path", "^https?://[a-z0-9.-]+(:[0-9]+)?/?$");
pub(super) const BUCKET: Type = text("name of a bucket", "^[a-z0-9][a-z0-9.-]{1,61}[a-z0-9]$");
pub(super) const STORAGE_PREFIX: Type = text("beginning of names", "^[A-Za-z0-9_.-][A-Za-z0-9_./-]*$");
pub(super) const REGION: Type = text("name of a region", "^[A-Za-z0-9_-]+$");
pub(super) const CERTIFICATES: Type = text("certificates as PEM", "-----BEGIN CERTIFICATE-----");
pub(super) const INSTALLATION: Type = text("identifier", "^[A-Za-z0-9._-]{1,128}$");
pub(super) const PROXY: Type = text("URL of an HTTP proxy", "^http://[A-Za-z0-9.-]+:[0-9]+/?$");
const PROXY_EXCEPTION: Type = text("host, domain or IPv4 range", r"^[a-z0-9.-]+(/[0-9]+)?$");
const RECIPIENT: Type = text("public key of age or SSH", "^(age1[a-z0-9]+|ssh-(ed25519|rsa) .+)$");
pub(super) const VOLUME_NAME: Type = text("LVM name", "^[a-z][a-z0-9-]{0,31}$");
pub(super) const DIRECTORY: Type = text("absolute path", "^/[A-Za-z0-9._/-]+$");
pub(super) const MOUNT_WORD: Type = text("argument for `mount`", r"^[A-Za-z0-9_.,:/=@\[\]-]+$");
pub(super) const DISK: Type = text("path under `/dev/disk/by-id`", "^/dev/disk/by-id/[^/]+$");
pub(super) const LABEL: Type = text("label value", "^([A-Za-z0-9]([A-Za-z0-9._-]{0,61}[A-Za-z0-9])?)?$");

const TAINT: Type = text("taint", "^[A-Za-z0-9./_-]+(=[A-Za-z0-9._-]*)?:(NoSchedule|PreferNoSchedule|NoExecute)$");

pub(super) const PORT: Type = Type::Number { least: 1, most: 65_535 };
pub(super) const ROUTER_ID: Type = Type::Number { least: 1, most: 255 };

pub(super) const DIRECTORIES: Type = list(&DIRECTORY, 1, None);
pub(super) const PROXY_EXCEPTIONS: Type = list(&PROXY_EXCEPTION, 0, None);
pub(super) const RECIPIENTS: Type = list(&RECIPIENT, 1, None);
pub(super) const DISKS: Type = list(&DISK, 1, None);
pub(super) const HYPERVISORS: Type = list(&HYPERVISOR, 1, None);
pub(super) const HTTPS_URLS: Type = list(&HTTPS_URL, 1, None);
pub(super) const TEXTS: Type = list(&TEXT, 0, None);
pub(super) const TAINTS: Type = list(&TAINT, 0, None);

pub(super) const RUNTIME: Type = text(
    "absolute path, or type of a runtime in containerd",
    r"^(/[A-Za-z0-9._/-]+|io\.containerd\.[a-z0-9-]+\.v[0-9]+)$",
);

/// A list of at most `most` TCP ports.
pub(super) const fn ports(most: usize) -> Type {
    list(&PORT, 0, Some(most))
}

/// A list of at most `most` IPv4 addresses.
pub(super) const fn addresses(most: usize) -> Type {
    list(&ADDRESS, 0, Some(most))
}

/// A list of IPv4 addresses and ranges of addresses.
pub(super) const RANGES: Type = list(&ADDRESSES, 0, None);
