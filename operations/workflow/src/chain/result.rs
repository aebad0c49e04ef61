//! Results of action chains.

use model::{Execution, Id, Json, JsonMap, Object, Timestamp};
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::orquesta::Status;

/// Completed run of a node. A node that runs several times has several entries.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Entry {
    pub name: String,
    /// `None` if the execution could not be requested.
    pub execution: Option<Id>,
    pub created: Timestamp,
    pub updated: Timestamp,
    pub status: Status,
    pub result: Json,
    /// Set if the execution was ever paused or pending.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_waited: bool,
}

impl Entry {
    /// Creates the entry of a node whose execution could not be requested.
    pub fn not_requested(name: String, created: Timestamp, updated: Timestamp, error: &Error) -> Self {
        Self { name, created, updated, status: Status::Failed, result: json!(error).into(), ..Self::default() }
    }

    fn shown(&self) -> Json {
        let mut shown = Json::from(json!({
            "id": self.name,
            "name": self.name,
            "execution_id": self.execution,
            "liveaction_id": self.execution.map(Execution::liveaction_of),
            "workflow": null,
            "created_at": spelled(self.created),
            "updated_at": spelled(self.updated),
            "state": self.status,
        }));
        shown.insert("result", &self.result);
        shown
    }
}

/// Formats a time with the offset `+00:00`, unlike the API, as StackStorm does in chain results.
fn spelled(time: Timestamp) -> String {
    time.to_datetime().format("%Y-%m-%dT%H:%M:%S%.6f+00:00").to_string()
}

/// Error of the chain itself, not of an action.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Error {
    pub error: String,
    pub traceback: String,
}

impl Error {
    pub fn new(message: &str, cause: &str) -> Self {
        Self { error: format!("{message}. {cause}"), traceback: cause.to_owned() }
    }
}

/// Returns the result of a chain's execution. `published` is left out if it is `None`.
pub fn of_chain(entries: &[Entry], published: Option<&Object>, error: Option<&Error>) -> Json {
    let mut result = JsonMap::new();
    result.insert("tasks".to_owned(), entries.iter().map(Entry::shown).collect());
    if let Some(published) = published {
        result.insert("published".to_owned(), published.clone().into());
    }
    if let Some(Error { error, traceback }) = error {
        result.insert("error".to_owned(), error.as_str().into());
        result.insert("traceback".to_owned(), traceback.as_str().into());
    }
    result.into()
}
