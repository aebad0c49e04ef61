//! MongoDB: replica sets of one or more members.

use std::fs;
use std::net::Ipv4Addr;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, Result, bail};
use mongodb::bson::{Bson, Document, doc};
use mongodb::options::{ClientOptions, ServerAddress};

use crate::binaries::{self, Server};
use crate::ports::free_port;
use crate::process::{Process, listens, private_dir, wait_for};

pub(crate) const START: Duration = Duration::from_secs(60);
const SET: &str = "squall";

/// The part that a process plays.
#[derive(Debug, Clone)]
pub(crate) enum Role {
    /// Member of a replica set that stands alone.
    Member,
    ConfigServer,
    Shard(usize),
    /// `mongos`, with the [seed list](ReplicaSet::seed_list) of the config servers.
    Router(String),
}

impl Role {
    fn set_name(&self) -> String {
        if let Self::Shard(number) = self { format!("shard{number}") } else { SET.to_owned() }
    }

    const fn program(&self) -> &'static str {
        if matches!(self, Self::Router(_)) { "mongos" } else { "mongod" }
    }
}

/// One `mongod` or `mongos`.
#[derive(Debug)]
pub struct Mongo {
    pub process: Process,
    pub port: u16,
    host: String,
    role: Role,
}

impl Mongo {
    /// Starts a server that isn't a member of a replica set yet.
    pub fn private() -> Result<Self> {
        let mut mongo = Self::new(&private_dir("mongodb")?, "127.0.0.1", Role::Member);
        mongo.start()?;
        Ok(mongo)
    }

    pub(crate) fn new(dir: &Path, host: &str, role: Role) -> Self {
        Self { process: Process::new(role.program(), dir), port: free_port(), host: host.to_owned(), role }
    }

    /// Starts the server, again with its data and port if it ran before.
    pub fn start(&mut self) -> Result<()> {
        let name = self.role.program();
        let installed = binaries::cache().join("mongod/bin").join(name);
        let program = Server::MongoDb.find(&format!("SQUALL_TEST_BIN_{}", name.to_uppercase()), name, &[installed])?;
        let data = self.process.dir().join("data");
        fs::create_dir_all(&data)?;
        let mut command = Command::new(program);
        command.args(["--nounixsocket", "--port", &self.port.to_string(), "--bind_ip"]);
        command.arg(if self.host == "127.0.0.1" { "127.0.0.1".to_owned() } else { format!("127.0.0.1,{}", self.host) });
        // Diagnostic data would use noticeable processor time.
        command.args(["--setParameter", "diagnosticDataCollectionEnabled=false"]);
        if let Role::Router(config_servers) = &self.role {
            command.args(["--configdb", config_servers]);
        } else {
            // Small, because several run side by side.
            command.args(["--wiredTigerCacheSizeGB", "0.5", "--oplogSize", "128"]);
            command.args(["--replSet", &self.role.set_name(), "--dbpath"]).arg(&data);
            command.args(matches!(self.role, Role::ConfigServer).then_some("--configsvr"));
            command.args(matches!(self.role, Role::Shard(_)).then_some("--shardsvr"));
        }
        let port = self.port;
        self.process.start(&mut command, START, || Ok(listens(port)))
    }

    pub fn address(&self) -> String {
        format!("{}:{}", self.host, self.port)
    }

    /// Runs a command on the `admin` database of exactly this member.
    pub fn command(&self, command: Document) -> Result<Document> {
        let port = self.port;
        // The caller may be inside an async runtime, so this needs a thread of its own.
        let answered = std::thread::spawn(move || -> Result<Document> {
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
            runtime.block_on(async {
                let address = ServerAddress::Tcp { host: Ipv4Addr::LOCALHOST.to_string(), port: Some(port) };
                let mut options = ClientOptions::builder().hosts(vec![address]).direct_connection(true).build();
                options.server_selection_timeout = Some(Duration::from_secs(5));
                let client = mongodb::Client::with_options(options)?;
                Ok(client.database("admin").run_command(command).await?)
            })
        });
        match answered.join() {
            Ok(answer) => answer,
            Err(_) => bail!("the command's thread panicked"),
        }
    }

    pub fn is_primary(&self) -> bool {
        let hello = self.command(doc! {"hello": 1});
        hello.is_ok_and(|hello| hello.get_bool("isWritablePrimary").unwrap_or(false))
    }
}

/// A replica set.
#[derive(Debug)]
pub struct ReplicaSet {
    pub members: Vec<Mongo>,
    name: String,
}

impl ReplicaSet {
    /// Starts a replica set for this test, on the loopback interface.
    pub fn private(size: usize) -> Result<Self> {
        Self::start(&private_dir("mongodb")?, size, "127.0.0.1")
    }

    /// Starts a replica set; clients reach its members at the address `host`.
    pub fn start(dir: &Path, size: usize, host: &str) -> Result<Self> {
        Self::start_as(&Role::Member, dir, size, host)
    }

    pub(crate) fn start_as(role: &Role, dir: &Path, size: usize, host: &str) -> Result<Self> {
        let (name, mut members) = (role.set_name(), Vec::new());
        for at in 0..size {
            let folder = dir.join(format!("m{at}"));
            fs::create_dir_all(&folder)?;
            members.push(Mongo::new(&folder, host, role.clone()));
        }
        std::thread::scope(|scope| {
            let starts: Vec<_> = members.iter_mut().map(|member| scope.spawn(move || member.start())).collect();
            starts.into_iter().try_for_each(|start| start.join().unwrap_or_else(|_| bail!("a member's start panicked")))
        })?;
        // Members join one after the other. A member that joins a set with a primary copies its data at once. The
        // members of a new set first find no source, and try again only ten seconds later.
        let first = members.first().context("a replica set has members")?;
        for size in 1..=members.len() {
            let list: Vec<Bson> = members[..size]
                .iter()
                .enumerate()
                .map(|(at, member)| Bson::from(doc! {"_id": at as i32, "host": member.address()}))
                .collect();
            // Elects a new primary after one second instead of ten, because tests kill primaries.
            let settings = doc! {"electionTimeoutMillis": 1_000, "heartbeatIntervalMillis": 250};
            let mut config = doc! {"_id": &name, "version": size as i32, "members": list, "settings": settings};
            if matches!(role, Role::ConfigServer) {
                config.insert("configsvr", true);
            }
            let command = if size == 1 { "replSetInitiate" } else { "replSetReconfig" };
            wait_for("the replica set takes a member", START, || {
                first.command(doc! {command: config.clone()}).map(|_| true)
            })?;
            wait_for("a primary", START, || Ok(first.is_primary()))?;
        }
        let set = Self { members, name };
        wait_for("all members copied the data", START, || set.is_whole())?;
        Ok(set)
    }

    /// Replaces the short election times of tests by MongoDB's defaults.
    pub fn use_default_elections(&self) -> Result<()> {
        self.reconfigure(|config| {
            let times = doc! {"electionTimeoutMillis": 10_000, "heartbeatIntervalMillis": 2_000};
            config.get_document_mut("settings")?.extend(times);
            Ok(())
        })
    }

    /// Lets only one secondary stand for election, and waits until it has all writes. The next election then takes one
    /// round: a split vote or a candidate that lags would add another timeout.
    pub fn leave_one_candidate(&self) -> Result<()> {
        let primary = self.wait_for_primary()?;
        let electable = [primary, (primary + 1) % self.members.len()];
        self.reconfigure(|config| {
            let members = config.get_array_mut("members")?.iter_mut().filter_map(Bson::as_document_mut);
            for (at, member) in members.enumerate() {
                member.insert("priority", i32::from(electable.contains(&at)));
            }
            Ok(())
        })?;
        wait_for("all members have the configuration and the last write", START, || {
            let progress = |member: &Mongo| -> Result<_> {
                let hello = member.command(doc! {"hello": 1})?;
                Ok((hello.get_i32("setVersion")?, hello.get_document("lastWrite")?.get_document("opTime")?.clone()))
            };
            let all = self.members.iter().map(progress).collect::<Result<Vec<_>>>()?;
            Ok(all.iter().all(|one| *one == all[primary]))
        })
    }

    fn reconfigure(&self, change: impl FnOnce(&mut Document) -> Result<()>) -> Result<()> {
        let primary = &self.members[self.wait_for_primary()?];
        let mut config = primary.command(doc! {"replSetGetConfig": 1})?.get_document("config")?.clone();
        config.insert("version", config.get_i32("version")? + 1);
        change(&mut config)?;
        primary.command(doc! {"replSetReconfig": config}).map(drop)
    }

    /// Returns `true` if every member is primary or secondary, and votes.
    fn is_whole(&self) -> Result<bool> {
        let primary = &self.members[self.wait_for_primary()?];
        let status = primary.command(doc! {"replSetGetStatus": 1})?;
        let members = status.get_array("members")?.iter().filter_map(Bson::as_document);
        let works = members.filter(|member| matches!(member.get_i32("state"), Ok(1 | 2))).count();
        let votes = status.get_i32("votingMembersCount")?;
        Ok(works == self.members.len() && votes as usize == works)
    }

    pub fn wait_for_primary(&self) -> Result<usize> {
        let mut found = None;
        wait_for("a primary", START, || {
            found = self.primary();
            Ok(found.is_some())
        })?;
        found.context("no primary")
    }

    /// Returns the index of the primary, if there is one.
    pub fn primary(&self) -> Option<usize> {
        self.members.iter().position(|member| member.process.pid().is_some() && member.is_primary())
    }

    /// Returns the connection string without a database.
    pub fn uri(&self) -> String {
        format!("mongodb://{}/?replicaSet={}", addresses(&self.members), self.name)
    }

    /// Returns name and members in the form that the parts of a sharded cluster know each other by.
    pub(crate) fn seed_list(&self) -> String {
        format!("{}/{}", self.name, addresses(&self.members))
    }

    /// Makes the primary step down, so that another one is elected.
    pub fn step_down(&self) -> Result<()> {
        let primary = self.wait_for_primary()?;
        let command = doc! {"replSetStepDown": 5, "secondaryCatchUpPeriodSecs": 2, "force": true};
        // It closes its connections meanwhile, so an error means nothing.
        let _ = self.members[primary].command(command);
        Ok(())
    }

    pub fn keep(&mut self) {
        self.members.iter_mut().for_each(|member| member.process.keep());
    }
}

pub(crate) fn addresses(servers: &[Mongo]) -> String {
    servers.iter().map(Mongo::address).collect::<Vec<_>>().join(",")
}
