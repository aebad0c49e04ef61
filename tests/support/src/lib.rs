//! Code that the tests of several crates share. A crate's own fixture adds only the part that it tests.
//!
//! | to | use |
//! |---|---|
//! | wait for a condition | [`eventually`], [`eventually_within`], [`until`]; [`Deadline`] in a loop of your own |
//! | choose a size or a seed | [`quick_or_full`], [`seed`] |
//! | build actions, policies and other resources | [`resources`] |
//! | get services on a real store, or make the store fail | the crate `test-services` |
//! | get a database for workflows | `workflows` (feature `workflows`) |
//! | replay recorded expressions | `expressions` (feature `expressions`) |
//! | start an SSH server | [`sshd`] |

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

#[cfg(feature = "expressions")]
pub mod expressions;
pub mod fake_boot;
mod host;
pub mod resources;
mod run;
pub mod sshd;
mod wait;
#[cfg(feature = "workflows")]
pub mod workflows;

pub use host::{is_alive, write};
pub use resources::object;
pub use run::{quick_or_full, seed};
pub use wait::{Deadline, TEST_TIMEOUT, eventually, eventually_within, until};
