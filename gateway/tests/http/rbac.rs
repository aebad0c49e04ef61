//! RBAC over HTTP: what users with and without roles may do.

use std::path::PathBuf;
use std::time::Duration;

use domain::{Services, Settings};
use gateway::route::{RouteAccess, Service};
use gateway::{Access, GatewayOptions};
use model::{Execution, Id, InstanceStatus, KeyValue, ResultValue, RuleEnforcement, Scope, Status, TriggerInstance};
use reqwest::Method;
use serde_json::{Value, json};
use store::{Query, StoreExt};

use super::support::{Answer, Server, answer, begin, go_on};

/// Starts a server with RBAC: `st2admin` is an administrator, `ana` and `bob` may work in the pack `acme`, `eve` has no
/// role.
pub async fn server(isolation: bool) -> Server {
    server_with(isolation, |_| {}).await
}

pub async fn server_with(isolation: bool, adjust: impl FnOnce(&mut GatewayOptions)) -> Server {
    server_with_settings(isolation, Settings::default(), adjust).await
}

pub async fn server_with_settings(
    isolation: bool,
    settings: Settings,
    adjust: impl FnOnce(&mut GatewayOptions),
) -> Server {
    let server = Server::start_custom(settings, |store| Access::rbac(store, isolation), Services::new, adjust).await;
    auth::rbac::ensure_system_roles(server.services.store.as_ref()).await.unwrap();
    let definitions = serde_json::from_value(json!({
        "roles": [{"name": "acme", "permission_grants": [
            {"resource_uid": "pack:acme", "permission_types":
                ["action_execute", "action_view", "action_create", "action_modify", "rule_all", "pack_view"]},
            {"resource_uid": "webhook:deploy", "permission_types": ["webhook_create", "webhook_send"]},
            {"resource_uid": "key_value_pair:st2kv.system:shared", "permission_types": ["key_value_pair_set"]},
            {"permission_types": ["action_list", "execution_list", "rule_list", "stream_view", "api_key_create",
                "api_key_list", "execution_views_filters_list", "trace_list", "rule_enforcement_list", "inquiry_list",
                "policy_list", "sensor_type_list", "webhook_list"]},
        ]}],
        "assignments": [
            {"username": "st2admin", "roles": ["admin"], "file_path": "assignments/a.yaml"},
            {"username": "ana", "roles": ["acme"], "file_path": "assignments/b.yaml"},
            {"username": "bob", "roles": ["acme"], "file_path": "assignments/c.yaml"},
            {"username": "olga", "roles": ["observer"], "file_path": "assignments/d.yaml"},
        ],
    }))
    .unwrap();
    auth::rbac::apply(server.services.store.as_ref(), &definitions).await.unwrap();
    for user in ["ana", "bob", "eve", "olga"] {
        server.user(user).await;
        server.add_token(&token(user), user, Duration::from_secs(3600)).await;
    }
    for pack in ["acme", "other"] {
        server.action(pack, "noop", "noop", json!({})).await;
    }
    server
}

pub fn token(user: &str) -> String {
    format!("{user:0<32}")
}

pub async fn call(server: &Server, user: &str, method: Method, path: &str, body: Option<Value>) -> Answer {
    let token = if user == "st2admin" { server.token.clone() } else { token(user) };
    let mut request = server.client.request(method, format!("{}{path}", server.api)).header("X-Auth-Token", token);
    if let Some(body) = body {
        request = request.json(&body);
    }
    answer(request.send().await.unwrap()).await
}

async fn get(server: &Server, user: &str, path: &str) -> Answer {
    call(server, user, Method::GET, path, None).await
}

async fn post(server: &Server, user: &str, path: &str, body: Value) -> Answer {
    call(server, user, Method::POST, path, Some(body)).await
}

async fn run(server: &Server, user: &str, action: &str) -> String {
    let made = post(server, user, "/v1/executions", json!({"action": action})).await;
    assert_eq!(made.status, 201, "{}", made.fault());
    made.json()["id"].as_str().unwrap().to_owned()
}

fn rule(pack: &str, action: &str, trigger: Value) -> Value {
    json!({"pack": pack, "name": "r", "trigger": trigger, "action": {"ref": action}, "enabled": false, "criteria": {}})
}

fn webhook(url: &str) -> Value {
    json!({"type": "core.st2.webhook", "parameters": {"url": url}})
}

/// Returns a body with which the handler gets as far as checking the permission.
pub fn body(pattern: &str) -> Value {
    match pattern {
        "/actions" => json!({"name": "new", "pack": "acme", "runner_type": "noop", "entry_point": ""}),
        "/actions/scripts" | "/actions/scripts/preview" => json!({"pack": "acme", "name": "new", "script": "id"}),
        "/actions/{ref}/clone" => json!({"dest_pack": "acme", "dest_action": "copy"}),
        "/rules" => rule("acme", "acme.noop", webhook("x")),
        "/rulemutes" => json!({"pack": "acme", "duration": "1h", "reason": "x"}),
        "/executions" | "/executions/preview" => json!({"action": "acme.noop"}),
        "/aliasexecution" => json!({"name": "x", "format": "x", "command": "x", "source_channel": "c"}),
        "/aliasexecution/match_and_execute" => json!({"command": "x", "source_channel": "c", "user": "u"}),
        "/actionalias/match" => json!({"command": "x"}),
        "/actionalias" => json!({"pack": "acme", "name": "y", "action_ref": "acme.noop", "formats": ["x"]}),
        "/webhooksettings" => json!({"name": "x", "url": "x", "sender": "github", "secret_keys": ["k"]}),
        "/keys/{name}" => json!({"name": "k", "value": "v"}),
        "/workflows/try" | "/workflows/test" => json!({"action": "acme.noop", "definition": "x"}),
        "/expressions/evaluate" => json!({"execution": "last", "expressions": []}),
        _ => json!({}),
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn user_without_role_is_forbidden() {
    let server = server(false).await;
    let id = run(&server, "ana", "acme.noop").await;
    std::fs::create_dir_all(server.dir.path().join("packs/acme/actions")).unwrap();
    let alias = json!({"pack": "acme", "name": "x", "action_ref": "acme.noop", "formats": ["x"]});
    assert_eq!(post(&server, "st2admin", "/v1/actionalias", alias).await.status, 201);
    assert_eq!(call(&server, "st2admin", Method::PUT, "/v1/hosts/acme.noop", Some(json!({}))).await.status, 200);
    let mut walked = 0;
    for route in gateway::routes::ROUTES.iter() {
        if matches!(route.spec.access, RouteAccess::Public | RouteAccess::Login)
            || (route.pattern == "/keys" && route.method == Method::GET)
        {
            continue;
        }
        let mut path = route.pattern.to_owned();
        let first = path.split('/').nth(1).unwrap_or_default().to_owned();
        let value = match first.as_str() {
            "executions" | "inquiries" => id.as_str(),
            "runnertypes" => "noop",
            "packs" | "configs" | "config_schemas" => "acme",
            _ => "acme.noop",
        };
        while let (Some(from), Some(to)) = (path.find('{'), path.find('}')) {
            path.replace_range(from..=to, value);
        }
        if path == "/files" {
            path.push_str("?name=a&action=acme.noop");
        }
        let base = match route.service {
            Service::Auth => &server.auth,
            Service::Api => &server.api,
            Service::Stream => &server.stream,
        };
        let request = server.client.request(route.method.clone(), format!("{base}/v1{path}"));
        let request = request.header("X-Auth-Token", token("eve"));
        let request = if route.method == Method::GET { request } else { request.json(&body(route.pattern)) };
        let got = answer(request.send().await.unwrap()).await;
        let shown = format!("{} {path}: {} {}", route.method, got.status, got.fault());
        // What doesn't exist is 404 for everybody.
        let is_missing = got.status == 404 && got.fault().contains("not found")
            || got.fault().contains("Unable to identify")
            || got.fault().contains("no such API key");
        assert!(matches!(got.status, 401 | 403) || is_missing, "{shown}");
        walked += usize::from(matches!(got.status, 401 | 403));
    }
    assert!(walked > 50, "only {walked} routes refused");
    let keys = get(&server, "eve", "/v1/keys?scope=all").await;
    assert_eq!((keys.status, keys.json()), (200, json!([])));
    let own = get(&server, "eve", "/v1/user").await.json();
    assert_eq!(own["rbac"], json!({"enabled": true, "roles": [], "is_admin": false}));
}

#[tokio::test(flavor = "multi_thread")]
async fn roles_reach_as_far_as_they_say() {
    let server = server(false).await;
    let id = run(&server, "ana", "acme.noop").await;
    assert_eq!(get(&server, "ana", &format!("/v1/executions/{id}")).await.status, 200);
    let refused = post(&server, "ana", "/v1/executions", json!({"action": "other.noop"})).await;
    let fault = "User \"ana\" doesn't have required permission \"action_execute\" on resource \"action:other:noop\"";
    assert_eq!((refused.status, refused.fault()), (403, fault.to_owned()));
    assert_eq!(post(&server, "ana", "/v1/executions", json!({"action": "no.where"})).await.status, 400);
    let other = run(&server, "st2admin", "other.noop").await;
    let refused = get(&server, "ana", &format!("/v1/executions/{other}")).await;
    let fault =
        format!("User \"ana\" doesn't have required permission \"execution_view\" on resource \"execution:{other}\"");
    assert_eq!((refused.status, refused.fault()), (403, fault));
    assert_eq!(post(&server, "ana", &format!("/v1/executions/{other}/re_run"), json!({})).await.status, 403);
    assert_eq!(call(&server, "ana", Method::DELETE, &format!("/v1/executions/{other}"), None).await.status, 403);
    assert_eq!(get(&server, "ana", "/v1/packs/other").await.status, 403);
    let refused = get(&server, "ana", "/v1/packs").await;
    assert_eq!(refused.fault(), "User \"ana\" doesn't have required permission \"pack_list\"");
    // A pack's files can define rules and sensors, which a grant on the pack must not permit in passing.
    let files = json!({"files": {"rules/r.yaml": "name: r"}});
    let refused = call(&server, "ana", Method::PUT, "/v1/packs/acme/files", Some(files)).await;
    assert_eq!(refused.fault(), "User \"ana\" doesn't have required permission \"pack_install\"");
    // An observer may view, but not run anything.
    assert_eq!(get(&server, "olga", &format!("/v1/executions/{other}")).await.status, 200);
    assert_eq!(post(&server, "olga", "/v1/executions", json!({"action": "acme.noop"})).await.status, 403);
    // Large pages and secrets are for administrators.
    assert_eq!(get(&server, "ana", "/v1/actions?limit=101").await.status, 403);
    assert_eq!(get(&server, "ana", "/v1/actions?limit=-1").await.status, 403);
    assert_eq!(get(&server, "st2admin", "/v1/actions?limit=-1").await.status, 200);
}

#[tokio::test(flavor = "multi_thread")]
async fn rules_need_their_action_and_their_webhook() {
    let server = server(false).await;
    for (body, fault) in [
        (rule("other", "acme.noop", webhook("deploy")), "\"rule_create\" on resource \"rule:other:r\""),
        (
            rule("acme", "other.noop", webhook("deploy")),
            "required (action_execute) permission to use action other.noop",
        ),
        (rule("acme", "acme.noop", webhook("elsewhere")), "(webhook_create) to use trigger core.st2.webhook"),
    ] {
        let refused = post(&server, "ana", "/v1/rules", body).await;
        assert_eq!(refused.status, 403);
        assert!(refused.fault().contains(fault), "{}", refused.fault());
    }
    for trigger_type in content::builtin::trigger_types(server.now()) {
        server.insert(&trigger_type).await;
    }
    let made = post(&server, "ana", "/v1/rules", rule("acme", "acme.noop", webhook("deploy/"))).await;
    assert_eq!(made.status, 201, "{}", made.text);
    let path = format!("/v1/rules/{}", made.json()["id"].as_str().unwrap());
    // The permission is needed on the old rule and on the new one.
    let moved = rule("other", "acme.noop", webhook("deploy"));
    assert_eq!(call(&server, "ana", Method::PUT, &path, Some(moved.clone())).await.status, 403);
    assert_eq!(call(&server, "st2admin", Method::PUT, &path, Some(moved)).await.status, 200);
    let back = rule("acme", "acme.noop", webhook("deploy"));
    assert_eq!(call(&server, "ana", Method::PUT, &path, Some(back)).await.status, 403);
}

#[tokio::test(flavor = "multi_thread")]
async fn request_for_other_user_is_forbidden() {
    let server = server(false).await;
    // The user of an execution.
    let named = post(&server, "ana", "/v1/executions", json!({"action": "acme.noop", "user": "bob"})).await;
    assert_eq!((named.status, named.fault()), (403, "\"user\" attribute can only be provided by admins".to_owned()));
    let url = format!("{}/v1/executions", server.api);
    let body = json!({"action": "acme.noop", "context": {"user": "st2admin", "parent": {"user": "st2admin"}}});
    let request = server.client.post(url).header("X-Auth-Token", token("ana")).json(&body);
    let made = answer(request.header("St2-Context", r#"{"user": "st2admin"}"#).send().await.unwrap()).await;
    assert_eq!(made.status, 201);
    let stored = server.services.store.find_first::<Execution>(&Query::eq("user", "ana")).await.unwrap().unwrap();
    assert_eq!(stored.context.to_object()["rbac"], json!({"user": "ana", "roles": ["acme"]}));
    assert!(server.services.store.find_first::<Execution>(&Query::eq("user", "st2admin")).await.unwrap().is_none());
    // The user of an API key.
    let key = post(&server, "ana", "/v1/apikeys", json!({"user": "st2admin"})).await;
    assert_eq!(key.status, 403);
    let key = post(&server, "ana", "/v1/apikeys", json!({})).await.json();
    let id = key["id"].as_str().unwrap();
    assert_eq!(call(&server, "bob", Method::PUT, &format!("/v1/apikeys/{id}"), Some(json!({}))).await.status, 403);
    // The operator's token needs nothing but the node's secret.
    let operator = server.action_tokens.issue_operator(server.now(), Duration::from_secs(60));
    let url = format!("{}/v1/rbac/roles", server.api);
    let request = server.client.get(url.clone()).header("X-Auth-Token", operator);
    assert_eq!(answer(request.send().await.unwrap()).await.status, 200);
    let action = server.action_tokens.issue(
        model::Id::fresh(server.now()),
        "operator",
        Default::default(),
        server.now(),
        Duration::from_secs(60),
    );
    let request = server.client.get(url).header("X-Auth-Token", action);
    assert_eq!(answer(request.send().await.unwrap()).await.status, 403);
}

#[tokio::test(flavor = "multi_thread")]
async fn executions_say_whose_roles_they_have() {
    let server = server(false).await;
    server.action("packs", "install", "noop", json!({"packs": {"type": "array"}})).await;
    let first = run(&server, "st2admin", "acme.noop").await;
    let rerun = format!("/v1/executions/{first}/re_run");
    for (user, path, body, roles) in [
        ("ana", rerun.as_str(), json!({}), json!({"user": "ana", "roles": ["acme"]})),
        ("st2admin", &rerun, json!({"user": "bob"}), json!({"user": "bob", "roles": ["acme"]})),
        ("st2admin", "/v1/packs/install", json!({"packs": ["x"]}), json!({"user": "st2admin", "roles": ["admin"]})),
    ] {
        let made = post(&server, user, path, body).await;
        assert!(matches!(made.status, 201 | 202), "{}", made.text);
        let made = made.json();
        let id = made.get("execution_id").unwrap_or(&made["id"]).as_str().unwrap().parse().unwrap();
        let stored = server.services.store.read::<Execution>(id).await.unwrap().unwrap();
        assert_eq!(
            (&stored.context.to_object()["rbac"], &stored.context.to_object()["user"]),
            (&roles, &roles["user"]),
            "{path}"
        );
    }
}

/// `ana` may make and delete the actions `mine` and `taken` of the pack `acme`, and change `mine`.
async fn with_scripts() -> (Server, PathBuf) {
    let server = server(false).await;
    let definitions = json!({
        "roles": [{"name": "own", "permission_grants": [
            {"resource_uid": "action:acme:mine", "permission_types": ["action_all"]},
            {"resource_uid": "action:acme:taken", "permission_types": ["action_create", "action_delete"]}]}],
        "assignments": [
            {"username": "st2admin", "roles": ["admin"], "file_path": "assignments/a.yaml"},
            {"username": "ana", "roles": ["own"], "file_path": "assignments/b.yaml"}],
    });
    assert_eq!(server.call(Method::PUT, "/v1/rbac/definitions", Some(definitions)).await.status, 200);
    let pack = server.dir.path().join("packs/acme");
    std::fs::create_dir_all(pack.join("actions/lib")).unwrap();
    for file in ["pack.yaml", "actions/other.py", "actions/taken.py", "actions/lib/taken.py", "actions/common.py"] {
        std::fs::write(pack.join(file), "old").unwrap();
    }
    for (name, file) in [("other", "other.py"), ("runs", "taken.py")] {
        let made = server.post("/v1/actions", script(name, file, "")).await;
        assert_eq!(made.status, 201, "{}", made.text);
    }
    (server, pack)
}

fn script(name: &str, entry_point: &str, metadata: &str) -> Value {
    json!({"pack": "acme", "name": name, "runner_type": "noop", "entry_point": entry_point, "metadata_file": metadata})
}

#[tokio::test(flavor = "multi_thread")]
async fn actions_go_without_the_files_of_others() {
    let (server, pack) = with_scripts().await;
    let delete = async |user: &str, name: &str| {
        let path = format!("/v1/actions/acme.{name}");
        let gone = call(&server, user, Method::DELETE, &path, Some(json!({"remove_files": true}))).await;
        assert_eq!(gone.status, 204, "{}", gone.text);
    };
    // A file belongs to the actions that name it; one that none names has an owner already.
    for (entry_point, metadata, owner) in [
        ("common.py", "", "action:acme:common"),
        ("./lib/taken.py", "", "pack:acme"),
        ("mine.py", "pack.yaml", "pack:acme"),
    ] {
        let refused = post(&server, "ana", "/v1/actions", script("mine", entry_point, metadata)).await;
        let fault = format!("required permission \"action_modify\" on resource \"{owner}\"");
        assert!(refused.status == 403 && refused.fault().ends_with(&fault), "{entry_point}: {}", refused.text);
    }
    assert_eq!(post(&server, "ana", "/v1/actions", script("mine", "./other.py", "")).await.status, 201);
    delete("ana", "mine").await;
    // Not even an administrator's request removes files that others need.
    for (entry_point, metadata) in [("other.py", "pack.yaml"), ("lib", "actions/other.py")] {
        assert_eq!(server.post("/v1/actions", script("mine", entry_point, metadata)).await.status, 201);
        delete("st2admin", "mine").await;
    }
    for file in ["pack.yaml", "actions/other.py", "actions/lib/taken.py"] {
        assert_eq!(std::fs::read_to_string(pack.join(file)).unwrap(), "old", "{file}");
    }
    delete("st2admin", "other").await;
    assert!(!pack.join("actions/other.py").exists(), "now it was nobody else's");
}

#[tokio::test(flavor = "multi_thread")]
async fn actions_write_over_no_files_of_others() {
    let (server, pack) = with_scripts().await;
    let mine = |file: &str, text: &str| {
        let mut body = script("mine", file, "");
        body["data_files"] = json!([{"file_path": file, "content": text}]);
        body
    };
    let made = post(&server, "ana", "/v1/actions", mine("common.py", "new")).await;
    assert_eq!(made.status, 403, "naming it doesn't make it hers: {}", made.text);
    for entry_point in ["mine.py", "lib/mine.py"] {
        let body = mine(entry_point, "new");
        let written = match entry_point {
            "mine.py" => post(&server, "ana", "/v1/actions", body).await,
            _ => call(&server, "ana", Method::PUT, "/v1/actions/acme.mine", Some(body)).await,
        };
        assert!(matches!(written.status, 200 | 201), "{}", written.text);
        let clone = json!({"dest_pack": "acme", "dest_action": "taken"});
        let refused = post(&server, "ana", "/v1/actions/acme.mine/clone", clone).await;
        let owner = if entry_point == "mine.py" { "action:acme:runs" } else { "pack:acme" };
        let fault = format!("required permission \"action_modify\" on resource \"{owner}\"");
        assert!(refused.status == 403 && refused.fault().ends_with(&fault), "{}", refused.text);
    }
    for file in ["actions/taken.py", "actions/lib/taken.py", "actions/common.py"] {
        assert_eq!(std::fs::read_to_string(pack.join(file)).unwrap(), "old", "{file}");
    }
    // Ana may change her own files, and clone over them.
    let again = call(&server, "ana", Method::PUT, "/v1/actions/acme.mine", Some(mine("lib/mine.py", "newer"))).await;
    assert_eq!(again.status, 200, "{}", again.text);
    let clone = json!({"dest_pack": "acme", "dest_action": "mine", "overwrite": true});
    let cloned = post(&server, "ana", "/v1/actions/acme.mine/clone", clone).await;
    assert_eq!(cloned.status, 201, "{}", cloned.text);
    assert_eq!(std::fs::read_to_string(pack.join("actions/lib/mine.py")).unwrap(), "newer");
}

#[tokio::test(flavor = "multi_thread")]
async fn keys_are_their_users_or_granted() {
    let server = server(false).await;
    let put = async |user: &str, name: &str, scope: &str, more: &str| {
        let body = json!({"name": name, "value": "v", "scope": scope});
        call(&server, user, Method::PUT, &format!("/v1/keys/{name}{more}"), Some(body)).await.status
    };
    assert_eq!(put("ana", "mine", "user", "").await, 200);
    assert_eq!(put("ana", "shared", "system", "").await, 200);
    assert_eq!(put("ana", "secret", "system", "").await, 403);
    assert_eq!(put("st2admin", "secret", "system", "").await, 200);
    assert_eq!(put("ana", "x", "user", "?user=bob").await, 403);
    assert_eq!(put("olga", "x", "user", "?user=bob").await, 403);
    let names = async |user: &str, query: &str| -> Vec<String> {
        let keys = get(&server, user, &format!("/v1/keys{query}")).await.json();
        keys.as_array().unwrap().iter().map(|key| key["name"].as_str().unwrap().to_owned()).collect()
    };
    assert_eq!(names("ana", "?scope=all").await, ["shared", "mine"]);
    assert_eq!(names("eve", "?scope=all").await, Vec::<String>::new());
    assert_eq!(names("st2admin", "?scope=system").await, ["secret", "shared"]);
    assert_eq!(names("st2admin", "?scope=user&user=ana").await, ["mine"]);
    assert_eq!(names("olga", "?scope=user&user=ana").await, ["mine"]);
    assert_eq!(get(&server, "bob", "/v1/keys/mine?scope=user&user=ana").await.status, 403);
    let keys = get(&server, "st2admin", "/v1/keys").await.json();
    let id = |n: usize| keys[n]["id"].as_str().unwrap();
    assert_eq!(names("ana", &format!("?id={}", id(0))).await, Vec::<String>::new(), "the secret one");
    assert_eq!(names("ana", &format!("?id={},{}", id(0), id(1))).await, ["shared"]);
    assert_eq!(get(&server, "ana", "/v1/keys/shared").await.status, 200);
    // Whoever may see a key may see its value, but only administrators may list all system keys decrypted.
    assert_eq!(get(&server, "ana", "/v1/keys/shared?decrypt=true").await.status, 200);
    for (user, query, status) in [
        ("olga", "decrypt=true", 403),
        ("ana", "decrypt=true&scope=all", 403),
        ("ana", "decrypt=true&scope=user", 200),
        ("olga", "decrypt=false", 200),
        ("st2admin", "decrypt=true", 200),
    ] {
        let got = get(&server, user, &format!("/v1/keys?{query}")).await;
        assert_eq!(got.status, status, "{user}: {query}");
        assert!(status == 200 || got.fault() == "Decrypt option requires administrator access", "{}", got.text);
    }
    let refused = get(&server, "ana", "/v1/keys/secret").await;
    assert!(refused.fault().contains(&KeyValue::uid_of(Scope::System, "secret")), "{}", refused.fault());
    assert_eq!(call(&server, "ana", Method::DELETE, "/v1/keys/shared", None).await.status, 403);
}

#[tokio::test(flavor = "multi_thread")]
async fn isolated_users_see_their_own() {
    let server = server(true).await;
    let (hers, his) = (run(&server, "ana", "acme.noop").await, run(&server, "bob", "acme.noop").await);
    let list = get(&server, "ana", "/v1/executions").await;
    assert_eq!(list.header("x-total-count"), Some("1"));
    assert_eq!(list.json()[0]["id"], hers.as_str());
    let refused = get(&server, "ana", &format!("/v1/executions/{his}")).await;
    let fault = format!(
        "User \"ana\" doesn't have access to resource \"execution:{his}\" due to resource permission isolation."
    );
    assert_eq!((refused.status, refused.fault()), (403, fault));
    for path in ["output", "result", "attribute/status", "children"] {
        assert_eq!(get(&server, "ana", &format!("/v1/executions/{his}/{path}")).await.status, 403, "{path}");
    }
    let url = format!("{}/v1/executions/{his}/output", server.stream);
    let request = server.client.get(url).header("X-Auth-Token", token("ana"));
    assert_eq!(answer(request.send().await.unwrap()).await.status, 403);
    // The newest execution is Bob's, but for Ana `last` is the newest of her own.
    assert_eq!(get(&server, "ana", "/v1/executions/last").await.json()["id"], hers.as_str());
    assert_eq!(get(&server, "ana", "/v1/executions/views/filters?types=user").await.json()["user"], json!(["ana"]));
    assert_eq!(get(&server, "st2admin", "/v1/executions").await.json().as_array().unwrap().len(), 2);
    // The person who is asked isn't the one who runs the workflow.
    let mut asks = server.services.store.read::<Execution>(his.parse().unwrap()).await.unwrap().unwrap();
    (asks.doc.runner_type, asks.doc.status) = ("inquirer".to_owned(), Status::Pending);
    asks.doc.result = Some(ResultValue::Inline(json!({"schema": {}, "roles": [], "users": [], "route": "", "ttl": 9})));
    // An execution keeps its runner, so this one is created anew.
    server.services.store.remove::<Execution>(asks.id).await.unwrap();
    server.services.store.insert_fixture(&asks.doc).await.unwrap();
    assert_eq!(get(&server, "ana", "/v1/inquiries").await.json()[0]["id"], his.as_str());
    assert_eq!(post(&server, "bob", "/v1/apikeys", json!({})).await.status, 201);
    assert_eq!(get(&server, "ana", "/v1/apikeys").await.json(), json!([]));
    assert_eq!(get(&server, "bob", "/v1/apikeys").await.json().as_array().unwrap().len(), 1);
}

/// Replaces the role definitions: `ana` gets only the permissions `more`.
async fn grant(server: &Server, more: Value) {
    let definitions = json!({
        "roles": [{"name": "more", "permission_grants": more}],
        "assignments": [
            {"username": "st2admin", "roles": ["admin"], "file_path": "assignments/a.yaml"},
            {"username": "ana", "roles": ["more"], "file_path": "assignments/b.yaml"}],
    });
    assert_eq!(server.call(Method::PUT, "/v1/rbac/definitions", Some(definitions)).await.status, 200);
}

#[tokio::test(flavor = "multi_thread")]
async fn events_of_others_are_not_shown_to_isolated_users() {
    let server = server(true).await;
    let mut ids = Vec::new();
    for trigger in ["core.st2.generic.notifytrigger", "core.st2.generic.actiontrigger", "acme.seen"] {
        let now = server.now();
        let instance = TriggerInstance {
            id: Id::fresh(now),
            trigger: trigger.to_owned(),
            payload: json!({"data": {"result": trigger}}).into(),
            occurrence_time: now.to_millis_precision(),
            status: InstanceStatus::Processed,
            trace_context: None,
            check_at: None,
            failure_reason: None,
            caused_by: None,
            only_rule: None,
            started_by: None,
            team: None,
        };
        server.insert(&instance).await;
        let enforcement: RuleEnforcement = serde_json::from_value(json!({
            "id": Id::fresh(now), "trigger_instance_id": instance.id, "status": "succeeded",
            "rule": {"id": Id::fresh(now), "uid": "rule:acme:r", "ref": "acme.r"}, "enforced_at": now,
        }))
        .unwrap();
        server.insert(&enforcement).await;
        ids.push(instance.id);
    }
    let seen = async |user: &str| {
        let views = get(&server, user, "/v1/ruleenforcements/views").await.json();
        let seen = views.as_array().unwrap().iter().filter(|view| view["trigger_instance"] != json!({}));
        seen.map(|view| view["trigger_instance"]["trigger"].as_str().unwrap().to_owned()).collect::<Vec<_>>()
    };
    assert_eq!(seen("ana").await, [""; 0], "she may not look at events");
    assert_eq!(seen("st2admin").await.len(), 3);
    grant(&server, json!([{"permission_types": ["trigger_list", "rule_list"]}])).await;
    assert_eq!(seen("ana").await, ["acme.seen"]);
    let listed = get(&server, "ana", "/v1/triggerinstances").await;
    assert_eq!((listed.header("x-total-count"), &listed.json()[0]["trigger"]), (Some("1"), &json!("acme.seen")));
    let path = "/v1/triggerinstances?trigger=core.st2.generic.notifytrigger";
    assert_eq!(get(&server, "ana", path).await.json(), json!([]));
    for (id, status) in ids.iter().zip([404, 404, 200]) {
        assert_eq!(get(&server, "ana", &format!("/v1/triggerinstances/{id}")).await.status, status);
        assert_eq!(get(&server, "st2admin", &format!("/v1/triggerinstances/{id}")).await.status, 200);
    }
}

/// Another execution may have become the newest since the request was admitted.
#[tokio::test(flavor = "multi_thread")]
async fn the_last_execution_is_stopped_by_who_may_stop_it() {
    let server = server(false).await;
    let may = |pack: &str, permission: &str| json!({"resource_uid": pack, "permission_types": [permission]});
    grant(&server, json!([may("pack:acme", "action_execute"), may("pack:other", "action_view")])).await;
    run(&server, "ana", "acme.noop").await;
    let request = begin(&server.api, "DELETE /v1/executions/last", &token("ana")).await;
    let other = run(&server, "st2admin", "other.noop").await;
    assert_eq!(go_on(request).await, 403);
    let stored = get(&server, "ana", &format!("/v1/executions/{other}")).await.json();
    assert_eq!(stored["status"], "requested");
}

#[tokio::test(flavor = "multi_thread")]
async fn event_streams_per_user_are_limited() {
    let server = server_with(false, |options| options.limits.max_user_streams = 1).await;
    let listen = async |user: &str| {
        let token = if user == "st2admin" { server.token.clone() } else { token(user) };
        server.client.get(format!("{}/v1/stream", server.stream)).header("X-Auth-Token", token).send().await.unwrap()
    };
    let first = listen("ana").await;
    assert_eq!((first.status().as_u16(), listen("ana").await.status().as_u16()), (200, 503));
    let others = [listen("bob").await, listen("st2admin").await, listen("st2admin").await];
    assert!(others.iter().all(|answer| answer.status() == 200));
    drop(first);
    let free = async {
        while listen("ana").await.status() != 200 {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    tokio::time::timeout(Duration::from_secs(10), free).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn roles_are_shown_and_applied() {
    let server = server(false).await;
    let roles = get(&server, "st2admin", "/v1/rbac/roles").await.json();
    let names: Vec<&str> = roles.as_array().unwrap().iter().map(|role| role["name"].as_str().unwrap()).collect();
    assert_eq!(names, ["acme", "admin", "observer", "system_admin"]);
    let system = get(&server, "st2admin", "/v1/rbac/roles?system=true").await;
    assert_eq!(system.header("x-total-count"), Some("3"));
    assert_eq!(
        get(&server, "st2admin", "/v1/rbac/roles/acme").await.json()["permission_grants"].as_array().unwrap().len(),
        4
    );
    let refused = get(&server, "ana", "/v1/rbac/roles").await;
    assert_eq!((refused.status, refused.fault()), (403, "Administrator access required".to_owned()));
    let own = get(&server, "ana", "/v1/rbac/role_assignments").await.json();
    assert_eq!((own.as_array().unwrap().len(), own[0]["user"].as_str()), (1, Some("ana")));
    let all = get(&server, "st2admin", "/v1/rbac/role_assignments?user=bob").await.json();
    let his = all[0]["id"].as_str().unwrap();
    assert_eq!(get(&server, "ana", &format!("/v1/rbac/role_assignments/{his}")).await.status, 404);
    let types = get(&server, "st2admin", "/v1/rbac/permission_types").await.json();
    assert_eq!(types.as_object().unwrap().len(), 21);
    assert_eq!(types["pack"].as_object().unwrap().len(), 33, "what a pack holds can be granted on it");
    assert!(types["pack"]["action_execute"].is_string());

    let bad = json!({"roles": [{"name": "x", "permission_grants": [{"permission_types": ["action_view"]}]}]});
    assert_eq!(call(&server, "st2admin", Method::PUT, "/v1/rbac/definitions", Some(bad)).await.status, 400);
    assert_eq!(get(&server, "ana", "/v1/actions").await.status, 200);
    let less =
        json!({"assignments": [{"username": "st2admin", "roles": ["admin"], "file_path": "assignments/a.yaml"}]});
    let applied = call(&server, "st2admin", Method::PUT, "/v1/rbac/definitions", Some(less.clone())).await.json();
    assert_eq!((applied["roles_removed"].as_u64(), applied["assignments_removed"].as_u64()), (Some(1), Some(3)));
    // The change takes effect at once.
    assert_eq!(get(&server, "ana", "/v1/actions").await.status, 403);
    let again = call(&server, "st2admin", Method::PUT, "/v1/rbac/definitions", Some(less)).await.json();
    assert!(again.as_object().unwrap().values().all(|count| count == 0), "{again}");
}
