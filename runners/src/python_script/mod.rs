//! `python-script`: runs an action class in a fork of a warm interpreter, or in a fresh one.
//!
//! The other side is `sdk/python/squall_host`. Pack code is imported in the fork, never in the warm interpreter: side
//! effects of an import (global state, threads, patched libraries) must not reach other actions.

mod bytecode;
pub mod control;
pub mod host;
pub mod interpreter;
pub mod outcome;
pub mod request;
pub mod zygote;

use std::time::Duration;

use async_trait::async_trait;
pub use host::PythonHost;
use serde_json::Value;
use tokio::sync::watch;

use crate::attempt_files::FileOwner;
use crate::process::{Limits, supervise};
use crate::runner::{Attempt, AttemptError, AttemptOutcome, Runner};
use crate::shell::outcome::out_of_memory;

/// Default of the parameter `timeout` in seconds, the same as in StackStorm.
const DEFAULT_TIMEOUT: u64 = 600;

pub struct PythonScript;

#[async_trait]
impl Runner for PythonScript {
    fn needs_python(&self) -> bool {
        true
    }

    async fn run(&self, run: &mut Attempt<'_>) -> Result<AttemptOutcome, AttemptError> {
        let pack_directory = run.pack_directory().await?;
        let interpreter = run.interpreter(&pack_directory).await?;
        let content_directory = run.content_directory(&pack_directory).await?;
        if !interpreter::is_system(&run.action.pack) {
            run.host.python.compile(&interpreter, &content_directory).await;
        }
        let group = run.host.group(run.execution.id.to_string()).await?;
        run.prepare_files(FileOwner::new(run.host.python.user_of(&interpreter)?, false)).await?;
        let request = request::build(run, &content_directory, &interpreter).await?;
        let timeout = run.parameters.runner.get("timeout").and_then(Value::as_u64).unwrap_or(DEFAULT_TIMEOUT);
        let limits = Limits {
            timeout: Some(Duration::from_secs(timeout)),
            grace: run.host.options.kill_grace,
            output: run.host.options.output_limit,
        };
        let mut started = run.host.python.start(&interpreter).await?;
        // The process waits for its request.
        if let Some(group) = &group {
            group.add(started.process.pid()).await?;
        }
        let max_result = run.services.settings.max_result_size;
        let (waits, waiting) = watch::channel(false);
        let watch = supervise(started.process.as_mut(), started.pipes, limits, &mut run.stop, &run.live, waiting);
        let (finished, answer) = control::exchange_during(watch, started.control, &request, max_result, &waits).await?;
        let finished = finished?;
        let by_force = finished.timed_out || finished.stopped.is_some();
        let mut ending = outcome::ending(finished, answer, timeout)?;
        if let Some(group) = group {
            out_of_memory(&mut ending, group.end(by_force).await);
        }
        Ok(ending)
    }
}
