//! Status transitions of workflows and tasks, as pure functions. Events without a transition leave the status
//! unchanged.

pub mod task;
pub mod workflow;

#[cfg(test)]
mod tests;
