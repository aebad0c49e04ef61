//! Tasks with which a node looks after itself, and tells people when it needs them.

pub mod after_upgrade;
pub mod certificates;
pub mod disk;
pub mod heartbeat;
pub mod reserve;
pub mod warnings;
