//! States of this node's sensors: metrics, and reports in the store.

use std::collections::BTreeMap;
use std::sync::Arc;

use domain::{Feature, Services};
use model::{Clock, SensorReport, SensorState};
use parking_lot::Mutex;
use store::{StoreError, StoreExt};

/// Maximum length of an error message in characters.
const ERROR_CHARS: usize = 2000;

/// Shared handle to the states of a node's sensors.
#[derive(Debug, Clone)]
pub struct SensorStates {
    clock: Arc<dyn Clock>,
    node: String,
    sensors: Arc<Mutex<BTreeMap<String, SensorReport>>>,
}

impl SensorStates {
    pub(super) fn new(clock: Arc<dyn Clock>, node: String) -> Self {
        Self { clock, node, sensors: Arc::default() }
    }

    /// Returns the reports on all sensors that this node owns, by ref.
    pub fn all(&self) -> BTreeMap<String, SensorReport> {
        self.sensors.lock().clone()
    }

    pub fn get(&self, reference: &str) -> Option<SensorReport> {
        self.sensors.lock().get(reference).cloned()
    }

    pub(super) fn begin(&self, reference: &str, epoch: u64) {
        let report = SensorReport {
            id: SensorReport::derive_id(reference),
            reference: reference.to_owned(),
            node: self.node.clone(),
            epoch,
            state: SensorState::Idle,
            since: self.clock.now(),
            pid: None,
            restarts: 0,
            last_error: None,
        };
        count(SensorState::Idle, 1.0);
        if let Some(old) = self.sensors.lock().insert(reference.to_owned(), report) {
            count(old.state, -1.0);
        }
    }

    pub(super) fn end(&self, reference: &str) {
        if let Some(old) = self.sensors.lock().remove(reference) {
            count(old.state, -1.0);
        }
    }

    pub(super) fn set(&self, reference: &str, state: SensorState, pid: Option<i32>) {
        let now = self.clock.now();
        if let Some(status) = self.sensors.lock().get_mut(reference) {
            if status.state != state {
                status.since = now;
                count(status.state, -1.0);
                count(state, 1.0);
            }
            status.state = state;
            status.pid = pid;
        }
    }

    pub(super) fn change(&self, reference: &str, change: impl FnOnce(&mut SensorReport)) {
        if let Some(status) = self.sensors.lock().get_mut(reference) {
            change(status);
        }
    }

    pub(super) fn failed(&self, reference: &str, error: &str) {
        metrics::counter!("squall_sensor_failures_total", "sensor" => reference.to_owned()).increment(1);
        self.set_error(reference, Some(error));
    }

    pub(super) fn set_error(&self, reference: &str, error: Option<&str>) {
        let error = error.map(|error| error.chars().take(ERROR_CHARS).collect());
        self.change(reference, |status| status.last_error = error);
    }
}

fn count(state: SensorState, change: f64) {
    metrics::gauge!("squall_sensors", "state" => state.as_str()).increment(change);
}

/// Writes sensors' states to the store.
pub struct Reporter {
    services: Arc<Services>,
    states: SensorStates,
    /// Reports that were stored last.
    reported: BTreeMap<String, SensorReport>,
}

impl Reporter {
    pub fn new(services: Arc<Services>, states: SensorStates) -> Self {
        Self { services, states, reported: BTreeMap::new() }
    }

    /// Stores what has changed; to be called regularly.
    pub async fn report_changes(&mut self) {
        let mut now = self.states.all();
        for (reference, reported) in &self.reported {
            if !now.contains_key(reference) && reported.state != SensorState::Stopped {
                let since = self.services.now();
                let stopped = SensorReport { state: SensorState::Stopped, since, pid: None, ..reported.clone() };
                now.insert(reference.clone(), stopped);
            }
        }
        for (reference, mut report) in now {
            if report.state == SensorState::Failing && !self.services.supports(Feature::FAILING_SENSORS) {
                // Earlier releases can't read that state.
                report.state = SensorState::Running;
            }
            if self.reported.get(&reference) == Some(&report) {
                continue;
            }
            match store_report(&self.services, &report).await {
                Ok(()) if report.state == SensorState::Stopped => drop(self.reported.remove(&reference)),
                Ok(()) => drop(self.reported.insert(reference, report)),
                // The remaining reports are written at the next check.
                Err(error) => return tracing::debug!(%error, "the state of a sensor isn't stored yet"),
            }
        }
    }
}

/// Writes a report, unless there is one with a newer epoch.
async fn store_report(services: &Services, report: &SensorReport) -> Result<(), StoreError> {
    let store = services.store.as_ref();
    match store.read::<SensorReport>(report.id).await? {
        None => drop(store.insert_or_ignore(report).await?),
        Some(old) if old.epoch > report.epoch => return Ok(()),
        Some(mut old) => {
            old.doc = report.clone();
            store.update(old).await?;
        }
    }
    services.publish_change::<SensorReport>(report.id);
    Ok(())
}
