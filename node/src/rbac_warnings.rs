//! Mistakes in RBAC definitions that are valid, but have no effect.

use std::path::Path;

use auth::rbac::Definitions;

const FOLDERS: [&str; 4] = ["roles", "assignments", "mappings", "users"];
/// Types of resources whose UIDs contain a pack and a name.
const PACK_CONTENT: [&str; 5] = ["action", "action_alias", "policy", "rule", "sensor_type"];

/// Returns a message for each mistake in the definitions that were read from `dir`. Blocks.
pub fn find(dir: &Path, definitions: &Definitions) -> Vec<String> {
    let entries = FOLDERS.iter().filter_map(|folder| dir.join(folder).read_dir().ok()).flatten().flatten();
    let skipped = entries.map(|entry| entry.path()).filter(|path| path.extension().is_some_and(|end| end == "yml"));
    let mut warnings: Vec<String> =
        skipped.map(|path| format!("{} is ignored: its name must end with .yaml", path.display())).collect();
    for role in &definitions.roles {
        for uid in role.permission_grants.iter().filter_map(|grant| grant.resource_uid.as_deref()) {
            warnings.extend(uid_mistake(uid).map(|mistake| format!("role \"{}\": \"{uid}\" {mistake}", role.name)));
        }
    }
    warnings
}

fn uid_mistake(uid: &str) -> Option<String> {
    let (kind, name) = uid.split_once(':')?;
    if name.contains('*') {
        return Some("is matched literally: resource_uid has no wildcards".to_owned());
    }
    (PACK_CONTENT.contains(&kind) && !name.contains(':')).then(|| format!("matches nothing: write {kind}:PACK:NAME"))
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
