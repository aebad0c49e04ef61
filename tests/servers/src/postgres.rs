//! PostgreSQL.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use anyhow::{Result, bail};

use crate::binaries::{self, Server};
use crate::ports::free_port;
use crate::process::{Process, private_dir, wait_for};

const START: Duration = Duration::from_secs(60);

/// A server with a superuser `squall` and a database `squall`, without a password on the loopback interface.
#[derive(Debug)]
pub struct Postgres {
    pub process: Process,
    pub port: u16,
    bind: String,
}

impl Postgres {
    pub fn private() -> Result<Self> {
        Self::start_new(&private_dir("postgres")?, "127.0.0.1")
    }

    /// Starts a new server. `bind` is an additional address to listen on.
    pub fn start_new(dir: &Path, bind: &str) -> Result<Self> {
        fs::create_dir_all(dir)?;
        let mut server = Self { process: Process::new("postgres", dir), port: free_port(), bind: bind.to_owned() };
        server.initialise()?;
        server.start()?;
        let made = server
            .program("createdb")?
            .args(["-h", "127.0.0.1", "-U", "squall", "-p"])
            .arg(server.port.to_string())
            .arg("squall")
            .output()?;
        if !made.status.success() {
            bail!("createdb: {}", String::from_utf8_lossy(&made.stderr));
        }
        Ok(server)
    }

    /// Starts a standby of this server.
    pub fn start_standby(&self, dir: &Path) -> Result<Self> {
        fs::create_dir_all(dir)?;
        let mut standby = Self { process: Process::new("postgres", dir), port: free_port(), bind: self.bind.clone() };
        standby.follow(self)?;
        Ok(standby)
    }

    /// Replaces the data by a copy of that of `primary`, and starts as its standby.
    pub fn follow(&mut self, primary: &Self) -> Result<()> {
        self.stop_fast()?;
        if self.data().exists() {
            fs::remove_dir_all(self.data())?;
        }
        let mut copy = self.program("pg_basebackup")?;
        copy.args(["-R", "--no-sync", "-c", "fast", "-h", "127.0.0.1", "-U", "squall", "-p"]);
        let copied = copy.arg(primary.port.to_string()).arg("-D").arg(self.data()).output()?;
        if !copied.status.success() {
            bail!("pg_basebackup: {}", String::from_utf8_lossy(&copied.stderr));
        }
        self.start()?;
        self.wait_until("EXISTS (SELECT FROM pg_stat_wal_receiver WHERE status = 'streaming')")
    }

    /// Makes this standby a primary.
    pub fn promote(&self) -> Result<()> {
        let promoted = self.program("pg_ctl")?.args(["promote", "-W", "-D"]).arg(self.data()).output()?;
        if !promoted.status.success() {
            bail!("pg_ctl: {}", String::from_utf8_lossy(&promoted.stderr));
        }
        self.wait_until("NOT pg_is_in_recovery()")
    }

    /// Changes a setting of the running server.
    pub fn set(&self, name: &str, value: &str) -> Result<()> {
        self.execute(&format!("ALTER SYSTEM SET {name} = '{value}'"))?;
        self.execute("SELECT pg_reload_conf()")?;
        self.wait_until(&format!("current_setting('{name}') = '{value}'"))
    }

    /// Waits until an SQL expression is true.
    pub fn wait_until(&self, condition: &str) -> Result<()> {
        wait_for(condition, START, || Ok(self.query(&format!("SELECT {condition}"))?.trim() == "t"))
    }

    /// Returns a URL that names all of these servers.
    pub fn url_of<'a>(servers: impl IntoIterator<Item = &'a Self>) -> String {
        let hosts = Vec::from_iter(servers.into_iter().map(|server| format!("{}:{}", server.bind, server.port)));
        format!("postgres://squall@{}/squall", hosts.join(","))
    }

    /// Returns a command for one of PostgreSQL's programs.
    fn program(&self, name: &str) -> Result<Command> {
        let debian: Vec<PathBuf> =
            binaries::versioned(Path::new("/usr/lib/postgresql")).into_iter().map(|bin| bin.join(name)).collect();
        let variable = format!("SQUALL_TEST_BIN_{}", name.to_uppercase());
        Ok(binaries::unprivileged(&Server::Postgres.find(&variable, name, &debian)?))
    }

    fn data(&self) -> PathBuf {
        self.process.dir().join("data")
    }

    fn initialise(&self) -> Result<()> {
        if self.data().exists() {
            return Ok(());
        }
        let mut command = self.program("initdb")?;
        command.args(["-A", "trust", "-U", "squall", "-E", "UTF8", "--no-locale", "-D"]).arg(self.data());
        let made = command.output()?;
        if !made.status.success() {
            bail!("initdb: {}", String::from_utf8_lossy(&made.stderr));
        }
        if self.bind != "127.0.0.1" {
            let rule = "host all all samenet trust\n";
            fs::write(
                self.data().join("pg_hba.conf"),
                format!(
                    "local all all trust\nhost all all 127.0.0.1/32 trust\nhost replication all 127.0.0.1/32 trust\n{rule}"
                ),
            )?;
        }
        Ok(())
    }

    /// Starts the server, again with its data and port if it ran before.
    pub fn start(&mut self) -> Result<()> {
        let mut command = self.program("postgres")?;
        let listen = if self.bind == "127.0.0.1" { "127.0.0.1".to_owned() } else { format!("127.0.0.1,{}", self.bind) };
        command.arg("-D").arg(self.data()).arg("-p").arg(self.port.to_string());
        command.arg("-h").arg(listen).arg("-k").arg("").args(["-c", "shared_buffers=32MB"]);
        // A killed server would leave its segments in /dev/shm.
        command.args(["-c", "dynamic_shared_memory_type=mmap"]);
        let mut ready = self.program("pg_isready")?;
        ready.args(["-q", "-h", "127.0.0.1", "-p"]).arg(self.port.to_string());
        self.process.start(&mut command, START, || Ok(ready.status()?.success()))
    }

    /// Runs SQL in the database `squall`.
    pub fn execute(&self, sql: &str) -> Result<()> {
        self.query(sql).map(drop)
    }

    /// Like [`execute`](Self::execute), but returns the rows: one on each line, with `|` between the columns.
    pub fn query(&self, sql: &str) -> Result<String> {
        let mut psql = self.program("psql")?;
        psql.args(["-XAt", "-h", "127.0.0.1", "-U", "squall", "-c", sql, "-p"]).arg(self.port.to_string());
        let done = psql.output()?;
        if !done.status.success() {
            bail!("psql: {}", String::from_utf8_lossy(&done.stderr));
        }
        Ok(String::from_utf8_lossy(&done.stdout).into_owned())
    }

    /// Shuts down in "fast" mode: ends sessions and writes everything.
    pub fn stop_fast(&mut self) -> Result<()> {
        self.process.interrupt()
    }

    pub fn url(&self) -> String {
        Self::url_of([self])
    }
}
