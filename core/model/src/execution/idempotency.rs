//! Requests that clients may repeat without repeating their effect (`Idempotency-Key`).

use serde::{Deserialize, Serialize};

use crate::resource::id::Id;
use crate::resource::{index, resource};
use crate::time::Timestamp;

#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct IdempotencyRecord {
    /// Derived from the user and the key.
    pub id: Id,
    /// Hash of method, path, query and body. A request with the same key and another fingerprint is rejected.
    pub fingerprint: String,
    pub created_at: Timestamp,
    /// Until then only the node that handles the request may do so; afterwards another may take over.
    #[serde(rename = "held_until")]
    pub leased_until: Timestamp,
    /// The record is kept until then.
    pub expires_at: Timestamp,
    pub answer: Option<RecordedResponse>,
}

/// A recorded response, which repeated requests get.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct RecordedResponse {
    pub status: u16,
    /// Names and values.
    #[serde(default)]
    pub headers: Vec<(String, String)>,
    pub body: String,
}

impl IdempotencyRecord {
    pub fn derive_id(user: &str, key: &str) -> Id {
        Id::of_content(format!("{}:{user}{key}", user.len()).as_bytes())
    }
}

resource!(IdempotencyRecord: "named_requests", |record| { expires_at: Int }, [index(&["expires_at"])]);
