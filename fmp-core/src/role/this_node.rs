//! The node for which resources are computed.

use crate::{NodeName, net::Cidr, spec::Node};

/// The node for which a recipe's resources are created.
#[derive(Debug, Clone, Copy)]
pub(super) struct ThisNode<'a> {
    pub(super) name: &'a NodeName,
    pub(super) node: &'a Node,
    /// The node's part of the pod range.
    pub(super) pods: Option<Cidr>,
}
