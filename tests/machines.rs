//! Tests Redfish and Proxmox. The servers run on loopback and give recorded answers.

#![expect(clippy::unwrap_used, reason = "an unexpected error makes a test fail")]

#[path = "proxmox/recorded.rs"]
mod pve;
#[path = "machines/redfish.rs"]
mod redfish;
#[path = "proxmox/scenarios.rs"]
mod scenarios;
#[path = "downloads/server.rs"]
mod server;
mod support;
