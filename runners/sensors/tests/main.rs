//! The sensor container with real processes on a real store. These tests are skipped without a `python3`.

#![allow(clippy::unwrap_used, clippy::expect_used, reason = "a test fails by panicking")]

mod bed;
mod changes;
mod events;
mod examples;
mod leases;
mod many_sensors;
mod packs;
mod polls;
mod respawn;
mod writable_view;
