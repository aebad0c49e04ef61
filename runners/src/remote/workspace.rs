//! The paths of an attempt's files on one host.

use std::time::Duration;

use model::Id;
use tokio::time::timeout;

use super::ssh::Connection;
use super::step;
use crate::shell::args::quote;

const REMOVE_TIMEOUT: Duration = Duration::from_secs(30);

pub struct Workspace<'a> {
    /// Private directory with an unpredictable name that needs no quotes. Several hosts may share a file system.
    pub directory: String,
    /// Stands for the directory of the input files in the parameters, which are rendered once for all hosts.
    placeholder: Option<&'a str>,
    script_directory: Option<&'a str>,
}

impl<'a> Workspace<'a> {
    pub fn new(execution: Id, placeholder: Option<&'a str>, script_directory: Option<&'a str>) -> Self {
        let directory = format!("{}{:016x}", prefix(execution), rand::random::<u64>());
        Self { directory, placeholder, script_directory }
    }

    /// Returns a pattern for the workspaces of an execution, with which to remove those of a lost attempt.
    pub fn any(execution: Id, script_directory: Option<&'a str>) -> Self {
        Self { directory: format!("{}*", prefix(execution)), placeholder: None, script_directory }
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
        format!("rm -rf -- {} {}", self.directory, self.script_directory.map(quote).unwrap_or_default())
    }

    /// Removes all files. A failure is logged.
    pub async fn remove(&self, connection: &Connection, host: &str) {
        if timeout(REMOVE_TIMEOUT, step::succeeds(connection, &self.removal())).await != Ok(true) {
            tracing::warn!(host, path = self.directory, "files of an action are left behind");
        }
    }
}

fn prefix(execution: Id) -> String {
    format!("/tmp/.st2-{execution}-")
}
