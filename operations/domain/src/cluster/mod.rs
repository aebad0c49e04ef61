//! Division of work among nodes: duties, leases and jobs.

pub mod crash_guard;
pub mod duty;
pub mod jobs;
pub mod redundancy;
pub mod runner_leases;
