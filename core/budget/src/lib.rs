//! Limits on the memory and time of each unit of work, and of all work on a node.
//!
//! A unit of work is a request, an event, a workflow step or a pack. It runs inside a [`Budget`], which the code below
//! it finds through its thread. Code that parses, renders, converts or copies users' data calls [`charge`] before it
//! allocates, inside [`transient`] if the memory is freed soon after. [`json`] estimates what values cost.
//!
//! All budgets draw on the node's memory. While that is used up, large work waits ([`hold`], [`compute`]), and small work
//! is unaffected.

mod account;
mod cpu_clock;
pub mod json;
mod limits;
mod overdraft;
mod waiting;
mod workers;

pub use account::{Budget, Mark, charge, check_time, mark, observe, occupy, remaining, transient, unit, within};
pub use limits::{LimitExceeded, Limits, configure, limits, node_usage};
pub use waiting::{compute, compute_blocking, hold, load, load_with_headroom, reserve};
pub use workers::uninterruptible;
