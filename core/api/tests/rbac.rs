//! Roles and permission types as JSON.

use api::rbac::{PermissionTypesByResource, Role, RoleFile};
use model::{Id, PermissionGrant};

#[test]
fn roles_are_shown_as_stackstorm_does() {
    let grant = |uid: Option<&str>, kind: &str| PermissionGrant {
        resource_uid: uid.map(str::to_owned),
        permission_types: vec![kind.to_owned()],
    };
    let role = model::Role {
        id: Id::of_content(b"role"),
        name: "ops".to_owned(),
        description: String::new(),
        system: false,
        grants: vec![grant(Some("pack:acme"), "action_execute"), grant(None, "action_list")],
    };
    let shown = serde_json::to_value(Role::from(role)).unwrap();
    assert_eq!(shown["permission_grants"], shown["permission_grant_ids"]);
    assert_eq!(shown["permission_grant_objects"][0]["resource_type"], "pack");
    assert_eq!(shown["permission_grant_objects"][1].get("resource_uid"), Some(&serde_json::Value::Null));
    assert_ne!(shown["permission_grants"][0], shown["permission_grants"][1]);
}

#[test]
fn permission_types_are_an_object_in_their_order() {
    let text = r#"{"rule":{"rule_view":"View.","rule_all":"All."},"action":{}}"#;
    let types: PermissionTypesByResource = serde_json::from_str(text).unwrap();
    assert_eq!(serde_json::to_string(&types).unwrap(), text);
}

#[test]
fn misspelled_resource_makes_no_global_grant() {
    for (field, value, is_valid) in
        [("resource", "pack:db", false), ("resource_uids", "db", false), ("description", "Note: all", true)]
    {
        let grant = serde_json::json!({field: value, "permission_types": ["inquiry_respond"]});
        let role = serde_json::json!({"name": "ops", "permission_grants": [grant]});
        assert_eq!(serde_json::from_value::<RoleFile>(role.clone()).is_ok(), is_valid, "{field}");
        assert_eq!(serde_json::from_value::<api::apply::ManifestRole>(role).is_ok(), is_valid, "{field}");
    }
}
