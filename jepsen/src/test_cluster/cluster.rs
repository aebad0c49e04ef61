//! The nodes of a laboratory, and the faults that tests cause.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};
use clap::ValueEnum;
use e2e::{Api, binary, eventually};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use serde_json::Value;
use servers::{MongoShards, Postgres, RabbitCluster, Redis, ReplicaSet, ZooKeeper};

use super::clock::{build_clock, set_clock};
use super::network::Network;
use super::small_disk::SmallDisk;
use super::standbys::Standbys;

pub const PASSWORD: &str = "correct-horse-battery";
const HTTP: u16 = 8080;
const RAFT: u16 = 7300;
/// Timeout of a start, for a debug build on a busy machine.
const START: Duration = Duration::from_secs(90);

/// The coordinator that grants permits.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, ValueEnum)]
pub enum Backend {
    #[default]
    Raft,
    Redis,
    #[value(name = "zookeeper")]
    ZooKeeper,
}

#[derive(Debug, Clone)]
pub struct TestClusterOptions {
    pub nodes: usize,
    pub mongo_members: usize,
    /// Number of MongoDB's shards, each with `mongo_members`; 0 for a plain replica set.
    pub mongo_shards: usize,
    pub brokers: usize,
    pub postgres_standbys: usize,
    pub backend: Backend,
    /// Additional lines for every node's configuration, by section: `("runners", "max_concurrent = 4")`.
    pub config: Vec<(&'static str, String)>,
    /// Directory of the `squall` that nodes start with from now on; that of the test binaries by default.
    pub bin_dir: Option<PathBuf>,
    /// If set, each node's data is on a file system of this size in memory, such as `200m`.
    pub disk_size: Option<String>,
    /// Give each node a clock of its own, which [`set_clock`] sets.
    pub has_own_clocks: bool,
    /// Additional environment variables of the nodes.
    pub env: Vec<(String, String)>,
}

impl TestClusterOptions {
    /// Makes sessions long, for tests in which only executions on killed nodes may be abandoned. By default all
    /// sessions end if the whole machine stands still for three seconds, and then their executions are rightly
    /// abandoned.
    pub fn with_long_sessions(mut self) -> Self {
        self.config.push(("raft", "session_ttl = \"30s\"".to_owned()));
        self
    }

    fn program(&self) -> PathBuf {
        self.bin_dir.as_ref().map_or_else(|| binary("squall"), |dir| dir.join("squall"))
    }
}

impl Default for TestClusterOptions {
    fn default() -> Self {
        Self {
            nodes: 3,
            mongo_members: 1,
            mongo_shards: 0,
            brokers: 1,
            postgres_standbys: 0,
            backend: Backend::default(),
            config: Vec::new(),
            bin_dir: None,
            disk_size: None,
            has_own_clocks: false,
            env: Vec::new(),
        }
    }
}

/// A node of the laboratory.
pub struct Member {
    pub name: String,
    pub index: usize,
    /// `http://ADDRESS:8080`.
    pub base: String,
    pub dir: PathBuf,
    /// If set, the node runs only this sensor from its next start on.
    pub sensor_ref: Option<String>,
    /// Environment variables of this node alone, from its next start on.
    pub env: Vec<(&'static str, &'static str)>,
    child: Option<Child>,
    disk: Option<SmallDisk>,
}

impl Member {
    pub fn is_up(&self) -> bool {
        self.child.is_some()
    }

    /// Returns `true` if the node's process runs. One that has ended by itself is forgotten.
    pub fn is_running(&mut self) -> bool {
        if self.child.as_mut().is_some_and(|child| !matches!(child.try_wait(), Ok(None))) {
            self.child = None;
        }
        self.child.is_some()
    }

    pub fn pid(&self) -> Option<u32> {
        self.child.as_ref().map(Child::id)
    }

    /// Returns the file that sets the node's clock.
    pub fn clock_setting(&self) -> PathBuf {
        self.dir.join("clock")
    }

    pub fn log(&self) -> String {
        fs::read(self.dir.join("node.log")).map(|text| String::from_utf8_lossy(&text).into_owned()).unwrap_or_default()
    }
}

/// The servers, the nodes, and the network between them.
pub struct TestCluster {
    // Dropped in this order: nodes end before the servers and the network.
    pub nodes: Vec<Member>,
    /// With `shards`, their config server.
    pub mongo: ReplicaSet,
    pub shards: Option<MongoShards>,
    pub rabbit: RabbitCluster,
    /// The primary.
    pub postgres: Postgres,
    pub standbys: Standbys,
    pub redis: Option<Redis>,
    pub zookeeper: Option<ZooKeeper>,
    pub network: Network,
    pub dir: PathBuf,
    pub options: TestClusterOptions,
}

impl TestCluster {
    /// Starts the laboratory. Returns `None`, and prints a note, if this process may not create network namespaces.
    pub async fn start(options: TestClusterOptions) -> Result<Option<Self>> {
        if !Network::is_supported() {
            reference::skip(reference::Missing::Root);
            return Ok(None);
        }
        let mut lab = tokio::task::spawn_blocking(move || Self::prepare(options)).await??;
        for index in 0..lab.nodes.len() {
            lab.launch(index)?;
        }
        for index in 0..lab.nodes.len() {
            lab.wait_ready(index, START).await;
        }
        Ok(Some(lab))
    }

    fn prepare(options: TestClusterOptions) -> Result<Self> {
        let dir = servers::private_dir("lab")?;
        let network = Network::new(options.nodes)?;
        // Lets `scripts/test.sh` remove the network of a test that was killed.
        fs::write(dir.join("network"), format!("{}\n", network.prefix))?;
        let address = network.servers();
        let ((mongo, shards), rabbit, postgres, redis, zookeeper) = std::thread::scope(|scope| -> Result<_> {
            let mongo = scope.spawn(|| {
                MongoShards::start(&dir.join("mongodb"), options.mongo_shards, options.mongo_members, &address)
            });
            let rabbit = scope.spawn(|| RabbitCluster::start(&dir.join("rabbitmq"), options.brokers, &address));
            let postgres = scope.spawn(|| Postgres::start_new(&dir.join("postgres"), &address));
            let redis = (options.backend == Backend::Redis)
                .then(|| Redis::start_new(&dir.join("redis"), &address))
                .transpose()?;
            let zookeeper = (options.backend == Backend::ZooKeeper)
                .then(|| ZooKeeper::start_usual(&dir.join("zookeeper"), &address))
                .transpose()?;
            let panicked = "a server's start panicked";
            Ok((
                mongo.join().ok().context(panicked)??,
                rabbit.join().ok().context(panicked)??,
                postgres.join().ok().context(panicked)??,
                redis,
                zookeeper,
            ))
        })?;
        let standbys = Standbys::start(&postgres, options.postgres_standbys, &dir)?;
        let mut lab = Self {
            nodes: Vec::new(),
            mongo,
            shards,
            rabbit,
            postgres,
            standbys,
            redis,
            zookeeper,
            network,
            dir,
            options,
        };
        squall(&lab.options.program(), &["cluster", "init-ca", "--name", "lab", "--dir"], &lab.dir.join("ca"))?;
        if lab.options.has_own_clocks {
            build_clock(&lab.dir)?;
        }
        for index in 0..lab.options.nodes {
            lab.add_member(index)?;
        }
        Ok(lab)
    }

    fn mongo_uri(&self) -> String {
        self.shards.as_ref().map_or_else(|| self.mongo.uri(), MongoShards::uri)
    }

    /// Returns the replica sets that hold the documents.
    pub fn mongo_sets(&mut self) -> &mut [ReplicaSet] {
        match &mut self.shards {
            Some(sharded) => &mut sharded.shards,
            None => std::slice::from_mut(&mut self.mongo),
        }
    }

    fn add_member(&mut self, index: usize) -> Result<()> {
        let name = format!("n{}", index + 1);
        let dir = self.dir.join(&name);
        fs::create_dir_all(&dir)?;
        let disk = self.options.disk_size.as_ref().map(|size| SmallDisk::mount(&dir.join("data"), size)).transpose()?;
        if self.options.has_own_clocks {
            set_clock(&dir.join("clock"), 0, 0)?;
        }
        let address = self.network.address(index);
        let ca = self.dir.join("ca");
        squall(
            &self.options.program(),
            &["cluster", "cert", "--name", &name, "--host", &address, "--ca-dir", &ca.to_string_lossy(), "--out"],
            &dir,
        )?;
        self.nodes.push(Member {
            name,
            index,
            base: format!("http://{address}:{HTTP}"),
            dir,
            sensor_ref: None,
            env: Vec::new(),
            child: None,
            disk,
        });
        Ok(())
    }

    /// Adds a node with the given roles (all if none are given) and starts it. Returns its index.
    pub async fn add_node(&mut self, roles: &[&str]) -> Result<usize> {
        let index = self.prepare_node(roles)?;
        self.launch(index)?;
        Api::anonymous(&self.nodes[index].base).until_healthy("live", START).await;
        Ok(index)
    }

    /// Like [`add_node`](Self::add_node), but doesn't start it.
    pub fn prepare_node(&mut self, roles: &[&str]) -> Result<usize> {
        let index = self.network.add()?;
        self.add_member(index)?;
        let roles: Vec<String> = roles.iter().map(|role| format!("\"{role}\"")).collect();
        let line = if roles.is_empty() { String::new() } else { format!("roles = [{}]\n", roles.join(", ")) };
        fs::write(self.nodes[index].dir.join("roles"), line)?;
        Ok(index)
    }

    pub fn config(&self, index: usize) -> String {
        let node = &self.nodes[index];
        let address = self.network.address(index);
        let dir = node.dir.display();
        let peers: Vec<String> =
            (0..self.options.nodes).map(|peer| format!("\"{}:{RAFT}\"", self.network.address(peer))).collect();
        let roles = fs::read_to_string(node.dir.join("roles")).unwrap_or_default();
        let coordinator = match (&self.redis, &self.zookeeper) {
            (Some(redis), _) => format!("backend = \"redis\"\nurl = \"redis://{}\"\n", redis.address()),
            (_, Some(keeper)) => format!("backend = \"zookeeper\"\nurl = \"zookeeper://{}/lab\"\n", keeper.address()),
            _ => String::new(),
        };
        let mut sections = vec![
            ("node", format!("name = \"{}\"\ndata_dir = \"{dir}/data\"\n{roles}", node.name)),
            ("listen", format!("combined = \"{address}:{HTTP}\"\n")),
            (
                "cluster",
                format!(
                    "listen = \"{address}:{RAFT}\"\npeers = [{}]\nbootstrap_expect = {}\nca_file = \"{}/ca/ca.pem\"\n\
                     cert_file = \"{dir}/cert.pem\"\nkey_file = \"{dir}/key.pem\"\n",
                    peers.join(", "),
                    self.options.nodes,
                    self.dir.display(),
                ),
            ),
            ("store", format!("url = \"{}\"\n", self.mongo_uri())),
            ("bus", format!("urls = {:?}\n", self.rabbit.urls())),
            ("workflow", format!("url = \"{}\"\n", self.standbys.url(&self.postgres))),
            ("coordinator", coordinator),
        ];
        for (section, line) in &self.options.config {
            // A node's own roles replace those for all nodes.
            if *section == "node" && line.starts_with("roles") && !roles.is_empty() {
                continue;
            }
            match sections.iter_mut().find(|(name, _)| name == section) {
                Some((_, text)) => *text += &format!("{line}\n"),
                None => sections.push((section, format!("{line}\n"))),
            }
        }
        sections.iter().map(|(name, text)| format!("[{name}]\n{text}\n")).collect()
    }

    /// Starts the node's process without waiting for it.
    pub fn launch(&mut self, index: usize) -> Result<()> {
        let config = self.nodes[index].dir.join("config.toml");
        fs::write(&config, self.config(index))?;
        let node = &mut self.nodes[index];
        anyhow::ensure!(node.child.is_none(), "{} runs already", node.name);
        let log = File::options().create(true).append(true).open(node.dir.join("node.log"))?;
        let level = std::env::var("SQUALL_TEST_LOG").unwrap_or_else(|_| "info,openraft=warn".to_owned());
        let mut command = self.network.link(index).command(&self.options.program());
        // Variables for benchmarks are not configuration, and would be rejected.
        for (name, _) in std::env::vars_os().filter(|(name, _)| name.to_string_lossy().starts_with("SQUALL_BENCH")) {
            command.env_remove(name);
        }
        if let Some(sensor) = &node.sensor_ref {
            command.env("SQUALL_SENSORS__ONLY", sensor);
        }
        command.envs(node.env.iter().copied());
        if self.options.has_own_clocks {
            command.env("LD_PRELOAD", self.dir.join("clock.so")).env("LAB_CLOCK", node.clock_setting());
        }
        let child = command
            .args(["server", "--config"])
            .arg(&config)
            .env("SQUALL_ADMIN_PASSWORD", PASSWORD)
            .env("SQUALL_LOG__LEVEL", level)
            .env("SQUALL_CONTENT__BASE_REQUIREMENTS", "[]")
            // This machine may lack the system user, which RBAC requires.
            .env("SQUALL_SYSTEM__USER_REQUIRED", "false")
            .envs(self.options.env.iter().cloned())
            .stdin(Stdio::null())
            .stdout(log.try_clone()?)
            .stderr(log)
            .spawn()
            .context("can't start squall")?;
        node.child = Some(child);
        Ok(())
    }

    pub async fn wait_ready(&self, index: usize, within: Duration) {
        Api::anonymous(&self.nodes[index].base).until_healthy("ready", within).await;
    }

    /// Starts the node and waits until it is ready.
    pub async fn restart(&mut self, index: usize) -> Result<()> {
        self.launch(index)?;
        self.wait_ready(index, START).await;
        Ok(())
    }

    /// Simulates a power failure: kills all processes of the node at once.
    pub fn kill(&mut self, index: usize) {
        self.network.link(index).power_off();
        self.kill_process(index);
    }

    /// Kills only the node's own process. Its actions and sensors may continue.
    pub fn kill_process(&mut self, index: usize) {
        if let Some(mut child) = self.nodes[index].child.take() {
            let _ = child.kill();
            let _ = child.wait();
        }
    }

    pub fn signal(&self, index: usize, signal: Signal) {
        if let Some(pid) = self.nodes[index].pid().and_then(|pid| i32::try_from(pid).ok()) {
            let _ = kill(Pid::from_raw(pid), signal);
        }
    }

    /// Sends SIGTERM and waits for the end of the process.
    pub async fn stop(&mut self, index: usize, within: Duration) -> Result<()> {
        self.signal(index, Signal::SIGTERM);
        let mut child = self.nodes[index].child.take().context("the node isn't running")?;
        let end = Instant::now() + within;
        while child.try_wait()?.is_none() {
            if Instant::now() > end {
                let _ = child.kill();
                let _ = child.wait();
                bail!("{} didn't stop within {within:?}", self.nodes[index].name);
            }
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
        Ok(())
    }

    /// Returns the command `squall ARGUMENTS` as an operator runs it on a node's host.
    pub fn operator_command(&self, index: usize, arguments: &[&str]) -> Command {
        let mut command = self.network.link(index).command(&self.options.program());
        command.args(arguments).arg("--config").arg(self.nodes[index].dir.join("config.toml"));
        command
    }

    /// Runs such a command, and returns its output. Fails if it exits with an error.
    pub fn operate(&self, index: usize, arguments: &[&str]) -> Result<String> {
        let output = self.operator_command(index, arguments).output()?;
        let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
        if output.status.success() { Ok(text) } else { bail!("squall {}: {text}", arguments.join(" ")) }
    }

    pub fn bases(&self) -> Vec<String> {
        self.nodes.iter().map(|node| node.base.clone()).collect()
    }

    /// Logs in as administrator at this node.
    pub async fn admin(&self, index: usize) -> Api {
        let base = &self.nodes[index].base;
        eventually("the administrator logs in", START, || async { Api::login(base, "st2admin", PASSWORD).await.ok() })
            .await
    }

    pub async fn status(&self, api: &Api) -> Option<Value> {
        api.get("/v1/cluster/status").await.inspect_err(|error| println!("no status: {error:#}")).ok()
    }

    fn index_of(&self, name: &str) -> Option<usize> {
        self.nodes.iter().position(|node| node.name == name)
    }

    /// Returns the index of the leader, as this node knows it.
    pub async fn leader(&self, api: &Api) -> Option<usize> {
        let status = self.status(api).await?;
        self.index_of(status["leader"].as_str()?)
    }

    /// Returns the index of the node that holds a duty.
    pub async fn holder(&self, api: &Api, duty: &str) -> Option<usize> {
        let status = self.status(api).await?;
        let duties = status["duties"].as_array()?;
        let held = duties.iter().find(|held| held["duty"] == duty)?;
        self.index_of(held["holder"].as_str()?)
    }
}

impl Drop for TestCluster {
    fn drop(&mut self) {
        for index in 0..self.nodes.len() {
            self.kill(index);
        }
        if std::thread::panicking() || std::env::var_os("SQUALL_TEST_KEEP").is_some() {
            for node in &self.nodes {
                let log = node.log();
                let tail: Vec<&str> = log.lines().rev().take(40).collect();
                eprintln!("--- last lines of {}'s log ({}) ---", node.name, node.dir.display());
                tail.into_iter().rev().for_each(|line| eprintln!("{line}"));
            }
            return;
        }
        self.nodes.iter_mut().for_each(|node| node.disk = None);
        let _ = fs::remove_dir_all(&self.dir);
    }
}

/// Runs `squall ARGUMENTS DIR`. Fails if it exits with an error.
fn squall(program: &Path, arguments: &[&str], dir: &Path) -> Result<()> {
    let output = Command::new(program).args(arguments).arg(dir).output()?;
    if !output.status.success() {
        bail!("squall {}: {}", arguments.join(" "), String::from_utf8_lossy(&output.stderr));
    }
    Ok(())
}
