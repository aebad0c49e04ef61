//! CloudEvents in the binary, structured and batch modes of their HTTP binding.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use http::header::CONTENT_TYPE;
use http::{HeaderMap, StatusCode};
use model::{Json, Object};
use percent_encoding::percent_decode;
use serde_json::Value;

use super::lossy_json;
use crate::http::{ApiError, Result, body, media_type};

const MAX_BATCH_EVENTS: usize = 1000;
const REQUIRED_HEADERS: [&str; 4] = ["ce-specversion", "ce-id", "ce-source", "ce-type"];
/// Member for data that is neither JSON nor text.
const DATA_BASE64: &str = "data_base64";

#[derive(Debug)]
pub struct CloudEvent {
    pub source: String,
    pub id: String,
    /// All members of the event's JSON format except `data`.
    pub attributes: Json,
    /// An empty object if the event has no data, or has it in `data_base64`.
    pub data: Json,
}

/// Returns the events of a request; `None` if it isn't in one of the modes. One invalid event fails a whole batch.
pub fn parse(headers: &HeaderMap, bytes: &[u8]) -> Result<Option<Vec<CloudEvent>>> {
    let content_type = headers.get(CONTENT_TYPE).and_then(|value| value.to_str().ok());
    let is_binary = || REQUIRED_HEADERS.iter().all(|name| headers.get(*name).is_some_and(|value| !value.is_empty()));
    let json = || lossy_json::event(&body::decoded(content_type.unwrap_or_default(), bytes));
    let event = match body::essence(content_type.unwrap_or_default()).as_str() {
        "application/cloudevents-batch+json" => return parse_batch(json()?).map(Some),
        "application/cloudevents+json" => json()?,
        _ if is_binary() => {
            let mut members = Json::fields_of(header_attributes(headers));
            members.extend(content_type.map(|text| ("datacontenttype".to_owned(), text.into())));
            let (name, data) = binary_data(content_type.unwrap_or_default(), headers, bytes)?;
            members.insert(name.to_owned(), data);
            members.into()
        }
        _ => return Ok(None),
    };
    Ok(Some(vec![parse_event(event, "The CloudEvent")?]))
}

/// Charges the memory of a value that has to be parsed to get at its members.
fn charged(value: Json) -> Result<Json> {
    if matches!(value, Json::Text(_)) {
        budget::charge(value.parsed_footprint()).map_err(body::over)?;
    }
    Ok(value)
}

fn parse_batch(batch: Json) -> Result<Vec<CloudEvent>> {
    let Some(events) = charged(batch)?.into_items() else {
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
fn parse_event(event: Json, subject: &str) -> Result<CloudEvent> {
    let Some(mut attributes) = charged(event)?.into_fields() else {
        return Err(ApiError::bad_request(format!("{subject} must be an object.")));
    };
    let data = attributes.shift_remove("data").unwrap_or_else(|| Object::new().into());
    let scalar = |name: &str| attributes.get(name).filter(|value| !value.is_array() && !value.is_object());
    let require = |name: &str| match scalar(name).map(Json::to_value) {
        Some(Value::String(text)) if !text.is_empty() => Ok(text),
        _ => Err(ApiError::bad_request(format!("{subject} needs \"{name}\" as a non-empty string.")).field(name)),
    };
    require("specversion")?;
    require("type")?;
    Ok(CloudEvent { source: require("source")?, id: require("id")?, attributes: attributes.into(), data })
}

fn header_attributes(headers: &HeaderMap) -> Object {
    let attributes = headers.iter().filter_map(|(name, value)| {
        let name = name.as_str().strip_prefix("ce-").filter(|name| !["data", DATA_BASE64].contains(name))?;
        let value = media_type::header_text(value.as_bytes());
        let value = unquote(&value).unwrap_or_else(|| value.into_owned());
        // Some SDKs don't encode values, so a percent sign may stand for itself.
        let decoded = percent_decode(value.as_bytes()).decode_utf8().map(String::from);
        Some((name.to_owned(), decoded.unwrap_or(value).into()))
    });
    attributes.collect()
}

/// Returns the content of a quoted string of HTTP; `None` if the text isn't one.
fn unquote(text: &str) -> Option<String> {
    let (mut letters, mut content) = (text.strip_prefix('"')?.strip_suffix('"')?.chars(), String::new());
    while let Some(letter) = letters.next() {
        content.push(match letter {
            '"' => return None,
            '\\' => letters.next()?,
            plain => plain,
        });
    }
    Some(content)
}

/// Returns the body of the binary mode as a member of the JSON format.
fn binary_data(content_type: &str, headers: &HeaderMap, bytes: &[u8]) -> Result<(&'static str, Json)> {
    let essence = body::essence(content_type);
    if essence == "application/json" || essence.ends_with("+json") {
        return Ok(("data", lossy_json::event(&body::decoded(content_type, bytes))?));
    }
    match body::parse(headers, bytes) {
        Ok(data) => Ok(("data", data.into())),
        Err(error) if error.status != StatusCode::BAD_REQUEST => Err(error),
        Err(_) => Ok(match media_type::decode(media_type::charset_of(content_type, bytes), bytes) {
            Some(text) => ("data", Value::from(text).into()),
            None => (DATA_BASE64, STANDARD.encode(bytes).into()),
        }),
    }
}
