//! Events that wait for a client which has asked for them in batches (`every=250ms`).

use std::collections::{BTreeMap, BTreeSet, HashMap, VecDeque};
use std::sync::Arc;

use api::stream::ChangedCollection;
use bus::Event;
use model::Id;
use tokio::time::{Duration, Instant};

use super::backlog::Ticket;
use crate::http::{ApiError, Result};

const MAX_INTERVAL_MILLIS: u64 = 10_000;
/// A batch with this many events is due at once.
const MAX_EVENTS: usize = 1024;
/// So is one after whose first event this many bytes of events have come, long before the backlog needs its room.
const MAX_PASSED_BYTES: usize = 4 << 20;

/// Events in their order, of each execution only the latest one, and the collections that have changed.
#[derive(Debug)]
pub struct Batch {
    interval: Duration,
    /// `None` while the batch is empty.
    due: Option<Instant>,
    /// By their numbers, so that a client that is cut off can go on after the last one that it got.
    events: BTreeMap<u64, Arc<Ticket>>,
    passed_bytes: usize,
    /// Number of each execution's event.
    latest: HashMap<Id, u64>,
    collections: BTreeSet<ChangedCollection>,
}

impl Batch {
    /// Returns an empty batch with the interval that the parameter `every` gives.
    pub fn parse(text: &str) -> Result<Self> {
        let millis = text.strip_suffix("ms").and_then(|number| number.parse().ok());
        let millis = millis.filter(|millis| *millis <= MAX_INTERVAL_MILLIS).ok_or_else(|| {
            ApiError::bad_request(format!("\"every\" must be a duration such as 250ms, up to {MAX_INTERVAL_MILLIS}ms"))
        })?;
        Ok(Self::new(Duration::from_millis(millis)))
    }

    fn new(interval: Duration) -> Self {
        Self {
            interval,
            due: None,
            events: BTreeMap::new(),
            passed_bytes: 0,
            latest: HashMap::new(),
            collections: BTreeSet::new(),
        }
    }

    /// Returns when the batch is to be sent; `None` while it is empty.
    pub fn due(&self) -> Option<Instant> {
        self.due
    }

    /// Counts the size of an event, whether or not the client wants it.
    pub fn count(&mut self, bytes: usize) {
        self.passed_bytes += if self.events.is_empty() { 0 } else { bytes };
        if self.passed_bytes >= MAX_PASSED_BYTES {
            self.due = Some(Instant::now());
        }
    }

    pub fn add_event(&mut self, ticket: Arc<Ticket>, event: &Event) {
        if let Event::Execution(_, execution) = event
            && let Some(former) = self.latest.insert(execution.id, ticket.id.number)
        {
            self.events.remove(&former);
        }
        self.events.insert(ticket.id.number, ticket);
        self.begin();
        if self.events.len() >= MAX_EVENTS {
            self.due = Some(Instant::now());
        }
    }

    pub fn add_collection(&mut self, collection: ChangedCollection) {
        self.collections.insert(collection);
        self.begin();
    }

    fn begin(&mut self) {
        self.due.get_or_insert_with(|| Instant::now() + self.interval);
    }

    /// Empties the batch. Returns the collections and the events that it had.
    pub fn take(&mut self) -> (BTreeSet<ChangedCollection>, VecDeque<Arc<Ticket>>) {
        let Self { collections, events, .. } = std::mem::replace(self, Self::new(self.interval));
        (collections, events.into_values().collect())
    }
}
