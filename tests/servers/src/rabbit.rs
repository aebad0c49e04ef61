//! RabbitMQ: single brokers and clusters on one machine.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};

use crate::binaries::{self, Server};
use crate::ports::{free_port, free_ports};
use crate::process::{Process, listens, private_dir, wait_for};

/// On a machine that is overloaded, a start has taken more than four minutes.
const START: Duration = Duration::from_secs(480);

/// Idle schedulers must not spin, because they would use processor time that other processes need. Erlang's own port runs
/// any code for whoever has the cookie, so it stays on the loopback interface.
const ERLANG_OPTIONS: &str = "+sbwt none +sbwtdcpu none +sbwtdio none -kernel inet_dist_use_interface {127,0,0,1}";

/// A broker with its own Erlang name server (epmd), so that other brokers on the machine don't see it.
#[derive(Debug)]
pub struct Rabbit {
    pub process: Process,
    /// Port for AMQP.
    pub port: u16,
    name: String,
    bind: String,
    distribution: u16,
    epmd: u16,
    /// Configuration lines with the brokers of the cluster.
    peers: String,
    /// Parent of the directories of all brokers of a cluster, with their shared cookie.
    home: PathBuf,
}

fn program(name: &str) -> Result<PathBuf> {
    // The scripts on the `PATH` switch to another user or directory, with another cookie.
    if let Some(dir) = Server::RabbitMq.chosen() {
        let program = dir.join("lib/rabbitmq/sbin").join(name);
        ensure!(program.is_file(), "there is no {}; `scripts/deps.sh test` installs the version", program.display());
        return Ok(program);
    }
    binaries::find(
        &format!("SQUALL_TEST_BIN_{}", name.to_uppercase().replace('-', "_")),
        &format!("{name}.none"),
        &[PathBuf::from("/usr/lib/rabbitmq/bin").join(name)],
    )
}

/// Returns how often the broker has said in its log that a start is complete. The listener opens before, and asking
/// `rabbitmqctl` takes seconds of processor time.
fn completed_starts(log: &Path) -> usize {
    String::from_utf8_lossy(&fs::read(log).unwrap_or_default()).matches(" completed with ").count()
}

impl Rabbit {
    pub fn private() -> Result<Self> {
        let dir = private_dir("rabbitmq")?;
        let mut broker = Self::prepare(&dir, &dir, "127.0.0.1", free_port())?;
        broker.start()?;
        Ok(broker)
    }

    /// Starts a new broker; `bind` is the address of its AMQP listener.
    pub fn start_new(dir: &Path, bind: &str) -> Result<Self> {
        fs::create_dir_all(dir)?;
        let mut broker = Self::prepare(dir, dir, bind, free_port())?;
        broker.start()?;
        Ok(broker)
    }

    fn prepare(home: &Path, dir: &Path, bind: &str, epmd: u16) -> Result<Self> {
        fs::create_dir_all(dir)?;
        let [port, distribution] = free_ports();
        Ok(Self {
            process: Process::new("rabbitmq", dir),
            port,
            name: format!("q{port}@localhost"),
            bind: bind.to_owned(),
            distribution,
            epmd,
            peers: String::new(),
            home: home.to_owned(),
        })
    }

    fn environment(&self, command: &mut Command) {
        let dir = self.process.dir();
        if let Some(chosen) = Server::RabbitMq.chosen() {
            // The version's own Erlang.
            let path = std::env::var("PATH").unwrap_or_default();
            command.env("PATH", format!("{}:{path}", chosen.join("bin").display()));
        }
        command
            .env("HOME", &self.home)
            .env("RABBITMQ_NODENAME", &self.name)
            .env("RABBITMQ_NODE_PORT", self.port.to_string())
            .env("RABBITMQ_NODE_IP_ADDRESS", if self.bind == "127.0.0.1" { "127.0.0.1" } else { "0.0.0.0" })
            .env("RABBITMQ_DIST_PORT", self.distribution.to_string())
            .env("ERL_EPMD_PORT", self.epmd.to_string())
            .env("ERL_EPMD_ADDRESS", "127.0.0.1")
            .env("ERL_CRASH_DUMP", dir.join("erl_crash.dump"))
            .env("RABBITMQ_MNESIA_BASE", dir.join("mnesia"))
            .env("RABBITMQ_LOG_BASE", dir.join("logs"))
            .env("RABBITMQ_LOGS", "-")
            .env("RABBITMQ_CONFIG_FILE", dir.join("rabbitmq.conf"))
            .env("RABBITMQ_CONF_ENV_FILE", dir.join("none.conf"))
            .env("RABBITMQ_ENABLED_PLUGINS_FILE", dir.join("plugins"))
            .env("RABBITMQ_PID_FILE", dir.join("rabbit.pid"))
            .env("RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS", format!("+S 2:2 +A 8 {ERLANG_OPTIONS}"))
            .env("RABBITMQ_CTL_ERL_ARGS", format!("+S 1:1 {ERLANG_OPTIONS}"));
    }

    /// Starts the broker, again with its data and ports if it ran before.
    pub fn start(&mut self) -> Result<()> {
        let dir = self.process.dir();
        fs::write(dir.join("plugins"), "[].\n")?;
        let config = "loopback_users = none\nvm_memory_high_watermark.absolute = 512MB\n\
                      disk_free_limit.absolute = 50MB\nlog.console = true\nlog.console.level = warning\n";
        fs::write(dir.join("rabbitmq.conf"), format!("{config}{}", self.peers))?;
        // The script starts epmd in the broker's process group, so that both end together; `erl` would leave one
        // running.
        let mut command = Command::new("sh");
        self.environment(&mut command);
        let (epmd, server) = (self.epmd, program("rabbitmq-server")?);
        let server = server.display();
        // The brokers of a cluster share one, which runs already.
        let script = format!(
            "epmd -port {epmd} -names >/dev/null 2>&1 || {{ epmd -port {epmd} & \
             while ! epmd -port {epmd} -names >/dev/null 2>&1; do sleep 0.05; done; }}; exec {server}"
        );
        command.args(["-c", &script]);
        let log = self.process.log();
        let before = completed_starts(&log);
        self.process.start(&mut command, START, || Ok(completed_starts(&log) > before))
    }

    /// Starts the brokers of a cluster at the same time. If all were down, they wait for each other.
    pub fn start_together(brokers: &mut [Self]) -> Result<()> {
        std::thread::scope(|scope| {
            let starts: Vec<_> = brokers.iter_mut().map(|broker| scope.spawn(|| broker.start())).collect();
            starts.into_iter().try_for_each(|start| start.join().unwrap_or_else(|_| bail!("a broker's start panicked")))
        })
    }

    /// Runs `rabbitmqctl` and returns its result.
    pub fn control(&self, arguments: &[&str]) -> Result<Output> {
        let mut command = Command::new(program("rabbitmqctl")?);
        self.environment(&mut command);
        Ok(command.arg("-q").args(arguments).output()?)
    }

    /// Runs `rabbitmqctl` and returns its output. A failure is an error.
    pub fn ctl(&self, arguments: &[&str]) -> Result<String> {
        let output = self.control(arguments)?;
        if !output.status.success() {
            bail!("rabbitmqctl {}: {}", arguments.join(" "), String::from_utf8_lossy(&output.stderr));
        }
        Ok(String::from_utf8_lossy(&output.stdout).into_owned())
    }

    /// Returns the ports of AMQP, of Erlang and of its name server.
    pub fn ports(&self) -> [u16; 3] {
        [self.port, self.distribution, self.epmd]
    }

    pub fn url(&self) -> String {
        self.url_of("%2f")
    }

    /// Returns the broker's URL for a virtual host, whose name must be percent-encoded.
    pub fn url_of(&self, vhost: &str) -> String {
        format!("amqp://guest:guest@{}:{}/{vhost}", self.bind, self.port)
    }
}

/// A cluster of one or more brokers.
#[derive(Debug)]
pub struct RabbitCluster {
    pub brokers: Vec<Rabbit>,
    /// The name server of all brokers. If it belonged to one broker, it would end with it.
    _epmd: Process,
}

impl RabbitCluster {
    /// Starts brokers for this test, on the loopback interface.
    pub fn private(size: usize) -> Result<Self> {
        Self::start(&private_dir("rabbitmq-cluster")?, size, "127.0.0.1")
    }

    /// Starts new brokers; `bind` is the address of their AMQP listeners.
    pub fn start(dir: &Path, size: usize, bind: &str) -> Result<Self> {
        let port = free_port();
        let folder = dir.join("epmd");
        fs::create_dir_all(&folder)?;
        let mut epmd = Process::new("epmd", &folder);
        let program = Server::RabbitMq.find("SQUALL_TEST_BIN_EPMD", "epmd", &[])?;
        let arguments = ["-address", "127.0.0.1", "-port", &port.to_string()];
        epmd.start(Command::new(program).args(arguments), START, || Ok(listens(port)))?;
        let mut brokers: Vec<Rabbit> =
            (0..size).map(|at| Rabbit::prepare(dir, &dir.join(format!("r{at}")), bind, port)).collect::<Result<_>>()?;
        // The brokers find each other when they start, and the first one creates the cluster.
        let mut peers = "cluster_formation.peer_discovery_backend = classic_config\n".to_owned();
        for (at, broker) in brokers.iter().enumerate() {
            peers.push_str(&format!("cluster_formation.classic_config.nodes.{} = {}\n", at + 1, broker.name));
        }
        // Without this file, brokers that start at the same time would each create a different cookie.
        fs::write(dir.join(".erlang.cookie"), "squall-tests")?;
        fs::set_permissions(dir.join(".erlang.cookie"), fs::Permissions::from_mode(0o400))?;
        brokers.iter_mut().for_each(|broker| broker.peers.clone_from(&peers));
        Rabbit::start_together(&mut brokers)?;
        if let [first, _, ..] = &brokers[..] {
            wait_for("all brokers are in the cluster", START, || {
                let status = first.ctl(&["cluster_status", "--formatter", "json"])?;
                Ok(brokers.iter().all(|broker| status.contains(&broker.name)))
            })?;
        }
        Ok(Self { brokers, _epmd: epmd })
    }

    /// Returns the broker that leads the queue whose name ends like this. All brokers must run.
    pub fn leader(&mut self, queue: &str) -> Result<&mut Rabbit> {
        let mut found = 0;
        if let [first, _, ..] = &self.brokers[..] {
            wait_for(&format!("the queue {queue} has a leader"), START, || {
                let listed = first.ctl(&["list_queues", "--no-table-headers", "name", "leader"])?;
                let mut rows = listed.lines().filter_map(|line| line.split_once('\t'));
                let (_, leader) = rows.find(|(name, _)| name.ends_with(queue)).context("there is no such queue")?;
                let leader = self.brokers.iter().position(|broker| broker.name == leader);
                Ok(leader.map(|leader| found = leader).is_some())
            })?;
        }
        self.brokers.get_mut(found).context("a cluster has brokers")
    }

    pub fn urls(&self) -> Vec<String> {
        self.brokers.iter().map(Rabbit::url).collect()
    }
}
