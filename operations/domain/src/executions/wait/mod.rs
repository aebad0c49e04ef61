//! Waiting for a time, a window, permits, a person, a signal, or the end of a pause.

pub mod approval;
pub mod approval_events;
pub mod approval_settings;
pub mod exempt_schedules;
pub mod freeze;
pub mod inquiry;
pub mod permits;
pub(super) mod protected_hosts;
mod response_marks;
pub mod schedule;
pub mod secret_source;
pub mod waits;
pub mod window;
