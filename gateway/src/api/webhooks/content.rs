//! The body of a delivery as rules see it: JSON, the fields of a form, or else text.

use http::StatusCode;
use model::trigger::webhook::WebhookSender;
use model::{Json, Object};
use pycompat::to_repr;
use serde_json::Value;

use super::lossy_json;
use crate::http::body::{self, over};
use crate::http::{ApiError, RequestContext, Result, media_type};

/// End of the error for JSON of another type, which begins with the value.
pub const NOT_STRUCTURED: &str = "is not of type 'object', 'array'";
const GZIP_START: &[u8] = b"\x1f\x8b";

pub fn parse(ctx: &RequestContext) -> Result<Json> {
    if ctx.body.starts_with(GZIP_START) {
        return Err(ApiError::bad_request("The body is compressed. Send the header Content-Encoding: gzip."));
    }
    let content_type = ctx.header("content-type").unwrap_or_default();
    let json = || match lossy_json::event(&body::decoded(content_type, &ctx.body))? {
        body if body.is_object() || body.is_array() => Ok(body),
        other => Err(ApiError::bad_request(format!("{} {NOT_STRUCTURED}", to_repr(&other.value())))),
    };
    // `curl -d` labels every body as a form. Forms encode braces and angle brackets, so none begins with one.
    let first = ctx.body.iter().find(|byte| !byte.is_ascii_whitespace() && **byte != b'[');
    match body::essence(content_type).as_str() {
        _ if ctx.body.trim_ascii().is_empty() => Ok(Object::new().into()),
        essence if essence == "application/json" || essence.ends_with("+json") => json(),
        "application/x-www-form-urlencoded" | "" if first == Some(&b'{') => json(),
        "application/x-www-form-urlencoded" if first != Some(&b'<') && ctx.body.contains(&b'=') => {
            form(ctx).map(Json::from)
        }
        "multipart/form-data" => form(ctx).map(Json::from),
        _ => match json() {
            Err(error) if error.status == StatusCode::BAD_REQUEST => text(content_type, &ctx.body).map(Json::from),
            parsed => parsed,
        },
    }
}

/// Parses the body for the webhook `st2`, which follows the rules of the other requests.
pub fn parse_named(ctx: &RequestContext) -> Result<Json> {
    let content_type = ctx.header("content-type").unwrap_or("application/json");
    match body::essence(content_type).as_str() {
        "application/json" => body::event(&body::decoded(content_type, &ctx.body)),
        _ => ctx.parsed_body().map(Json::from),
    }
}

/// Parses the body of a callback, whose data may have any type: it is null without a body, and may be any JSON value.
pub fn parse_callback(ctx: &RequestContext) -> Result<Value> {
    if ctx.body.is_empty() {
        return Ok(Value::Null);
    }
    let content_type = ctx.header("content-type").unwrap_or_default();
    let as_event = || parse(ctx).map(Json::into_value);
    body::json(&body::decoded("", &ctx.body)).or_else(|_| match body::essence(content_type).as_str() {
        // This is the label of `curl -d`, so what only starts like JSON is text.
        "application/x-www-form-urlencoded" => as_event().or_else(|error| match error.status {
            StatusCode::BAD_REQUEST => text(content_type, &ctx.body).or(Err(error)),
            _ => Err(error),
        }),
        _ => ctx.parsed_body().or_else(|_| as_event()),
    })
}

fn text(content_type: &str, bytes: &[u8]) -> Result<Value> {
    let fault =
        "The body is binary, or isn't UTF-8 and Content-Type names no known charset. Send JSON, a form or text.";
    budget::charge(bytes.len()).map_err(over)?;
    let charset = media_type::charset_of(content_type, bytes);
    let is_form = body::essence(content_type) == "application/x-www-form-urlencoded" && !bytes.contains(&0);
    let text = if is_form { Some(media_type::form_text(charset, bytes)) } else { media_type::text(charset, bytes) };
    text.map(Value::from).ok_or_else(|| ApiError::new(StatusCode::UNSUPPORTED_MEDIA_TYPE, fault))
}

/// Parses a form. GitHub's default content type and Slack's interactions have JSON in its field `payload`.
fn form(ctx: &RequestContext) -> Result<Value> {
    let mut form = ctx.parsed_body()?;
    let Some(text) = form["payload"][0].as_str().filter(|_| ctx.body.starts_with(b"payload=")) else { return Ok(form) };
    let payload = || {
        budget::charge(budget::json::measure(text.as_bytes()).bytes).map_err(over)?;
        lossy_json::parse(text.as_bytes())
    };
    match ctx.signed.as_ref().map(|signed| signed.sender) {
        Some(WebhookSender::GitHub) => payload(),
        // The form's fields stay, for rules that decode `payload` themselves.
        Some(WebhookSender::Slack) => {
            if let (Value::Object(mut decoded), Value::Object(fields)) = (payload()?, &mut form) {
                decoded.append(fields);
                return Ok(decoded.into());
            }
            Ok(form)
        }
        _ => Ok(form),
    }
}
