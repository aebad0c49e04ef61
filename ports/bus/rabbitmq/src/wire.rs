//! Messages on the broker: JSON in versioned envelopes.
//!
//! Readers accept version 1 and ignore unknown fields. An incompatible change needs a new version, written only once
//! all nodes can read it. A job that can't be read becomes a dead letter; unreadable events count as lost.

use std::sync::Arc;

use bus::{Event, Job, Route, Source, Topic};
use lapin::BasicProperties;
use model::{Id, PoolName, Timestamp, Versioned};
use serde::de::{DeserializeOwned, Error};
use serde::{Deserialize, Serialize};
use serde_json::value::{RawValue, to_raw_value};

use crate::pacing::HeldCounts;

const VERSION: u32 = 1;

/// The part of a message that all versions have.
#[derive(Deserialize)]
struct Envelope {
    v: u32,
}

fn read<'a, T: Deserialize<'a>>(bytes: &'a [u8]) -> serde_json::Result<T> {
    match serde_json::from_slice::<Envelope>(bytes)?.v {
        VERSION => serde_json::from_slice(bytes),
        other => Err(serde_json::Error::custom(format!("unknown format version {other}"))),
    }
}

// --- jobs --------------------------------------------------------------------------------------------------------

const EXECUTION: &str = "execution";
const TRIGGER_INSTANCE: &str = "trigger_instance";

#[derive(Serialize, Deserialize)]
struct JobMessage<'a> {
    v: u32,
    kind: &'a str,
    id: Id,
    #[serde(borrow, default, skip_serializing_if = "Option::is_none")]
    hint: Option<&'a RawValue>,
    #[serde(default, skip_serializing_if = "PoolName::is_default")]
    pool: PoolName,
    #[serde(skip_serializing_if = "Option::is_none")]
    source: Option<Source>,
}

/// Kind of a job for the message's properties, which are readable even if the body isn't.
pub(crate) const fn kind_name(job: &Job) -> &'static str {
    match job {
        Job::Execution { .. } => EXECUTION,
        Job::TriggerInstance { .. } => TRIGGER_INSTANCE,
    }
}

/// Returns the job of this kind; an unreadable hint is ignored.
fn to_job(kind: &str, id: Id, hint: Option<&RawValue>, route: Route) -> Option<Job> {
    match kind {
        EXECUTION => Some(Job::Execution { id, hint: parse_hint(hint), route }),
        TRIGGER_INSTANCE => Some(Job::TriggerInstance { id, hint: parse_hint(hint), route }),
        _ => None,
    }
}

fn parse_hint<T: DeserializeOwned>(raw: Option<&RawValue>) -> Option<Arc<Versioned<T>>> {
    serde_json::from_str(raw?.get()).ok().map(Arc::new)
}

/// Returns the job that a message's properties name, without a hint.
pub(crate) fn job_from_properties(properties: &BasicProperties) -> Option<Job> {
    let (kind, id) = (properties.kind().as_ref()?, properties.message_id().as_ref()?);
    to_job(kind.as_str(), id.as_str().parse().ok()?, None, Route::default())
}

/// Encodes a job, with its hint if the hint's JSON has at most `hint_limit` bytes.
pub(crate) fn encode_job(job: &Job, hint_limit: usize) -> serde_json::Result<Vec<u8>> {
    let hint = match job {
        Job::Execution { hint, .. } => hint.as_deref().map(to_raw_value).transpose()?,
        Job::TriggerInstance { hint, .. } => hint.as_deref().map(to_raw_value).transpose()?,
    };
    let hint = hint.as_deref().filter(|hint| hint.get().len() <= hint_limit);
    let Route { pool, source } = job.route().clone();
    serde_json::to_vec(&JobMessage { v: VERSION, kind: kind_name(job), id: job.id(), hint, pool, source })
}

pub(crate) fn decode_job(bytes: &[u8]) -> serde_json::Result<Job> {
    let JobMessage { kind, id, hint, pool, source, .. } = read(bytes)?;
    to_job(kind, id, hint, Route { pool, source }).ok_or_else(|| serde_json::Error::custom("unknown kind"))
}

// --- events ------------------------------------------------------------------------------------------------------

/// Consecutive events of one process. An empty batch only gives the process's next event number.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Batch<Events> {
    v: u32,
    /// Number of the first event, counted from the start of the sending process.
    pub first: u64,
    pub events: Events,
    /// The jobs in the outboxes of the process.
    #[serde(default, skip_serializing_if = "HeldCounts::is_empty")]
    pub held: HeldCounts,
    /// The process has reconnected or dropped events since its last message.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub after_gap: bool,
    /// Only messages with activity have a time.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sent_at: Option<Timestamp>,
}

impl<Events> Batch<Events> {
    pub const fn new(first: u64, events: Events) -> Self {
        Self { v: VERSION, first, events, held: HeldCounts::new(), after_gap: false, sent_at: None }
    }
}

pub(crate) type EncodedEvents = Vec<(Topic, Box<RawValue>)>;

/// Topics and events as they were received; either may be unknown to this version.
pub(crate) type RawEvents<'a> = Vec<(&'a RawValue, &'a RawValue)>;

pub(crate) fn encode_event(event: &Event) -> serde_json::Result<(Topic, Box<RawValue>)> {
    Ok((event.topic(), to_raw_value(event)?))
}

pub(crate) fn decode_batch(bytes: &[u8]) -> serde_json::Result<Batch<RawEvents<'_>>> {
    read(bytes)
}

pub(crate) fn decode_topic(raw: &RawValue) -> Option<Topic> {
    serde_json::from_str(raw.get()).ok()
}

pub(crate) fn decode_event(raw: &RawValue) -> serde_json::Result<Event> {
    serde_json::from_str(raw.get())
}

#[cfg(test)]
mod tests {
    use bus::Change;
    use model::TriggerInstance;
    use serde_json::json;

    use super::*;

    fn id() -> Id {
        Id::from_bytes([7; 12])
    }

    fn instance() -> Arc<Versioned<TriggerInstance>> {
        let doc = json!({
            "id": id(), "trigger": "core.st2.webhook", "payload": {"a": 1}, "occurrence_time": Timestamp::default(),
            "status": "pending",
        });
        Arc::new(Versioned { rev: 3, doc: serde_json::from_value(doc).unwrap() })
    }

    #[test]
    fn job_round_trips_with_small_hint() {
        let job = Job::Execution { id: id(), hint: None, route: Default::default() };
        let bytes = encode_job(&job, 10).unwrap();
        assert_eq!(
            String::from_utf8(bytes.clone()).unwrap(),
            format!(r#"{{"v":1,"kind":"execution","id":"{}"}}"#, id())
        );
        assert!(matches!(decode_job(&bytes).unwrap(), Job::Execution { id: which, hint: None, .. } if which == id()));
        let job = Job::TriggerInstance { id: id(), hint: Some(instance()), route: Default::default() };
        let Job::TriggerInstance { hint: Some(hint), .. } = decode_job(&encode_job(&job, 64 * 1024).unwrap()).unwrap()
        else {
            panic!()
        };
        assert_eq!(hint, instance());
        // The hint is too large, and the document is read from the store.
        let bytes = encode_job(&job, 20).unwrap();
        assert!(matches!(decode_job(&bytes).unwrap(), Job::TriggerInstance { hint: None, .. }));
        let from_properties = |kind: &str, id: String| {
            job_from_properties(&BasicProperties::default().with_type(kind.into()).with_message_id(id.into()))
        };
        let found = from_properties(kind_name(&job), job.id().to_string());
        assert!(matches!(found, Some(Job::TriggerInstance { id: which, hint: None, .. }) if which == id()));
        assert!(from_properties("other", id().to_string()).is_none());
        assert!(from_properties("execution", "x".to_owned()).is_none());
    }

    /// Recorded messages of version 1, which must stay readable.
    #[test]
    fn recorded_messages_stay_readable() {
        let old = br#"{"v":1,"kind":"execution","id":"070707070707070707070707","hint":{"rev":"?"},"more":1}"#;
        assert!(matches!(decode_job(old).unwrap(), Job::Execution { id: which, hint: None, .. } if which == id()));
        let old = br#"{"v":1,"first":4,"more":0,"events":[["Cancel",{"Cancel":{"execution":"070707070707070707070707"}}],["Later",{}]]}"#;
        let batch = decode_batch(old).unwrap();
        assert_eq!((batch.first, batch.events.len()), (4, 2));
        assert_eq!(decode_topic(batch.events[0].0), Some(Topic::Cancel));
        assert!(matches!(decode_event(batch.events[0].1).unwrap(), Event::Cancel { execution } if execution == id()));
        assert_eq!(decode_topic(batch.events[1].0), None);
        // Former releases ask the others for their event numbers, which every process sends regularly.
        let old = decode_batch(br#"{"v":1,"first":7,"asks":true,"events":[]}"#).unwrap();
        assert_eq!((old.first, old.events.len()), (7, 0));
    }

    #[test]
    fn unreadable_messages_are_rejected() {
        let job = decode_job(br#"{"v":2,"other":1}"#).unwrap_err().to_string();
        assert_eq!(job, "unknown format version 2");
        for bad in [&b"x"[..], b"", b"{}", br#"{"v":1}"#, br#"{"v":1,"kind":"cake","id":"070707070707070707070707"}"#] {
            let error = decode_job(bad).unwrap_err().to_string();
            assert!(!error.contains("version"), "{error}");
        }
        let batch = decode_batch(br#"{"v":9,"first":0,"events":[]}"#).unwrap_err().to_string();
        assert_eq!(batch, "unknown format version 9");
    }

    #[test]
    fn events_round_trip() {
        let events = [
            Event::Cancel { execution: id() },
            Event::Content { change: Change::Delete, collection: "rules".into(), id: id(), reference: "a.b".into() },
            Event::Announcement { route: "r".into(), payload: json!({"x": [1]}), trace_context: None },
        ];
        let encoded: Vec<_> = events.iter().map(|event| encode_event(event).unwrap()).collect();
        let bytes = serde_json::to_vec(&Batch::new(5, encoded)).unwrap();
        let batch = decode_batch(&bytes).unwrap();
        assert_eq!(batch.first, 5);
        for (sent, (topic, raw)) in events.iter().zip(batch.events) {
            assert_eq!(decode_topic(topic), Some(sent.topic()));
            assert_eq!(format!("{:?}", decode_event(raw).unwrap()), format!("{sent:?}"));
        }
    }
}
