//! The host that has the file.

use bytes::Bytes;
use parking_lot::Mutex;
use tokio::sync::OnceCell;

use super::paths::CopyPaths;
use crate::remote::dialog::{Dialog, DialogScript};
use crate::remote::operation::Operation;
use crate::remote::outcome::CommandEnd;
use crate::remote::ssh::{Connection, Destination, Reuse, Route};
use crate::runner::AttemptError;
use crate::shell::execute::text;

const SCRIPT: &str = concat!(include_str!("digest.sh"), include_str!("send.sh"));
/// The mode bits that a copy keeps. The copy has a different owner, so setuid and setgid would give that owner's rights
/// to whoever wrote the source.
const PERMISSION_BITS: u32 = 0o777;

pub struct Source<'a> {
    operation: &'a Operation<'a>,
    path: &'a str,
    host: String,
    route: Route,
    /// The outcome of the first login. If it fails, no further login is tried, because OpenSSH would ban the node.
    first_login: OnceCell<Result<(), CommandEnd>>,
    idle: Mutex<Vec<Connection>>,
}

impl<'a> Source<'a> {
    pub async fn new(operation: &'a Operation<'a>, paths: &'a CopyPaths) -> Result<Self, AttemptError> {
        let mut login = operation.run.parameters.runner.clone();
        let list = text(&login, "source_host").unwrap_or_default().to_owned();
        let not_one = || AttemptError::new("\"source_host\" must name exactly one host.");
        if list.split(',').all(|item| item.trim().is_empty()) {
            return Err(not_one());
        }
        login.insert("hosts".to_owned(), list.into());
        let hosts = crate::remote::destinations(operation.run, &login, "private_key").await?;
        let [Destination { key, route }] = <[Destination; 1]>::try_from(hosts).map_err(|_| not_one())?;
        let route = route?.for_bulk_data();
        Ok(Self {
            operation,
            path: &paths.source,
            host: key,
            route,
            first_login: OnceCell::new(),
            idle: Mutex::default(),
        })
    }

    pub fn host(&self) -> &str {
        &self.host
    }

    pub async fn open(&self) -> Result<SourceFile<'_>, CommandEnd> {
        let first = async {
            let connection = self.connect().await?;
            self.idle.lock().push(connection);
            Ok(())
        };
        self.first_login.get_or_init(|| first).await.clone()?;
        let idle = self.idle.lock().pop().filter(|connection| !connection.is_closed());
        let connection = match idle {
            Some(connection) => connection,
            None => self.connect().await?,
        };
        let script = DialogScript {
            text: SCRIPT,
            variables: &[("s_path", self.path)],
            sudo: self.operation.flag("source_sudo").or_else(|| self.operation.flag("sudo")).unwrap_or(false),
            sudo_password: self.operation.sudo_password(),
            wants_terminal: false,
        };
        let mut dialog = Dialog::start(&connection, script).await.map_err(|end| self.failure(&end.reason))?;
        let words = dialog.expect_message("file").await.map_err(|end| self.failure(&end.reason))?;
        let size = words.first().and_then(|size| size.parse().ok());
        let mode = words.get(1).and_then(|mode| u32::from_str_radix(mode, 8).ok());
        let (size, mode) = size.zip(mode).ok_or_else(|| self.failure("Its size and mode are unknown"))?;
        Ok(SourceFile { source: self, connection, dialog, size, mode: mode & PERMISSION_BITS })
    }

    async fn connect(&self) -> Result<Connection, CommandEnd> {
        let connected = self.operation.log_in(&self.host, &self.route, Reuse::Never).await;
        connected.map_err(|error| self.failure(&format!("The login has failed: {error}")))
    }

    pub fn failure(&self, reason: &str) -> CommandEnd {
        let reason = reason.trim_end_matches('.');
        CommandEnd::Failed(format!("Can't read {} on the source host {}. {reason}.", self.path, self.host))
    }
}

/// One stream of the file.
pub struct SourceFile<'a> {
    source: &'a Source<'a>,
    connection: Connection,
    dialog: Dialog,
    pub size: u64,
    pub mode: u32,
}

impl SourceFile<'_> {
    /// Returns the next bytes: at least one, and at most `limit`.
    pub async fn read(&mut self, limit: u64) -> Result<Bytes, CommandEnd> {
        self.dialog.data(limit).await.map_err(|end| self.source.failure(&end.reason))
    }

    /// Returns the checksum, once all bytes are read.
    pub async fn finish(mut self) -> Result<String, CommandEnd> {
        let source = self.source;
        let words = self.dialog.expect_message("sent").await.map_err(|end| source.failure(&end.reason))?;
        if self.dialog.finish().await {
            source.idle.lock().push(self.connection);
        }
        let is_checksum = |word: &String| word.len() == 64 && word.bytes().all(|byte| byte.is_ascii_hexdigit());
        words.into_iter().next().filter(is_checksum).ok_or_else(|| source.failure("Its checksum is unknown"))
    }
}
