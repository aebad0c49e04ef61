//! Teams.

use std::collections::BTreeMap;

use model::{NamePattern, PoolName};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use crate::Empty;
use crate::endpoint::endpoints;

endpoints! {
    ListTeams: Api GET "/teams" => Vec<Team>;
    GetTeam { name }: Api GET "/teams/{name}" => Team;
    SetTeam { name }: Api PUT "/teams/{name}", body: Team => Team;
    DeleteTeam { name }: Api DELETE "/teams/{name}" => Empty, status: NO_CONTENT;
}

/// The resources that belong to a team, and its members: user names, or `group:NAME`.
#[skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, expecting = "a mapping with `name`, `packs` and members")]
pub struct Team {
    pub name: String,
    pub description: Option<String>,
    /// Refs of the team's packs, which needn't be installed yet.
    #[serde(default)]
    pub packs: Vec<String>,
    /// Datastore keys of the system scope, such as `db.*`.
    #[serde(default)]
    pub keys: Vec<NamePattern>,
    /// URLs of webhooks, such as `db/*`.
    #[serde(default)]
    pub webhooks: Vec<NamePattern>,
    /// Pools that the team may use.
    #[serde(default)]
    #[schemars(with = "Vec<String>")]
    pub pools: Vec<PoolName>,
    /// Registered hosts that the team's actions may use: `host:NAME` or `group:NAME`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub hosts: Vec<String>,
    /// Actions of packs without a team that the team may run, such as `core.http` or `slack.*`.
    #[serde(default)]
    pub uses: Vec<NamePattern>,
    /// The teams that may run an action of this team, by the action's ref; `*` for all teams.
    #[serde(default)]
    pub offers: BTreeMap<String, Vec<String>>,
    /// Operating-system user that runs the team's code.
    pub os_user: Option<String>,
    /// Members who deploy, configure and edit.
    #[serde(default)]
    pub maintainers: Vec<String>,
    /// Members who run, approve, mute and cancel.
    #[serde(default)]
    pub operators: Vec<String>,
    /// Members who only read.
    #[serde(default)]
    pub viewers: Vec<String>,
}

impl From<model::Team> for Team {
    fn from(team: model::Team) -> Self {
        let model::Team {
            id: _,
            name,
            description,
            packs,
            keys,
            webhooks,
            pools,
            hosts,
            uses,
            offers,
            os_user,
            maintainers,
            operators,
            viewers,
        } = team;
        Self {
            name,
            description,
            packs,
            keys,
            webhooks,
            pools,
            hosts,
            uses,
            offers,
            os_user,
            maintainers,
            operators,
            viewers,
        }
    }
}

impl From<Team> for model::Team {
    fn from(team: Team) -> Self {
        let Team {
            name,
            description,
            packs,
            keys,
            webhooks,
            pools,
            hosts,
            uses,
            offers,
            os_user,
            maintainers,
            operators,
            viewers,
        } = team;
        let id = Self::derive_id(&name);
        Self {
            id,
            name,
            description,
            packs,
            keys,
            webhooks,
            pools,
            hosts,
            uses,
            offers,
            os_user,
            maintainers,
            operators,
            viewers,
        }
    }
}
