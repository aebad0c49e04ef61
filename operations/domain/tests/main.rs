//! Integration tests of this crate. They are one program, because linking takes longer than compiling.

#![allow(clippy::unwrap_used, clippy::expect_used, reason = "a test fails by panicking")]

mod callbacks;
mod catalog;
mod common;
mod crash_guard;
mod executions;
mod flow_control;
mod hosts;
mod jobs;
mod leases;
mod redundancy;
mod resources;
mod results;
mod retries;
mod running_claims;
mod secrets;
mod short_secrets;
mod waits;
