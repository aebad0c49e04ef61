//! Authors of what users save through the API.

use serde::{Deserialize, Serialize};

use crate::resource::id::Id;
use crate::resource::resource;

/// The user who last saved a content in a place, such as a file of a pack. The id is derived from both.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Authorship {
    pub id: Id,
    pub author: crate::OwnedPrincipal,
}

resource!(Authorship: "authorships", |_authorship| {}, []);
