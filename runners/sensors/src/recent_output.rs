//! Stores the latest lines of this node's sensors, for the API.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use domain::Services;
use domain::secrets::masking::{Masker, SecretTexts};
use model::{Clock, Id, Resource, SensorLine, SensorLogLevel, SensorOutput, Versioned};
use parking_lot::Mutex;
use store::{Order, Query, StoreError, StoreExt};

/// Maximum length of a stored line in characters.
const MAX_LINE_CHARS: usize = 2000;

/// Lines that are not stored yet, by sensor.
#[derive(Clone)]
pub struct RecentOutput {
    clock: Arc<dyn Clock>,
    lines: Arc<Mutex<BTreeMap<String, VecDeque<SensorLine>>>>,
    maskers: Arc<Mutex<BTreeMap<String, Arc<Masker>>>>,
}

impl RecentOutput {
    pub fn new(clock: Arc<dyn Clock>) -> Self {
        Self { clock, lines: Arc::default(), maskers: Arc::default() }
    }

    /// Masks these secrets, instead of former ones, in the lines that a sensor adds from now on.
    pub fn hide(&self, sensor: &str, secrets: &SecretTexts) {
        self.maskers.lock().insert(sensor.to_owned(), Arc::new(Masker::new(secrets)));
    }

    /// Masks a sensor's secrets in a text.
    pub fn mask(&self, sensor: &str, text: &str) -> String {
        let masker = self.maskers.lock().get(sensor).cloned();
        masker.map_or_else(|| text.to_owned(), |masker| masker.mask_text(text))
    }

    /// Adds a line. If a sensor prints faster than its lines are stored, the oldest ones are dropped.
    pub fn add(&self, sensor: &str, level: SensorLogLevel, text: &str) {
        let text = self.mask(sensor, text);
        let line = SensorLine { at: self.clock.now(), level, text: text.chars().take(MAX_LINE_CHARS).collect() };
        let mut all = self.lines.lock();
        let lines = all.entry(sensor.to_owned()).or_default();
        if lines.len() == SensorOutput::MAX_LINES {
            lines.pop_front();
        }
        lines.push_back(line);
    }

    fn take(&self) -> BTreeMap<String, VecDeque<SensorLine>> {
        std::mem::take(&mut *self.lines.lock())
    }
}

/// Writes the lines to the store.
pub struct OutputWriter {
    services: Arc<Services>,
    node: String,
    recent: RecentOutput,
    /// Latest document of each sensor, while it gets more lines.
    open: BTreeMap<String, Versioned<SensorOutput>>,
}

impl OutputWriter {
    pub fn new(services: Arc<Services>, node: String, recent: RecentOutput) -> Self {
        Self { services, node, recent, open: BTreeMap::new() }
    }

    /// Stores new lines; to be called regularly.
    pub async fn store_new(&mut self) {
        for (sensor, lines) in self.recent.take() {
            if let Err(error) = self.append(&sensor, lines.into()).await {
                tracing::debug!(sensor, %error, "some output of the sensor is only in the log");
            }
        }
    }

    async fn append(&mut self, sensor: &str, lines: Vec<SensorLine>) -> Result<(), StoreError> {
        let store = &self.services.store;
        let output = if let Some(mut output) = self.open.remove(sensor) {
            output.doc.lines.extend(lines);
            store.update(output).await?
        } else {
            let since = self.services.now();
            let (reference, node) = (sensor.to_owned(), self.node.clone());
            let doc = SensorOutput { id: Id::fresh(since), reference, node, since, lines };
            store.insert(&doc).await?;
            self.remove_old(sensor).await?;
            Versioned { rev: 1, doc }
        };
        if output.lines.len() < SensorOutput::DOCUMENT_LINES {
            self.open.insert(sensor.to_owned(), output);
        }
        Ok(())
    }

    async fn remove_old(&self, sensor: &str) -> Result<(), StoreError> {
        let old = Query::eq("ref", sensor).order(Order::Desc("since")).offset(SensorOutput::MAX_DOCUMENTS);
        for id in self.services.store.ids(SensorOutput::COLLECTION, &old).await? {
            self.services.store.remove::<SensorOutput>(id).await?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use domain::{Parts, Rbac, Settings};
    use model::SystemClock;
    use store::{SqliteOptions, SqliteStore};

    use super::*;

    #[tokio::test]
    async fn latest_lines_are_kept_in_order() {
        let clock = Arc::new(SystemClock);
        let directory = tempfile::tempdir().unwrap();
        let store = SqliteStore::open(SqliteOptions::new(directory.path().join("store.db"))).await.unwrap();
        let services = Services::new(Parts {
            clock: clock.clone(),
            ..Parts::single_node(Arc::new(store), Settings::default(), Rbac::Off)
        });
        let recent = RecentOutput::new(clock);
        let mut writer = OutputWriter::new(services.clone(), "n1".to_owned(), recent.clone());
        let stored = async || {
            let all = Query::eq("ref", "p.S").order(Order::Asc("since"));
            services.store.find_all::<SensorOutput>(&all).await.unwrap()
        };
        for text in ["one", "two"] {
            recent.add("p.S", SensorLogLevel::Info, text);
            writer.store_new().await;
        }
        let found = stored().await;
        assert_eq!(found.len(), 1, "the second line is added to the document of the first one");
        assert_eq!(found[0].lines.iter().map(|line| line.text.as_str()).collect::<Vec<_>>(), ["one", "two"]);
        for _ in 0..SensorOutput::MAX_DOCUMENTS + 2 {
            (0..SensorOutput::DOCUMENT_LINES).for_each(|n| recent.add("p.S", SensorLogLevel::Error, &n.to_string()));
            writer.store_new().await;
        }
        let found = stored().await;
        assert_eq!(found.len() as u64, SensorOutput::MAX_DOCUMENTS);
        assert!(found.iter().all(|output| output.lines[0].text == "0"), "the oldest documents are gone");
    }
}
