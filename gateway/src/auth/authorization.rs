//! Permission checks of all requests: each row of the route table names a permission. This module finds the resource
//! that the path names and checks the caller's grants on it ([`auth::Grants`]).
//!
//! Where the body names the resource, the row has the access `CheckedByHandler`, and its handler calls
//! [`RequestContext::require`](crate::http::RequestContext::require).

use auth::{Grants, Permission, ResourceKind, Target};
use domain::Services;
use domain::access::acting;
use domain::rendering::authorship::SavedContent;
use domain::triggers::ownership::team_of_inquiry;
use model::{
    Action, ActionAlias, Execution, OwnedPrincipal, Pack, Policy, Rule, RuleEnforcement, RunnerType, SensorType,
    Trigger, TriggerInstance, Versioned,
};
use store::StoreExt;

use super::Identity;
use super::host_approvers::{self, Mandate};
use super::passwords::find_user;
use super::team_events::TeamEvents;
use crate::http::query::Params;
use crate::http::{ApiError, Result};
use crate::lookup::{self, by_id, by_ref};

/// Returns the target of an execution, on which the permissions on its governing actions count. If these are unknown, only
/// system roles apply.
pub fn target_of(execution: &Execution) -> Target {
    Target {
        shown: Some(format!("execution:{}", execution.id)),
        owner: Some(execution.user().unwrap_or_default().to_owned()),
        ..Target::any_action(execution.governing_actions())
    }
}

/// Like [`target_of`], but looks up the outermost workflow of a task that doesn't record it.
pub async fn find_target(services: &Services, execution: &Execution) -> Result<Target> {
    let mut target = target_of(execution);
    if execution.governing_action().is_none() {
        target.alternatives.extend(lookup::governing_action(services, execution).await?.as_deref().map(Target::action));
    }
    Ok(target)
}

/// Returns 403 if the user sees a team's workflow only as its caller. Its variables have the team's settings and keys.
pub async fn require_insight(services: &Services, identity: &Identity, workflow: &Execution) -> Result<()> {
    let teams = services.rbac.teams().await?;
    let workflow = acting::current(services, workflow).await?;
    let of_action = teams.of_ref(&workflow.action).map(|team| team.name.as_str());
    let Some(team) = of_action.or(workflow.context.server.acting_team.as_deref()) else { return Ok(()) };
    let is_own = |action: &&str| teams.of_ref(action).is_some_and(|owner| owner.name == team);
    let actions = workflow.governing_actions().filter(is_own).chain([workflow.action.as_str()]);
    let target = Target { team: Some(team.to_owned()), ..Target::any_action(actions) };
    if identity.grants.can_on(Permission::ExecutionView, &target) {
        return Ok(());
    }
    Err(ApiError::forbidden(format!("Only team \"{team}\" can read the variables and settings of this workflow.")))
}

/// Returns `true` if the user has this permission as the creator of the policy that `text` names. Grants can't name a
/// policy by its pack, so its creator would otherwise be unable to take it back.
pub async fn has_as_creator(services: &Services, user: &str, permission: Permission, text: &str) -> Result<bool> {
    if !matches!(permission, Permission::PolicyView | Permission::PolicyDelete) {
        return Ok(false);
    }
    let Some(policy) = by_ref::<Policy>(services, text).await? else { return Ok(false) };
    Ok(SavedContent::from_policy(&policy).author(services).await? == Some(OwnedPrincipal::parse(user)))
}

/// Returns 403 with "User … doesn't have required permission …".
pub fn permission_error(user: &str, permission: Permission, uid: Option<&str>) -> ApiError {
    let on = uid
        .filter(|_| !permission.is_global() || permission.is_per_pack())
        .map(|uid| format!(" on resource \"{uid}\""))
        .unwrap_or_default();
    ApiError::forbidden(format!("User \"{user}\" doesn't have required permission \"{permission}\"{on}"))
        .permission(permission)
}

/// Returns 403 if the caller's token is limited to other permissions.
pub fn require_usable(identity: &Identity, permission: Permission) -> Result<()> {
    if identity.can_use(permission) {
        return Ok(());
    }
    let listed = identity.permissions.as_deref().unwrap_or_default().iter().map(String::as_str);
    let needed = Vec::from_iter(listed.chain([permission.as_str()]));
    let fault = format!(
        "The token of this action doesn't have the permission \"{permission}\". Write this line in pack.yaml, or in the \
         rule that limits the action: permissions: [{}]",
        needed.join(", ")
    );
    Err(ApiError::forbidden(fault).permission(permission))
}

/// Returns 403 if the caller's token is limited. No permission covers ending sessions, even those of its own user.
pub fn require_right_to_sign_out(identity: &Identity) -> Result<()> {
    if identity.permissions.is_some() {
        return Err(ApiError::forbidden(
            "The token of this action is limited to some permissions, and can't end sessions.",
        ));
    }
    Ok(())
}

/// Returns 403 unless the caller has a global permission.
pub fn require_global(identity: &Identity, permission: Permission) -> Result<()> {
    require_usable(identity, permission)?;
    if identity.grants.can(permission) { Ok(()) } else { Err(permission_error(&identity.user, permission, None)) }
}

/// Returns 403 unless the caller has the permission on this resource, and isolation doesn't hide it.
pub fn require_on(identity: &Identity, permission: Permission, target: &Target) -> Result<()> {
    require_usable(identity, permission)?;
    let shown = target.shown.as_ref().unwrap_or(&target.uid);
    if !identity.grants.can_on(permission, target) {
        return Err(permission_error(&identity.user, permission, Some(shown)));
    }
    match &target.owner {
        Some(owner) if identity.isolated && *owner != identity.user => Err(ApiError::forbidden(format!(
            "User \"{}\" doesn't have access to resource \"{shown}\" due to resource permission isolation.",
            identity.user
        ))),
        _ => Ok(()),
    }
}

/// Returns 403 for users who have only shares, and for added users without a role. Other users need only a login, as in
/// StackStorm.
pub async fn require_insider(services: &Services, identity: &Identity) -> Result<()> {
    if identity.grants.has_more_than_shares() {
        return Ok(());
    }
    if identity.grants.has_shares()
        || find_user(services, &identity.user).await?.is_some_and(|user| user.account.is_managed)
    {
        return Err(ApiError::forbidden(format!("User \"{}\" needs a role to view this.", identity.user)));
    }
    Ok(())
}

/// Checks a row's permission before the handler runs: 403 unless the caller has it on the resource that the path names,
/// 404 if there is no such resource.
pub async fn check(services: &Services, identity: &Identity, permission: Permission, params: &Params) -> Result<()> {
    require_usable(identity, permission)?;
    // The web UI shows packs' icons to everybody who is logged in.
    let is_icon = permission == Permission::PackView && params.get("path") == "icon.png";
    // The handler limits this list to the caller's actions.
    let is_shared_list = permission == Permission::InquiryList && identity.grants.has_shares();
    if is_icon || is_shared_list || identity.is_admin_for(permission) {
        return Ok(());
    }
    if permission.kind() == ResourceKind::Inquiry
        && !identity.grants.can(permission)
        && Box::pin(is_asked(services, identity, permission, params)).await?
    {
        return Ok(());
    }
    let Some(text) = params.first().filter(|_| !is_enough(&identity.grants, permission)) else {
        return require_global(identity, permission);
    };
    if has_as_creator(services, &identity.user, permission, text).await?
        || Box::pin(is_listed(services, identity, permission, text)).await?
    {
        return Ok(());
    }
    let target = find(services, identity, permission.kind(), text).await?;
    require_on(identity, permission, &target)
}

/// Returns `true` if the inquiry in the request's path comes from a policy on hosts that names the caller.
///
/// For a list, it is enough that any such policy names the caller, because the handler filters the list.
async fn is_asked(services: &Services, identity: &Identity, permission: Permission, params: &Params) -> Result<bool> {
    if permission == Permission::InquiryList {
        return Ok(!Mandate::of(services, identity).await?.is_empty());
    }
    match by_id::<Execution>(services, params.first().unwrap_or_default()).await? {
        Some(question) => host_approvers::is_named(services, identity, &question).await,
        None => Ok(false),
    }
}

/// Returns `true` if the permission is decided without a resource. Callers without the global permission on inquiries
/// may have one on the workflow's action, and maintainers have some on their packs.
fn is_enough(grants: &Grants, permission: Permission) -> bool {
    if permission.is_per_pack() {
        return grants.can(permission) || !grants.can_on_some(permission);
    }
    permission.is_global() && (permission.kind() != ResourceKind::Inquiry || grants.can(permission))
}

/// Returns the resource that a path names; 404 if there is none.
async fn find(services: &Services, identity: &Identity, kind: ResourceKind, text: &str) -> Result<Target> {
    let in_pack = |pack: &str, name: &str| Target::in_pack(kind.as_str(), pack, name);
    let found = match kind {
        ResourceKind::Action => by_ref::<Action>(services, text).await?.map(|row| in_pack(&row.pack, &row.name)),
        ResourceKind::ActionAlias => {
            by_ref::<ActionAlias>(services, text).await?.map(|row| in_pack(&row.pack, &row.name))
        }
        ResourceKind::SensorType => {
            by_ref::<SensorType>(services, text).await?.map(|row| in_pack(&row.pack, &row.name))
        }
        ResourceKind::Policy => by_ref::<Policy>(services, text).await?.map(|row| in_pack(&row.pack, &row.name)),
        ResourceKind::Rule => by_ref::<Rule>(services, text).await?.map(|row| {
            let owner = row.context.get("user").and_then(|user| user.as_str()).unwrap_or_default();
            Target { owner: Some(owner.to_owned()), ..in_pack(&row.pack, &row.name) }
        }),
        ResourceKind::Trigger => by_ref::<Trigger>(services, text).await?.map(|row| Target::plain(row.doc.uid)),
        ResourceKind::Timer => {
            let trigger = by_ref::<Trigger>(services, text).await?;
            trigger.map(|row| Target::plain(format!("timer:{}:{}", row.pack, row.name)))
        }
        ResourceKind::Execution => Some(find_target(services, &execution(services, identity, text).await?.doc).await?),
        ResourceKind::Inquiry => {
            Some(find_inquirer(services, &execution(services, identity, text).await?.doc).await?.1)
        }
        ResourceKind::RuleEnforcement => {
            let row = by_id::<RuleEnforcement>(services, text).await?;
            let row = row.ok_or_else(|| ApiError::unknown_id(text))?;
            let (pack, name) = row.rule.reference.split_once('.').unwrap_or_default();
            let shown = Some(format!("rule_enforcement:{}", row.id));
            Some(Target { shown, ..Target::in_pack("rule", pack, name) })
        }
        ResourceKind::RunnerType => {
            let name = by_id::<RunnerType>(services, text).await?.map_or_else(|| text.to_owned(), |row| row.doc.name);
            Some(Target::plain(format!("runner_type:{name}")))
        }
        ResourceKind::Pack => {
            let pack = by_id::<Pack>(services, text).await?.map_or_else(|| text.to_owned(), |row| row.doc.reference);
            Some(Target::pack(&pack))
        }
        ResourceKind::ApiKey => {
            let key = lookup::api_key(services, text).await?;
            let key = key.ok_or_else(|| ApiError::not_found("There is no such API key."))?;
            Some(Target { owner: Some(key.user.clone()), ..Target::plain(key.uid.clone()) })
        }
        ResourceKind::PolicyType => Some(Target::plain(format!("policy_type:{}", text.replacen('.', ":", 1)))),
        ResourceKind::Host => Some(Target::host(&domain::hosts::read(services, text).await?.doc)),
        ResourceKind::Webhook => Some(Target::webhook(text)),
        ResourceKind::Trace => {
            Some(Target::plain(text.parse().map_or_else(|_| "trace:".to_owned(), model::execution::trace::uid_of)))
        }
        // The path contains the name of these resources.
        ResourceKind::KeyValuePair | ResourceKind::Stream | ResourceKind::Pool | ResourceKind::Audit => {
            Some(Target::plain(format!("{}:{text}", kind.as_str())))
        }
    };
    found.ok_or_else(|| ApiError::unknown_ref(text))
}

/// Returns the workflow that asks, and the target of its inquiry: whoever may run the workflow may respond.
pub async fn find_inquirer(services: &Services, asks: &Execution) -> Result<(Option<Versioned<Execution>>, Target)> {
    let parent = match asks.parent {
        Some(parent) => services.store.read::<Execution>(parent).await?,
        None => None,
    };
    let teams = services.rbac.teams().await?;
    let team = team_of_inquiry(&teams, asks, parent.as_deref()).map(|team| team.name.clone());
    let target = match &parent {
        // For a step in a nested list, the permission is checked on the workflow that contains the list.
        Some(list) if asks.context.task().is_some() => Target::action(list.registered_action()),
        Some(parent) => Target::action(&parent.action),
        None => Target::plain("inquiry"),
    };
    Ok((parent, Target { shown: Some("inquiry".to_owned()), team, ..target }))
}

/// Returns `true` if a member of teams may view a resource that none of them owns alone, because its lists show it.
async fn is_listed(services: &Services, identity: &Identity, permission: Permission, text: &str) -> Result<bool> {
    let Some(scope) = identity.grants.scope(permission) else { return Ok(false) };
    Ok(match permission {
        Permission::InquiryView | Permission::TraceView => {
            if let Some(execution) = by_id::<Execution>(services, text).await? {
                identity.grants.can_on(Permission::ExecutionView, &find_target(services, &execution).await?)
            } else if let Some(instance) = by_id::<TriggerInstance>(services, text).await? {
                TeamEvents::find(services, scope).await?.has(&instance)
            } else {
                false
            }
        }
        Permission::TimerView => match by_ref::<Trigger>(services, text).await? {
            Some(timer) => TeamEvents::find(services, scope).await?.has_trigger(&timer),
            None => false,
        },
        _ => false,
    })
}

async fn execution(services: &Services, identity: &Identity, text: &str) -> Result<Versioned<Execution>> {
    lookup::execution(services, text, identity.user_of_last()).await?.ok_or_else(|| ApiError::unknown_id(text))
}
