//! Output of executions.

use model::{Id, OutputType, Timestamp};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Selection of an execution's output.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct OutputQuery {
    /// `stdout`, `stderr`, `output`, or by default `all`.
    pub output_type: Option<String>,
    /// Merge the output of all descendants with the execution's own, by time.
    pub below: bool,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct OutputLinesQuery {
    /// Number of lines from which a page takes no more chunks: 500 by default, at most 100,000.
    pub limit: Option<i64>,
    /// The `before` of another page, for the lines that precede it.
    pub before: Option<String>,
    /// The `after` of another page, for the lines that follow it.
    pub after: Option<String>,
    /// Only lines that contain this text, in any case.
    pub q: Option<String>,
    #[serde(flatten)]
    pub output: OutputQuery,
}

/// A page of output.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct OutputLines {
    /// Oldest first.
    pub chunks: Vec<OutputChunk>,
    /// Cursor for earlier lines; null if there are none, or if the request had `after`.
    pub before: Option<String>,
    /// Cursor for later lines; null for a search, and while there is no output.
    pub after: Option<String>,
}

/// A part of an execution's output. It may begin and end within a line.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct OutputChunk {
    pub id: Id,
    pub execution: Id,
    /// Name of the execution's task in its workflow.
    pub task: Option<String>,
    /// The host of an execution that has exactly one. With several, and in a playbook, each line begins with `[HOST] `.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub host: Option<String>,
    pub timestamp: Timestamp,
    pub output_type: OutputType,
    /// Number of the chunk's first line in the execution's output, from 1; null if it wasn't recorded.
    pub line: Option<u64>,
    pub data: String,
}
