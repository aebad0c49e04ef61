//! The fault lab: real clusters that are used and broken at the same time, and checkers that judge what happened.
//!
//! * A [`run`] lets [workloads](workload) use an [`installation`] while [nemeses](nemesis) break it. It records a
//!   [`history`], the [checkers](checker) find violations in it, and a [`report`] shows both.
//! * [`TestCluster`](test_cluster::TestCluster) is an installation in network namespaces, also for tests and benchmarks.

#![allow(clippy::expect_used)] // a harness that can't start should fail its test

pub mod checker;
pub mod history;
pub mod installation;
pub mod ledger;
pub mod link;
pub mod monitoring;
pub mod nemesis;
pub mod plan;
pub mod report;
pub mod results;
pub mod run;
pub mod stalls;
mod stats;
pub mod summary;
pub mod test_cluster;
pub mod tested_build;
pub mod workload;
