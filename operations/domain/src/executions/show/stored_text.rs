//! The parts of a stored execution that the API shows unchanged, so that a search can skip it without building its view.
//!
//! A part that may contain a secret is never returned. Otherwise the duration of a search would reveal whether the secret
//! contains the text.

use std::collections::HashMap;
use std::sync::Arc;

use model::{Id, Status};
use parking_lot::Mutex;
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::Value;
use serde_json::value::RawValue;
use store::Document;

use crate::executions::record::mask::{hideable_parameters, may_hide_result};
use crate::{Result, Services};

/// Parsing a larger document would block the thread.
const MAX_DOCUMENT_BYTES: usize = 64 << 10;
/// Maximum number of definitions of actions that one search remembers.
const MAX_DEFINITIONS: usize = 10_000;

/// Parts of an execution that has no secrets in its parameters.
#[derive(Debug)]
pub struct StoredText<'a> {
    pub status: Status,
    /// A JSON object.
    pub parameters: &'a str,
    /// The JSON of a [`model::ResultValue`], or `null`. `None` if it may contain a secret.
    pub result: Option<&'a str>,
}

/// Fields of [`model::Execution`].
#[derive(Deserialize)]
struct Fields<'a> {
    status: Status,
    action: &'a str,
    runner_type: &'a str,
    action_snapshot: Id,
    runner_snapshot: Id,
    #[serde(borrow)]
    parameters: Option<&'a RawValue>,
    secrets: Option<IgnoredAny>,
    #[serde(borrow)]
    result: Option<&'a RawValue>,
}

/// The places that the schemas of an action and its runner mark as secret.
#[derive(Debug)]
struct SecretPlaces {
    /// Names as JSON strings.
    parameters: Vec<String>,
    has_result: bool,
}

/// The ids of the snapshots of an action and its runner.
type Definition = (Id, Id);

/// Reads the executions of one search.
#[derive(Debug, Default)]
pub struct StoredTextReader(Mutex<HashMap<Definition, Option<Arc<SecretPlaces>>>>);

impl StoredTextReader {
    /// Returns `None` if only the execution's view can be searched.
    pub async fn read<'a>(&self, services: &Services, document: &'a Document) -> Option<StoredText<'a>> {
        if document.body.len() > MAX_DOCUMENT_BYTES {
            return None;
        }
        let fields =
            serde_json::from_str::<Fields<'a>>(&document.body).ok().filter(|fields| fields.secrets.is_none())?;
        // The view reads the same snapshots, and reports the error.
        let places = self.places(services, &fields).await.ok()??;
        let parameters = fields.parameters.map_or("{}", RawValue::get);
        // An earlier release stored secret parameters in clear.
        if places.parameters.iter().any(|name| parameters.contains(name)) {
            return None;
        }
        let result = (!places.has_result).then(|| fields.result.map_or("null", RawValue::get));
        Some(StoredText { status: fields.status, parameters, result })
    }

    /// Returns `None` if a secret can be anywhere.
    async fn places(&self, services: &Services, fields: &Fields<'_>) -> Result<Option<Arc<SecretPlaces>>> {
        let definition = (fields.action_snapshot, fields.runner_snapshot);
        if let Some(known) = self.0.lock().get(&definition) {
            return Ok(known.clone());
        }
        let action = services.catalog.snapshot(fields.action_snapshot).await?;
        let runner = services.catalog.snapshot(fields.runner_snapshot).await?;
        let places = action.zip(runner).and_then(|(action, runner)| {
            let names = hideable_parameters(fields.action, &action.body, &runner.body)?;
            Some(Arc::new(SecretPlaces {
                parameters: names.into_iter().map(|name| Value::from(name).to_string()).collect(),
                has_result: may_hide_result(fields.runner_type, &action.body),
            }))
        });
        let mut known = self.0.lock();
        if known.len() < MAX_DEFINITIONS {
            known.insert(definition, places.clone());
        }
        Ok(places)
    }
}
