//! ZooKeeper as a standalone server, or as an ensemble.

use std::fs;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use anyhow::Result;

use crate::binaries;
use crate::ports::free_port;
use crate::process::{Process, listens, private_dir};

/// Basic unit of time. Sessions last from twice to 20 times as long. Tests have short ones.
const TEST_TICK_MILLIS: u32 = 500;
/// The tick of ZooKeeper's sample configuration.
const USUAL_TICK_MILLIS: u32 = 2_000;

#[derive(Debug)]
pub struct ZooKeeper {
    pub process: Process,
    pub port: u16,
    bind: String,
    tick_millis: u32,
    /// Lines of the configuration that describe the ensemble.
    ensemble: String,
}

impl ZooKeeper {
    pub fn private() -> Result<Self> {
        Self::start_new(&private_dir("zookeeper")?, "127.0.0.1")
    }

    pub fn start_new(dir: &Path, bind: &str) -> Result<Self> {
        Self::start_with(dir, bind, TEST_TICK_MILLIS)
    }

    /// Like [`start_new`](Self::start_new), but with sessions that last as long as in most installations.
    pub fn start_usual(dir: &Path, bind: &str) -> Result<Self> {
        Self::start_with(dir, bind, USUAL_TICK_MILLIS)
    }

    /// Starts the members of an ensemble without waiting for a leader.
    pub fn start_ensemble(dir: &Path, size: usize, bind: &str) -> Result<Vec<Self>> {
        let mut ensemble = "initLimit=30\nsyncLimit=15\n".to_owned();
        ensemble.extend((1..=size).map(|id| format!("server.{id}=127.0.0.1:{}:{}\n", free_port(), free_port())));
        let start = |id: usize| {
            let dir = dir.join(id.to_string());
            fs::create_dir_all(dir.join("data"))?;
            fs::write(dir.join("data/myid"), id.to_string())?;
            let (process, bind, ensemble) = (Process::new("zookeeper", &dir), bind.to_owned(), ensemble.clone());
            let mut server = Self { process, port: free_port(), bind, tick_millis: USUAL_TICK_MILLIS, ensemble };
            server.start()?;
            Ok(server)
        };
        (1..=size).map(start).collect()
    }

    fn start_with(dir: &Path, bind: &str, tick_millis: u32) -> Result<Self> {
        fs::create_dir_all(dir)?;
        let process = Process::new("zookeeper", dir);
        let mut server =
            Self { process, port: free_port(), bind: bind.to_owned(), tick_millis, ensemble: String::new() };
        server.start()?;
        Ok(server)
    }

    pub fn start(&mut self) -> Result<()> {
        let dir = self.process.dir();
        let config = dir.join("zoo.cfg");
        let data = dir.join("data");
        fs::create_dir_all(&data)?;
        let text = format!(
            "dataDir={}\nclientPort={}\ntickTime={}\nadmin.enableServer=false\n4lw.commands.whitelist=*\nmaxClientCnxns=0\n",
            data.display(),
            self.port,
            self.tick_millis
        );
        fs::write(&config, text + self.ensemble.as_str())?;
        fs::write(
            dir.join("log4j.properties"),
            "log4j.rootLogger=WARN, out\nlog4j.appender.out=org.apache.log4j.ConsoleAppender\nlog4j.appender.out.layout=org.apache.log4j.PatternLayout\nlog4j.appender.out.layout.ConversionPattern=%d %p %m%n\n",
        )?;
        let mut command = Command::new(binaries::find("SQUALL_TEST_BIN_JAVA", "java", &[])?);
        command.args(["-Xmx128m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp"]);
        // The directory of another release, unpacked as Apache publishes it.
        let jars = match std::env::var("SQUALL_TEST_ZOOKEEPER_DIR") {
            Ok(release) if !release.is_empty() => format!("{release}/lib/*"),
            _ => "/usr/share/java/zookeeper.jar:/usr/share/java/*".to_owned(),
        };
        command.arg(format!("{}:{jars}", dir.display()));
        command.arg("org.apache.zookeeper.server.quorum.QuorumPeerMain").arg(&config);
        let port = self.port;
        self.process.start(&mut command, Duration::from_secs(60), || Ok(listens(port)))
    }

    pub fn address(&self) -> String {
        format!("{}:{}", self.bind, self.port)
    }
}
