//! Integration tests of this crate. They are one program, because linking takes longer than compiling.

#![allow(clippy::unwrap_used, clippy::expect_used, reason = "a test fails by panicking")]

mod cluster;
mod common;
mod coordinator;
mod crash;
mod crash_cluster;
mod disk_full;
mod ephemeral;
mod group;
mod linearizable;
mod tls;
