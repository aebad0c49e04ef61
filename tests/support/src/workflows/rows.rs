//! Sample rows and messages.

use std::time::Duration;

use model::{Id, Timestamp};
use workflow_state::{Message, NewWorkflow, WorkflowChanges, WorkflowRowUpdate, WorkflowState};

/// Default reservation of launches.
pub const HOLD: Duration = Duration::from_secs(60);

/// Returns a time in seconds after a fixed instant.
pub fn at(seconds: u64) -> Timestamp {
    Timestamp::from_micros(1_700_000_000_000_000).saturating_add(Duration::from_secs(seconds))
}

/// Returns the id with the given number. Ids are ordered by number.
pub fn id(n: u64) -> Id {
    let mut bytes = [0; 12];
    bytes[..4].copy_from_slice(&0x6553_f100_u32.to_be_bytes());
    bytes[4..].copy_from_slice(&n.to_be_bytes());
    Id::from_bytes(bytes)
}

pub fn head(status: &str) -> WorkflowRowUpdate {
    WorkflowRowUpdate { execution: id(7), status: status.to_owned(), finished: None, body: "{}".to_owned() }
}

pub fn changes(status: &str) -> WorkflowChanges {
    WorkflowChanges::new(head(status), at(0))
}

/// Creates an empty workflow.
pub async fn begin(state: &dyn WorkflowState, workflow: Id) {
    let creation = NewWorkflow { id: workflow, engine: "toy".to_owned(), changes: changes("running") };
    state.create(creation, HOLD).await.unwrap();
}

/// Returns a message with the given number and its own source.
pub fn message(n: u64) -> Message {
    Message { source: id(n), attempt: 1, kind: "succeeded".to_owned(), at: at(n), body: format!("{{\"n\":{n}}}") }
}

/// Delivers messages in order. Returns the number of those that are new.
pub async fn deliver_all(state: &dyn WorkflowState, workflow: Id, messages: &[Message]) -> usize {
    let mut new = 0;
    for message in messages {
        new += usize::from(state.deliver(workflow, message).await.unwrap());
    }
    new
}
