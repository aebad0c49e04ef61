//! Posts a notification to a webhook.

use model::OutboxMessage;
use model::outbox::{RouteMessage, WebhookDestination, WebhookFormat, is_loopback};
use reqwest::header::{AUTHORIZATION, HeaderMap, HeaderName, HeaderValue};
use reqwest::{Client, Response, Url};

use super::{blocking, certificates};
use crate::{SendError, formats, http};

/// Size of the largest response that an error quotes. A part of a longer one could end in the middle of a secret.
const MAX_QUOTED_BYTES: usize = 4_096;

pub async fn send(
    hook: &WebhookDestination,
    message: &OutboxMessage,
    route: &RouteMessage,
    can_quote_response: bool,
) -> Result<(), SendError> {
    post(hook, message, route, can_quote_response).await?;
    if message.is_sample() && hook.format == WebhookFormat::Pagerduty {
        let mut resolution = route.clone();
        resolution.notification.kind = model::outbox::NotificationKind::Recovered;
        post(hook, message, &resolution, can_quote_response).await?;
    }
    Ok(())
}

async fn post(
    hook: &WebhookDestination,
    message: &OutboxMessage,
    route: &RouteMessage,
    can_quote_response: bool,
) -> Result<(), SendError> {
    let body = match (hook.format, &hook.routing_key) {
        (WebhookFormat::Json, _) => formats::json::body(message, route),
        (WebhookFormat::Slack, _) => formats::slack::body(&route.notification),
        (WebhookFormat::Teams, _) => formats::teams::body(&route.notification),
        (WebhookFormat::Pagerduty, Some(key)) => formats::pagerduty::body(message, route, key.reveal().trim()),
        (WebhookFormat::Pagerduty, None) => return Err(SendError::unavailable("PagerDuty needs a `routing_key`.")),
    };
    let (headers, ca_cert) = (headers(hook)?, hook.ca_cert.clone());
    let url = url(hook, &headers)?;
    let request = blocking(move || client(ca_cert.as_deref())).await?.post(url);
    let request = match hook.body.as_ref().unwrap_or(&body) {
        serde_json::Value::String(text) => {
            request.header("content-type", "text/plain; charset=utf-8").body(text.clone())
        }
        json => request.json(json),
    };
    let request = request.header("idempotency-key", message.id.to_string()).headers(headers);
    let response = request.send().await.map_err(|error| {
        let advice = certificates::advice(&error);
        SendError::Unavailable(format!("Can't reach the webhook: {}. {advice}", http::failed(error)))
    })?;
    if response.status().is_success() { Ok(()) } else { Err(rejection(response, can_quote_response).await) }
}

fn url(hook: &WebhookDestination, headers: &HeaderMap) -> Result<Url, SendError> {
    let url = Url::parse(hook.url.reveal()).ok().filter(|url| matches!(url.scheme(), "http" | "https"));
    let url = url.ok_or_else(|| SendError::unavailable("`url` must be a valid https:// or http:// URL."))?;
    let has_login = url.password().is_some() || headers.contains_key(AUTHORIZATION) || hook.routing_key.is_some();
    if has_login && url.scheme() == "http" && !url.host_str().is_some_and(is_loopback) {
        return Err(SendError::unavailable("Credentials are never sent without TLS. Use an https:// URL."));
    }
    Ok(url)
}

fn headers(hook: &WebhookDestination) -> Result<HeaderMap, SendError> {
    let mut headers = HeaderMap::new();
    for (name, value) in &hook.headers {
        let invalid = || SendError::Unavailable(format!("The header \"{name}\" has an invalid name or value."));
        let value = HeaderValue::from_str(value.reveal().trim()).map_err(|_| invalid())?;
        headers.try_insert(HeaderName::try_from(name).map_err(|_| invalid())?, value).map_err(|_| invalid())?;
    }
    Ok(headers)
}

/// Blocks while it reads certificates.
fn client(ca_cert: Option<&str>) -> Result<Client, SendError> {
    let client = http::client(certificates::tls(ca_cert)?).user_agent(concat!("Squall/", env!("CARGO_PKG_VERSION")));
    client.build().map_err(|error| SendError::unavailable(http::failed(error)))
}

async fn rejection(response: Response, can_quote: bool) -> SendError {
    let status = response.status();
    if let Some(pause) = http::retry_after(status, response.headers()) {
        return SendError::RateLimited(pause);
    }
    let quote = if can_quote { quote(response).await.unwrap_or_default() } else { String::new() };
    let text = |advice: &str| format!("The webhook answered {status}.{advice}{quote}");
    match status.as_u16() {
        300..=399 => SendError::Unavailable(text(" Redirects aren't followed, so set `url` to the final address.")),
        400 | 415 | 422 => SendError::Transient(text(" Check `format` or `body`, and for PagerDuty `routing_key`.")),
        401 | 403 => SendError::Transient(text(" Check the credentials in `url` and `headers`.")),
        404 | 405 | 410 => SendError::Unavailable(text(" Check `url`.")),
        413 => SendError::Permanent(text("")),
        408 | 502..=504 => SendError::Unavailable(text("")),
        _ => SendError::Transient(text("")),
    }
}

async fn quote(mut response: Response) -> Option<String> {
    let mut body = Vec::new();
    while let Some(chunk) = response.chunk().await.ok()? {
        body.extend_from_slice(&chunk);
        if body.len() > MAX_QUOTED_BYTES {
            return None;
        }
    }
    (!body.is_empty()).then(|| format!(" Response: {}", String::from_utf8_lossy(&body)))
}
