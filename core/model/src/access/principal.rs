//! The holders of rights.

use std::fmt;

use serde::{Deserialize, Serialize};

/// Start of the stored name of a team.
const TEAM_PREFIX: &str = "team:";

/// A user or a team. Executions, tokens and keys store either as one name, which [`parse`](Self::parse) reads and
/// [`Display`](fmt::Display) writes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Principal<'a> {
    User(&'a str),
    /// A team, as which its workflows, rules and sensors act. Nobody can log in as one.
    Team(&'a str),
}

impl<'a> Principal<'a> {
    /// The user as which sensors outside of teams call the API.
    pub const SENSOR_USER: &'static str = "sensor_service";
    /// The user of a sensor's `st2client` in StackStorm. [`Self::SENSOR_USER`] has its roles too.
    pub const SENSOR_CONTAINER_USER: &'static str = "sensors_container";

    pub fn parse(stored: &'a str) -> Self {
        stored.strip_prefix(TEAM_PREFIX).map_or(Self::User(stored), Self::Team)
    }

    /// Returns the name of a team.
    pub const fn as_team(self) -> Option<&'a str> {
        match self {
            Self::Team(name) => Some(name),
            Self::User(_) => None,
        }
    }

    pub const fn is_team(self) -> bool {
        self.as_team().is_some()
    }
}

impl fmt::Display for Principal<'_> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::User(name) => formatter.write_str(name),
            Self::Team(name) => write!(formatter, "{TEAM_PREFIX}{name}"),
        }
    }
}

/// A [`Principal`] that owns its name. It is stored as one string.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(from = "String", into = "String")]
pub enum OwnedPrincipal {
    User(String),
    Team(String),
}

impl OwnedPrincipal {
    pub fn parse(stored: &str) -> Self {
        Principal::parse(stored).into()
    }

    pub fn as_principal(&self) -> Principal<'_> {
        match self {
            Self::User(name) => Principal::User(name),
            Self::Team(name) => Principal::Team(name),
        }
    }
}

impl From<Principal<'_>> for OwnedPrincipal {
    fn from(principal: Principal<'_>) -> Self {
        match principal {
            Principal::User(name) => Self::User(name.to_owned()),
            Principal::Team(name) => Self::Team(name.to_owned()),
        }
    }
}

impl From<String> for OwnedPrincipal {
    fn from(stored: String) -> Self {
        Self::parse(&stored)
    }
}

impl From<OwnedPrincipal> for String {
    fn from(principal: OwnedPrincipal) -> Self {
        principal.to_string()
    }
}

impl fmt::Display for OwnedPrincipal {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(&self.as_principal(), formatter)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn principals_are_stored_as_names() {
        let stored = r#"["db","team:db"]"#;
        let read: Vec<OwnedPrincipal> = serde_json::from_str(stored).unwrap();
        assert_eq!(read, [OwnedPrincipal::User("db".to_owned()), OwnedPrincipal::Team("db".to_owned())]);
        assert_eq!(serde_json::to_string(&read).unwrap(), stored);
    }
}
