//! Work that a run has left undone: executions that were abandoned, and kinds of work that stood still.
//!
//! An execution that failed was done, and has told its result. Work that is lost or never completes violates other
//! guarantees, with or without an alert.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::Record;
use crate::history::Micros;
use crate::ledger::{self, Entry};
use crate::nemesis::{Fault, FaultRecord};
use crate::run::RunRecord;

/// Shortest time without progress that counts. Every workload has work due more often.
pub const MIN_STANDSTILL: Micros = 10_000_000;
/// More than a node's clock is ever wrong by.
const MAX_CLOCK_ERROR: Micros = 35_000_000;

/// An execution that ended as `abandoned`. The times are those of the nodes' clocks.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AbandonedExecution {
    pub id: String,
    /// Name of the node that ran it.
    pub node: String,
    pub started: Micros,
    pub ended: Micros,
}

/// A time in which a kind of work made no progress on any node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Standstill {
    pub work: String,
    pub from: Micros,
    pub until: Micros,
}

/// Returns by how much a time that a node has recorded may be wrong.
pub fn clock_error(faults: &[FaultRecord], at: Micros) -> Micros {
    let mut clocks = faults.iter().filter(|fault| matches!(fault.fault, Fault::Clock { .. }));
    let is_near = clocks.any(|fault| (fault.began - MAX_CLOCK_ERROR..=fault.healed + MAX_CLOCK_ERROR).contains(&at));
    if is_near { MAX_CLOCK_ERROR } else { 0 }
}

/// Returns the standstills of each workload's actions, of each sensor and of the timers.
pub fn standstills(run: &RunRecord, ledger_origin: Micros) -> Vec<Standstill> {
    let time = |entry: &Entry| ledger::time_of_day(ledger_origin, entry.at);
    let mut found = Vec::new();
    for record in &run.records {
        let of_actions = |entries: &[Entry]| {
            gaps(&format!("the workload {}", record.name()), entries.iter().map(time).collect(), run.ended)
        };
        match record {
            Record::Executions(record) => found.extend(of_actions(&record.requested.entries)),
            Record::Policies(record) => found.extend(of_actions(&record.requested.entries)),
            Record::Workflows(record) => found.extend(of_actions(&record.requested.entries)),
            Record::Rules(record) => found.extend(of_actions(&record.entries)),
            Record::Sensors(record) => {
                let mut sensors: BTreeMap<&str, Vec<Micros>> = BTreeMap::new();
                record.entries.iter().for_each(|entry| sensors.entry(&entry.event).or_default().push(time(entry)));
                for (name, times) in sensors {
                    found.extend(gaps(&format!("the sensor {name}"), times, run.ended));
                }
            }
            Record::Timers(record) => {
                let ticks = record.timers.iter().flat_map(|timer| &timer.ticks);
                let times = ticks.flat_map(|tick| tick.executions.iter().copied()).collect();
                // These times are the nodes' own, and a clock that jumps leaves a gap in them.
                let is_real = |gap: &Standstill| clock_error(&run.faults, gap.from) == 0;
                found.extend(gaps("the timers", times, run.ended).into_iter().filter(is_real));
            }
            Record::Floods(record) => found.extend(of_actions(&record.entries)),
            Record::Storms(_)
            | Record::HostLocks(_)
            | Record::Registers(_)
            | Record::Packs(_)
            | Record::Rollouts(_)
            | Record::Fleet(_)
            | Record::Leases(_)
            | Record::Alerts(_)
            | Record::Oversized(_) => {}
        }
    }
    found
}

/// Returns the long gaps between times of progress, up to the time at which the clients stopped.
fn gaps(work: &str, mut times: Vec<Micros>, end: Micros) -> Vec<Standstill> {
    times.retain(|at| *at < end);
    times.push(end);
    times.sort_unstable();
    let long = times.windows(2).filter(|pair| pair[1] - pair[0] >= MIN_STANDSTILL);
    long.map(|pair| Standstill { work: work.to_owned(), from: pair[0], until: pair[1] }).collect()
}
