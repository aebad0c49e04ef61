//! Requests with which senders check a URL before they deliver to it. They need the rights of a delivery, and create no
//! event.

use http::header::{ALLOW, HeaderName};
use http::{HeaderMap, Method};
use model::trigger::webhook::WebhookSender;
use serde_json::{Value, json};

use super::require_triggers;
use crate::http::{Reply, RequestContext, Result};

const REQUEST_ORIGIN: &str = "webhook-request-origin";
const EVENT_GRID_VALIDATION: &str = "Microsoft.EventGrid.SubscriptionValidationEvent";

/// Returns the answer to a challenge of Slack or Azure Event Grid; `None` if the body is an event.
pub(super) async fn answer_challenge(ctx: &RequestContext, hook: &str, body: &Value) -> Result<Option<Value>> {
    if ctx.signed.as_ref().is_some_and(|signed| signed.sender == WebhookSender::Slack)
        && body["type"] == "url_verification"
    {
        return Ok(Some(json!({"challenge": body["challenge"]})));
    }
    // Publishers choose the type of their events, but not this header.
    let is_validation = match ctx.header("aeg-event-type") {
        Some(kind) => kind.eq_ignore_ascii_case("SubscriptionValidation"),
        None => body[0]["eventType"] == EVENT_GRID_VALIDATION && body[1].is_null(),
    };
    let Some(code) = body[0]["data"]["validationCode"].as_str().filter(|_| is_validation) else { return Ok(None) };
    require_triggers(ctx.services(), hook).await?;
    Ok(Some(json!({"validationResponse": code})))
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
