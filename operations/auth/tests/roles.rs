//! Role definitions and group mappings on a real store.

use anyhow::Result;
use auth::rbac::apply::{apply_to_version, preview, version};
use auth::rbac::{
    Applied, ApplyError, Definitions, apply, ensure_system_roles, roles_of, stored_definitions, sync_groups,
};
use auth::{Grants, Permission, Target};
use model::{GroupMapping, Role, RoleAssignment, User};
use serde_json::{Value, json};
use store::sqlite::SqliteStore;
use store::{Query, StoreError, StoreExt};

fn definitions(value: Value) -> Result<Definitions> {
    Ok(serde_json::from_value(value)?)
}

async fn assignments_of(store: &SqliteStore, user: &str) -> Result<Vec<(String, bool)>> {
    let rows = store.find_all::<RoleAssignment>(&Query::eq("user", user)).await?;
    let mut roles: Vec<_> = rows.into_iter().map(|row| (row.doc.role, row.doc.is_remote)).collect();
    roles.sort();
    Ok(roles)
}

#[tokio::test]
async fn applying_makes_the_store_as_the_files_say() -> Result<()> {
    let store = SqliteStore::temporary().await?;
    let grant = |name: &str| json!([{"resource_uid": "pack:acme", "permission_types": [name]}]);
    let first = definitions(json!({
        "roles": [{"name": "a", "permission_grants": grant("action_view")}, {"name": "b"}, {"name": "off", "enabled": false}],
        "assignments": [
            {"username": "ana", "roles": ["a", "observer"], "file_path": "assignments/ana.yaml"},
            {"username": "bob", "roles": ["b"], "file_path": "assignments/bob.yaml"},
            {"username": "off", "roles": ["none"], "enabled": false, "file_path": "assignments/off.yaml"},
        ],
        "mappings": [{"group": "g", "roles": ["a"], "file_path": "mappings/g.yaml"}],
    }))?;
    let grants = async || Ok::<_, StoreError>(Grants::from_roles(&roles_of(&store, "ana").await?));
    let applied = apply(&store, &first).await?;
    assert_eq!((applied.roles_changed, applied.assignments_added, applied.mappings_changed), (2, 3, 1));
    // Applying the same definitions again changes nothing.
    assert_eq!(apply(&store, &first).await?, auth::rbac::Applied::default());
    let ids: Vec<_> = store.find_all::<Role>(&Query::eq("name", "a")).await?.iter().map(|role| role.id).collect();
    assert!(grants().await?.can_on(Permission::ActionView, &Target::action("acme.x")));
    // Roles from groups are added without changing the definitions.
    assert!(sync_groups(&store, "bob", &["g".to_owned(), "unknown".to_owned()]).await?);
    assert!(!sync_groups(&store, "bob", &["g".to_owned()]).await?);
    let second = definitions(json!({
        "roles": [{"name": "a", "permission_grants": grant("action_execute")}],
        "assignments": [{"username": "ana", "roles": ["a"], "file_path": "assignments/ana.yaml"}],
        "mappings": [{"group": "h", "roles": ["a"], "file_path": "mappings/g.yaml"}],
    }))?;
    let applied = apply(&store, &second).await?;
    assert_eq!((applied.roles_changed, applied.roles_removed, applied.assignments_removed), (1, 1, 2));
    assert_eq!((applied.mappings_changed, applied.mappings_removed), (1, 1));
    // A changed role keeps its id. System roles stay, and so do roles from groups until the next login.
    let again: Vec<_> = store.find_all::<Role>(&Query::eq("name", "a")).await?.iter().map(|role| role.id).collect();
    assert_eq!(ids, again);
    assert_eq!(store.count_all::<Role>(&Query::eq("system", true)).await?, 3);
    assert_eq!(assignments_of(&store, "bob").await?, [("a".to_owned(), true)]);
    assert!(sync_groups(&store, "bob", &["g".to_owned()]).await?);
    assert!(assignments_of(&store, "bob").await?.is_empty());
    let grants = grants().await?;
    assert!(
        grants.can_on(Permission::ActionExecute, &Target::action("acme.x"))
            && !grants.can_on(Permission::ActionModify, &Target::action("acme.x"))
    );
    Ok(())
}

#[tokio::test]
async fn mappings_may_be_off_or_name_roles_that_are_gone() -> Result<()> {
    let store = SqliteStore::temporary().await?;
    ensure_system_roles(&store).await?;
    for (group, roles, enabled) in [("off", "observer", false), ("gone", "none", true), ("on", "observer", true)] {
        let mapping: GroupMapping = serde_json::from_value(json!({
            "id": model::Id::of_content(group.as_bytes()), "group": group, "roles": [roles], "source": group,
            "enabled": enabled,
        }))?;
        store.insert(&mapping).await?;
    }
    let groups = ["off", "gone", "ON"].map(str::to_owned);
    assert!(!sync_groups(&store, "ana", &groups).await?);
    assert!(sync_groups(&store, "ana", &["on".to_owned()]).await?);
    assert_eq!(assignments_of(&store, "ana").await?, [("observer".to_owned(), true)]);
    Ok(())
}

#[tokio::test]
async fn two_who_apply_at_once_agree() -> Result<()> {
    let store = SqliteStore::temporary().await?;
    let made = |n: usize| {
        definitions(json!({
            "roles": [{"name": "r", "description": n.to_string()}],
            "assignments": [{"username": format!("u{n}"), "roles": ["r"], "file_path": "assignments/u.yaml"}],
        }))
    };
    let (one, two) = (made(1)?, made(2)?);
    for _ in 0..20 {
        let (first, second) = tokio::join!(apply(&store, &one), apply(&store, &two));
        first?;
        second?;
        let role = store.find_first::<Role>(&Query::eq("name", "r")).await?.map(|role| role.doc.description);
        let users: Vec<String> =
            store.find_all::<RoleAssignment>(&Query::all()).await?.into_iter().map(|row| row.doc.user).collect();
        assert_eq!(users, [format!("u{}", role.unwrap_or_default())]);
    }
    Ok(())
}

/// Files that don't name an identity provider keep the user's subject there, which a sign-on has recorded.
#[tokio::test]
async fn files_of_users_leave_sign_ons_alone() -> Result<()> {
    const ISSUER: &str = "https://id.example.org/realms/ours";
    let store = SqliteStore::temporary().await?;
    let known = json!({"id": model::Id::of_content(b"bob"), "name": "bob", "nicknames": {ISSUER: "1", "irc": "b"}});
    store.insert(&serde_json::from_value::<User>(known)?).await?;
    for (nicknames, wanted) in [
        (json!({"slack": "bobby"}), json!({ISSUER: "1", "slack": "bobby"})),
        (json!({ISSUER: "2"}), json!({ISSUER: "2"})),
    ] {
        let files = definitions(json!({"users": [{"username": "bob", "nicknames": nicknames}]}))?;
        assert_eq!(apply(&store, &files).await?.users_changed, 1);
        assert_eq!(apply(&store, &files).await?.users_changed, 0);
        let bob =
            store.find_first::<User>(&Query::eq("name", "bob")).await?.map(|user| Value::Object(user.doc.nicknames));
        assert_eq!(bob, Some(wanted));
    }
    Ok(())
}

#[tokio::test]
async fn stored_definitions_are_those_that_were_applied() -> Result<()> {
    let store = SqliteStore::temporary().await?;
    let files = definitions(json!({
        "roles": [
            {"name": "a", "description": "First", "permission_grants": [{"permission_types": ["action_list"]}]},
            {"name": "b", "permission_grants": [{"resource_uid": "pack:acme", "permission_types": ["pack_view"]}]},
        ],
        "assignments": [
            {"username": "ana", "roles": ["a", "b"], "file_path": "assignments/ana.yaml"},
            {"username": "bob", "roles": ["observer"], "description": "Looks", "file_path": "assignments/bob.yaml"},
        ],
        "mappings": [{"group": "g", "roles": ["a"], "file_path": "mappings/g.yaml"}],
        "users": [{"username": "hubot", "is_service": true}, {"username": "ana", "nicknames": {"slack": "ann"}}],
    }))?;
    assert_eq!(preview(&store, &files).await?.assignments_added, 3);
    assert_eq!(store.count_all::<RoleAssignment>(&Query::all()).await?, 0);
    apply(&store, &files).await?;
    // Roles from groups are in no file.
    assert!(sync_groups(&store, "bob", &["g".to_owned()]).await?);
    let stored = stored_definitions(&store).await?;
    let users: Vec<_> = files.users.iter().rev().cloned().collect();
    assert_eq!(stored, Definitions { users, ..files });
    assert_eq!(preview(&store, &stored).await?, Applied::default());
    Ok(())
}

#[tokio::test]
async fn definitions_apply_to_the_version_that_was_read() -> Result<()> {
    let store = SqliteStore::temporary().await?;
    ensure_system_roles(&store).await?;
    let role = |description: &str| definitions(json!({"roles": [{"name": "r", "description": description}]}));
    let seen = version(&store).await?.map(|role| role.rev);
    apply_to_version(&store, &role("mine")?, seen).await?;
    let late = apply_to_version(&store, &role("theirs")?, seen).await;
    assert!(matches!(late, Err(ApplyError::Superseded)), "{late:?}");
    assert_eq!(stored_definitions(&store).await?, role("mine")?);
    Ok(())
}

#[tokio::test]
async fn sensors_have_the_roles_of_both_of_stackstorms_accounts() -> Result<()> {
    let store = SqliteStore::temporary().await?;
    let assign = |user: &str, role: &str| json!({"username": user, "roles": [role], "file_path": user});
    let assignments = [assign("sensor_service", "a"), assign("sensors_container", "b")];
    apply(&store, &definitions(json!({"roles": [{"name": "a"}, {"name": "b"}], "assignments": assignments}))?).await?;
    assert_eq!(roles_of(&store, "sensor_service").await?.len(), 2);
    Ok(())
}
