//! The timers duty: fires every tick of every timer trigger once.
//!
//! [`decider`] is pure: it knows the timers and decides which ticks are due. The engine loads and follows the triggers,
//! sleeps until the next tick, and commits ticks under the duty's fence. A tick's id derives from its scheduled time,
//! so a node that takes the duty over can start at the durable cursor and repeat the ticks that it isn't sure of.

mod decider;
mod engine;
mod stats;

pub use engine::run_timers;
pub use stats::{TimerLateness, TimerStats};
