//! The message that tells a workflow that the result of one of its executions may contain text from outside. It is
//! delivered before the result.
//!
//! It has the form of a timer that no workflow sets, which engines of earlier releases ignore.

use model::{Id, Timestamp};

use crate::Message;
use crate::engine::MessageBody;

/// Number of the timer.
pub(crate) const UNTRUSTED_RESULT: u64 = u64::MAX;

pub fn message(execution: Id, attempt: u32, at: Timestamp) -> Message {
    let body = serde_json::to_string(&MessageBody::Timer { task: 0, number: UNTRUSTED_RESULT }).unwrap_or_default();
    Message { source: execution, attempt, kind: "untrusted-result".to_owned(), at, body }
}
