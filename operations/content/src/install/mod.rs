//! Deployment of packs.
//!
//! [`source`] fetches a pack, [`planning`] checks it and compares it with the installed one, and [`python`] builds its
//! virtualenv. An installation or an [`edit`] then takes effect as a `change`, which all [`nodes`] follow.

pub mod audit;
mod bounded_reader;
pub(crate) mod change;
pub mod edit;
pub mod history;
pub mod installer;
pub mod mounted;
pub mod nodes;
pub mod planning;
pub mod proxies;
pub mod python;
mod removal;
mod request;
pub mod source;

pub use crate::error::InstallError;
pub use crate::install::python::base_modules::default_requirements;
pub use crate::install::python::base_packages::BasePackages;
pub use crate::pack_dir::{SYSTEM_PACKS, packs_root};
pub use crate::revisions::pack_path::revision_of;
pub use installer::{Installed, install, uninstall};
pub use request::InstallRequest;

use std::path::PathBuf;
use std::sync::Arc;

use domain::Services;

use crate::system_user::SystemUser;

#[derive(Debug, Clone)]
pub struct InstallContext {
    pub services: Arc<Services>,
    /// Interpreter from which virtualenvs are made.
    pub python: Option<PathBuf>,
    /// Environment variables for git, pip and the index: proxies and certificates.
    pub environment: Vec<(String, String)>,
    /// User that installs the packages which packs require, if it isn't the node's own: their installation runs code.
    pub user: Option<SystemUser>,
    pub progress: Progress,
}

impl InstallContext {
    /// Returns the context for running a pack's packages, if its team has an operating-system user.
    pub(crate) async fn for_team_of(&self, pack: &str) -> domain::Result<Option<Self>> {
        let name = domain::access::acting::os_user_of_pack(&self.services, pack).await?;
        let user = SystemUser::of_team(name, self.user.as_ref().is_some_and(SystemUser::is_isolating)).await;
        Ok(user.map_err(domain::DomainError::invalid)?.map(|user| Self { user: Some(user), ..self.clone() }))
    }
}

/// Reports progress line by line. A reader that is too slow misses lines, but never delays the work.
#[derive(Debug, Clone, Default)]
pub struct Progress(Option<tokio::sync::mpsc::Sender<String>>);

impl Progress {
    pub fn to(lines: tokio::sync::mpsc::Sender<String>) -> Self {
        Self(Some(lines))
    }

    pub fn report(&self, line: impl Into<String>) {
        let line = line.into();
        tracing::debug!(line, "pack management");
        if let Some(lines) = &self.0 {
            drop(lines.try_send(line));
        }
    }
}
