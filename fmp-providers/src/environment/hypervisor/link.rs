//! A transport to a machine whose host key is in its description.

use std::{
    io,
    sync::{Arc, Mutex},
};

use async_trait::async_trait;
use fmp_core::NodeName;

use super::{Guests, VirtualMachines, lock};
use crate::transport::{Input, Output, Stream, Traffic, Transport, TransportError};

/// A connection that accepts only the lasting host key of a finished machine. The machine need not exist yet.
#[derive(Debug)]
pub struct MachineLink {
    machines: Arc<VirtualMachines>,
    guests: Arc<dyn Guests>,
    node: NodeName,
    /// The connection, with the key that it accepts. A machine that is created again has another key.
    current: Mutex<Option<(String, Arc<dyn Transport>)>>,
}

impl MachineLink {
    /// Returns the connection to the machine of `node`. It is opened through `guests` when it is first used.
    pub fn new(machines: Arc<VirtualMachines>, guests: Arc<dyn Guests>, node: NodeName) -> Self {
        Self { machines, guests, node, current: Mutex::default() }
    }

    async fn connection(&self) -> Result<Arc<dyn Transport>, TransportError> {
        let unreachable = |why: String| TransportError::Unreachable {
            host: self.node.to_string(),
            port: 22,
            source: Arc::new(io::Error::other(why)),
        };
        let key = self.machines.lasting_key(&self.node).await.map_err(unreachable)?;
        let mut current = lock(&self.current);
        if let Some((_, connection)) = current.as_ref().filter(|(pinned, _)| *pinned == key) {
            return Ok(connection.clone());
        }
        let connection = self.guests.connect(&self.node, &key).map_err(|error| unreachable(error.to_string()))?;
        *current = Some((key, connection.clone()));
        Ok(connection)
    }
}

#[async_trait]
impl Transport for MachineLink {
    async fn run(&self, program: &str, args: &[&str], stdin: Input) -> Result<Output, TransportError> {
        self.connection().await?.run(program, args, stdin).await
    }

    async fn tunnel(&self, port: u16) -> Result<Box<dyn Stream>, TransportError> {
        self.connection().await?.tunnel(port).await
    }

    fn traffic(&self) -> Traffic {
        lock(&self.current).as_ref().map(|(_, connection)| connection.traffic()).unwrap_or_default()
    }
}
