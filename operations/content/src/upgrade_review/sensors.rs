//! The changes that affect sensors.

use std::io::Read;
use std::path::Path;

use domain::Result;
use model::SensorType;
use store::{Query, StoreExt};
use walkdir::WalkDir;

use super::Review;
use super::changes::Change;
use crate::error::blocking;
use crate::revisions::activation;

/// Limits of the search in one pack's `sensors/`.
const MAX_ENTRIES: usize = 2_000;
const MAX_FILE_BYTES: u64 = 1 << 20;

impl Review<'_> {
    pub(super) async fn sensors(&mut self, pack: &str) -> Result<()> {
        let sensors = self.services.store.find_all::<SensorType>(&Query::eq("pack", pack)).await?;
        for sensor in &sensors {
            self.add("sensor", &sensor.reference, sensor.poll_interval.map(|_| Change::FailingSensor));
        }
        if !sensors.is_empty()
            && let Some(directory) = activation::directory(self.services, pack).await?
            && blocking(move || Ok(reads_own_path(&directory.join("sensors")))).await?
        {
            self.add("pack", pack, [Change::SensorFile]);
        }
        Ok(())
    }
}

/// Returns `true` if a Python file below the folder mentions `__file__`. Blocks.
fn reads_own_path(folder: &Path) -> bool {
    let entries = WalkDir::new(folder).into_iter().take(MAX_ENTRIES).flatten();
    let mut files =
        entries.filter(|entry| entry.file_type().is_file() && entry.path().extension() == Some("py".as_ref()));
    files.any(|entry| {
        let mut code = Vec::new();
        let read = std::fs::File::open(entry.path()).and_then(|file| file.take(MAX_FILE_BYTES).read_to_end(&mut code));
        read.is_ok() && String::from_utf8_lossy(&code).contains("__file__")
    })
}
