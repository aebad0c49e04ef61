//! Operations that callers request from the group.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use model::{Lease, Session};
use tokio::sync::watch;

use super::{RaftGroup, unexpected};
use crate::error::RaftError;
use crate::state::{Command, DutyState, RefusedCertificates, Response, Secret, SessionState, State};

/// Longest time that [`RaftGroup::drain`] waits for other nodes to take over its duties.
const HANDOVER_TIMEOUT: Duration = Duration::from_secs(1);

impl RaftGroup {
    /// Sets the sensors (by reference) that should run; others are stopped. `pins` restricts sensors to nodes. Any node
    /// may call this after a change of the content; repeating it changes nothing.
    ///
    /// # Errors
    /// [`StaleCommand`](crate::state::CommandError::StaleCommand) if another node has changed them meanwhile: the
    /// caller has to try again.
    pub async fn want_sensors(
        &self,
        refs: BTreeSet<String>,
        pins: BTreeMap<String, BTreeSet<String>>,
    ) -> Result<(), RaftError> {
        let known = self.inner.read_state(|state| (state.wants_sensors(&refs, &pins), state.sensor_revision));
        match known.unwrap_or_default() {
            (true, _) => Ok(()),
            (false, revision) => self.inner.propose(Command::WantSensors { revision, refs, pins }).await.map(drop),
        }
    }

    /// Sensors that this node should run, with their leases. When a sensor disappears from the map, stop it and call
    /// [`release_sensor`](Self::release_sensor). Like that of [`duty`](Self::duty), the value changes with every
    /// renewal.
    pub fn sensors(&self) -> watch::Receiver<Arc<BTreeMap<String, Lease>>> {
        self.inner.sensors.subscribe()
    }

    /// Reports that this node has stopped a sensor that it ran under this epoch, so that the next node can start it at
    /// once. From this call on the lease is not shown here again under that epoch. A failed release is repeated
    /// automatically; without one, the sensor is moved when its lease expires.
    ///
    /// # Errors
    /// [`SensorNotHeld`](crate::state::CommandError::SensorNotHeld) if the sensor was already released; nothing is left
    /// to do.
    pub async fn release_sensor(&self, sensor: &str, epoch: u64) -> Result<(), RaftError> {
        let node = self.inner.identity.node_id;
        self.inner.relinquished.lock().sensor(sensor, epoch);
        self.inner.publish_once();
        let command = Command::ReleaseSensor { sensor: sensor.to_owned(), node, epoch };
        self.inner.propose(command).await.map(|_| ())
    }

    /// Agrees on a value for the whole cluster: the first proposal under a name wins, and every caller gets it. Meant
    /// for secrets: at most 64 values of at most 16 KiB, which appear in no log and no status.
    pub async fn agree(&self, name: &str, proposal: Vec<u8>) -> Result<Vec<u8>, RaftError> {
        let command = Command::Agree { name: name.to_owned(), value: Secret::new(proposal) };
        match self.inner.propose(command).await? {
            Response::Agreed(value) => Ok(value.into_bytes()),
            other => Err(unexpected(&other)),
        }
    }

    /// Replaces an agreed value if it is `expected`, and returns the value that holds then. All members must have
    /// agreed on version 4.
    pub async fn replace_agreed(&self, name: &str, expected: Vec<u8>, value: Vec<u8>) -> Result<Vec<u8>, RaftError> {
        let (expected, value) = (Secret::new(expected), Secret::new(value));
        match self.inner.propose(Command::ReplaceAgreed { name: name.to_owned(), expected, value }).await? {
            Response::Agreed(value) => Ok(value.into_bytes()),
            other => Err(unexpected(&other)),
        }
    }

    /// Returns an agreed value, as far as this node knows it.
    pub fn agreed(&self, name: &str) -> Option<Vec<u8>> {
        self.inner.read_state(|state| state.agreed.get(name).cloned())?.map(Secret::into_bytes)
    }

    /// Returns the certificates of removed nodes, as far as this node knows them.
    pub fn refused_certificates(&self) -> RefusedCertificates {
        self.inner.lasting_facts().refused_certificates
    }

    /// Refuses the certificates of a name that were issued before a time, in seconds since 1970.
    pub async fn refuse_certificates(&self, name: &str, issued_before: u64) -> Result<(), RaftError> {
        self.inner.propose(Command::RefuseCertificates { name: name.to_owned(), issued_before }).await.map(drop)
    }

    /// Returns the version of commands that all members have agreed on. It never falls, even while the log is closed.
    pub fn agreed_version(&self) -> u16 {
        self.inner.read_state(State::agreed_version).unwrap_or(0).max(self.inner.lasting.read().version)
    }

    /// Hands over what this node holds, and stops new assignments; the session continues. For a planned stop, call this
    /// first, finish running work, then call [`shutdown`](Self::shutdown).
    ///
    /// Duties disappear from [`duty`](Self::duty) and move to other nodes at once. Sensors disappear from
    /// [`sensors`](Self::sensors) and must be released. The call returns when the duties have moved, after at most a
    /// second. What no other node can take over stays here. The call can be repeated, and its effect ends with the
    /// session.
    pub async fn drain(&self) -> Result<(), RaftError> {
        let epoch = self.inner.session.borrow().as_ref().map(|session| session.epoch).ok_or(RaftError::NoSession)?;
        let node = self.inner.identity.node_id;
        let mut changed = self.inner.notifier.lease_changes.subscribe();
        self.inner.propose(Command::DrainSession { node, epoch }).await?;
        let is_mine = |duty: &DutyState| duty.holder.is_some_and(|holder| holder.node == node);
        let hands_over = |state: &State| state.duties.values().any(|duty| is_mine(duty) && duty.wanted_by.is_some());
        let is_handed_over = |_: &()| self.inner.read_state(hands_over) != Some(true);
        let _ = tokio::time::timeout(HANDOVER_TIMEOUT, changed.wait_for(is_handed_over)).await;
        Ok(())
    }

    /// Makes this node's session hand over its duties and sensors, or take some again. Does nothing if it is so already.
    pub async fn set_draining(&self, is_draining: bool) -> Result<(), RaftError> {
        let epoch = self.inner.session.borrow().as_ref().map(|session| session.epoch).ok_or(RaftError::NoSession)?;
        let node = self.inner.identity.node_id;
        let command = match self.inner.read_state(|state| Some(state.sessions.get(&node)?.draining)).flatten() {
            Some(false) if is_draining => Command::DrainSession { node, epoch },
            Some(true) if !is_draining => Command::UndrainSession { node, epoch },
            _ => return Ok(()),
        };
        self.inner.propose(command).await.map(drop)
    }

    /// The cluster's id, which was generated when it was created.
    pub fn cluster_id(&self) -> &str {
        &self.inner.identity.cluster_id
    }

    /// Returns all live sessions, as far as this node knows; `None` while its own session is uncertain.
    pub fn live_sessions(&self) -> Option<Vec<Session>> {
        self.health_check().ok()?;
        let session = |session: &SessionState| Session { node: session.name.clone(), epoch: session.epoch };
        self.inner.read_state(|state| state.sessions.values().map(session).collect())
    }
}
