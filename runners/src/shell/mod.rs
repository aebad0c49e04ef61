//! Common code of the shell runners: arguments, command lines and results.

pub mod args;
pub mod dialect;
pub mod execute;
pub mod outcome;
pub mod program;
pub mod step_script;
pub mod step_variables;
pub mod sudo;

pub use execute::execute;
