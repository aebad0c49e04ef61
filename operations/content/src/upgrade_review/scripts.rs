//! The changes that affect the scripts of actions.

use std::io::Read;
use std::path::Path;

use domain::Result;
use model::Action;

use super::Review;
use super::changes::Change;
use crate::error::blocking;
use crate::install::python::script_packages;
use crate::revisions::activation;

const LOCAL_SCRIPT_RUNNER: &str = "local-shell-script";
const MAX_FILE_BYTES: u64 = 1 << 20;

impl Review<'_> {
    pub(super) async fn script(&mut self, action: &Action) -> Result<()> {
        if action.runner_type != LOCAL_SCRIPT_RUNNER {
            return Ok(());
        }
        let Some(directory) = activation::directory(self.services, &action.pack).await? else { return Ok(()) };
        let file = directory.join("actions").join(&action.entry_point);
        if blocking(move || Ok(has_own_sources(&file))).await? {
            self.add("action", &action.reference, [Change::PackageSources]);
        }
        Ok(())
    }
}

/// Returns `true` if only a setting in a script's inline metadata keeps its packages from being installed. Blocks.
fn has_own_sources(file: &Path) -> bool {
    let mut bytes = Vec::new();
    let is_read = file.is_file()
        && std::fs::File::open(file).and_then(|file| file.take(MAX_FILE_BYTES).read_to_end(&mut bytes)).is_ok();
    let script = String::from_utf8_lossy(&bytes);
    is_read
        && script_packages::searched_python(&script).is_some()
        && script_packages::read(&script)
            .is_ok_and(|listed| !listed.requirements.is_empty() && listed.obstacle().is_some())
}
