//! Assignment of sensors to sessions.
//!
//! Sensors are placed by rendezvous hashing with bounded load: a free sensor goes to the eligible node with the highest
//! score for it among those below the bound, `ceil(sensors / nodes)`. Held sensors stay where they are, and only those
//! above the bound move. So when a node joins, only its share moves, and when one leaves, only its own sensors do.
//!
//! A sensor that is pinned to nodes runs on one of those or not at all. It counts towards the bound, but isn't moved
//! because of it.
//!
//! A node may be dedicated to one sensor, if its session has the role `sensor:<ref>`. It runs only that sensor, and no
//! other node runs it meanwhile. Neither the node nor its sensor counts towards the bound.
//!
//! A sensor gets a new holder only after the old one has released it, which means that its process has stopped, or
//! after the holder's lease has expired (the session is suspended or ended).

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::command::{CommandError, Response};
use super::duties::Holder;
use super::{NodeId, SessionState, State, check_key, name_of};

pub const MAX_SENSORS: usize = 10_000;
pub const SENSORS_ROLE: &str = "sensors";
/// Prefix of the additional role of a node that runs only one sensor, followed by the sensor's ref.
pub const SENSOR_ROLE: &str = "sensor:";

/// Assignment of a sensor. Sensors that are neither held nor wanted are removed.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SensorState {
    /// Higher than the epochs of all earlier assignments of any sensor.
    pub epoch: u64,
    pub holder: Option<Holder>,
    /// The holder should stop and release the sensor.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub moves: bool,
    /// The sensor should no longer run; it is removed once its holder has stopped it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub unwanted: bool,
    /// Names of the only nodes that may run the sensor; if empty, any node may.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub nodes: BTreeSet<String>,
}

impl SensorState {
    pub(super) fn can_run_on(&self, name: &str) -> bool {
        self.nodes.is_empty() || self.nodes.contains(name)
    }
}

/// Nodes that can run sensors, and their load.
struct PlacementTargets {
    /// Number of sensors that each node keeps.
    load: BTreeMap<NodeId, usize>,
    /// Sensors with a dedicated node.
    dedicated: BTreeSet<String>,
    /// Maximum number of sensors on a node that may run any sensor; `None` without such a node.
    bound: Option<usize>,
}

impl SessionState {
    fn runs_sensors(&self) -> bool {
        self.is_eligible() && self.roles.contains(SENSORS_ROLE)
    }

    pub(super) fn dedicated_to(&self) -> Option<&str> {
        self.roles.iter().find_map(|role| role.strip_prefix(SENSOR_ROLE))
    }

    fn can_run(&self, sensor: &str, state: &SensorState, dedicated: &BTreeSet<String>) -> bool {
        match self.dedicated_to() {
            Some(only) => only == sensor,
            None => state.can_run_on(&self.name) && !dedicated.contains(sensor),
        }
    }
}

/// Score of a node for a sensor. It must never change, because all nodes have to compute the same placement.
fn score(sensor: &str, node: NodeId) -> u64 {
    // FNV-1a of the name, mixed with the node's id by the finalizer of splitmix64.
    let name = sensor
        .bytes()
        .fold(0xcbf2_9ce4_8422_2325_u64, |hash, byte| (hash ^ u64::from(byte)).wrapping_mul(0x0000_0100_0000_01b3));
    mix_bits(name ^ mix_bits(node))
}

const fn mix_bits(number: u64) -> u64 {
    let number = number.wrapping_add(0x9e37_79b9_7f4a_7c15);
    let number = (number ^ (number >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let number = (number ^ (number >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    number ^ (number >> 31)
}

impl State {
    pub(super) fn set_wanted_sensors(
        &mut self,
        revision: u64,
        refs: &BTreeSet<String>,
        pins: &BTreeMap<String, BTreeSet<String>>,
    ) -> Result<Response, CommandError> {
        if refs.len() > MAX_SENSORS || pins.len() > MAX_SENSORS {
            return Err(CommandError::LimitExceeded);
        }
        refs.iter().try_for_each(|sensor| check_key(sensor))?;
        if self.wants_sensors(refs, pins) {
            return Ok(Response::Done);
        }
        if revision != self.sensor_revision {
            return Err(CommandError::StaleCommand);
        }
        self.sensor_revision += 1;
        for (sensor, state) in &mut self.sensors {
            let unwanted = !refs.contains(sensor);
            if unwanted
                && !state.unwanted
                && let Some(Holder { node, .. }) = state.holder
            {
                log_change!(
                    self,
                    sensor,
                    node = format!("{node:x}"),
                    node_name = name_of(&self.sessions, node),
                    "sensor stop requested"
                );
            }
            state.unwanted = unwanted;
        }
        for sensor in refs {
            self.sensors.entry(sensor.clone()).or_default().nodes = pins.get(sensor).cloned().unwrap_or_default();
        }
        self.place_sensors();
        Ok(Response::Done)
    }

    /// Returns `true` if these are the sensors that should run, each on these nodes.
    pub fn wants_sensors(&self, refs: &BTreeSet<String>, pins: &BTreeMap<String, BTreeSet<String>>) -> bool {
        let nodes_of = |sensor: &String| pins.get(sensor).cloned().unwrap_or_default();
        self.wanted_sensors().eq(refs) && refs.iter().all(|sensor| self.sensors[sensor].nodes == nodes_of(sensor))
    }

    /// Sensors that should run, in order.
    pub fn wanted_sensors(&self) -> impl Iterator<Item = &String> {
        self.sensors.iter().filter(|(_, state)| !state.unwanted).map(|(sensor, _)| sensor)
    }

    pub(super) fn release_sensor(&mut self, sensor: &str, node: NodeId, epoch: u64) -> Result<Response, CommandError> {
        let state = self.sensors.get_mut(sensor).ok_or(CommandError::SensorNotHeld)?;
        if state.epoch != epoch || state.holder.is_none_or(|holder| holder.node != node) {
            return Err(CommandError::SensorNotHeld);
        }
        state.holder = None;
        state.moves = false;
        self.place_sensors();
        Ok(Response::Done)
    }

    /// Removes the sensors of a session that was suspended or ended; the caller places them again.
    pub(super) fn drop_sensors(&mut self, gone: Holder) {
        for state in self.sensors.values_mut() {
            if state.holder == Some(gone) {
                state.holder = None;
                state.moves = false;
            }
        }
    }

    /// Removes unwanted sensors, assigns free ones, and requests the release of those that should move.
    pub(super) fn place_sensors(&mut self) {
        self.sensors.retain(|_, state| state.holder.is_some() || !state.unwanted);
        let mut targets = self.targets();
        if targets.load.is_empty() {
            // No node could take over, so sensors stay where they are.
            self.sensors.values_mut().for_each(|state| state.moves = false);
            return;
        }
        let moving = self.choose_moves(&mut targets);
        for (sensor, state) in self.sensors.iter_mut().filter(|(_, state)| state.holder.is_some() && !state.unwanted) {
            let moves = moving.contains(sensor);
            if moves
                && !state.moves
                && let Some(Holder { node, .. }) = state.holder
            {
                log_change!(
                    self,
                    sensor,
                    node = format!("{node:x}"),
                    node_name = name_of(&self.sessions, node),
                    "sensor stop requested"
                );
            }
            state.moves = moves;
        }
        self.give_free_sensors(&mut targets);
    }

    fn targets(&self) -> PlacementTargets {
        let nodes = || self.sessions.iter().filter(|(_, session)| session.runs_sensors());
        let dedicated: BTreeSet<String> =
            nodes().filter_map(|(_, session)| session.dedicated_to()).map(str::to_owned).collect();
        let for_all = nodes().filter(|(_, session)| session.dedicated_to().is_none()).count();
        let wanted = self.sensors.iter().filter(|(sensor, state)| !state.unwanted && !dedicated.contains(*sensor));
        let bound = (for_all > 0).then(|| wanted.count().div_ceil(for_all));
        PlacementTargets { load: nodes().map(|(&node, _)| (node, 0)).collect(), dedicated, bound }
    }

    /// Chooses the held sensors that should move: those on nodes that may not run them, and those above the bound. Counts
    /// the others as load of their nodes.
    fn choose_moves(&self, targets: &mut PlacementTargets) -> BTreeSet<String> {
        let mut moves = BTreeSet::new();
        let mut movable: BTreeMap<NodeId, Vec<(bool, u64, &String)>> = BTreeMap::new();
        for (sensor, state) in &self.sensors {
            let Some(holder) = state.holder.filter(|_| !state.unwanted) else { continue };
            let is_dedicated = targets.dedicated.contains(sensor);
            let session = self.sessions.get(&holder.node);
            let suits = session.is_none_or(|session| session.can_run(sensor, state, &targets.dedicated));
            match targets.load.get_mut(&holder.node) {
                Some(load) if suits => {
                    *load += 1;
                    if state.nodes.is_empty() && !is_dedicated {
                        // Sensors that are already moving come first, then those with the lowest score on the node.
                        let score = score(sensor, holder.node);
                        movable.entry(holder.node).or_default().push((!state.moves, score, sensor));
                    }
                }
                // The node gets no sensors any more, but no other one could run this one.
                None if suits && !is_dedicated && targets.bound.is_none() => {}
                _ => {
                    moves.insert(sensor.clone());
                }
            }
        }
        for (node, mut sensors) in movable {
            let Some(load) = targets.load.get_mut(&node) else { continue };
            let above = targets.bound.map_or(0, |bound| load.saturating_sub(bound));
            sensors.sort_unstable();
            for (_, _, sensor) in sensors.into_iter().take(above) {
                moves.insert(sensor.clone());
                *load -= 1;
            }
        }
        moves
    }

    fn give_free_sensors(&mut self, targets: &mut PlacementTargets) {
        // Sensors that only some nodes can run come first.
        let free = self.sensors.iter().filter(|(_, state)| state.holder.is_none());
        let mut free: Vec<(bool, String)> = free
            .map(|(sensor, state)| (state.nodes.is_empty() && !targets.dedicated.contains(sensor), sensor.clone()))
            .collect();
        free.sort_unstable();
        for (is_bounded, sensor) in &free {
            let Some(state) = self.sensors.get_mut(sensor) else { continue };
            let suits = |node: &NodeId| {
                self.sessions.get(node).is_some_and(|session| session.can_run(sensor, state, &targets.dedicated))
            };
            let has_room = |load: usize| !is_bounded || targets.bound.is_some_and(|bound| load < bound);
            let below = targets.load.iter().filter(|(node, load)| has_room(**load) && suits(node));
            let below = below.map(|(&node, _)| node);
            let Some(node) = below.max_by_key(|&node| (score(sensor, node), node)) else { continue };
            let Some(session) = self.sessions.get(&node) else { continue };
            self.last_sensor_epoch += 1;
            state.epoch = self.last_sensor_epoch;
            state.holder = Some(Holder { node, session: session.epoch });
            state.moves = false;
            *targets.load.entry(node).or_default() += 1;
            log_change!(
                self,
                sensor,
                node = format!("{node:x}"),
                node_name = name_of(&self.sessions, node),
                epoch = state.epoch,
                "sensor assigned"
            );
        }
    }
}
