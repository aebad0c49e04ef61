//! The parts of this crate depend on each other in one direction.

use std::path::Path;

use regex::Regex;
use walkdir::WalkDir;

/// The top-level modules, lowest first. Each may use those of its own line and of the lines before.
const LAYERS: &[&[&str]] = &[
    &["builtin", "error", "kind", "pack_dir", "read", "stackstorm_dir", "system_user"],
    &["revisions"],
    &["checks"],
    &["file_schemas", "lint", "mentions", "secret_names"],
    &["registration"],
    &["install", "upgrade_review"],
    &["apply", "script_actions"],
    &["lib"],
];

fn layer(module: &str) -> usize {
    let found = LAYERS.iter().position(|layer| layer.contains(&module));
    found.unwrap_or_else(|| panic!("{module} is in no layer"))
}

#[test]
fn parts_depend_one_way() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("src");
    let exports = std::fs::read_to_string(root.join("lib.rs")).unwrap();
    let defining_module = |name: &str| {
        let export = Regex::new(&format!(r"pub use (?:crate::)?(\w+)::[^;]*\b{name}\b")).unwrap();
        export.captures(&exports).unwrap_or_else(|| panic!("{name} is in no layer"))[1].to_owned()
    };
    let import = Regex::new(r"(crate::|(?:super::)+)(?:(\w+)|\{([^}]*))").unwrap();
    let mut upward = Vec::new();
    let files = WalkDir::new(&root).into_iter().map(|entry| entry.unwrap().into_path());
    for file in files.filter(|file| file.extension().is_some_and(|extension| extension == "rs")) {
        let path = file.strip_prefix(&root).unwrap().with_extension("");
        let modules = Vec::from_iter(path.iter().map(|part| part.to_str().unwrap()).filter(|part| *part != "mod"));
        let text = std::fs::read_to_string(&file).unwrap();
        for found in import.captures_iter(text.split("mod tests {").next().unwrap()) {
            if &found[1] != "crate::" && found[1].matches("super").count() < modules.len() {
                continue;
            }
            for name in found.get(2).or(found.get(3)).unwrap().as_str().replace(',', " ").split_whitespace() {
                let used = if LAYERS.concat().contains(&name) { layer(name) } else { layer(&defining_module(name)) };
                if used > layer(modules[0]) {
                    upward.push(format!("{} uses {name}", path.display()));
                }
            }
        }
    }
    assert_eq!(upward, [""; 0]);
}
