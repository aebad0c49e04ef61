//! Supervision of one sensor while this node owns it under one epoch: start, restart and stop of its process.

use std::collections::BTreeSet;
use std::net::Shutdown;
use std::os::fd::AsFd;
use std::os::unix::net::UnixStream;
use std::pin::pin;
use std::sync::Arc;
use std::time::{Duration, Instant};

use domain::triggers::NewTriggerInstance;
use model::{Id, Lease, SensorLogLevel, SensorState, TriggerInstance};
use runners::process::session_signals::Signal;
use runners::process::{Exit, Pipes, Process, signal_session};
use serde_json::{Value, json};
use store::{Batch, Fence, StoreError};
use tokio::sync::{mpsc, watch};
use tokio::task::JoinSet;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;
use tokio_util::task::AbortOnDropHandle;

use super::connection::{ConnectionEvent, SensorConnection, monotonic};
use super::dispatching::{DispatchError, Dispatcher};
use super::file_watch::{MAX_FILES, changed_file};
use super::launch::{Launched, Launcher};
use super::output::{self, LastLine};
use super::poll_errors::FailedPolls;
use super::recent_output::RecentOutput;
use super::respawn::Respawn;
use super::secret_watch::changed_secret;
use super::specs::{SensorSpecs, Spec, Triggers};
use super::{Owned, SensorStates, changed};
use domain::Services;

/// Delay before the fence is raised again after the store was unavailable.
const RETRY_DELAY: Duration = Duration::from_millis(200);
const DEPOSED_RETRY_DELAY: Duration = Duration::from_secs(30);
/// Maximum time for storing the events that a process sent before it ended, while the lease is valid.
const EVENT_DRAIN_TIMEOUT: Duration = Duration::from_secs(10);
/// Time that output is awaited after the process has ended, if another process holds the pipes open.
const OUTPUT_DRAIN_TIMEOUT: Duration = Duration::from_secs(2);
/// Time to wait for a lease that expired without renewal, which may be renewed under the same epoch.
const LEASE_RENEWAL_GRACE_PERIOD: Duration = Duration::from_secs(2);
/// Time that a killed process has to end.
const KILL_TIMEOUT: Duration = Duration::from_secs(10);

/// State that all supervisors of a node share.
pub struct Shared {
    pub services: Arc<Services>,
    pub launcher: Arc<Launcher>,
    pub states: SensorStates,
    pub output: RecentOutput,
    pub owned: watch::Receiver<Owned>,
    pub known: watch::Receiver<SensorSpecs>,
    pub triggers: watch::Receiver<Triggers>,
    /// Queue of events about processes, which are dropped if it is full.
    pub notices: mpsc::Sender<NewTriggerInstance>,
    /// Exit code of the only sensor, with [`SensorOptions::only`](super::SensorOptions::only).
    pub last: watch::Sender<Option<i32>>,
    pub stop: CancellationToken,
}

pub struct SensorSupervisor {
    shared: Arc<Shared>,
    reference: String,
    epoch: u64,
    owned: watch::Receiver<Owned>,
    known: watch::Receiver<SensorSpecs>,
    /// Time by which the process must have ended: the end of the lease, less the safety margin.
    until: watch::Sender<Instant>,
    respawn: Respawn,
    failed_polls: FailedPolls,
    /// Stamp of a spec that is not started again before this time, or not at all.
    held: Option<(Id, Option<Instant>)>,
    /// Set if the store has seen a newer owner: the time of the next attempt under this epoch. If another Raft group has
    /// raised the fence, the node lowers it again.
    deposed_until: Option<Instant>,
}

/// End of a process, or of its start.
enum ProcessEnd {
    /// This node gives the sensor up.
    Left,
    /// The lease has expired, or this node has the sensor under another epoch; the process is killed at once.
    Killed,
    /// The sensor was changed or disabled.
    Changed,
    Exited(Exit, Duration, Option<String>),
    Failed(String),
    /// The store has seen a newer owner.
    Deposed,
}

impl SensorSupervisor {
    pub fn new(shared: Arc<Shared>, reference: String, lease: Lease) -> Self {
        let mut supervisor = Self {
            reference,
            epoch: lease.epoch,
            owned: shared.owned.clone(),
            known: shared.known.clone(),
            until: watch::channel(lease.valid_until).0,
            respawn: Respawn::new(shared.launcher.options.respawn),
            failed_polls: FailedPolls::default(),
            held: None,
            deposed_until: None,
            shared,
        };
        supervisor.note(lease);
        supervisor
    }

    /// Supervises the sensor until its lease or the container ends. Returns `false` if a process may still run.
    pub async fn run(mut self) -> bool {
        self.shared.states.begin(&self.reference, self.epoch);
        let mut is_clean = true;
        while let Some(spec) = self.next_spec().await {
            let (end, gone) = self.run_process(&spec).await;
            is_clean = gone;
            self.judge(&spec, end);
        }
        self.shared.states.end(&self.reference);
        is_clean
    }

    /// Waits until the sensor can be started, and returns its current spec; `None` if this node gives it up.
    async fn next_spec(&mut self) -> Option<Arc<Spec>> {
        loop {
            if !self.is_owned() {
                let end = self.valid_until() + LEASE_RENEWAL_GRACE_PERIOD;
                let now = Instant::now();
                if self.is_replaced() || self.shared.stop.is_cancelled() || now < self.valid_until() || now >= end {
                    return None;
                }
                self.wait(Some(end)).await;
                continue;
            }
            let spec = self.known.borrow_and_update().get(&self.reference).cloned();
            if self.held.is_some_and(|(stamp, _)| spec.as_ref().is_none_or(|spec| spec.stamp != stamp)) {
                self.forget_failures();
            }
            let mut wake = None;
            match (spec, self.held) {
                (None, _) => self.shared.states.set(&self.reference, SensorState::Idle, None),
                (Some(_), _) if self.deposed_until.is_some_and(|at| Instant::now() < at) => wake = self.deposed_until,
                (Some(_), Some((_, None))) => {}
                (Some(_), Some((_, Some(at)))) if Instant::now() < at => wake = Some(at),
                (Some(spec), _) if Instant::now() < *self.until.borrow() => return Some(spec),
                _ => {}
            }
            self.wait(wake).await;
        }
    }

    /// Starts afresh after a change of the sensor.
    fn forget_failures(&mut self) {
        self.respawn.forget();
        self.held = None;
        if std::mem::take(&mut self.failed_polls).is_failing() {
            self.shared.states.set_error(&self.reference, None);
        }
    }

    fn report_ready(&self, pid: i32, error: Option<String>) {
        if let Some(error) = error {
            self.shared.states.set_error(&self.reference, Some(&format!("during setup: {error}")));
        }
        self.shared.states.set(&self.reference, self.failed_polls.state(), Some(pid));
    }

    fn report_poll(&self, pid: i32, error: Option<&str>) {
        self.shared.states.set_error(&self.reference, error);
        self.shared.states.set(&self.reference, self.failed_polls.state(), Some(pid));
    }

    /// Waits for a change of the lease or the sensor, at most until `wake`.
    async fn wait(&mut self, wake: Option<Instant>) {
        tokio::select! {
            () = self.shared.stop.cancelled() => {}
            () = changed(&mut self.owned) => {}
            () = changed(&mut self.known) => {}
            () = sleep_until(wake) => {}
        }
    }

    /// Updates the lease. Returns `false` if the one of this epoch is gone, or the container stops.
    fn is_owned(&mut self) -> bool {
        let lease = self.owned.borrow_and_update().get(&self.reference).copied();
        match lease.filter(|lease| lease.epoch == self.epoch) {
            Some(lease) => {
                self.note(lease);
                !self.shared.stop.is_cancelled()
            }
            None => false,
        }
    }

    /// Returns `true` if this node has the sensor under another epoch now.
    fn is_replaced(&self) -> bool {
        self.owned.borrow().get(&self.reference).is_some_and(|lease| lease.epoch != self.epoch)
    }

    /// Returns the end of the last known lease.
    fn valid_until(&self) -> Instant {
        *self.until.borrow() + self.shared.launcher.options.kill_margin
    }

    fn note(&mut self, lease: Lease) {
        let margin = self.shared.launcher.options.kill_margin;
        // `checked_sub` fails for a time before the machine's start; the margin is then left out.
        let until = lease.valid_until.checked_sub(margin).unwrap_or(lease.valid_until);
        self.until.send_if_modified(|current| std::mem::replace(current, until) != until);
    }

    /// Updates the state after the end of a process, and decides about a restart.
    fn judge(&mut self, spec: &Spec, end: ProcessEnd) {
        let states = &self.shared.states;
        let name = &self.reference;
        let (error, code, pause) = match end {
            ProcessEnd::Left | ProcessEnd::Killed => return states.set(name, SensorState::Idle, None),
            ProcessEnd::Changed => {
                self.forget_failures();
                return self.shared.states.set(&self.reference, SensorState::Idle, None);
            }
            ProcessEnd::Deposed => {
                tracing::warn!(sensor = name, epoch = self.epoch, "the store has seen a newer owner of the sensor");
                self.deposed_until = Some(Instant::now() + DEPOSED_RETRY_DELAY);
                states.failed(name, "the store has seen a newer owner");
                return states.set(name, SensorState::Deposed, None);
            }
            ProcessEnd::Exited(exit, lived, stderr) => {
                self.announce("core.st2.sensor.process_exit", spec, json!({"exit_code": exit.code()}));
                // The exit code that a shell would report.
                let code = exit.code().map_or(1, |code| if code < 0 { 128 - code } else { code });
                (death(exit, stderr), code, self.respawn.on_exit(exit, lived))
            }
            ProcessEnd::Failed(error) => (error, 1, Some(self.respawn.on_failure())),
        };
        let is_only = self.shared.launcher.options.only.is_some();
        self.held = Some((spec.stamp, pause.filter(|_| !is_only).map(|pause| Instant::now() + pause)));
        if is_only {
            states.failed(name, &error);
            self.shared.last.send_replace(Some(code));
        } else if let Some(pause) = pause {
            let (failures, pause_seconds) = (self.respawn.failures(), pause.as_secs_f64());
            tracing::warn!(
                sensor = name,
                failures,
                pause_seconds,
                error,
                "the sensor failed; restarting it after a delay"
            );
            states.failed(name, &error);
            states.set(name, SensorState::BackingOff, None);
            states.change(name, |status| status.restarts += 1);
        } else {
            tracing::warn!(sensor = name, "the sensor exited; it stays stopped until it is changed");
            states.set(name, SensorState::Exited, None);
        }
    }

    /// Runs one process from start to end. Returns `false` if it may still exist.
    async fn run_process(&mut self, spec: &Arc<Spec>) -> (ProcessEnd, bool) {
        self.shared.states.set(&self.reference, SensorState::Starting, None);
        let shared = self.shared.clone();
        let fence = self.fence();
        let until = self.until.clone();
        let start = async {
            raise(&shared.services, &fence).await?;
            let launched = shared.launcher.launch(&shared.services, spec).await;
            let mut launched = launched.map_err(|failure| ProcessEnd::Failed(failure.0))?;
            let lease_end = *until.borrow() + shared.launcher.options.kill_margin;
            launched.start["lease_until"] = monotonic(lease_end).into();
            Ok::<_, ProcessEnd>((launched, lease_end))
        };
        let launched = tokio::select! {
            launched = start => launched,
            order = self.order(spec) => Err(order),
        };
        match launched {
            Ok((launched, lease_end)) => self.watch_process(spec, launched, lease_end).await,
            Err(end) => (end, true),
        }
    }

    fn fence(&self) -> Fence {
        Fence { name: model::sensor_fence(&self.reference), epoch: self.epoch }
    }

    async fn watch_process(&mut self, spec: &Arc<Spec>, launched: Launched, lease_end: Instant) -> (ProcessEnd, bool) {
        let Launched { started, start, command, files, secrets, external_secrets, view } = launched;
        // The view lasts until the process has ended, which is longer than its files are watched.
        let view = view.map(Arc::new);
        let mut hidden = external_secrets.texts();
        if self.shared.services.settings.mask_secrets {
            hidden.extend(&secrets);
        }
        self.shared.output.hide(&self.reference, &hidden);
        let mut changed_secret =
            Box::pin(changed_secret(self.shared.services.clone(), &spec.row.pack, external_secrets));
        let (read, on_read) = watch::channel(BTreeSet::new());
        let mut changed_file = pin!(changed_file(files, view.clone(), on_read, self.known.clone()));
        let mut process = started.process;
        let pid = process.pid();
        let began = Instant::now();
        let states = self.shared.states.clone();
        states.set(&self.reference, SensorState::Starting, Some(pid));
        self.announce("core.st2.sensor.process_spawn", spec, json!({"pid": pid, "cmd": command}));
        let last_line = LastLine::default();
        let mut streams = self.copy_output(started.pipes, &last_line);
        let (sender, mut events) = mpsc::channel(16);
        let (sent_lease, known_lease) = watch::channel(lease_end);
        let channel = match started.control.as_fd().try_clone_to_owned() {
            Ok(channel) => UnixStream::from(channel),
            Err(error) => return (ProcessEnd::Failed(error.to_string()), kill(process.as_mut()).await),
        };
        let services = self.shared.services.clone();
        let connection = SensorConnection {
            launcher: self.shared.launcher.clone(),
            dispatcher: Dispatcher { services, spec: spec.clone(), fence: self.fence(), until: self.until.subscribe() },
            spec: spec.clone(),
            triggers: self.shared.triggers.clone(),
            output: self.shared.output.clone(),
            failed_polls: self.failed_polls.clone(),
            events: sender,
            sent_lease,
        };
        let talk = AbortOnDropHandle::new(tokio::spawn(connection.run(started.control, start)));
        let mut end = loop {
            tokio::select! {
                exit = process.exit() => {
                    let exit = exit.unwrap_or(Exit::Unknown);
                    let is_killed = matches!(exit, Exit::Signal(libc::SIGKILL) | Exit::Unknown);
                    if is_killed && *known_lease.borrow() <= Instant::now() {
                        tracing::info!(sensor = self.reference, pid, "the sensor's process ended with its lease");
                        return (ProcessEnd::Killed, true);
                    }
                    break ProcessEnd::Exited(exit, began.elapsed(), None);
                }
                order = self.order(spec) => break order,
                path = &mut changed_file => {
                    tracing::info!(sensor = self.reference, file = %path.display(), "the sensor's code changed");
                    break ProcessEnd::Changed;
                }
                () = &mut changed_secret => {
                    tracing::info!(sensor = self.reference, "a secret of the sensor changed");
                    break ProcessEnd::Changed;
                }
                Some(event) = events.recv() => match event {
                    ConnectionEvent::Ready(error) => self.report_ready(pid, error),
                    ConnectionEvent::Polled(error) => self.report_poll(pid, error.as_deref()),
                    ConnectionEvent::Files(paths) => read.send_modify(|read| {
                        if read.len() < MAX_FILES {
                            read.extend(paths.into_iter().take(MAX_FILES));
                        }
                    }),
                    ConnectionEvent::Refused(DispatchError::Fenced) => break ProcessEnd::Deposed,
                    ConnectionEvent::Refused(DispatchError::LeaseExpired) => break ProcessEnd::Killed,
                    ConnectionEvent::Failed(error) => break ProcessEnd::Failed(error),
                },
            }
        };
        // A read that it has begun would hold up the other readers of the secret.
        drop(changed_secret);
        if matches!(end, ProcessEnd::Left | ProcessEnd::Killed | ProcessEnd::Changed) {
            states.set(&self.reference, SensorState::Stopping, Some(pid));
        }
        let gone = match end {
            ProcessEnd::Exited(..) => true,
            ProcessEnd::Left | ProcessEnd::Changed => self.ask(process.as_mut()).await,
            _ => return (end, kill(process.as_mut()).await),
        };
        if gone {
            // This ends the stream after what the process sent, even if another process holds the other side open.
            drop(events);
            let _ = channel.shutdown(Shutdown::Both);
            self.events_stored(talk).await;
        }
        if let ProcessEnd::Exited(_, _, stderr) = &mut end {
            let _ = timeout(OUTPUT_DRAIN_TIMEOUT, async { while streams.join_next().await.is_some() {} }).await;
            *stderr = last_line.lock().take();
        }
        (end, gone)
    }

    fn copy_output(&self, Pipes { stdout, stderr }: Pipes, last_line: &LastLine) -> JoinSet<()> {
        let mut streams = JoinSet::new();
        for (source, level) in [(stdout, SensorLogLevel::Info), (stderr, SensorLogLevel::Warning)] {
            let (sensor, last_line, recent) = (self.reference.clone(), last_line.clone(), self.shared.output.clone());
            streams.spawn(async move { output::copy(source, level, &sensor, &last_line, &recent).await });
        }
        streams
    }

    /// Waits until the events that the process sent before its end are stored, while the lease is valid.
    async fn events_stored(&mut self, mut talk: AbortOnDropHandle<()>) {
        let limit = Instant::now() + EVENT_DRAIN_TIMEOUT;
        loop {
            // Updates the lease, which the dispatcher checks.
            self.is_owned();
            let until = limit.min(*self.until.borrow());
            tokio::select! {
                biased;
                _ = &mut talk => return,
                () = changed(&mut self.owned) => {}
                () = sleep_until(Some(until)) => {
                    tracing::warn!(sensor = self.reference, "the last events of the sensor could not be stored in time");
                    return;
                }
            }
        }
    }

    /// Waits until the process must end, and returns the reason. Cancel safe.
    async fn order(&mut self, spec: &Spec) -> ProcessEnd {
        loop {
            if !self.is_owned() {
                // Under another epoch, the sensor can start again as soon as this process has ended.
                let at_once = self.is_replaced() || Instant::now() >= self.valid_until();
                return if at_once { ProcessEnd::Killed } else { ProcessEnd::Left };
            }
            let until = *self.until.borrow();
            if Instant::now() >= until {
                return ProcessEnd::Killed;
            }
            if self.known.borrow_and_update().get(&self.reference).is_none_or(|now| now.stamp != spec.stamp) {
                return ProcessEnd::Changed;
            }
            self.wait(Some(until)).await;
        }
    }

    /// Sends SIGTERM, and SIGKILL after the grace period or the lease. Returns `false` if the process may still exist.
    async fn ask(&mut self, process: &mut dyn Process) -> bool {
        let pid = process.pid();
        signal_session(pid, Signal::SIGTERM).await;
        // A stopped process only handles SIGTERM after SIGCONT.
        signal_session(pid, Signal::SIGCONT).await;
        let deadline = Instant::now() + self.shared.launcher.options.stop_grace;
        loop {
            let kill_at = deadline.min(*self.until.borrow());
            tokio::select! {
                _ = process.exit() => {
                    // Kills descendants that ignored SIGTERM.
                    signal_session(pid, Signal::SIGKILL).await;
                    return true;
                }
                () = changed(&mut self.owned) => {
                    self.is_owned();
                }
                () = sleep_until(Some(kill_at)) => return kill(process).await,
            }
        }
    }

    /// Queues a trigger instance of `core.st2.sensor.process_spawn` or `core.st2.sensor.process_exit`.
    fn announce(&self, trigger: &str, spec: &Spec, mut payload: Value) {
        let now = self.shared.services.now();
        payload["id"] = spec.row.name.as_str().into();
        payload["timestamp"] = (now.as_micros() / 1_000_000).into();
        let event = NewTriggerInstance {
            trigger: trigger.to_owned(),
            payload: payload.into(),
            occurrence_time: now,
            id: None,
            trace_context: None,
            validate: false,
            fence: None,
            only_rule: None,
        };
        if self.shared.notices.try_send(event).is_err() {
            tracing::debug!(
                sensor = self.reference,
                trigger,
                "too many pending sensor process events; dropping this one"
            );
        }
    }
}

/// Raises the fence before the process starts, so that the store rejects the previous owner's events.
async fn raise(services: &Services, fence: &Fence) -> Result<(), ProcessEnd> {
    loop {
        let mut batch = Batch::with_fence(fence.clone());
        // Deletes a document that doesn't exist, because a store may ignore the fence of an empty batch.
        batch.delete::<TriggerInstance>(Id::of_content(fence.name.as_bytes()), None);
        match services.store.commit(batch).await {
            Ok(_) => return Ok(()),
            Err(StoreError::StaleFence { .. }) => return Err(ProcessEnd::Deposed),
            Err(error) if error.is_retryable() => tokio::time::sleep(RETRY_DELAY).await,
            Err(error) => return Err(ProcessEnd::Failed(error.to_string())),
        }
    }
}

async fn kill(process: &mut dyn Process) -> bool {
    let pid = process.pid();
    signal_session(pid, Signal::SIGKILL).await;
    let gone = timeout(KILL_TIMEOUT, process.exit()).await.is_ok();
    if !gone {
        tracing::error!(pid, "the sensor's process survived SIGKILL and is left running");
    }
    gone
}

async fn sleep_until(at: Option<Instant>) {
    match at {
        Some(at) => tokio::time::sleep_until(at.into()).await,
        None => std::future::pending().await,
    }
}

fn death(exit: Exit, stderr: Option<String>) -> String {
    let how = match exit {
        Exit::Code(code) => format!("the process ended with exit code {code}"),
        Exit::Signal(signal) => format!("the process was killed by signal {signal}"),
        Exit::Unknown => "the process ended".to_owned(),
    };
    match stderr {
        Some(line) => format!("{how}: {line}"),
        None => how,
    }
}
