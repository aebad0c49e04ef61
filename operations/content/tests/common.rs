//! Services that find the system packs, and further packs in a test's directory.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use domain::{Services, Settings};
use store::Store;
use test_services::single_node;

pub fn workspace() -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("../..")
}

/// Returns the runner types that a node registers.
fn runner_types() -> Vec<&'static str> {
    let workflows = [
        include_str!("../../../runners/src/workflows/orquesta.json"),
        include_str!("../../../runners/src/workflows/action_chain.json"),
        include_str!("../../../runners/src/workflows/mistral.json"),
    ];
    runners::registry::declarations().into_iter().chain(workflows).collect()
}

/// Creates the directory `packs` in `dir`, and returns services that keep their files there.
pub fn pack_services(dir: &Path, store: Arc<dyn Store>) -> Arc<Services> {
    std::fs::create_dir_all(dir.join("packs")).unwrap();
    let settings = Settings {
        pack_dirs: vec![workspace().join("packs"), dir.join("packs")],
        base_path: dir.to_owned(),
        runner_types: runner_types(),
        ..Settings::default()
    };
    single_node(store, settings)
}
