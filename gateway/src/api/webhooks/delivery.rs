//! Conversion of a request to the trigger instances of its URL.

use domain::triggers::NewTriggerInstance;
use domain::triggers::webhooks::{self, DeliveredEvent, DeliveryOutcome};
use http::StatusCode;
use model::trigger::webhook::WebhookSender;
use model::{Id, Object, WebhookDelivery};
use pycompat::to_repr;
use serde_json::{Value, json};

use super::cloud_events::{self, CloudEvent};
use super::{TRACE_TAG, trace_context, triggers_at};
use crate::auth::signatures::SignedDelivery;
use crate::auth::trusted_proxies;
use crate::http::body::{self, over};
use crate::http::{ApiError, Reply, RequestContext, Response, Result, idempotency};

/// Headers that are left out of the payload.
const SECRET_HEADERS: [&str; 4] = ["x-auth-token", "st2-api-key", "cookie", trusted_proxies::SECRET_HEADER];

/// An event of a request.
enum Event {
    /// The body of a request that has no CloudEvents.
    Plain(Value),
    Cloud(CloudEvent),
}

impl Event {
    fn body(&self) -> &Value {
        match self {
            Self::Plain(body) => body,
            Self::Cloud(event) => &event.data,
        }
    }
}

/// Dispatches the events of a request, unless they were accepted before.
pub async fn deliver(ctx: &RequestContext, hook: &str) -> Result<Response<Value>> {
    let events = parse(ctx)?;
    let is_slack = ctx.signed.as_ref().is_some_and(|signed| signed.sender == WebhookSender::Slack);
    let response = match events.as_slice() {
        [Event::Plain(body)] if is_slack && body["type"] == "url_verification" => {
            return Response::json(&json!({"challenge": body["challenge"]}));
        }
        // Slack expects 200 for a slash command, and shows the response to the user.
        _ if is_slack => Response::rendered(Reply::text("")),
        [event] => Response::json(event.body())?.status(StatusCode::ACCEPTED),
        _ => Response::json(&json!({}))?.status(StatusCode::ACCEPTED),
    };
    let record = ctx.signed.as_ref().and_then(|signed| delivery_id(signed, &events));
    let record = record.map(|id| record_id(hook, &[id]));
    let events = to_instances(ctx, hook, events).await?;
    Ok(match webhooks::dispatch(ctx.services(), record, events).await? {
        DeliveryOutcome::Dispatched => response,
        DeliveryOutcome::Repeated => {
            tracing::info!(webhook = hook, "a repeated delivery was ignored");
            response.header(idempotency::REPLAYED, "true")
        }
    })
}

/// `curl -d` labels every body as a form. Forms encode their braces, so none begins with one.
fn is_json_labeled_as_form(ctx: &RequestContext) -> bool {
    ctx.header("content-type").is_some_and(|label| body::essence(label) == "application/x-www-form-urlencoded")
        && ctx.body.iter().find(|byte| !byte.is_ascii_whitespace() && **byte != b'[') == Some(&b'{')
}

fn parse(ctx: &RequestContext) -> Result<Vec<Event>> {
    if let Some(events) = cloud_events::parse(&ctx.headers, &ctx.body)? {
        return Ok(events.into_iter().map(Event::Cloud).collect());
    }
    let mut body = if is_json_labeled_as_form(ctx) { body::json(&ctx.body)? } else { ctx.parsed_body()? };
    // GitHub's default content type is a form with the JSON in one field.
    if ctx.signed.as_ref().is_some_and(|signed| signed.sender == WebhookSender::GitHub)
        && ctx.body.starts_with(b"payload=")
        && let Some(text) = body["payload"][0].as_str()
    {
        budget::charge(budget::json::measure(text.as_bytes()).bytes).map_err(over)?;
        body = body::json(text.as_bytes())?;
    }
    match body {
        body @ (Value::Object(_) | Value::Array(_)) => Ok(vec![Event::Plain(body)]),
        other => Err(ApiError::bad_request(format!("{} is not of type 'object', 'array'", to_repr(&other)))),
    }
}

/// Returns the text that stays the same when the sender repeats a delivery.
fn delivery_id<'a>(signed: &'a SignedDelivery, events: &'a [Event]) -> Option<&'a str> {
    let in_body = match (signed.sender, events) {
        (WebhookSender::Stripe, [event]) => event.body()["id"].as_str(),
        (WebhookSender::Slack, [event]) => event.body()["event_id"].as_str(),
        _ => None,
    };
    // CloudEvents of the binary mode may differ in nothing but their headers.
    let fingerprint = signed.fingerprint.as_deref().filter(|_| matches!(events, [Event::Plain(_)]));
    in_body.or(signed.id.as_deref()).or(fingerprint)
}

fn record_id(hook: &str, parts: &[&str]) -> Id {
    WebhookDelivery::derive_id(hook.trim_matches('/'), parts)
}

/// Returns an instance of each of the URL's triggers for each event; 404 if it has none.
async fn to_instances(ctx: &RequestContext, hook: &str, events: Vec<Event>) -> Result<Vec<DeliveredEvent>> {
    let triggers = triggers_at(ctx.services(), hook).await?;
    if triggers.is_empty() {
        return Err(ApiError::not_found(format!("Webhook {hook} not registered with st2")));
    }
    let now = ctx.services().now();
    let payloads = copies(header_fields(ctx), events.len())?;
    let convert = |(event, mut payload): (Event, Value)| {
        let (body, record) = match event {
            Event::Plain(body) => (body, None),
            Event::Cloud(event) => {
                payload["cloudevent"] = event.attributes.into();
                (event.data, Some(record_id(hook, &[&event.source, &event.id])))
            }
        };
        payload["body"] = body;
        let (trace, is_plain) = (trace_context(ctx, hook), record.is_none());
        let instances =
            triggers.iter().zip(copies(payload, triggers.len())?).map(|(trigger, payload)| NewTriggerInstance {
                trigger: trigger.reference.clone(),
                payload,
                occurrence_time: now,
                id: ctx.derived_part(&trigger.reference).filter(|_| is_plain),
                trace_context: Some(trace.clone()),
                // The data of a CloudEvent may have any type.
                validate: is_plain,
                fence: None,
            });
        Ok(DeliveredEvent { record, instances: instances.collect() })
    };
    events.into_iter().zip(payloads).map(convert).collect()
}

/// Repeats a value, and charges the copies to the budget.
fn copies(value: Value, count: usize) -> Result<impl Iterator<Item = Value>> {
    if count > 1 {
        budget::charge(budget::json::footprint(&value) * (count - 1)).map_err(over)?;
    }
    Ok(std::iter::repeat_n(value, count))
}

/// Returns a payload that has only the request's headers.
fn header_fields(ctx: &RequestContext) -> Value {
    let mut headers = Object::new();
    let mut lower = Object::new();
    for (name, value) in &ctx.headers {
        let name = name.as_str();
        if SECRET_HEADERS.contains(&name) || name == TRACE_TAG {
            continue;
        }
        let value = Value::from(String::from_utf8_lossy(value.as_bytes()).into_owned());
        headers.insert(canonical(name), value.clone());
        lower.insert(name.to_owned(), value);
    }
    Value::from_iter([("headers", headers), ("headers_lower", lower)])
}

/// Capitalizes a header's name: `x-foo-bar` becomes `X-Foo-Bar`, as in StackStorm's payloads. The HTTP library keeps
/// lower case only.
fn canonical(name: &str) -> String {
    let mut is_first = true;
    let capitalize = |letter: char| {
        let is_upper = std::mem::replace(&mut is_first, letter == '-');
        if is_upper { letter.to_ascii_uppercase() } else { letter }
    };
    name.chars().map(capitalize).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn header_names() {
        assert_eq!(canonical("x-github-event"), "X-Github-Event");
        assert_eq!(canonical("host"), "Host");
    }
}
