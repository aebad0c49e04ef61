//! Waits for servers that are unavailable: repeats attempts with backoff, and shows failures in the readiness report.

use std::fmt::Display;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use gateway::{Dependency, Readiness};
use model::Backoff;
use parking_lot::Mutex;
use tokio::task::JoinSet;

const INITIAL_BACKOFF: Duration = Duration::from_millis(200);
const MAX_BACKOFF: Duration = Duration::from_secs(5);
/// While a server is unavailable, one in this many attempts is logged.
const ATTEMPTS_PER_LOG_LINE: u32 = 12;
const HEALTH_CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// Readiness report of a starting node: the answer of `/healthz/ready` until it has its store and its group.
#[derive(Debug, Default)]
pub struct StartupStatus {
    lines: Arc<Mutex<Vec<Dependency>>>,
    /// Health checks of the servers that the node doesn't wait for. They end with this value.
    checks: Mutex<JoinSet<()>>,
}

impl StartupStatus {
    /// Creates a report with these lines, all not ready, in this order.
    pub fn new(names: &[&str]) -> Arc<Self> {
        let waiting = |name: &&str| Dependency {
            name: (*name).to_owned(),
            ready: false,
            detail: "connecting".to_owned(),
            warning: None,
        };
        Arc::new(Self { lines: Arc::new(Mutex::new(names.iter().map(waiting).collect())), checks: Mutex::default() })
    }

    /// Keeps the line of a server up to date while the node waits for others.
    pub fn follow<Port, E, F>(
        &self,
        name: &'static str,
        port: Arc<Port>,
        check: impl Fn(Arc<Port>) -> F + Send + 'static,
    ) where
        Port: ?Sized + Send + Sync + 'static,
        E: Display,
        F: Future<Output = Result<(), E>> + Send,
    {
        let lines = self.lines.clone();
        self.checks.lock().spawn(async move {
            loop {
                let checking = check(port.clone());
                let state = checking.await.map_err(|error| error.to_string());
                set_line(&mut lines.lock(), name, state);
                tokio::time::sleep(HEALTH_CHECK_INTERVAL).await;
            }
        });
    }

    pub fn stop_following(&self) {
        self.checks.lock().abort_all();
    }

    pub fn dependencies(&self) -> Vec<Dependency> {
        self.lines.lock().clone()
    }

    /// Returns the first line that isn't ready, as `name: detail`.
    pub fn first_problem(&self) -> String {
        let lines = self.lines.lock();
        lines.iter().find(|line| !line.ready).map(|line| format!("{}: {}", line.name, line.detail)).unwrap_or_default()
    }

    pub fn set(&self, name: &str, state: Result<(), String>) {
        set_line(&mut self.lines.lock(), name, state);
    }
}

fn set_line(lines: &mut [Dependency], name: &str, state: Result<(), String>) {
    if let Some(line) = lines.iter_mut().find(|line| line.name == name) {
        line.ready = state.is_ok();
        line.detail = state.err().unwrap_or_else(|| "ok".to_owned());
    }
}

#[async_trait]
impl Readiness for StartupStatus {
    async fn check(&self) -> Vec<Dependency> {
        let mut lines = self.dependencies();
        lines.push(Dependency { name: "node".to_owned(), ready: false, detail: "starting".to_owned(), warning: None });
        lines
    }
}

/// Delays between attempts to reach a server.
pub const fn backoff() -> Backoff {
    Backoff::new(INITIAL_BACKOFF, MAX_BACKOFF)
}

/// Repeats an attempt until it succeeds, or fails with an error that isn't transient.
pub async fn retry_until_ready<T, E: Display, F: Future<Output = Result<T, E>>>(
    board: &StartupStatus,
    name: &str,
    is_transient: impl Fn(&E) -> bool,
    mut attempt: impl FnMut() -> F,
) -> Result<T, E> {
    let (mut backoff, mut failures) = (backoff(), 0_u32);
    loop {
        let error = match attempt().await {
            Err(error) if is_transient(&error) => error.to_string(),
            outcome => {
                if outcome.is_ok() {
                    board.set(name, Ok(()));
                    if failures > 0 {
                        tracing::info!(dependency = name, "dependency is available");
                    }
                }
                return outcome;
            }
        };
        if failures.is_multiple_of(ATTEMPTS_PER_LOG_LINE) {
            tracing::warn!(dependency = name, error, "waiting for a dependency");
        }
        board.set(name, Err(error));
        failures += 1;
        tokio::time::sleep(backoff.next_delay()).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn attempts_go_on_until_the_server_is_there() {
        let board = StartupStatus::new(&["store"]);
        let mut attempts = 0;
        let is_transient = |error: &&str| *error == "refused";
        let opened = retry_until_ready(&board, "store", is_transient, || {
            attempts += 1;
            let shown = board.dependencies().first().map(|line| line.detail.clone());
            assert_eq!(shown.as_deref(), Some(if attempts == 1 { "connecting" } else { "refused" }));
            let done = if attempts < 3 { Err("refused") } else { Ok(attempts) };
            async move { done }
        });
        assert_eq!(opened.await.unwrap(), 3);
        let lines = board.check().await;
        assert!(lines.first().is_some_and(|line| line.ready) && !lines.iter().all(|line| line.ready));
        let fatal = retry_until_ready(&board, "store", is_transient, || async { Err::<(), _>("damaged") });
        assert_eq!(fatal.await, Err("damaged"));
    }
}
