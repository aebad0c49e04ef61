//! The sensor container role, with a `SensorSupervisor` for each sensor that this node owns.

use std::collections::HashMap;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::time::Duration;

use domain::Services;
use domain::access::action_token::ActionTokens;
use domain::triggers::{NewTriggerInstance, dispatch};
use futures::FutureExt;
use futures::future::BoxFuture;
use tokio::sync::{mpsc, watch};
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;
use tokio_util::task::AbortOnDropHandle;

use super::launch::Launcher;
use super::recent_output::{OutputWriter, RecentOutput};
use super::specs::{SensorSpecs, watch_specs};
use super::states::Reporter;
use super::supervisor::{SensorSupervisor, Shared};
use super::{Owned, Release, SensorOptions, SensorStates, changed};

/// Capacity of the queue of events about processes.
const EVENT_QUEUE_CAPACITY: usize = 256;
/// Timeout for storing one of these events.
const EVENT_TIMEOUT: Duration = Duration::from_secs(5);
/// Time during which a released sensor is not started again under the same epoch, since the group may not have
/// processed the release yet. If the lease still exists afterwards, the release was lost and this node continues to run
/// the sensor.
const RELEASE_COOLDOWN: Duration = Duration::from_secs(6);
/// Interval between writes of the sensors' states and output, and between checks for idle warm interpreters.
const REPORT_INTERVAL: Duration = Duration::from_secs(1);
/// Timeout for the last write of a node that stops.
const FINAL_REPORT_TIMEOUT: Duration = Duration::from_secs(2);

pub struct SensorContainer {
    services: Arc<Services>,
    launcher: Arc<Launcher>,
    owned: watch::Receiver<Owned>,
    release: Release,
    states: SensorStates,
}

impl SensorContainer {
    /// Creates the container. `owned` holds the leases of this node, and `release` is called after a sensor that is no
    /// longer among them has stopped.
    pub fn new(
        services: Arc<Services>,
        options: SensorOptions,
        tokens: ActionTokens,
        owned: watch::Receiver<Owned>,
        release: Release,
    ) -> Self {
        let states = SensorStates::new(services.clock.clone(), options.node.clone());
        Self { services, launcher: Arc::new(Launcher::new(options, tokens)), owned, release, states }
    }

    pub fn states(&self) -> SensorStates {
        self.states.clone()
    }

    /// Runs sensors until `cancel`. Then it ends all processes and releases all sensors.
    ///
    /// With [`SensorOptions::only`] it also ends when that sensor's process does, and returns its exit code.
    pub fn run(self, cancel: CancellationToken) -> BoxFuture<'static, Option<i32>> {
        // Boxed, so that its code is compiled in this crate only.
        Box::pin(self.work(cancel))
    }

    async fn work(self, cancel: CancellationToken) -> Option<i32> {
        let (known, on_known) = watch::channel(SensorSpecs::default());
        let (triggers, on_triggers) = watch::channel(Arc::default());
        let (notices, on_notices) = mpsc::channel(EVENT_QUEUE_CAPACITY);
        let (last, on_last) = watch::channel(None);
        let output = RecentOutput::new(self.services.clock.clone());
        let node = self.launcher.options.node.clone();
        let mut writer = OutputWriter::new(self.services.clone(), node, output.clone());
        let stop = cancel.child_token();
        let shared = Arc::new(Shared {
            services: self.services.clone(),
            launcher: self.launcher.clone(),
            states: self.states.clone(),
            output,
            owned: self.owned.clone(),
            known: on_known,
            triggers: on_triggers,
            notices,
            last,
            stop: stop.clone(),
        });
        let mut reporter = Reporter::new(self.services.clone(), self.states.clone());
        let only_sensor_ended = async {
            if on_last.clone().wait_for(Option::is_some).await.is_ok() {
                stop.cancel();
            }
            std::future::pending::<()>().await;
        };
        let report_regularly = async {
            loop {
                tokio::time::sleep(REPORT_INTERVAL).await;
                report(&mut reporter, &mut writer).await;
                self.launcher.python.retire_idle();
            }
        };
        tokio::select! {
            () = self.supervise(&shared) => {}
            () = only_sensor_ended => {}
            // These continue while the sensors are being stopped.
            () = report_regularly => {}
            () = watch_specs(&self.services, &self.launcher.options, self.owned.clone(), known, triggers) => {}
            () = self.notify(on_notices) => {}
        }
        if tokio::time::timeout(FINAL_REPORT_TIMEOUT, report(&mut reporter, &mut writer)).await.is_err() {
            tracing::debug!("timed out storing the sensors' final states and output");
        }
        *on_last.borrow()
    }

    /// Runs a task for each sensor that this node has had, until the container stops and all tasks have ended.
    async fn supervise(&self, shared: &Arc<Shared>) {
        let mut owned = self.owned.clone();
        let mut tasks = HashMap::new();
        while !shared.stop.is_cancelled() {
            for reference in owned.borrow_and_update().keys() {
                tasks.entry(reference.clone()).or_insert_with(|| {
                    let task = follow_leases(shared.clone(), reference.clone(), self.release.clone());
                    AbortOnDropHandle::new(tokio::spawn(task))
                });
            }
            tokio::select! {
                () = shared.stop.cancelled() => {}
                () = changed(&mut owned) => {}
            }
        }
        futures::future::join_all(tasks.into_values()).await;
    }

    async fn notify(&self, mut notices: mpsc::Receiver<NewTriggerInstance>) {
        while let Some(notice) = notices.recv().await {
            match tokio::time::timeout(EVENT_TIMEOUT, dispatch(&self.services, notice)).await {
                Ok(Ok(_)) => {}
                Ok(Err(error)) => tracing::debug!(%error, "dropping a sensor process event"),
                Err(_) => tracing::debug!("dropping a sensor process event: the store timed out"),
            }
        }
        std::future::pending().await
    }
}

async fn report(reporter: &mut Reporter, writer: &mut OutputWriter) {
    reporter.report_changes().await;
    writer.store_new().await;
}

/// Runs a sensor under each lease that this node gets for it, and releases it afterwards, until the container stops.
async fn follow_leases(shared: Arc<Shared>, reference: String, release: Release) {
    let mut owned = shared.owned.clone();
    let (mut released, mut cooldown) = (None, Instant::now());
    while !shared.stop.is_cancelled() {
        let lease = owned.borrow_and_update().get(&reference).copied();
        let Some(lease) = lease.filter(|lease| released != Some(lease.epoch) || Instant::now() >= cooldown) else {
            tokio::select! {
                () = shared.stop.cancelled() => {}
                () = changed(&mut owned) => {}
                () = tokio::time::sleep_until(cooldown), if Instant::now() < cooldown => {}
            }
            continue;
        };
        let supervisor = SensorSupervisor::new(shared.clone(), reference.clone(), lease);
        let is_clean = AssertUnwindSafe(supervisor.run()).catch_unwind().await.unwrap_or_else(|_| {
            tracing::error!(sensor = reference, "the supervisor of a sensor panicked");
            // The process was killed on drop, but its end was not confirmed.
            false
        });
        (released, cooldown) = (Some(lease.epoch), Instant::now() + RELEASE_COOLDOWN);
        let is_replaced = owned.borrow().get(&reference).is_some_and(|now| now.epoch != lease.epoch);
        let epoch = lease.epoch;
        if !is_clean {
            tracing::error!(
                sensor = reference,
                epoch,
                "a process is still running: the sensor's lease is left to expire"
            );
        } else if !is_replaced {
            tracing::debug!(sensor = reference, epoch, "the sensor is released");
            release(reference.clone(), epoch);
        }
    }
}
