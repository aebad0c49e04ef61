//! Settings of the remote runners: those of StackStorm's section `[ssh_runner]`, and some of Squall's own.

use std::path::PathBuf;

use model::ConfigDuration;

/// Policy for unknown and changed host keys.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, serde::Serialize, serde::Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum HostKeyPolicy {
    /// Remembers the key of an unknown host, and rejects a changed key.
    #[default]
    AcceptNew,
    /// Rejects unknown hosts and changed keys.
    Strict,
    /// Accepts every key, as StackStorm does.
    Off,
}

/// Settings of the runners `remote-shell-cmd` and `remote-shell-script`: the section `[ssh]` of the configuration. Users
/// and credentials may also come with each execution.
#[derive(Debug, Clone, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct SshOptions {
    /// User where neither the parameters nor the ssh configuration name one (`system_user.user`).
    #[serde(skip)]
    pub user: String,
    /// Private key of that user (`system_user.ssh_key_file`).
    pub key_file: Option<PathBuf>,
    /// Socket of the agent whose keys are tried where there is no other credential (`SSH_AUTH_SOCK`).
    #[serde(skip)]
    pub agent: Option<PathBuf>,
    /// Teams whose actions may log in with the node's keys and agent.
    pub teams: Vec<String>,
    pub host_keys: HostKeyPolicy,
    /// File of known hosts; `~/.ssh/known_hosts` by default.
    pub known_hosts: Option<PathBuf>,
    /// ssh configuration file, if one is to be used (`ssh_runner.use_ssh_config`, `ssh_runner.ssh_config_file_path`).
    pub config_file: Option<PathBuf>,
    /// Also offers algorithms that are no longer secure, for hosts that know no others.
    pub legacy_algorithms: bool,
    /// Timeout for connecting, including the handshake and the login (`ssh_runner.ssh_connect_timeout`).
    pub connect_timeout: ConfigDuration,
    /// Maximum number of hosts that one execution serves at once (`ssh_runner.max_parallel_actions`).
    pub max_parallel: usize,
    /// Lets an execution succeed if it does on at least one host (`ssh_runner.allow_partial_failure`).
    pub allow_partial_failure: bool,
}

impl Default for SshOptions {
    fn default() -> Self {
        Self {
            user: "stanley".to_owned(),
            key_file: None,
            agent: std::env::var_os("SSH_AUTH_SOCK").filter(|path| !path.is_empty()).map(PathBuf::from),
            teams: Vec::new(),
            host_keys: HostKeyPolicy::default(),
            known_hosts: None,
            config_file: None,
            legacy_algorithms: false,
            connect_timeout: ConfigDuration::secs(60),
            max_parallel: 50,
            allow_partial_failure: false,
        }
    }
}

impl SshOptions {
    /// Returns `true` if work of this team, or of none, may log in with the node's keys and agent.
    pub fn lends_credentials_to(&self, team: Option<&str>) -> bool {
        team.is_none_or(|team| self.teams.iter().any(|allowed| allowed == team))
    }

    /// Returns the file of known hosts; `None` if it isn't configured and there is no home directory.
    pub fn known_hosts_file(&self) -> Option<PathBuf> {
        self.known_hosts.clone().or_else(|| home().map(|home| home.join(".ssh/known_hosts")))
    }
}

/// Expands `~` and `~/…` to the home directory. Other paths are returned unchanged.
pub fn expand_home(path: &str) -> PathBuf {
    match (path.strip_prefix('~'), home()) {
        (Some(rest), Some(home)) if rest.is_empty() || rest.starts_with('/') => home.join(rest.trim_start_matches('/')),
        _ => PathBuf::from(path),
    }
}

pub fn home() -> Option<PathBuf> {
    std::env::home_dir().filter(|home| !home.as_os_str().is_empty())
}
