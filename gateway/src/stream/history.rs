//! Latest events, for clients that reconnect and name the last one that they saw.
//!
//! An id contains the time at which its event reached the node, and its number there. The node that gave the id repeats
//! the events with higher numbers. Another node, or the same one after a restart, can only use the time: it repeats
//! events from a little before, so that a client may get an event twice, but misses none.

use std::cmp::Reverse;
use std::collections::{HashMap, HashSet, VecDeque};
use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

use budget::json::{VALUE_BYTES, footprint};
use bus::Event;
use domain::cluster::jobs::JobDocument;
use model::{Id, Timestamp};
use parking_lot::Mutex;

const MAX_CACHED_EVENTS: usize = 2048;
/// Maximum size of them in bytes, about: those of executions contain parameters and trigger instance.
const KEPT_BYTES: usize = 32 << 20;
/// Maximum difference between the clocks and deliveries of two nodes, in microseconds.
const SLACK: i64 = 2_000_000;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct EventId {
    /// Microseconds since the epoch.
    pub at: i64,
    /// Random number that the node chooses at its start.
    pub life: u32,
    pub number: u64,
}

impl EventId {
    /// Returns an id from which every node resumes by the time.
    pub const fn unnumbered(at: i64) -> Self {
        Self { at, life: 0, number: 0 }
    }

    /// Returns `true` if a client that saw `seen` last may have missed this event.
    pub const fn may_follow(self, seen: Self) -> bool {
        if self.life == seen.life { self.number > seen.number } else { self.at >= seen.at.saturating_sub(SLACK) }
    }
}

impl fmt::Display for EventId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{:08x}-{}", self.at, self.life, self.number)
    }
}

impl FromStr for EventId {
    type Err = ();

    fn from_str(text: &str) -> Result<Self, ()> {
        let mut parts = text.trim().splitn(3, '-');
        let mut next = || parts.next().ok_or(());
        Ok(Self {
            at: next()?.parse().map_err(|_| ())?,
            life: u32::from_str_radix(next()?, 16).map_err(|_| ())?,
            number: next()?.parse().map_err(|_| ())?,
        })
    }
}

/// Events that came after the one that a client names.
#[derive(Debug, Clone)]
pub struct ReplayedEvents {
    pub events: Vec<(EventId, Arc<Event>)>,
    /// `false` if events that the client missed may no longer be known.
    pub complete: bool,
}

#[derive(Debug)]
pub struct History {
    life: u32,
    kept: Mutex<Kept>,
}

#[derive(Debug, Default)]
struct Kept {
    /// Events with their sizes.
    events: VecDeque<(EventId, Arc<Event>, usize)>,
    /// Size of all events in bytes, about.
    bytes: usize,
    next: u64,
    /// The latest time and number at which an event was dropped, or lost on its way here.
    missing: Option<EventId>,
}

impl Kept {
    fn record_missing(&mut self, id: EventId) {
        let latest = self.missing.get_or_insert(id);
        (latest.at, latest.number) = (latest.at.max(id.at), latest.number.max(id.number));
    }
}

impl Default for History {
    fn default() -> Self {
        Self { life: rand::random(), kept: Mutex::default() }
    }
}

impl History {
    pub fn push(&self, event: &Arc<Event>, now: Timestamp) -> EventId {
        let bytes = weight(event);
        let mut kept = self.kept.lock();
        let id = EventId { at: now.as_micros(), life: self.life, number: kept.next };
        kept.next += 1;
        kept.events.push_back((id, event.clone(), bytes));
        kept.bytes += bytes;
        while kept.events.len() > MAX_CACHED_EVENTS || (kept.bytes > KEPT_BYTES && kept.events.len() > 1) {
            let Some((id, _, bytes)) = kept.events.pop_front() else { break };
            kept.bytes -= bytes;
            kept.record_missing(id);
        }
        id
    }

    /// Records that events were lost before they came here.
    pub fn record_gap(&self, now: Timestamp) {
        let id = self.next_id(now);
        self.kept.lock().record_missing(id);
    }

    /// Returns the id that the next event would get.
    pub fn next_id(&self, now: Timestamp) -> EventId {
        EventId { at: now.as_micros(), life: self.life, number: self.kept.lock().next }
    }

    pub fn after(&self, seen: EventId) -> ReplayedEvents {
        let kept = self.kept.lock();
        let missed = kept.events.iter().filter(|(id, ..)| id.may_follow(seen));
        let events = missed.map(|(id, event, _)| (*id, event.clone())).collect();
        ReplayedEvents { events, complete: kept.missing.is_none_or(|id| !id.may_follow(seen)) }
    }

    /// Adds to a replay of this history the events of another one that this one doesn't have.
    pub fn merge(&self, replay: &mut ReplayedEvents, mut other: ReplayedEvents) {
        let known: HashSet<_> = self.kept.lock().events.iter().filter_map(|(_, event, _)| identity(event)).collect();
        other.events.retain(|(_, event)| identity(event).is_none_or(|identity| !known.contains(&identity)));
        replay.complete &= other.complete;
        if other.events.is_empty() {
            return;
        }
        let events = &mut replay.events;
        events.extend(other.events);
        events.sort_by_key(|(id, _)| id.at);
        // The times come from several clocks, which must not make an execution go back to an earlier state.
        let mut states: HashMap<Id, Vec<Arc<Event>>> = HashMap::new();
        for (_, event) in events.iter().rev() {
            if let Event::Execution(_, execution) = &**event {
                states.entry(execution.id).or_default().push(event.clone());
            }
        }
        states.values_mut().for_each(|states| states.sort_by_key(|event| Reverse(identity(event))));
        for (id, event) in events {
            *id = EventId::unnumbered(id.at);
            if let Some(state) = identity(event).and_then(|(subject, ..)| states.get_mut(&subject)?.pop()) {
                *event = state;
            }
        }
    }
}

/// Returns what tells an event of an execution or of output from all others, and orders those of one execution.
fn identity(event: &Event) -> Option<(Id, u64, usize)> {
    match event {
        Event::Execution(_, execution) => Some((execution.id, execution.rev, execution.log.len())),
        Event::Output(chunk) => Some((chunk.id, 0, 0)),
        _ => None,
    }
}

/// Returns the size of an event in bytes, about.
pub fn weight(event: &Event) -> usize {
    match event {
        Event::Execution(_, execution) => execution.doc.footprint(),
        Event::Output(chunk) => chunk.data.len(),
        Event::Announcement { payload, .. } => footprint(payload),
        Event::Alias(..) | Event::Content { .. } | Event::Cancel { .. } => VALUE_BYTES,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn event() -> Arc<Event> {
        Arc::new(Event::Announcement { route: "x".to_owned(), payload: json!({}), trace_context: None })
    }

    fn at(seconds: i64) -> Timestamp {
        Timestamp::from_micros(seconds * 1_000_000)
    }

    #[test]
    fn ids_are_read_as_they_are_written() {
        let id = EventId { at: 1_764_000_000_000_001, life: 0xdead_beef, number: 7 };
        assert_eq!(id.to_string().parse(), Ok(id));
        for bad in ["", "x", "1-2", "1-zz-3", "a-b-c"] {
            assert!(bad.parse::<EventId>().is_err(), "{bad}");
        }
    }

    #[test]
    fn history_replays_events_after_id() {
        let history = History::default();
        history.record_gap(at(0));
        let ids: Vec<EventId> = (0..10).map(|second| history.push(&event(), at(second))).collect();
        let missed = history.after(ids[6]);
        assert_eq!(missed.events.iter().map(|(id, _)| id.number).collect::<Vec<_>>(), [7, 8, 9]);
        assert!(missed.complete);
        let elsewhere = EventId { life: ids[0].life.wrapping_add(1), ..ids[6] };
        let missed = history.after(elsewhere);
        assert_eq!(missed.events.iter().map(|(id, _)| id.number).collect::<Vec<_>>(), [4, 5, 6, 7, 8, 9]);
        assert!(missed.complete);
        assert!(!history.after(EventId { at: -5, ..elsewhere }).complete, "the node wasn't there then");
        for second in 10..10 + MAX_CACHED_EVENTS as i64 {
            history.push(&event(), at(second));
        }
        assert!(!history.after(ids[6]).complete);
        assert_eq!(history.after(ids[6]).events.len(), MAX_CACHED_EVENTS);
    }

    #[test]
    fn subscriber_before_a_gap_is_told_of_lost_events() {
        let history = History::default();
        let first = history.push(&event(), at(10));
        assert!(history.after(first).complete);
        history.record_gap(at(20));
        assert!(!history.after(first).complete, "before anything new came");
        let second = history.push(&event(), at(30));
        assert!(!history.after(first).complete && history.after(second).complete);
        let elsewhere = |id: EventId| EventId { life: id.life.wrapping_add(1), ..id };
        assert!(!history.after(elsewhere(first)).complete && history.after(elsewhere(second)).complete);
    }

    #[test]
    fn merged_replay_has_each_missed_event_once() {
        let output = |seq: u8| {
            let id = Id::from_bytes([seq; 12]);
            let chunk = json!({
                "id": id, "execution_id": id, "action_ref": "a.b", "runner_ref": "r", "timestamp": at(0),
                "output_type": "stdout", "data": "x", "seq": seq,
            });
            Arc::new(Event::Output(Arc::new(serde_json::from_value(chunk).unwrap())))
        };
        let (own, all) = (History::default(), History::default());
        let [seen, _] = [10, 12].map(|seq| own.push(&output(seq), at(seq.into())));
        for seq in [1, 10, 11, 12, 13] {
            all.push(&output(seq), at(seq.into()));
        }
        let mut replay = own.after(seen);
        own.merge(&mut replay, all.after(seen));
        let ids = Vec::from_iter(replay.events.iter().map(|(id, _)| *id));
        assert_eq!(ids, [11, 12, 13].map(|second| EventId::unnumbered(at(second).as_micros())));
        assert!(replay.complete);
        all.record_gap(at(14));
        own.merge(&mut replay, all.after(seen));
        assert!(!replay.complete);
    }

    #[test]
    fn large_events_are_forgotten_earlier() {
        let history = History::default();
        let payload = json!({"text": ["x".repeat(1 << 20)]});
        let large = Arc::new(Event::Announcement { route: "x".to_owned(), payload, trace_context: None });
        let first = history.push(&large, at(0));
        for second in 1..100 {
            history.push(&large, at(second));
        }
        let missed = history.after(first);
        assert_eq!((missed.events.len(), missed.complete), (31, false));
        let kept = history.kept.lock();
        assert_eq!(kept.bytes, kept.events.iter().map(|(_, event, _)| weight(event)).sum::<usize>());
    }
}
