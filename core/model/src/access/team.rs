//! Teams: the packs, keys and webhooks that belong together, and the people who work with them.

use std::collections::BTreeMap;
use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::resource::{resource, unique};
use crate::{Id, PoolName, Principal};

/// Start of a member that is a group of the directory service or identity provider.
pub const GROUP_PREFIX: &str = "group:";
/// Recipient of an offer that stands for every team.
pub const ALL_TEAMS: &str = "*";

/// A name, or the start of names followed by `*`.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(transparent)]
pub struct NamePattern(String);

impl NamePattern {
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// Returns the start of the matching names; `None` if the pattern is a whole name.
    pub fn prefix(&self) -> Option<&str> {
        self.0.strip_suffix('*')
    }

    pub fn matches(&self, name: &str) -> bool {
        self.prefix().map_or_else(|| self.0 == name, |prefix| name.starts_with(prefix))
    }

    /// Returns `true` if some name matches both patterns.
    pub fn overlaps(&self, other: &Self) -> bool {
        self.matches(other.prefix().unwrap_or(&other.0)) || other.matches(self.prefix().unwrap_or(&self.0))
    }
}

impl From<&str> for NamePattern {
    fn from(text: &str) -> Self {
        Self(text.to_owned())
    }
}

impl fmt::Display for NamePattern {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.0)
    }
}

/// A team. Each pack, key and webhook belongs to at most one.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Team {
    pub id: Id,
    pub name: String,
    pub description: Option<String>,
    #[serde(default)]
    pub packs: Vec<String>,
    /// Datastore keys of the system scope.
    #[serde(default)]
    pub keys: Vec<NamePattern>,
    #[serde(default)]
    pub webhooks: Vec<NamePattern>,
    #[serde(default)]
    pub pools: Vec<PoolName>,
    /// Selectors of the registered hosts that the team's actions may use.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub hosts: Vec<String>,
    /// Actions of packs without a team that this team may run.
    #[serde(default)]
    pub uses: Vec<NamePattern>,
    /// The teams that may run an action of this team, by the action's ref.
    #[serde(default)]
    pub offers: BTreeMap<String, Vec<String>>,
    /// Operating-system user that runs the team's code.
    pub os_user: Option<String>,
    #[serde(default)]
    pub maintainers: Vec<String>,
    #[serde(default)]
    pub operators: Vec<String>,
    #[serde(default)]
    pub viewers: Vec<String>,
}

resource!(Team: "teams", |team| { name: Text }, [unique(&["name"])]);

impl Team {
    pub fn derive_id(name: &str) -> Id {
        Id::of_content(Principal::Team(name).to_string().as_bytes())
    }

    pub fn principal(&self) -> Principal<'_> {
        Principal::Team(&self.name)
    }

    pub fn has_pack(&self, pack: &str) -> bool {
        self.packs.iter().any(|own| own == pack)
    }

    pub fn has_key(&self, name: &str) -> bool {
        self.keys.iter().any(|pattern| pattern.matches(name))
    }

    /// Returns `true` if the webhook is the team's. Slashes at the ends don't count.
    pub fn has_webhook(&self, url: &str) -> bool {
        self.webhooks.iter().any(|pattern| pattern.matches(url.trim_matches('/')))
    }

    /// Returns the refs of the actions that this team offers to another one.
    pub fn offers_to<'a>(&'a self, team: &'a str) -> impl Iterator<Item = &'a str> {
        let offers = self.offers.iter().filter(move |(_, to)| to.iter().any(|name| name == team || name == ALL_TEAMS));
        offers.map(|(action, _)| action.as_str())
    }
}

/// All teams of an installation.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Teams(Vec<Team>);

impl FromIterator<Team> for Teams {
    fn from_iter<I: IntoIterator<Item = Team>>(teams: I) -> Self {
        Self(teams.into_iter().collect())
    }
}

impl Teams {
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn iter(&self) -> impl Iterator<Item = &Team> {
        self.0.iter()
    }

    pub fn get(&self, name: &str) -> Option<&Team> {
        self.iter().find(|team| team.name == name)
    }

    pub fn of_pack(&self, pack: &str) -> Option<&Team> {
        self.iter().find(|team| team.has_pack(pack))
    }

    /// Returns the team of a pack's resource, such as the action `db.restore`.
    pub fn of_ref(&self, reference: &str) -> Option<&Team> {
        self.of_pack(reference.split_once('.')?.0)
    }

    pub fn of_key(&self, name: &str) -> Option<&Team> {
        self.iter().find(|team| team.has_key(name))
    }

    pub fn of_webhook(&self, url: &str) -> Option<&Team> {
        self.iter().find(|team| team.has_webhook(url))
    }

    pub fn of_principal(&self, principal: Principal<'_>) -> Option<&Team> {
        self.get(principal.as_team()?)
    }
}
