//! The [`SecretSource`] trait.

use std::borrow::Cow;
use std::fmt;

use async_trait::async_trait;
use serde_json::{Map, Value};

use crate::SecretPath;

/// Maximum size of the secret at one path. Longer texts couldn't be masked.
pub const MAX_SECRET_BYTES: usize = 64 << 10;

/// A system that keeps secrets. Its errors never contain one.
#[async_trait]
pub trait SecretSource: fmt::Debug + Send + Sync {
    /// Reads the current content of a path. The caller sets the deadline, so this must be cancel safe.
    async fn read(&self, path: &SecretPath) -> Result<SecretDocument, SourceError>;

    /// Renews the source's credentials if that is due. Called every second.
    async fn keep_alive(&self) {}

    /// Checks that the source is available, without reading a secret. Logs in if necessary. Must be cancel safe.
    async fn probe(&self) -> Result<(), SourceError> {
        Ok(())
    }
}

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum SourceError {
    /// The source can't be reached, or rejects the node's login. This is the only transient error.
    #[error("{0}")]
    Unavailable(String),
    #[error("{0}")]
    Missing(String),
    #[error("{0}")]
    Forbidden(String),
    /// The path has something that can't be used as a secret.
    #[error("{0}")]
    Invalid(String),
}

impl SourceError {
    pub fn too_large() -> Self {
        Self::Invalid(format!("it is larger than the limit of {} KiB", MAX_SECRET_BYTES >> 10))
    }

    pub const fn is_transient(&self) -> bool {
        matches!(self, Self::Unavailable(_))
    }
}

/// The content of a path.
#[derive(Clone, PartialEq, Eq)]
pub enum SecretDocument {
    Text(String),
    Fields(Map<String, Value>),
}

impl fmt::Debug for SecretDocument {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("SecretDocument")
    }
}

impl SecretDocument {
    /// Returns the value of a key, or the whole content. A value that isn't text is returned as JSON.
    pub fn select(&self, key: Option<&str>) -> Result<String, SourceError> {
        let not_json = |_| SourceError::Invalid("it has no keys, because it isn't a JSON object".to_owned());
        let (fields, key): (Cow<'_, Map<String, Value>>, _) = match (self, key) {
            (Self::Text(text), None) => return Ok(text.clone()),
            (Self::Fields(fields), None) => return Ok(Value::Object(fields.clone()).to_string()),
            (Self::Text(text), Some(key)) => (Cow::Owned(serde_json::from_str(text).map_err(not_json)?), key),
            (Self::Fields(fields), Some(key)) => (Cow::Borrowed(fields), key),
        };
        match fields.get(key) {
            None | Some(Value::Null) => Err(SourceError::Missing(format!("it has no key \"{key}\""))),
            Some(Value::String(text)) => Ok(text.clone()),
            Some(other) => Ok(other.to_string()),
        }
    }
}
