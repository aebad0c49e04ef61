//! Scripts that outlive their node. The host keeps a script's state, and any node can follow it.
//!
//! `launch.sh` prepares a private directory and reports it. The node stores that in the attempt's
//! [record](super::record), in a write that its claim fences, and only then says "go". A node that finds no record can
//! therefore start the script. One that finds a record runs `attach.sh`, which either prevents the start for good or
//! follows the script. So it starts exactly once. A dropped connection is the same case, on the same node.
//!
//! `host` takes one host through these stages, with `launch`, `follow` and `settle`. `program` builds what the host's
//! shell reads, `channel` and `messages` carry its answers, and `output` collects them. [`cleanup`] removes the
//! directory once the result is stored. [`dispatch`] falls back to a plain command on a host that can't keep the state.

mod channel;
pub mod cleanup;
mod contact;
pub mod dispatch;
mod follow;
mod host;
mod launch;
mod messages;
mod output;
mod program;
mod settle;
pub mod started;
