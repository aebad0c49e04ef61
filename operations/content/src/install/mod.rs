//! Installation of packs.
//!
//! [`install()`] takes these steps: [`source`] parses what was requested, [`index`] resolves names to URLs, [`fetch`]
//! clones or copies the files, [`validation`] rejects hostile content, all metadata is checked ([`staging`]), [`bundle`]
//! makes one blob for all nodes, and [`virtualenv`] installs the requirements. Then `transaction` stores the desired
//! revision, activates it on this node ([`activation`]) and registers it. If something fails, all of that is undone
//! (`registration_backup`).

pub mod audit;
mod bounded_reader;
pub mod edit;
pub mod history;
pub mod installer;
pub mod mounted;
pub mod nodes;
pub mod planning;
pub mod proxies;
pub mod python;
pub(crate) mod registration_backup;
mod registration_lease;
pub mod source;
mod transaction;

pub use crate::error::InstallError;
pub use crate::install::python::base_modules::default_requirements;
pub use crate::install::python::base_packages::BasePackages;
pub use crate::revisions::pack_path::revision_of;
pub use installer::{InstallRequest, Installed, install, uninstall};

use std::path::PathBuf;
use std::sync::Arc;

use domain::{Services, Settings};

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

/// Returns the directory in which packs are installed: `packs` in the base path, if packs are read from there, or else
/// the second of the configured directories, because the first is that of the system packs.
pub fn packs_root(settings: &Settings) -> PathBuf {
    let usual = settings.base_path.join("packs");
    if settings.pack_dirs.contains(&usual) {
        return usual;
    }
    settings.pack_dirs.get(1).cloned().unwrap_or(usual)
}

/// Deletes unused directories in the background, because large ones take a while.
pub(crate) fn delete_in_background(directories: Vec<PathBuf>) {
    let work = move || directories.iter().for_each(|directory| drop(std::fs::remove_dir_all(directory)));
    if let Err(error) = std::thread::Builder::new().name("discard".to_owned()).spawn(work) {
        tracing::warn!(%error, "can't start a thread to remove old pack files; leaving them for the next sweep");
    }
}

/// System packs, which can't be replaced by an installation or removed.
pub const SYSTEM_PACKS: [&str; 4] = ["core", "packs", "linux", "chatops"];
