//! The node's side of a restart: waits for a request, and then for a moment at which no action runs and it is
//! the node's turn.

use std::path::PathBuf;
use std::time::{Duration, Instant};

use anyhow::Result;
use model::cluster::node_warning::{NodeWarning, WarningTopic};
use model::{Clock, Id, SystemClock};
use runners::{RunnerLoad, RunningAction};
use tokio::time::sleep;

use super::obstacle::Obstacle;
use super::phase::{Limits, Phase};
use super::{Program, Progress, Status, Turn, request_file};
use crate::config::Config;
use crate::health::NodeReadiness;
use crate::upkeep::warnings::Warnings;

const REQUEST_CHECK_INTERVAL: Duration = Duration::from_secs(1);
const IDLE_CHECK_INTERVAL: Duration = Duration::from_millis(100);
const PEER_CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// Time for which a restarted node keeps its turn. Load balancers take a node back only after it has passed several health checks.
const BALANCER_DELAY: Duration = Duration::from_secs(3);
/// Number of running actions that are named.
const MAX_NAMED: usize = 10;
/// Younger actions aren't named, so that short ones don't change the status all the time.
const MIN_NAMED_AGE: Duration = Duration::from_secs(2);

pub struct Restarts {
    data_dir: PathBuf,
    program: Program,
    limits: Limits,
    runners: Option<RunnerLoad>,
    turn: Turn,
    warnings: Warnings,
    status: Status,
    written: Option<Status>,
}

impl Restarts {
    /// Shows that this node takes requests. This start has fulfilled any earlier one.
    pub async fn open(config: &Config, program: Program, turn: Turn, readiness: &NodeReadiness) -> Self {
        let mut restarts = Self {
            data_dir: config.node.data_dir.clone(),
            program,
            limits: Limits { wait: config.node.restart_wait.0, hold: config.node.restart_hold.0 },
            runners: readiness.runners.get().cloned(),
            turn,
            warnings: readiness.warnings.clone(),
            status: Status { started_at: SystemClock.now(), request: None, progress: Progress::None },
            written: None,
        };
        let _ = tokio::fs::remove_file(request_file(&restarts.data_dir)).await;
        restarts.show(Progress::None, None).await;
        restarts
    }

    /// Removes the status, because the next program may be one that takes no requests.
    pub async fn close(self) {
        let _ = tokio::fs::remove_file(Status::file(&self.data_dir)).await;
    }

    /// Returns once a restart is wanted, no action runs, none can start, and the node has the turn.
    pub async fn until_due(&mut self) {
        if self.turn.is_own().await {
            sleep(BALANCER_DELAY).await;
        }
        loop {
            sleep(REQUEST_CHECK_INTERVAL).await;
            self.turn.release().await;
            let request = self.request().await;
            if request == self.status.request {
                continue;
            }
            let outcome = self.until_idle().await;
            self.set_held(matches!(outcome, Ok(true)));
            match outcome {
                Ok(true) => return self.show(Progress::Restarting, None).await,
                Ok(false) => self.show(Progress::None, None).await,
                Err(error) => {
                    // The error may quote the configuration.
                    let text = "The installed program or its configuration has an error, so the node keeps running as it \
                                is. `squall restart` shows the error.";
                    tracing::error!("can't restart: {error:#}");
                    self.show(Progress::Refused(format!("{error:#}")), Some(NodeWarning::new("Restart refused", text)))
                        .await;
                }
            }
        }
    }

    /// Returns `false` if the request is withdrawn.
    async fn until_idle(&mut self) -> Result<bool> {
        let requested_at = Instant::now();
        let mut phase = Phase::Waiting { since: requested_at };
        let mut next_peer_check = requested_at;
        let mut hindered_since = None;
        loop {
            let request = self.request().await;
            let is_new = std::mem::replace(&mut self.status.request, request) != request;
            if request.is_none() {
                return Ok(false);
            }
            let mut obstacle = None;
            if Instant::now() >= next_peer_check {
                obstacle = self.turn.obstacle().await;
                next_peer_check = Instant::now() + PEER_CHECK_INTERVAL;
            }
            let is_idle = obstacle.is_none() && self.hold_if_idle();
            // The configuration may have changed during the wait.
            if is_new || is_idle {
                self.program.check().await?;
            }
            if is_idle {
                let Err(found) = self.turn.take().await else { return Ok(true) };
                obstacle = Some(found);
            }
            if let Some(obstacle) = obstacle {
                // The hold gets its whole time again afterwards.
                if matches!(phase, Phase::Holding { .. }) {
                    phase = Phase::Waiting { since: requested_at };
                }
                self.wait_for_peers(&obstacle, *hindered_since.get_or_insert_with(Instant::now)).await;
                continue;
            }
            hindered_since = None;
            let actions = self.runners.as_ref().map(RunnerLoad::actions).unwrap_or_default();
            phase = phase.next(self.limits, &Vec::from_iter(actions.iter().map(|action| action.id)), Instant::now());
            self.set_held(matches!(phase, Phase::Holding { .. }));
            self.show_wait(&phase, actions).await;
            sleep(IDLE_CHECK_INTERVAL).await;
        }
    }

    /// Lets the node work as usual until the next check, because the others may depend on it.
    async fn wait_for_peers(&mut self, obstacle: &Obstacle, since: Instant) {
        self.set_held(false);
        let is_overdue = since.elapsed() >= self.limits.hold;
        let warning = obstacle.warning(is_overdue);
        let text = warning.text.clone();
        self.show(if is_overdue { Progress::Blocked(text) } else { Progress::Waiting(text) }, Some(warning)).await;
        self.turn.release().await;
        sleep(PEER_CHECK_INTERVAL).await;
    }

    fn hold_if_idle(&self) -> bool {
        let Some(runners) = &self.runners else { return true };
        if runners.bound() > 0 {
            return false;
        }
        runners.set_held(true);
        runners.bound() == 0
    }

    fn set_held(&self, is_held: bool) {
        if let Some(runners) = &self.runners {
            runners.set_held(is_held);
        }
    }

    async fn request(&self) -> Option<Id> {
        tokio::fs::read_to_string(request_file(&self.data_dir)).await.ok()?.parse().ok()
    }

    async fn show_wait(&mut self, phase: &Phase, mut actions: Vec<RunningAction>) {
        let is_blocked = matches!(phase, Phase::Blocked { .. });
        actions
            .retain(|action| phase.waits_for(action.id) && (is_blocked || action.started.elapsed() >= MIN_NAMED_AGE));
        let named = || actions.iter().take(MAX_NAMED);
        let warning = phase.warning(named().map(|action| action.id).collect());
        let mut lines = vec![warning.text.clone()];
        lines.extend(named().map(|action| format!("  {}  {}", action.id, action.label)));
        lines.extend((actions.len() > MAX_NAMED).then(|| format!("  and {} more", actions.len() - MAX_NAMED)));
        let text = lines.join("\n");
        self.show(if is_blocked { Progress::Blocked(text) } else { Progress::Waiting(text) }, Some(warning)).await;
    }

    async fn show(&mut self, progress: Progress, warning: Option<NodeWarning>) {
        self.warnings.set(WarningTopic::Restart, warning);
        self.status.progress = progress;
        if self.written.as_ref() == Some(&self.status) {
            return;
        }
        let (path, text) = (Status::file(&self.data_dir), serde_json::json!(self.status).to_string());
        match tokio::task::spawn_blocking(move || files::replace(&path, text.as_bytes(), 0o600)).await {
            Ok(Ok(())) => self.written = Some(self.status.clone()),
            outcome => tracing::debug!(?outcome, "can't write the status of the restart"),
        }
    }
}
