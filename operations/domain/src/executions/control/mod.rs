//! Canceling, pausing and resuming. Each request passes [`control`], which checks its requester; the functions that carry
//! it out are private. A workflow stops its own tasks with [`cancel::cancel_task`].

pub mod cancel;
pub mod hold;
pub mod pause;
mod request;
pub mod restore_pause;
pub mod steering;

pub use request::{Change, Control, ControlOutcome, control};
