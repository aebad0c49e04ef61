//! CloudEvents in the binary, structured and batch modes of their HTTP binding.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use http::header::CONTENT_TYPE;
use http::{HeaderMap, StatusCode};
use model::Object;
use percent_encoding::percent_decode;
use serde_json::Value;

use crate::http::{ApiError, Result, body};

const MAX_BATCH_EVENTS: usize = 1000;
const REQUIRED_HEADERS: [&str; 4] = ["ce-specversion", "ce-id", "ce-source", "ce-type"];
/// Member for data that is neither JSON nor text.
const DATA_BASE64: &str = "data_base64";

#[derive(Debug)]
pub struct CloudEvent {
    pub source: String,
    pub id: String,
    /// All members of the event's JSON format except `data`.
    pub attributes: Object,
    /// An empty object if the event has no data, or has it in `data_base64`.
    pub data: Value,
}

/// Returns the events of a request; `None` if it isn't in one of the modes. One invalid event fails a whole batch.
pub fn parse(headers: &HeaderMap, bytes: &[u8]) -> Result<Option<Vec<CloudEvent>>> {
    let content_type = headers.get(CONTENT_TYPE).and_then(|value| value.to_str().ok());
    let is_binary = || REQUIRED_HEADERS.iter().all(|name| headers.get(*name).is_some_and(|value| !value.is_empty()));
    let event = match body::essence(content_type.unwrap_or_default()).as_str() {
        "application/cloudevents-batch+json" => return parse_batch(body::json(bytes)?).map(Some),
        "application/cloudevents+json" => body::json(bytes)?,
        essence if is_binary() => {
            let mut members = header_attributes(headers);
            members.extend(content_type.map(|text| ("datacontenttype".to_owned(), text.into())));
            let (name, data) = binary_data(essence, headers, bytes)?;
            members.insert(name.to_owned(), data);
            members.into()
        }
        _ => return Ok(None),
    };
    Ok(Some(vec![parse_event(event, "The CloudEvent")?]))
}

fn parse_batch(batch: Value) -> Result<Vec<CloudEvent>> {
    let Value::Array(events) = batch else {
        return Err(ApiError::bad_request("A batch of CloudEvents must be an array."));
    };
    if events.len() > MAX_BATCH_EVENTS {
        let fault = format!("The batch has {} CloudEvents: the limit is {MAX_BATCH_EVENTS}.", events.len());
        return Err(ApiError::new(StatusCode::PAYLOAD_TOO_LARGE, fault));
    }
    events
        .into_iter()
        .zip(1..)
        .map(|(event, number)| parse_event(event, &format!("CloudEvent {number} of the batch")))
        .collect()
}

/// Parses the JSON format of an event. `subject` names it in errors.
fn parse_event(event: Value, subject: &str) -> Result<CloudEvent> {
    let Value::Object(mut attributes) = event else {
        return Err(ApiError::bad_request(format!("{subject} must be an object.")));
    };
    let data = attributes.shift_remove("data").unwrap_or_else(|| Object::new().into());
    let require = |name: &str| match attributes.get(name) {
        Some(Value::String(text)) if !text.is_empty() => Ok(text.clone()),
        _ => Err(ApiError::bad_request(format!("{subject} needs \"{name}\" as a non-empty string.")).field(name)),
    };
    require("specversion")?;
    require("type")?;
    Ok(CloudEvent { source: require("source")?, id: require("id")?, attributes, data })
}

fn header_attributes(headers: &HeaderMap) -> Object {
    let attributes = headers.iter().filter_map(|(name, value)| {
        let name = name.as_str().strip_prefix("ce-").filter(|name| !["data", DATA_BASE64].contains(name))?;
        // Some SDKs don't encode values, so a percent sign may stand for itself.
        let text = percent_decode(value.as_bytes()).decode_utf8();
        Some((name.to_owned(), text.unwrap_or_else(|_| String::from_utf8_lossy(value.as_bytes())).into()))
    });
    attributes.collect()
}

/// Returns the body of the binary mode as a member of the JSON format.
fn binary_data(essence: &str, headers: &HeaderMap, bytes: &[u8]) -> Result<(&'static str, Value)> {
    if essence.ends_with("+json") {
        return Ok(("data", body::json(bytes)?));
    }
    match body::parse(headers, bytes) {
        Ok(data) => Ok(("data", data)),
        Err(error) if essence == "application/json" || error.status != StatusCode::BAD_REQUEST => Err(error),
        Err(_) => Ok(match std::str::from_utf8(bytes) {
            Ok(text) => ("data", text.into()),
            Err(_) => (DATA_BASE64, STANDARD.encode(bytes).into()),
        }),
    }
}
