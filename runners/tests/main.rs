//! Integration tests of this crate. They are one program, because linking takes longer than compiling.

#![allow(clippy::unwrap_used, clippy::expect_used, reason = "a test fails by panicking")]

mod bounds;
mod cgroups_v2;
mod claims;
mod common;
mod costs;
mod direct_starts;
mod fleet_costs;
mod golden;
mod http;
mod late_results;
mod live_output;
mod old_kernels;
mod outside_system;
mod own_runner;
mod pool;
mod process;
mod python;
mod remote;
mod upgrades;
#[cfg(feature = "winrm")]
mod winrm;
