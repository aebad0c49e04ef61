//! Integration tests of this crate. They are one program, because linking takes longer than compiling.

#![allow(clippy::unwrap_used, clippy::expect_used, reason = "a test fails by panicking")]

mod conformance;
mod engine;
mod engine_crashes;
mod inspection;
mod loops;
mod mistral;
mod round_trips;
mod waits;
