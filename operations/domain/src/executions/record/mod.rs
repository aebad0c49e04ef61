//! The stored execution and its parts, which all stages read and change.

pub mod ancestors;
pub mod files;
pub mod hosts;
pub(crate) mod inherited_secrets;
pub mod large;
pub mod results;
pub mod secrets;
pub mod unfinished;
pub mod update;
