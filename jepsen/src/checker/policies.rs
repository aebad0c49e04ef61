//! At any instant, at most as many executions run as the concurrency policy allows.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::Violation;
use super::executions::{RequestedExecutions, has_run};
use crate::history::Micros;
use crate::ledger::{self, Entry};

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct PoliciesRecord {
    pub threshold: usize,
    pub requested: RequestedExecutions,
    /// Time at which the ledger's time was 0.
    pub ledger_origin: Micros,
}

impl PoliciesRecord {
    /// Returns the longest part of this time in which no execution started, although one waited and fewer ran than may.
    pub fn longest_free_permit(&self, from: Micros, until: Micros) -> Micros {
        let time = |entry: &Entry| ledger::time_of_day(self.ledger_origin, entry.at);
        let of = |event: &'static str| {
            let entries = self.requested.entries.iter().filter(move |entry| entry.event == event);
            entries.map(|entry| (entry.subject.as_str(), time(entry))).collect::<BTreeMap<_, _>>()
        };
        let (starts, ends) = (of("start"), of("end"));
        let accepted = self.requested.requests.iter();
        let accepted = accepted.filter_map(|request| Some((request.outcome.ok()?.as_str(), request.ended)));
        let waiting: Vec<_> = accepted.filter_map(|(id, at)| Some((at, *starts.get(id)?))).collect();
        let running: Vec<_> = starts.iter().filter_map(|(id, start)| Some((*start, *ends.get(id)?))).collect();
        // Nothing changes between two of these times.
        let all = waiting.iter().chain(&running).flat_map(|(begin, end)| [*begin, *end]);
        let mut times: Vec<Micros> = all.filter(|at| (from..until).contains(at)).collect();
        times.sort_unstable();
        let (mut longest, mut since) = (0, None);
        for pair in times.windows(2) {
            if starts.values().any(|start| *start == pair[0]) {
                since = None;
            }
            let count = |spans: &[(Micros, Micros)]| {
                spans.iter().filter(|(begin, end)| *begin <= pair[0] && pair[1] <= *end).count()
            };
            if count(&waiting) > 0 && count(&running) < self.threshold {
                longest = longest.max(pair[1] - *since.get_or_insert(pair[0]));
            } else if pair[0] < pair[1] {
                since = None;
            }
        }
        longest
    }
}

pub fn check(record: &PoliciesRecord) -> Vec<Violation> {
    let mut violations = record.requested.check();
    violations.extend(threshold_holds(&record.requested.entries, record.threshold));
    let succeeded = record.requested.executions.iter().filter(|(_, execution)| execution.status == "succeeded");
    violations.extend(has_run(succeeded.map(|(id, _)| id.as_str()), &["start", "end"], &record.requested.entries));
    violations
}

/// Returns `true` if as many executions ran at a time as may. Otherwise the policy had nothing to prevent.
pub fn is_threshold_reached(record: &PoliciesRecord) -> bool {
    threshold_holds(&record.requested.entries, record.threshold.saturating_sub(1)).is_some()
}

/// Checks the threshold. Executions without an end don't count: they were killed, and nothing says when.
pub(super) fn threshold_holds(entries: &[Entry], threshold: usize) -> Option<Violation> {
    let ends: BTreeMap<&str, i64> =
        entries.iter().filter(|entry| entry.event == "end").map(|entry| (entry.subject.as_str(), entry.at)).collect();
    let mut runs: Vec<(i64, i64, &str)> = entries
        .iter()
        .filter(|entry| entry.event == "start")
        .filter_map(|entry| Some((entry.at, *ends.get(entry.subject.as_str())?, entry.subject.as_str())))
        .collect();
    runs.sort_unstable();
    for (number, &(start, ..)) in runs.iter().enumerate() {
        // One that ended in the same hundredth of a second may have ended before.
        let running: Vec<_> = runs[..=number].iter().filter(|(_, end, _)| *end > start).collect();
        if running.len() > threshold {
            let summary = format!("{} executions ran at a time, {threshold} may", running.len());
            let history = running.iter().map(|(start, end, id)| format!("{start} to {end}: {id} ran")).collect();
            return Some(Violation::new("policy-threshold", summary, history));
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::history::{Operation, Outcome};

    fn entries(runs: &[(i64, i64)]) -> Vec<Entry> {
        let entry =
            |event: &str, subject: usize, at| Entry { event: event.to_owned(), subject: subject.to_string(), at };
        let both = |(id, (start, end)): (usize, &(i64, i64))| [entry("start", id, *start), entry("end", id, *end)];
        runs.iter().enumerate().flat_map(both).collect()
    }

    #[test]
    fn third_execution_at_a_time_is_found() {
        assert_eq!(threshold_holds(&entries(&[(0, 5), (0, 5), (5, 9), (5, 9)]), 2), None);
        let found = threshold_holds(&entries(&[(0, 5), (0, 6), (5, 9), (5, 9)]), 2).unwrap();
        assert_eq!(found.history.len(), 3);
    }

    #[test]
    fn threshold_is_reached_only_by_as_many_at_a_time() {
        let record = |runs: &[(i64, i64)]| PoliciesRecord {
            threshold: 2,
            requested: RequestedExecutions { entries: entries(runs), ..RequestedExecutions::default() },
            ledger_origin: 0,
        };
        assert!(is_threshold_reached(&record(&[(0, 5), (4, 9)])));
        assert!(!is_threshold_reached(&record(&[(0, 5), (5, 9)])));
    }

    #[test]
    fn wait_counts_while_a_permit_is_free() {
        let request = |(id, ended): (usize, Micros)| Operation {
            client: 0,
            call: "lab.limited".to_owned(),
            started: ended,
            ended,
            outcome: Outcome::Ok(id.to_string()),
        };
        // All are accepted at once. For 20 ms only one runs, although another one waits.
        let entries = entries(&[(0, 5), (0, 9), (7, 12)]);
        let requests = [1_000; 3].into_iter().enumerate().map(request).collect();
        let requested = RequestedExecutions { requests, entries, ..RequestedExecutions::default() };
        let record = PoliciesRecord { threshold: 2, requested, ledger_origin: 1_000 };
        assert_eq!(record.longest_free_permit(0, 1_000_000), 20_000);
        assert_eq!(record.longest_free_permit(0, 60_000), 0);
        assert_eq!(PoliciesRecord { threshold: 1, ..record }.longest_free_permit(0, 1_000_000), 0);
    }

    #[test]
    fn killed_executions_do_not_count() {
        let mut entries = entries(&[(0, 5), (0, 5), (1, 9)]);
        entries.retain(|entry| entry.event == "start" || entry.subject != "0");
        assert_eq!(threshold_holds(&entries, 2), None);
    }

    proptest! {
        /// Counting at every instant gives the same answer.
        #[test]
        fn result_equals_that_of_counting(runs in prop::collection::vec((0i64..20, 1i64..6), 1..8), threshold in 1usize..4) {
            let runs: Vec<(i64, i64)> = runs.into_iter().map(|(start, length)| (start, start + length)).collect();
            let running = |at: i64| runs.iter().filter(|(start, end)| (*start..*end).contains(&at)).count();
            let holds = (0..30).all(|at| running(at) <= threshold);
            prop_assert_eq!(threshold_holds(&entries(&runs), threshold).is_none(), holds);
        }
    }
}
