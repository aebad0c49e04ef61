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

pub mod ansible;
mod api;
pub mod file_server;
mod node;
pub mod npm;
pub mod oversized;
mod prepared;
pub mod recorded;
pub mod repo;
pub mod rollout;
pub mod smtp;
pub mod table;
pub mod wheels;

pub use api::{Api, Reply};
pub use node::{Node, NodeOptions, binary};
pub use pypi::{programs, stackstorms_client};
pub use reference::folder as shared;
pub use test_support::{eventually_within as eventually, quick_or_full, seed};
