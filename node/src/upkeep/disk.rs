//! Watches the free space in the data directory: warns early, and stops new work while the reserve is in use.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use model::cluster::node_warning::{NodeWarning, WarningTopic};
use store::Store;

use super::reserve::{self, Space};
use super::warnings::Warnings;
use crate::config::Config;

const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// On a small disk, the reserve and the space that causes a warning are each at most one byte in this many.
const DISK_DIVISOR: u64 = 10;
const MIB: u64 = 1 << 20;

#[derive(Debug, Clone)]
pub struct DiskWatch {
    dir: PathBuf,
    warn_below: u64,
    /// `None` if the store is on a server.
    reserve: Option<u64>,
}

impl DiskWatch {
    pub fn new(config: &Config) -> Self {
        let reserve = config.store.is_embedded().then_some(config.node.disk_reserve);
        Self { dir: config.node.data_dir.clone(), warn_below: config.node.disk_warning, reserve }
    }

    /// Never returns.
    pub async fn run(self, store: Arc<dyn Store>, warnings: Warnings) {
        let mut was_low = false;
        loop {
            let own = self.clone();
            if let Ok(Some((space, missing))) = tokio::task::spawn_blocking(move || own.measure()).await {
                metrics::gauge!("squall_disk_free_bytes").set(space.free as f64);
                store.set_low_on_space(missing.is_some());
                let warning = self.judge(space, missing, was_low);
                was_low = warning.is_some();
                warnings.set(WarningTopic::Disk, warning);
            }
            tokio::time::sleep(CHECK_INTERVAL).await;
        }
    }

    /// Returns the space, and what must be freed on a full disk. Blocks.
    fn measure(&self) -> Option<(Space, Option<u64>)> {
        let space = Space::of(&self.dir)?;
        let missing = self.reserve.and_then(|size| {
            let adjusted = reserve::adjust(&self.dir, size.min(space.total / DISK_DIVISOR), space.usable);
            adjusted.inspect_err(|error| tracing::debug!(%error, "can't adjust the disk's reserve")).ok()?
        });
        Some((space, missing))
    }

    fn judge(&self, space: Space, missing: Option<u64>, was_low: bool) -> Option<NodeWarning> {
        let advice = match self.reserve {
            Some(_) => "Delete other files, or old history with `squall purge executions --older-than 30d`.",
            None => "Delete files, or enlarge the disk.",
        };
        if let Some(missing) = missing {
            let text =
                format!("The node accepts no new work until {} MiB more are free. {advice}", missing.div_ceil(MIB));
            return Some(NodeWarning::new("Disk full", text));
        }
        let limit = self.warn_below.min(space.total / DISK_DIVISOR);
        // Space that hovers around the limit is one warning.
        let limit = if was_low { limit + limit / 4 } else { limit };
        let text = format!("The disk of the data directory has {} MiB free. {advice}", space.free / MIB);
        (space.free < limit).then(|| NodeWarning::new("Disk space low", text))
    }
}
