//! A group of roles that stop together.

use std::time::Duration;

use anyhow::{Result, anyhow};
use tokio::task::{JoinError, JoinSet};
use tokio_util::sync::CancellationToken;

/// Roles that stop together. Stages stop one after the other: first the roles that start work, last those that finish it.
#[derive(Debug, Default)]
pub struct ShutdownStage {
    pub cancel: CancellationToken,
    pub tasks: JoinSet<(&'static str, Result<()>)>,
}

impl ShutdownStage {
    pub fn spawn(&mut self, name: &'static str, role: impl Future<Output = Result<()>> + Send + 'static) {
        self.tasks.spawn(async move { (name, role.await) });
    }

    /// Starts a role that has no errors of its own. It fails only by ending before it is told to.
    pub fn run<F: Future<Output = ()> + Send + 'static>(
        &mut self,
        name: &'static str,
        role: impl FnOnce(CancellationToken) -> F,
    ) {
        let role = role(self.cancel.clone());
        self.spawn(name, async move {
            role.await;
            Ok(())
        });
    }

    /// Starts a role that can be interrupted at any time.
    pub fn run_until_stopped(&mut self, name: &'static str, role: impl Future<Output = ()> + Send + 'static) {
        self.run(name, |cancel| async move {
            cancel.run_until_cancelled(role).await;
        });
    }

    pub async fn stop(&mut self, deadline: Duration) {
        self.cancel.cancel();
        let ended = tokio::time::timeout(deadline, async {
            while let Some(joined) = self.tasks.join_next().await {
                // A failure is logged.
                drop(report(joined));
            }
        });
        if ended.await.is_err() {
            tracing::warn!(?deadline, "roles didn't stop in time; aborting them");
            self.tasks.shutdown().await;
        }
    }
}

/// Returns the name of a role that ended without an error.
pub fn report(joined: Result<(&'static str, Result<()>), JoinError>) -> Result<&'static str> {
    match joined {
        Ok((name, Ok(()))) => Ok(name),
        Ok((name, Err(error))) => {
            tracing::error!(role = name, %error, "the role failed");
            Err(error.context(format!("role {name} failed")))
        }
        Err(error) => {
            tracing::error!(%error, "a role panicked");
            Err(anyhow!("a role panicked: {error}"))
        }
    }
}
