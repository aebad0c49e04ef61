//! Last reported state of each sensor, for the API and the command line.

use serde::{Deserialize, Serialize};

use crate::resource::id::Id;
use crate::resource::names::named_enum;
use crate::resource::{index, resource};
use crate::time::Timestamp;

named_enum! {
    pub enum SensorState {
        /// Owned, but disabled, unknown, without a valid lease, or without anything to do.
        Idle = "idle",
        Starting = "starting",
        Running = "running",
        /// The process runs, but its last polls have failed.
        Failing = "failing",
        /// The process failed, and is restarted after a delay.
        BackingOff = "backing-off",
        /// The process ended with success and stays stopped until the sensor changes.
        Exited = "exited",
        Stopping = "stopping",
        /// The store has seen a newer owner.
        Deposed = "deposed",
        /// The node no longer runs the sensor.
        Stopped = "stopped",
    }
}

/// A sensor's report, written by its node on each change. A report of an older epoch doesn't replace a newer one.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct SensorReport {
    /// Derived from the ref.
    pub id: Id,
    #[serde(rename = "ref")]
    pub reference: String,
    pub node: String,
    /// Epoch of the lease under which the sensor runs.
    pub epoch: u64,
    pub state: SensorState,
    /// When the sensor entered this state.
    pub since: Timestamp,
    pub pid: Option<i32>,
    /// Number of restarts under this epoch.
    pub restarts: u64,
    pub last_error: Option<String>,
}

impl SensorReport {
    pub fn derive_id(reference: &str) -> Id {
        Id::of_content(format!("sensor report {reference}").as_bytes())
    }
}

resource!(SensorReport: "sensor_reports", |report| { "ref": Text = report.reference.as_str() }, [index(&["ref"])]);
