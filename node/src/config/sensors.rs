//! Assignment of sensors to nodes.

use std::collections::BTreeMap;
use std::path::PathBuf;

use sensors::Partition;
use sensors::partition::Ranges;
use serde::{Deserialize, Serialize};

use super::ConfigError;
use super::error::require;

/// StackStorm's partition providers.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Provider {
    /// Sensors are balanced over all nodes with the role.
    Default,
    KvStore,
    File,
    Hash,
}

/// Settings for sensors. All but `user` and `only` must be the same on all nodes of a cluster.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Sensors {
    pub partition_provider: Provider,
    /// For `file`: a YAML file with a list of sensor references for each node name.
    pub partition_file: Option<PathBuf>,
    /// For `hash`: hash ranges by node name.
    pub hash_ranges: BTreeMap<String, String>,
    /// User that runs sensors on a node that runs as root; the user of Python actions by default.
    pub user: Option<String>,
    /// Single-sensor mode: the one sensor that this node runs. Other nodes don't run it meanwhile.
    pub only: Option<String>,
}

impl Sensors {
    pub(super) fn check(&self) -> Result<(), ConfigError> {
        let has_file = self.partition_provider != Provider::File || self.partition_file.is_some();
        require(has_file, "sensors.partition_file", "is required with `sensors.partition_provider` = \"file\"")?;
        let has_ranges = self.partition_provider != Provider::Hash || !self.hash_ranges.is_empty();
        require(has_ranges, "sensors.hash_ranges", "is required with `sensors.partition_provider` = \"hash\"")?;
        for (node, ranges) in &self.hash_ranges {
            ranges
                .parse::<Ranges>()
                .map_err(|error| ConfigError::key("sensors.hash_ranges", format!("node {node}: {error}")))?;
        }
        Ok(())
    }

    /// Returns the partition settings, which must have passed `check`.
    pub fn partition(&self) -> Partition {
        let ranges = |(node, text): (&String, &String)| Some((node.clone(), text.parse().ok()?));
        match self.partition_provider {
            Provider::Default => Partition::None,
            Provider::KvStore => Partition::KeyValue,
            Provider::File => self.partition_file.clone().map_or(Partition::None, Partition::File),
            Provider::Hash => Partition::Hash(self.hash_ranges.iter().filter_map(ranges).collect()),
        }
    }
}
