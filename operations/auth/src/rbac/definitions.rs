//! Files that define roles, assignments, group mappings, users and teams: `roles/`, `assignments/`, `mappings/`,
//! `users/` and `teams/` below one directory.
//!
//! All files are read and checked before anything is changed. The first error ends the reading and names its file.

use std::collections::BTreeSet;
use std::path::Path;

pub use api::rbac::{AssignmentFile, Definitions, MappingFile, RoleFile, UserFile};
use model::PermissionGrant;
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::SYSTEM_ROLES;
use super::permissions::{Permission, ResourceKind, globals};
use super::teams::check_teams;

/// Maximum size of a file in bytes.
const MAX_FILE: u64 = 1024 * 1024;

/// Error in the definitions; the text says where.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct DefinitionError(pub String);

fn error(text: impl Into<String>) -> DefinitionError {
    DefinitionError(text.into())
}

/// Reads and checks the files below `root`. Blocks.
pub fn read(root: &Path) -> Result<Definitions, DefinitionError> {
    if !root.is_dir() {
        return Err(error(format!("there is no directory {}", root.display())));
    }
    let all = Definitions {
        roles: files(root, "roles", "Role definition")?,
        assignments: files(root, "assignments", "Role assignment")?,
        mappings: files(root, "mappings", "Group to role map")?,
        users: files(root, "users", "User")?,
        teams: root.join("teams").is_dir().then(|| files(root, "teams", "Team")).transpose()?,
    };
    check(&all)?;
    Ok(all)
}

/// Checks names, grants and references. Definitions that a client sends must pass this check as well.
pub fn check(definitions: &Definitions) -> Result<(), DefinitionError> {
    let mut names = BTreeSet::new();
    for role in &definitions.roles {
        if SYSTEM_ROLES.contains(&role.name.as_str()) {
            return Err(error(format!("Role \"{}\" is a system role and can't be redefined", role.name)));
        }
        if role.name.is_empty() {
            return Err(error("a role without a name"));
        }
        if !names.insert(role.name.as_str()) {
            return Err(error(format!("Duplicate definition file found for role \"{}\"", role.name)));
        }
        role.permission_grants.iter().try_for_each(|grant| check_grant(&role.name, grant))?;
    }
    let enabled: BTreeSet<&str> = definitions
        .roles
        .iter()
        .filter(|role| role.enabled)
        .map(|role| role.name.as_str())
        .chain(SYSTEM_ROLES)
        .collect();
    let users =
        definitions.assignments.iter().map(|file| ("user", &file.username, &file.roles, file.enabled, &file.file_path));
    let groups =
        definitions.mappings.iter().map(|file| ("group", &file.group, &file.roles, file.enabled, &file.file_path));
    let mut seen = BTreeSet::new();
    for (kind, name, roles, is_enabled, path) in users.chain(groups) {
        if !seen.insert((kind, name)) {
            return Err(error(format!("Duplicate definition file found for {kind} \"{name}\"")));
        }
        if path == model::RoleAssignment::DIRECT_SOURCE {
            return Err(error(format!("The file_path \"{path}\" of {kind} \"{name}\" is reserved")));
        }
        check_roles(roles, &enabled, is_enabled, path)?;
    }
    check_teams(&definitions.teams.iter().flatten().cloned().map(model::Team::from).collect())?;
    check_users(definitions)
}

fn check_users(definitions: &Definitions) -> Result<(), DefinitionError> {
    let (mut names, mut nicknames) = (BTreeSet::new(), BTreeSet::new());
    for file in &definitions.users {
        // Keys of users are stored as `user:name`.
        if file.username.is_empty() || file.username.contains(':') {
            return Err(error(format!("\"{}\" is not a valid username", file.username)));
        }
        if !names.insert(file.username.as_str()) {
            return Err(error(format!("User \"{}\" is defined twice", file.username)));
        }
        if let Some((origin, name)) = file.nicknames.iter().find(|nickname| !nicknames.insert(*nickname)) {
            return Err(error(format!("Two users have the nickname \"{name}\" at \"{origin}\"")));
        }
    }
    Ok(())
}

fn check_roles(roles: &[String], known: &BTreeSet<&str>, is_enabled: bool, file: &str) -> Result<(), DefinitionError> {
    let distinct: BTreeSet<&String> = roles.iter().collect();
    if distinct.len() != roles.len() {
        return Err(error(format!("\"{file}\" names a role twice")));
    }
    match roles.iter().find(|role| is_enabled && !known.contains(role.as_str())) {
        Some(role) => Err(error(format!("Role \"{role}\" referenced in assignment file \"{file}\" doesn't exist"))),
        None => Ok(()),
    }
}

fn check_grant(role: &str, grant: &PermissionGrant) -> Result<(), DefinitionError> {
    let distinct: BTreeSet<&String> = grant.permission_types.iter().collect();
    if distinct.len() != grant.permission_types.len() {
        return Err(error(format!("role \"{role}\" names a permission twice in one grant")));
    }
    for name in &grant.permission_types {
        let Some(permission) = Permission::parse(name) else {
            return Err(error(format!("Unknown permission type \"{name}\" in role \"{role}\"")));
        };
        let Some(kind) = grant.resource_type() else {
            if permission.is_global() {
                continue;
            }
            return Err(error(format!(
                "Role \"{role}\": Invalid permission type \"{name}\". Valid global permission types which can be used \
                 without a resource id are: {}",
                globals().map(Permission::as_str).collect::<Vec<_>>().join(", ")
            )));
        };
        let grantable = ResourceKind::parse(kind).map(ResourceKind::grantable).unwrap_or_default();
        if !grantable.contains(&permission) {
            let advice = if grantable.is_empty() {
                "Check the resource_uid".to_owned()
            } else {
                format!("Valid types are: {}", Vec::from_iter(grantable.into_iter().map(Permission::as_str)).join(", "))
            };
            return Err(error(format!(
                "Role \"{role}\": Invalid permission type \"{name}\" for resource type \"{kind}\". {advice}"
            )));
        }
    }
    Ok(())
}

/// Reads the YAML files of one folder in the order of their names.
fn files<T: DeserializeOwned>(root: &Path, folder: &str, what: &str) -> Result<Vec<T>, DefinitionError> {
    let path = root.join(folder);
    let io = |error: std::io::Error| DefinitionError(format!("{}: {error}", path.display()));
    let entries = match std::fs::read_dir(&path) {
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(Vec::new()),
        entries => entries.map_err(io)?,
    };
    let mut paths = BTreeSet::new();
    for entry in entries {
        let name = entry.map_err(io)?.file_name();
        let text = name.to_string_lossy();
        // Editors and macOS leave hidden files beside the real ones.
        if !text.starts_with('.') && text.ends_with(".yaml") {
            paths.insert(path.join(&name));
        }
    }
    paths.iter().map(|path| read_one(path, folder, what)).collect()
}

fn read_one<T: DeserializeOwned>(path: &Path, folder: &str, what: &str) -> Result<T, DefinitionError> {
    let fail = |reason: String| error(format!("{what} file \"{}\" {reason}", path.display()));
    let size = std::fs::metadata(path).map_err(|e| fail(format!("can't be read: {e}")))?.len();
    if size > MAX_FILE {
        return Err(fail(format!("is larger than {MAX_FILE} bytes")));
    }
    let bytes = std::fs::read(path).map_err(|e| fail(format!("can't be read: {e}")))?;
    let text = model::text::decode(bytes).map_err(|e| fail(format!("can't be read: {e}")))?;
    let mut value = pycompat::yaml::load(&text).map_err(|e| fail(format!("is not valid YAML: {e}")))?;
    if value.is_null() {
        return Err(fail("is empty and invalid".to_owned()));
    }
    if let Value::Object(object) = &mut value {
        if object.contains_key("file_path") {
            return Err(fail("is invalid: file_path can't be set in a file".to_owned()));
        }
        if matches!(folder, "assignments" | "mappings") {
            let name = path.file_name().unwrap_or_default().to_string_lossy();
            object.insert("file_path".to_owned(), format!("{folder}/{name}").into());
        }
    }
    model::input::read(&value).map_err(|e| fail(format!("is invalid: {e}")))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn tree(files: &[(&str, &str)]) -> tempfile::TempDir {
        let dir = tempfile::tempdir().unwrap();
        for (name, text) in files {
            let path = dir.path().join(name);
            std::fs::create_dir_all(path.parent().unwrap()).unwrap();
            std::fs::write(path, text).unwrap();
        }
        dir
    }

    fn fault(files: &[(&str, &str)]) -> String {
        read(tree(files).path()).unwrap_err().0
    }

    const OPS: (&str, &str) = (
        "roles/ops.yaml",
        "---\nname: ops\npermission_grants:\n  - resource_uid: \"pack:acme\"\n    permission_types: [action_execute]\n  \
         - permission_types: [action_list]\n",
    );

    #[test]
    fn files_are_read_in_order_of_their_names() {
        let dir = tree(&[
            OPS,
            ("roles/b.yaml", "name: b\nenabled: false\n"),
            ("roles/notes.txt", "not read"),
            ("assignments/ana.yaml", "username: ana\nroles: [ops, admin]\n"),
            ("mappings/devs.yaml", "group: 'CN=devs,DC=acme'\nroles: [ops]\n"),
        ]);
        let all = read(dir.path()).unwrap();
        assert_eq!(all.roles.iter().map(|role| role.name.as_str()).collect::<Vec<_>>(), ["b", "ops"]);
        assert_eq!(all.assignments[0].file_path, "assignments/ana.yaml");
        assert_eq!(all.mappings[0].file_path, "mappings/devs.yaml");
    }

    #[test]
    fn errors_name_what_is_wrong() {
        for (files, text) in [
            (vec![OPS, ("roles/z.yaml", "name: ops\n")], "Duplicate definition file found for role \"ops\""),
            (vec![("roles/z.yaml", "")], "z.yaml\" is empty and invalid"),
            (vec![("roles/z.yaml", "name: z\nnoise: 1\n")], "noise"),
            (
                vec![("roles/z.yaml", "name: z\npermission_grants: [{permission_types: [fly]}]\n")],
                "Unknown permission type \"fly\"",
            ),
            (
                vec![(
                    "roles/z.yaml",
                    "name: z\npermission_grants: [{resource_uid: 'rule:a:b', permission_types: [action_view]}]\n",
                )],
                "Role \"z\": Invalid permission type \"action_view\" for resource type \"rule\". Valid types are: rule_",
            ),
            (
                vec![("roles/z.yaml", "name: z\npermission_grants: [{permission_types: [action_view]}]\n")],
                "Role \"z\": Invalid permission type \"action_view\". Valid global permission types",
            ),
            (
                vec![("assignments/a.yaml", "username: a\nroles: [none]\n")],
                "Role \"none\" referenced in assignment file \"assignments/a.yaml\" doesn't exist",
            ),
            (
                vec![
                    ("assignments/a.yaml", "username: a\nroles: []\n"),
                    ("assignments/b.yaml", "username: a\nroles: []\n"),
                ],
                "Duplicate definition file found for user \"a\"",
            ),
            (vec![("roles/z.yaml", "name: admin\n")], "is a system role"),
            (
                vec![
                    ("users/a.yaml", "username: a\nnicknames: {slack: x}\n"),
                    ("users/b.yaml", "username: b\nnicknames: {slack: x}\n"),
                ],
                "Two users have the nickname \"x\" at \"slack\"",
            ),
        ] {
            let fault = fault(&files);
            assert!(fault.contains(text), "{fault}");
        }
    }
}
