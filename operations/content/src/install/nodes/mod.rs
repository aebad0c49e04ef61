//! Deployment of the desired revisions on every node, and the nodes' reports.

pub mod node_status;
pub mod sync;
