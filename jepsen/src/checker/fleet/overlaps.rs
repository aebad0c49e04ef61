//! Changes of a host never overlap: neither two scripts, nor two rollouts that both have the host.

use std::collections::BTreeMap;

use super::script::is_down_between;
use super::{FAILED, FleetRecord, NO_OVERLAP, STARTED, SUCCEEDED, line};
use crate::checker::Violation;
use crate::ledger::Entry;

/// The first and the last entry of a rollout on any of its hosts, each with its host.
#[derive(Clone, Copy)]
struct Span<'a> {
    first: (&'a str, &'a Entry),
    last: (&'a str, &'a Entry),
}

pub fn check(record: &FleetRecord) -> Vec<Violation> {
    let spans = spans(record);
    let mut violations = Vec::new();
    for (host, ledger) in &record.ledgers {
        let rollouts = record.rollouts.iter().filter(|rollout| rollout.hosts.contains(host));
        let spans = Vec::from_iter(rollouts.filter_map(|rollout| spans.get(rollout.key.as_str()).copied()));
        violations.extend(of_scripts(host, ledger).or_else(|| of_rollouts(host, spans)));
    }
    violations
}

fn spans(record: &FleetRecord) -> BTreeMap<&str, Span<'_>> {
    let mut spans = BTreeMap::new();
    for (host, ledger) in &record.ledgers {
        for entry in ledger {
            let Some((key, _)) = entry.subject.split_once('/') else { continue };
            let this = (host.as_str(), entry);
            let span = spans.entry(key).or_insert(Span { first: this, last: this });
            if entry.at < span.first.1.at {
                span.first = this;
            }
            if entry.at > span.last.1.at {
                span.last = this;
            }
        }
    }
    spans
}

/// Looks for a script that started before another one had ended.
fn of_scripts(host: &str, ledger: &[Entry]) -> Option<Violation> {
    let was_rebooted = |earlier: &Entry, later: &Entry| is_down_between(ledger, earlier.at, later.at);
    let mut running: Option<&Entry> = None;
    for entry in ledger {
        match entry.event.as_str() {
            SUCCEEDED | FAILED => running = None,
            STARTED => {
                if let Some(earlier) = running.replace(entry).filter(|earlier| !was_rebooted(earlier, entry)) {
                    let history = vec![line(host, earlier), line(host, entry)];
                    return Some(Violation::new(NO_OVERLAP, format!("two scripts ran on {host} at once"), history));
                }
            }
            _ => {}
        }
    }
    None
}

/// Looks for a rollout that began before another one had ended. A rollout holds all its hosts for its whole time.
fn of_rollouts(host: &str, mut spans: Vec<Span<'_>>) -> Option<Violation> {
    spans.sort_by_key(|span| (span.first.1.at, span.last.1.at));
    let pair = spans.windows(2).find(|pair| pair[1].first.1.at < pair[0].last.1.at)?;
    let history = [pair[0].first, pair[1].first, pair[0].last].map(|(host, entry)| line(host, entry));
    Some(Violation::new(NO_OVERLAP, format!("two rollouts had {host} at once"), history.into()))
}
