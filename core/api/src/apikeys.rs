//! API keys.

use model::{Id, Object, Timestamp};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use crate::Empty;
use crate::endpoint::endpoints;
use crate::list::{ListQuery, SecretsQuery};

endpoints! {
    ListApiKeys: Api GET "/apikeys", query: ApiKeyListQuery => Vec<ApiKey>;
    CreateApiKey: Api POST "/apikeys", body: ApiKeyInput => CreatedApiKey, status: CREATED;
    GetApiKey { id }: Api GET "/apikeys/{id}", query: SecretsQuery => ApiKey;
    UpdateApiKey { id }: Api PUT "/apikeys/{id}", body: ApiKeyInput => ApiKey;
    DeleteApiKey { id }: Api DELETE "/apikeys/{id}" => Empty, status: NO_CONTENT;
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct ApiKeyListQuery {
    #[serde(flatten)]
    pub list: ListQuery,
    #[serde(flatten)]
    pub secrets: SecretsQuery,
    /// Only this user's keys.
    pub user: Option<String>,
}

/// An API key, without the key itself.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct ApiKey {
    pub id: Id,
    /// Masked unless an administrator asks for secrets.
    pub uid: String,
    pub user: String,
    /// Masked unless an administrator asks for secrets.
    pub key_hash: String,
    /// Any notes of the key's creator.
    pub metadata: Object,
    pub created_at: Timestamp,
    pub enabled: bool,
    /// The only webhooks that the key may send to. Without any, it has all rights of its user.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub webhooks: Vec<String>,
}

impl From<model::ApiKey> for ApiKey {
    fn from(key: model::ApiKey) -> Self {
        let model::ApiKey { id, uid, user, key_hash, metadata, created_at, enabled, webhooks, .. } = key;
        Self { id, uid, user, key_hash, metadata, created_at, enabled, webhooks }
    }
}

/// A new API key. No later response contains the key.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct CreatedApiKey {
    pub id: Id,
    pub uid: String,
    pub user: String,
    pub metadata: Object,
    pub created_at: Timestamp,
    pub enabled: bool,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub webhooks: Vec<String>,
    /// Null for a key that was imported by its hash.
    pub key: Option<String>,
}

#[skip_serializing_none]
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ApiKeyInput {
    /// The caller by default. Only administrators may name another user.
    pub user: Option<String>,
    pub metadata: Option<Object>,
    /// `true` by default.
    pub enabled: Option<bool>,
    /// Id of an imported key, so that a second import is recognized.
    pub id: Option<String>,
    /// Ignored.
    pub uid: Option<String>,
    /// Hash of an existing key to import, as an export with `show_secrets` contains it.
    pub key_hash: Option<String>,
    /// Ignored.
    pub created_at: Option<String>,
    /// The only webhooks that the key may send to: the part of each URL after `/webhooks/`. An update without this field
    /// keeps them.
    pub webhooks: Option<Vec<String>>,
}
