//! The stored execution and its parts, which all stages read and change.

pub mod ancestors;
pub mod draft;
pub mod files;
pub mod hosts;
pub(crate) mod inherited_secrets;
pub mod kinds;
pub mod large;
pub mod marks;
pub mod mask;
pub mod results;
pub(crate) mod rule_key;
pub mod secret_results;
pub mod secrets;
pub mod unfinished;
pub mod update;
