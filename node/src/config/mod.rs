//! The node's configuration: defaults, then the file, then the environment variables `SQUALL_…`, then the command line.
//!
//! The defaults are in `defaults.toml`, which names the exceptions. An unknown key is an error that names the nearest
//! known one.

mod auth;
mod chatops;
mod check;
mod cluster;
mod defaults;
mod error;
mod external_secrets;
mod limits;
mod load;
mod log;
mod secret;
mod sensors;
mod servers;
mod sources;
mod sso;
mod telemetry;

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::path::PathBuf;

use ::chatops::{ChatOptions, ServiceKind};
use gateway::SameSite;
use model::ConfigDuration;
use runners::remote::options::SshOptions;
use scheduler::GarbageSettings;
use serde::{Deserialize, Serialize};

pub use auth::{Auth, Backend, Mode, Rbac};
pub use chatops::chat_options;
pub use check::check;
pub use cluster::{Cluster, Role};
pub use error::ConfigError;
pub use limits::Limits;
pub use load::{load, load_installed, load_local, parse_address};
pub use log::{Log, LogFormat};
#[cfg(any(feature = "rabbitmq", feature = "zookeeper"))]
pub use secret::credentials;
pub use secret::{ServerUrl, read_file, read_secret, read_url};
pub use sensors::Sensors;
pub use servers::{Bus, Coordinator, CoordinatorBackend, Store, Workflow};
pub use sources::Sources;
pub use sso::sso_options;
pub use telemetry::Telemetry;

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Config {
    /// The places that the values come from, for error messages.
    #[serde(skip)]
    pub sources: Sources,
    pub node: Node,
    pub cluster: Cluster,
    pub store: Store,
    pub bus: Bus,
    pub workflow: Workflow,
    pub coordinator: Coordinator,
    pub listen: Listen,
    pub auth: Auth,
    pub rbac: Rbac,
    pub api: Api,
    pub limits: Limits,
    pub content: Content,
    pub system: System,
    pub keyvalue: KeyValue,
    pub secrets: external_secrets::ExternalSecrets,
    pub runners: Runners,
    pub ssh: SshOptions,
    pub sensors: Sensors,
    pub timers: Timers,
    pub garbage_collector: GarbageSettings,
    pub chatops: ChatOptions,
    pub raft: Raft,
    pub telemetry: Telemetry,
    pub log: Log,
}

impl Config {
    /// Returns the name of this node; the host's name by default.
    pub fn node_name(&self) -> String {
        self.node.name.clone().unwrap_or_else(hostname)
    }

    pub fn base_path(&self) -> &PathBuf {
        self.content.base_path.as_ref().unwrap_or(&self.node.data_dir)
    }

    /// Returns the directory with the definitions of roles.
    pub fn rbac_dir(&self) -> PathBuf {
        self.rbac.definitions_dir.clone().unwrap_or_else(|| self.base_path().join("rbac"))
    }

    /// Returns the chat service that this node may have to talk to.
    pub fn chat_service(&self) -> Option<ServiceKind> {
        self.chatops.service.filter(|_| self.node.has(Role::Chatops))
    }

    /// Names a key and the place of its value, for an error message.
    pub fn key(&self, name: &str) -> String {
        format!("key `{name}` ({})", self.sources.place(name))
    }

    /// Names a section and its place, for an error message.
    pub fn section(&self, name: &str) -> String {
        format!("section [{name}] ({})", self.sources.place(name))
    }

    /// Adds the place of the rejected value to an error.
    pub fn located<T>(&self, result: Result<T, ConfigError>) -> Result<T, ConfigError> {
        result.map_err(|error| match error {
            ConfigError::Key { key, text } => ConfigError::Message(format!("{}: {text}", self.key(&key))),
            other => other,
        })
    }
}

pub fn hostname() -> String {
    nix::unistd::gethostname().ok().and_then(|name| name.into_string().ok()).unwrap_or_else(|| "localhost".to_owned())
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Node {
    /// Name in the cluster; the host's name by default.
    pub name: Option<String>,
    /// Name by which mail servers know this host; its fully qualified name by default.
    pub mail_name: Option<String>,
    /// Directory for all data of this node.
    pub data_dir: PathBuf,
    /// Roles of the node: api, scheduler, runner, timers, sensors, raft, chatops; all of them by default.
    pub roles: BTreeSet<Role>,
    /// Time that a stopping node waits for running actions before it abandons them.
    pub stop_timeout: ConfigDuration,
    /// Time that a stopping node still serves requests while it reports that it isn't ready, so that a load balancer
    /// removes it before its ports close. It should be longer than the health check's interval times its attempts.
    pub stop_delay: ConfigDuration,
    /// URL that is called while timers and runners work.
    pub heartbeat_url: Option<model::Secret>,
    /// Time between calls of `heartbeat_url`.
    pub heartbeat_interval: ConfigDuration,
    /// Free bytes below which the node warns of its disk.
    pub disk_warning: u64,
    /// Bytes that a single node keeps for the time when its disk is full.
    pub disk_reserve: u64,
    /// Time that `squall restart` waits for a moment without actions, before it holds new ones.
    pub restart_wait: ConfigDuration,
    /// Longest time for which a pending restart keeps new actions from starting.
    pub restart_hold: ConfigDuration,
    /// Directory with further certificates of whose expiry the node warns.
    pub watched_certificates: PathBuf,
}

impl Node {
    pub fn has(&self, role: Role) -> bool {
        self.roles.contains(&role)
    }

    /// Returns `true` if something on this node calls the node's own API.
    pub fn uses_api(&self) -> bool {
        [Role::Runner, Role::Sensors, Role::Chatops].into_iter().any(|role| self.has(role))
    }
}

/// Addresses to listen on; a service without an address is off.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Listen {
    /// `/auth`, `/api` and `/stream` on one port.
    pub combined: Option<SocketAddr>,
    /// The auth service alone, at the port that StackStorm's clients expect.
    pub auth: Option<SocketAddr>,
    pub api: Option<SocketAddr>,
    pub stream: Option<SocketAddr>,
    /// The same services as `combined`, over TLS; needs `certificate` and `key`.
    pub tls: Option<SocketAddr>,
    /// Redirects browsers that come without TLS to `tls`.
    pub redirect: Option<SocketAddr>,
    /// PEM file with the certificate and its chain. It is read again when it changes.
    pub certificate: Option<PathBuf>,
    /// PEM file with the certificate's key.
    pub key: Option<PathBuf>,
}

/// The REST API.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Api {
    pub mask_secrets: bool,
    /// Origins that browsers may call from, besides those of the node's public addresses; `*` for any.
    pub allow_origin: Vec<String>,
    /// Names under which browsers may use the node, besides those of its public addresses; `*` for any.
    pub allow_host: Vec<String>,
    /// Larger bodies are rejected with 413.
    pub max_body_size: usize,
    /// Bodies that take longer to arrive are rejected with 408.
    pub body_timeout: ConfigDuration,
    /// Maximum `limit` of a list for users who are not administrators.
    pub max_page_size: u64,
    /// Maximum length of a list, also with `limit=-1`. Longer lists are rejected and have to be read in pages.
    pub max_rows: u64,
    /// Maximum number of requests processed at a time, not counting streams; more get 429.
    pub max_in_flight: usize,
    /// Maximum number of connections from one address, other than a trusted proxy.
    pub max_connections_per_address: usize,
    /// Average number of requests per second for one user (or one address, if no user is logged in); 0 means unlimited.
    /// More get 429.
    pub rate: f64,
    /// Number of requests that may come at once despite `rate`.
    pub burst: f64,
    /// Log a line for each request (docs/operations/monitoring.md).
    pub access_log: bool,
    /// Send the token cookie only over https.
    pub auth_cookie_secure: bool,
    pub auth_cookie_same_site: SameSite,
    /// Serve the web UI.
    pub web_ui: bool,
    /// Base of the `web_url` of executions; by default the address of this node's web UI.
    pub web_url: Option<String>,
}

/// Packs on disk, and the indexes that they are installed from.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Content {
    /// Pack indexes (addresses or files); StackStorm Exchange's by default.
    pub index_urls: Vec<String>,
    /// Group that owns installed packs and their virtualenvs, with write permission.
    pub pack_group: Option<String>,
    /// Directories with packs, besides the system packs and `<data_dir>/packs`.
    pub packs_dirs: Vec<PathBuf>,
    /// Directory of `configs/`, `overrides/` and `virtualenvs/`; the data directory by default.
    pub base_path: Option<PathBuf>,
    /// Directory in which tools and packs that were written for StackStorm expect its files.
    pub stackstorm_dir: PathBuf,
    /// Read-only directory with configurations of packs, which are stored at the start and whenever it changes.
    pub configs_dir: Option<PathBuf>,
    /// The same for overrides.
    pub overrides_dir: Option<PathBuf>,
    /// Let Python actions and sensors import from their pack's folder `lib`.
    pub enable_common_libs: bool,
    /// Python packages that all packs can import without requiring them; none are installed if the list is empty.
    #[serde(default = "content::install::default_requirements")]
    pub base_requirements: Vec<String>,
}

/// Settings that StackStorm has under `[system]`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct System {
    /// User of executions that rules start, and of local actions if it exists on this host.
    pub user: String,
    /// Let local actions fail if that user doesn't exist, instead of running them as the node's own user. The default
    /// is `true` with RBAC.
    pub user_required: Option<bool>,
    pub validate_trigger_payload: bool,
    pub validate_trigger_parameters: bool,
    pub validate_output_schema: bool,
}

/// The datastore.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct KeyValue {
    /// StackStorm's key file for secrets; by default a key is created in the data directory.
    pub encryption_key_path: Option<PathBuf>,
    /// Maximum number of bytes that one user may keep in the user scope.
    pub max_user_size: u64,
}

/// Execution of actions.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Runners {
    /// Maximum number of actions that run at a time.
    pub max_concurrent: usize,
    /// Further slots for the actions of others, while a few rules, workflows or users hold all of `max_concurrent`.
    pub spare_slots: Option<usize>,
    /// Pools whose actions and sensors this node runs.
    pub pools: std::collections::BTreeSet<model::PoolName>,
    /// An execution fails when it has waited this long while its pool had no runner. Doesn't apply to the default pool.
    pub pool_timeout: ConfigDuration,
    /// Time for a host to confirm that a command has ended, before the run goes on without that host.
    pub confirmation_timeout: ConfigDuration,
    /// Interpreter for packs without a virtualenv; the first `python3` that works by default.
    pub python: Option<PathBuf>,
    /// User that runs Python actions on a node that runs as root; by default `system.user`, if this host has it.
    pub python_user: Option<String>,
    /// Give each action and sensor that runs as another user than the node a group of its own, so that they can't read
    /// each other's environment.
    pub isolate_actions: bool,
    /// Store output while an action runs.
    pub stream_output: bool,
    /// Maximum number of bytes of stdout, and of stderr, in a result.
    pub max_output_size: usize,
    /// An execution whose result is larger than this (in bytes of JSON) fails.
    pub max_result_size: usize,
    /// Maximum address space of a Python action in bytes; unlimited by default.
    pub python_memory: Option<u64>,
    /// Maximum processor time of a Python action in seconds.
    pub python_cpu: Option<u64>,
    /// Maximum number of open files of a Python action.
    pub python_open_files: Option<u64>,
    /// Memory in bytes for the warm interpreters of Python actions. Those of sensors have the same amount.
    pub python_warm_memory: u64,
    /// Idle time after which a warm interpreter is stopped.
    pub python_idle_timeout: ConfigDuration,
    /// Maximum memory in bytes of a local action with all its processes. This and the next two limits use control
    /// groups.
    pub action_memory: Option<u64>,
    /// Maximum number of processes and threads of an action.
    pub action_processes: Option<u64>,
    /// Maximum number of processors that an action may use; 0.5 is half of one.
    pub action_cpus: Option<f64>,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Timers {
    pub enable: bool,
    /// Ticks that were due while no node had the timers duty fire afterwards if they are no older than this.
    pub catch_up_window: ConfigDuration,
}

/// Timing of the Raft group.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Raft {
    pub heartbeat: ConfigDuration,
    pub election_min: ConfigDuration,
    pub election_max: ConfigDuration,
    /// A node that can't renew its lease on a duty for this long has lost the duty.
    pub lease: ConfigDuration,
    /// A node that can't renew its session for this long counts as lost, and other nodes decide about its executions.
    pub session_ttl: ConfigDuration,
}
