//! The result of an execution, as it is stored.

use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::id::Id;

/// A result: part of the document if small, otherwise a separate blob that the document refers to.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(untagged)]
pub enum ResultValue {
    Blob {
        /// Content address in the `blobs` collection.
        #[serde(rename = "$blob")]
        blob: Id,
        /// First bytes of the serialised result, for lists.
        preview: String,
    },
    Inline(Value),
}
