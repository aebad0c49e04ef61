//! Integration tests of this crate. They are one program, because linking takes longer than compiling.

#![allow(clippy::unwrap_used, clippy::expect_used, reason = "a test fails by panicking")]

mod cluster;
mod common;
mod contract;
mod events;
mod faults;
mod jobs;
mod shutdown;
