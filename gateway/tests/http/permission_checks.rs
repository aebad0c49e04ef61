//! Answers about the caller's permissions.

use reqwest::Method;
use serde_json::json;

use super::rbac::{call, server};

#[tokio::test(flavor = "multi_thread")]
async fn callers_learn_what_they_may_do() {
    let server = server(false).await;
    let checks = json!({"checks": [
        {"permission": "action_execute", "uid": "action:acme:noop"},
        {"permission": "action_execute", "uid": "action:other:noop"},
        {"permission": "execution_list"},
        {"permission": "policy_type_list"},
    ]});
    for (user, allowed) in [
        ("ana", json!([true, false, true, false])),
        ("eve", json!([false, false, false, false])),
        ("st2admin", json!([true, true, true, true])),
    ] {
        let answer = call(&server, user, Method::POST, "/v1/user/may", Some(checks.clone())).await;
        assert_eq!((answer.status, answer.json()), (200, json!({"allowed": allowed})), "{user}");
    }
    let unknown = json!({"checks": [{"permission": "fly"}]});
    assert_eq!(call(&server, "ana", Method::POST, "/v1/user/may", Some(unknown)).await.status, 400);
    let many = json!({"checks": vec![json!({"permission": "execution_list"}); 501]});
    assert_eq!(call(&server, "ana", Method::POST, "/v1/user/may", Some(many)).await.status, 400);
}

#[tokio::test(flavor = "multi_thread")]
async fn rejections_name_the_missing_permission() {
    let server = server(false).await;
    let global = call(&server, "ana", Method::GET, "/v1/packs", None).await;
    assert_eq!((global.status, &global.json()["permission"]), (403, &json!("pack_list")));
    let on_resource = call(&server, "ana", Method::POST, "/v1/executions", Some(json!({"action": "other.noop"}))).await;
    assert_eq!((on_resource.status, &on_resource.json()["permission"]), (403, &json!("action_execute")));
    let for_admins = call(&server, "ana", Method::GET, "/v1/users", None).await;
    assert_eq!((for_admins.status, for_admins.json().get("permission")), (403, None));
}

#[tokio::test(flavor = "multi_thread")]
async fn empty_filters_of_roles_are_ignored() {
    let server = server(false).await;
    for (path, filter) in [("/v1/rbac/roles", "system"), ("/v1/rbac/role_assignments", "remote")] {
        let all = call(&server, "st2admin", Method::GET, path, None).await;
        let filtered = call(&server, "st2admin", Method::GET, &format!("{path}?{filter}="), None).await;
        assert_eq!((filtered.status, filtered.json()), (200, all.json()), "{path}");
    }
}
