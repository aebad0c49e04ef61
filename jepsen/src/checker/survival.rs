//! Actions outlast what operators do and what happens to other nodes: a drain, `squall restart`, a backup, a stray
//! node, an alarm of the broker, and the loss of a majority.

use super::availability::{FAILOVER, is_disturbed};
use super::undone::clock_error;
use super::{Record, Violation};
use crate::history::Micros;
use crate::nemesis::{Fault, FaultRecord, node_name};
use crate::run::RunRecord;

/// Time in which an execution that does next to nothing succeeds.
const MAX_RUN_TIME: Micros = 2_000_000;

/// Returns the violations. They mean something only if the machine had time for the cluster: otherwise sessions end.
pub fn check(run: &RunRecord) -> Vec<Violation> {
    let mut violations = Vec::new();
    for (number, fault) in run.faults.iter().enumerate().filter(|(_, fault)| fault.is_alone) {
        // The time in which no other fault can be the cause.
        let from = run.faults[..number].last().map_or(run.began, |last| last.recovered.unwrap_or(run.ended));
        let until = run.faults.get(number + 1).map_or(run.ended, |next| next.began);
        if is_disturbed(&run.stalls, from, until) || clock_error(&run.faults, from) > 0 {
            continue;
        }
        let abandoned = run.abandoned.iter().filter(|execution| execution.started > from && execution.ended < until);
        for execution in abandoned.filter(|execution| spares(&fault.fault, &execution.node)) {
            let summary = format!("execution {} was abandoned after {}", execution.id, fault.fault);
            let event = format!("{} to {}: it ran on {}", execution.started, execution.ended, execution.node);
            violations.push(violation(fault, "actions-survive", summary, event));
        }
        violations.extend(idle_survivors(fault, &run.records));
    }
    violations
}

/// Returns `true` if the actions on this node must outlast the fault.
fn spares(fault: &Fault, node: &str) -> bool {
    match fault {
        Fault::Drain { .. } | Fault::StrayNode | Fault::Alarm { .. } => true,
        Fault::RequestRestart { .. } | Fault::Backup { .. } => true,
        Fault::LoseMajority { nodes } => nodes.iter().all(|killed| node_name(*killed) != node),
        _ => false,
    }
}

/// Checks that some of the executions that were accepted without a majority also succeeded without one.
fn idle_survivors(fault: &FaultRecord, records: &[Record]) -> Option<Violation> {
    let Fault::LoseMajority { .. } = fault.fault else { return None };
    let requested = records.iter().find_map(|record| match record {
        Record::Executions(record) => Some(&record.requested),
        _ => None,
    })?;
    let time = fault.effective + FAILOVER..fault.healed - MAX_RUN_TIME;
    let requests = requested.requests.iter().filter(|request| time.contains(&request.ended));
    let accepted: Vec<_> = requests.filter_map(|request| requested.executions.get(request.outcome.ok()?)).collect();
    let mut steps = accepted.iter().flat_map(|execution| &execution.log);
    if accepted.is_empty() || steps.any(|(at, status)| status == "succeeded" && *at < fault.healed) {
        return None;
    }
    let summary = format!("none of {} executions succeeded during {}", accepted.len(), fault.fault);
    Some(violation(fault, "actions-need-no-majority", summary, format!("{} healed", fault.healed)))
}

fn violation(fault: &FaultRecord, guarantee: &str, summary: String, event: String) -> Violation {
    let history = vec![format!("{} begin of {}", fault.began, fault.fault), event];
    Violation { found_in: fault.nemesis.clone(), ..Violation::new(guarantee, summary, history) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::checker::executions::{ExecutionsRecord, FinalExecution};
    use crate::checker::undone::AbandonedExecution;
    use crate::history::{Operation, Outcome};

    const SECOND: Micros = 1_000_000;

    /// Returns a run with a kill that is over at second 5, and the fault from second 10 to 20.
    fn run(fault: Fault) -> RunRecord {
        let kill = FaultRecord::alone(Fault::Kill { node: 0 }, SECOND, 5 * SECOND);
        let faults = vec![kill, FaultRecord::alone(fault, 10 * SECOND, 20 * SECOND)];
        RunRecord { ended: 30 * SECOND, faults, ..RunRecord::default() }
    }

    fn guarantees(run: &RunRecord) -> Vec<String> {
        check(run).into_iter().map(|violation| violation.guarantee).collect()
    }

    #[test]
    fn only_killed_nodes_may_lose_actions() {
        let lost = |fault, node: &str, started| {
            let (id, node) = ("1".to_owned(), node.to_owned());
            let abandoned = vec![AbandonedExecution { id, node, started: started * SECOND, ended: 12 * SECOND }];
            guarantees(&RunRecord { abandoned, ..run(fault) })
        };
        assert_eq!(lost(Fault::Drain { node: 0 }, "n1", 8), ["actions-survive"]);
        assert_eq!(lost(Fault::RequestRestart { nodes: vec![0] }, "n1", 8), ["actions-survive"]);
        assert!(lost(Fault::Drain { node: 0 }, "n1", 0).is_empty());
        assert_eq!(lost(Fault::LoseMajority { nodes: vec![1, 2] }, "n1", 8), ["actions-survive"]);
        assert!(lost(Fault::LoseMajority { nodes: vec![1, 2] }, "n2", 8).is_empty());
    }

    #[test]
    fn survivor_that_waits_for_the_majority_is_found() {
        let succeeding_at = |second: Micros| {
            let mut record = ExecutionsRecord::default();
            let (at, outcome) = (14 * SECOND, Outcome::Ok("1".to_owned()));
            record.requested.requests.push(Operation {
                client: 0,
                call: String::new(),
                started: at,
                ended: at,
                outcome,
            });
            let log = vec![(second * SECOND, "succeeded".to_owned())];
            let execution = FinalExecution { log, ..FinalExecution::from_api(&serde_json::Value::Null) };
            record.requested.executions.insert("1".to_owned(), execution);
            let records = vec![Record::Executions(record)];
            guarantees(&RunRecord { records, ..run(Fault::LoseMajority { nodes: vec![1, 2] }) })
        };
        assert!(succeeding_at(15).is_empty());
        assert_eq!(succeeding_at(21), ["actions-need-no-majority"]);
    }
}
