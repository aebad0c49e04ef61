//! Tests of the durable engine on SQLite: workflows complete even if calls fail and messages are repeated.

mod control;
mod failures;
mod ids;
mod imported;
mod memory;
mod mistral;
mod progress;
mod statements;
mod world;
