//! The events of a test, and their times.

use std::time::Duration;

use api::test_files::{RuleTest, TestDuration};
use model::rule::key::EventRef;
use model::{ConfigDuration, Id, Json, Object, Timestamp};
use serde_json::Value;

use crate::{Result, TestedPack};

#[derive(Debug)]
pub(super) struct Event {
    /// Ascends in the order of the test, even among events of the same time.
    pub reference: EventRef,
    pub payload: Json,
}

pub(super) fn read(pack: &TestedPack, test: &RuleTest, start: Timestamp, is_webhook: bool) -> Result<Vec<Event>> {
    let (mut events, mut previous) = (Vec::new(), Duration::ZERO);
    for (index, event) in test.events.iter().enumerate() {
        let with_place = |error: &str| format!("events[{index}]: {error}");
        let at = duration(&format!("events[{index}].at"), event.at.as_ref())?.unwrap_or(previous);
        if at < std::mem::replace(&mut previous, at) {
            return Err(with_place("it is earlier than the previous event. Times count from the start of the test"));
        }
        let mut payload = match (&event.payload, &event.payload_path) {
            (Some(_), Some(_)) => return Err(with_place("specify either payload or payload_path")),
            (None, Some(file)) => pack.read_object(file).map_err(|error| with_place(&error))?,
            (payload, None) => payload.clone().unwrap_or_default(),
        };
        if is_webhook {
            complete_request(&mut payload).map_err(|error| with_place(&error))?;
        }
        let mut id = [0; 12];
        id[4..].copy_from_slice(&(index as u64 + 1).to_be_bytes());
        let reference = EventRef { occurred_at: start.saturating_add(at), instance: Id::from_bytes(id), item: None };
        events.push(Event { reference, payload: payload.into() });
    }
    Ok(events)
}

/// Adds the fields that every payload of a webhook has, and rejects those that none has.
fn complete_request(payload: &mut Object) -> Result<()> {
    let known = ["body", "headers", "headers_lower", "cloudevent", "query"];
    if let Some(name) = payload.keys().find(|name| !known.contains(&name.as_str())) {
        return Err(format!("the payload of a webhook has no field \"{name}\". Put the request's data below \"body\""));
    }
    let headers = payload.entry("headers").or_insert_with(|| Object::new().into()).as_object();
    let lower: Value =
        headers.into_iter().flatten().map(|(name, value)| (name.to_lowercase(), value.clone())).collect();
    payload.entry("headers_lower").or_insert(lower);
    payload.entry("query").or_insert_with(|| Object::new().into());
    payload.entry("body").or_insert_with(|| Object::new().into());
    Ok(())
}

/// Parses the value of a field. Zero needs no unit.
pub(crate) fn duration(field: &str, given: Option<&TestDuration>) -> Result<Option<Duration>> {
    let text = match given {
        None => return Ok(None),
        Some(TestDuration::Number(number)) => number.to_string(),
        Some(TestDuration::Text(text)) => text.trim().to_owned(),
    };
    if text == "0" {
        return Ok(Some(Duration::ZERO));
    }
    let invalid = |_| format!("{field}: \"{text}\" is not a duration with a unit, such as 90s, 15m or 1h30m");
    text.parse::<ConfigDuration>().map(|duration| Some(duration.0)).map_err(invalid)
}

pub(super) fn show_duration(duration: Duration) -> String {
    if duration.is_zero() { "0s".to_owned() } else { ConfigDuration(duration).to_string() }
}
