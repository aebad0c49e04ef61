//! Edits of packs that are directories of a node, and so have no revisions.

use serde::{Deserialize, Serialize};

use crate::resource::id::Id;
use crate::resource::resource;

/// The latest change that the API has made to a pack's files in place.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LocalEdit {
    pub id: Id,
    /// Differs for each change.
    pub version: Id,
}

resource!(LocalEdit: "local_edits", |_edit| {}, []);

impl LocalEdit {
    pub fn id_of(pack: &str) -> Id {
        Id::of_content(pack.as_bytes())
    }
}
