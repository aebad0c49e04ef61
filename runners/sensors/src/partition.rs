//! Sensor partitions, as in StackStorm: configured restrictions of sensors to certain nodes. Sensors that no partition
//! names may run on any node and are balanced among them.
//!
//! The partition must be configured identically on all nodes, since any of them may report it to the group.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use content::pack_dir::{ReadError, read_yaml};
use md5::{Digest, Md5};
use model::{KeyValue, Scope};
use store::{Condition, Query, Store, StoreError, StoreExt};

/// Names of the permitted nodes, by the ref of the sensor.
pub type Pins = BTreeMap<String, BTreeSet<String>>;

/// Suffix of the datastore keys that hold a node's sensors.
const KEY: &str = "sensor_partition";

/// Upper bound of the hashes, exclusive.
const END: u64 = 1 << 32;

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub enum Partition {
    #[default]
    None,
    /// Keys `<node>.sensor_partition` in the datastore, with comma-separated refs.
    KeyValue,
    /// YAML file with a list of refs for each node. An empty list stands for all sensors.
    File(PathBuf),
    /// Ranges of [`hash`] for each node.
    Hash(BTreeMap<String, Ranges>),
}

/// Reason why the source of a partition yields no restrictions.
#[derive(Debug, thiserror::Error)]
pub enum PartitionError {
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error("sensor partition {}: {error}", path.display())]
    UnreadableFile { path: PathBuf, error: ReadError },
    #[error("sensor partition {}: {error}", path.display())]
    InvalidFile { path: PathBuf, error: serde_json::Error },
    #[error("sensor partition {}: {error}", path.display())]
    Aborted { path: PathBuf, error: tokio::task::JoinError },
}

impl Partition {
    /// Reads the restrictions for these sensors and nodes. Fails if the source can't be read or is invalid.
    pub async fn pins(
        &self,
        store: &dyn Store,
        sensors: &BTreeSet<String>,
        nodes: &[String],
    ) -> Result<Pins, PartitionError> {
        let mut pins = Pins::new();
        let mut pin = |sensor: &str, node: &str| {
            if sensors.contains(sensor) {
                pins.entry(sensor.to_owned()).or_default().insert(node.to_owned());
            }
        };
        match self {
            Self::None => {}
            Self::KeyValue => {
                for node in nodes {
                    let name = Condition::Eq("name", format!("{node}.{KEY}").into());
                    let query = Query::eq("scope", Scope::System.as_str()).and(name);
                    let found = store.find_all::<KeyValue>(&query).await?;
                    let refs = found.iter().flat_map(|pair| pair.doc.value.split(','));
                    refs.map(str::trim).for_each(|sensor| pin(sensor, node));
                }
            }
            Self::File(path) => {
                let read = path.clone();
                let read = tokio::task::spawn_blocking(move || read_yaml(&read)).await;
                let read = read.map_err(|error| PartitionError::Aborted { path: path.clone(), error })?;
                let by_node = read.map_err(|error| PartitionError::UnreadableFile { path: path.clone(), error })?;
                let by_node: BTreeMap<String, Option<Vec<String>>> = serde_json::from_value(by_node)
                    .map_err(|error| PartitionError::InvalidFile { path: path.clone(), error })?;
                for (node, refs) in by_node {
                    let refs = refs.unwrap_or_default();
                    if refs.is_empty() {
                        sensors.iter().for_each(|sensor| pin(sensor, &node));
                    }
                    refs.iter().for_each(|sensor| pin(sensor, &node));
                }
            }
            Self::Hash(ranges) => {
                for (node, ranges) in ranges {
                    sensors.iter().filter(|sensor| ranges.contains(hash(sensor))).for_each(|sensor| pin(sensor, node));
                }
            }
        }
        Ok(pins)
    }
}

/// Half-open ranges of hashes, such as `0..1024|MIN..MAX`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Ranges(Vec<(u64, u64)>);

impl Ranges {
    pub fn contains(&self, hash: u32) -> bool {
        self.0.iter().any(|(start, end)| (*start..*end).contains(&u64::from(hash)))
    }
}

impl std::str::FromStr for Ranges {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let bound = |text: &str| match text.trim() {
            text if text.eq_ignore_ascii_case("MIN") => Some(0),
            text if text.eq_ignore_ascii_case("MAX") => Some(END),
            text => text.parse::<i128>().ok().map(|number| number.clamp(0, i128::from(END)) as u64),
        };
        let range = |text: &str| {
            let (start, end) = text.split_once("..")?;
            let (start, end) = (bound(start)?, bound(end)?);
            (start <= end).then_some((start, end))
        };
        let ranges = text.split('|').map(|part| range(part).ok_or_else(|| format!("\"{part}\" is not a hash range")));
        Ok(Self(ranges.collect::<Result<_, _>>()?))
    }
}

/// Returns StackStorm's hash of a sensor's ref.
pub fn hash(reference: &str) -> u32 {
    let digest: [u8; 16] = Md5::digest(reference.as_bytes()).into();
    let digits = u128::from_be_bytes(digest).to_string();
    digits.bytes().rev().fold(0_u32, |hash, digit| {
        let high = hash & 0xf800_0000;
        (hash << 5) ^ (high >> 27) ^ u32::from(digit - b'0')
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use store::sqlite::{SqliteOptions, SqliteStore};

    fn set(items: &[&str]) -> BTreeSet<String> {
        items.iter().map(|item| (*item).to_owned()).collect()
    }

    fn pins(items: &[(&str, &[&str])]) -> Pins {
        items.iter().map(|(sensor, nodes)| ((*sensor).to_owned(), set(nodes))).collect()
    }

    /// The expected values are those of StackStorm.
    #[test]
    fn the_known_hashes() {
        for (reference, wanted) in [
            ("examples.SampleSensor", 4_026_535_470),
            ("examples.SamplePollingSensor", 546_828_322),
            ("linux.FileWatchSensor", 1_562_168_054),
            ("pack1.Sensor1", 2_061_582_310),
            ("generic.SensorOne", 3_105_493_290),
            ("p.S", 791_950_240),
        ] {
            assert_eq!(hash(reference), wanted, "{reference}");
        }
    }

    #[test]
    fn ranges_are_read() {
        for (text, wanted) in [
            ("0..1024", Some(vec![(0, 1024)])),
            ("MIN..2147483648", Some(vec![(0, 1 << 31)])),
            ("-5..10", Some(vec![(0, 10)])),
            ("0..99999999999", Some(vec![(0, END)])),
            (" 5 .. 5 | min..max", Some(vec![(5, 5), (0, END)])),
            ("10..5", None),
            ("a..b", None),
            ("1-5", None),
        ] {
            assert_eq!(text.parse::<Ranges>().ok(), wanted.map(Ranges), "{text}");
        }
        let ranges: Ranges = "1..3|5..6".parse().unwrap();
        assert_eq!((0..8).filter(|hash| ranges.contains(*hash)).collect::<Vec<_>>(), [1, 2, 5]);
    }

    #[tokio::test]
    async fn each_way_to_divide() {
        let directory = tempfile::tempdir().unwrap();
        let store = SqliteStore::open(SqliteOptions::new(directory.path().join("store.db"))).await.unwrap();
        let sensors = set(&["p.S", "pack1.Sensor1", "generic.SensorOne"]);
        let nodes = ["n1".to_owned(), "n2".to_owned(), "n3".to_owned()];
        let of = async |partition: Partition| partition.pins(&store, &sensors, &nodes).await;
        assert_eq!(of(Partition::None).await.unwrap(), Pins::new());

        let ranges = |text: &str| text.parse::<Ranges>().unwrap();
        let by_hash = BTreeMap::from([
            ("n1".to_owned(), ranges("MIN..2147483648")),
            ("n2".to_owned(), ranges("700000000..800000000|3000000000..3200000000")),
        ]);
        let wanted = pins(&[("generic.SensorOne", &["n2"]), ("p.S", &["n1", "n2"]), ("pack1.Sensor1", &["n1"])]);
        assert_eq!(of(Partition::Hash(by_hash)).await.unwrap(), wanted);

        let file = directory.path().join("partition.yaml");
        std::fs::write(&file, "n1:\n  - p.S\n  - gone.Sensor\nn2: []\n").unwrap();
        let wanted = pins(&[("generic.SensorOne", &["n2"]), ("p.S", &["n1", "n2"]), ("pack1.Sensor1", &["n2"])]);
        assert_eq!(of(Partition::File(file.clone())).await.unwrap(), wanted);
        for bad in ["- p.S\n", "n1: p.S\n", "n1: [5]\n"] {
            std::fs::write(&file, bad).unwrap();
            assert!(of(Partition::File(file.clone())).await.unwrap_err().to_string().contains("partition.yaml"));
        }
        assert!(of(Partition::File(directory.path().join("none"))).await.is_err());

        for (name, value) in [("n1.sensor_partition", " p.S , pack1.Sensor1,"), ("n2.sensor_partition", "")] {
            let pair: KeyValue = serde_json::from_value(serde_json::json!({
                "id": model::Id::fresh(model::Timestamp::from_micros(0)), "name": name, "value": value,
                "uid": KeyValue::uid_of(Scope::System, name), "scope": "st2kv.system",
            }))
            .unwrap();
            store.insert(&pair).await.unwrap();
        }
        assert_eq!(of(Partition::KeyValue).await.unwrap(), pins(&[("p.S", &["n1"]), ("pack1.Sensor1", &["n1"])]));
    }
}
