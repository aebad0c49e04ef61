//! Sends the outbox's messages to the chat service.
//!
//! After an attempt whose outcome is unknown, the next one asks the service first ([`ChatService::has_received`]). A reply
//! or announcement that is given up is reported by a notice in its channel.

mod mentions;
mod parts;

use std::sync::Arc;

use async_trait::async_trait;
use domain::services::catalog::Plan;
use domain::{DomainError, Services};
use model::outbox::{Destination, Lane, RouteMessage};
use model::resource::to_object;
use model::{Execution, Object, OutboxMessage};
use outbox::{Attempt, SendError, SendOutcome, Sender, resolve_route};
use serde_json::{Value, json};
use store::{StoreError, StoreExt};

use self::parts::parts;
use crate::service::{ChatService, OutgoingMessage};

/// Field that marks the payload of a notice about a dropped message.
const NOTICE_FIELD: &str = "is_notice";

#[derive(Debug)]
pub struct ChatSender(pub Arc<dyn ChatService>);

#[async_trait]
impl Sender for ChatSender {
    fn lane(&self) -> Lane {
        Lane::Chat
    }

    async fn send(&self, services: &Services, attempt: &mut Attempt) -> Result<SendOutcome, StoreError> {
        let message = &attempt.message.doc;
        if let Some(routed) = &message.route {
            return Ok(self.notify(services, attempt, routed).await.unwrap_or_else(SendOutcome::Failed));
        }
        let payload = payload(services, message).await?;
        let parts = parts(&*self.0, message, &payload);
        if parts.is_empty() {
            let execution = message.execution.map(|id| id.to_string());
            let reason = "it has no text or no channel, or its execution no longer exists";
            tracing::error!(id = %message.id, channel = %message.channel, execution, reason, "dropping a chat message");
            return Ok(SendOutcome::Empty);
        }
        for part in parts.iter().skip(message.sent_parts) {
            // Only the first of these parts can have been sent before.
            if let Err(error) = self.send_part(part, std::mem::take(&mut attempt.is_uncertain)).await {
                return Ok(SendOutcome::Failed(error));
            }
            attempt.message.doc.sent_parts += 1;
            if attempt.message.sent_parts < parts.len() {
                attempt.save(services).await?;
            }
        }
        Ok(SendOutcome::Accepted)
    }

    async fn notice(
        &self,
        services: &Services,
        message: &OutboxMessage,
        reason: &str,
    ) -> Result<Option<OutboxMessage>, StoreError> {
        if message.route.is_some() {
            return Ok(None);
        }
        let notice = notice(message, &payload(services, message).await?, reason);
        Ok(notice.map(|notice| OutboxMessage::reply_to(&format!("dropped {}", message.id), notice, services.now())))
    }
}

impl ChatSender {
    /// Sends a notification to the channel that its route names now.
    async fn notify(
        &self,
        services: &Services,
        attempt: &Attempt,
        routed: &RouteMessage,
    ) -> Result<SendOutcome, SendError> {
        let route = resolve_route(services, routed).await?;
        let Destination::Chat { channel } = &route.destination else { return Ok(SendOutcome::Moved(Lane::Direct)) };
        let (text, extra) = self.0.format_notification(&routed.notification);
        let part = OutgoingMessage {
            id: attempt.message.id.to_string(),
            channel: channel.clone(),
            thread: None,
            recipient: None,
            text,
            extra,
            can_mention: false,
            created_at: attempt.message.created_at,
        };
        match self.send_part(&part, attempt.is_uncertain).await.map_err(|error| error.masked(&route)) {
            // The route's channel can be corrected.
            Err(SendError::Permanent(reason)) => Err(SendError::Transient(format!(
                "The chat service refused the message: {reason}. Check `channel`, and that the bot is a member of it."
            ))),
            sent => sent.map(|()| SendOutcome::Accepted),
        }
    }

    async fn send_part(&self, part: &OutgoingMessage, is_uncertain: bool) -> Result<(), SendError> {
        if is_uncertain {
            match self.0.has_received(part).await {
                Ok(true) => return Ok(()),
                Ok(false) => {}
                Err(SendError::Permanent(reason)) => {
                    tracing::warn!(reason, "a chat message may appear twice: the channel can't be read");
                }
                Err(error) => return Err(error),
            }
        }
        self.0.send(part).await
    }
}

/// Returns the parameters of the announcement that the message is; none if they are gone.
async fn payload(services: &Services, message: &OutboxMessage) -> Result<Object, StoreError> {
    let Some(id) = message.execution else { return Ok(message.payload.clone()) };
    let parameters = async {
        let Some(execution) = services.store.read::<Execution>(id).await? else { return Ok(None) };
        let plan = Plan::of_execution(services, &execution).await?;
        Ok(plan.final_parameters(services, &execution).await?.ok())
    };
    match parameters.await {
        Err(DomainError::Store(error)) if error.is_retryable() => Err(error),
        found => Ok(found.ok().flatten().map(|parameters| parameters.action).unwrap_or_default()),
    }
}

/// Returns the payload of the notice that tells a channel about a dropped message. It has neither the thread nor the
/// text nor the fields of that message, because the service may have rejected any of them. A notice gets no notice.
fn notice(message: &OutboxMessage, payload: &Object, reason: &str) -> Option<Object> {
    if message.channel.is_empty() || message.payload.contains_key(NOTICE_FIELD) {
        return None;
    }
    // The service's response may quote the message.
    let mut text = match payload.get("whisper") {
        Some(Value::Bool(true)) => "A private message could not be delivered.".to_owned(),
        _ => format!("A message could not be delivered ({reason})."),
    };
    if let Some(execution) = message.execution {
        text.push_str(&format!(" Its text is in execution {execution}."));
    }
    let name = payload.get("context").map(|context| &context["name"]);
    Some(to_object(
        &json!({"channel": message.channel, "message": text, "context": {"name": name}, NOTICE_FIELD: true}),
    ))
}
