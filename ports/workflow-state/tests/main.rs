//! Integration tests of this crate. They are one program, because linking takes longer than compiling.

#![allow(clippy::unwrap_used, clippy::expect_used, reason = "a test fails by panicking")]

mod contract;
mod crash_points;
mod postgres_contract;
mod postgres_failover;
mod postgres_faults;
mod sqlite_contract;
mod sqlite_faults;
