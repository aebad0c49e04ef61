//! The holders of rights.

use std::fmt;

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
