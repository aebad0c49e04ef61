//! Squall's own format for webhooks. Its texts are complete and unchanged.

use model::outbox::RouteMessage;
use model::{Object, OutboxMessage};
use serde_json::{Value, json};

pub fn body(message: &OutboxMessage, route: &RouteMessage) -> Value {
    let notification = &route.notification;
    let facts: Object = notification.facts.iter().map(|fact| (fact.name.clone(), json!(fact.value))).collect();
    let files: Value = notification.files.iter().map(|file| json!({"name": file.name, "size": file.size})).collect();
    json!({
        "id": message.id,
        "time": message.created_at,
        "route": route.reference,
        "event": notification.kind,
        "incident": notification.incident,
        "subject": notification.subject,
        "text": notification.text,
        "facts": facts,
        "link": notification.link,
        "files": files,
        "items": notification.items,
    })
}
