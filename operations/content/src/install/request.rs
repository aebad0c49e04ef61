//! Requests to install packs.

use std::collections::BTreeMap;
use std::time::Duration;

use model::PythonSettings;

use crate::kind::Kind;
use crate::registration::register::RegisterOptions;

const DEFAULT_TIMEOUT: Duration = Duration::from_secs(600);

#[derive(Debug, Clone)]
pub struct InstallRequest {
    pub packs: Vec<String>,
    /// Kinds of resources to register; `None` means all.
    pub kinds: Option<Vec<Kind>>,
    /// Accepts packs that require another version of StackStorm or Python, and skips files that can't be registered.
    pub force: bool,
    pub skip_dependencies: bool,
    /// Timeout for fetching each pack, and for building each virtualenv.
    pub timeout: Duration,
    pub options: RegisterOptions,
    /// Settings to add to the stored ones, by the entry of `packs`.
    pub python_settings: BTreeMap<String, PythonSettings>,
    /// Those settings replace the stored ones.
    pub reset_python: bool,
    /// The user for the history of the packs. Without one, the audit log gets no entries.
    pub user: Option<String>,
}

impl Default for InstallRequest {
    fn default() -> Self {
        Self {
            packs: Vec::new(),
            kinds: None,
            force: false,
            skip_dependencies: false,
            timeout: DEFAULT_TIMEOUT,
            options: RegisterOptions::default(),
            python_settings: BTreeMap::new(),
            reset_python: false,
            user: None,
        }
    }
}
