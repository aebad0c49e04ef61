//! Key-value pairs of the datastore, and the rotation of the key that encrypts secrets.

use model::{Id, KeyValue, Scope, Timestamp};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use crate::Empty;
use crate::endpoint::endpoints;
use crate::list::PageQuery;

endpoints! {
    ListKeys: Api GET "/keys", query: KeyListQuery => Vec<KeyValuePair>;
    GetKey { name }: Api GET "/keys/{name}", query: KeyQuery => KeyValuePair;
    SetKey { name }: Api PUT "/keys/{name}", query: KeyScopeQuery, body: KeyValuePairInput => KeyValuePair;
    DeleteKey { name }: Api DELETE "/keys/{name}", query: KeyScopeQuery => Empty, status: NO_CONTENT;
    RotateSecrets: Api POST "/secrets/rotate", body: Rotation => Rotation;
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct KeyScopeQuery {
    /// `st2kv.system`, which is the default, or `st2kv.user`; `st2kv.` is optional. Lists also accept `all`.
    pub scope: Option<String>,
    /// Owner of the keys in the user scope; by default the caller.
    pub user: Option<String>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct KeyQuery {
    #[serde(flatten)]
    pub scope: KeyScopeQuery,
    /// Show secrets in plaintext.
    pub decrypt: bool,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct KeyListQuery {
    #[serde(flatten)]
    pub page: PageQuery,
    #[serde(flatten)]
    pub scope: KeyScopeQuery,
    /// Show secrets in plaintext. In the system scope, only administrators may.
    pub decrypt: bool,
    /// Only keys whose names begin with this text.
    pub prefix: Option<String>,
    pub name: Option<String>,
    /// Up to 100 comma-separated ids.
    pub id: Option<String>,
    /// `-name` reverses the order.
    pub sort: Vec<String>,
}

#[skip_serializing_none]
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct KeyValuePair {
    pub id: Id,
    pub uid: String,
    pub name: String,
    pub description: Option<String>,
    pub value: String,
    /// The value is stored encrypted.
    pub secret: bool,
    pub scope: Scope,
    pub expire_timestamp: Option<Timestamp>,
    /// `value` is the ciphertext.
    pub encrypted: bool,
    /// Owner of a key in the user scope.
    pub user: Option<String>,
}

impl From<KeyValue> for KeyValuePair {
    fn from(pair: KeyValue) -> Self {
        let KeyValue { id, uid, name, description, value, secret, scope, expire_timestamp } = pair;
        let (user, name) = match name.split_once(':').filter(|_| scope == Scope::User) {
            Some((user, name)) => (Some(user.to_owned()), name.to_owned()),
            None => (None, name),
        };
        Self { id, uid, name, description, value, secret, scope, expire_timestamp, encrypted: secret, user }
    }
}

#[skip_serializing_none]
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct KeyValuePairInput {
    /// Ignored: the path names the key.
    pub name: String,
    pub value: String,
    pub description: Option<String>,
    /// Encrypt the value.
    pub secret: Option<bool>,
    /// `value` is already encrypted. Only for administrators.
    pub encrypted: Option<bool>,
    /// Seconds until the key expires; 0 for never.
    pub ttl: Option<u64>,
    /// Overrides the query parameter.
    pub scope: Option<String>,
    /// Overrides the query parameter.
    pub user: Option<String>,
    /// Ignored.
    pub id: Option<String>,
    /// Ignored.
    pub uid: Option<String>,
    /// Ignored.
    pub expire_timestamp: Option<String>,
}

/// Progress of a key rotation. Send an empty object to begin, and then each response until `done` is `true`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
#[schemars(rename = "KeyRotation", extend("x-validated-by-handler" = true))]
pub struct Rotation {
    pub done: bool,
    /// Number of documents that were encrypted again.
    pub changed: u64,
    /// Nodes that have to take over the key file before the rotation goes on.
    pub waits_for: Vec<String>,
    pub has_begun: bool,
    pub walk: Option<RotationWalk>,
}

/// A walk over all secrets.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RotationWalk {
    /// Fingerprint of the key file with which the walk began. With another one, it has to begin again.
    pub keys: String,
    pub at: SecretsCursor,
    /// Number of documents that this walk has encrypted again.
    pub changed: u64,
}

/// Place from which a walk over all secrets goes on.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SecretsCursor {
    pub kind: SecretsKind,
    /// The last document that was read.
    pub after: Option<Id>,
}

/// A kind of documents that contain secrets.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum SecretsKind {
    #[default]
    Tokens,
    Keys,
    Users,
    Executions,
}
