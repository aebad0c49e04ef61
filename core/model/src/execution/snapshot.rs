//! Snapshots of resources, which executions refer to.

use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::resource::id::Id;
use crate::resource::resource;

/// A frozen copy of a resource in API form; its id is the hash of its content.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ResourceSnapshot {
    pub id: Id,
    pub body: Value,
}

impl ResourceSnapshot {
    pub fn new(body: Value) -> Self {
        let id = Id::of_content(body.to_string().as_bytes());
        Self { id, body }
    }
}

resource!(ResourceSnapshot: "snapshots", |_snapshot| {}, []);
