//! The harness of the end-to-end tests: real nodes as child processes, used over HTTP as by clients.
//!
//! * [`Node`] is a running `squall dev` with its own data directory; it can be killed and restarted.
//! * [`Api`] is a client of its API, with a token.
//! * [`recorded`] compares responses with recorded ones of StackStorm.
//! * [`repo`] creates packs in git repositories, and [`wheels`] creates Python packages for them.
//! * [`eventually`] waits for a condition with a timeout.
//!
//! The binaries are those that Cargo built beside the tests; `make test` builds them first.

#![allow(clippy::expect_used)] // a harness that can't start should fail its test

mod api;
pub mod file_server;
mod node;
pub mod npm;
pub mod oversized;
pub mod recorded;
pub mod repo;
mod wait;
pub mod wheels;

pub use api::{Api, Reply};
pub use node::{Node, NodeOptions, binary};
pub use pypi::{programs, stackstorms_client};
pub use reference::folder as shared;
pub use wait::eventually;

/// Returns the seed of this run's random choices, `SQUALL_TEST_SEED` or a new one, and prints it so that a failure can
/// be replayed.
pub fn seed() -> u64 {
    let seed = std::env::var("SQUALL_TEST_SEED").ok().and_then(|text| text.parse().ok()).unwrap_or_else(rand::random);
    println!("SQUALL_TEST_SEED={seed}");
    seed
}
