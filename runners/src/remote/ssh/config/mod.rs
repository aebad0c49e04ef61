//! The node's ssh configuration. OpenSSH itself interprets it, and its answers are cached until one of the files changes.
//! A node without OpenSSH's client uses `fallback`.

mod fallback;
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
    #[error("OpenSSH's client, ssh, isn't on the node's PATH")]
    NoClient,
    #[error("OpenSSH's client, ssh, can't be started: {0}")]
    ClientFailed(io::Error),
    #[error(
        "{}, line {line}: {setting} isn't understood without OpenSSH's client. Correct the line, or install ssh on the node",
        file.display()
    )]
    NeedsClient { file: PathBuf, line: usize, setting: String },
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
    /// OpenSSH wasn't there to list the included files.
    lacks_client: bool,
    hosts: Cache<Target, Arc<HostConfig>>,
}

#[derive(PartialEq)]
struct SourceFile {
    path: PathBuf,
    stamp: FileStamp,
    bytes: Vec<u8>,
}

/// Result of [`check_config`].
#[derive(Debug)]
pub enum ConfigState {
    Missing,
    ReadByOpenSsh { included_files: usize },
    ReadByNode,
}

/// Checks that the file is valid, and that its settings for all hosts are supported.
pub async fn check_config(file: &Path) -> Result<ConfigState, ConfigError> {
    let Some(snapshot) = Resolver::new(Some(file.to_owned())).snapshot().await? else {
        return Ok(ConfigState::Missing);
    };
    snapshot.resolve(&probe()).await?;
    match openssh::included_files(&snapshot.main, &probe()).await {
        Err(ConfigError::NoClient) => Ok(ConfigState::ReadByNode),
        files => files.map(|_| ConfigState::ReadByOpenSsh { included_files: snapshot.included.len() }),
    }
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
            let paths = match openssh::included_files(&main, &probe()).await {
                // The fallback reads them for each host, so its answers last for one execution.
                Err(ConfigError::NoClient) => {
                    let hosts = Cache::new(MAX_CACHED_HOSTS);
                    return Ok(Some(Arc::new(Snapshot {
                        main,
                        included,
                        can_run_commands: false,
                        lacks_client: true,
                        hosts,
                    })));
                }
                paths => paths?,
            };
            for path in paths {
                match SourceFile::read(path).await {
                    // OpenSSH lists a folder that a pattern matches, and reads nothing from it.
                    Err(ConfigError::Unreadable { error, .. }) if error.kind() == io::ErrorKind::IsADirectory => {}
                    file => included.extend(file?),
                }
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
        let snapshot = Arc::new(Snapshot {
            main,
            included,
            can_run_commands,
            lacks_client: false,
            hosts: Cache::new(MAX_CACHED_HOSTS),
        });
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
        let ask = async { self.look_up(target).await.map(Arc::new) };
        self.hosts.get_or_insert_async(target, Box::pin(ask)).await
    }

    /// Returns the main file, and then those that it includes.
    pub fn files(&self) -> Vec<PathBuf> {
        std::iter::once(&self.main).chain(&self.included).map(|file| file.path.clone()).collect()
    }

    async fn look_up(&self, target: &Target) -> Result<HostConfig, ConfigError> {
        if !self.lacks_client {
            match openssh::settings(&self.main, target).await {
                Err(ConfigError::NoClient) => {}
                settings => return HostConfig::parse(&settings?),
            }
        }
        let (file, bytes, target) = (self.main.path.clone(), self.main.bytes.clone(), target.clone());
        let read = blocking_read::run_with_timeout(READ_TIMEOUT, move || Ok(fallback::resolve(&file, &bytes, &target)));
        read.await.map_err(|error| ConfigError::Unreadable { file: self.main.path.clone(), error })?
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
