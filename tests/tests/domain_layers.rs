//! Checks that the folders of the crate `domain` depend on each other in one direction.

use std::path::{Path, PathBuf};

/// Each folder may use those before it, and `services`, which holds the state of all.
const LAYERS: [&str; 14] = [
    "storage",
    "cluster",
    "access",
    "secrets",
    "hosts",
    "triggers",
    "datastore",
    "rendering",
    "outbox",
    "routes",
    "executions",
    "rules",
    "chat",
    "secret_upkeep",
];

fn entries(folder: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    std::fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path())
}

fn files(path: PathBuf) -> Vec<PathBuf> {
    if path.is_dir() { entries(&path).flat_map(files).collect() } else { vec![path] }
}

/// Returns the names that follow `crate::`, alone or in braces.
fn used_names(source: &str) -> impl Iterator<Item = &str> {
    let paths = source.split("crate::").skip(1).flat_map(|rest| match rest.strip_prefix('{') {
        Some(group) => group.split(';').next().unwrap().split(',').collect(),
        None => vec![rest],
    });
    paths.filter_map(|path| path.trim_start().split(|c: char| !c.is_alphanumeric() && c != '_').next())
}

#[test]
fn folders_use_only_lower_layers() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../operations/domain/src");
    for folder in entries(&root).filter(|path| path.is_dir() && !path.ends_with("services")) {
        let layer = LAYERS.iter().position(|name| folder.ends_with(name));
        let higher = &LAYERS[layer.unwrap_or_else(|| panic!("{} has no layer", folder.display())) + 1..];
        for file in files(folder) {
            let source = std::fs::read_to_string(&file).unwrap();
            assert_eq!(used_names(&source).find(|name| higher.contains(name)), None, "{}", file.display());
        }
    }
}

#[test]
fn stages_of_executions_use_only_earlier_ones() {
    const STAGES: [&str; 10] =
        ["record", "show", "pools", "basis", "control", "report", "wait", "admit", "start", "run"];
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../operations/domain/src/executions");
    let exports = std::fs::read_to_string(root.join("mod.rs")).unwrap();
    for folder in entries(&root).filter(|path| path.is_dir()) {
        let later = &STAGES[STAGES.iter().position(|name| folder.ends_with(name)).unwrap() + 1..];
        let mut forbidden = later.to_vec();
        for export in exports.split("pub use ").filter(|export| later.iter().any(|stage| export.starts_with(stage))) {
            let names = export.split(';').next().unwrap().rsplit("::").next().unwrap();
            forbidden.extend(names.split([',', '{', '}']).map(str::trim).filter(|name| !name.is_empty()));
        }
        for file in files(folder.clone()) {
            let source = std::fs::read_to_string(&file).unwrap();
            let code = String::from_iter(source.lines().filter(|line| !line.trim_start().starts_with("//")));
            let parent = if file == folder.join("mod.rs") { "super::" } else { "super::super::" };
            let code = code.replace("crate::executions::", "crate::").replace(parent, "crate::");
            assert_eq!(used_names(&code).find(|name| forbidden.contains(name)), None, "{}", file.display());
        }
    }
}
