//! Mistakes in RBAC definitions that are valid, but don't do what they seem to.

use std::path::Path;

use auth::rbac::{Definitions, role_warnings};

const FOLDERS: [&str; 5] = ["roles", "assignments", "mappings", "users", "teams"];

/// Returns a message for each mistake in the definitions that were read from `dir`. Blocks.
pub fn find(dir: &Path, definitions: &Definitions) -> Vec<String> {
    let entries = FOLDERS.iter().filter_map(|folder| dir.join(folder).read_dir().ok()).flatten().flatten();
    let skipped = entries.map(|entry| entry.path()).filter(|path| path.extension().is_some_and(|end| end == "yml"));
    let mut warnings: Vec<String> =
        skipped.map(|path| format!("{} is ignored: its name must end with .yaml", path.display())).collect();
    for role in &definitions.roles {
        warnings.extend(role_warnings(&role.name, &role.permission_grants));
    }
    warnings
}

#[cfg(test)]
mod tests {
    #[test]
    fn skipped_files_and_grants_on_nothing_are_named() {
        let dir = tempfile::tempdir().unwrap();
        let grants = ["pack:shop", "action:shop:order", "action:shop.order", "action:shop:*"]
            .map(|uid| serde_json::json!({"resource_uid": uid, "permission_types": ["action_view"]}));
        let role = serde_json::json!({"name": "ops", "permission_grants": grants}).to_string();
        std::fs::create_dir(dir.path().join("roles")).unwrap();
        for file in ["roles/ops.yaml", "roles/other.yml"] {
            std::fs::write(dir.path().join(file), &role).unwrap();
        }
        let found = super::find(dir.path(), &auth::rbac::definitions::read(dir.path()).unwrap());
        assert_eq!(found.len(), 3, "{found:?}");
        for (warning, part) in found.iter().zip(["other.yml is ignored", "action:PACK:NAME", "no wildcards"]) {
            assert!(warning.contains(part), "{warning}");
        }
    }
}
