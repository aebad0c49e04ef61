//! Flow control of rules: throttles, executions that exclude each other, cancellation, mutes and suspensions.
//!
//! [`expr::criteria::Selector`] finds the elements of an event and their keys. The [`decider`] is a pure function of a
//! key's state, an element and the time. The rules engine stores its decisions; [`replay`] only shows them.

pub mod brakes;
pub mod decider;
pub mod events;
pub mod impact;
pub mod keys;
pub mod lineage;
pub mod replay;
pub mod settings;
pub mod shared_events;
pub mod simulation;
