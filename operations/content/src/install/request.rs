//! Requests to install packs.

use std::collections::BTreeMap;
use std::time::Duration;

use model::PythonSettings;

use super::source::{Source, SourceLocation};
use crate::error::{InstallError, Result};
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
    /// For a maintainer: the only packs that may be installed, also as dependencies.
    pub only_packs: Option<Vec<String>>,
    /// The requester isn't an administrator, so the packs must leave the policies that protect hosts as they are.
    pub is_restricted: bool,
}

impl InstallRequest {
    /// Fails if the request is limited to other packs.
    pub(crate) fn require_pack(&self, pack: &str) -> Result<()> {
        match &self.only_packs {
            Some(own) if !own.iter().any(|own| own == pack) => Err(InstallError::refused(format!(
                "Pack \"{pack}\" isn't among your team's packs ({}). Ask an administrator to install it.",
                own.join(", ")
            ))),
            _ => Ok(()),
        }
    }

    /// Fails if a limited request would make the node read a directory or run a program of the requester's choice.
    pub(crate) fn require_source(&self, requested: &str) -> Result<()> {
        if self.only_packs.is_none() {
            return Ok(());
        }
        let python = self.python_settings.get(requested).and_then(|settings| settings.python.as_deref());
        let is_version = |text: &str| text.chars().all(|c| c.is_ascii_digit() || c == '.');
        if python.is_some_and(|python| !python.strip_prefix("python").is_some_and(is_version)) {
            let text = "Maintainers can choose an interpreter only by its name, such as python3.12.";
            return Err(InstallError::refused(text));
        }
        match Source::parse(requested).place {
            SourceLocation::Installed { pack, .. } => self.require_pack(&pack),
            SourceLocation::Directory(_) => Err(InstallError::refused(
                "Maintainers can't install from a directory on the node. To upload a directory, give its relative \
                 path, such as ./weather",
            )),
            SourceLocation::Index(_) | SourceLocation::Git(_) | SourceLocation::Upload(_) => Ok(()),
        }
    }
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
            only_packs: None,
            is_restricted: false,
        }
    }
}
