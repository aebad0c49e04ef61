//! Copies any number of files to a host with one command.
//!
//! Minimal systems have neither `tar` nor SFTP. The host therefore gets one file: shell commands, and then the contents,
//! which these commands take apart with `dd`. It is stored first, because `dd` reads exact amounts only from files.

use std::path::Path;

use bytes::Bytes;
use russh::ChannelWriteHalf;
use russh::client::Msg;

use super::greeting::Proof;
use super::line::Line;
use super::ssh::Connection;
use super::step::{self, StepOutcome};
use super::workspace::Workspace;
use crate::shell::args::quote;

pub(super) const BLOCK_BYTES: u64 = 64 * 1024;
/// Number of paths that one call of `chmod` gets.
const MAX_ARGUMENTS: usize = 100;
/// Exit code for a script's directory that can't be created.
const TAKEN: u32 = 75;

pub enum Content<'a> {
    Bytes(Bytes),
    /// A file on the node, and its size.
    File(&'a Path, u64),
}

#[derive(Debug, thiserror::Error)]
pub enum UploadError {
    #[error(transparent)]
    Ssh(#[from] russh::Error),
    #[error("exit code {0}: {1}")]
    Failed(u32, String),
    #[error("The host refused the command, or the connection was lost.")]
    NoAnswer,
    /// The script's directory can't be created, perhaps because it exists.
    #[error("{0}")]
    Taken(String),
    #[error(
        "exit code {0}: {1}. The host has run a forced command instead, or it has no POSIX shell. It can take only \
         commands, without scripts, files or sudo."
    )]
    NoShell(u32, String),
}

/// Files and directories that only the login user can reach.
#[derive(Default)]
pub struct Upload<'a> {
    commands: Vec<String>,
    contents: Vec<Content<'a>>,
    pub size: u64,
}

impl<'a> Upload<'a> {
    pub const fn is_empty(&self) -> bool {
        self.commands.is_empty()
    }

    pub fn add_directory(&mut self, path: &str) {
        self.commands.push(format!("mkdir -p -- {}", quote(path)));
    }

    pub fn add_file(&mut self, path: &str, content: Content<'a>) {
        let size = match &content {
            Content::Bytes(bytes) => bytes.len() as u64,
            Content::File(_, size) => *size,
        };
        let path = quote(path);
        self.commands.push(format!(": >{path}"));
        for (block, count) in [(BLOCK_BYTES, size / BLOCK_BYTES), (size % BLOCK_BYTES, 1)] {
            if block * count > 0 {
                self.commands.push(format!("take {block} {count} {path}"));
            }
        }
        self.size += size;
        self.contents.push(content);
    }

    pub fn set_mode(&mut self, mode: &str, paths: &[String]) {
        for paths in paths.chunks(MAX_ARGUMENTS) {
            let paths = Vec::from_iter(paths.iter().map(|path| quote(path)));
            self.commands.push(format!("chmod -- {mode} {}", paths.join(" ")));
        }
    }

    /// Makes the upload fail on a file system that is mounted with `noexec`.
    pub fn require_executable(&mut self, path: &str) {
        let path = quote(path);
        self.commands.push(format!("[ -x {path} ] || {{ echo {path}: Permission denied by noexec >&2; exit 126; }}"));
    }

    /// Creates the workspace with all files. If the host reports a failure, it has removed them. The caller sets the deadline.
    pub async fn send(
        &self,
        connection: &Connection,
        workspace: &Workspace<'_>,
        proof: &Proof,
    ) -> Result<(), UploadError> {
        let (commands, directory, removal) = (self.commands.join("\n"), &workspace.directory, workspace.removal());
        let claim = workspace.script_directory().map(quote).map_or_else(String::new, |path| {
            format!(r#"own={path}; mkdir -p -- "${{own%/*}}/"; mkdir -- "$own" || exit {TAKEN}; "#)
        });
        let line = Line::script(&format!(
            "set -e; umask 077; {claim}undo() {{ [ $? = 0 ] || {removal}; }}; trap undo EXIT; \
             mkdir {directory}; all={directory}/upload; cat >$all; exec <$all; rm $all; \
             take() {{ log=$(dd bs=$1 count=$2 2>&1 >>\"$3\") || {{ echo \"$log\" >&2; exit 1; }}; }}; \
             commands=$(dd bs={} count=1 2>/dev/null); eval \"$commands\"",
            commands.len()
        ));
        let (mut reader, writer) = connection.open_session().await?.split();
        writer.exec(true, line.text).await?;
        // A command that has failed reads no more, so its end is awaited meanwhile.
        let StepOutcome { code, stderr } = tokio::select! {
            biased;
            outcome = step::finish(&mut reader, proof) => outcome,
            Err(error) = self.write(&writer, commands) => return Err(error.into()),
        };
        match code {
            Some(code) if !proof.is_given() => Err(UploadError::NoShell(code, stderr.trim_end().to_owned())),
            Some(0) => Ok(()),
            Some(TAKEN) => Err(UploadError::Taken(stderr.trim_end().to_owned())),
            Some(code) => Err(UploadError::Failed(code, stderr.trim_end().to_owned())),
            None => Err(UploadError::NoAnswer),
        }
    }

    async fn write(&self, channel: &ChannelWriteHalf<Msg>, commands: String) -> Result<(), russh::Error> {
        channel.data_bytes(commands).await?;
        for content in &self.contents {
            match content {
                Content::Bytes(bytes) => channel.data_bytes(bytes.clone()).await?,
                Content::File(path, _) => channel.data(tokio::fs::File::open(path).await?).await?,
            }
        }
        channel.eof().await
    }
}
