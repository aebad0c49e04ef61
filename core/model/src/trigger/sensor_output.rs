//! Latest output of sensors, for the API. The logs of the nodes have all of it.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::resource::id::Id;
use crate::resource::{index, resource};
use crate::time::Timestamp;

/// Severity of a line. Standard output counts as information, standard error as a warning.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum SensorLogLevel {
    Info,
    Warning,
    Error,
}

/// Line that a sensor has printed or logged.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SensorLine {
    pub at: Timestamp,
    pub level: SensorLogLevel,
    pub text: String,
}

/// Consecutive lines of a sensor.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SensorOutput {
    pub id: Id,
    #[serde(rename = "ref")]
    pub reference: String,
    /// Name of the node that ran the sensor.
    pub node: String,
    /// When the lines began to be stored.
    pub since: Timestamp,
    pub lines: Vec<SensorLine>,
}

impl SensorOutput {
    /// Maximum number of a sensor's lines that the API returns.
    pub const MAX_LINES: usize = 1000;
    /// Number of lines after which a document gets no more.
    pub const DOCUMENT_LINES: usize = 100;
    /// Maximum number of documents that are kept for each sensor.
    pub const MAX_DOCUMENTS: u64 = 11;
}

resource!(SensorOutput: "sensor_output", |output| {
    "ref": Text = output.reference.as_str(),
    since: Int,
}, [index(&["ref", "since"])]);
