//! Messages that somebody asks for: those of `core.notify`, and samples.

use model::outbox::{Notification, NotificationKind};
use model::route::RouteDestination;
use model::{Execution, Id, OutboxMessage, OwnedPrincipal, ResourceSnapshot, Route};
use store::{Query, StoreExt};

use super::messages::facts;
use crate::{DomainError, Result, Services, outbox};

/// Adds an execution's message to the outbox, once, and returns its id.
pub async fn send(services: &Services, execution: &Execution, route: &str, mut message: Notification) -> Result<Id> {
    require_senders(services, execution, route).await?;
    let Some(found) = services.store.find_first::<Route>(&Query::eq("ref", route)).await? else {
        let text = format!("The route \"{route}\" doesn't exist. Name it as PACK.NAME, as \"st2 route list\" does.");
        return Err(DomainError::Invalid(text));
    };
    require_enabled(&found)?;
    if matches!(found.destination, RouteDestination::Mail(_)) {
        outbox::check_files(&message.files)?;
    }
    message.link = Some(services.settings.execution_url(execution.parent.unwrap_or(execution.id)));
    let id = Id::derive("route-message", execution.start_timestamp, &[&execution.id.to_string()]);
    outbox::add(services, &OutboxMessage::for_route(id, &found, message, services.now())).await?;
    Ok(id)
}

/// Makes one attempt to deliver a sample. Returns the reason if it fails.
pub async fn send_sample(services: &Services, route: &Route, user: &str) -> Result<Option<String>> {
    require_enabled(route)?;
    let subject = format!("Test of the route {}", route.reference);
    let mut message =
        Notification::new(NotificationKind::Test, subject, "The route works. You don't need to do anything.");
    let events = Vec::from_iter(route.events.iter().map(|event| event.as_str())).join(", ");
    message.facts = facts([("Sent by", Some(user.to_owned())), ("Events", Some(events))]);
    message.link = Some(services.settings.webui_base_url.clone());
    Ok(outbox::send_sample(services, route, message).await?.err())
}

fn require_enabled(route: &Route) -> Result<()> {
    if route.enabled {
        Ok(())
    } else {
        Err(DomainError::Invalid(format!("The route \"{}\" is disabled.", route.reference)))
    }
}

/// Fails unless everyone who has chosen the route may use it. That takes the right to run an action with the same ref.
async fn require_senders(services: &Services, execution: &Execution, route: &str) -> Result<()> {
    let Some(rights) = services.rbac.rights() else { return Ok(()) };
    let actor = match execution.context.acting_team() {
        Some(team) => Some(team.into()),
        None => rule_owner(services, execution).await?.map(OwnedPrincipal::from),
    };
    let mut senders = execution.admitted_for.clone();
    senders.extend(actor);
    for sender in senders {
        if !rights.can_execute(sender.as_principal(), route).await? {
            return Err(DomainError::Invalid(format!(
                "\"{sender}\" may not send through the route \"{route}\". That requires the permission \
                 \"action_execute\" on its pack, or the route in a team's `uses`."
            )));
        }
    }
    Ok(())
}

/// Returns the user who had saved an execution's rule through the API when it fired.
async fn rule_owner(services: &Services, execution: &Execution) -> Result<Option<String>> {
    let Some(cause) = &execution.cause else { return Ok(None) };
    let rule = services.store.read::<ResourceSnapshot>(cause.rule).await?;
    let user = rule.and_then(|rule| rule.body["context"]["user"].as_str().map(str::to_owned));
    Ok(user.filter(|user| *user != services.settings.system_user))
}
