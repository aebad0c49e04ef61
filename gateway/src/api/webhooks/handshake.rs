//! Requests with which senders check a URL before they deliver to it. They need the rights of a delivery.

use http::header::{ALLOW, HeaderName};
use http::{HeaderMap, Method};
use serde_json::{Value, json};

use super::require_triggers;
use crate::http::{Reply, RequestContext, Result};

const REQUEST_ORIGIN: &str = "webhook-request-origin";
const EVENT_GRID_VALIDATION: &str = "Microsoft.EventGrid.SubscriptionValidationEvent";

/// Returns the answer to Slack's challenge, which is not an event.
pub(super) fn answer_slack(body: &Value) -> Option<Value> {
    (body["type"] == "url_verification").then(|| json!({"challenge": body["challenge"]}))
}

/// Returns the answer to the validation of Azure Event Grid. It is also an event: rules may open its `validationUrl`.
pub(super) fn answer_event_grid(ctx: &RequestContext, body: &Value) -> Option<Value> {
    // Publishers choose the type of their events, but not this header.
    let is_validation = match ctx.header("aeg-event-type") {
        Some(kind) => kind.eq_ignore_ascii_case("SubscriptionValidation"),
        None => body[0]["eventType"] == EVENT_GRID_VALIDATION && body[1].is_null(),
    };
    let code = body[0]["data"]["validationCode"].as_str().filter(|_| is_validation)?;
    Some(json!({"validationResponse": code}))
}

/// Returns `true` for the request with which a sender of CloudEvents asks whether it may deliver.
pub fn asks_for_consent(method: &Method, headers: &HeaderMap) -> bool {
    *method == Method::OPTIONS && headers.contains_key(REQUEST_ORIGIN)
}

pub async fn consent(ctx: &RequestContext) -> Result<Reply> {
    require_triggers(ctx.services(), ctx.params.get("hook")).await?;
    Ok(Reply::text("")
        .header(ALLOW, "OPTIONS, POST")
        .header(HeaderName::from_static("webhook-allowed-origin"), ctx.header(REQUEST_ORIGIN).unwrap_or_default())
        .header(HeaderName::from_static("webhook-allowed-rate"), "*"))
}
