//! Packs: the registered ones, their files, their installation, and the indexes that offer them.

mod files;
mod index;
mod install;
mod plan;
mod transfer;

pub use model::Pack;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

pub use self::files::*;
pub use self::index::*;
pub use self::install::*;
pub use self::plan::*;
pub use self::transfer::*;
use crate::endpoint::endpoints;
use crate::list::ListQuery;

endpoints! {
    ListPacks: Api GET "/packs", query: PackListQuery => Vec<Pack>;
    CreatePack: Api POST "/packs", body: NewPack => Pack, status: CREATED;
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

/// A pack that has only a manifest.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NewPack {
    /// Lower-case letters, digits and underscores.
    #[serde(rename = "ref")]
    #[schemars(length(max = 100))]
    pub reference: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub description: Option<String>,
    /// The pack's edition; 1 by default.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 2))]
    pub edition: Option<u8>,
    /// Limits the tokens of the pack's code to its own datastore keys. By default, they have all rights of their user.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub least_permissions: Option<bool>,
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
