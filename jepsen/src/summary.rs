//! Totals of rounds, which add up over runs: how often each nemesis struck, what the workloads did meanwhile, and how soon
//! the nodes recovered.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write;

use serde::{Deserialize, Serialize};

use crate::checker::availability::{FAILOVER, lateness_after_loss};
use crate::checker::{Record, Violation};
use crate::history::{Micros, Sample};
use crate::nemesis::Nemesis;
use crate::run::RunRecord;
use crate::stats::Times;

/// Numbers by name.
type Counts = BTreeMap<String, usize>;

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Summary {
    pub rounds: usize,
    pub seconds: u64,
    nemeses: BTreeMap<String, Row>,
    /// Operations of each workload, with and without faults.
    operations: Counts,
    /// Violations of each guarantee, by the workload or nemesis in which they were found.
    violations: BTreeMap<String, Counts>,
    /// Violations by defects that were repaired since. They are moved here by hand.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    repaired: BTreeMap<String, Counts>,
    /// Lateness of the first due tick after each loss of the node with the timers duty.
    lateness: Times,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
struct Row {
    faults: usize,
    /// Operations of each workload from the beginning of a fault until all nodes had recovered.
    operations: Counts,
    /// Number of single faults whose times were measured. The fields below are about these.
    timed: usize,
    /// Number of calls that began after the failover, and failed.
    late_failures: usize,
    /// Time from each fault to the last call that failed.
    last_failure: Times,
    recovery: Times,
}

fn add_counts(counts: &mut Counts, other: &Counts) {
    for (name, count) in other {
        *counts.entry(name.clone()).or_default() += count;
    }
}

fn total(counts: &BTreeMap<String, Counts>) -> usize {
    counts.values().flat_map(BTreeMap::values).sum()
}

impl Summary {
    pub fn has_fault(&self, nemesis: &str) -> bool {
        self.nemeses.contains_key(nemesis)
    }

    /// Adds the faults, operations and violations of a round.
    pub fn add(&mut self, run: &RunRecord, violations: &[Violation]) {
        self.rounds += 1;
        self.seconds += u64::try_from((run.ended - run.began) / 1_000_000).unwrap_or(0);
        for violation in violations {
            let found = self.violations.entry(violation.found_in.clone()).or_default();
            *found.entry(violation.guarantee.clone()).or_default() += 1;
        }
        for record in &run.records {
            *self.operations.entry(record.name().to_owned()).or_default() += record.operation_times().len();
        }
        for fault in &run.faults {
            let time = fault.began..=fault.recovered.unwrap_or(run.ended);
            let row = self.nemeses.entry(fault.nemesis.clone()).or_default();
            row.faults += 1;
            for record in &run.records {
                let during = record.operation_times().into_iter().filter(|at| time.contains(at)).count();
                *row.operations.entry(record.name().to_owned()).or_default() += during;
            }
        }
    }

    /// Adds the times of a round's single faults. Only those of a machine that had time for the cluster mean something.
    pub fn add_times(&mut self, run: &RunRecord) {
        let failed = run.records.iter().flat_map(Record::samples).filter(|call| call.error.is_some());
        let failed: Vec<Sample> = failed.collect();
        for (number, fault) in run.faults.iter().enumerate().filter(|(_, fault)| fault.is_alone) {
            let lateness = lateness_after_loss(fault, &run.faults[..number], &run.records);
            if let Some(late) = lateness.filter(|_| fault.had_timers) {
                self.lateness.add(late);
            }
            let name = if fault.hit_primary { Nemesis::Mongodb.name() } else { fault.nemesis.clone() };
            let row = self.nemeses.entry(name).or_default();
            row.timed += 1;
            if let Some(recovered) = fault.recovered {
                row.recovery.add(recovered - fault.healed);
            }
            let time = fault.began..=fault.recovered.unwrap_or(run.ended);
            // As for the checker, a call that was still open when the next fault began may have failed by that one.
            let next = run.faults.get(number + 1).map_or(Micros::MAX, |next| next.began);
            let is_of_fault = |call: &&Sample| time.contains(&call.started) && call.ended < next;
            let after = || failed.iter().filter(is_of_fault).map(|call| call.started - fault.effective);
            row.late_failures += after().filter(|time| *time > FAILOVER).count();
            if let Some(last) = after().max() {
                row.last_failure.add(last);
            }
        }
    }

    /// Adds the totals of other rounds. If they found a defect that was repaired since, their times are out of date.
    pub fn merge(&mut self, other: &Self) {
        self.rounds += other.rounds;
        self.seconds += other.seconds;
        let has_current_times = other.repaired.is_empty();
        for (name, added) in &other.nemeses {
            let row = self.nemeses.entry(name.clone()).or_default();
            row.faults += added.faults;
            add_counts(&mut row.operations, &added.operations);
            if has_current_times {
                row.timed += added.timed;
                row.late_failures += added.late_failures;
                row.last_failure.merge(&added.last_failure);
                row.recovery.merge(&added.recovery);
            }
        }
        add_counts(&mut self.operations, &other.operations);
        for (counts, others) in [(&mut self.violations, &other.violations), (&mut self.repaired, &other.repaired)] {
            for (place, added) in others {
                add_counts(counts.entry(place.clone()).or_default(), added);
            }
        }
        if has_current_times {
            self.lateness.merge(&other.lateness);
        }
    }

    pub fn faults(&self) -> usize {
        self.nemeses.values().map(|row| row.faults).sum()
    }

    /// Number of violations by defects that aren't repaired yet.
    pub fn violations(&self) -> usize {
        total(&self.violations)
    }

    /// Number of all violations, including those that were repaired since.
    pub fn violations_found(&self) -> usize {
        self.violations() + total(&self.repaired)
    }

    fn violations_in(&self, place: &str) -> usize {
        self.violations.get(place).into_iter().chain(self.repaired.get(place)).flat_map(BTreeMap::values).sum()
    }

    /// Returns the tables of operations and of times.
    pub fn to_markdown(&self) -> String {
        format!("{}\n{}", self.operations_table(), self.times_table())
    }

    fn operations_table(&self) -> String {
        let workloads: Vec<&String> = self.operations.keys().collect();
        let cells = |count: &dyn Fn(&str) -> usize| {
            workloads.iter().map(|name| format!(" {} |", count(name))).collect::<String>()
        };
        let names: String = workloads.iter().map(|name| format!(" {name} |")).collect();
        let mut text = format!(
            "Operations from the beginning of each fault until all nodes had recovered:\n\n\
             | nemesis | faults |{names} violations |\n|---|---|{}---|\n",
            "---|".repeat(workloads.len())
        );
        // Writing to a string can't fail.
        for (name, row) in &self.nemeses {
            let operations = cells(&|workload| row.operations.get(workload).copied().unwrap_or(0));
            let _ = writeln!(text, "| `{name}` | {} |{operations} {} |", row.faults, self.violations_in(name));
        }
        let all = cells(&|workload| self.operations.get(workload).copied().unwrap_or(0));
        let _ = writeln!(text, "| all, and no fault | {} |{all} {} |", self.faults(), self.violations_found());
        let _ = writeln!(text, "| violations | |{} |", cells(&|workload| self.violations_in(workload)));
        let _ = writeln!(text, "\nOpen violations: {}.", listed(&self.violations));
        if !self.repaired.is_empty() {
            let _ = writeln!(text, "Resolved violations: {}.", listed(&self.repaired));
        }
        text
    }

    /// Returns the table of recovery times.
    pub fn times_table(&self) -> String {
        let mut text = "Times after single faults, from the runs with latency checks and without resolved \
            violations. Every fault that hit MongoDB's primary counts as `mongodb`:\n\n\
            | nemesis | faults | calls that failed later than 2 s | last failed call after, p50 / longest | \
            all nodes ready again after, p50 / longest |\n|---|---|---|---|---|\n"
            .to_owned();
        // Writing to a string can't fail.
        for (name, row) in self.nemeses.iter().filter(|(_, row)| row.timed > 0) {
            let [failure, recovery] = [&row.last_failure, &row.recovery].map(|times| times.percentiles(&[0.5, 1.0]));
            let _ = writeln!(text, "| `{name}` | {} | {} | {failure} | {recovery} |", row.timed, row.late_failures);
        }
        if self.lateness.count() == 0 {
            return text;
        }
        let _ = writeln!(
            text,
            "\nLateness of the first due tick after the node that fires timers was lost, p50 / p99 / longest of {}: {}.",
            self.lateness.count(),
            self.lateness.percentiles(&[0.5, 0.99, 1.0])
        );
        text
    }
}

/// Returns the number of violations of each guarantee as a text.
fn listed(violations: &BTreeMap<String, Counts>) -> String {
    let guarantees: BTreeSet<&String> = violations.values().flat_map(BTreeMap::keys).collect();
    let count = |guarantee: &str| violations.values().filter_map(|counts| counts.get(guarantee)).sum::<usize>();
    let texts: Vec<String> = guarantees.into_iter().map(|name| format!("{} `{name}`", count(name))).collect();
    if texts.is_empty() { "none".to_owned() } else { texts.join(", ") }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::checker::registers::{RegisterAnswer, RegisterCall, RegistersRecord};
    use crate::history::{Operation, Outcome};
    use crate::nemesis::{Fault, FaultRecord};

    fn round() -> (RunRecord, Violation) {
        let call = |started, outcome| Operation {
            client: 0,
            call: ("a".to_owned(), RegisterCall::Read),
            started,
            ended: started + 1,
            outcome,
        };
        let fault = FaultRecord {
            nemesis: "kill".to_owned(),
            fault: Fault::Kill { node: 0 },
            began: 10,
            effective: 10,
            healed: 20,
            recovered: Some(1_500_020),
            is_alone: true,
            hit_primary: false,
            had_timers: true,
        };
        let read = || Outcome::Ok(RegisterAnswer::Value(None));
        let failed = Outcome::Unknown("503".to_owned());
        let calls = vec![call(5, read()), call(15, failed), call(1_500_000, read()), call(1_600_000, read())];
        let records = vec![Record::Registers(RegistersRecord { calls })];
        let run = RunRecord { ended: 2_000_000, faults: vec![fault], records, ..RunRecord::default() };
        let violation = Violation::new("keys-are-linearizable", "", Vec::new());
        (run, Violation { found_in: "registers".to_owned(), ..violation })
    }

    #[test]
    fn operations_count_for_the_faults_during_which_they_began() {
        let (run, violation) = round();
        let mut summary = Summary::default();
        summary.add(&run, &[violation]);
        let text = summary.to_markdown();
        assert!(text.contains("| `kill` | 1 | 2 | 0 |"), "{text}");
        assert!(text.contains("| all, and no fault | 1 | 4 | 1 |"), "{text}");
        assert!(text.contains("| violations | | 1 | |"), "{text}");
        assert!(text.contains("Open violations: 1 `keys-are-linearizable`."), "{text}");
    }

    #[test]
    fn times_are_those_of_single_faults() {
        let (mut run, _) = round();
        let mut summary = Summary::default();
        summary.add_times(&run);
        run.faults[0].is_alone = false;
        summary.add_times(&run);
        let text = summary.to_markdown();
        assert!(text.contains("| `kill` | 1 | 0 | 0.1 / 0.1 s | 1.5 / 1.5 s |"), "{text}");
    }

    #[test]
    fn call_that_fails_during_the_next_fault_does_not_count_for_the_one_before() {
        let (mut run, _) = round();
        run.faults.push(FaultRecord { began: 16, is_alone: false, ..run.faults[0].clone() });
        let mut summary = Summary::default();
        summary.add_times(&run);
        let text = summary.to_markdown();
        assert!(text.contains("| `kill` | 1 | 0 | – |"), "{text}");
    }

    #[test]
    fn rounds_with_a_repaired_defect_count_without_their_times() {
        let (run, violation) = round();
        let (mut old, mut merged) = (Summary::default(), Summary::default());
        old.add(&run, &[violation]);
        old.add_times(&run);
        old.repaired = std::mem::take(&mut old.violations);
        merged.merge(&old);
        assert_eq!((merged.faults(), merged.nemeses["kill"].timed), (1, 0));
        assert_eq!((merged.violations(), merged.violations_found(), merged.violations_in("registers")), (0, 1, 1));
    }

    #[test]
    fn merged_totals_equal_those_of_all_rounds() {
        let (run, violation) = round();
        let (mut once, mut twice) = (Summary::default(), Summary::default());
        once.add(&run, std::slice::from_ref(&violation));
        twice.add(&run, std::slice::from_ref(&violation));
        twice.add(&run, &[violation]);
        once.add_times(&run);
        twice.add_times(&run);
        twice.add_times(&run);
        let mut merged = once.clone();
        merged.merge(&once);
        assert_eq!(merged, twice);
    }
}
