//! Limits on the memory and time of each unit of work, and of all work on a node.
//!
//! A unit of work is a request, an event, a workflow step or a pack. It runs inside a [`Budget`], which the code below
//! it finds through its thread. All budgets draw on the node's memory.
//!
//! | to | use |
//! |---|---|
//! | begin a unit of work, or refund what a part of it has freed | [`Budget`] |
//! | account for memory or time, and fail at once if there is none | [`charge`], [`charge_stored`], [`check_time`] |
//! | wait while other work uses the node's memory | [`wait`] |
//! | estimate what a value costs | [`json`] |

mod account;
mod cpu_clock;
pub mod json;
mod limits;
mod overdraft;
pub mod wait;
mod workers;

pub use account::{Budget, Mark, charge, charge_stored, check_time};
pub use limits::{LimitExceeded, Limits, limits, node_usage};
pub use workers::uninterruptible;
