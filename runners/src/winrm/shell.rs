//! A shell on a Windows host: opened, used for some commands, and deleted.

use std::time::Duration;

use model::OutputType;
use tokio::time::timeout;

use super::client::Client;
use super::powershell::{LINE_LIMIT, encoded};
use super::soap::{self, AnswerError, WsmanRequest};
use crate::live_output::LiveOutput;
use crate::process::capture::Capture;
use crate::process::spawn::Environment;
use crate::runner::AttemptError;

/// Maximum time in seconds for which the host may delay its response to wait for output.
const WAIT: u64 = 20;

const CLEAN_UP_TIMEOUT: Duration = Duration::from_secs(10);

/// Number of base64 characters of a long script that one command line transfers.
const CHUNK_BYTES: usize = 2048;

/// Maximum output that is kept of such a command: a path, or an error message.
const STEP_LIMIT: usize = 64 * 1024;

/// Shell with at most one running command.
pub struct Shell {
    client: Client,
    /// Set once the shell is open.
    id: Option<String>,
    command: Option<String>,
    /// Directory on the host that holds a long script.
    directory: Option<String>,
}

/// Output of a command. The caller owns it, so that it is kept if the command is dropped.
pub struct Output<'a> {
    pub stdout: Capture,
    pub stderr: Capture,
    live: Option<&'a LiveOutput>,
}

impl<'a> Output<'a> {
    /// Keeps at most `limit` bytes each of stdout and stderr. `live` receives all output as it arrives.
    pub const fn new(limit: usize, live: Option<&'a LiveOutput>) -> Self {
        Self { stdout: Capture::new(limit), stderr: Capture::new(limit), live }
    }

    fn push(&mut self, received: &soap::Received) {
        self.stdout.push(&received.stdout);
        self.stderr.push(&received.stderr);
        if let Some(live) = self.live {
            live.push(OutputType::Stdout, &received.stdout);
            live.push(OutputType::Stderr, &received.stderr);
        }
    }
}

impl Shell {
    pub const fn new(client: Client) -> Self {
        Self { client, id: None, command: None, directory: None }
    }

    pub async fn open(&mut self, cwd: Option<&str>, environment: &Environment) -> Result<(), AttemptError> {
        let answer = self.client.ask(WsmanRequest::create(cwd, environment), WAIT).await?;
        self.id = Some(soap::shell_id(&answer)?);
        Ok(())
    }

    /// Runs a command line and returns its exit code. [`Shell::close`] cleans up afterwards, so that a host which is
    /// unreachable by then doesn't make a finished command fail.
    pub async fn run(&mut self, line: &str, output: &mut Output<'_>) -> Result<i32, AttemptError> {
        let shell = self.id.clone().ok_or(AnswerError::Unclear("a shell without an id"))?;
        let answer = self.client.ask(WsmanRequest::command(&shell, line), WAIT).await?;
        let command = soap::command_id(&answer)?;
        self.command = Some(command.clone());
        loop {
            if let Some(live) = output.live {
                live.room().await;
            }
            let answer = self.client.ask(WsmanRequest::receive(&shell, &command), WAIT).await?;
            let received = match soap::received(&answer) {
                Err(AnswerError::NothingYet) => continue,
                received => received?,
            };
            output.push(&received);
            if let Some(code) = received.exit {
                return Ok(code);
            }
        }
    }

    /// Runs a script. One that is too long for a command line is first written to a file on the host.
    pub async fn run_script(&mut self, script: &str, output: &mut Output<'_>) -> Result<i32, AttemptError> {
        let line = encoded(script);
        if line.len() <= LINE_LIMIT {
            return self.run(&line, output).await;
        }
        let make = "$d = Join-Path ([System.IO.Path]::GetTempPath()) ([System.Guid]::NewGuid().ToString()); \
                    [void](New-Item -ItemType Directory -Path $d); [Console]::Out.Write($d)";
        let directory = self.step(make).await?.trim().replace('\'', "''");
        self.directory = Some(directory.clone());
        let file = format!("{directory}\\script.ps1");
        // Without a byte order mark, Windows PowerShell reads the file in the machine's code page.
        let bytes = [b"\xef\xbb\xbf", super::powershell::with_status(script).as_bytes()].concat();
        let text = base64::Engine::encode(&base64::engine::general_purpose::STANDARD, bytes);
        for chunk in text.as_bytes().chunks(CHUNK_BYTES) {
            let chunk = String::from_utf8_lossy(chunk);
            let append = format!(
                "$b = [Convert]::FromBase64String('{chunk}'); $f = [System.IO.File]::Open('{file}', 'Append'); \
                 $f.Write($b, 0, $b.Length); $f.Close()"
            );
            self.step(&append).await?;
        }
        let line = format!("powershell -executionpolicy bypass -file \"{}\"", file.replace("''", "'"));
        self.run(&line, output).await
    }

    async fn step(&mut self, script: &str) -> Result<String, AttemptError> {
        let mut output = Output::new(STEP_LIMIT, None);
        let code = self.run(&encoded(script), &mut output).await?;
        self.end_command().await?;
        if code == 0 {
            return Ok(output.stdout.into_text());
        }
        let text = super::powershell::clean_errors(&output.stderr.into_text());
        Err(AttemptError(format!("the script could not be written to the host: {}", text.trim())))
    }

    async fn remove(&mut self) -> Result<(), AttemptError> {
        if let Some(directory) = self.directory.take() {
            self.step(&format!("Remove-Item -Force -Recurse -LiteralPath '{directory}'")).await?;
        }
        Ok(())
    }

    /// Terminates the command, and tells the host to discard its output.
    async fn end_command(&mut self) -> Result<(), AttemptError> {
        if let (Some(shell), Some(command)) = (&self.id, self.command.take()) {
            let answer = self.client.ask(WsmanRequest::terminate(shell, &command), WAIT).await?;
            soap::check(&answer)?;
        }
        Ok(())
    }

    /// Ends the command, and deletes the script and the shell. Failures are logged.
    pub async fn close(mut self, host: &str) {
        let cleaning = async {
            let ended = self.end_command().await;
            let removed = self.remove().await;
            let Some(shell) = &self.id else { return Ok(()) };
            self.client.ask(WsmanRequest::delete(shell), WAIT).await?;
            ended.and(removed)
        };
        match timeout(CLEAN_UP_TIMEOUT, cleaning).await {
            Ok(Ok(())) => {}
            Ok(Err(error)) => tracing::debug!(host, error = error.0, "closing a shell"),
            Err(_) => tracing::warn!(host, "a shell is left open: the host does not answer"),
        }
    }
}
