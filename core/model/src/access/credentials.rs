//! Users, tokens and API keys.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256, Sha512};

use super::account::Account;
use crate::resource::id::Id;
use crate::resource::{Key, Object, index, resource, unique, yes};
use crate::time::Timestamp;

/// A person who logged in at least once, or a user that an administrator created.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct User {
    pub id: Id,
    pub name: String,
    #[serde(default)]
    pub is_service: bool,
    /// Maps an origin (`slack`) to the user's nickname there.
    #[serde(default)]
    pub nicknames: Object,
    /// Presence in the password backend; `None` for users whom it never knew.
    pub presence: Option<Presence>,
    /// Access to the identity provider at which the user signed on, if it can be asked about the user.
    pub provider_access: Option<ProviderAccess>,
    #[serde(default, skip_serializing_if = "Account::is_default")]
    pub account: Account,
}

impl User {
    pub fn new(id: Id, name: &str) -> Self {
        let (name, nicknames, account) = (name.to_owned(), Object::new(), Account::default());
        Self { id, name, is_service: false, nicknames, presence: None, provider_access: None, account }
    }

    /// Returns `true` if none of the user's credentials is valid, because the user was disabled or removed.
    pub fn is_locked_out(&self) -> bool {
        self.presence == Some(Presence::Removed) || self.account.block.is_some()
    }
}

/// Presence of a user in the password backend, which each node has configured by itself.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Presence {
    Known,
    /// A node has missed the user since then. Nodes that know the user change this back to `Known`.
    MissingSince(Timestamp),
    /// No node knows the user any more, or the identity provider doesn't.
    Removed,
}

/// Permission to ask an identity provider whether it still knows a user.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ProviderAccess {
    /// Refresh token, encrypted with the datastore's key.
    pub refresh_token: String,
    /// Time at which a node asked last.
    pub asked_at: Timestamp,
}

resource!(User: "users", |user| { name: Text }, [unique(&["name"])]);

/// Marks a stored hash. Tokens themselves are hexadecimal.
const TOKEN_HASH_PREFIX: &str = "sha256:";
/// Key of a token's metadata. It is left out for the first generation.
const SESSION_GENERATION: &str = "session_generation";

/// An access token. The store has its hash, or the token itself if a node of an earlier release created it.
#[derive(Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[schemars(description = "An access token.")]
pub struct Token {
    pub id: Id,
    pub user: String,
    pub token: String,
    pub expiry: Timestamp,
    #[serde(default)]
    pub metadata: Object,
    /// Created by the system for a sensor or an action.
    #[serde(default)]
    pub service: bool,
}

impl Token {
    /// Returns the form in which a token is stored. A plain hash is enough, because tokens are random.
    pub fn hash_of(token: &str) -> String {
        format!("{TOKEN_HASH_PREFIX}{}", hex::encode(Sha256::digest(token)))
    }

    /// Returns the values of `token` under which a token may be stored.
    pub fn stored_forms(token: &str) -> Vec<Key> {
        let mut forms = vec![Key::from(Self::hash_of(token))];
        // A hash that was read from the store is no token.
        if !token.starts_with(TOKEN_HASH_PREFIX) {
            forms.push(token.into());
        }
        forms
    }

    /// Returns the [`Account::session_generation`] in which the token is valid.
    pub fn generation(&self) -> u64 {
        self.metadata.get(SESSION_GENERATION).and_then(serde_json::Value::as_u64).unwrap_or_default()
    }

    pub fn set_generation(&mut self, generation: u64) {
        if generation != self.generation() {
            self.metadata.insert(SESSION_GENERATION.to_owned(), generation.into());
        }
    }

    /// Returns the token as it is stored.
    #[must_use]
    pub fn hashed(&self) -> Self {
        let is_hashed = self.token.starts_with(TOKEN_HASH_PREFIX);
        let token = if is_hashed { self.token.clone() } else { Self::hash_of(&self.token) };
        Self { token, ..self.clone() }
    }
}

impl std::fmt::Debug for Token {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Token").field("id", &self.id).field("user", &self.user).finish_non_exhaustive()
    }
}

resource!(Token: "tokens", |token| {
    token user: Text,
    expiry: Int,
}, [unique(&["token"]), index(&["expiry"])]);

/// An API key; only its hash is stored.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ApiKey {
    pub id: Id,
    pub uid: String,
    pub user: String,
    pub key_hash: String,
    #[serde(default)]
    pub metadata: Object,
    pub created_at: Timestamp,
    #[serde(default = "yes")]
    pub enabled: bool,
    /// URLs of the only webhooks that the key may send to, and then it may do nothing else; empty for a key with all
    /// rights of its user.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub webhooks: Vec<String>,
    /// The user who made the key, and so has seen it. Earlier releases recorded that only in the audit log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub created_by: Option<String>,
}

impl ApiKey {
    /// Returns the hex SHA-512 of `key` with StackStorm's fixed salt, so that existing keys stay valid.
    pub fn hash_of(key: &str) -> String {
        hex::encode(Sha512::digest(format!("saltnpepper{key}")))
    }
}

resource!(ApiKey: "api_keys", |key| { user key_hash: Text }, [unique(&["key_hash"]), index(&["user"])]);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stored_token_is_found_and_its_hash_is_no_token() {
        let token = Token {
            id: Id::of_content(b"token"),
            user: "ana".to_owned(),
            token: "0123abcd".to_owned(),
            expiry: Timestamp::default(),
            metadata: Object::new(),
            service: false,
        };
        let stored = token.hashed();
        assert!(!stored.token.contains("0123abcd") && stored.hashed() == stored);
        assert_eq!(Token::stored_forms("0123abcd"), [stored.token.as_str().into(), Key::from("0123abcd")]);
        assert!(!Token::stored_forms(&stored.token).contains(&stored.token.as_str().into()));
    }
}
