//! Output that an action writes while it runs.

use serde::{Deserialize, Serialize};

use crate::resource::names::named_enum;
use crate::resource::{index, resource};
use crate::{Id, Timestamp};

named_enum! {
    /// Stream that a chunk of output came from.
    pub enum OutputType {
        Stdout = "stdout",
        Stderr = "stderr",
        Output = "output",
    }
}

#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct OutputChunk {
    pub id: Id,
    pub execution_id: Id,
    pub action_ref: String,
    pub runner_ref: String,
    pub timestamp: Timestamp,
    pub output_type: OutputType,
    pub data: String,
    /// Position of the chunk within its attempt, from 0.
    pub seq: u64,
    /// Number of line ends in earlier chunks of the attempt. Chunks of older versions lack it.
    pub lines_before: Option<u64>,
}

resource!(OutputChunk: "execution_outputs", |chunk| {
    execution_id: Text,
    "seq": Int = i64::try_from(chunk.seq).unwrap_or(i64::MAX),
    timestamp: Int,
    "output_type": Text = chunk.output_type.as_str(),
}, [
    // The output of many executions is merged by time, again for each page.
    index(&["execution_id", "seq"]).covering(&["timestamp", "output_type"]),
    index(&["timestamp"]),
]);
