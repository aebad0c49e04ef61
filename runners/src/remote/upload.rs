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
/// Size up to which files can be part of a program, which a shell holds in memory.
const MAX_INLINE_BYTES: u64 = 32 * 1024;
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
    parts: Vec<Part<'a>>,
    pub size: u64,
}

enum Part<'a> {
    Command(String),
    /// The quoted path of a file, and its content.
    File(String, Content<'a>),
}

impl Content<'_> {
    const fn size(&self) -> u64 {
        match self {
            Self::Bytes(bytes) => bytes.len() as u64,
            Self::File(_, size) => *size,
        }
    }

    /// Returns the content if a shell's word can hold it.
    fn text(&self) -> Option<&str> {
        let Self::Bytes(bytes) = self else { return None };
        str::from_utf8(bytes).ok().filter(|text| !text.contains('\0'))
    }
}

impl<'a> Upload<'a> {
    pub const fn is_empty(&self) -> bool {
        self.parts.is_empty()
    }

    pub fn add_directory(&mut self, path: &str) {
        self.parts.push(Part::Command(format!("mkdir -p -- {}", quote(path))));
    }

    pub fn add_file(&mut self, path: &str, content: Content<'a>) {
        self.size += content.size();
        self.parts.push(Part::File(quote(path), content));
    }

    pub fn set_mode(&mut self, mode: &str, paths: &[String]) {
        for paths in paths.chunks(MAX_ARGUMENTS) {
            let paths = Vec::from_iter(paths.iter().map(|path| quote(path)));
            self.parts.push(Part::Command(format!("chmod -- {mode} {}", paths.join(" "))));
        }
    }

    /// Makes the upload fail on a file system that is mounted with `noexec`.
    pub fn require_executable(&mut self, path: &str) {
        let path = quote(path);
        let check = format!("[ -x {path} ] || {{ echo {path}: Permission denied by noexec >&2; exit 126; }}");
        self.parts.push(Part::Command(check));
    }

    /// Returns commands that have the same effect as [`Self::send`]; `None` unless all files are short texts.
    pub fn as_commands(&self, workspace: &Workspace<'_>) -> Option<String> {
        if self.is_empty() || self.size > MAX_INLINE_BYTES {
            return self.is_empty().then(String::new);
        }
        let commands = self.parts.iter().map(|part| match part {
            Part::Command(command) => Some(command.clone()),
            Part::File(path, content) => Some(format!("printf %s {} >{path}", quote(content.text()?))),
        });
        Some(creation(workspace) + &commands.collect::<Option<Vec<_>>>()?.join("\n"))
    }

    /// Returns the commands that take the contents apart.
    fn commands(&self) -> String {
        let mut commands = Vec::new();
        for part in &self.parts {
            match part {
                Part::Command(command) => commands.push(command.clone()),
                Part::File(path, content) => {
                    commands.push(format!(": >{path}"));
                    let pieces = [(BLOCK_BYTES, content.size() / BLOCK_BYTES), (content.size() % BLOCK_BYTES, 1)];
                    let pieces = pieces.into_iter().filter(|(block, count)| block * count > 0);
                    commands.extend(pieces.map(|(block, count)| format!("take {block} {count} {path}")));
                }
            }
        }
        commands.join("\n")
    }

    /// Creates the workspace with all files. If the host reports a failure, it has removed them. The caller sets the deadline.
    pub async fn send(
        &self,
        connection: &Connection,
        workspace: &Workspace<'_>,
        proof: &Proof,
    ) -> Result<(), UploadError> {
        let commands = self.commands();
        let line = Line::script(&format!(
            "{}all={}/upload; cat >$all; exec <$all; rm $all; \
             take() {{ log=$(dd bs=$1 count=$2 2>&1 >>\"$3\") || {{ echo \"$log\" >&2; exit 1; }}; }}; \
             commands=$(dd bs={} count=1 2>/dev/null); eval \"$commands\"",
            creation(workspace),
            workspace.directory,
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
        for part in &self.parts {
            match part {
                Part::Command(_) => {}
                Part::File(_, Content::Bytes(bytes)) => channel.data_bytes(bytes.clone()).await?,
                Part::File(_, Content::File(path, _)) => channel.data(tokio::fs::File::open(path).await?).await?,
            }
        }
        channel.eof().await
    }
}

/// Returns the commands that create the workspace, and remove it again if a later command fails.
fn creation(workspace: &Workspace<'_>) -> String {
    let claim = workspace.script_directory().map(quote).map_or_else(String::new, |path| {
        format!(r#"own={path}; [ -d "${{own%/*}}/" ] || mkdir -p -- "${{own%/*}}/"; mkdir -- "$own" || exit {TAKEN}; "#)
    });
    let removal = workspace.removal();
    format!(
        "set -e; umask 077; {claim}undo() {{ [ $? = 0 ] || {removal}; }}; trap undo EXIT; mkdir {}; ",
        workspace.directory
    )
}
