//! The paths of an attempt's files on one host.

use std::time::Duration;

use model::Id;
use serde::{Deserialize, Serialize};
use tokio::time::timeout;

use super::script::Script;
use super::ssh::Connection;
use super::step;
use crate::shell::args::quote;

const REMOVE_TIMEOUT: Duration = Duration::from_secs(30);

/// Directories that any user can write to, in the order in which they are tried. The last is in memory, so it has room when
/// the disk is full.
const PARENTS: [&str; 3] = [super::DIRECTORY, "/var/tmp", IN_MEMORY];
pub const IN_MEMORY: &str = "/dev/shm";

pub struct Workspace<'a> {
    /// Private directory with an unpredictable name that needs no quotes. Several hosts may share a file system.
    pub directory: String,
    /// Stands for the directory of the input files in the parameters, which are rendered once for all hosts.
    placeholder: Option<&'a str>,
    /// The script's directory, which has the same name as with StackStorm, and the script.
    script: Option<(String, &'a Script)>,
}

/// The parts of a [`Workspace`] that another node can't derive.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct WorkspacePaths {
    directory: String,
    script_directory: Option<String>,
}

impl<'a> Workspace<'a> {
    pub fn new(parent: &str, execution: Id, placeholder: Option<&'a str>, script: Option<&'a Script>) -> Self {
        let directory = format!("{parent}/{}", Self::unique_name(execution));
        let script =
            script.map(|script| (format!("{}/{execution}", script.parent.as_deref().unwrap_or(parent)), script));
        Self { directory, placeholder, script }
    }

    /// Returns an unpredictable name that [`Self::removal_of_any`] covers, also with a suffix.
    pub fn unique_name(execution: Id) -> String {
        format!(".st2-{execution}-{:016x}", rand::random::<u64>())
    }

    pub fn paths(&self) -> WorkspacePaths {
        WorkspacePaths {
            directory: self.directory.clone(),
            script_directory: self.script_directory().map(str::to_owned),
        }
    }

    pub fn at(self, paths: &WorkspacePaths) -> Self {
        let script = paths.script_directory.clone().zip(self.script.map(|(_, script)| script));
        Self { directory: paths.directory.clone(), script, placeholder: self.placeholder }
    }

    /// Returns the directories in which to try to create a workspace.
    pub fn parents(script: Option<&Script>) -> impl Iterator<Item = &str> {
        let chosen =
            script.and_then(|script| script.parent.as_deref()).filter(|dir| dir.starts_with('/') && quote(dir) == *dir);
        chosen.into_iter().chain(PARENTS.into_iter().filter(move |parent| Some(*parent) != chosen))
    }

    /// Gives the script a directory of its own, because another host on the same file system has taken the usual one.
    pub fn rename_script_directory(&mut self) {
        if let Some((directory, _)) = &mut self.script {
            *directory = format!("{directory}-{:016x}", rand::random::<u64>());
        }
    }

    pub fn script_directory(&self) -> Option<&str> {
        self.script.as_ref().map(|(directory, _)| directory.as_str())
    }

    /// Returns the quoted words that start the script.
    pub fn script_call(&self) -> Option<String> {
        self.script.as_ref().map(|(directory, script)| script.call(directory))
    }

    pub fn has_step(&self) -> bool {
        self.script.as_ref().is_some_and(|(_, script)| script.is_step())
    }

    pub fn input(&self) -> String {
        format!("{}/in", self.directory)
    }

    pub fn output(&self) -> String {
        format!("{}/out", self.directory)
    }

    pub fn environment(&self) -> String {
        format!("{}/env", self.directory)
    }

    /// Returns the text with this host's paths of the input files.
    pub fn localize(&self, text: &str) -> String {
        self.placeholder.map_or_else(|| text.to_owned(), |placeholder| text.replace(placeholder, &self.input()))
    }

    /// Returns the command that removes all files.
    pub fn removal(&self) -> String {
        format!("rm -rf -- {} {}", self.directory, self.script_directory().map(quote).unwrap_or_default())
    }

    /// Returns the command that removes the files of an attempt, wherever they are.
    pub fn removal_of_any(execution: Id, script: Option<&Script>) -> String {
        let mut paths = Vec::from_iter(Self::parents(script).map(|parent| format!("{parent}/.st2-{execution}-*")));
        if let Some(script) = script {
            let parents = script.parent.as_deref().map_or(PARENTS.to_vec(), |parent| vec![parent]);
            let directories = parents.iter().map(|parent| quote(&format!("{parent}/{execution}")));
            paths.extend(directories.map(|directory| format!("{directory} {directory}-{}", "[0-9a-f]".repeat(16))));
        }
        format!("rm -rf -- {}", paths.join(" "))
    }
}

/// Runs a command that removes files. A failure is logged.
pub async fn remove(connection: &Connection, host: &str, removal: &str) {
    let outcome = timeout(REMOVE_TIMEOUT, step::run(connection, removal)).await;
    if !matches!(outcome, Ok(Some(step::StepOutcome { code: Some(0), .. }))) {
        tracing::warn!(host, removal, "files of an action are left behind");
    }
}
