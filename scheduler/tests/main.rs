//! Integration tests of this crate. They are one program, because linking takes longer than compiling.

#![allow(clippy::unwrap_used, clippy::expect_used, reason = "a test fails by panicking")]

mod calendars;
mod choices;
mod clock;
mod common;
mod dead_letters;
mod element_costs;
mod fairness;
mod fence_observer;
mod flow_control;
mod garbage;
mod handovers;
mod inquiries;
mod permit_costs;
mod permits;
mod postrun;
mod recovery;
mod recovery_deciders;
mod rule_trials;
mod rules;
mod schedule;
mod silent_coordinator;
mod start_checks;
mod timers;
mod year;
