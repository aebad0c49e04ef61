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
}

impl User {
    pub const ALL: [Self; 7] =
        [Self::Admin, Self::Author, Self::Operator, Self::Approver, Self::Outsider, Self::Observer, Self::System];

    pub fn may_run(self, action: &str) -> bool {
        match self {
            Self::Admin | Self::System => true,
            Self::Author => action != WIPE,
            Self::Operator => WORKFLOWS.contains(&action),
            Self::Outsider => [WIPE, APPROVE, ASK, WAIT, SIGNAL].contains(&action),
            Self::Approver | Self::Observer => false,
        }
    }

    /// Returns `true` if the user may change the workflows and rules of `ops`.
    pub fn may_write(self) -> bool {
        matches!(self, Self::Admin | Self::Author)
    }

    pub fn rbac_definitions() -> Value {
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
        let assignments = Self::ALL.map(|user| json!({"username": user, "roles": [role_of(user)]}));
        json!({"roles": roles, "assignments": assignments, "mappings": [], "users": []})
    }
}

impl fmt::Display for User {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.serialize(f)
    }
}
