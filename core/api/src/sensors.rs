//! Sensor types, and the states and output of sensors.

use model::Timestamp;
pub use model::{SensorLine, SensorLogLevel, SensorState, SensorType};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use crate::endpoint::endpoints;
use crate::list::ListQuery;

endpoints! {
    ListSensorTypes: Api GET "/sensortypes", query: SensorTypeListQuery => Vec<SensorType>;
    GetSensorType { reference }: Api GET "/sensortypes/{ref}" => SensorType;
    UpdateSensorType { reference }: Api PUT "/sensortypes/{ref}", body: SensorTypeInput => SensorType;
    RestartSensor { reference }: Api POST "/sensortypes/{ref}/restart" => SensorType, status: ACCEPTED;
    GetSensorState { reference }: Api GET "/sensortypes/{ref}/state" => SensorStatus;
    GetSensorOutput { reference }: Api GET "/sensortypes/{ref}/output" => SensorOutput;
    ListSensorStates: Api GET "/sensor_states" => Vec<SensorReport>;
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct SensorTypeListQuery {
    #[serde(flatten)]
    pub list: ListQuery,
    /// `true` or `false`.
    pub enabled: Option<String>,
    pub name: Option<String>,
    pub pack: Option<String>,
    /// Only sensors that have the trigger type with this ref.
    pub trigger: Option<String>,
}

/// A change of a sensor. Other fields are ignored.
#[skip_serializing_none]
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct SensorTypeInput {
    /// `false` by default.
    pub enabled: Option<bool>,
}

/// The last report on a sensor, if there is one.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(untagged)]
pub enum SensorStatus {
    Reported(SensorReport),
    Unreported(UnreportedSensor),
}

/// The last report of the node that runs a sensor.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct SensorReport {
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

impl From<model::SensorReport> for SensorReport {
    fn from(report: model::SensorReport) -> Self {
        let model::SensorReport { id: _, reference, node, epoch, state, since, pid, restarts, last_error } = report;
        Self { reference, node, epoch, state, since, pid, restarts, last_error }
    }
}

/// A sensor on which no node has reported.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct UnreportedSensor {
    #[serde(rename = "ref")]
    pub reference: String,
    pub state: UnknownSensorState,
}

#[derive(Debug, Clone, Copy, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
#[schemars(inline)]
pub enum UnknownSensorState {
    Unknown,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct SensorOutput {
    #[serde(rename = "ref")]
    pub reference: String,
    /// The last lines that the sensor has printed or logged, oldest first.
    pub lines: Vec<SensorLine>,
}
