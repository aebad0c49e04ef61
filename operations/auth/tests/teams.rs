//! Definitions of teams, and the grants that they stand for.

use anyhow::Result;
use auth::Permission::*;
use auth::rbac::definitions::check;
use auth::rbac::{Applied, Definitions, apply, find_reason, roles_of, stored_definitions, sync_groups};
use auth::{Grants, Permission, Target};
use serde_json::{Value, json};
use store::sqlite::SqliteStore;

/// Returns the teams `db` and `web`, with these fields of `web` replaced.
fn definitions(fields: Value) -> Definitions {
    let db = json!({
        "name": "db", "packs": ["db"], "keys": ["db.*"], "webhooks": ["db/*"], "pools": ["db"], "os_user": "db",
        "uses": ["slack.*"], "offers": {"db.restore": ["*"]},
        "maintainers": ["ana"], "operators": ["bob"], "viewers": ["vic"],
    });
    let mut web = json!({"name": "web", "packs": ["web"], "maintainers": ["wes"]});
    web.as_object_mut().unwrap().extend(fields.as_object().cloned().unwrap());
    serde_json::from_value(json!({"teams": [db, web]})).unwrap()
}

#[test]
fn mistakes_name_the_team_and_the_key() {
    for (fields, expected) in [
        (json!({"name": "db"}), r#"Team "db" is defined twice"#),
        (json!({"name": "a:b"}), "name: use 1 to 63"),
        (json!({"packs": ["db"]}), r#"Team "web": packs: "db" also belongs to team "db""#),
        (json!({"packs": ["web*"]}), "without wildcards"),
        (json!({"packs": ["core"]}), "can't belong to a team"),
        (json!({"keys": ["d*"]}), r#"keys: "d*" overlaps "db.*" of team "db""#),
        (json!({"keys": ["db.web"]}), "overlaps"),
        (json!({"keys": ["*.web"]}), "followed by *"),
        (json!({"webhooks": ["db/web/*"]}), "overlaps"),
        (json!({"webhooks": ["/db/web"]}), "with a slash"),
        (json!({"webhooks": ["s*"]}), "triggers of all teams"),
        (json!({"uses": ["db.drop"]}), "`offers`"),
        (json!({"uses": ["d*"]}), "PACK.ACTION"),
        (json!({"uses": ["packs.*"]}), "administers"),
        (json!({"offers": {"db.drop": ["web"]}}), "in the team's packs"),
        (json!({"offers": {"web.a": ["dba"]}}), "not a team"),
        (json!({"viewers": ["team:db"]}), "neither a user name"),
        (json!({"viewers": ["bob, eve"]}), "neither a user name"),
        (json!({"os_user": "db"}), "also runs the code"),
    ] {
        let error = check(&definitions(fields)).expect_err(expected).0;
        assert!(error.contains(expected), "{error}");
    }
    check(&definitions(json!({"keys": ["db", "db_*"], "pools": ["db"]}))).unwrap();
}

#[tokio::test]
async fn each_level_has_its_permissions_on_the_teams_resources() -> Result<()> {
    let store = SqliteStore::temporary().await?;
    apply(&store, &definitions(json!({}))).await?;
    let cases = [
        (ExecutionView, Target::action("db.restore"), "ana bob vic team:db"),
        (ActionExecute, Target::action("db.drop"), "ana bob team:db"),
        (ActionExecute, Target::action("db.restore"), "ana bob team:db wes"),
        (ActionExecute, Target::action("core.approve"), "ana bob team:db wes"),
        (ActionExecute, Target::action("slack.post"), "ana bob team:db"),
        (ActionExecute, Target::action("core.local"), ""),
        (ExecutionStop, Target::action("core.approve"), ""),
        (ExecutionView, Target { owner: Some("wes".to_owned()), ..Target::action("core.echo") }, "wes"),
        (InquiryRespond, Target::action("db.restore"), "ana bob"),
        (RuleMute, Target::in_pack("rule", "db", "a"), "ana bob"),
        (RuleModify, Target::in_pack("rule", "db", "a"), "ana"),
        (PackInstall, Target::pack("db"), "ana"),
        (KeyValuePairView, Target::system_key("db.a"), "ana team:db"),
        (WebhookSend, Target::webhook("db/a/b"), "ana bob team:db"),
        (PoolUse, Target::plain("pool:db"), "ana bob team:db"),
    ];
    for user in ["ana", "bob", "vic", "team:db", "wes", "nobody"] {
        let roles = roles_of(&store, user).await?;
        let grants = Grants::from_roles(&roles);
        for (permission, target, users) in &cases {
            let expected = users.split(' ').any(|name| name == user);
            assert_eq!(grants.can_on(*permission, target), expected, "{user} {permission} {target:?}");
            assert_eq!(
                find_reason(&roles, *permission, Some(target)).and_then(|reason| reason.grant).is_some(),
                expected
            );
        }
        let operates = matches!(user, "ana" | "bob");
        assert_eq!(grants.can_decide_approval(&Target::action("db.restore")), operates, "{user}");
        assert_eq!(grants.has_role("team:db:operator"), operates, "{user}");
        for &permission in Permission::ALL {
            assert!(!grants.can_on(permission, &Target::action("dba.drop")), "{user} {permission}");
            assert!(!grants.can(permission) || grants.scope(permission).is_some(), "{user} {permission}");
        }
    }
    Ok(())
}

#[tokio::test]
async fn groups_are_members_from_a_login_until_either_side_ends_it() -> Result<()> {
    let store = SqliteStore::temporary().await?;
    let roles =
        async |user: &str| Vec::from_iter(roles_of(&store, user).await.unwrap().into_iter().map(|role| role.name));
    let with_group = definitions(json!({"operators": ["group:support"]}));
    apply(&store, &with_group).await?;
    assert_eq!(stored_definitions(&store).await?, with_group);
    assert_eq!(apply(&store, &Definitions::default()).await?, Applied::default());
    for user in ["sam", "sue"] {
        sync_groups(&store, user, &["support".to_owned()]).await?;
        assert_eq!(roles(user).await, ["team:web:operator"]);
    }
    sync_groups(&store, "sam", &[]).await?;
    assert!(roles("sam").await.is_empty() && roles("group:support").await.is_empty());
    apply(&store, &definitions(json!({}))).await?;
    assert!(roles("sue").await.is_empty());
    Ok(())
}
