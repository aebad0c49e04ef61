//! The targets of the installation's actions: an SSH server, an HTTP server, and a pipe that shows when a command starts.

use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use tempfile::TempDir;
use test_support::sshd::Sshd;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::unix::pipe;
use tokio::net::{TcpListener, TcpStream};
use tokio::process::Command;
use tokio::sync::Mutex;
use tokio::task::JoinSet;
use tokio::time::timeout;

pub const HOST: &str = "web";
const TIMEOUT: Duration = Duration::from_secs(60);
const RESPONSE: &[u8] =
    b"HTTP/1.1 200 OK\r\nContent-Type: application/json\r\nContent-Length: 2\r\nConnection: close\r\n\r\n{}";

pub struct Targets {
    pub sshd: Sshd,
    pub url: String,
    /// A shell command that writes one byte to the pipe.
    pub command: String,
    starts: Mutex<pipe::Receiver>,
    _directory: TempDir,
    _http_server: JoinSet<()>,
}

impl Targets {
    pub async fn start() -> Result<Self> {
        let sshd = Sshd::start().context("sshd isn't installed")?;
        let key = std::fs::read_to_string(sshd.at("host.pub"))?;
        std::fs::write(sshd.at("known_hosts"), format!("[127.0.0.1]:{} {key}", sshd.port))?;
        std::fs::write(sshd.at("ssh_config"), sshd.host_block(HOST))?;

        // Actions may run as another user.
        let directory = tempfile::tempdir()?;
        std::fs::set_permissions(directory.path(), Permissions::from_mode(0o711))?;
        let path = directory.path().join("starts");
        ensure!(Command::new("mkfifo").args(["-m", "622"]).arg(&path).status().await?.success(), "mkfifo failed");
        let starts = Mutex::new(pipe::OpenOptions::new().read_write(true).open_receiver(&path)?);

        let listener = TcpListener::bind("127.0.0.1:0").await?;
        let url = format!("http://{}/", listener.local_addr()?);
        let mut http_server = JoinSet::new();
        http_server.spawn(async move {
            while let Ok((connection, _)) = listener.accept().await {
                // A failure shows in the action's result.
                let _ = timeout(TIMEOUT, respond(connection)).await;
            }
        });
        let command = format!("echo > '{}'", path.display());
        Ok(Self { sshd, url, command, starts, _directory: directory, _http_server: http_server })
    }

    pub async fn wait_for_command(&self) -> Result<()> {
        let mut starts = self.starts.lock().await;
        timeout(TIMEOUT, starts.read_u8()).await.context("no command has started")??;
        Ok(())
    }

    /// Returns the time that the command takes to start without Squall.
    pub async fn start_bare_command(&self) -> Result<Duration> {
        let begin = Instant::now();
        let mut shell = Command::new("sh").arg("-c").arg(&self.command).kill_on_drop(true).spawn()?;
        self.wait_for_command().await?;
        let took = begin.elapsed();
        shell.wait().await?;
        Ok(took)
    }
}

async fn respond(mut connection: TcpStream) -> std::io::Result<()> {
    let (reader, mut writer) = connection.split();
    let mut head = BufReader::new(reader).lines();
    while head.next_line().await?.is_some_and(|line| !line.is_empty()) {}
    writer.write_all(RESPONSE).await
}
