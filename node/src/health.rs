//! The readiness of the node and its servers, for `/healthz/ready`, and for the API to answer 503 at once.

use std::convert::Infallible;
use std::fmt::Display;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use async_trait::async_trait;
use content::install::BasePackages;
use domain::Services;
use gateway::{Dependency, Load, Readiness};
use model::Timestamp;
use runners::RunnerLoad;
use scheduler::TimerStats;
use tokio::sync::watch;
use tokio::time::{Instant, timeout};
use tokio_util::sync::CancellationToken;
use workflow_state::WorkflowState;

use crate::cluster::fences::FencedOff;
use crate::fingerprints::Fingerprints;
use crate::membership::Membership;
use crate::upkeep::warnings::Warnings;

/// Name of the line that is present only while the node starts or stops.
pub const NODE_LINE: &str = "node";
/// A server that doesn't answer within this time isn't ready.
const CHECK_TIMEOUT: Duration = Duration::from_secs(1);
/// Interval between checks of the store for the API: while it answers, and while it is unavailable or late.
const PROBE_INTERVALS: (Duration, Duration) = (Duration::from_secs(1), Duration::from_millis(250));
/// A server that is late this many times in a row counts as unavailable.
const MAX_CONSECUTIVE_TIMEOUTS: u8 = 3;
/// Time without an answer of the store after which the node may be cut off, and the interval at which it looks then.
const CUT_OFF_DELAY: Duration = Duration::from_millis(300);
const CUT_OFF_CHECK_INTERVAL: Duration = Duration::from_millis(50);
/// Readiness results are reused for this time, however many clients ask.
const READINESS_CACHE_TTL: Duration = Duration::from_millis(250);

/// The node's readiness: the store takes writes, the bus works, and the node has a session in its group.
#[derive(Debug)]
pub struct NodeReadiness {
    services: Arc<Services>,
    workflow: Arc<dyn WorkflowState>,
    membership: Arc<Membership>,
    /// Lateness of this node's timers, if it has the role.
    pub timers: OnceLock<Arc<TimerStats>>,
    /// Packages that all packs can import.
    pub base_packages: OnceLock<BasePackages>,
    /// Tells whether actions are kept from the node's secrets and from each other.
    pub actions: OnceLock<String>,
    /// Resource limits of actions that this host can't enforce, with the reasons.
    pub unenforced_limits: OnceLock<String>,
    /// Tells which mounted files aren't applied.
    pub mounted_files: OnceLock<watch::Receiver<String>>,
    /// Set on the nodes of a cluster.
    pub fingerprints: OnceLock<Fingerprints>,
    pub runners: OnceLock<RunnerLoad>,
    /// Time of this node's cordon.
    pub cordon: watch::Sender<Option<Timestamp>>,
    pub fenced_off: Arc<FencedOff>,
    pub warnings: Warnings,
    started: CancellationToken,
    stopping: AtomicBool,
    /// The store was unavailable at the last check.
    is_store_down: AtomicBool,
    /// The store counts as unavailable if it is late once more.
    is_losing_store: AtomicBool,
    /// Neither the store nor the node's group answers.
    is_cut_off: AtomicBool,
    last: tokio::sync::Mutex<Option<(Instant, Vec<Dependency>)>>,
}

enum State {
    Ok,
    Failed(String),
    /// It didn't answer in time, and may only be slow.
    Late,
}

impl NodeReadiness {
    pub fn new(services: Arc<Services>, workflow: Arc<dyn WorkflowState>, membership: Arc<Membership>) -> Self {
        Self {
            services,
            workflow,
            membership,
            timers: OnceLock::new(),
            base_packages: OnceLock::new(),
            actions: OnceLock::new(),
            unenforced_limits: OnceLock::new(),
            mounted_files: OnceLock::new(),
            fingerprints: OnceLock::new(),
            runners: OnceLock::new(),
            cordon: watch::Sender::default(),
            fenced_off: Arc::default(),
            warnings: Warnings::default(),
            started: CancellationToken::new(),
            stopping: AtomicBool::new(false),
            is_store_down: AtomicBool::new(false),
            is_losing_store: AtomicBool::new(false),
            is_cut_off: AtomicBool::new(false),
            last: tokio::sync::Mutex::default(),
        }
    }

    /// Lets the node be ready from now on: its start is complete, and commands on its host can find it.
    pub fn complete_start(&self) {
        self.started.cancel();
    }

    /// Reports the node as not ready from now on, though it still serves, so that a load balancer removes it.
    pub fn stop(&self) {
        self.stopping.store(true, Ordering::Relaxed);
    }

    /// Checks the store at an interval, so that requests and load balancers needn't wait for one that is known to be
    /// unavailable.
    ///
    /// A store that reports an error is unavailable at once. One that is late is unavailable only after several times in a
    /// row, because a busy machine is slow, too. The node leaves the load balancer one check earlier.
    pub async fn watch(self: Arc<Self>) {
        let mut late = 0_u8;
        loop {
            let is_calm = self.refusal().is_none() && late == 0;
            tokio::time::sleep(if is_calm { PROBE_INTERVALS.0 } else { PROBE_INTERVALS.1 }).await;
            let state = tokio::select! {
                state = probe(self.services.store.health_check()) => state,
                never = self.notice_cut_off() => match never {},
            };
            late = if matches!(state, State::Late) { late.saturating_add(1) } else { 0 };
            self.is_cut_off.fetch_and(late > 0, Ordering::Relaxed);
            self.is_losing_store.store(late >= MAX_CONSECUTIVE_TIMEOUTS - 1, Ordering::Relaxed);
            let is_down = matches!(state, State::Failed(_)) || late >= MAX_CONSECUTIVE_TIMEOUTS;
            match (self.is_store_down.swap(is_down, Ordering::Relaxed), is_down) {
                (false, true) => tracing::warn!(away = "store", "the API returns 503 until the dependency recovers"),
                (true, false) => tracing::info!(was_away = "store", "the API is available again"),
                _ => {}
            }
        }
    }

    /// Runs while the store doesn't answer. If the node has lost its group, too, the cause is most likely its own network,
    /// and calls that a load balancer sends here until the store counts as unavailable would only hang.
    async fn notice_cut_off(&self) -> Infallible {
        tokio::time::sleep(CUT_OFF_DELAY).await;
        loop {
            self.is_cut_off.fetch_or(!self.membership.group.has_lease(), Ordering::Relaxed);
            tokio::time::sleep(CUT_OFF_CHECK_INTERVAL).await;
        }
    }

    async fn probe(&self) -> Vec<Dependency> {
        let Services { store, bus, coordinator, .. } = &*self.services;
        let (store, bus, workflow, coordinator) = tokio::join!(
            probe(store.health_check()),
            probe(bus.health_check()),
            probe(self.workflow.health_check()),
            probe(coordinator.health_check()),
        );
        let raft = self.membership.group.health_check().map_or_else(|e| State::Failed(e.to_string()), |()| State::Ok);
        let store = match (store, self.fenced_off.describe()) {
            (State::Ok, Some(reason)) => State::Failed(reason),
            (store, _) => store,
        };
        let states =
            [("store", store), ("bus", bus), ("workflow", workflow), ("coordinator", coordinator), ("raft", raft)];
        let mut lines: Vec<Dependency> = states.map(|(name, state)| line(name, state)).into();
        // The others are for information only: another node may have the timers duty, and most packs don't need the
        // base packages.
        let mut note =
            |name: &str, detail| lines.push(Dependency { name: name.to_owned(), ready: true, detail, warning: None });
        if let Some(stats) = self.timers.get() {
            let late = stats.read();
            let detail = format!(
                "ok ({} ticks, {} slots missed, late by p50 {:.2} ms, p99 {:.2} ms, max {:.2} ms)",
                late.ticks, late.missed, late.p50_ms, late.p99_ms, late.max_ms
            );
            note("timers", detail);
        }
        if let Some(detail) = self.base_packages.get().and_then(BasePackages::describe) {
            note("base packages", detail);
        }
        if let Some(reason) = &self.membership.missing_python {
            note("python", format!("left to other nodes until the next start. {reason}"));
        }
        if let Some(since) = *self.cordon.borrow() {
            note("cordon", format!("the node has taken no new work since {since}"));
        }
        if let Some(summary) = self.actions.get() {
            note("actions", summary.clone());
        }
        if let Some(summary) = self.mounted_files.get() {
            note(crate::mounted::TOPIC, summary.borrow().clone());
        }
        if let Some(fingerprints) = self.fingerprints.get() {
            for (name, detail) in timeout(CHECK_TIMEOUT, fingerprints.read()).await.unwrap_or_default() {
                note(name, detail);
            }
        }
        if let Some(limits) = self.unenforced_limits.get() {
            note("limits", limits.clone());
        }
        lines.extend(self.warnings.health_lines());
        lines
    }
}

async fn probe<E: Display>(check: impl Future<Output = Result<(), E>>) -> State {
    let began = Instant::now();
    match timeout(CHECK_TIMEOUT, check).await {
        Ok(Ok(())) => State::Ok,
        // Adapters have timeouts of their own, a little shorter than this one.
        Ok(Err(error)) if began.elapsed() < CHECK_TIMEOUT.mul_f64(0.8) => State::Failed(error.to_string()),
        _ => State::Late,
    }
}

fn line(name: &str, state: State) -> Dependency {
    let (ready, detail) = match state {
        State::Ok => (true, "ok".to_owned()),
        State::Failed(error) => (false, error),
        State::Late => (false, format!("no answer within {CHECK_TIMEOUT:?}")),
    };
    Dependency { name: name.to_owned(), ready, detail, warning: None }
}

#[async_trait]
impl Readiness for NodeReadiness {
    async fn check(&self) -> Vec<Dependency> {
        let mut last = self.last.lock().await;
        let mut lines = match &*last {
            Some((at, lines)) if at.elapsed() < READINESS_CACHE_TTL => lines.clone(),
            _ => {
                let lines = self.probe().await;
                *last = Some((Instant::now(), lines.clone()));
                lines
            }
        };
        drop(last);
        // Once the dependencies are ready, the start takes only a moment more, so the check waits for it.
        let are_ready = lines.iter().all(|line| line.ready);
        if self.is_stopping() {
            lines.push(line(NODE_LINE, State::Failed("stopping".to_owned())));
        } else if are_ready && timeout(CHECK_TIMEOUT, self.started.cancelled()).await.is_err() {
            lines.push(line(NODE_LINE, State::Failed("starting".to_owned())));
        }
        lines
    }

    fn refusal(&self) -> Option<String> {
        self.is_store_down.load(Ordering::Relaxed).then(|| "store".to_owned())
    }

    fn is_cut_off(&self) -> bool {
        self.is_cut_off.load(Ordering::Relaxed)
    }

    fn is_losing_store(&self) -> bool {
        self.is_losing_store.load(Ordering::Relaxed)
    }

    fn is_stopping(&self) -> bool {
        self.stopping.load(Ordering::Relaxed)
    }

    fn load(&self) -> Load {
        let Some(load) = self.runners.get() else {
            return Load { cordoned_at: *self.cordon.borrow(), ..Load::default() };
        };
        // Read first: the number of actions doesn't grow after it.
        let cordoned_at = load.cordoned_at();
        // A drain waits for this number, and must not wait for scripts that the node hands over when it stops.
        let running = if cordoned_at.is_some() { load.bound() } else { load.running() };
        Load { running, slots: load.slots(), cordoned_at }
    }
}
