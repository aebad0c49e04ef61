//! `announcement`: publishes the action's parameters to the subscribers of the event stream. If its route is the chat
//! service's, the parameters are also a message in the outbox of that service.

use std::sync::Arc;

use async_trait::async_trait;
use bus::Event;
use model::{Object, OutboxMessage, Status};
use serde_json::Value;
use store::StoreExt;

use crate::runner::{Attempt, AttemptError, AttemptOutcome, Runner};
use crate::worker::until_store_answers;

const DEFAULT_ROUTE: &str = "general";

pub struct Announcement;

#[async_trait]
impl Runner for Announcement {
    async fn run(&self, run: &mut Attempt<'_>) -> Result<AttemptOutcome, AttemptError> {
        let parameters = &run.parameters;
        if parameters.runner.get("experimental") != Some(&Value::Bool(true)) {
            return Err(AttemptError(format!("Experimental flag is missing for action {}", run.action.reference)));
        }
        let route = parameters.runner.get("route").and_then(Value::as_str).unwrap_or(DEFAULT_ROUTE).to_owned();
        if run.services.settings.chat_routes.contains(&route) {
            let stored = until_store_answers(&run.stop, || async {
                let mut message =
                    OutboxMessage::from_announcement(run.execution, &parameters.action, run.services.now());
                message.mentions =
                    content::mentions::written_for(run.services, run.execution, &parameters.action).await?;
                // An attempt that is repeated finds the message of the first one.
                Ok(run.services.store.insert_or_ignore(&message).await?)
            });
            stored.await.transpose()?;
        }
        let payload = parameters.action.clone();
        let trace_context = run.execution.context.trace_context.to_value();
        run.services.bus.publish(Arc::new(Event::Announcement {
            route,
            payload: Value::Object(payload.clone()),
            trace_context,
        }));
        let mut result = Object::new();
        result.insert("output".to_owned(), Value::Object(payload.clone()));
        result.extend(payload);
        Ok(AttemptOutcome::new(Status::Succeeded, Value::Object(result)))
    }
}
