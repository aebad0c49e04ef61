//! Keys of the state of workflows that belong to former keys of the datastore.

use serde::{Deserialize, Serialize};

use crate::resource::id::Id;
use crate::resource::resource;

/// A key with which the state of workflows may still be encrypted.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FormerWorkflowKey {
    /// Hash of the key.
    pub id: Id,
    /// The key, encrypted with that of the datastore.
    pub encrypted: String,
}

resource!(FormerWorkflowKey: "former_workflow_keys", |_key| {}, []);
