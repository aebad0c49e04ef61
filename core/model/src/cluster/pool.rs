//! Pools: named groups of nodes, to which executions and sensors are sent.

use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::resource::id::Id;
use crate::resource::resource;
use crate::time::Timestamp;

const DEFAULT_NAME: &str = "default";
const MAX_NAME_BYTES: usize = 63;

/// The name of a pool. The default is the pool `default`, which sorts first.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct PoolName(Option<Arc<str>>);

#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error(
    "a pool name has 1 to 63 lower-case letters, digits, hyphens and underscores, and starts with a letter or digit"
)]
pub struct PoolNameError;

impl PoolName {
    pub fn as_str(&self) -> &str {
        self.unless_default().unwrap_or(DEFAULT_NAME)
    }

    pub fn unless_default(&self) -> Option<&str> {
        self.0.as_deref()
    }

    pub const fn is_default(&self) -> bool {
        self.0.is_none()
    }

    /// Returns `pool:NAME`, which names the pool in grants and among the roles of a session.
    pub fn uid(&self) -> String {
        format!("pool:{self}")
    }

    pub fn from_uid(uid: &str) -> Option<Self> {
        uid.strip_prefix("pool:")?.parse().ok()
    }
}

impl FromStr for PoolName {
    type Err = PoolNameError;

    fn from_str(name: &str) -> Result<Self, PoolNameError> {
        let is_valid = (1..=MAX_NAME_BYTES).contains(&name.len())
            && !name.starts_with(['-', '_'])
            && name.bytes().all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-' | b'_'));
        is_valid.then(|| Self((name != DEFAULT_NAME).then(|| name.into()))).ok_or(PoolNameError)
    }
}

impl TryFrom<String> for PoolName {
    type Error = PoolNameError;

    fn try_from(name: String) -> Result<Self, PoolNameError> {
        name.parse()
    }
}

impl From<PoolName> for String {
    fn from(name: PoolName) -> Self {
        name.as_str().to_owned()
    }
}

impl fmt::Display for PoolName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

/// A pool that a node has served. The default pool isn't stored.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Pool {
    /// Derived from the name.
    pub id: Id,
    pub name: PoolName,
    /// Time since which recovery has seen no runner of the pool.
    pub unserved_since: Option<Timestamp>,
}

impl Pool {
    pub fn new(name: PoolName) -> Self {
        Self { id: Id::of_content(name.uid().as_bytes()), name, unserved_since: None }
    }
}

resource!(Pool: "pools", |_pool| {}, []);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_plain_names_are_valid() {
        assert_eq!("default".parse(), Ok(PoolName::default()));
        assert_eq!(PoolName::from_uid("pool:eu-west_1").unwrap().as_str(), "eu-west_1");
        for invalid in ["", "GPU", "a.b", "a b", "-a", "#", "é", &"a".repeat(64)] {
            assert_eq!(invalid.parse::<PoolName>(), Err(PoolNameError), "{invalid}");
        }
    }
}
