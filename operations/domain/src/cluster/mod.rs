//! Division of work among nodes: duties, leases, jobs and pools.

pub mod crash_guard;
pub mod duty;
pub mod jobs;
pub mod pools;
pub mod runner_leases;
