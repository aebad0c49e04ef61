//! Packs: the registered ones, their files, their installation, and the indexes that offer them.

mod files;
mod index;
mod install;

pub use model::Pack;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

pub use self::files::*;
pub use self::index::*;
pub use self::install::*;
use crate::endpoint::endpoints;
use crate::list::ListQuery;

endpoints! {
    ListPacks: Api GET "/packs", query: PackListQuery => Vec<Pack>;
    GetPack { reference }: Api GET "/packs/{ref}" => Pack;
    GetPackDependents { reference }: Api GET "/packs/{ref}/dependents" => PackDependents;
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct PackListQuery {
    #[serde(flatten)]
    pub list: ListQuery,
    pub name: Option<String>,
    #[serde(rename = "ref")]
    pub reference: Option<String>,
}

/// Refs of the resources outside a pack that would fail without it.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct PackDependents {
    /// Packs that declare it as a dependency.
    pub packs: Vec<String>,
    /// Rules with its actions or triggers.
    pub rules: Vec<String>,
    /// Workflows with its actions.
    pub workflows: Vec<String>,
}
