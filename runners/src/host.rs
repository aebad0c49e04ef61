//! State that all runners of a node share: options, users, the Python host, HTTP clients.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use content::install::BasePackages;
use domain::Settings;
use domain::access::action_token::ActionTokens;

use crate::http_request::Connector;
use crate::process::spawn::{Environment, own_environment};
use crate::process::{AttemptCgroup, CgroupParent, GroupLimits};
use crate::python_script::PythonHost;
use crate::remote::options::SshOptions;
use crate::remote::ssh::SshClient;
use crate::shell::sudo::RunAs;

/// Settings of a node's runners.
#[derive(Debug, Clone)]
pub struct RunnerOptions {
    /// Value of `runner.hostname` in executions.
    pub hostname: String,
    pub api: ApiAccess,
    /// Maximum number of concurrent executions.
    pub slots: usize,
    /// Further slots for the actions of others, while a few rules, workflows or users hold all of `slots`.
    pub spare_slots: usize,
    /// Enables [direct starts](domain::executions::admit::direct_start), for a store that this process owns.
    pub starts_directly: bool,
    /// Time that a stopping node waits for running executions before it abandons them.
    pub drain_limit: Duration,
    /// Interval between checks for idle warm interpreters and for executions that this node has lost.
    pub housekeeping: Duration,
    /// If `false`, executions that need Python are left to other nodes, as long as one of them has it.
    pub has_python: bool,
    /// Time between SIGTERM and SIGKILL when an attempt is canceled or times out.
    pub kill_grace: Duration,
    /// Maximum bytes of stdout, and of stderr, in a result, for all hosts together. Further output is dropped.
    pub output_limit: usize,
    /// Makes shell actions fail on a machine without the system user. Otherwise they run there as the node's own user.
    pub system_user_required: bool,
    /// Once RBAC is turned on, actions with `sudo` get only what `sudoers` grants the system user.
    pub limits_sudo_with_rbac: bool,
    /// Gives each shell action that runs as the system user a group of its own: see
    /// [`SystemUser::find`](crate::process::SystemUser::find).
    pub isolate: bool,
    pub python: PythonOptions,
    pub ssh: SshOptions,
    /// Limits for one action with all its processes, applied where the system has control groups.
    pub groups: GroupLimits,
}

impl Default for RunnerOptions {
    fn default() -> Self {
        Self {
            hostname: "localhost".to_owned(),
            api: ApiAccess::default(),
            slots: 60,
            spare_slots: 6,
            starts_directly: false,
            drain_limit: Duration::from_secs(30),
            housekeeping: Duration::from_secs(15),
            has_python: true,
            kill_grace: Duration::from_secs(5),
            output_limit: 16 * 1024 * 1024,
            system_user_required: false,
            limits_sudo_with_rbac: false,
            isolate: true,
            python: PythonOptions::default(),
            ssh: SshOptions::default(),
            groups: GroupLimits::default(),
        }
    }
}

/// Access to the API for actions and sensors.
#[derive(Debug, Clone)]
pub struct ApiAccess {
    /// URL with `/v1`.
    pub url: String,
    /// URL of the event stream, with `/v1`; empty if this node serves none.
    pub stream_url: String,
    /// Unix socket of the API, for Python code.
    pub socket: Option<PathBuf>,
    /// Lifetime of tokens (`auth.service_token_ttl`). A sensor gets a new token after half of it.
    pub token_ttl: Duration,
}

impl ApiAccess {
    /// Returns the variables in which the Python SDK finds the API and the node's files.
    pub fn variables(&self, base_path: &Path) -> impl Iterator<Item = (String, String)> {
        let text = |path: &Path| path.to_string_lossy().into_owned();
        let variables = [
            ("ST2_API_URL", Some(self.url.clone())),
            ("ST2_STREAM_URL", Some(self.stream_url.clone()).filter(|url| !url.is_empty())),
            ("ST2_ACTION_API_SOCKET", self.socket.as_deref().map(text)),
            ("SQUALL_BASE_PATH", Some(text(base_path))),
        ];
        variables.into_iter().filter_map(|(name, value)| Some((name.to_owned(), value?)))
    }

    /// Returns the variables that are the same for all Python actions, unless they are debugged or replace some.
    fn common_variables(&self, settings: &Settings) -> Environment {
        let own = [("ST2_ACTION_API_URL", self.url.as_str()), ("ST2_ACTION_DEBUG", "False")];
        let own = own.map(|(name, value)| (name.to_owned(), value.to_owned()));
        self.variables(&settings.base_path).chain(own).chain(crate::sdk::settings(settings)).collect()
    }
}

impl Default for ApiAccess {
    fn default() -> Self {
        let (url, token_ttl) = ("http://127.0.0.1:9101/v1".to_owned(), Duration::from_secs(24 * 3600));
        Self { url, stream_url: String::new(), socket: None, token_ttl }
    }
}

#[derive(Debug, Clone)]
pub struct PythonOptions {
    /// Interpreter for packs without a virtualenv; `python3` from the PATH by default.
    pub interpreter: Option<PathBuf>,
    /// Directory of the SDK, as returned by [`crate::sdk::unpack`].
    pub sdk_path: PathBuf,
    /// Default of the runner parameter `log_level` (`actionrunner.python_runner_log_level`).
    pub log_level: String,
    /// User of Python actions or sensors, for a node that runs as root. By default it is the node's own user.
    pub user: Option<String>,
    /// Like [`RunnerOptions::isolate`], for that user.
    pub isolate: bool,
    /// Makes `<pack>/lib` importable (`packs.enable_common_libs`).
    pub enable_common_libs: bool,
    /// Packages that packs can import without requiring them.
    pub base_packages: BasePackages,
    /// Memory in bytes for all warm interpreters. Above it, those that have been idle longest are stopped.
    pub zygote_memory: u64,
    /// Idle time after which a warm interpreter is stopped.
    pub zygote_idle: Duration,
    /// Maximum address space of an action in bytes (RLIMIT_AS); unlimited by default.
    pub memory_limit: Option<u64>,
    /// Maximum processor time of an action in seconds (RLIMIT_CPU); unlimited by default.
    pub cpu_limit: Option<u64>,
    /// Maximum number of open files of an action (RLIMIT_NOFILE); the node's own limit by default.
    pub open_files: Option<u64>,
    /// Enables warm interpreters. Without them, each action starts a fresh one.
    pub warm: bool,
    /// Modules of the SDK and the standard library that warm interpreters import when they start.
    pub preload: Vec<String>,
}

impl PythonOptions {
    /// Returns the resource limits of an action's process in the form that `sdk/python/squall_host/child.py` reads.
    pub fn limits(&self) -> serde_json::Value {
        let limits = [("as", self.memory_limit), ("cpu", self.cpu_limit), ("nofile", self.open_files)];
        limits.into_iter().filter_map(|(name, limit)| Some((name, limit?))).collect()
    }
}

impl Default for PythonOptions {
    fn default() -> Self {
        Self {
            interpreter: None,
            sdk_path: PathBuf::new(),
            log_level: "DEBUG".to_owned(),
            user: None,
            isolate: true,
            enable_common_libs: false,
            base_packages: BasePackages::default(),
            zygote_memory: 1 << 30,
            zygote_idle: Duration::from_secs(2 * 3600),
            memory_limit: None,
            cpu_limit: None,
            open_files: None,
            warm: true,
            preload: Vec::new(),
        }
    }
}

/// Node-wide state that runners use.
pub struct Host {
    pub options: RunnerOptions,
    pub tokens: ActionTokens,
    pub users: RunAs,
    /// Environment of the node, which actions inherit.
    pub environment: Environment,
    /// The first bash in the node's search path.
    pub bash: Option<String>,
    pub python: PythonHost,
    pub http: Connector,
    pub ssh: SshClient,
    pub(crate) groups: Arc<CgroupParent>,
}

impl Host {
    /// Prepares control groups, users and clients. Errors in the configuration of control groups or users are logged, not
    /// returned.
    pub fn new(options: RunnerOptions, tokens: ActionTokens, settings: &Settings) -> Self {
        let groups = CgroupParent::prepare(options.groups);
        if let Some(error) = groups.unenforced() {
            tracing::error!(error, "actions run without some of the configured resource limits");
        }
        Self {
            groups: Arc::new(groups),
            users: RunAs::find(&settings.system_user, options.system_user_required, options.isolate),
            environment: own_environment(),
            bash: find_bash(),
            python: PythonHost::new(options.python.clone(), options.api.common_variables(settings)),
            http: Connector::default(),
            ssh: SshClient::new(options.ssh.clone()),
            tokens,
            options,
        }
    }

    /// Creates a control group for an attempt, or returns `None` if attempts are not limited.
    pub async fn group(&self, name: String) -> std::io::Result<Option<AttemptCgroup>> {
        if !self.groups.is_limiting() {
            return Ok(None);
        }
        let groups = self.groups.clone();
        let made = tokio::task::spawn_blocking(move || groups.make(&name));
        made.await.map_err(std::io::Error::other)?.map(Some)
    }
}

fn find_bash() -> Option<String> {
    let path = std::env::var("PATH").ok()?;
    path.split(':').map(|directory| format!("{directory}/bash")).find(|file| std::path::Path::new(file).is_file())
}
