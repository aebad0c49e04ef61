//! Claims of callers about themselves, and how far they are trusted.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use domain::access::rights::UserRights;
use domain::{DomainError, Parts, Rbac, Services};
use gateway::{AuthMode, TrustedProxies};
use model::{Execution, Id, Principal, RuleEnforcement, RunnerType, Secret, Trigger, TriggerInstance};
use reqwest::Method;
use serde_json::{Value, json};
use store::{Query, StoreExt};
use tokio::sync::Semaphore;

use super::rbac::{call, server, token};
use super::support::{Answer, PASSWORD, Server, answer};

async fn login(server: &Server, headers: &[(&str, &str)], password: &str) -> Answer {
    let request = server.client.post(format!("{}/tokens", server.auth)).basic_auth("st2admin", Some(password));
    let request = headers.iter().fold(request, |request, (name, value)| request.header(*name, *value));
    answer(request.send().await.unwrap()).await
}

/// Adds an action that shows how its parameter was rendered.
async fn with_say(server: &Server, more: Value) {
    let mut word = json!({"type": "string"});
    word.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
    server.action("acme", "say", "noop", json!({"word": word})).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn templates_read_what_their_user_may_see() {
    let server = server(false).await;
    with_say(&server, json!({})).await;
    for (name, scope) in [("closed", "system"), ("shared", "system"), ("private", "user")] {
        let body = json!({"name": name, "value": format!("value of {name}"), "scope": scope});
        let path = format!("/v1/keys/{name}");
        assert_eq!(call(&server, "st2admin", Method::PUT, &path, Some(body)).await.status, 200);
    }
    let say = async |user: &str, word: &str, context: Value| {
        let body = json!({"action": "acme.say", "parameters": {"word": word}, "context": context});
        call(&server, user, Method::POST, "/v1/executions", Some(body)).await
    };
    let refused = say("ana", "{{ st2kv.system.closed }}", json!({})).await;
    assert_eq!(refused.status, 400, "{}", refused.text);
    assert!(refused.fault().contains("required permission \"key_value_pair_view\" on resource"), "{}", refused.fault());
    for (user, word, said) in [
        ("st2admin", "{{ st2kv.system.closed }}", "value of closed"),
        ("ana", "{{ st2kv.system.shared }}", "value of shared"),
        ("ana", "<{{ st2kv.system.missing }}>", "<>"),
        ("st2admin", "{{ st2kv.user.private }}", "value of private"),
        // A caller who claims to be somebody else still reads only keys of its own.
        ("ana", "<{{ st2kv.user.private }}>", "<>"),
    ] {
        let made = say(user, word, json!({"api_user": "st2admin"})).await;
        assert_eq!(made.status, 201, "{}", made.text);
        assert_eq!(made.json()["parameters"]["word"], said, "{user}: {word}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn chat_commands_read_the_keys_of_who_may_be_named() {
    let server = server(false).await;
    with_say(&server, json!({"default": "<{{ st2kv.user.private }}>"})).await;
    let key = json!({"name": "private", "value": "x", "scope": "user"});
    assert_eq!(call(&server, "st2admin", Method::PUT, "/v1/keys/private", Some(key)).await.status, 200);
    let alias = json!({"pack": "acme", "name": "say", "action_ref": "acme.say", "formats": ["say it"]});
    assert_eq!(server.post("/v1/actionalias", alias).await.status, 201);
    let command =
        json!({"name": "say", "format": "say it", "command": "say it", "user": "st2admin", "source_channel": "c"});
    let said = async || {
        let made = call(&server, "ana", Method::POST, "/v1/aliasexecution", Some(command.clone())).await.json();
        assert_eq!(made["execution"]["context"]["api_user"], "st2admin", "who spoke is noted all the same: {made}");
        made["execution"]["parameters"]["word"].clone()
    };
    assert_eq!(said().await, "<>");
    let definitions = json!({
        "roles": [{"name": "bot", "permission_grants": [
            {"resource_uid": "pack:acme", "permission_types": ["action_execute"]}]}],
        "assignments": [
            {"username": "st2admin", "roles": ["admin"], "file_path": "assignments/a.yaml"},
            {"username": "ana", "roles": ["bot"], "file_path": "assignments/b.yaml"}],
        "users": [{"username": "ana", "is_service": true}],
    });
    let applied = call(&server, "st2admin", Method::PUT, "/v1/rbac/definitions", Some(definitions)).await;
    assert_eq!(applied.json()["users_changed"], 1, "{}", applied.text);
    assert_eq!(said().await, "<x>");
}

#[tokio::test(flavor = "multi_thread")]
async fn contexts_hold_nothing_internal() {
    let server = server(false).await;
    let theirs = json!({"re-run": {"ref": "000000000000000000000000", "tasks": ["t1"]}, "key_user": "st2admin"});
    let body = json!({"action": "acme.noop", "context": theirs});
    let request = server.client.post(format!("{}/v1/executions", server.api)).header("X-Auth-Token", token("ana"));
    let made = answer(request.header("St2-Context", theirs.to_string()).json(&body).send().await.unwrap()).await;
    assert_eq!(made.status, 201, "{}", made.text);
    let context = made.json()["context"].clone();
    assert!(context.get("re-run").is_none() && context.get("key_user").is_none(), "{context}");
}

#[tokio::test(flavor = "multi_thread")]
async fn service_accounts_get_tokens_of_others() {
    let server = Server::start().await;
    let lines = ["st2admin", "chatbot"].map(|user| auth::HtpasswdBackend::line(user, PASSWORD).unwrap());
    std::fs::write(server.dir.path().join("htpasswd"), lines.concat()).unwrap();
    let users = json!({"users": [
        {"username": "chatbot", "is_service": true},
        {"username": "bob", "nicknames": {"slack": "bobby"}},
    ]});
    let applied = server.call(Method::PUT, "/v1/rbac/definitions", Some(users)).await;
    assert_eq!(applied.json()["users_changed"], 2, "{}", applied.text);
    for (body, status, user) in [
        (json!({"user": "bob"}), 201, "bob"),
        (json!({"impersonate_user": "bobby", "nickname_origin": "slack"}), 201, "bob"),
        (json!({"impersonate_user": "bobby"}), 400, ""),
        (json!({"impersonate_user": "bobby", "nickname_origin": "irc"}), 400, ""),
        (json!({}), 201, "chatbot"),
    ] {
        let request = server.client.post(format!("{}/tokens", server.auth)).basic_auth("chatbot", Some(PASSWORD));
        let made = answer(request.json(&body).send().await.unwrap()).await;
        assert_eq!((made.status, made.json()["user"].as_str().unwrap_or_default()), (status, user), "{body}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn only_trusted_front_ends_tell_who_it_is() {
    for (trusted, secret, shown, status) in [
        (Some("127.0.0.1"), None, "", 201),
        (Some("192.0.2.1"), None, "", 401),
        (None, None, "", 401),
        (None, Some("s3cret"), "s3cret", 201),
        // An action on the node's host has the right address, but not the secret.
        (Some("127.0.0.1"), Some("s3cret"), "", 401),
    ] {
        let server = Server::start_options(move |options| {
            options.auth.mode = AuthMode::Proxy;
            let addresses = trusted.iter().map(|address| address.parse().unwrap()).collect();
            options.auth.front_ends = TrustedProxies { addresses, secret: secret.map(Secret::new) };
        })
        .await;
        for (user, status) in [("ana", status), ("a:b", 401)] {
            let request = server.client.post(format!("{}/tokens", server.auth)).header("X-Forwarded-User", user);
            let got = answer(request.header("X-Proxy-Secret", shown).send().await.unwrap()).await;
            assert_eq!(got.status, status, "{trusted:?} {secret:?} {user}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn guessing_behind_a_load_balancer_locks_nobody_else_out() {
    let server = Server::start_options(|options| {
        options.auth.front_ends.addresses = vec!["127.0.0.1".parse().unwrap()];
    })
    .await;
    let (guesser, other) = ([("X-Forwarded-For", "192.0.2.1")], [("X-Forwarded-For", "192.0.2.1, 192.0.2.2")]);
    for _ in 0..10 {
        assert_eq!(login(&server, &guesser, "wrong").await.status, 401);
    }
    assert_eq!(login(&server, &guesser, PASSWORD).await.status, 429);
    assert_eq!(login(&server, &other, PASSWORD).await.status, 201);
}

#[tokio::test(flavor = "multi_thread")]
async fn update_is_authorised_for_the_new_resource() {
    let server = server(false).await;
    // Policies: Ana may change only one.
    let definitions = json!({
        "roles": [{"name": "own", "permission_grants": [
            {"resource_uid": "policy:acme:own", "permission_types": ["policy_all"]},
            {"resource_uid": "action:acme:new", "permission_types": ["action_create"]}]}],
        "assignments": [
            {"username": "st2admin", "roles": ["admin"], "file_path": "assignments/a.yaml"},
            {"username": "ana", "roles": ["own"], "file_path": "assignments/b.yaml"}],
    });
    assert_eq!(server.call(Method::PUT, "/v1/rbac/definitions", Some(definitions)).await.status, 200);
    let policy = |pack: &str, resource: &str, threshold: u64| {
        json!({"pack": pack, "name": "own", "resource_ref": resource, "policy_type": "action.concurrency",
            "parameters": {"threshold": threshold}})
    };
    let made = server.post("/v1/policies", policy("acme", "acme.noop", 1)).await;
    assert_eq!(made.status, 201, "{}", made.text);
    for (body, status) in [
        (policy("acme", "acme.noop", 2), 200),
        (policy("other", "acme.noop", 2), 403),
        (policy("acme", "other.noop", 2), 403),
    ] {
        let changed = call(&server, "ana", Method::PUT, "/v1/policies/acme.own", Some(body)).await;
        assert_eq!(changed.status, status, "{}", changed.text);
    }
    // Actions: a new one can't take over another action's script, nor a file that others may share.
    let folder = server.dir.path().join("packs/acme/actions");
    std::fs::create_dir_all(&folder).unwrap();
    for file in ["old.py", "shared.py"] {
        std::fs::write(folder.join(file), "old").unwrap();
    }
    let python = RunnerType { name: "python-script".to_owned(), ..runner(&server).await };
    server.insert(&python).await;
    let action = |name: &str, file: &str| {
        json!({"pack": "acme", "name": name, "runner_type": "python-script", "entry_point": format!("{name}.py"),
            "data_files": [{"file_path": file, "content": "new"}]})
    };
    assert_eq!(server.post("/v1/actions", action("old", "old.py")).await.status, 201);
    for (file, status) in [("old.py", 403), ("./old.py", 403), ("shared.py", 403), ("new.py", 201)] {
        let made = call(&server, "ana", Method::POST, "/v1/actions", Some(action("new", file))).await;
        assert_eq!(made.status, status, "{file}: {}", made.text);
    }
    assert_eq!(std::fs::read_to_string(folder.join("shared.py")).unwrap(), "old");
}

/// Returns a copy of the stored runner type under another name.
async fn runner(server: &Server) -> RunnerType {
    let known = server.services.store.find_first::<RunnerType>(&Query::eq("name", "noop")).await.unwrap().unwrap().doc;
    RunnerType { id: Id::fresh(server.now()), uid: "runner_type:python-script".to_owned(), ..known }
}

#[tokio::test(flavor = "multi_thread")]
async fn credentials_of_webhooks_are_not_shown() {
    let server = Server::start().await;
    for trigger_type in content::builtin::trigger_types(server.now()) {
        server.insert(&trigger_type).await;
    }
    server.action("acme", "noop", "noop", json!({})).await;
    let rule = json!({"pack": "acme", "name": "r", "action": {"ref": "acme.noop"}, "criteria": {}, "enabled": true,
        "trigger": {"type": "core.st2.webhook", "parameters": {"url": "deploy"}}});
    assert_eq!(server.post("/v1/rules", rule).await.status, 201);
    let request = server.client.post(format!("{}/v1/webhooks/deploy", server.api)).header("St2-Api-Key", "");
    let request = request.header("X-Auth-Token", &server.token).header("Authorization", "Basic c2VjcmV0");
    assert_eq!(request.json(&json!({"a": 1})).send().await.unwrap().status(), 202);
    let shown = server.get("/v1/triggerinstances").await;
    assert!(
        !shown.text.contains("c2VjcmV0") && shown.text.contains("\"Authorization\":\"********\""),
        "{}",
        shown.text
    );
    let path = format!("/v1/triggerinstances/{}/re_emit", shown.json()[0]["id"].as_str().unwrap());
    let again = server.post(&path, json!({})).await;
    assert_eq!((again.status, &again.json()["payload"]["headers"]["Authorization"]), (200, &json!("********")));
    let all = server.get("/v1/triggerinstances?show_secrets=true").await;
    assert!(all.text.contains("c2VjcmV0"), "rules see it: {}", all.text);
}

#[tokio::test(flavor = "multi_thread")]
async fn masks_are_not_stored_as_secrets() {
    const MASK: &str = "********";
    let server = Server::start().await;
    for trigger_type in content::builtin::trigger_types(server.now()) {
        server.insert(&trigger_type).await;
    }
    let secret = json!({"type": "string", "secret": true});
    let auth = json!({"type": "object", "properties": {"user": {"type": "string"}, "password": secret}});
    server
        .action("acme", "remote", "noop", json!({"password": secret, "auth": auth, "text": {"type": "string"}}))
        .await;
    let rule = |parameters: Value| {
        json!({"pack": "acme", "name": "r", "action": {"ref": "acme.remote", "parameters": parameters},
            "criteria": {}, "trigger": {"type": "core.st2.webhook", "parameters": {"url": "deploy"}}})
    };
    let fault =
        |name: &str| format!("The action's parameter \"{name}\" has a masked secret: provide the actual value.");
    // The masked secret comes from another server's response.
    for (parameters, name) in
        [(json!({"password": MASK}), "password"), (json!({"auth": {"user": "ana", "password": MASK}}), "auth")]
    {
        let refused = server.post("/v1/rules", rule(parameters)).await;
        assert_eq!((refused.status, refused.fault()), (400, fault(name)));
    }
    let made =
        server.post("/v1/rules", rule(json!({"text": MASK, "auth": {"user": "ana", "password": "s3cret"}}))).await;
    assert_eq!(made.status, 201, "{}", made.text);
    let path = format!("/v1/rules/{}", made.json()["id"].as_str().unwrap());
    let mut shown = server.get(&path).await.json();
    assert_eq!(shown["action"]["parameters"]["auth"], json!({"user": "ana", "password": MASK}));
    shown["enabled"] = json!(true);
    assert_eq!(server.call(Method::PUT, &path, Some(shown.clone())).await.status, 200);
    shown["action"]["parameters"]["auth"]["user"] = json!("bob");
    let refused = server.call(Method::PUT, &path, Some(shown)).await;
    assert_eq!((refused.status, refused.fault()), (400, fault("auth")));
    let stored = server.get(&format!("{path}?show_secrets=true")).await.json();
    assert_eq!(stored["action"]["parameters"]["auth"], json!({"user": "ana", "password": "s3cret"}));
}

/// Permission check that answers only when the test lets it.
#[derive(Debug)]
struct Gate {
    asked: Arc<Semaphore>,
    open: Arc<Semaphore>,
}

#[async_trait]
impl UserRights for Gate {
    async fn is_admin(&self, _: Principal<'_>) -> Result<bool, DomainError> {
        Ok(true)
    }

    async fn can_execute(&self, _: Principal<'_>, _: &str) -> Result<bool, DomainError> {
        Ok(true)
    }

    async fn can_view_key(&self, _: Principal<'_>, _: &str) -> Result<bool, DomainError> {
        self.asked.add_permits(1);
        drop(self.open.acquire().await);
        Ok(true)
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_change_is_made_whole_though_its_client_is_gone() {
    let (asked, open) = (Arc::new(Semaphore::new(0)), Arc::new(Semaphore::new(0)));
    let gate = Gate { asked: asked.clone(), open: open.clone() };
    let server = Server::start_services(|parts| Services::new(Parts { rbac: Rbac::On(Arc::new(gate)), ..parts })).await;
    with_say(&server, json!({})).await;
    let key = json!({"name": "k", "value": "v", "scope": "system"});
    assert_eq!(server.call(Method::PUT, "/v1/keys/k", Some(key)).await.status, 200);
    let body = json!({"action": "acme.say", "parameters": {"word": "{{ st2kv.system.k }}"}});
    {
        let request = server.post("/v1/executions", body);
        tokio::select! {
            answered = request => panic!("answered: {}", answered.text),
            under_way = asked.acquire() => under_way.unwrap().forget(),
        }
    }
    // The gateway must have noticed that the client disconnected, or this would prove nothing.
    for _ in 0..20 {
        assert_eq!(server.get("/v1/keys/k").await.status, 200);
    }
    open.add_permits(1);
    let made = async {
        while server.services.store.count_all::<Execution>(&Query::all()).await.unwrap() == 0 {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    };
    tokio::time::timeout(Duration::from_secs(10), made).await.unwrap();
}

/// Credentials of proxies and clients are not passed on in the payload.
#[tokio::test(flavor = "multi_thread")]
async fn webhooks_keep_credentials_to_themselves() {
    let server = Server::start().await;
    for trigger_type in content::builtin::trigger_types(server.now()) {
        server.insert(&trigger_type).await;
    }
    let send = async || {
        let request = server.client.post(format!("{}/v1/webhooks/deploy", server.api)).json(&json!({"a": 1}));
        let request = request.header("X-Auth-Token", &server.token).header("X-Proxy-Secret", "s3cret");
        answer(request.header("Authorization", "Bearer s3cret").header("X-Event", "push").send().await.unwrap()).await
    };
    assert_eq!(send().await.status, 404);
    // Created by another node, of which this one hasn't been told yet.
    let trigger: Trigger = serde_json::from_value(json!({
        "id": Id::fresh(server.now()), "uid": "trigger:core:hook:1", "ref": "core.hook", "pack": "core",
        "name": "hook", "type": "core.st2.webhook", "parameters": {"url": "/deploy/"},
        "created_at": server.now(),
    }))
    .unwrap();
    server.store.insert_or_ignore(&trigger).await.unwrap();
    let sent = send().await;
    assert_eq!(sent.status, 202, "{}", sent.text);

    let stored = server.store.find_first::<TriggerInstance>(&Query::all()).await.unwrap().unwrap();
    let headers = stored.payload.as_parsed().unwrap()["headers"].as_object().unwrap();
    assert!(!headers.contains_key("X-Proxy-Secret") && !headers.contains_key("X-Auth-Token"), "{headers:?}");
    assert_eq!((&headers["X-Event"], &headers["Authorization"]), (&json!("push"), &json!("Bearer s3cret")));
    let enforcement: RuleEnforcement = serde_json::from_value(json!({
        "id": Id::fresh(server.now()), "trigger_instance_id": stored.id, "status": "succeeded",
        "rule": {"id": Id::fresh(server.now()), "uid": "rule:acme:r", "ref": "acme.r"}, "enforced_at": server.now(),
    }))
    .unwrap();
    server.insert(&enforcement).await;
    let seen = server.get("/v1/ruleenforcements/views").await;
    assert!(seen.text.contains("push") && !seen.text.contains("s3cret"), "{}", seen.text);
}
