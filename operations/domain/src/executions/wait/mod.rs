//! What an execution waits for: a time, a window, permits, a person, a signal, or the end of a pause.

pub mod approval;
pub mod approval_settings;
pub mod choices;
pub mod hold;
pub mod inquiry;
pub mod permits;
pub mod schedule;
pub mod secret_source;
pub mod waits;
pub mod window;
