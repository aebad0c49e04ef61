//! Request bodies: JSON, text and forms, read up to a limit and checked against schemas.

use std::borrow::Cow;
use std::time::Duration;

use axum::body::Body;
use budget::json::{ParseError, Shape, WORKING_COPIES, footprint, measure_up_to};
use budget::{Budget, LimitExceeded};
use bytes::{Bytes, BytesMut};
use http::header::CONTENT_TYPE;
use http::{HeaderMap, StatusCode};
use http_body_util::BodyExt;
use model::resource::json::InputLimits;
use model::resource::stored_json::MAX_INPUT_DEPTH;
use model::schema::{SchemaError, ViolationKind, first_error};
use model::{Json, Object};
use pycompat::to_repr;
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::{ApiError, Result, form, media_type};

/// Maximum size in bytes of a body that is sent without login: anybody may send many at a time.
pub const MAX_PUBLIC_BODY_BYTES: usize = 64 * 1024;
/// Multiple of the limit up to which an oversized body is read and discarded, so that the client can read the response.
const DRAIN_FACTOR: usize = 16;

/// Size in bytes up to which a body needs so little memory that it isn't measured before it is parsed.
const SMALL_BODY_BYTES: usize = 1024;

const MAX_PARSED_EVENT_BYTES: usize = 64 << 10;

/// Reads a body, and charges it and its parsed form to the budget. 413 if it has more bytes than `limit`, which the error
/// text explains with `setting`, 408 if it doesn't arrive within `timeout`, 503 if the node has no memory for it now.
pub async fn read(body: Body, limit: usize, setting: &str, timeout: Duration) -> Result<Bytes> {
    tokio::time::timeout(timeout, collect(body, limit, setting)).await.unwrap_or_else(|_| {
        let seconds = timeout.as_secs_f64();
        let fault = format!("The request body did not arrive within {seconds} seconds (api.body_timeout).");
        Err(ApiError::new(StatusCode::REQUEST_TIMEOUT, fault))
    })
}

/// Reads and discards a body, up to a multiple of the limit.
pub async fn discard(mut body: Body, limit: usize) {
    let mut left = limit.saturating_mul(DRAIN_FACTOR);
    while let Some(Ok(frame)) = body.frame().await {
        match left.checked_sub(frame.data_ref().map_or(0, Bytes::len)) {
            Some(rest) => left = rest,
            None => return,
        }
    }
}

async fn collect(mut body: Body, limit: usize, setting: &str) -> Result<Bytes> {
    let (mut all, before) = (BytesMut::new(), Budget::mark());
    while let Some(frame) = body.frame().await {
        let frame = frame.map_err(|_| ApiError::bad_request("The request body could not be read."))?;
        let Ok(data) = frame.into_data() else { continue };
        let size = all.len() + data.len();
        let accepted = if size > limit {
            let fault = format!("The request body of at least {size} bytes is over the limit of {limit} ({setting}).");
            Err(ApiError::new(StatusCode::PAYLOAD_TOO_LARGE, fault))
        } else {
            budget::wait::try_charge(data.len()).await.map_err(over)
        };
        if let Err(error) = accepted {
            drop(all);
            before.refund();
            discard(body, limit).await;
            return Err(error);
        }
        all.extend_from_slice(&data);
    }
    // The parser rejects a body whose value is too large, and a text has no value.
    let parsed = (all.len() > SMALL_BODY_BYTES).then(|| measure(&all).bytes);
    let parsed = parsed.filter(|bytes| *bytes <= budget::limits().document_memory()).unwrap_or(0);
    // There must be room for all copies, although the last is the scheduler's and isn't charged to the request.
    let unparsed = Budget::mark();
    budget::wait::try_charge(WORKING_COPIES * parsed).await.map_err(over)?;
    unparsed.refund();
    budget::wait::try_charge((WORKING_COPIES - 1) * parsed).await.map_err(over)?;
    Ok(all.freeze())
}

/// Returns the error for a request that exceeds a limit: 503 if other work is the cause, otherwise 413.
pub fn over(limit: LimitExceeded) -> ApiError {
    match limit {
        LimitExceeded::Node => ApiError::unavailable(format!("The node is busy: {limit}. Try again later.")),
        _ => ApiError::new(StatusCode::PAYLOAD_TOO_LARGE, format!("The request is too large: {limit}.")),
    }
}

fn measure(body: &[u8]) -> Shape {
    measure_up_to(body, budget::limits().document_memory())
}

pub(super) fn check_parsed_size(bytes: usize) -> Result<()> {
    if bytes > budget::limits().document_memory() { Err(over(LimitExceeded::Document)) } else { Ok(()) }
}

pub(super) fn refused(reason: impl std::fmt::Display) -> ApiError {
    ApiError::bad_request(format!("Failed to parse request body: {reason}"))
}

/// Parses the body by its content type. An empty one is `{}`; the values of a form are lists of strings.
pub fn parse(headers: &HeaderMap, body: &[u8]) -> Result<Value> {
    let content_type = match headers.get(CONTENT_TYPE) {
        Some(value) => value.to_str().map_err(|_| refused("Content-Type is not text"))?,
        None => "application/json",
    };
    match essence(content_type).as_str() {
        "application/json" | "" => json(&decoded(content_type, body)),
        "text/plain" => match std::str::from_utf8(&decoded(content_type, body)) {
            Ok(text) => Ok(Value::from(text)),
            Err(error) => Err(refused(error)),
        },
        "application/x-www-form-urlencoded" => form::url_encoded(content_type, body),
        "multipart/form-data" => form::multipart(content_type, body),
        _ => Err(refused(format!("Unsupported Content-Type: \"{content_type}\""))),
    }
}

/// Returns a content type in lower case, without its parameters.
pub fn essence(content_type: &str) -> String {
    content_type.split(';').next().unwrap_or_default().trim().to_ascii_lowercase()
}

/// Returns the body in UTF-8. Bytes that don't fit their charset stay as they are, and the parser rejects them.
pub fn decoded<'a>(content_type: &str, body: &'a [u8]) -> Cow<'a, [u8]> {
    match media_type::decode(media_type::charset_of(content_type, body), body) {
        Some(Cow::Borrowed(text)) => text.as_bytes().into(),
        Some(Cow::Owned(text)) => text.into_bytes().into(),
        None => body.into(),
    }
}

/// Parses JSON within the limits on depth and memory. An empty body is `{}`.
pub fn json(body: &[u8]) -> Result<Value> {
    if body.iter().all(u8::is_ascii_whitespace) {
        return Ok(Value::Object(Object::new()));
    }
    let shape = measure(body);
    if shape.depth > MAX_INPUT_DEPTH {
        return Err(refused(format!("too many nested structures: the limit is {MAX_INPUT_DEPTH} levels")));
    }
    check_parsed_size(shape.bytes)?;
    serde_json::from_slice(body).map_err(|error| refused(describe(&error, body)))
}

/// Like [`json`], for an event. A large one stays unparsed.
pub fn event(body: &[u8]) -> Result<Json> {
    if body.len() <= MAX_PARSED_EVENT_BYTES {
        return json(body).map(Json::from);
    }
    let event =
        Json::from_input(body, InputLimits::of_event(MAX_INPUT_DEPTH)).map_err(|error| unparsable(error, body))?;
    budget::charge(WORKING_COPIES * event.footprint()).map(|()| event).map_err(over)
}

fn unparsable(error: ParseError, body: &[u8]) -> ApiError {
    match error {
        ParseError::Limit(limit) => over(limit),
        ParseError::Syntax(error) if error.is_data() => refused(error),
        ParseError::Syntax(error) => refused(describe(&error, body)),
    }
}

/// Like [`parse`], for a body whose object `member` only passes through. If the body is too large to be checked and
/// copied as a whole, that member is returned apart, with the limits of an event.
pub async fn parse_apart(headers: &HeaderMap, body: &[u8], member: &str) -> Result<(Value, Option<Object>)> {
    let content_type = headers.get(CONTENT_TYPE).and_then(|value| value.to_str().ok()).unwrap_or_default();
    let is_json = || matches!(essence(content_type).as_str(), "application/json" | "");
    let too_large = match parse(headers, body) {
        Err(error) if error.status == StatusCode::PAYLOAD_TOO_LARGE && is_json() => error,
        whole => return Ok((whole?, None)),
    };
    let body = decoded(content_type, body);
    let checked = budget::uninterruptible(|| InputLimits::of_event(MAX_INPUT_DEPTH).check(&body));
    let bytes = checked.map_err(|error| unparsable(error, &body))?;
    budget::wait::try_charge(bytes + WORKING_COPIES * body.len()).await.map_err(over)?;
    let (rest, apart) = budget::uninterruptible(|| {
        let mut rest: Value = serde_json::from_slice(&body).map_err(|error| unparsable(error.into(), &body))?;
        match rest.as_object_mut().and_then(|fields| fields.shift_remove(member)) {
            Some(Value::Object(apart)) => check_parsed_size(footprint(&rest)).map(|()| (rest, apart)),
            _ => Err(too_large),
        }
    })?;
    budget::wait::try_charge((WORKING_COPIES - 1) * footprint(&rest)).await.map_err(over)?;
    Ok((rest, Some(apart)))
}

/// Beginnings of serde_json's errors, and the reasons that StackStorm's JSON parser gives.
const REASONS: [(&str, &str); 6] = [
    ("EOF", "unexpected end of data"),
    ("trailing characters", "unexpected content after document"),
    ("trailing comma", "trailing comma is not allowed"),
    ("control character", "unexpected control character in string"),
    ("invalid escape", "invalid escaped character in string"),
    ("invalid unicode", "invalid escaped character in string"),
];

/// Returns the error in the words of StackStorm's JSON parser, with line, column and offset.
fn describe(error: &serde_json::Error, body: &[u8]) -> String {
    let text = error.to_string();
    let (line, mut column) = (error.line().max(1), error.column().max(1));
    if error.is_eof() {
        column = error.column() + 1;
    }
    let reason = match std::str::from_utf8(body) {
        Ok(_) => {
            REASONS.iter().find(|(start, _)| text.starts_with(start)).map_or("unexpected character", |found| found.1)
        }
        Err(_) => "invalid UTF-8 encoding in string",
    };
    let before: usize = body.split_inclusive(|&byte| byte == b'\n').take(line - 1).map(<[u8]>::len).sum();
    format!("{reason}: line {line} column {column} (char {})", before + column - 1)
}

/// Returns the body as an object if it fits the schema; 400 otherwise. Null stands for an absent optional field.
fn check(schema: &Value, mut body: Value) -> Result<Object> {
    if let Value::Object(fields) = &mut body {
        let is_optional = |name: &String| schema["properties"].get(name).is_some_and(|field| field["required"] != true);
        fields.retain(|name, value| !value.is_null() || !is_optional(name));
    }
    match (first_error(schema, &body), body) {
        (None, Value::Object(fields)) => Ok(fields),
        (None, other) => Err(ApiError::bad_request(format!("{} is not of type 'object'", to_repr(&other)))),
        (Some(SchemaError { kind, message, field, .. }), _) => {
            let fault = match &field {
                // Only this message also says where the value is.
                Some(name) if matches!(kind, ViolationKind::Type(_)) => format!("{message} (field \"{name}\")"),
                _ => message,
            };
            Err(ApiError { field, ..ApiError::bad_request(fault) })
        }
    }
}

/// Returns the body as a `T`, whose schema is given; 400 if it doesn't fit.
pub fn read_as<T: DeserializeOwned>(schema: &Value, body: Value) -> Result<T> {
    serde_path_to_error::deserialize(Value::Object(check(schema, body)?)).map_err(|error| {
        let field = error.path().iter().next().map(ToString::to_string);
        ApiError { field, ..ApiError::bad_request(model::input::describe(&error)) }
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn fault(body: &str) -> String {
        parse(&HeaderMap::new(), body.as_bytes()).unwrap_err().fault
    }

    #[test]
    fn broken_json() {
        let prefix = "Failed to parse request body: ";
        assert_eq!(fault("{"), format!("{prefix}unexpected end of data: line 1 column 2 (char 1)"));
        assert_eq!(fault("{nope"), format!("{prefix}unexpected character: line 1 column 2 (char 1)"));
        assert_eq!(fault("{}\n x"), format!("{prefix}unexpected content after document: line 2 column 2 (char 4)"));
    }

    #[test]
    fn depth_and_parsed_size_are_limited() {
        let nested = |depth| "[".repeat(depth) + &"]".repeat(depth);
        assert!(parse(&HeaderMap::new(), nested(MAX_INPUT_DEPTH).as_bytes()).is_ok());
        assert!(fault(&nested(MAX_INPUT_DEPTH + 1)).ends_with("too many nested structures: the limit is 64 levels"));
        let many = format!("[{}0]", r#"{"a":0},"#.repeat(200_000));
        assert!(fault(&many).contains("64 MiB of memory once parsed (a quarter of limits.work_memory)"));
        assert_eq!(
            form::url_encoded("", "a=1&".repeat(200_000).as_bytes()).unwrap_err().status,
            StatusCode::PAYLOAD_TOO_LARGE
        );
    }

    #[test]
    fn forms_become_lists() {
        let mut headers = HeaderMap::new();
        headers.insert(CONTENT_TYPE, "application/x-www-form-urlencoded".parse().unwrap());
        assert_eq!(parse(&headers, b"name=st2&k=1&k=2").unwrap(), json!({"name": ["st2"], "k": ["1", "2"]}));
        headers.insert(CONTENT_TYPE, "text/xml".parse().unwrap());
        assert_eq!(
            parse(&headers, b"<a/>").unwrap_err().fault,
            "Failed to parse request body: Unsupported Content-Type: \"text/xml\""
        );
    }

    #[test]
    fn declared_charsets_are_converted() {
        let mut headers = HeaderMap::new();
        for (content_type, body) in [
            ("application/json; charset=iso-8859-1", &b"{\"a\": \"M\xfcller\"}"[..]),
            ("application/json; charset=\"ISO-8859-1\"", "{\"a\": \"M\u{fc}ller\"}".as_bytes()),
            ("application/json", "\u{feff}{\"a\": \"M\u{fc}ller\"}".as_bytes()),
        ] {
            headers.insert(CONTENT_TYPE, content_type.parse().unwrap());
            assert_eq!(parse(&headers, body).unwrap(), json!({"a": "M\u{fc}ller"}), "{content_type}");
        }
        for content_type in ["application/json", "application/json; charset=utf-8", "text/plain; charset=UTF-8"] {
            headers.insert(CONTENT_TYPE, content_type.parse().unwrap());
            let refused = parse(&headers, b"{\"a\": \"M\xfcller\"}").unwrap_err();
            assert!(refused.fault.to_lowercase().contains("invalid utf-8"), "{content_type}: {}", refused.fault);
        }
    }

    fn refusal(body: Value) -> ApiError {
        let schema = json!({"type": "object", "additionalProperties": false, "properties": {
            "name": {"type": "string", "required": true}, "n": {"type": "integer", "minimum": 0},
            "tags": {"type": "array", "items": {"type": "string"}},
        }});
        assert!(check(&schema, json!({"name": "x", "n": null})).is_ok());
        check(&schema, body).unwrap_err()
    }

    #[test]
    fn errors_name_their_field() {
        for (body, field) in [(json!({}), "name"), (json!({"name": "x", "n": -1}), "n"), (json!({"zzz": 1}), "zzz")] {
            assert_eq!(refusal(body).field.as_deref(), Some(field));
        }
    }

    #[test]
    fn texts_of_jsonschema() {
        for (body, fault) in [
            (json!({}), "'name' is a required property"),
            (json!([1]), "[1] is not of type 'object'"),
            (json!({"name": 5}), "5 is not of type 'string' (field \"name\")"),
            (json!({"name": null}), "None is not of type 'string' (field \"name\")"),
            (json!({"name": "x", "n": "y"}), "'y' is not of type 'integer' (field \"n\")"),
            (json!({"name": "x", "n": -1}), "-1 is less than the minimum of 0"),
            (json!({"name": "x", "tags": ["a", 5]}), "5 is not of type 'string' (field \"tags\")"),
            (json!({"name": "x", "zzz": null}), "Additional properties are not allowed ('zzz' was unexpected)"),
        ] {
            assert_eq!(refusal(body).fault, fault);
        }
    }

    #[tokio::test]
    async fn too_large_is_refused() {
        const TIMEOUT: Duration = Duration::from_secs(10);
        let body = Body::from(vec![b'x'; 100]);
        let error = read(body, 10, "test", TIMEOUT).await.unwrap_err();
        assert_eq!(error.status, StatusCode::PAYLOAD_TOO_LARGE);
        assert_eq!(read(Body::from("0123456789"), 10, "test", TIMEOUT).await.unwrap(), "0123456789");
    }
}
