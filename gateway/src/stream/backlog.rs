//! Events that wait for clients, within one limit of bytes for all of them.
//!
//! A client that doesn't read can't be asked to drop anything, so clients hold only tickets. An event is removed with its
//! last ticket, or earlier if newer ones need the room.

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};

use bus::Event;
use parking_lot::Mutex;

use super::history::EventId;
use super::hub::EventForm;

/// Maximum size of the events and their frames in bytes, about.
const MAX_BYTES: usize = 64 << 20;
/// Most that one event counts. The events of one huge execution would otherwise displace each other before any client
/// could read them.
const MAX_EVENT_BYTES: usize = MAX_BYTES / 4;

/// An event with its forms, in the order in which they are sent.
#[derive(Debug)]
pub struct WaitingEvent {
    pub event: Arc<Event>,
    pub forms: Vec<EventForm>,
}

#[derive(Debug, Default)]
pub struct Backlog(Arc<Mutex<Waiting>>);

#[derive(Debug, Default)]
struct Waiting {
    /// Events with their sizes, by number.
    events: BTreeMap<u64, (Arc<WaitingEvent>, usize)>,
    bytes: usize,
}

impl Backlog {
    pub fn insert(&self, id: EventId, event: WaitingEvent, bytes: usize) -> Ticket {
        self.0.lock().events.insert(id.number, (Arc::new(event), 0));
        self.meter(id).add(bytes);
        Ticket { id, bytes, backlog: self.0.clone() }
    }

    pub fn meter(&self, id: EventId) -> Meter {
        Meter { number: id.number, backlog: Arc::downgrade(&self.0) }
    }
}

/// Adds to the size of an event as its frames are encoded. The default counts nothing.
#[derive(Debug, Clone, Default)]
pub struct Meter {
    number: u64,
    backlog: Weak<Mutex<Waiting>>,
}

impl Meter {
    pub fn add(&self, bytes: usize) {
        let Some(backlog) = self.backlog.upgrade() else { return };
        let mut waiting = backlog.lock();
        let Some((_, size)) = waiting.events.get_mut(&self.number) else { return };
        let bytes = bytes.min(MAX_EVENT_BYTES - *size);
        *size += bytes;
        waiting.bytes += bytes;
        while waiting.bytes > MAX_BYTES {
            let Some((_, (_, size))) = waiting.events.pop_first() else { break };
            waiting.bytes -= size;
        }
    }
}

#[derive(Debug)]
pub struct Ticket {
    pub id: EventId,
    /// Size of the event without its frames.
    pub bytes: usize,
    backlog: Arc<Mutex<Waiting>>,
}

impl Ticket {
    /// Returns the event; `None` if it had to make room.
    pub fn redeem(&self) -> Option<Arc<WaitingEvent>> {
        self.backlog.lock().events.get(&self.id.number).map(|(event, _)| event.clone())
    }
}

impl Drop for Ticket {
    fn drop(&mut self) {
        let mut waiting = self.backlog.lock();
        if let Some((_, size)) = waiting.events.remove(&self.id.number) {
            waiting.bytes -= size;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn oldest_events_make_room_for_new_events_and_frames() {
        let (backlog, event) =
            (Backlog::default(), Arc::new(Event::Cancel { execution: model::Id::from_bytes([1; 12]) }));
        let tickets = [0, 1, 2, 3, 4, 5].map(|number| {
            let waiting = WaitingEvent { event: event.clone(), forms: Vec::new() };
            backlog.insert(EventId { at: 0, life: 1, number }, waiting, MAX_BYTES / 5)
        });
        let kept = || tickets.each_ref().map(|ticket| ticket.redeem().is_some());
        assert_eq!(kept(), [false, true, true, true, true, true]);
        backlog.meter(tickets[3].id).add(MAX_BYTES);
        assert_eq!((kept(), Arc::strong_count(&event)), ([false, false, true, true, true, true], 5));
        drop(tickets);
        assert_eq!((backlog.0.lock().bytes, Arc::strong_count(&event)), (0, 1));
    }
}
