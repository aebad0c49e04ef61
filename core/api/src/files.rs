//! Files that executions receive and produce.

use model::{FileKind, FileRef, Id};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::Raw;
use crate::endpoint::endpoints;

/// Maximum number of files in one response.
pub const PAGE_SIZE: u64 = 1_000;

endpoints! {
    /// The body is the file's content, and needs a `Content-Length`.
    UploadFile: Api POST "/files", query: UploadQuery, body: Raw => FileRef, status: CREATED;
    ListExecutionFiles { id }: Api GET "/executions/{id}/files", query: FileListQuery => Vec<ExecutionFile>;
    GetExecutionFile { id, file }: Api GET "/executions/{id}/files/{file}" => Raw;
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct UploadQuery {
    /// Name of the file. Required.
    pub name: Option<String>,
    /// Reference of the action that the file is for. Required.
    pub action: Option<String>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct FileListQuery {
    /// Continues after the file with this ID. A response has at most 1,000 files, oldest first.
    pub after: Option<String>,
}

/// A file that an execution received, or that it or one of its tasks wrote.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct ExecutionFile {
    #[serde(flatten)]
    pub file: FileRef,
    pub kind: FileKind,
    /// The execution that received or wrote it.
    pub execution: Id,
}
