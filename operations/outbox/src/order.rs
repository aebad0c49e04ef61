//! Keeps the messages about an incident in order, for each recipient.

use std::collections::BTreeSet;

use model::OutboxMessage;

use crate::summary::SUMMARY;

pub fn incident(message: &OutboxMessage) -> Option<&str> {
    message.route.as_ref()?.notification.incident.as_deref()
}

/// The incidents of the messages that have been passed over, with the recipients who have each of them.
#[derive(Default)]
pub struct Unsent(Vec<(String, BTreeSet<String>)>);

impl Unsent {
    pub fn add(&mut self, message: &OutboxMessage) {
        self.0.extend(incident(message).map(|incident| (incident.to_owned(), message.sent_to.clone())));
    }

    /// Returns the only recipients who may get a message now; `None` if all may. A summary may concern any incident.
    pub fn recipients(&self, message: &OutboxMessage) -> Option<BTreeSet<String>> {
        let own = incident(message)?;
        let earlier = self.0.iter().filter(|(other, _)| other == own || other == SUMMARY || own == SUMMARY);
        earlier.map(|(_, sent_to)| sent_to.clone()).reduce(|all, next| &all & &next)
    }
}
