//! The team that an execution acts as, and the limits for those who start it.
//!
//! The execution has the team's token and secrets. So only the team's maintainers may decide what it runs. Neither
//! may the users with whom an action is shared.

use std::collections::BTreeSet;

use model::access::rbac::GrantOrigin;
use model::origin::{Chooser, Marks};
use model::runner::Place;
use model::{Execution, Object, OwnedPrincipal, Principal, Team};
use serde_json::Value;

use super::{ExecutionRequest, Origin, ParameterSource, marking};
use crate::access::acting;
use crate::services::catalog::Plan;
use crate::{Denial, Feature, Result, Services};

/// Sets the team of a request: that of its action, else the one that asks for it.
pub(super) async fn assign(services: &Services, plan: &Plan, request: &mut ExecutionRequest) -> Result<()> {
    if request.gives_only_values {
        restrict_to_values(services, plan, request)?;
    }
    let Some(rights) = services.rbac.current_rights().await? else { return Ok(()) };
    let context = &mut request.context;
    if !context.server.acting_team.is_present()
        && let Some(name) = context.requester().and_then(Principal::as_team).map(str::to_owned)
    {
        context.server.acting_team.set(name);
    }
    if !matches!(request.source, ParameterSource::Caller) {
        request.requesting_team = context.server.acting_team.get().cloned();
    }
    let teams = rights.teams().await?;
    let team = teams.of_pack(&plan.action.pack);
    if let Some(team) = team {
        context.server.acting_team.set(team.name.as_str());
        // Its templates read the team's keys.
        request.marks.datastore = Marks::default();
        // Whoever may try a draft could also save it as the team's.
        request.draft_authors = vec![team.principal().into()];
    }
    if request.origin == Origin::Retry {
        return Ok(());
    }
    let user = OwnedPrincipal::from(request.requester(services));
    for writer in request.writers(services) {
        let (principal, action) = (writer.as_principal(), request.action.clone());
        let is_restricted = match team {
            Some(team) => principal != team.principal() && !rights.can_modify(principal, &action).await?,
            None => rights.origin(principal, &action).await?.or(request.former_grant) == Some(GrantOrigin::Share),
        };
        if let Some(parameter) = reserved_parameter(plan, &request.parameters, &request.unchanged).map(str::to_owned) {
            // The runners of approvals, inquiries and waits run no code, and their parameters are the action's input.
            let starts_process = plan.action.capabilities().place != Place::Node;
            match team {
                Some(team) if is_restricted => {
                    return Err(Denial::TeamParameter { team: team.name.clone(), action, parameter }.into());
                }
                None if is_restricted => return Err(Denial::SharedParameter { action, parameter }.into()),
                None if starts_process && rights.origin(principal, &action).await? == Some(GrantOrigin::Harmless) => {
                    return Err(Denial::RunnerParameter { action, parameter }.into());
                }
                _ => {}
            }
        }
        // A team's own work needs only the team's rights to hosts. Actions other than workflows check their writers
        // directly.
        let acting_team = request.context.acting_team();
        let is_used = team.is_none() && acting_team.is_some() && services.supports(Feature::MARKS);
        let is_team = acting_team == Some(principal);
        if plan.is_workflow() && (acting_team.is_none() || is_used) && !rights.is_admin(principal).await? {
            marking::mark(plan, request, &Chooser::Limited(writer.clone()));
            if is_team {
                marking::mark_surroundings(request, &Chooser::Limited(writer.clone()));
            }
        }
        if is_restricted {
            marking::mark(plan, request, &Chooser::Restricted(writer));
        }
    }
    if team.is_some() && request.notify.is_some() && !request.notify_authors.contains(&user) {
        // Notifications are rendered as the team.
        request.notify_authors.push(user);
    }
    Ok(())
}

/// Fails if an execution that was requested before its pack joined the team has a parameter that its writers may no longer
/// set. Executions don't record who wrote their rules.
pub(super) async fn require_joinable(services: &Services, team: &Team, execution: &Execution) -> Result<()> {
    let Some(rights) = services.rbac.rights() else { return Ok(()) };
    let plan = Plan::of_execution(services, execution).await?;
    let of_runner = execution.parameters.members_named(|name| plan.runner.runner_parameters.contains_key(name));
    let Some(parameter) = reserved_parameter(&plan, &of_runner, &BTreeSet::new()) else { return Ok(()) };
    let mut is_permitted = execution.cause.is_none();
    for writer in &execution.admitted_for {
        is_permitted &= rights.can_modify(writer.as_principal(), &execution.action).await?;
    }
    if is_permitted {
        return Ok(());
    }
    let (action, parameter) = (execution.action.clone(), parameter.to_owned());
    Err(Denial::TeamParameter { team: team.name.clone(), action, parameter }.into())
}

/// Returns a parameter with which the request's writer could run other code, or run it elsewhere.
fn reserved_parameter<'a>(plan: &Plan, parameters: &'a Object, unchanged: &BTreeSet<String>) -> Option<&'a str> {
    let parameter =
        parameters.iter().find(|(name, value)| !unchanged.contains(name.as_str()) && is_reserved(plan, name, value));
    parameter.map(|(name, _)| name.as_str())
}

fn is_reserved(plan: &Plan, name: &str, value: &Value) -> bool {
    let default = plan.parameters.get(name).map_or(&Value::Null, |schema| &schema["default"]);
    let is_set = !value.is_null() && value != default;
    is_set && plan.parameters.contains_key(name) && !plan.action.opens(name)
}

/// Makes the reserved parameters that a re-run inherits count as its requester's input, which [`assign`] checks.
pub(super) fn claim_reserved(plan: &Plan, request: &mut ExecutionRequest) {
    for name in std::mem::take(&mut request.unchanged) {
        let schema = plan.parameters.get(name.as_str());
        let is_fixed = schema.is_some_and(|schema| schema["immutable"] == true);

        if is_fixed || !request.parameters.get(name.as_str()).is_some_and(|value| is_reserved(plan, &name, value)) {
            request.unchanged.insert(name);
        } else if schema.is_some_and(|schema| expr::params::has_template(&schema["default"])) {
            // A rendered default looks like a given value, so it is rendered again.
            request.parameters.retain(|other, _| *other != name);
            request.inherited.retain(|other| *other != name);
        }
    }
}

/// Fails unless a user may repeat what a team's workflow or rule has started, which has that team's secrets. Operators may
/// repeat it as it was, and maintainers with changes.
pub(super) async fn require_rerun(
    services: &Services,
    user: &str,
    original: &Execution,
    changed: &BTreeSet<String>,
) -> Result<()> {
    let Some(rights) = services.rbac.rights() else { return Ok(()) };
    let teams = rights.teams().await?;
    let original = acting::current(services, original).await?;
    let Some(team) = original.context.server.acting_team.as_deref().and_then(|name| teams.get(name)) else {
        return Ok(());
    };
    let is_own_action = teams.of_ref(&original.action).is_some_and(|owner| owner.name == team.name);
    let user = Principal::parse(user);
    if user == team.principal() || (is_own_action && (original.parent.is_none() || original.secrets.is_none())) {
        return Ok(());
    }
    for all_actions in team.packs.iter().map(|pack| format!("{pack}.*")) {
        if rights.can_modify(user, &all_actions).await?
            || (changed.is_empty() && rights.can_execute(user, &all_actions).await?)
        {
            return Ok(());
        }
    }
    Err(Denial::TeamRerun { team: team.name.clone() }.into())
}

fn restrict_to_values(services: &Services, plan: &Plan, request: &mut ExecutionRequest) -> Result<()> {
    if let Some(parameter) = reserved_parameter(plan, &request.parameters, &request.unchanged).map(str::to_owned) {
        return Err(Denial::SharedParameter { action: request.action.clone(), parameter }.into());
    }
    let has_expression =
        |value| model::has_text(value, &|text| ["{{", "{%", "<%"].iter().any(|start| text.contains(start)));
    if services.settings.evaluate_untrusted_text && request.parameters.values().any(has_expression) {
        return Err(crate::DomainError::Invalid(
            "The parameters can't contain templates, because this node would evaluate them.".to_owned(),
        ));
    }
    request.untrusted.parameters.extend(request.parameters.keys().cloned());
    let caller = OwnedPrincipal::from(request.requester(services));
    marking::mark(plan, request, &Chooser::Restricted(caller));
    Ok(())
}
