//! `winrm-cmd`, `winrm-ps-cmd` and `winrm-ps-script`: run commands and scripts on a Windows host, over WS-Management.
//!
//! [`shell`] opens a shell with the requests of [`soap`]. [`client`] sends them over one [`connection`], which is
//! logged in by Basic or in a [`login`] by NTLM or [`kerberos`], and seals them ([`sealing`]) without TLS.
//! [`powershell`] turns scripts into command lines.

pub mod client;
pub mod connection;
pub mod kerberos;
pub mod login;
pub mod powershell;
pub mod sealing;
pub mod security_context;
pub mod shell;
pub mod soap;

use std::time::Duration;

use async_trait::async_trait;
use model::Status;
use serde_json::Value;

use crate::blocking_read;
use crate::process::spawn::Environment;
use crate::runner::{Attempt, AttemptError, AttemptOutcome, Runner};
use crate::shell::execute::{text, user_environment};
use crate::shell::outcome::{as_value, shell_result, timeout_text};
use client::Client;
use shell::{Output, Shell};

/// Default of the parameter `timeout` in seconds, the same as in StackStorm.
const TIMEOUT: u64 = 60;

const MAX_SCRIPT_BYTES: u64 = 16 * 1024 * 1024;
const SCRIPT_READ_TIMEOUT: Duration = Duration::from_secs(10);

/// Exit code for a command that was stopped or timed out.
const NO_CODE: i32 = -1;

/// The runners for Windows hosts.
pub enum Winrm {
    /// `winrm-cmd`: a command line of `cmd.exe`.
    Cmd,
    /// `winrm-ps-cmd`: a PowerShell command.
    PsCmd,
    /// `winrm-ps-script`: a PowerShell script of a pack.
    PsScript,
}

#[async_trait]
impl Runner for Winrm {
    async fn run(&self, run: &mut Attempt<'_>) -> Result<AttemptOutcome, AttemptError> {
        let parameters = &run.parameters.runner;
        let command = match self {
            Self::Cmd | Self::PsCmd => text(parameters, "cmd").unwrap_or_default().to_owned(),
            Self::PsScript => script(run).await?,
        };
        let is_line = matches!(self, Self::Cmd);
        let mut environment = Environment::new();
        user_environment(parameters, &mut environment)?;
        let limit = Duration::from_secs(parameters.get("timeout").and_then(Value::as_u64).unwrap_or(TIMEOUT));
        let mut shell = Shell::new(Client::new(parameters)?);
        let mut output = Output::new(run.host.options.output_limit, Some(&run.live));
        let running = async {
            shell.open(text(parameters, "cwd"), &environment).await?;
            if is_line { shell.run(&command, &mut output).await } else { shell.run_script(&command, &mut output).await }
        };
        let ended = tokio::select! {
            ended = running => ended.map(|code| (if code == 0 { Status::Succeeded } else { Status::Failed }, code, None)),
            () = tokio::time::sleep(limit) => Ok((Status::Timeout, NO_CODE, Some(timeout_text(limit.as_secs())))),
            reason = run.stop.next() => Ok((reason.status(), NO_CODE, Some("the execution was stopped".to_owned()))),
        };
        let (stdout, stderr) = (output.stdout.into_text(), output.stderr.into_text());
        let stderr = if is_line { stderr } else { powershell::clean_errors(&stderr) };
        // A request that was dropped half-way has lost its connection; the client opens a new one.
        shell.close(text(parameters, "host").unwrap_or_default()).await;
        let (status, code, error) = ended?;
        let mut result = shell_result(code == 0, code, as_value(stdout), as_value(stderr));
        if let Some(error) = error {
            result.insert("error".to_owned(), error.into());
        }
        Ok(AttemptOutcome::new(status, result))
    }
}

/// Reads the action's script, and appends its arguments.
async fn script(run: &Attempt<'_>) -> Result<String, AttemptError> {
    let file = run.entry_file(&run.pack_directory().await?)?;
    let path = file.clone();
    let read = blocking_read::run_with_timeout(SCRIPT_READ_TIMEOUT, move || {
        String::from_utf8(blocking_read::read(&path, MAX_SCRIPT_BYTES)?).map_err(std::io::Error::other)
    });
    let script = read.await.map_err(|error| AttemptError(format!("{}: {error}", file.display())))?;
    let operator = run.parameters.runner.get("kwarg_op").and_then(Value::as_str).unwrap_or("-");
    let script = script.trim_start_matches('\u{feff}');
    Ok(powershell::with_arguments(script, &run.action.parameters, &run.parameters.action, operator))
}
