//! The installed program, which may be newer than the running one.

use std::ffi::OsString;
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use tokio::time::timeout;

const CHECK_TIMEOUT: Duration = Duration::from_secs(30);
/// Set by a service manager that starts the node again when it exits, and applies changes of its own settings then.
const SUPERVISED: &str = "RESTART_BY_EXIT";

#[derive(Debug, Clone, Default)]
pub struct Program {
    pub config: Option<PathBuf>,
}

impl Program {
    /// Returns the name by which the node was started. A link may lead to another program by now.
    fn name() -> OsString {
        std::env::args_os().next().unwrap_or_default()
    }

    /// Fails if the program can't run, or rejects the configuration.
    pub(super) async fn check(&self) -> Result<()> {
        let mut command = tokio::process::Command::new(Self::name());
        command.arg("config").kill_on_drop(true);
        if let Some(config) = &self.config {
            command.arg("--config").arg(config);
        }
        let output = timeout(CHECK_TIMEOUT, command.output()).await.context("the installed program doesn't respond")?;
        let output = output.with_context(|| format!("can't run {}", Self::name().display()))?;
        let errors = String::from_utf8_lossy(&output.stderr);
        ensure!(output.status.success(), "{}", errors.trim().trim_start_matches("squall: "));
        Ok(())
    }

    /// Replaces this process, unless a service manager starts the next one.
    pub fn start_again() -> Result<()> {
        if std::env::var_os(SUPERVISED).is_some() {
            return Ok(());
        }
        Err(Command::new(Self::name()).args(std::env::args_os().skip(1)).exec()).context("can't start the node again")
    }
}
