//! Runner types.

pub use model::RunnerType;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use crate::endpoint::endpoints;
use crate::list::ListQuery;

endpoints! {
    ListRunnerTypes: Api GET "/runnertypes", query: RunnerTypeListQuery => Vec<RunnerType>;
    GetRunnerType { name }: Api GET "/runnertypes/{name}" => RunnerType;
    UpdateRunnerType { name }: Api PUT "/runnertypes/{name}", body: RunnerTypeInput => RunnerType;
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct RunnerTypeListQuery {
    #[serde(flatten)]
    pub list: ListQuery,
    /// Comma-separated names.
    pub name: Option<String>,
}

/// A change of a runner type. Other fields are ignored.
#[skip_serializing_none]
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct RunnerTypeInput {
    /// Unchanged by default.
    pub enabled: Option<bool>,
}
