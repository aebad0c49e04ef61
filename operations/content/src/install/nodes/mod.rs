//! What every node does to follow the desired revisions, and its reports.

pub mod node_status;
pub mod sync;
