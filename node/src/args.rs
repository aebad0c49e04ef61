//! The command line of `squall`.

#![allow(rustdoc::broken_intra_doc_links, reason = "these comments are help texts, and name sections in brackets")]

use std::net::SocketAddr;
use std::path::PathBuf;

use anyhow::Result;
use clap::{Args, Parser, Subcommand};
use model::ConfigDuration;

use crate::api_client::ApiClient;
use crate::config::{LogFormat, parse_address};
use crate::crontab_import::CrontabArguments;
use crate::host::{HostCommand, LocalNode};
use crate::pack_add::AddArguments;
use crate::pack_validate::ValidateArguments;
use crate::schema_export::SchemaArguments;

/// The Squall server: event-driven automation, compatible with StackStorm. Its client is `st2`.
#[derive(Debug, Parser)]
#[command(name = "squall", version, long_version = env!("LONG_VERSION"), about, long_about = None)]
pub struct Arguments {
    #[command(subcommand)]
    pub command: Command,
}

#[derive(Debug, Subcommand)]
pub enum Command {
    /// Run a single node with everything embedded, without other servers or a configuration file.
    ///
    /// It listens on 127.0.0.1:9100 (auth), :9101 (api) and :9102 (stream), the default addresses of StackStorm's
    /// clients, and on 127.0.0.1:8080 with /auth, /api and /stream on one port. The first start creates the user
    /// st2admin with the password in SQUALL_ADMIN_PASSWORD, or with a random one, which is printed once and stored in
    /// DIR/admin-password.
    Dev(DevArguments),
    /// Run a node with a configuration file.
    ///
    /// Environment variables override the file: SQUALL_NODE__DATA_DIR overrides data_dir in [node].
    Server(ServerArguments),
    /// Manage the certificates, join tokens and members of a cluster.
    #[command(subcommand)]
    Cluster(ClusterCommand),
    /// Apply or check role definitions.
    #[command(subcommand)]
    Rbac(RbacCommand),
    /// Create, validate and test packs on this machine.
    #[command(subcommand)]
    Pack(PackCommand),
    /// Test rules.
    #[command(subcommand)]
    Rule(RuleCommand),
    /// Translate workflows.
    #[command(subcommand)]
    Workflow(WorkflowCommand),
    /// Print the JSON Schema of a kind of file, for editors and linters.
    Schema(SchemaArguments),
    #[command(flatten)]
    Host(HostCommand),
    /// Print the configuration that a node would start with, as TOML.
    Config {
        /// Configuration file (TOML).
        #[arg(long, value_name = "FILE")]
        config: Option<PathBuf>,
    },
}

#[derive(Debug, Subcommand)]
pub enum WorkflowCommand {
    /// Print the workflows of a Mistral file in Orquesta's language.
    ///
    /// Differences in meaning are reported on standard error. No node is needed.
    Convert {
        /// Mistral workflow or workbook (YAML).
        file: PathBuf,
    },
}

#[derive(Debug, Subcommand)]
pub enum RuleCommand {
    /// Replay recent events through a rule, or check one event criterion by criterion, without running anything.
    ///
    /// The exit code is 0 if it matches, 1 if it doesn't, and 2 after an error. If both are files, no node is needed.
    Test(RuleTestArguments),
}

#[derive(Debug, Default, Args)]
pub struct RuleTestArguments {
    /// File with the rule, as in a pack (YAML or JSON).
    #[arg(long, value_name = "FILE", group = "which_rule", required_unless_present = "rule_ref")]
    pub rule: Option<PathBuf>,
    /// Reference of a rule on the server.
    #[arg(long, value_name = "PACK.NAME", group = "which_rule")]
    pub rule_ref: Option<String>,
    /// File with the trigger instance: {trigger: PACK.NAME, payload: {…}} (YAML or JSON).
    #[arg(long, value_name = "FILE", group = "which_event")]
    pub trigger_instance: Option<PathBuf>,
    /// ID of a trigger instance on the server, as listed by st2 trigger-instance list.
    #[arg(long, value_name = "ID", group = "which_event")]
    pub trigger_instance_id: Option<String>,
    /// Replay this many of the latest events of the rule's trigger, at most 1000. Without an event, the default is 50.
    #[arg(long, value_name = "COUNT", group = "which_event", value_parser = clap::value_parser!(u64).range(1..=1000))]
    pub last: Option<u64>,
    /// Assume that each execution of a replay takes this long, such as 5m.
    #[arg(long, value_name = "DURATION", conflicts_with = "trigger_instance")]
    pub execution_duration: Option<model::ConfigDuration>,
    /// URL of the API.
    #[arg(long, value_name = "URL", env = "ST2_API_URL")]
    pub url: Option<String>,
    /// Access token for the API.
    #[arg(long, value_name = "TOKEN", env = "ST2_AUTH_TOKEN", hide_env_values = true)]
    pub token: Option<String>,
}

#[derive(Debug, Subcommand)]
pub enum PackCommand {
    /// Create a pack with an action, a workflow, a rule and their tests, or from a crontab.
    New(PackNewArguments),
    /// Add a shell or plain Python script to a pack as an action. No node is needed.
    ///
    /// Example: squall pack add backup.sh --pack ops --param site --param days:integer=7 --hosts db1
    Add(Box<AddArguments>),
    /// Run the tests of a pack's workflows, rules and Python code. No node is needed.
    ///
    /// The YAML tests in tests/workflows and tests/rules run no action. Python tests run with pytest, in a virtualenv with
    /// the pack's requirements.txt and requirements-tests.txt, and the base classes of st2tests.base.
    Test(PackTestArguments),
    /// Find mistakes in a pack: invalid files, references that lead nowhere, and Python syntax errors.
    ///
    /// No node is needed, and nothing in the pack runs. The exit code is 1 if there are errors.
    Validate(ValidateArguments),
    /// Check a pack's configuration against its schema. No node is needed.
    ValidateConfig {
        /// The pack's config.schema.yaml.
        schema: PathBuf,
        /// The configuration: configs/PACK.yaml.
        config: PathBuf,
    },
}

#[derive(Debug, Args)]
pub struct PackNewArguments {
    /// Name of the pack and of its new directory, or a path that ends with that name.
    pub name: PathBuf,
    /// Author in pack.yaml [default: $USER].
    #[arg(long)]
    pub author: Option<String>,
    /// Write the sample workflow as one file with steps. Nodes before 0.5.0 can't install such a pack.
    #[arg(long, conflicts_with = "from_crontab")]
    pub steps: bool,
    #[command(flatten)]
    pub crontab: CrontabArguments,
}

#[derive(Debug, Args)]
pub struct PackTestArguments {
    /// Directory of the pack, or name of a pack in the node's data directory. By default, the current directory.
    pub pack: Option<String>,
    /// Directory or name of the pack, as for st2-run-pack-tests.
    #[arg(short, long, value_name = "PACK", conflicts_with = "pack")]
    pub path: Option<String>,
    /// Data directory of the node that has the pack.
    #[arg(long, value_name = "DIR")]
    pub data_dir: Option<PathBuf>,
    /// Run only this file, folder, class or test: workflows/x.yaml, test_x.py::Class::test_y.
    #[arg(short, long, value_name = "FILE")]
    pub file: Option<String>,
    /// Write a report in JUnit's XML format to this file.
    #[arg(long, value_name = "FILE")]
    pub junit: Option<PathBuf>,
    /// List the tasks, transitions and lines of Python that no test reaches.
    #[arg(short, long)]
    pub coverage: bool,
    /// Reuse the virtualenv of the last run unchanged.
    #[arg(short, long)]
    pub just_tests: bool,
    /// Show the duration of each test.
    #[arg(short, long)]
    pub timing: bool,
    /// Show the output of pip.
    #[arg(short, long)]
    pub verbose: bool,
    /// Run without a virtualenv, with the packages that the interpreter has.
    #[arg(short = 'x', long)]
    pub no_virtualenv: bool,
    /// Python interpreter to use.
    #[arg(long, value_name = "PYTHON", default_value = "python3")]
    pub python: PathBuf,
}

#[derive(Debug, Subcommand)]
pub enum RbacCommand {
    /// Make roles, assignments and group mappings match the definition files.
    ///
    /// If a file has an error, nothing is changed. On the host of a single node, no token is needed.
    Apply {
        /// Directory with roles/, assignments/ and mappings/ [default: the configuration's].
        #[arg(long, value_name = "DIR")]
        dir: Option<PathBuf>,
        #[command(flatten)]
        target: Target,
    },
    /// Read the definition files and report the first error.
    Check {
        /// Directory with roles/, assignments/ and mappings/.
        #[arg(long, value_name = "DIR")]
        dir: PathBuf,
    },
}

#[derive(Debug, Subcommand)]
pub enum ClusterCommand {
    /// Create the certificate authority that issues the nodes' certificates: ca.pem and ca.key.
    ///
    /// All nodes need ca.pem. Only nodes that admit others by token need ca.key, which must stay secret.
    InitCa {
        /// Directory to create it in.
        #[arg(long, value_name = "DIR")]
        dir: PathBuf,
        /// Name of the cluster, as in [cluster] name.
        #[arg(long, value_name = "NAME", default_value = "squall")]
        name: String,
    },
    /// Issue a node's certificate: cert.pem and key.pem.
    Cert {
        /// Directory of the certificate authority.
        #[arg(long, value_name = "DIR")]
        ca_dir: PathBuf,
        /// Name of the node, as in [node] name.
        #[arg(long, value_name = "NAME")]
        name: String,
        /// Host name or address of the node; may be repeated.
        #[arg(long, value_name = "HOST")]
        host: Vec<String>,
        /// Directory to write the two files to.
        #[arg(long, value_name = "DIR")]
        out: PathBuf,
    },
    /// Create a secret token with which nodes without a certificate can join for a limited time.
    Token {
        /// Directory of the certificate authority.
        #[arg(long, value_name = "DIR")]
        ca_dir: PathBuf,
        /// Lifetime of the token: 30m, 1h, 7d.
        #[arg(long, value_name = "TIME", default_value = "1h")]
        ttl: ConfigDuration,
    },
    /// Show the leader, members, sessions, duties and sensors.
    Status {
        /// Print JSON.
        #[arg(long)]
        json: bool,
        #[command(flatten)]
        target: Target,
    },
    /// Remove a member that won't come back.
    Remove {
        /// Name of the member.
        name: String,
        #[command(flatten)]
        target: Target,
    },
    /// Stop giving a node new executions, duties and sensors, even after a restart. Its running actions continue.
    Cordon {
        /// Name of the node.
        name: String,
        #[command(flatten)]
        target: Target,
    },
    /// Let a cordoned or drained node accept work again.
    Uncordon {
        /// Name of the node.
        name: String,
        #[command(flatten)]
        target: Target,
    },
    /// Cordon a node, and wait until its actions have ended and other nodes have its duties and sensors.
    ///
    /// The node stays cordoned, even if the command is interrupted.
    Drain {
        /// Name of the node.
        name: String,
        /// Fail after this time: 30m, 1h [default: wait as long as actions run].
        #[arg(long, value_name = "TIME")]
        timeout: Option<ConfigDuration>,
        #[command(flatten)]
        target: Target,
    },
    /// Make the stopped node on this host forget its Raft group. At its next start, it joins as an empty node.
    ///
    /// Its previous Raft state is moved aside. Executions, packs and secrets are unchanged.
    Reset {
        /// Bootstrap a new group of only this node instead, to replace a group whose majority is lost.
        #[arg(long)]
        bootstrap: bool,
        #[command(flatten)]
        node: LocalNode,
    },
    /// Let the stopped node on this host take over a store that belonged to another Raft group.
    ///
    /// The node is still refused while a node of that group is running.
    TakeOver {
        #[command(flatten)]
        node: LocalNode,
    },
    /// Transfer leadership to another voter.
    Transfer {
        /// Name of the voter [default: the one that lags least].
        name: Option<String>,
        #[command(flatten)]
        target: Target,
    },
}

/// Node or API that gets the request. A node on this host gets it with its own certificate.
#[derive(Debug, Args)]
pub struct Target {
    /// Configuration of a node on this host.
    #[arg(long, value_name = "FILE", group = "recipient")]
    pub config: Option<PathBuf>,
    /// Data directory of a node on this host.
    #[arg(long, value_name = "DIR", group = "recipient")]
    pub data_dir: Option<PathBuf>,
    /// URL of an API, such as `https://HOST/api` [default: $ST2_API_URL].
    #[arg(long, value_name = "URL", group = "recipient")]
    pub url: Option<String>,
    /// Access token for the API [default: $ST2_AUTH_TOKEN].
    #[arg(long, value_name = "TOKEN")]
    pub token: Option<String>,
}

impl Target {
    pub fn local_node(&self) -> LocalNode {
        LocalNode { config: self.config.clone(), data_dir: self.data_dir.clone() }
    }

    /// Creates a client of the API that the arguments or the environment name; `None` if a node on this host is meant.
    pub fn api_client(&self) -> Result<Option<ApiClient>> {
        let variable = |name| std::env::var(name).ok().filter(|text: &String| !text.is_empty());
        let on_this_host = self.config.is_some() || self.data_dir.is_some();
        let url = self.url.clone().or_else(|| variable("ST2_API_URL").filter(|_| !on_this_host));
        let token = || self.token.clone().or_else(|| variable("ST2_AUTH_TOKEN"));
        url.map(|url| ApiClient::new(&url, token())).transpose()
    }
}

#[derive(Debug, Args)]
pub struct DevArguments {
    /// Directory for all data [default: $XDG_DATA_HOME/squall or ~/.local/share/squall].
    #[arg(long, value_name = "DIR")]
    pub data_dir: Option<PathBuf>,
    /// Listen only on this address, with /auth, /api and /stream.
    #[arg(long, value_name = "ADDR", value_parser = parse_address)]
    pub listen: Option<SocketAddr>,
    /// Configuration file (TOML).
    #[arg(long, value_name = "FILE")]
    pub config: Option<PathBuf>,
    /// Register the pack `demo`, which responds to sample alerts, and print executions when they complete.
    #[arg(long)]
    pub demo: bool,
    /// Check and register the pack in this directory, and again whenever a file is saved; may be repeated.
    #[arg(long, value_name = "DIR")]
    pub watch: Vec<PathBuf>,
    #[command(flatten)]
    pub overrides: Overrides,
}

#[derive(Debug, Args)]
pub struct ServerArguments {
    /// Configuration file (TOML).
    #[arg(long, value_name = "FILE")]
    pub config: PathBuf,
    #[command(flatten)]
    pub overrides: Overrides,
}

/// Keys of the configuration that have an option.
#[derive(Debug, Args)]
pub struct Overrides {
    /// Run only this sensor, even if it is disabled, and exit with its exit code: [sensors] only.
    #[arg(long, value_name = "PACK.CLASS")]
    pub sensor_ref: Option<String>,
    /// Format of log lines, which go to standard error.
    #[arg(long, value_enum, value_name = "FORMAT")]
    pub log_format: Option<LogFormat>,
    /// Log level (error, warn, info or debug) or filter, such as warn,gateway=debug.
    #[arg(long, value_name = "LEVEL")]
    pub log_level: Option<String>,
}
