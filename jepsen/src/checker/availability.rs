//! Times that Squall promises: clients behind the load balancer are served during a single fault, timers continue after the
//! loss of a node, and all nodes recover from every fault.

use super::{Record, Violation};
use crate::history::{Micros, Sample};
use crate::nemesis::{Fault, FaultRecord};
use crate::stalls::Stall;

/// Time after a fault in which calls may fail, also after the machine stood still. In a planned restart, none may.
pub const FAILOVER: Micros = 2_000_000;
/// Time in which all nodes must be ready again after a fault was healed.
const MAX_RECOVERY_TIME: Micros = 30_000_000;
/// Time from a power failure of all hosts until those that return have run a webhook's workflow.
const MAX_COLD_START_TIME: Micros = 120_000_000;
/// Greatest lateness of the first due tick after a node was lost.
const MAX_LATENESS: Micros = 2_000_000;
/// Time in which a lost node's duties and sensors must be given to other nodes, with the half second that it may take to
/// observe that.
const MAX_TAKEOVER_TIME: Micros = 3_500_000;
/// Time for which a permit may be free while an execution waits for it: a second, and another one until its action has
/// started. It counts from some seconds after a recovery on.
const MAX_FREE_PERMIT_TIME: Micros = 2_000_000;
const SETTLING_TIME: Micros = 3_000_000;
/// Number of failed calls that a violation shows.
const SHOWN_CALLS: usize = 5;

/// Returns the violations. With `ignore_times`, only the loss of a node is one.
pub fn check(faults: &[FaultRecord], records: &[Record], stalls: &[Stall], ignore_times: bool) -> Vec<Violation> {
    let samples: Vec<Sample> = records.iter().flat_map(Record::samples).collect();
    let mut violations = Vec::new();
    for (number, fault) in faults.iter().enumerate() {
        let recovery_time = fault.recovered.map(|at| at - fault.healed);
        if recovery_time.is_none_or(|time| time > MAX_RECOVERY_TIME && !ignore_times) {
            let summary = format!("not all nodes were ready again in time after {}", fault.fault);
            violations.push(violation(fault, "nodes-recover", summary, vec![line(fault)]));
        }
        let next = faults.get(number + 1).map(|next| next.began);
        if !ignore_times {
            violations.extend(free_permit(fault, next, records, stalls));
            violations.extend(slow_cold_start(fault));
        }
        if fault.is_tolerated() && !ignore_times {
            violations.extend(failed_calls(fault, next, &samples, stalls));
            violations.extend(late_tick(fault, &faults[..number], records, stalls));
            violations.extend(late_takeover(fault, records, stalls));
        }
    }
    violations
}

fn violation(fault: &FaultRecord, guarantee: &str, summary: String, history: Vec<String>) -> Violation {
    Violation { found_in: fault.nemesis.clone(), ..Violation::new(guarantee, summary, history) }
}

fn line(fault: &FaultRecord) -> String {
    format!("{} begin of {}", fault.began, fault.fault)
}

/// A cold start is effective once its workflow has succeeded.
fn slow_cold_start(fault: &FaultRecord) -> Option<Violation> {
    let time = fault.effective - fault.began;
    (matches!(fault.fault, Fault::ColdStart { .. }) && time > MAX_COLD_START_TIME).then(|| {
        let summary = format!("the first workflow succeeded {} s into {}", time / 1_000_000, fault.fault);
        violation(fault, "cold-starts-are-prompt", summary, vec![line(fault)])
    })
}

/// Looks for calls that failed after the failover and before the next fault.
fn failed_calls(fault: &FaultRecord, next: Option<Micros>, samples: &[Sample], stalls: &[Stall]) -> Option<Violation> {
    let served_from = fault.effective + if fault.fault.is_planned() { 0 } else { FAILOVER };
    let is_due = |call: &&Sample| {
        call.started > served_from
            && next.is_none_or(|next| call.ended < next)
            && !is_disturbed(stalls, call.started - FAILOVER, call.ended)
    };
    let errors = samples.iter().filter(is_due).filter_map(|call| Some((call.started, call.error.as_ref()?)));
    let errors: Vec<(Micros, &String)> = errors.collect();
    if errors.is_empty() {
        return None;
    }
    let shown = errors.iter().take(SHOWN_CALLS).map(|(at, error)| format!("{at} call fails: {error}"));
    let summary = format!("{} calls failed although clients must be served after {}", errors.len(), fault.fault);
    let history = std::iter::once(line(fault)).chain(shown).collect();
    Some(violation(fault, "clients-are-served", summary, history))
}

/// Returns `true` if the machine stood still at some time in between.
pub(super) fn is_disturbed(stalls: &[Stall], from: Micros, until: Micros) -> bool {
    stalls.iter().any(|stall| stall.from <= until && stall.until >= from)
}

fn late_tick(fault: &FaultRecord, earlier: &[FaultRecord], records: &[Record], stalls: &[Stall]) -> Option<Violation> {
    let late = lateness_after_loss(fault, earlier, records).filter(|late| *late > MAX_LATENESS)?;
    if is_disturbed(stalls, fault.began, fault.healed + late) {
        return None;
    }
    let history = vec![line(fault), format!("the next tick was {late} µs late")];
    Some(violation(fault, "ticks-are-prompt", format!("a tick was late after {}", fault.fault), history))
}

/// Looks for a lease that stayed with a lost node, if that was lost for long enough.
fn late_takeover(fault: &FaultRecord, records: &[Record], stalls: &[Stall]) -> Option<Violation> {
    let node = match &fault.fault {
        Fault::Kill { node } => *node,
        Fault::Pause { nodes } | Fault::PowerOff { nodes } => *nodes.first()?,
        _ => return None,
    };
    let end = fault.effective + MAX_TAKEOVER_TIME;
    if fault.healed < end || is_disturbed(stalls, fault.began - FAILOVER, end) {
        return None;
    }
    let leases = records.iter().find_map(|record| match record {
        Record::Leases(leases) => Some(leases),
        _ => None,
    })?;
    let takeovers = leases.takeovers(node, fault.effective);
    let late = takeovers.into_iter().find(|(_, time)| time.is_none_or(|time| time > MAX_TAKEOVER_TIME));
    let (name, time) = late?;
    let taken = time.map_or_else(|| "never".to_owned(), |time| format!("after {time} µs"));
    let history = vec![line(fault), format!("{name} was given to a node again {taken}")];
    Some(violation(fault, "leases-move", format!("{name} stayed with a lost node"), history))
}

/// Looks for a permit that stayed free after the recovery and before the next fault, while an execution waited for it.
fn free_permit(fault: &FaultRecord, next: Option<Micros>, records: &[Record], stalls: &[Stall]) -> Option<Violation> {
    let from = fault.recovered? + SETTLING_TIME;
    let until = next.unwrap_or(Micros::MAX);
    if is_disturbed(stalls, from, until) {
        return None;
    }
    let time = records.iter().find_map(|record| match record {
        Record::Policies(policies) => Some(policies.longest_free_permit(from, until)),
        _ => None,
    })?;
    let history =
        vec![line(fault), format!("{from} all nodes have recovered, and then a permit was free for {time} µs")];
    let summary = format!("an execution waited for a free permit after {}", fault.fault);
    (time > MAX_FREE_PERMIT_TIME).then(|| violation(fault, "permits-are-used", summary, history))
}

/// Returns how late the first due tick was, if the fault was the loss of one node.
pub fn lateness_after_loss(fault: &FaultRecord, earlier: &[FaultRecord], records: &[Record]) -> Option<Micros> {
    if !fault.is_tolerated() || !matches!(fault.fault, Fault::Kill { .. } | Fault::PowerOff { .. }) {
        return None;
    }
    // A clock that jumped past this time has fired the tick early, and recorded its own time for the execution.
    let has_jumped_past = |other: &FaultRecord| match other.fault {
        Fault::Clock { offset_seconds, .. } => other.began + offset_seconds * 1_000_000 > fault.effective,
        _ => false,
    };
    if earlier.iter().any(has_jumped_past) {
        return None;
    }
    records.iter().find_map(|record| match record {
        Record::Timers(timers) => timers.lateness_after(fault.effective),
        _ => None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::checker::executions::ExecutionsRecord;
    use crate::checker::leases::{Lease, LeasesRecord, StateReport};
    use crate::checker::timers::{Tick, TimerHistory, TimersRecord};
    use crate::history::{Operation, Outcome};
    use crate::installation::{Server, ServerFault};

    const SECOND: Micros = 1_000_000;

    #[test]
    fn cold_start_has_two_minutes() {
        let violations = |seconds: Micros, ignore_times| {
            let fault = FaultRecord::alone(Fault::ColdStart { missing: 0 }, 0, 200 * SECOND);
            check(&[FaultRecord { effective: seconds * SECOND, ..fault }], &[], &[], ignore_times).len()
        };
        assert_eq!([violations(120, false), violations(121, false), violations(121, true)], [0, 1, 0]);
    }

    fn fault(is_alone: bool) -> FaultRecord {
        FaultRecord {
            nemesis: "Kill".to_owned(),
            fault: Fault::Kill { node: 0 },
            began: 10 * SECOND,
            effective: 10 * SECOND,
            healed: 20 * SECOND,
            recovered: Some(21 * SECOND),
            is_alone,
            hit_primary: false,
            had_timers: true,
        }
    }

    fn failed_call(started: Micros) -> Record {
        let outcome = Outcome::Unknown("503".to_owned());
        let list = Operation { client: 0, call: (), started, ended: started + 1, outcome };
        Record::Executions(ExecutionsRecord { lists: vec![list], ..ExecutionsRecord::default() })
    }

    #[test]
    fn calls_may_fail_for_two_seconds_after_a_tolerated_fault() {
        assert!(check(&[fault(true)], &[failed_call(11 * SECOND)], &[], false).is_empty());
        assert_eq!(check(&[fault(true)], &[failed_call(13 * SECOND)], &[], false)[0].guarantee, "clients-are-served");
        assert!(check(&[fault(false)], &[failed_call(13 * SECOND)], &[], false).is_empty());
    }

    #[test]
    fn of_single_faults_only_those_of_mongodb_or_all_nodes_may_fail_calls_for_longer() {
        let is_judged = |single: Fault| {
            let record = FaultRecord { hit_primary: single.hits_primary(None), fault: single, ..fault(true) };
            !check(&[record], &[failed_call(13 * SECOND)], &[], false).is_empty()
        };
        let kill = |server| Fault::Server { server, fault: ServerFault::Kill };
        assert!(is_judged(kill(Server::Rabbitmq)) && is_judged(Fault::Loss { node: 0, percent: 40 }));
        assert!(!is_judged(kill(Server::Mongodb)) && !is_judged(Fault::Pause { nodes: vec![0, 1, 2] }));
    }

    #[test]
    fn planned_restart_may_not_fail_any_call() {
        let restart = FaultRecord { fault: Fault::Restart, ..fault(true) };
        assert_eq!(check(&[restart], &[failed_call(11 * SECOND)], &[], false)[0].guarantee, "clients-are-served");
    }

    #[test]
    fn calls_around_a_stall_of_the_machine_or_the_next_fault_are_not_judged() {
        let failed = |from, until, later: &[FaultRecord]| {
            let faults: Vec<FaultRecord> = std::iter::once(fault(true)).chain(later.iter().cloned()).collect();
            !check(&faults, &[failed_call(15 * SECOND)], &[Stall { from, until }], false).is_empty()
        };
        assert!(failed(11 * SECOND, 12 * SECOND, &[]));
        assert!(!failed(13 * SECOND, 14 * SECOND, &[]));
        assert!(failed(16 * SECOND, 17 * SECOND, &[]));
        let next = FaultRecord { began: 15 * SECOND, ..fault(false) };
        assert!(!failed(0, 1, &[next]));
    }

    #[test]
    fn late_tick_after_the_loss_of_a_node_is_named() {
        let timers = |late: Micros| {
            let tick = Tick { at: 11 * SECOND, instance: "1".to_owned(), executions: vec![11 * SECOND + late] };
            let timer = TimerHistory { period: SECOND, ticks: vec![tick] };
            Record::Timers(TimersRecord { from: 0, until: 12 * SECOND, timers: vec![timer] })
        };
        assert!(check(&[fault(true)], &[timers(SECOND)], &[], false).is_empty());
        assert_eq!(check(&[fault(true)], &[timers(3 * SECOND)], &[], false)[0].guarantee, "ticks-are-prompt");

        let is_late_after_jump = |offset_seconds| {
            let jump = FaultRecord::alone(Fault::Clock { node: 0, offset_seconds, drift: 0 }, 0, SECOND);
            !check(&[jump, fault(true)], &[timers(3 * SECOND)], &[], false).is_empty()
        };
        assert_eq!([-14, 9, 14].map(is_late_after_jump), [true, true, false]);
    }

    #[test]
    fn lease_that_stays_with_a_lost_node_is_named() {
        let report = |at: Micros, epoch, holder: &str| StateReport {
            node: 0,
            name: "n1".to_owned(),
            at,
            applied: epoch,
            hashes: Vec::new(),
            leases: vec![Lease { name: "timers".to_owned(), epoch, holder: holder.to_owned() }],
        };
        let guarantees = |taken: Micros| {
            let reports = vec![report(9 * SECOND, 1, "n1"), report(taken, 2, "n2")];
            let record = LeasesRecord { reports, ..LeasesRecord::default() };
            let found = check(&[fault(true)], &[Record::Leases(record)], &[], false);
            found.into_iter().map(|violation| violation.guarantee).collect::<Vec<_>>()
        };
        assert!(guarantees(13 * SECOND).is_empty());
        assert_eq!(guarantees(14 * SECOND), ["leases-move"]);
    }

    #[test]
    fn slow_nodes_are_named_unless_times_are_ignored_and_lost_ones_always() {
        let slow = [FaultRecord { recovered: Some(51 * SECOND), ..fault(false) }];
        assert_eq!(check(&slow, &[], &[], false)[0].guarantee, "nodes-recover");
        assert!(check(&slow, &[], &[], true).is_empty());
        let lost = FaultRecord { recovered: None, ..fault(false) };
        assert_eq!(check(&[lost], &[], &[], true)[0].guarantee, "nodes-recover");
    }
}
