//! Authentication backends: the [`AuthBackend`] trait and its implementations.

mod hashes;
pub mod htpasswd;
pub mod ldap;
pub mod program;
pub mod stored;

use std::collections::{HashMap, HashSet};
use std::fmt::Debug;

use async_trait::async_trait;

pub use hashes::is_known as is_known_hash;
pub use htpasswd::HtpasswdBackend;
pub use ldap::{LdapBackend, LdapOptions};
pub use program::{HelperBackend, HelperOptions};

/// User whose password a backend has checked.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AuthenticatedUser {
    /// The user's canonical name: a backend may accept `ANA` and `ana` as the same user.
    pub name: String,
    /// The user's groups, named as in group mappings; `None` if the backend knows no groups.
    pub groups: Option<Vec<String>>,
}

impl AuthenticatedUser {
    pub fn without_groups(name: &str) -> Self {
        Self { name: name.to_owned(), groups: None }
    }
}

/// Checks users' passwords.
///
/// To support another service, such as Keystone, implement this trait and add its configuration to the node.
#[async_trait]
pub trait AuthBackend: Debug + Send + Sync {
    /// Returns the user, or `None` if the password is wrong. An error means that it could not be checked; its text
    /// contains no secret.
    async fn authenticate(&self, user: &str, password: &str) -> Result<Option<AuthenticatedUser>>;

    /// Returns `true` if this backend has its own user of this name. An identity provider's user of the same name then
    /// counts as a different person.
    async fn is_local_user(&self, _user: &str) -> Result<bool> {
        Ok(false)
    }

    /// Returns those of these users who could log in with the right password; `None` if the backend can't tell without
    /// the passwords.
    async fn find_users(&self, _users: &[String]) -> Result<Option<HashSet<String>>> {
        Ok(None)
    }

    /// Returns the users of the password file; `None` if the backend has none.
    async fn file_users(&self) -> Result<Option<FileUsers>> {
        Ok(None)
    }
}

/// The users of a password file, each with a stamp that changes with the user's hash.
pub type FileUsers = HashMap<String, u32>;

pub type Result<T, E = BackendError> = std::result::Result<T, E>;

/// Error of a backend that could not answer.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct BackendError(pub String);
