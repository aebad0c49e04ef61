//! The YAML tests of packs, whose format is in [`api::test_files`].
//!
//! A [`Suite`] runs the tests of a [`TestedPack`] through Orquesta's conductor and the decider of flow control. Tests
//! read the pack's files and nothing else: no store, no clock, and no action. [`InstalledWorkflow`] runs them on a node,
//! and [`export`](mod@export) makes a test from an execution.

mod compare;
mod environment;
pub mod export;
mod hosts;
mod installed;
mod pack;
mod rules;
mod secret_references;
mod suite;
mod test_file;
mod workflows;

pub use installed::InstalledWorkflow;
pub use pack::TestedPack;
pub use suite::Suite;

/// The error is the reason why a test can't run, as its author reads it.
type Result<T, E = String> = std::result::Result<T, E>;
