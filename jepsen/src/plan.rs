//! The exact faults of a round. A seed doesn't repeat them, because some hit whichever node leads at that moment.

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::Result;
use serde::{Deserialize, Serialize};

use crate::nemesis::Fault;

/// Name of the file beside a round's report.
pub const FILE: &str = "faults.json";

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Plan {
    /// The round's command, which describes its cluster and workloads.
    pub command: String,
    /// Names of the guarantees that the round violated.
    pub violated: BTreeSet<String>,
    pub strikes: Vec<Strike>,
}

/// Faults that happen at the same time.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Strike {
    pub faults: Vec<PlannedFault>,
    pub duration: Duration,
    /// Time from the recovery to the next strike.
    pub pause: Duration,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct PlannedFault {
    pub nemesis: String,
    pub fault: Fault,
    /// The chosen node had the timers duty when the fault was planned.
    pub had_timers: bool,
}

/// Leaves out halves, then quarters, and so on down to single steps, wherever the rest still `fails`.
pub async fn shorten<T: Clone>(mut steps: Vec<T>, mut fails: impl AsyncFnMut(&[T]) -> Result<bool>) -> Result<Vec<T>> {
    let mut size = steps.len();
    loop {
        size = size.min(steps.len()).div_ceil(2);
        let mut start = 0;
        while start < steps.len() {
            let rest = [&steps[..start], steps.get(start + size..).unwrap_or_default()].concat();
            if fails(&rest).await? {
                steps = rest;
            } else {
                start += size;
            }
        }
        if size <= 1 {
            return Ok(steps);
        }
    }
}
