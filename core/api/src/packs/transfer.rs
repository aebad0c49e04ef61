//! Transfer of a pack's files between a client and the store.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use super::ChangedFile;
use crate::endpoint::endpoints;

endpoints! {
    /// Stores files for a day, during which they can be planned and installed.
    UploadPack: Api POST "/packs/uploads", body: PackUploadInput => UploadedPack, status: CREATED;
    ExportPack { reference }: Api GET "/packs/{ref}/export", query: PackExportQuery => ExportedPack;
}

/// Start of the sources that name an installed pack: `NAME` follows for the source that it came from, `NAME/REVISION`
/// for a stored revision.
pub const INSTALLED_SOURCE: &str = "squall://packs/";

/// The version that drops a pin: the default branch, or the latest version in the index.
pub const UNPINNED: &str = "HEAD";

/// A file with `content`, or a symbolic link with `target`.
#[skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct TransferredFile {
    /// Relative to the pack.
    pub path: String,
    /// In Base64.
    pub content: Option<String>,
    pub target: Option<String>,
}

#[skip_serializing_none]
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PackUploadInput {
    pub files: Vec<TransferredFile>,
    /// The commit that the files come from, for the pack's history.
    #[schemars(length(max = 100))]
    pub commit: Option<String>,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct UploadedPack {
    /// Names the files in a plan or an installation.
    pub source: String,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct PackExportQuery {
    /// Id of a revision; the current one by default.
    pub revision: Option<String>,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct ExportedPack {
    pub pack: String,
    /// Without compiled Python and the files of git.
    pub files: Vec<TransferredFile>,
    /// Edits since the installation; null if the pack has no revisions.
    pub drift: Option<Vec<ChangedFile>>,
    /// Sentences about the parts of the installed pack that the files don't contain.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub omitted: Vec<String>,
}

/// Returns `true` for the files of git and for compiled Python, which are neither transferred nor compared.
pub fn is_generated_file(path: &str) -> bool {
    path.ends_with(".pyc") || path.split('/').any(|part| part.eq_ignore_ascii_case(".git") || part == "__pycache__")
}
