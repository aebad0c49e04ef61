//! Handling of a timer's missed ticks.

use serde_json::Value;

use super::error::TimerError;
use crate::resource::Object;

/// The ticks that still fire of those that are older than the catch-up window.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CatchUp {
    /// Without the parameter: the last of them, unless the timer is a date.
    Coalesce,
    All,
    /// One tick fires for all that are due, including those within the window.
    Latest,
    None,
}

impl CatchUp {
    pub const PARAMETER: &str = "catch_up";

    /// Reads the setting from a timer trigger's parameters.
    pub fn from_parameters(parameters: &Object) -> Result<Self, TimerError> {
        match parameters.get(Self::PARAMETER) {
            None | Some(Value::Null) => Ok(Self::Coalesce),
            Some(value) if value == "all" => Ok(Self::All),
            Some(value) if value == "latest" => Ok(Self::Latest),
            Some(value) if value == "none" => Ok(Self::None),
            Some(other) => Err(TimerError::UnknownCatchUp(other.clone())),
        }
    }
}
