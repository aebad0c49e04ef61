//! The events that this node is working on. Recovery enqueues one again if it takes long, as a long list does, and each
//! of these jobs would repeat the work.

use std::collections::HashSet;

use model::Id;
use parking_lot::Mutex;

#[derive(Debug, Default)]
pub(super) struct InProgress(Mutex<HashSet<Id>>);

pub(super) struct Entry<'a> {
    events: &'a InProgress,
    id: Id,
}

impl InProgress {
    /// Lists an event until the entry is dropped. Returns `None` if it is listed already.
    pub(super) fn enter(&self, id: Id) -> Option<Entry<'_>> {
        let is_new = self.0.lock().insert(id);
        is_new.then(|| Entry { events: self, id })
    }
}

impl Drop for Entry<'_> {
    fn drop(&mut self) {
        self.events.0.lock().remove(&self.id);
    }
}
