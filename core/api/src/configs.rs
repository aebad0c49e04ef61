//! Pack configurations and their schemas.

use model::Object;
pub use model::{Config, ConfigSchema};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::endpoint::endpoints;
use crate::list::{ListQuery, SecretsQuery};

endpoints! {
    ListConfigs: Api GET "/configs", query: ConfigListQuery => Vec<Config>;
    GetConfig { pack }: Api GET "/configs/{pack}", query: SecretsQuery => Config;
    /// The body has the new values, which must satisfy the pack's schema. A secret whose value is the mask stays as it is.
    UpdateConfig { pack }: Api PUT "/configs/{pack}", query: ConfigUpdateQuery, body: Object => Config;
    ListConfigSchemas: Api GET "/config_schemas", query: ListQuery => Vec<ConfigSchema>;
    GetConfigSchema { pack }: Api GET "/config_schemas/{pack}" => ConfigSchema;
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct ConfigListQuery {
    #[serde(flatten)]
    pub list: ListQuery,
    #[serde(flatten)]
    pub secrets: SecretsQuery,
}

#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ConfigUpdateQuery {
    /// Encrypt the secret settings, in the database and in the configuration's file. Later requests then do so too.
    pub encrypt: bool,
    #[serde(flatten)]
    pub secrets: SecretsQuery,
}
