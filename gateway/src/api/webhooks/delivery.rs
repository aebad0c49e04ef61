//! Conversion of a request to the trigger instances of its URL.

use domain::triggers::NewTriggerInstance;
use domain::triggers::webhooks::{self, DeliveredEvent, DeliveryOutcome};
use http::StatusCode;
use http::header::CONTENT_TYPE;
use model::trigger::webhook::{WebhookResponse, WebhookSender};
use model::{Id, Json, WebhookDelivery};
use serde_json::{Value, json};

use super::cloud_events::{self, CloudEvent};
use super::{content, envelope, handshake, require_triggers, trace_context};
use crate::auth::signatures::SignedDelivery;
use crate::http::body::over;
use crate::http::{Reply, RequestContext, Response, Result, idempotency};

/// An event of a request.
enum Event {
    /// The body of a request that has no CloudEvents.
    Plain(Json),
    Cloud(CloudEvent),
}

impl Event {
    fn body(&self) -> Json {
        match self {
            Self::Plain(body) => body.clone(),
            Self::Cloud(event) => event.data.clone(),
        }
    }
}

/// Dispatches the events of a request, unless they were accepted before.
pub async fn deliver(ctx: &RequestContext, hook: &str) -> Result<Response<Value>> {
    let events = parse(ctx)?;
    let is_slack = ctx.signed.as_ref().is_some_and(|signed| signed.sender == WebhookSender::Slack);
    // Handshakes are small, and so are parsed.
    let plain = if let [Event::Plain(body)] = events.as_slice() { body.as_parsed() } else { None };
    if let Some(answer) = plain.filter(|_| is_slack).and_then(handshake::answer_slack) {
        return Response::json(&answer);
    }
    let validation = plain.and_then(|body| handshake::answer_event_grid(ctx, body));
    let settings = ctx.services().catalog.webhook_settings(hook.trim_matches('/')).await?;
    let is_empty = settings.is_some_and(|settings| settings.response == Some(WebhookResponse::Empty));
    let response = match (validation, events.as_slice()) {
        (Some(answer), _) => Response::json(&answer)?,
        // Slack expects 200 for a slash command, and shows the response to the user.
        _ if is_slack => Response::rendered(Reply::text("")),
        _ if is_empty => Response::rendered(Reply::text("").without_header(&CONTENT_TYPE)).status(StatusCode::ACCEPTED),
        (None, [event]) => Response::shared(&event.body()).status(StatusCode::ACCEPTED),
        _ => Response::json(&json!({}))?.status(StatusCode::ACCEPTED),
    };
    let record = ctx.signed.as_ref().and_then(|signed| delivery_id(signed, &events));
    let record = record.map(|id| record_id(hook, &[&id]));
    let events = to_instances(ctx, hook, events).await?;
    Ok(match webhooks::dispatch(ctx.services(), record, events).await? {
        DeliveryOutcome::Dispatched => response,
        DeliveryOutcome::Repeated => {
            tracing::info!(webhook = hook, "a repeated delivery was ignored");
            response.header(idempotency::REPLAYED, "true")
        }
    })
}

fn parse(ctx: &RequestContext) -> Result<Vec<Event>> {
    Ok(match cloud_events::parse(&ctx.headers, &ctx.body)? {
        Some(events) => events.into_iter().map(Event::Cloud).collect(),
        None => vec![Event::Plain(content::parse(ctx)?)],
    })
}

/// Returns the text that stays the same when the sender repeats a delivery.
fn delivery_id(signed: &SignedDelivery, events: &[Event]) -> Option<String> {
    let in_body = match (signed.sender, events) {
        (WebhookSender::Stripe, [event]) => event.body().get("id").map(Json::into_value),
        (WebhookSender::Slack, [event]) => event.body().get("event_id").map(Json::into_value),
        _ => None,
    };
    // CloudEvents of the binary mode may differ in nothing but their headers.
    let fingerprint = signed.fingerprint.as_deref().filter(|_| matches!(events, [Event::Plain(_)]));
    in_body.as_ref().and_then(Value::as_str).or(signed.id.as_deref()).or(fingerprint).map(str::to_owned)
}

fn record_id(hook: &str, parts: &[&str]) -> Id {
    WebhookDelivery::derive_id(hook.trim_matches('/'), parts)
}

/// Returns an instance of each of the URL's triggers for each event; 404 if it has none.
async fn to_instances(ctx: &RequestContext, hook: &str, events: Vec<Event>) -> Result<Vec<DeliveredEvent>> {
    let triggers = require_triggers(ctx.services(), hook).await?;
    let now = ctx.services().now();
    let payloads = copies(envelope::of(ctx).into(), events.len())?;
    let convert = |(event, mut payload): (Event, Json)| {
        let (body, record) = match event {
            Event::Plain(body) => (body, None),
            Event::Cloud(event) => {
                payload.insert("cloudevent", event.attributes);
                (event.data, Some(record_id(hook, &[&event.source, &event.id])))
            }
        };
        payload.insert("body", body);
        let (trace, is_plain) = (trace_context(ctx, hook), record.is_none());
        let instances =
            triggers.iter().zip(copies(payload, triggers.len())?).map(|(trigger, payload)| NewTriggerInstance {
                trigger: trigger.reference.clone(),
                payload,
                occurrence_time: now,
                id: ctx.derived_part(&trigger.reference).filter(|_| is_plain),
                trace_context: Some(trace.clone()),
                // The body may have any type, and the rest isn't up to the sender.
                validate: false,
                fence: None,
                only_rule: None,
            });
        Ok(DeliveredEvent { record, instances: instances.collect() })
    };
    events.into_iter().zip(payloads).map(convert).collect()
}

/// Repeats a value, and charges the copies to the budget.
fn copies(value: Json, count: usize) -> Result<impl Iterator<Item = Json>> {
    if count > 1 {
        budget::charge(value.footprint() * (count - 1)).map_err(over)?;
    }
    Ok(std::iter::repeat_n(value, count))
}
