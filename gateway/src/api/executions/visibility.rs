//! Selection of the executions that lists and the event stream show to a caller: under isolation the caller's own, and
//! for members of teams or with `rbac.filter_executions` those on which the caller has `execution_view`.

use std::collections::BTreeSet;

use auth::{Permission, Target};
use model::{Execution, Key, NamePattern, Principal, Resource};
use store::{Condition, Query as Find};

use crate::api::texts;
use crate::auth::authorization::{find_target, require_global, require_usable};
use crate::http::{RequestContext, Result, RouteAccess};
use crate::lookup;

const LIST: Permission = Permission::ExecutionList;
const VIEW: Permission = Permission::ExecutionView;
/// Maximum number of actions that one search finds in the history. Executions of further ones are left out.
const MAX_ACTIONS: u64 = 10_000;
/// Number of packs above which one search of all actions is faster than one for each pack.
const MAX_SEARCHES: usize = 8;

fn can_on_all(ctx: &RequestContext, permission: Permission) -> bool {
    ctx.identity.can_use(permission) && ctx.identity.grants.can_on_all(permission)
}

fn can_on(ctx: &RequestContext, permission: Permission, target: &Target) -> bool {
    ctx.identity.can_use(permission) && ctx.identity.grants.can_on(permission, target)
}

/// Returns 403 unless the caller may list executions, or has shares and asks only for those that it may view.
pub fn require_list(ctx: &RequestContext, only_viewable: bool) -> Result<()> {
    if only_viewable && ctx.identity.grants.has_shares() {
        require_usable(&ctx.identity, LIST)?;
    } else {
        require_global(&ctx.identity, LIST)?;
    }
    ctx.note_permitted(LIST);
    Ok(())
}

/// Returns `true` if some executions may be hidden from the caller for lack of a permission.
pub fn is_filtered(ctx: &RequestContext) -> bool {
    let grants = &ctx.identity.grants;
    let lists_in_part = ctx.route.spec.access == RouteAccess::CheckedByHandler(LIST)
        && (!grants.can(LIST) || grants.scope(LIST).is_some());
    (ctx.services().settings.filter_executions || lists_in_part || ctx.scope().is_some()) && !can_on_all(ctx, VIEW)
}

/// Returns `true` unless the filter hides a user's executions with these [governing actions](Execution::governing_actions).
pub fn passes_filter<'a>(ctx: &RequestContext, actions: impl Iterator<Item = &'a str>, user: Option<&str>) -> bool {
    let target = || Target { owner: user.map(str::to_owned), ..Target::any_action(actions) };
    !is_filtered(ctx) || can_on(ctx, VIEW, &target())
}

pub fn shows(ctx: &RequestContext, execution: &Execution) -> bool {
    ctx.isolated_user().is_none_or(|user| execution.user() == Some(user))
        && passes_filter(ctx, execution.governing_actions(), execution.user())
}

/// Returns the conditions that narrow the `given` ones to the executions that the caller sees.
pub async fn conditions(ctx: &RequestContext, given: &[Condition]) -> Result<Vec<Condition>> {
    let mut conditions = Vec::from_iter(ctx.isolated_user().map(|user| Condition::Eq("user", user.into())));
    if is_filtered(ctx) {
        conditions.extend(permitted(ctx, VIEW, given).await?);
    }
    Ok(conditions)
}

/// Returns the conditions that narrow the `given` ones to the executions on which the caller has a permission.
pub async fn permitted(ctx: &RequestContext, permission: Permission, given: &[Condition]) -> Result<Vec<Condition>> {
    let Some(actions) = permitted_actions(ctx, permission).await? else { return Ok(Vec::new()) };
    // The store checks each alternative against the earlier ones. In this order, its indexes are enough for that.
    let started = vec![Condition::among("user", permitted_users(ctx, permission))];
    for condition in given {
        match condition {
            Condition::Absent("parent") => {
                return Ok(Condition::any([started, vec![Condition::In("action", actions)]]));
            }
            // The parent also answers for tasks that were stored without the key `root_action`.
            Condition::Eq("parent", Key::Text(id)) => {
                if let Some(parent) = lookup::by_id::<Execution>(ctx.services(), id).await?
                    && can_on(ctx, permission, &find_target(ctx.services(), &parent).await?)
                {
                    return Ok(Vec::new());
                }
            }
            _ => {}
        }
    }
    let roots = vec![Condition::Absent("parent"), Condition::In("action", actions.clone())];
    let tasks = vec![Condition::In("root_action", actions.clone())];
    Ok(Condition::any([started, roots, tasks, vec![Condition::In("nested_run", actions)]]))
}

/// Returns the users on whose executions the caller has a permission, whatever the action: at most the caller and its teams.
fn permitted_users(ctx: &RequestContext, permission: Permission) -> BTreeSet<String> {
    let teams = ctx.identity.grants.team_scope().teams.iter().map(|team| Principal::Team(team).to_string());
    let is_permitted =
        |user: &String| can_on(ctx, permission, &Target { owner: Some(user.clone()), ..Target::default() });
    teams.chain([ctx.identity.user.clone()]).filter(is_permitted).collect()
}

/// Returns the actions on which the caller has a permission, at least those with executions; `None` if it has it on all.
pub async fn permitted_actions(ctx: &RequestContext, permission: Permission) -> Result<Option<Vec<Key>>> {
    if can_on_all(ctx, permission) {
        return Ok(None);
    }
    let patterns = ctx.identity.grants.actions_with(permission);
    let whole = patterns.iter().filter(|pattern| pattern.prefix().is_none());
    let mut actions: BTreeSet<String> = whole.map(NamePattern::to_string).collect();
    let mut prefixes: Vec<&str> = patterns.iter().filter_map(NamePattern::prefix).collect();
    if prefixes.len() > MAX_SEARCHES {
        prefixes = vec![""];
    }
    for prefix in prefixes {
        // The history also has actions that no longer exist.
        let find = Find::filter(Condition::Prefix("action", prefix.to_owned()));
        actions
            .extend(texts(ctx.services().store.distinct(Execution::COLLECTION, "action", &find, MAX_ACTIONS).await?));
    }
    actions.retain(|action| can_on(ctx, permission, &Target::action(action)));
    Ok(Some(actions.into_iter().map(Key::from).collect()))
}
