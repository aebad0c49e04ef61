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
    UpdateConfig { pack }: Api PUT "/configs/{pack}", query: SecretsQuery, body: Object => Config;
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
