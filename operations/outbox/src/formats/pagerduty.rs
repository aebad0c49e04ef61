//! Version 2 of PagerDuty's Events API.

use model::outbox::{NotificationKind, RouteMessage};
use model::{Id, Object, OutboxMessage};
use serde_json::{Value, json};

use super::{LINK_LABEL, MAX_FACT_BYTES, facts, shorten, subject};

const MAX_KEY_BYTES: usize = 255;
const MAX_TEXT_BYTES: usize = 100_000;

pub fn body(message: &OutboxMessage, route: &RouteMessage, routing_key: &str) -> Value {
    let notification = &route.notification;
    let key = match &notification.incident {
        Some(incident) if incident.len() <= MAX_KEY_BYTES => incident.clone(),
        Some(incident) => Id::of_content(incident.as_bytes()).to_string(),
        None => message.id.to_string(),
    };
    let severity = match notification.kind {
        NotificationKind::Recovered | NotificationKind::Rejected => {
            return json!({"routing_key": routing_key, "event_action": "resolve", "dedup_key": key});
        }
        NotificationKind::Failed | NotificationKind::Message => "error",
        NotificationKind::Late | NotificationKind::Redundancy | NotificationKind::Node => "warning",
        NotificationKind::Approval | NotificationKind::Test => "info",
    };
    let mut details = Object::from_iter([("Text".to_owned(), json!(shorten(&notification.text, MAX_TEXT_BYTES)))]);
    details
        .extend(facts(notification).into_iter().map(|fact| (fact.name, json!(shorten(&fact.value, MAX_FACT_BYTES)))));
    let links: Value = notification.link.iter().map(|link| json!({"href": link, "text": LINK_LABEL})).collect();
    json!({
        "routing_key": routing_key,
        "event_action": "trigger",
        "dedup_key": key,
        "client": "Squall",
        "links": links,
        "payload": {
            "summary": subject(notification),
            "source": route.reference,
            "severity": severity,
            "timestamp": message.created_at,
            "class": notification.kind,
            "custom_details": details,
        },
    })
}
