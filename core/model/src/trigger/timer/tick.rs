//! Ids of ticks. No other event gets such an id, so it also proves that a timer has fired.

use crate::resource::id::Id;
use crate::time::Timestamp;

/// Returns the id of the trigger instance that a timer has for a scheduled time.
pub fn tick_id(timer: Id, at: Timestamp) -> Id {
    Id::derive("timer-tick", at, &[&timer.to_string(), &at.as_micros().to_string()])
}

/// Returns `true` if the trigger instance with this id and time is a tick of the timer.
pub fn is_tick(timer: Id, instance: Id, occurrence_time: Timestamp) -> bool {
    // The instance has the scheduled time only to the millisecond.
    let first = occurrence_time.as_micros();
    (first..first.saturating_add(1_000)).any(|micros| tick_id(timer, Timestamp::from_micros(micros)) == instance)
}
