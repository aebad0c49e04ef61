//! Overrides, which enable or disable the resources of packs regardless of their files.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::resource::id::Id;
use crate::resource::{resource, unique};

/// Name under which the overrides for all packs are stored.
pub const GLOBAL: &str = "_global";

/// The stored overrides of a pack.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PackOverrides {
    pub id: Id,
    /// Ref of the pack, or [`GLOBAL`].
    pub pack: String,
    /// Empty after the overrides were removed, which tells the nodes to delete their files.
    pub values: OverrideValues,
}
resource!(PackOverrides: "overrides", |document| { pack: Text }, [unique(&["pack"])]);

/// Overrides by kind of resource.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct OverrideValues {
    pub actions: Option<KindOverrides>,
    pub aliases: Option<KindOverrides>,
    pub rules: Option<KindOverrides>,
    pub sensors: Option<KindOverrides>,
}

impl OverrideValues {
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}

#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct KindOverrides {
    /// Applies to all resources of the kind.
    pub defaults: Option<Override>,
    /// Overrides of single resources, by name.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub exceptions: BTreeMap<String, Override>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Override {
    pub enabled: bool,
}
