//! Details that lists of packs show in addition to their metadata. This path is Squall's own.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::endpoint::endpoints;

endpoints! {
    ListPackSetups: Api GET "/packs/views/setup" => Vec<PackSetup>;
}

/// The presence of a pack's icon, and the configuration that it lacks.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct PackSetup {
    /// Ref of the pack.
    pub pack: String,
    /// The pack has the file `icon.png`, and the caller may read it.
    pub has_icon: bool,
    /// Names of the required options that have neither a value nor a default.
    pub missing_config: Vec<String>,
}
