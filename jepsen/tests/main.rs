//! Integration tests of this crate. They are one program, because linking takes longer than compiling.

#![allow(clippy::unwrap_used, clippy::expect_used, reason = "a test fails by panicking")]

mod alerts;
mod arguments;
mod cluster;
mod cluster_durable;
mod cluster_members;
mod cluster_packs;
mod cluster_pools;
mod cluster_rbac;
mod cluster_remote;
mod cluster_sensors;
mod cluster_servers;
mod cold_start;
mod faults;
mod fleet_checker;
mod incidents_checker;
mod operators;
mod plans;
mod restores_checker;
mod rollouts_checker;
mod storms_checker;
mod stream_reader;
