//! Messages of a sensor to the container: one JSON object per line (docs/reference/sensor-protocol.md).

use std::path::PathBuf;

use budget::LimitExceeded;
use budget::json::{ParseError, measure};
use model::resource::json::InputLimits;
use model::resource::stored_json::MAX_READABLE_DEPTH;
use model::{Json, Object};
use serde::Deserialize;
use serde_json::Value;

/// Protocol version in the message `start`.
pub const VERSION: u64 = 1;

#[derive(Debug, Clone, PartialEq, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum SensorMessage {
    /// The sensor has been set up.
    Ready {
        /// The sensor answers every `ping` with a `pong`.
        #[serde(default)]
        heartbeat: bool,
        /// Files of the sensor's code. It is restarted when one changes.
        #[serde(default)]
        files: Vec<PathBuf>,
    },
    Files {
        files: Vec<PathBuf>,
    },
    Dispatch(DispatchCall),
    Log {
        #[serde(default)]
        level: String,
        #[serde(default)]
        logger: String,
        message: String,
    },
    /// A poll has ended. It has failed if it has an `error`, or if the sensor has logged one since the last poll.
    Polled {
        error: Option<String>,
    },
    Pong,
    /// Message of a later protocol version.
    #[serde(other)]
    Unknown,
}

impl SensorMessage {
    /// Parses a line. An event that is nested too deeply is accepted here, so that it can be rejected by itself while
    /// the sensor keeps running.
    pub fn parse(line: &[u8]) -> Result<Self, ParseError> {
        if measure(line).bytes > budget::limits().document_memory() {
            return Self::parse_large(line);
        }
        Ok(model::resource::stored_json::parse(line)?)
    }

    /// Parses all but the payload.
    fn parse_large(line: &[u8]) -> Result<Self, ParseError> {
        let mut fields =
            Json::from_input(line, InputLimits::of_event(MAX_READABLE_DEPTH))?.into_fields().unwrap_or_default();
        let payload = fields.swap_remove("payload");
        let rest = Json::from(fields);
        if rest.parsed_footprint() > budget::limits().document_memory() {
            return Err(LimitExceeded::Document.into());
        }
        Ok(match serde_json::from_value::<Self>(rest.into_value())? {
            Self::Dispatch(call) => Self::Dispatch(DispatchCall { payload, ..call }),
            other => other,
        })
    }
}

/// An event to store.
#[derive(Debug, Clone, PartialEq, Deserialize)]
pub struct DispatchCall {
    /// Number chosen by the sensor, repeated in the acknowledgement.
    pub id: u64,
    /// Ref of the trigger, or an object with `ref`, or with `type` and `parameters`.
    pub trigger: Value,
    #[serde(default, deserialize_with = "Json::deserialize_parsed")]
    pub payload: Option<Json>,
    #[serde(default)]
    pub trace_context: Option<Object>,
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn messages_are_read_whatever_they_leave_out() {
        let read = |text: &str| serde_json::from_str::<SensorMessage>(text);
        assert_eq!(read(r#"{"type":"ready"}"#).unwrap(), SensorMessage::Ready { heartbeat: false, files: vec![] });
        assert_eq!(read(r#"{"type":"pong","x":1}"#).unwrap(), SensorMessage::Pong);
        assert_eq!(read(r#"{"type":"later","x":1}"#).unwrap(), SensorMessage::Unknown);
        let SensorMessage::Dispatch(call) = read(r#"{"type":"dispatch","id":7,"trigger":"a.b"}"#).unwrap() else {
            panic!()
        };
        assert_eq!((call.id, call.trigger, call.payload), (7, json!("a.b"), None));
        assert!(read(r#"{"type":"dispatch","trigger":"a.b"}"#).is_err());
    }
}
