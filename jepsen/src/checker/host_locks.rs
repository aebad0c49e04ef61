//! No two changes of a host overlap. A deadlock shows as executions that don't complete.

use std::collections::BTreeMap;

use super::Violation;
use super::executions::RequestedExecutions;
use super::policies::threshold_holds;
use crate::ledger::Entry;

/// The subjects of the entries are `HOST/EXECUTION`.
pub fn check(record: &RequestedExecutions) -> Vec<Violation> {
    let mut by_host = BTreeMap::<&str, Vec<Entry>>::new();
    for entry in &record.entries {
        by_host.entry(entry.subject.split('/').next().unwrap_or_default()).or_default().push(entry.clone());
    }
    let overlaps = by_host.iter().filter_map(|(host, entries)| {
        let history = threshold_holds(entries, 1)?.history;
        Some(Violation::new("hosts-change-one-at-a-time", format!("two changes of {host} overlapped"), history))
    });
    overlaps.chain(record.check()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_changes_of_the_same_host_conflict() {
        for (other, expected) in [("b/2", 0), ("a/2", 1)] {
            let entries = [("start", "a/1", 1), ("start", other, 2), ("end", "a/1", 3), ("end", other, 4)];
            let entries =
                entries.map(|(event, subject, at)| Entry { event: event.to_owned(), subject: subject.to_owned(), at });
            assert_eq!(
                check(&RequestedExecutions { entries: entries.into(), ..RequestedExecutions::default() }).len(),
                expected
            );
        }
    }
}
