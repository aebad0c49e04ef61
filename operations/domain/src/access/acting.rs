//! The identity of a team's content. Its maintainers write it, so it has the team's rights, whoever starts it.

use std::borrow::Cow;
use std::sync::Arc;

use model::{Execution, ExecutionContext, OwnedPrincipal, Principal, Rule, Team, Teams};
use serde_json::Value;

use crate::{DomainError, Result, Services};

/// Member of a rule's context which says that its owner had only a share of the action.
pub const BY_SHARE: &str = "by_share";

/// Returns the team that has a pack.
pub async fn principal_of_pack(services: &Services, pack: &str) -> Result<Option<OwnedPrincipal>> {
    Ok(services.rbac.teams().await?.of_pack(pack).map(|team| team.principal().into()))
}

/// Returns the operating-system user of the team that has a pack.
pub async fn os_user_of_pack(services: &Services, pack: &str) -> Result<Option<String>> {
    Ok(services.rbac.teams().await?.of_pack(pack).and_then(|team| team.os_user.clone()))
}

/// Returns the operating-system user of the team that an execution acts as. Fails if that team has been removed.
pub async fn os_user_of_execution(services: &Services, context: &ExecutionContext) -> Result<Option<String>> {
    let Some(name) = context.server.acting_team.as_deref().filter(|_| services.rbac.is_on()) else { return Ok(None) };
    match services.rbac.teams().await?.get(name) {
        Some(team) => Ok(team.os_user.clone()),
        None => Err(DomainError::Invalid(format!("The execution acts as team \"{name}\", which no longer exists."))),
    }
}

/// Returns the user who saved a rule through the API. Rules of packs name none, or the system user.
pub fn owner(services: &Services, rule: &Rule) -> Option<String> {
    let user = rule.context.get("user").and_then(Value::as_str);
    user.filter(|user| *user != services.settings.system_user).map(str::to_owned)
}

/// Returns the team that now has the packs of the workflows that act as `former`, from this many levels above an execution.
fn present_team<'a>(teams: &'a Teams, execution: &Execution, above: usize, former: &str) -> Option<&'a Team> {
    // Beyond the root, a client has written the contexts.
    let levels = execution.context.levels().take(execution.depth.saturating_add(1)).skip(above);
    let levels = levels.take_while(|level| level.server.acting_team.as_deref() == Some(former));
    levels.filter_map(|level| level.pack.as_deref()).find_map(|pack| teams.of_pack(pack))
}

/// Returns the team of a [current] execution, or of the workflow that calls it, if that team was removed and not renamed.
pub(crate) fn removed_team<'a>(teams: &Teams, execution: &'a Execution) -> Option<&'a str> {
    let caller = execution.parent.and(execution.calling_team());
    let caller = caller.filter(|name| present_team(teams, execution, 1, name).is_none());
    execution.context.server.acting_team.as_deref().into_iter().chain(caller).find(|name| teams.get(name).is_none())
}

/// Returns the team that now has the pack for which an execution acts as another one.
fn successor<'a>(teams: &'a Teams, execution: &Execution) -> Option<&'a Team> {
    let former = execution.context.server.acting_team.as_deref()?;
    let of_action = present_team(teams, execution, 0, former);
    let rule = execution.cause.as_ref().filter(|_| execution.context.requester() == Some(Principal::Team(former)));
    of_action.or_else(|| teams.of_ref(&rule?.rule_ref)).filter(|team| team.name != former)
}

/// Lets an execution act as the present team of its pack, after its team was renamed or the pack has moved. Returns
/// `false` if nothing changes.
pub fn follow_pack(teams: &Teams, execution: &mut Execution) -> bool {
    let (Some(team), Some(former)) = (successor(teams, execution), execution.context.server.acting_team.get().cloned())
    else {
        return false;
    };
    if execution.calling_team() == Some(former.as_str())
        && let Some(parent) = execution.context.parent.get_mut()
    {
        Arc::make_mut(parent).server.acting_team.set(team.name.as_str());
    }
    execution.context.server.acting_team.set(team.name.as_str());
    let authors = execution.authors.iter_mut().chain(&mut execution.notify_authors);
    for author in authors.filter(|author| author.as_principal() == Principal::Team(&former)) {
        *author = team.principal().into();
    }
    if execution.context.requester() == Some(Principal::Team(&former)) {
        execution.context.user.set(team.principal().to_string());
    }
    true
}

/// Like [`follow_pack`], for an execution that is only read.
pub async fn current<'a>(services: &Services, execution: &'a Execution) -> Result<Cow<'a, Execution>> {
    let mut current = Cow::Borrowed(execution);
    if execution.context.server.acting_team.is_present() {
        let teams = services.rbac.teams().await?;
        if successor(&teams, execution).is_some() {
            follow_pack(&teams, current.to_mut());
        }
    }
    Ok(current)
}

/// Returns the team of an execution's action, if the execution was requested without one.
pub(crate) fn joined_team<'a>(teams: &'a Teams, execution: &Execution) -> Option<&'a Team> {
    teams.of_ref(&execution.action).filter(|_| !execution.context.server.acting_team.is_present())
}

/// Lets an execution that is about to start act as its [joined team](joined_team), whose maintainers now write its code.
pub(crate) fn join_team(team: &Team, execution: &mut Execution) {
    execution.context.server.acting_team.set(team.name.as_str());
    if execution.notify.is_some() {
        // Notifications are rendered as the team.
        execution.notify_authors.extend(execution.context.requester().map(OwnedPrincipal::from));
    }
}
