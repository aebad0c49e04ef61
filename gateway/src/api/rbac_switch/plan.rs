//! The effect of turning RBAC on: who keeps full access, and who and what loses it.

use std::collections::BTreeMap;

use api::rbac_switch::{LimitedUser, RbacPlan};
use auth::rbac::direct::{FOR_ADMINISTRATOR, FOR_RULES, FOR_SENSORS, is_admin_role};
use auth::rbac::teams::named_members;
use auth::rbac::{ADMIN, stored_teams};
use domain::{Feature, Services};
use model::{Action, ApiKey, Execution, Principal, RbacObstacle, Resource, RoleAssignment, Rule, Status, Teams, User};
use store::{Condition, Query as Find};

use crate::api::rbac_assignments::{can_sign_in, has_person, require_user};
use crate::api::texts;
use crate::http::pages::summaries;
use crate::http::{RequestContext, Result};

const MAX_LISTED_USERS: usize = 500;
const MAX_USERS_WITH_EXECUTIONS: u64 = 10_000;
/// Maximum number of names in a note.
const MAX_NAMES: usize = 10;

pub(super) async fn make(
    ctx: &RequestContext,
    administrator: Option<&str>,
    nodes: &[(String, RbacObstacle)],
) -> Result<RbacPlan> {
    let services = ctx.services();
    let teams = stored_teams(&*services.store).await?;
    let mut users = known_users(services, &teams).await?;
    let mut plan = RbacPlan { notes: notes(ctx, &teams).await?, ..RbacPlan::default() };
    add_node_obstacles(ctx, nodes, &mut plan);
    let is_admin = |user: &LimitedUser| user.roles.iter().any(|role| is_admin_role(role));
    plan.administrators = users.iter().filter(|(_, user)| is_admin(user)).map(|(name, _)| name.clone()).collect();

    if let Some(name) = administrator {
        require_user(ctx, name, "administrator").await?;
    }
    let person = administrator.unwrap_or(&ctx.identity.user);
    // An operator on the node's host isn't a user.
    if can_sign_in(ctx, person).await? {
        if !users.get(person).is_some_and(is_admin) {
            plan.assignments.push(RoleAssignment::direct(person, ADMIN, FOR_ADMINISTRATOR.to_owned()));
        }
    } else if administrator.is_some() {
        plan.obstacles.push(format!("{person} must set a password first."));
    } else if !has_person(ctx, &plan.administrators).await? {
        plan.obstacles.push("No user would be an administrator. Name one: st2 rbac enable --admin USER".to_owned());
    }
    for (name, purpose) in [(services.settings.system_user.as_str(), FOR_RULES), (Principal::SENSOR_USER, FOR_SENSORS)]
    {
        // A narrower role that an administrator has chosen stays the only one.
        if name != person && users.get(name).is_none_or(|user| user.roles.is_empty()) {
            plan.assignments.push(RoleAssignment::direct(name, ADMIN, purpose.to_owned()));
        }
    }

    users.retain(|name, user| !is_admin(user) && plan.assignments.iter().all(|new| new.user != *name));
    plan.more_limited_users = users.len().saturating_sub(MAX_LISTED_USERS);
    plan.limited_users = users.into_iter().map(|(name, user)| LimitedUser { name, ..user }).collect();
    plan.limited_users
        .sort_by_key(|user| user.api_keys == 0 && user.rules.is_empty() && !user.has_unfinished_executions);
    plan.limited_users.truncate(MAX_LISTED_USERS);
    Ok(plan)
}

fn add_node_obstacles(ctx: &RequestContext, nodes: &[(String, RbacObstacle)], plan: &mut RbacPlan) {
    for (node, obstacle) in nodes {
        let problem = match obstacle {
            RbacObstacle::ConfiguredOff => "sets rbac.enable = false. Remove that setting",
            RbacObstacle::NoAuthentication => "sets auth.enable = false. Remove that setting",
            RbacObstacle::ForbiddenNodeUser => {
                "runs actions as its own user, which system.user_required forbids. Run it as root with a system user"
            }
            RbacObstacle::NodeUser => {
                plan.nodes_without_action_user.push(node.clone());
                continue;
            }
        };
        plan.obstacles.push(format!("Node {node} {problem}, and restart the node."));
    }
    let auth = &ctx.gateway.options.auth;
    // The report of this node may be missing.
    if plan.obstacles.is_empty() && (!auth.enabled || auth.access.configured() == Some(false)) {
        plan.obstacles.push("This node sets rbac.enable or auth.enable to false.".to_owned());
    }
    plan.obstacles.extend(ctx.services().require(Feature::RBAC_SWITCH).err().map(|error| error.to_string()));
}

/// Returns everybody who has signed in or has a role, an API key, a rule or an unfinished execution, by name.
async fn known_users(services: &Services, teams: &Teams) -> Result<BTreeMap<String, LimitedUser>> {
    let names = summaries(services, Find::all(), |user: User| (!user.is_locked_out()).then_some(user.name)).await?;
    let mut users: BTreeMap<_, _> = names.into_iter().map(|name| (name, LimitedUser::default())).collect();
    let mut roles = summaries(services, Find::all(), |row: RoleAssignment| Some((row.user, row.role))).await?;
    roles.extend(named_members(teams).into_iter().map(|(member, role)| (member.to_owned(), role)));
    roles.sort();
    roles.dedup();
    for (user, role) in roles {
        users.entry(user).or_default().roles.push(role);
    }
    for user in summaries(services, Find::all(), |key: ApiKey| key.enabled.then_some(key.user)).await? {
        users.entry(user).or_default().api_keys += 1;
    }
    let owned = |rule: Rule| (!rule.user().is_empty()).then(|| (rule.user().to_owned(), rule.reference.clone()));
    for (user, rule) in summaries(services, Find::eq("enabled", true), owned).await? {
        users.entry(user).or_default().rules.push(rule);
    }
    let unfinished = Status::ALL.into_iter().filter(|status| !status.is_completed());
    let unfinished = Find::filter(Condition::In("status", unfinished.map(|status| status.as_str().into()).collect()));
    let busy = services.store.distinct(Execution::COLLECTION, "user", &unfinished, MAX_USERS_WITH_EXECUTIONS).await?;
    for user in texts(busy) {
        users.entry(user).or_default().has_unfinished_executions = true;
    }
    Ok(users)
}

async fn notes(ctx: &RequestContext, teams: &Teams) -> Result<Vec<String>> {
    let services = ctx.services();
    let mut notes = vec!["Anyone else who signs in or sends chat commands needs a role or a shared action.".to_owned()];
    if ctx.gateway.options.auth.sync_groups {
        notes.push("Users get the roles of their groups the next time they sign in.".to_owned());
    }
    if !teams.is_empty() {
        let names = shortened(teams.iter().map(|team| team.name.clone()).collect());
        notes.push(format!("The packs of these teams become limited to what their team may do: {names}."));
    }
    let with_sudo = |action: Action| {
        let has_sudo = action.parameters.get("sudo").is_some_and(|schema| schema["default"] == true);
        let runner = action.capabilities();
        (has_sudo && runner.place == model::runner::Place::Process && runner.control("sudo").is_some())
            .then_some(action.reference)
    };
    let actions = summaries(services, Find::eq("enabled", true), with_sudo).await?;
    if !actions.is_empty() {
        let (user, actions) = (&services.settings.system_user, shortened(actions));
        notes.push(format!("By default, local actions with sudo get only what sudoers allows {user}: {actions}."));
    }
    Ok(notes)
}

fn shortened(mut names: Vec<String>) -> String {
    names.sort();
    if names.len() > MAX_NAMES {
        let more = names.split_off(MAX_NAMES).len();
        names.push(format!("and {more} more"));
    }
    names.join(", ")
}
