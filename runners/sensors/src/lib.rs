//! The sensor container: the role that runs the sensors which this node owns.
//!
//! The Raft group assigns sensors to nodes. This role receives the node's leases through a watch channel and runs
//! exactly those sensors. It stops a sensor that is no longer among them with SIGTERM and then SIGKILL, and calls
//! `release`.
//!
//! The events of a sensor are accepted from at most one node at a time:
//! * A process is killed, or ends itself, before its lease expires by the node's monotonic clock.
//! * Events are stored under the fence `sensor:<ref>` with the lease's epoch. It is raised before the process starts,
//!   and from then on the store rejects the previous owner's events.
//! * An owner whose events are rejected kills its process, and waits for a new lease.
//!
//! The [`container`] runs a supervisor for each lease. That starts the sensor's process (`launch`), serves its connection
//! in messages of the [`protocol`] (docs/reference/sensor-protocol.md), stores its events (`dispatching`), and starts it again after
//! failures ([`respawn`]) and changes. Processes and warm Python interpreters are those of `runners`, as for actions.

mod connection;
pub mod container;
mod dispatching;
pub mod enabled;
mod file_watch;
mod launch;
mod outbox;
mod output;
mod pack_mirror;
pub mod partition;
mod poll_errors;
mod pools;
pub mod protocol;
mod python_nodes;
mod recent_output;
pub mod respawn;
mod secret_watch;
mod specs;
pub mod states;
mod supervisor;
mod writable_view;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

pub use container::SensorContainer;
pub use enabled::{enabled_sensors, watch_enabled_sensors};
pub use partition::Partition;
pub use pools::{NodePools, restrict_to_pools};
pub use python_nodes::restrict_to_python_nodes;
pub use respawn::RespawnOptions;
pub use states::SensorStates;

use runners::host::{ApiAccess, PythonOptions};
use tokio::sync::watch;

/// Leases of the sensors that this node may run, by ref.
pub type Owned = Arc<BTreeMap<String, model::Lease>>;

/// Callback after a sensor that this node no longer owns has stopped, with its ref and the epoch of its lease.
pub type Release = Arc<dyn Fn(String, u64) + Send + Sync>;

/// Settings of a node's sensor container.
#[derive(Debug, Clone)]
pub struct SensorOptions {
    /// Settings of the Python host, the same as for actions; `sdk_path` is required.
    pub python: PythonOptions,
    /// Name of the node, for reports.
    pub node: String,
    pub api: ApiAccess,
    /// Page size of `list_values` (`api.max_page_size`).
    pub max_page_size: u64,
    /// Time between SIGTERM and SIGKILL.
    pub stop_grace: Duration,
    /// Safety margin: a process is killed this long before its lease expires.
    pub kill_margin: Duration,
    pub respawn: RespawnOptions,
    /// Interval between checks of the store and of the packs' files, in addition to those after events.
    pub reconcile: Duration,
    /// Time after which a process that supports heartbeats and gives no sign of life is killed and restarted.
    pub heartbeat_limit: Duration,
    /// Maximum size of a sensor's message in bytes.
    pub max_line: usize,
    /// Runs only this sensor, even if it is disabled, and ends when its process does.
    pub only: Option<String>,
}

impl Default for SensorOptions {
    fn default() -> Self {
        Self {
            python: PythonOptions::default(),
            node: "localhost".to_owned(),
            api: ApiAccess::default(),
            max_page_size: 100,
            stop_grace: Duration::from_secs(5),
            kill_margin: Duration::from_millis(100),
            respawn: RespawnOptions::default(),
            reconcile: Duration::from_secs(30),
            heartbeat_limit: Duration::from_secs(60),
            max_line: 4 << 20,
            only: None,
        }
    }
}

/// Waits for a change of the value; forever if its sender is gone.
async fn changed<T>(value: &mut watch::Receiver<T>) {
    if value.changed().await.is_err() {
        std::future::pending::<()>().await;
    }
}
