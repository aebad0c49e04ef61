//! Workflow definitions.
//!
//! [`Document::load`] parses the text and expands short forms. [`Definition::read`] then takes the well-formed parts,
//! so that an inspection can find all faults of a definition at once.

mod definition;
mod inline;
mod lines;
mod load;
pub mod quantities;

pub use definition::{Assignment, CleanupSection, Definition, Join, Retry, Task, Transition, WithItems};
pub use inline::{Misread, Pair, misread_pairs, split_action, split_pairs};
pub use lines::{PartLines, SourceLines};
pub use load::{Document, LoadError};
pub use quantities::delay as delay_seconds;

/// Engine commands, which `do` accepts in addition to names of tasks.
pub const COMMANDS: [&str; 4] = ["continue", "fail", "noop", "retry"];

#[cfg(test)]
mod tests;
