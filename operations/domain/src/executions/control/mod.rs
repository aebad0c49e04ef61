//! Canceling, pausing and resuming.

pub mod cancel;
pub mod pause;
pub mod steering;
