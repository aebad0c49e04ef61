//! Tests of the durable engine on SQLite: workflows complete even if calls fail and messages are repeated.

mod batches;
mod cleanup;
mod control;
mod failures;
mod ids;
mod imported;
mod list_cleanup;
mod memory;
mod mistral;
mod progress;
mod run;
mod statements;
mod timeouts;
mod world;
