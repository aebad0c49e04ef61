//! Checkers: pure functions from a recorded history to the guarantees that it violates.
//!
//! An operation with an unknown outcome may have taken effect, or not, or only later. No checker takes it as absent.

pub mod alerts;
pub mod availability;
pub mod executions;
pub mod fleet;
pub mod host_locks;
pub mod incidents;
pub mod leases;
mod linearizability;
pub mod oversized;
pub mod packs;
pub mod policies;
pub mod registers;
pub mod restarts;
pub mod restores;
pub mod rollouts;
pub mod rules;
pub mod sensors;
pub mod storms;
pub mod survival;
pub mod timers;
pub mod undone;
pub mod workflows;

use serde::{Deserialize, Serialize};

use crate::history::{Micros, Operation, Sample};

/// A guarantee that didn't hold, with the events that show it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Violation {
    /// Name of the guarantee, such as `executions-complete`.
    pub guarantee: String,
    /// Name of the workload whose history shows it, or of the nemesis after which it appeared; empty if it is neither.
    pub found_in: String,
    pub summary: String,
    /// The shortest part of the history that shows the violation, one event per line.
    pub history: Vec<String>,
}

impl Violation {
    pub fn new(guarantee: &str, summary: impl Into<String>, history: Vec<String>) -> Self {
        Self { guarantee: guarantee.to_owned(), found_in: String::new(), summary: summary.into(), history }
    }
}

/// The history of one workload.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(tag = "workload", rename_all = "kebab-case")]
pub enum Record {
    Executions(executions::ExecutionsRecord),
    Rules(rules::RulesRecord),
    Storms(storms::StormsRecord),
    Timers(timers::TimersRecord),
    Policies(policies::PoliciesRecord),
    HostLocks(executions::RequestedExecutions),
    Workflows(workflows::WorkflowsRecord),
    Registers(registers::RegistersRecord),
    Sensors(sensors::SensorsRecord),
    Packs(packs::PacksRecord),
    Rollouts(rollouts::RolloutsRecord),
    Fleet(fleet::FleetRecord),
    Leases(leases::LeasesRecord),
    Oversized(oversized::OversizedRecord),
    Floods(executions::RequestedExecutions),
    Alerts(incidents::IncidentsRecord),
}

impl Record {
    pub const fn name(&self) -> &'static str {
        match self {
            Self::Executions(_) => "executions",
            Self::Rules(_) => "rules",
            Self::Storms(_) => "storms",
            Self::Timers(_) => "timers",
            Self::Policies(_) => "policies",
            Self::HostLocks(_) => "host-locks",
            Self::Workflows(_) => "workflows",
            Self::Registers(_) => "registers",
            Self::Sensors(_) => "sensors",
            Self::Packs(_) => "packs",
            Self::Rollouts(_) => "rollouts",
            Self::Fleet(_) => "fleet",
            Self::Leases(_) => "leases",
            Self::Oversized(_) => "oversized",
            Self::Floods(_) => "floods",
            Self::Alerts(_) => "alerts",
        }
    }

    pub fn check(&self) -> Vec<Violation> {
        let mut violations = match self {
            Self::Executions(record) => executions::check(record),
            Self::Rules(record) => rules::check(record),
            Self::Storms(record) => storms::check(record),
            Self::Timers(record) => timers::check(record),
            Self::Policies(record) => policies::check(record),
            Self::HostLocks(record) => host_locks::check(record),
            Self::Workflows(record) => workflows::check(record),
            Self::Registers(record) => registers::check(record),
            Self::Sensors(record) => sensors::check(record),
            Self::Packs(record) => packs::check(record),
            Self::Rollouts(record) => rollouts::check(record),
            Self::Fleet(record) => fleet::check(record),
            Self::Leases(record) => leases::check(record),
            Self::Oversized(record) => oversized::check(record),
            Self::Floods(record) => record.check(),
            Self::Alerts(record) => incidents::check(record),
        };
        if !self.has_results() {
            let summary = format!("the workload {} recorded nothing that could be checked", self.name());
            violations.push(Violation::new("workloads-have-results", summary, Vec::new()));
        }
        violations.iter_mut().for_each(|violation| self.name().clone_into(&mut violation.found_in));
        violations
    }

    /// Returns `true` if the workload got far enough for each of its guarantees to be violated.
    fn has_results(&self) -> bool {
        match self {
            Self::Executions(record) => !record.requested.executions.is_empty() && !record.requested.entries.is_empty(),
            Self::Rules(record) => !record.executions.is_empty() && !record.entries.is_empty(),
            Self::Storms(record) => !record.suppressed.is_empty() && !record.entries.is_empty(),
            Self::Timers(record) => record.timers.iter().any(|timer| !timer.ticks.is_empty()),
            Self::Policies(record) => policies::is_threshold_reached(record),
            Self::Workflows(record) => !record.tasks.is_empty() && !record.requested.entries.is_empty(),
            Self::Registers(record) => registers::has_results(record),
            Self::Sensors(record) => !record.entries.is_empty() && !record.events.is_empty(),
            Self::Packs(record) => !record.nodes.is_empty(),
            Self::Rollouts(record) => !record.tasks.is_empty() && record.deployments.version > Some(0),
            Self::Fleet(record) => fleet::has_results(record),
            Self::Leases(record) => leases::has_results(record),
            Self::Alerts(record) => record.is_mixed(),
            Self::HostLocks(record) | Self::Floods(record) => {
                !record.executions.is_empty() && !record.entries.is_empty()
            }
            Self::Oversized(record) => record.calls.iter().any(|call| call.outcome.ok().is_some()),
        }
    }

    /// Returns all calls of the workload's clients.
    pub fn samples(&self) -> Vec<Sample> {
        match self {
            Self::Executions(record) => {
                record.requested.samples().into_iter().chain(record.lists.iter().map(Operation::sample)).collect()
            }
            Self::Rules(record) => record.events.iter().map(Operation::sample).collect(),
            Self::Storms(record) => record.sent.iter().map(Operation::sample).collect(),
            Self::Alerts(record) => record.events.iter().map(Operation::sample).collect(),
            Self::Policies(record) => record.requested.samples(),
            Self::Workflows(record) => record.requested.samples(),
            Self::Rollouts(record) => record.requested.samples(),
            Self::Fleet(record) => record.requested.samples(),
            Self::Registers(record) => record.calls.iter().map(Operation::sample).collect(),
            Self::Oversized(record) => record.calls.iter().map(Operation::sample).collect(),
            Self::HostLocks(record) | Self::Floods(record) => record.samples(),
            Self::Timers(_) | Self::Sensors(_) | Self::Packs(_) | Self::Leases(_) => Vec::new(),
        }
    }

    /// Returns the times of everything that was checked: calls, ticks, events, installations and reports.
    pub fn operation_times(&self) -> Vec<Micros> {
        match self {
            Self::Timers(record) => record.timers.iter().flat_map(|timer| &timer.ticks).map(|tick| tick.at).collect(),
            Self::Sensors(record) => record.events.iter().map(|event| event.occurred).collect(),
            Self::Packs(record) => record.installs.iter().map(|install| install.started).collect(),
            Self::Leases(record) => record.reports.iter().map(|report| report.at).collect(),
            _ => self.samples().into_iter().map(|call| call.started).collect(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn empty_history_is_a_violation() {
        let empty = [
            Record::Executions(executions::ExecutionsRecord::default()),
            Record::Rules(rules::RulesRecord::default()),
            Record::Timers(timers::TimersRecord::default()),
            Record::Policies(policies::PoliciesRecord::default()),
            Record::Workflows(workflows::WorkflowsRecord::default()),
            Record::Registers(registers::RegistersRecord::default()),
            Record::Sensors(sensors::SensorsRecord::default()),
            Record::Packs(packs::PacksRecord::default()),
            Record::Rollouts(rollouts::RolloutsRecord::default()),
            Record::Fleet(fleet::FleetRecord::default()),
            Record::Leases(leases::LeasesRecord::default()),
            Record::Alerts(incidents::IncidentsRecord::default()),
        ];
        for record in empty {
            assert_eq!(record.check().len(), 1, "{}", record.name());
        }
    }
}
