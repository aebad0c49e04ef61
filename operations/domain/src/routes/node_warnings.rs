//! Messages about the warnings of nodes. Nodes belong to no team, so the routes of teams don't report them.

use std::time::Duration;

use model::cluster::node_warning::{NodeWarning, ReportedWarning, WarningTopic};
use model::outbox::{Notification, NotificationKind};
use model::route::RouteEvent;
use model::{Execution, Id, OutboxMessage, Pack, Route};
use store::{Batch, Query, StoreExt};

use super::messages::{facts, time};
use crate::{Feature, Result, Services};

const REMINDER_INTERVAL: Duration = Duration::from_secs(24 * 3600);

/// Packs that every installation has.
const STANDARD_PACKS: [&str; 6] = ["chatops", "core", "debug", "default", "linux", "packs"];

/// Tells routes that a warning has begun, changed or ended, and reminds them daily. It can be repeated at any time.
pub async fn report(services: &Services, node: &str, topic: WarningTopic, warning: Option<&NodeWarning>) -> Result<()> {
    let (id, now) = (ReportedWarning::derive_id(node, topic), services.now());
    let stored = services.store.read::<ReportedWarning>(id).await?;
    let since = stored.as_ref().map_or(now, |stored| stored.since);
    let mut batch = Batch::new();
    let mut message = match (warning, &stored) {
        (None, None) => return Ok(()),
        (Some(warning), _) if warning.is_routine => return Ok(()),
        (Some(warning), Some(stored))
            if stored.title == warning.title && now < stored.reported_at.saturating_add(REMINDER_INTERVAL) =>
        {
            return Ok(());
        }
        (Some(warning), _) => {
            batch.put(stored.as_ref(), &ReportedWarning { id, title: warning.title.clone(), since, reported_at: now });
            let subject = format!("{} on {node}", warning.title);
            Notification::new(NotificationKind::Node, subject, describe(services, warning).await?)
        }
        (None, Some(stored)) => {
            batch.delete::<ReportedWarning>(id, Some(stored.rev));
            let text = format!("The warning \"{}\" no longer applies.", stored.title);
            Notification::new(NotificationKind::Recovered, format!("Recovered: {} on {node}", topic.as_str()), text)
        }
    };
    let routes = audience(services).await?;
    if routes.is_empty() && warning.is_some() || !services.supports(Feature::NODE_WARNINGS) {
        return Ok(());
    }
    message.facts = facts([("First reported", Some(time(since)))]);
    message.incident = Some(format!("node-{id}-{}", since.as_micros()));
    message.link = Some(services.settings.webui_base_url.clone());
    let messages = routes.iter().map(|route| OutboxMessage::for_route(Id::fresh(now), route, message.clone(), now));
    let messages = Vec::from_iter(messages);
    for message in &messages {
        batch.insert(message);
    }
    services.store.commit(batch).await?;
    messages.iter().for_each(|message| services.publish_change::<OutboxMessage>(message.id));
    Ok(())
}

async fn audience(services: &Services) -> Result<Vec<Route>> {
    let (routes, teams) = (services.catalog.routes().await?, services.rbac.teams().await?);
    let packs = services.store.find_all::<Pack>(&Query::all()).await?;
    let packs = Vec::from_iter(packs.into_iter().map(|pack| pack.doc));
    let routes = Vec::from_iter(routes.iter().map(|route| Route::clone(route)));
    Ok(recipients(routes, &packs, |pack| teams.of_pack(pack).is_some()))
}

/// Returns the routes that get the warnings of nodes: those with the event `node`. If there are none, returns the
/// routes that tell people of all failures. A route for only some packs or actions isn't used then, because it may lead
/// to outsiders.
pub fn recipients(mut routes: Vec<Route>, packs: &[Pack], has_team: impl Fn(&str) -> bool) -> Vec<Route> {
    routes.retain(|route| route.enabled && !has_team(&route.pack));
    if routes.iter().any(|route| route.reports(RouteEvent::Node)) {
        routes.retain(|route| route.reports(RouteEvent::Node));
    } else {
        routes
            .retain(|route| route.reports(RouteEvent::Failed) && route.is_read_by_people() && covers_all(route, packs));
    }
    routes
}

fn covers_all(route: &Route, packs: &[Pack]) -> bool {
    let has_all_actions = |pack: &str| {
        let starts_all = |prefix: &str| format!("{pack}.").starts_with(prefix);
        route.actions.is_empty() || route.actions.iter().any(|actions| actions.prefix().is_some_and(starts_all))
    };
    let own_packs = packs.iter().map(|pack| pack.reference.as_str()).filter(|pack| !STANDARD_PACKS.contains(pack));
    own_packs.chain([route.pack.as_str()]).all(|pack| route.covers(pack) && has_all_actions(pack))
}

async fn describe(services: &Services, warning: &NodeWarning) -> Result<String> {
    let mut paragraphs = vec![warning.text.clone()];
    for id in &warning.executions {
        let Some(execution) = services.store.read::<Execution>(*id).await? else { continue };
        let (began, url) = (time(execution.start_timestamp), services.settings.execution_url(*id));
        paragraphs.push(format!("{}, since {began}\n{url}", execution.label()));
    }
    Ok(paragraphs.join("\n\n"))
}
