//! The roles that stand for membership in a team, named `team:NAME:LEVEL`.

use model::access::team::GROUP_PREFIX;
use model::host::selector::Selector;
use model::{NamePattern, PermissionGrant, Principal, Role, RoleAssignment, Team, Teams};

use crate::rbac::Permission::{self, *};
use crate::rbac::Target;
use crate::rbac::apply::role_id;

/// Actions that every team may run: they reach nothing outside their own execution, except for `core.notify`, which checks
/// the right to its route.
pub const HARMLESS_ACTIONS: [&str; 9] = [
    "core.approve",
    "core.ask",
    "core.echo",
    "core.error",
    "core.noop",
    "core.notify",
    "core.pause",
    "core.uuid",
    "core.wait",
];

/// Actions that a team's workflows and rules may run, but its members may not run directly.
///
/// Run as the team, they reach only the hosts that the team's remote actions reach. Run by a member, they would log in
/// with the node's keys.
const LOGIN_ACTIONS: [&str; 1] = ["linux.wait_for_ssh"];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Level {
    Viewer,
    Operator,
    Maintainer,
    /// The team itself, as which its rules, sensors and configurations act.
    Automation,
}

impl Level {
    /// The levels of people. Each includes those after it.
    const OF_MEMBERS: [Self; 3] = [Self::Maintainer, Self::Operator, Self::Viewer];

    const fn as_str(self) -> &'static str {
        match self {
            Self::Viewer => "viewer",
            Self::Operator => "operator",
            Self::Maintainer => "maintainer",
            Self::Automation => "automation",
        }
    }

    fn role_name(self, team: &Team) -> String {
        format!("{}:{}", team.principal(), self.as_str())
    }

    fn members(self, team: &Team) -> &[String] {
        match self {
            Self::Viewer => &team.viewers,
            Self::Operator => &team.operators,
            Self::Maintainer => &team.maintainers,
            Self::Automation => &[],
        }
    }

    const fn rights(self) -> &'static [Rights] {
        match self {
            Self::Viewer => &[VIEW],
            Self::Operator => &[VIEW, RUN, OPERATE],
            Self::Maintainer => &[VIEW, RUN, OPERATE, USE_KEYS, MAINTAIN],
            Self::Automation => &[VIEW, RUN, USE_KEYS, USE_HOSTS],
        }
    }
}

/// The resources that a grant of a team applies to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum On {
    /// No resource. Lists show only what is in the member's scope.
    Global,
    /// The team's packs with their content, and the executions, events and traces that belong to the team.
    Content,
    Keys,
    Webhooks,
    Pools,
    Hosts,
    /// Actions outside the team's packs: harmless, used and offered ones.
    SharedActions,
    /// The [`LOGIN_ACTIONS`].
    LoginActions,
    /// Runner types and policy types.
    Types,
    /// The member's own executions and API keys.
    Personal,
    /// Executions that the team's rules and sensors have started.
    Automated,
}

type Rights = &'static [(On, &'static [Permission])];

const VIEW: Rights = &[
    (On::Global, &[PackList, ActionList, ActionAliasList, RuleList, SensorTypeList, PolicyList, TimerList]),
    (On::Global, &[ExecutionList, ExecutionViewsFiltersList, InquiryList, RuleEnforcementList, StreamView]),
    (On::Global, &[TriggerList, TraceList, WebhookList, KeyValuePairList, PoolList, RunnerTypeList, PolicyTypeList]),
    (On::Content, &[PackView, ActionView, ActionAliasView, RuleView, SensorTypeView, PolicyView, TimerView]),
    (On::Content, &[ExecutionView, InquiryView, RuleEnforcementView, TriggerView, TraceView]),
    (On::Keys, &[KeyValuePairList]),
    (On::Webhooks, &[WebhookView]),
    (On::Pools, &[PoolList]),
    (On::Hosts, &[HostView]),
    (On::SharedActions, &[ActionView]),
    (On::Types, &[RunnerTypeView, PolicyTypeView]),
    (On::Personal, &[ExecutionView]),
    (On::Automated, &[ExecutionView, InquiryView]),
];

const RUN: Rights = &[
    (On::Global, &[ActionAliasMatch, ActionAliasHelp]),
    (On::Content, &[ActionExecute, ExecutionStop, ExecutionRerun]),
    (On::Webhooks, &[WebhookSend]),
    (On::Pools, &[PoolUse]),
    (On::SharedActions, &[ActionExecute]),
    (On::Personal, &[ExecutionStop, ExecutionRerun]),
    (On::Automated, &[ExecutionStop, ExecutionRerun]),
];

const OPERATE: Rights = &[
    (On::Content, &[InquiryRespond, RuleMute, TriggerAll]),
    (On::Automated, &[InquiryRespond]),
    (On::Hosts, &[HostMaintain]),
];

/// Members reach the team's hosts only through its actions.
const USE_HOSTS: Rights = &[(On::Hosts, &[HostUse]), (On::LoginActions, &[ActionView, ActionExecute])];

const USE_KEYS: Rights = &[(On::Keys, &[KeyValuePairView, KeyValuePairSet, KeyValuePairDelete])];

const MAINTAIN: Rights = &[
    (On::Global, &[ApiKeyList, ApiKeyCreate, PackSearch]),
    (On::Content, &[PackInstall, PackUninstall, PackConfig, SensorTypeModify]),
    (On::Content, &[ActionCreate, ActionModify, ActionDelete, ActionAliasCreate, ActionAliasModify, ActionAliasDelete]),
    (On::Content, &[RuleCreate, RuleModify, RuleDelete, PolicyCreate, PolicyModify, PolicyDelete]),
    (On::Webhooks, &[WebhookCreate, WebhookDelete]),
    (On::Personal, &[ApiKeyView, ApiKeyModify, ApiKeyDelete]),
];

/// Returns a role for each team of a user. The user's assignments tell the groups at the last login.
pub fn team_roles(teams: &Teams, user: &str, assignments: &[RoleAssignment]) -> Vec<Role> {
    let is_user = |member: &String| match member.starts_with(GROUP_PREFIX) {
        true => assignments.iter().any(|row| row.is_remote && row.source == *member),
        false => member == user,
    };
    let level_in = |team: &Team| match Principal::parse(user) {
        Principal::Team(name) => (name == team.name).then_some(Level::Automation),
        Principal::User(_) => Level::OF_MEMBERS.into_iter().find(|level| level.members(team).iter().any(is_user)),
    };
    teams.iter().filter_map(|team| Some(role(teams, team, level_in(team)?, user))).collect()
}

fn role(teams: &Teams, team: &Team, level: Level, user: &str) -> Role {
    let mut grants = Vec::new();
    for (on, permissions) in level.rights().iter().copied().flatten() {
        let names: Vec<String> = permissions.iter().map(Permission::to_string).collect();
        let uids = uids(*on, teams, team, user).into_iter().map(Some).chain((*on == On::Global).then_some(None));
        grants.extend(uids.map(|resource_uid| PermissionGrant { resource_uid, permission_types: names.clone() }));
    }
    let name = level.role_name(team);
    Role { id: role_id(&name), name, description: String::new(), system: true, grants }
}

fn uids(on: On, teams: &Teams, team: &Team, user: &str) -> Vec<String> {
    match on {
        On::Global => Vec::new(),
        On::Content => {
            team.packs.iter().map(|pack| Target::pack(pack).uid).chain([team.principal().to_string()]).collect()
        }
        On::Keys => team.keys.iter().map(|name| Target::system_key(name.as_str()).uid).collect(),
        On::Webhooks => team.webhooks.iter().map(|url| Target::webhook(url.as_str()).uid).collect(),
        On::Pools => team.pools.iter().map(model::PoolName::uid).collect(),
        On::Hosts => team.hosts.iter().filter_map(|text| Selector::parse(text)).map(Selector::uid).collect(),
        On::SharedActions => {
            let offered = teams.iter().flat_map(|other| other.offers_to(&team.name));
            let actions = team.uses.iter().map(NamePattern::as_str).chain(offered).chain(HARMLESS_ACTIONS);
            actions.map(|action| Target::action(action).uid).collect()
        }
        On::LoginActions => LOGIN_ACTIONS.iter().map(|action| Target::action(action).uid).collect(),
        On::Types => vec!["runner_type:*".to_owned(), "policy_type:*".to_owned()],
        On::Personal => vec![format!("user:{user}")],
        On::Automated => vec![format!("user:{}", team.principal())],
    }
}

/// Returns the names of all roles that members can have.
pub fn member_roles(teams: &Teams) -> Vec<String> {
    teams.iter().flat_map(|team| Level::OF_MEMBERS.map(|level| level.role_name(team))).collect()
}

/// Returns the users whom teams name, each with the name of a role. Members of groups aren't among them.
pub fn named_members(teams: &Teams) -> Vec<(&str, String)> {
    let mut members = Vec::new();
    for (team, level) in teams.iter().flat_map(|team| Level::OF_MEMBERS.map(|level| (team, level))) {
        let users = level.members(team).iter().filter(|member| !member.starts_with(GROUP_PREFIX));
        members.extend(users.map(|user| (user.as_str(), level.role_name(team))));
    }
    members
}

/// Returns `true` for the role of a membership. Stored roles with such a name are never system roles.
pub fn is_team_role(role: &Role) -> bool {
    role.system && names_team(&role.name)
}

/// Returns `true` if the name of a role begins with that of a team, which needn't exist.
pub fn names_team(role: &str) -> bool {
    Principal::parse(role).is_team()
}

/// Returns `true` if both are roles of one team, and `held` is at least the level of `wanted`.
pub fn includes_role(held: &str, wanted: &str) -> bool {
    fn parse(role: &str) -> Option<(&str, usize)> {
        let (team, level) = role.rsplit_once(':')?;
        Some((Principal::parse(team).as_team()?, Level::OF_MEMBERS.iter().position(|known| known.as_str() == level)?))
    }
    parse(held).zip(parse(wanted)).is_some_and(|((team, rank), (other, lowest))| team == other && rank <= lowest)
}

/// Returns the users and groups whose membership in a team includes a role.
pub fn members_with<'a>(teams: &'a Teams, role: &'a str) -> impl Iterator<Item = &'a String> {
    let levels = teams.iter().flat_map(|team| Level::OF_MEMBERS.map(|level| (team, level)));
    levels
        .filter(move |(team, level)| includes_role(&level.role_name(team), role))
        .flat_map(|(team, level)| level.members(team))
}

/// Returns the assignments that record which of a user's groups are members of teams.
pub fn group_assignments(teams: &Teams, user: &str, groups: &[String]) -> Vec<RoleAssignment> {
    let is_own =
        |member: &&String| groups.iter().any(|group| member.strip_prefix(GROUP_PREFIX) == Some(group.as_str()));
    let mut assignments = Vec::new();
    for (team, level) in teams.iter().flat_map(|team| Level::OF_MEMBERS.map(|level| (team, level))) {
        let role = level.role_name(team);
        assignments.extend(level.members(team).iter().filter(is_own).map(|group| RoleAssignment {
            id: RoleAssignment::derive_id(user, &role, group),
            user: user.to_owned(),
            role: role.clone(),
            source: group.clone(),
            description: String::new(),
            is_remote: true,
        }));
    }
    assignments
}
