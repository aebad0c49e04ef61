//! Integration tests of this crate. They are one program, because linking takes longer than compiling.

#![allow(clippy::unwrap_used, clippy::expect_used, reason = "a test fails by panicking")]

mod conformance;
mod engine;
mod engine_crashes;
#[path = "../../../core/expr/tests/recorded/mod.rs"]
mod expressions;
mod inspection;
mod mistral;
mod round_trips;
#[path = "../../../ports/workflow-state/tests/support/mod.rs"]
mod support;
mod waits;
