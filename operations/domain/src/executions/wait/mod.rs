//! Waiting for a time, a window, permits, a person, a signal, or the end of a pause.

pub mod approval;
pub mod approval_events;
pub mod approval_settings;
pub mod freeze;
pub mod inquiry;
pub mod permits;
mod response_marks;
pub mod schedule;
pub mod secret_source;
pub mod waits;
pub mod window;
