//! Common code of the shell runners: arguments, command lines and results.

pub mod args;
pub mod dialect;
pub mod execute;
pub mod outcome;
pub mod sudo;

pub use execute::execute;
pub mod step_script;
