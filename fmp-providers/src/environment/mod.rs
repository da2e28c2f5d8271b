//! Creates machines.
//!
//! An environment creates, starts and deletes machines. It makes sure that an SSH server answers at the machine's
//! [`Endpoint`](crate::transport::Endpoint), and knows nothing about the programs that run on the machine later. All environments
//! pass the checks in [`conformance`].

pub mod conformance;
mod https;
pub mod hypervisor;
mod libvirt;
mod link;
pub mod local;
mod provider;
mod proxmox;
mod redfish;

pub use https::ReadReference;
pub use libvirt::Libvirt;
pub use link::LocalLink;
pub use local::Local;
pub use provider::MachineProvider;
pub use proxmox::Proxmox;
pub use redfish::Redfish;
