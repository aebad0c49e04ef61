//! The node's ssh configuration. OpenSSH itself interprets it, and its answers are cached until one of the files changes.

mod host_config;
mod openssh;
mod tokens;

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use quick_cache::sync::Cache;

pub use host_config::{HostConfig, Proxy};
pub use tokens::Tokens;

use super::file_stamp::FileStamp;
use crate::blocking_read;
use crate::remote::target::Target;

const MAX_FILE_BYTES: u64 = 16 * 1024 * 1024;
const READ_TIMEOUT: Duration = Duration::from_secs(10);
const MAX_CACHED_HOSTS: usize = 20_000;
/// Stands for any host where only the files are of interest.
const PROBE_HOST: &str = "squall.invalid";

#[derive(Debug, thiserror::Error)]
pub enum ConfigError {
    #[error("ssh configuration {}: {error}", file.display())]
    Unreadable { file: PathBuf, error: io::Error },
    #[error("ssh.config_file needs OpenSSH's client, ssh, on the node's PATH: {0}")]
    NoClient(io::Error),
    #[error("OpenSSH rejects the ssh configuration: {0}")]
    Rejected(String),
    #[error("OpenSSH takes too long to read the ssh configuration. Check its Match exec commands")]
    TimedOut,
    #[error("The ssh configuration has {0}, which isn't supported")]
    Unsupported(String),
    #[error("The name {0:?} has characters that a command or path in the ssh configuration could misread")]
    UnsafeName(String),
}

pub struct Resolver {
    file: Option<PathBuf>,
    latest: Mutex<Option<Arc<Snapshot>>>,
}

/// One version of the configuration's files, with the hosts that have been resolved in it.
pub struct Snapshot {
    main: SourceFile,
    included: Vec<SourceFile>,
    /// OpenSSH may pass names to a shell while it reads the files.
    can_run_commands: bool,
    hosts: Cache<Target, Arc<HostConfig>>,
}

#[derive(PartialEq)]
struct SourceFile {
    path: PathBuf,
    stamp: FileStamp,
    bytes: Vec<u8>,
}

/// Checks that OpenSSH is installed and accepts the file, and that its settings for all hosts are supported. Returns the
/// number of files that it reads, which is 0 if the file is missing.
pub async fn check_config(file: &Path) -> Result<usize, ConfigError> {
    let Some(snapshot) = Resolver::new(Some(file.to_owned())).snapshot().await? else { return Ok(0) };
    snapshot.resolve(&probe()).await?;
    Ok(1 + snapshot.included.len())
}

fn probe() -> Target {
    Target { user: None, host: PROBE_HOST.to_owned(), port: None, label: None }
}

impl Resolver {
    pub fn new(file: Option<PathBuf>) -> Self {
        Self { file, latest: Mutex::new(None) }
    }

    /// Returns the configuration for one execution; `None` if there is no file.
    pub async fn snapshot(&self) -> Result<Option<Arc<Snapshot>>, ConfigError> {
        let Some(file) = &self.file else { return Ok(None) };
        let Some(main) = SourceFile::read(file.clone()).await? else { return Ok(None) };
        let mut included = Vec::new();
        if main.lines_with("include").next().is_some() {
            // A pattern may match other files than last time.
            for path in openssh::included_files(&main, &probe()).await? {
                included.extend(SourceFile::read(path).await?);
            }
        }
        let mut latest = self.latest.lock();
        if let Some(known) = latest.as_ref().filter(|known| known.main == main && known.included == included) {
            return Ok(Some(known.clone()));
        }
        let has = |keyword, word| {
            included.iter().chain([&main]).flat_map(|file| file.lines_with(keyword)).any(|line| line.contains(word))
        };
        // With a token in `Include`, each host may have other files, which could contain anything.
        let can_run_commands = has("match", "exec") || has("include", "%");
        let is_volatile = can_run_commands || has("match", "localnetwork") || has("canonicalizehostname", "");
        let snapshot = Arc::new(Snapshot { main, included, can_run_commands, hosts: Cache::new(MAX_CACHED_HOSTS) });
        *latest = (!is_volatile).then(|| snapshot.clone());
        Ok(Some(snapshot))
    }
}

impl Snapshot {
    /// Returns the settings for a host. The target's user and port take precedence, as on the command line of `ssh`.
    pub async fn resolve(&self, target: &Target) -> Result<Arc<HostConfig>, ConfigError> {
        if self.can_run_commands {
            target.user.iter().chain([&target.host]).try_for_each(|name| tokens::require_inert(name))?;
        }
        // A file of comments needs no OpenSSH.
        if self.main.lines_with("").all(|line| line.trim().is_empty()) {
            return Ok(Arc::default());
        }
        let ask = async { Ok(Arc::new(HostConfig::parse(&openssh::settings(&self.main, target).await?)?)) };
        self.hosts.get_or_insert_async(target, Box::pin(ask)).await
    }
}

impl SourceFile {
    async fn read(file: PathBuf) -> Result<Option<Self>, ConfigError> {
        let path = file.clone();
        let read = blocking_read::run_with_timeout(READ_TIMEOUT, move || {
            let Some(stamp) = FileStamp::read(&path)? else { return Ok(None) };
            Ok(Some(Self { bytes: blocking_read::read(&path, MAX_FILE_BYTES)?, path, stamp }))
        });
        read.await.map_err(|error| ConfigError::Unreadable { file, error })
    }

    /// Returns the lines that mention a keyword, in lower case and without comment lines. A line too many only costs
    /// time, or makes the check of names stricter.
    fn lines_with(&self, keyword: &'static str) -> impl Iterator<Item = String> {
        let lines = self.bytes.split(|byte| *byte == b'\n').filter(|line| !line.trim_ascii_start().starts_with(b"#"));
        lines.map(|line| String::from_utf8_lossy(line).to_ascii_lowercase()).filter(move |line| line.contains(keyword))
    }
}
