//! Queries of `ssh -G`, which prints a host's settings without connecting.

use std::ffi::OsString;
use std::fs::File;
use std::io::{self, Write as _};
use std::os::unix::ffi::OsStringExt as _;
use std::path::PathBuf;
use std::process::Stdio;
use std::time::Duration;

use rustix::fs::{MemfdFlags, memfd_create};
use tokio::process::Command;
use tokio::sync::Semaphore;
use tokio::time::timeout;

use super::{ConfigError, SourceFile};
use crate::process::spawn::own_environment;
use crate::remote::target::Target;

/// The output doesn't tell configured values from OpenSSH's defaults, and the node has other defaults. So OpenSSH reads
/// a copy of the file that ends with a block of placeholders, which apply only where nothing else does.
pub const UNSET_USER: &str = "squall-unset-user";
const UNSET_FILES: &str = "IdentityFile none\nUserKnownHostsFile none";
const COPY: &str = "/dev/stdin";

const QUERY_TIMEOUT: Duration = Duration::from_secs(30);
const MAX_ERROR_LINES: usize = 5;
static PROCESSES: Semaphore = Semaphore::const_new(16);

struct Answer {
    is_success: bool,
    settings: String,
    log: String,
}

#[derive(Default)]
struct QueryOptions {
    /// The file is read twice, as for `Match final`, so the placeholders must wait for the second pass.
    has_final_pass: bool,
    /// A general `ProxyJump` also covers the jump host itself, which is then reached directly.
    is_own_jump_host: bool,
}

/// Returns the settings of a host: on each line a keyword in lower case and its value.
pub async fn settings(file: &SourceFile, target: &Target) -> Result<String, ConfigError> {
    let mut options = QueryOptions::default();
    loop {
        let answer = ask(file, target, &options).await?;
        if !options.has_final_pass && answer.log.contains("re-parsing configuration") {
            options.has_final_pass = true;
        } else if answer.is_success {
            return Ok(answer.settings);
        } else if !options.is_own_jump_host && answer.log.contains("jumphost loop") {
            options.is_own_jump_host = true;
        } else {
            let errors = answer.log.lines().filter(|line| !line.starts_with("debug") && !line.starts_with("OpenSSH_"));
            let errors = errors.take(MAX_ERROR_LINES).collect::<Vec<_>>().join("; ");
            return Err(ConfigError::Rejected(errors.replace(COPY, &file.path.to_string_lossy())));
        }
    }
}

/// Returns the files that `Include` names, also in the blocks of other hosts. If one of them is invalid, the list ends
/// there, and [`settings`] reports the error.
pub async fn included_files(file: &SourceFile, target: &Target) -> Result<Vec<PathBuf>, ConfigError> {
    let log = ask(file, target, &QueryOptions::default()).await?.log;
    let paths = log.lines().filter_map(|line| line.strip_prefix("debug1: Reading configuration data "));
    let mut paths: Vec<PathBuf> = paths.filter(|path| *path != COPY).map(unescape).collect();
    paths.sort_unstable();
    paths.dedup();
    Ok(paths)
}

/// Decodes a path in the log, where a backslash precedes another one, or the three octal digits of a byte.
fn unescape(logged: &str) -> PathBuf {
    let (mut path, mut rest) = (Vec::new(), logged.as_bytes());
    loop {
        let (byte, length) = match rest {
            [b'\\', high @ b'0'..=b'3', middle @ b'0'..=b'7', low @ b'0'..=b'7', ..] => {
                ((high - b'0') * 64 + (middle - b'0') * 8 + (low - b'0'), 4)
            }
            [b'\\', b'\\', ..] => (b'\\', 2),
            [byte, ..] => (*byte, 1),
            [] => return OsString::from_vec(path).into(),
        };
        path.push(byte);
        rest = &rest[length..];
    }
}

async fn ask(file: &SourceFile, target: &Target, options: &QueryOptions) -> Result<Answer, ConfigError> {
    let _permit = PROCESSES.acquire().await;
    let copy = copy(file, options).map_err(|error| ConfigError::Unreadable { file: file.path.clone(), error })?;
    let mut command = Command::new("ssh");
    command.args(["-G", "-v", "-T", "-F", COPY]).env_clear().envs(own_environment());
    if options.is_own_jump_host {
        command.args(["-o", "ProxyJump=none"]);
    }
    if let Some(user) = &target.user {
        // A line break would add a setting to the output.
        if user.contains(char::is_control) {
            return Err(ConfigError::UnsafeName(user.clone()));
        }
        command.args(["-l", user]);
    }
    if let Some(port) = target.port {
        command.args(["-p", &port.to_string()]);
    }
    command.args(["--", &target.host]).stdin(Stdio::from(copy)).kill_on_drop(true);
    let output = timeout(QUERY_TIMEOUT, command.output()).await.map_err(|_| ConfigError::TimedOut)?;
    let output = output.map_err(|error| match error.kind() {
        // A directory on the PATH that the node can't search gives the second.
        io::ErrorKind::NotFound | io::ErrorKind::PermissionDenied => ConfigError::NoClient,
        _ => ConfigError::ClientFailed(error),
    })?;
    // OpenSSH refuses to start for a user without an account, as in many containers.
    if !output.status.success() && String::from_utf8_lossy(&output.stderr).contains("No user exists for uid") {
        return Err(ConfigError::NoClient);
    }
    Ok(Answer {
        is_success: output.status.success(),
        settings: String::from_utf8_lossy(&output.stdout).into_owned(),
        log: String::from_utf8_lossy(&output.stderr).into_owned(),
    })
}

/// Returns a file in memory, which OpenSSH can open again for a second pass, unlike a pipe.
fn copy(file: &SourceFile, options: &QueryOptions) -> io::Result<File> {
    let mut copy = File::from(memfd_create("ssh_config", MemfdFlags::CLOEXEC)?);
    let criteria = if options.has_final_pass { "final all" } else { "all" };
    copy.write_all(&file.bytes)?;
    copy.write_all(format!("\nMatch {criteria}\nUser {UNSET_USER}\n{UNSET_FILES}\n").as_bytes())?;
    Ok(copy)
}
