//! The users, their roles, and the model's own account of what they may do.

use std::fmt;

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::{APPROVE, ASK, SIGNAL, WAIT, WIPE, WORKFLOWS};

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum User {
    #[default]
    Admin,
    /// Writes and runs everything in the pack `ops`.
    Author,
    /// Runs the workflows of `ops`, but not the actions of their tasks.
    Operator,
    /// Only responds to inquiries.
    Approver,
    /// An author of another team, which owns the pack `db`.
    Outsider,
    Observer,
    /// The user for whom rules run.
    #[serde(rename = "stanley")]
    System,
    /// The users for whom rules run in a scenario with teams.
    #[serde(rename = "team:ops")]
    OpsTeam,
    #[serde(rename = "team:db")]
    DbTeam,
}

impl User {
    /// Those who can log in.
    pub const ALL: [Self; 7] =
        [Self::Admin, Self::Author, Self::Operator, Self::Approver, Self::Outsider, Self::Observer, Self::System];

    pub fn may_run(self, action: &str) -> bool {
        match self {
            Self::Admin | Self::System => true,
            Self::Author | Self::OpsTeam => action != WIPE,
            Self::Operator => WORKFLOWS.contains(&action),
            Self::Outsider | Self::DbTeam => [WIPE, APPROVE, ASK, WAIT, SIGNAL].contains(&action),
            Self::Approver | Self::Observer => false,
        }
    }

    /// Returns `true` if the user may change the workflows and rules of `ops`.
    pub fn may_write(self) -> bool {
        matches!(self, Self::Admin | Self::Author)
    }

    /// With `has_teams`, membership replaces the roles of the author, the operator and the outsider.
    pub fn rbac_definitions(has_teams: bool) -> Value {
        let on = |uid: &str, permissions: &[&str]| json!({"resource_uid": uid, "permission_types": permissions});
        let run =
            |action: &str| on(&format!("action:{}", action.replace('.', ":")), &["action_execute", "action_view"]);
        let global = |permission: &str| json!({"permission_types": [permission]});
        let team = |pack| {
            vec![
                on(pack, &["action_all", "rule_all"]),
                run(APPROVE),
                run(ASK),
                run(WAIT),
                run(SIGNAL),
                global("policy_create"),
            ]
        };
        let roles = [
            (Self::Author, team("pack:ops")),
            (Self::Outsider, team("pack:db")),
            (Self::Operator, WORKFLOWS.map(run).to_vec()),
            (Self::Approver, vec![global("inquiry_respond")]),
        ];
        let roles = roles.map(|(user, mut grants)| {
            grants.extend(["execution_list", "inquiry_list", "action_alias_match"].map(global));
            json!({"name": user, "permission_grants": grants})
        });
        let role_of = |user| if user == Self::System { Self::Admin } else { user };
        let is_member = |user: &Self| has_teams && matches!(user, Self::Author | Self::Operator | Self::Outsider);
        let assigned = Self::ALL.into_iter().filter(|user| !is_member(user));
        let assignments = Vec::from_iter(assigned.map(|user| json!({"username": user, "roles": [role_of(user)]})));
        let teams = json!([
            {
                "name": "ops", "packs": ["ops"], "keys": ["ops.*"], "webhooks": ["alerts"], "uses": [SIGNAL],
                "maintainers": [Self::Author], "operators": [Self::Operator],
            },
            {"name": "db", "packs": ["db"], "keys": ["db.*"], "uses": [SIGNAL], "maintainers": [Self::Outsider]},
        ]);
        let teams = has_teams.then_some(teams);
        json!({"roles": roles, "assignments": assignments, "mappings": [], "users": [], "teams": teams})
    }
}

impl fmt::Display for User {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.serialize(f)
    }
}
