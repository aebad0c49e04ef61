//! Messages about the cluster's redundancy. It belongs to no team, so the routes of teams don't report it.

use model::cluster::redundancy::{RedundancyChange, RedundancyState};
use model::outbox::{Notification, NotificationKind};
use model::route::RouteEvent;
use model::{Id, OutboxMessage, TriggerInstance};

use super::messages::{facts, time};
use crate::triggers::payload;
use crate::{Result, Services, outbox};

pub(crate) async fn on_change(services: &Services, instance: &TriggerInstance) -> Result<()> {
    let Some(message) = payload(instance).map(message) else { return Ok(()) };
    let (routes, teams) = (services.catalog.routes().await?, services.rbac.teams().await?);
    for route in routes.iter() {
        if route.enabled && route.reports(RouteEvent::Redundancy) && teams.of_pack(&route.pack).is_none() {
            let id = Id::derive(
                "route-redundancy",
                instance.occurrence_time,
                &[&route.id.to_string(), &instance.id.to_string()],
            );
            outbox::add(services, &OutboxMessage::for_route(id, route, message.clone(), services.now())).await?;
        }
    }
    Ok(())
}

fn message(RedundancyChange { redundancy, since, web_url }: RedundancyChange) -> Notification {
    let lost = redundancy.components.iter().filter(|component| component.state == RedundancyState::Lost);
    let lost = Vec::from_iter(lost.map(|component| component.title.as_str()));
    let (kind, subject) = if lost.is_empty() {
        (NotificationKind::Recovered, "Recovered: cluster redundancy".to_owned())
    } else {
        (NotificationKind::Redundancy, format!("Redundancy lost: {}", lost.join(", ")))
    };
    let mut paragraphs = vec![redundancy.summary];
    for component in redundancy.components.iter().filter(|component| component.state == redundancy.state) {
        let advice = component.advice.as_ref();
        paragraphs.extend(advice.map(|advice| format!("{}: {}\n{advice}", component.title, component.summary)));
    }
    let mut message = Notification::new(kind, subject, paragraphs.join("\n\n"));
    message.facts = facts([("First reported", Some(time(since)))]);
    message.incident = Some(format!("redundancy-{}", since.as_micros()));
    message.link = Some(web_url);
    message
}
