//! Actions and their views.

use model::Object;
use model::schema::Choice;
pub use model::{Action, Tag};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use crate::definitions::ActionDefinition;
use crate::endpoint::endpoints;
use crate::list::ListQuery;
use crate::{Empty, Raw};

endpoints! {
    ListActions: Api GET "/actions", query: ActionListQuery => Vec<Action>;
    CreateAction: Api POST "/actions", body: ActionDefinition => Action, status: CREATED;
    GetAction { reference }: Api GET "/actions/{ref}" => Action;
    UpdateAction { reference }: Api PUT "/actions/{ref}", body: ActionDefinition => Action;
    DeleteAction { reference }: Api DELETE "/actions/{ref}", body: ActionDeletion => Empty, status: NO_CONTENT;
    CloneAction { reference }: Api POST "/actions/{ref}/clone", body: ActionCloneInput => Action, status: CREATED;
    ListActionOverviews: Api GET "/actions/views/overview", query: ActionOverviewQuery => Vec<Action>;
    GetActionOverview { reference }: Api GET "/actions/views/overview/{ref}" => Action;
    GetActionParameters { reference }: Api GET "/actions/views/parameters/{ref}" => ActionParameters;
    GetChoices { reference, parameter }: Api GET "/actions/{ref}/choices/{parameter}" => Choices;
    GetActionEntryPoint { reference }: Api GET "/actions/views/entry_point/{ref}" => Raw;
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct ActionListQuery {
    #[serde(flatten)]
    pub list: ListQuery,
    pub name: Option<String>,
    pub pack: Option<String>,
    /// Only actions that have a tag of this name.
    pub tags: Option<String>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct ActionOverviewQuery {
    #[serde(flatten)]
    pub list: ListQuery,
    pub name: Option<String>,
    pub pack: Option<String>,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct ActionParameters {
    /// Schemas by name: those of the runner's parameters, updated by the action's.
    pub parameters: Object,
    /// The parameters that take selectors of registered hosts, such as `group:web`. Releases before 0.6.0 omit this field.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub host_parameters: Option<Vec<String>>,
}

/// The permitted values of a parameter, in the order of their source.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Choices {
    pub choices: Vec<Choice>,
}

#[skip_serializing_none]
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct ActionDeletion {
    /// Also delete the action's entry point and metadata file, unless other actions use them.
    pub remove_files: Option<bool>,
}

#[skip_serializing_none]
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct ActionCloneInput {
    /// Pack of the clone.
    pub dest_pack: String,
    /// Name of the clone.
    pub dest_action: String,
    /// Replace an existing action of that name.
    pub overwrite: Option<bool>,
}
