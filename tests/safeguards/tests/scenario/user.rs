//! The users, their roles, and the model's own account of what they may do.

use std::fmt;

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::{
    APPROVE, ASK, LIST_HOSTS, PING, POOL, Pack, RESTORE, SIGNAL, Scenario, Setup, Switch, WAIT, WIPE, WORKFLOWS,
};

/// The `uses` of the team `ops`.
const USES: [&str; 3] = [SIGNAL, LIST_HOSTS, PING];

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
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
    #[serde(rename = "team:ops", alias = "team:platform")]
    OpsTeam,
    #[serde(rename = "team:db")]
    DbTeam,
    /// Has only a share of the outermost workflow.
    Colleague,
}

impl User {
    /// Those who can log in.
    pub const ALL: [Self; 8] = [
        Self::Admin,
        Self::Author,
        Self::Operator,
        Self::Approver,
        Self::Outsider,
        Self::Observer,
        Self::System,
        Self::Colleague,
    ];

    /// Returns the pack of the user's team.
    pub fn pack(self) -> Option<Pack> {
        match self {
            Self::Author | Self::Operator | Self::OpsTeam => Some(Pack::Ops),
            Self::Outsider | Self::DbTeam => Some(Pack::Db),
            Self::Admin | Self::System | Self::Approver | Self::Observer | Self::Colleague => None,
        }
    }

    pub fn may_run(self, scenario: &Scenario, setup: &Setup, action: &str) -> bool {
        let is_offered =
            scenario.teams && scenario.offers && !setup.has(&Switch::OfferWithdrawn) && !setup.excludes(Self::DbTeam);
        let lacks_uses = self.pack() == Some(Pack::Ops) && setup.has(&Switch::UsesWithdrawn);
        match self {
            _ if setup.excludes(self) || (lacks_uses && USES.contains(&action)) => false,
            Self::Admin | Self::System => true,
            Self::Operator if !scenario.teams => WORKFLOWS.contains(&action),
            Self::Author | Self::Operator | Self::OpsTeam => is_offered || Pack::of(action) != Some(Pack::Db),
            Self::Outsider | Self::DbTeam => [WIPE, RESTORE, APPROVE, ASK, WAIT, SIGNAL, PING].contains(&action),
            Self::Colleague => {
                action == WORKFLOWS[0] && !setup.has(&Switch::Unshared) && !setup.has(&Switch::ColleagueDisabled)
            }
            Self::Approver | Self::Observer => false,
        }
    }

    /// Returns `true` if the user may change the workflows and rules of `ops`.
    pub fn may_write(self, setup: &Setup) -> bool {
        self == Self::Admin || (self == Self::Author && !setup.excludes(self) && !setup.has(&Switch::Demoted))
    }

    /// With teams, membership replaces the roles of the author, the operator and the outsider.
    pub fn rbac_definitions(scenario: &Scenario, setup: &Setup) -> Value {
        let has_teams = scenario.teams;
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
                run(PING),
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
            grants.push(on("host_group:all", &["host_use"]));
            json!({"name": user, "permission_grants": grants})
        });
        let role_of = |user| if user == Self::System { Self::Admin } else { user };
        let is_member = |user: &Self| has_teams && matches!(user, Self::Author | Self::Operator | Self::Outsider);
        let assigned = Self::ALL
            .into_iter()
            .filter(|user| *user != Self::Colleague && !is_member(user) && !setup.has(&Switch::Dismissed(*user)));
        let assignments = Vec::from_iter(assigned.map(|user| json!({"username": user, "roles": [role_of(user)]})));
        let unless = |switch, entry: &str| Vec::from_iter((!setup.has(&switch)).then(|| entry.to_owned()));
        let member = |user: Self| unless(Switch::Dismissed(user), &user.to_string());
        let name = if setup.has(&Switch::TeamRenamed) { "platform" } else { "ops" };
        let is_offered = Self::OpsTeam.may_run(scenario, setup, WIPE);
        let offers = if is_offered { json!({WIPE: [name], RESTORE: [name]}) } else { json!({}) };
        let uses: &[&str] = if setup.has(&Switch::UsesWithdrawn) { &[] } else { &USES };
        let (mut maintainers, mut operators) = (member(Self::Author), member(Self::Operator));
        if setup.has(&Switch::Demoted) {
            operators.append(&mut maintainers);
        }
        let definition = |pack| match pack {
            Pack::Ops => json!({
                "name": name, "packs": ["ops"], "webhooks": ["alerts"], "uses": uses,
                "keys": unless(Switch::KeysWithdrawn, "ops.*"), "pools": unless(Switch::PoolWithdrawn, POOL),
                "hosts": unless(Switch::HostsWithdrawn, "group:all"), "maintainers": maintainers, "operators": operators,
            }),
            Pack::Db => json!({
                "name": "db", "packs": ["db"], "keys": ["db.*"], "uses": [SIGNAL, PING], "offers": offers,
                "maintainers": member(Self::Outsider),
            }),
        };
        let packs = Pack::ALL.into_iter().filter(|pack| !setup.has(&Switch::TeamDeleted(*pack)));
        let teams = has_teams.then(|| Vec::from_iter(packs.map(definition)));
        json!({"roles": roles, "assignments": assignments, "mappings": [], "users": [], "teams": teams})
    }
}

impl fmt::Display for User {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.serialize(f)
    }
}
