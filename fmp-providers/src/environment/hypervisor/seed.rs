//! The seed: a CD from which cloud-init reads the name, network, login and temporary host key of a new machine.
//!
//! The files are those of the data source [NoCloud](https://cloudinit.readthedocs.io/en/latest/reference/datasources/nocloud.html).
//! They are written as JSON, which is valid YAML and keeps every value a text.

use fmp_core::{Digest, NodeName, Secret, resource::MachineRequest};
use russh::keys::{
    Algorithm, PrivateKey,
    key::safe_rng,
    ssh_key::{self, LineEnding},
};
use serde_json::{Value, json};

use super::iso;

/// Deletes the login keys of the user in `$0`. cloud-init only adds keys, so those of an earlier, wrong seed would stay valid.
const FORGET_LOGIN_KEYS: &str = r#"rm -f "$(getent passwd "$0" | cut -d: -f6)/.ssh/authorized_keys""#;

/// A seed with a new temporary host key.
pub(super) struct Seed {
    /// The image of the CD, which contains the private key.
    pub(super) iso: Secret,
    /// The public key.
    pub(super) host_key: String,
}

impl Seed {
    pub(super) fn new(node: &NodeName, request: &MachineRequest, mac: &str) -> Result<Self, ssh_key::Error> {
        let key = PrivateKey::random(&mut safe_rng(), Algorithm::Ed25519)?;
        let host_key = key.public_key().to_openssh()?;
        let mut user_data = login(request);
        user_data["ssh_keys"] =
            json!({ "ed25519_private": *key.to_openssh(LineEnding::LF)?, "ed25519_public": host_key });
        let user_data = Secret::new(format!("#cloud-config\n{user_data}\n"));
        // With another id, cloud-init applies a second seed as if it were the first.
        let id = format!("fmp-{}", Digest::of(&host_key).short());
        let meta_data = json!({ "instance-id": id, "local-hostname": node.as_str() }).to_string();
        let network = network(request, mac).to_string();
        let files = [
            ("meta-data", meta_data.as_bytes()),
            ("network-config", network.as_bytes()),
            ("user-data", user_data.expose()),
        ];
        Ok(Self { iso: iso::image("CIDATA", &files), host_key })
    }
}

/// Returns a digest of all that decides whether FMP can log in after the first boot.
pub(super) fn settings(request: &MachineRequest) -> String {
    Digest::of(json!([login(request), network(request, ""), request.bridge, request.vlan]).to_string()).short()
}

fn login(request: &MachineRequest) -> Value {
    let MachineRequest { user, login_keys, .. } = request;
    let mut config = json!({
        "bootcmd": [["cloud-init-per", "instance", "fmp-login-keys", "sh", "-c", FORGET_LOGIN_KEYS, user]],
        "disable_root": user != "root",
        "manage_etc_hosts": "localhost",
        "ssh_deletekeys": true,
        "ssh_pwauth": false,
        // Without this list, the image's default user would be created.
        "users": [],
    });
    if user == "root" {
        config["ssh_authorized_keys"] = json!(login_keys);
    } else {
        config["users"] = json!([{
            "name": user,
            // `useradd` fails if the image has a group with the user's name.
            "no_user_group": true,
            "shell": "/bin/bash",
            "ssh_authorized_keys": login_keys,
            "sudo": "ALL=(ALL) NOPASSWD:ALL",
        }]);
    }
    config
}

/// Returns the network in version 1 of cloud-init's format, which has one way to write a gateway for all releases.
fn network(request: &MachineRequest, mac: &str) -> Value {
    let subnet = json!({
        "type": "static",
        "address": format!("{}/{}", request.address, request.prefix),
        "gateway": request.gateway,
        "dns_nameservers": request.dns,
    });
    json!({ "version": 1, "config": [{ "type": "physical", "name": "eth0", "mac_address": mac, "subnets": [subnet] }] })
}

/// Returns the content of `user-data` in a seed.
#[cfg(test)]
pub(super) fn user_data(iso: &Secret) -> Option<Value> {
    serde_json::from_slice(iso::read(iso.expose(), "user-data")?.strip_prefix(b"#cloud-config\n")?).ok()
}
