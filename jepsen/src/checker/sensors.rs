//! A sensor has one process at a time and never stays without one, and its events are accepted from one node at a time.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::Violation;
use crate::history::Micros;
use crate::ledger::Entry;

/// Age of the oldest events that an observation shows.
pub const OBSERVED_WINDOW: Micros = 20_000_000;

/// Hundredths of a second after which a sensor that wrote nothing doesn't run. It writes 10 times a second.
const MAX_SILENCE: i64 = 200;

/// Number of entries that a process may write after the next one has begun. If a process stands still just before it
/// writes, and its lease expires meanwhile, it writes once more before it notices.
const MAX_LATE_ENTRIES: usize = 1;

/// An event that a sensor sent, as an observer of the accepted events saw it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AcceptedEvent {
    pub sensor: String,
    /// The process that sent it.
    pub owner: String,
    pub occurred: Micros,
    /// Start of the first observation that showed it.
    pub observed: Micros,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct SensorsRecord {
    /// Entries that the sensors wrote while they ran: their name and process.
    pub entries: Vec<Entry>,
    pub events: Vec<AcceptedEvent>,
    /// Time at which the entries were read, as in an [`Entry`]. All sensors must run then.
    pub until: i64,
}

/// A sensor's process, with the times of its entries in order.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Process<'a> {
    owner: &'a str,
    times: Vec<i64>,
}

impl Process<'_> {
    fn first(&self) -> i64 {
        self.times.first().copied().unwrap_or(0)
    }

    fn last(&self) -> i64 {
        self.times.last().copied().unwrap_or(0)
    }

    /// Returns `true` if this process still ran after the start of one that began later.
    fn overlaps(&self, later: &Self) -> bool {
        self.times.iter().filter(|at| **at > later.first()).count() > MAX_LATE_ENTRIES
    }
}

pub fn check(record: &SensorsRecord) -> Vec<Violation> {
    let mut violations = Vec::new();
    for (sensor, processes) in processes(&record.entries) {
        for (number, later) in processes.iter().enumerate() {
            let Some(earlier) = processes[..number].iter().find(|earlier| earlier.overlaps(later)) else { continue };
            let line =
                |process: &Process<'_>| format!("{} to {}: {} ran", process.first(), process.last(), process.owner);
            let history = vec![line(earlier), line(later)];
            violations.push(Violation::new("sensors-run-once", format!("{sensor} ran twice at a time"), history));
        }
        let last = processes.iter().map(Process::last).max().unwrap_or(0);
        if record.until - last > MAX_SILENCE {
            let history = vec![format!("{last} was its last entry"), format!("{} is the end", record.until)];
            violations.push(Violation::new("sensors-continue", format!("{sensor} doesn't run any more"), history));
        }
        let events: Vec<&AcceptedEvent> = record.events.iter().filter(|event| event.sensor == sensor).collect();
        violations.extend(late_event(sensor, &processes, &events));
    }
    violations
}

/// Returns the processes of each sensor, in the order in which they began.
fn processes(entries: &[Entry]) -> BTreeMap<&str, Vec<Process<'_>>> {
    let mut sensors: BTreeMap<&str, Vec<Process<'_>>> = BTreeMap::new();
    for entry in entries {
        let processes = sensors.entry(entry.event.as_str()).or_default();
        match processes.iter_mut().find(|process| process.owner == entry.subject) {
            Some(process) => process.times.push(entry.at),
            None => processes.push(Process { owner: &entry.subject, times: vec![entry.at] }),
        }
    }
    for processes in sensors.values_mut() {
        processes.iter_mut().for_each(|process| process.times.sort_unstable());
        processes.sort_by_key(Process::first);
    }
    sensors
}

/// Looks for an event that was accepted from a process after one of a later process. It was missing in an observation that
/// showed the later process's event, although it was recent enough to be shown.
fn late_event(sensor: &str, processes: &[Process<'_>], events: &[&AcceptedEvent]) -> Option<Violation> {
    for (number, later) in processes.iter().enumerate() {
        let of_later = events.iter().filter(|event| event.owner == later.owner).min_by_key(|event| event.observed);
        let Some(first) = of_later else { continue };
        let is_late = |event: &&&AcceptedEvent| {
            event.observed > first.observed
                && event.occurred > first.observed - OBSERVED_WINDOW
                && processes[..number].iter().any(|earlier| earlier.owner == event.owner)
        };
        if let Some(late) = events.iter().find(is_late) {
            let line = |event: &AcceptedEvent| {
                format!("{} an event of {} from {} was there", event.observed, event.owner, event.occurred)
            };
            let summary = format!("events of {sensor} were accepted from a process that had been replaced");
            return Some(Violation::new("sensor-events-have-one-sender", summary, vec![line(first), line(late)]));
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    fn entry(owner: &str, at: i64) -> Entry {
        Entry { event: "Quiet".to_owned(), subject: owner.to_owned(), at }
    }

    fn event(owner: &str, occurred: Micros, observed: Micros) -> AcceptedEvent {
        AcceptedEvent { sensor: "Quiet".to_owned(), owner: owner.to_owned(), occurred, observed }
    }

    fn guarantees(entries: &[Entry], events: &[AcceptedEvent]) -> Vec<String> {
        let record = SensorsRecord { entries: entries.to_vec(), events: events.to_vec(), until: 10 };
        check(&record).into_iter().map(|violation| violation.guarantee).collect()
    }

    #[test]
    fn processes_one_after_the_other_are_allowed_and_overlapping_ones_found() {
        assert!(guarantees(&[entry("a", 1), entry("a", 5), entry("b", 6), entry("b", 9)], &[]).is_empty());
        let overlap = [entry("a", 1), entry("b", 6), entry("a", 7), entry("a", 8)];
        assert_eq!(guarantees(&overlap, &[]), ["sensors-run-once"]);
    }

    #[test]
    fn process_that_outlives_the_next_one_is_found_once_for_each() {
        let entries = [1, 7, 9, 10].map(|at| entry("a", at)).into_iter().chain([entry("b", 5), entry("c", 8)]);
        assert_eq!(guarantees(&entries.collect::<Vec<_>>(), &[]), ["sensors-run-once", "sensors-run-once"]);
    }

    #[test]
    fn entry_that_a_process_was_about_to_write_may_come_late() {
        assert!(guarantees(&[entry("a", 1), entry("b", 6), entry("a", 7)], &[]).is_empty());
    }

    #[test]
    fn sensor_that_stays_without_a_process_is_found() {
        let record = SensorsRecord { entries: vec![entry("a", 1)], events: Vec::new(), until: 1 + MAX_SILENCE };
        assert!(check(&record).is_empty());
        assert_eq!(check(&SensorsRecord { until: 2 + MAX_SILENCE, ..record })[0].guarantee, "sensors-continue");
    }

    #[test]
    fn event_accepted_after_one_of_the_next_process_is_found() {
        let entries = [entry("a", 1), entry("b", 6)];
        let in_order = [event("a", 10, 20), event("b", 21, 30), event("b", 31, 40)];
        assert!(guarantees(&entries, &in_order).is_empty());
        let late = [event("a", 10, 20), event("b", 21, 30), event("a", 11, 40)];
        assert_eq!(guarantees(&entries, &late), ["sensor-events-have-one-sender"]);
        // An observation doesn't show events as old as this one, so it may have been there before.
        let old = [event("b", OBSERVED_WINDOW + 21, OBSERVED_WINDOW + 30), event("a", 11, OBSERVED_WINDOW + 40)];
        assert!(guarantees(&entries, &old).is_empty());
    }
}
