//! The keywords that say how a parameter's value reaches a script.

use serde_json::Value;

/// The way in which a script gets a parameter. Without one, it gets an option with the parameter's name.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Passing<'a> {
    /// The keyword `env`. Unlike arguments, variables don't show in the host's list of processes.
    Variable(&'a str),
    /// The keyword `option`, with its dashes.
    Option(&'a str),
    /// The keyword `position`.
    Position(i64),
}

impl<'a> Passing<'a> {
    pub const KEYWORDS: [&'static str; 3] = ["env", "option", "position"];

    pub fn from_schema(schema: &'a Value) -> Option<Self> {
        let named = schema["env"].as_str().map(Self::Variable).or_else(|| schema["option"].as_str().map(Self::Option));
        named.or_else(|| schema["position"].as_i64().map(Self::Position))
    }

    /// Returns `false` for a position.
    pub const fn has_name(self) -> bool {
        !matches!(self, Self::Position(_))
    }
}

/// Returns `true` if the value that a caller gives must reach the action unchanged.
pub fn is_verbatim(schema: &Value) -> bool {
    schema["verbatim"] == true
}
