//! Users whom administrators add, disable and remove, and their passwords.

use std::sync::Arc;
use std::time::Duration;

use domain::{ClusterNodes, Feature, Parts, Services};
use futures::future::join_all;
use model::execution::idempotency::IdempotencyRecord;
use model::{Id, KeyValue, User, Versioned};
use reqwest::Method;
use serde_json::{Value, json};
use store::{Query, StoreExt};

use super::rbac;
use super::stream::Reader;
use super::support::{Answer, PASSWORD, Server, answer};

const FIRST: &str = " fürst: \"pass\" 🔑 ";
const SECOND: &str = "the second password";

fn text(value: &Value) -> String {
    value.as_str().unwrap().to_owned()
}

async fn login(server: &Server, name: &str, password: &str) -> Result<String, u16> {
    let request = server.client.post(format!("{}/tokens", server.auth)).basic_auth(name, Some(password));
    let got = answer(request.send().await.unwrap()).await;
    if got.status == 201 { Ok(text(&got.json()["token"])) } else { Err(got.status) }
}

/// Adds a user, and returns a token of theirs.
async fn add(server: &Server, name: &str) -> String {
    let added = server.post("/v1/users", json!({"name": name, "password": FIRST})).await;
    assert_eq!((added.status, added.json()), (201, json!({"name": name})));
    login(server, name, FIRST).await.unwrap()
}

async fn put(server: &Server, credential: &str, path: &str, body: Value) -> Answer {
    let request = server.client.put(format!("{}/v1{path}", server.api)).bearer_auth(credential);
    answer(request.json(&body).send().await.unwrap()).await
}

async fn set_enabled(server: &Server, credential: &str, name: &str, enabled: bool) -> Answer {
    put(server, credential, &format!("/users/{name}/account"), json!({"enabled": enabled})).await
}

async fn change(server: &Server, token: &str, current: &str, password: &str) -> u16 {
    put(server, token, "/user/password", json!({"current_password": current, "password": password})).await.status
}

async fn works(server: &Server, credential: &str) -> bool {
    server.client.get(format!("{}/v1/user", server.api)).bearer_auth(credential).send().await.unwrap().status() == 200
}

async fn link(server: &Server, name: &str) -> String {
    text(&server.post(&format!("/v1/users/{name}/password_link"), json!({})).await.json()["token"])
}

async fn redeem(server: &Server, token: &str, password: &str) -> Answer {
    let request = server.client.post(format!("{}/password_link/redeem", server.auth));
    answer(request.json(&json!({"token": token, "password": password})).send().await.unwrap()).await
}

async fn stored(server: &Server, name: &str) -> Versioned<User> {
    server.store.find_first::<User>(&Query::eq("name", name)).await.unwrap().unwrap()
}

async fn define(server: &Server, definitions: Value) {
    auth::rbac::apply(server.services.store.as_ref(), &serde_json::from_value(definitions).unwrap()).await.unwrap();
}

fn admins(names: &[&str]) -> Value {
    let file = |name| json!({"username": name, "roles": ["admin"], "file_path": format!("assignments/{name}.yaml")});
    names.iter().map(file).collect()
}

fn write_file(server: &Server, users: &[&str]) {
    let lines: String = users.iter().map(|user| auth::HtpasswdBackend::line(user, PASSWORD).unwrap()).collect();
    std::fs::write(server.dir.path().join("htpasswd"), lines).unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn invitation_sets_one_password_and_is_stored_nowhere() {
    let server = Server::start().await;
    let request = server.client.post(format!("{}/v1/users", server.api)).bearer_auth(&server.token);
    let added =
        answer(request.header("Idempotency-Key", "k").json(&json!({"name": "ana"})).send().await.unwrap()).await;
    let token = text(&added.json()["link"]["token"]);
    assert_eq!(added.json()["link"]["url"], format!("https://localhost/set-password#{token}"));
    assert_eq!(server.store.count_all::<IdempotencyRecord>(&Query::all()).await.unwrap(), 0);
    assert!(!json!(stored(&server, "ana").await.doc).to_string().contains(&token));
    assert_eq!(server.get("/v1/users").await.json()[0]["account"]["status"], "invited");
    assert_eq!(login(&server, "ana", "").await, Err(401));
    for invalid in ["short", "ä".repeat(37).as_str(), "two lines\nof password"] {
        let refused = redeem(&server, &token, invalid).await;
        assert_eq!((refused.status, &refused.json()["field"]), (400, &json!("password")));
    }

    let passwords = ["a", "b", "c"].map(|letter| letter.repeat(72));
    let answers = join_all(passwords.iter().map(|password| redeem(&server, &token, password))).await;
    assert_eq!(answers.iter().filter(|got| got.status == 200).count(), 1);
    for (password, got) in passwords.iter().zip(answers) {
        assert_eq!(login(&server, "ana", password).await.is_ok(), got.status == 200);
        assert_eq!(login(&server, "ana", &format!("{password}x")).await, Err(401));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn link_ends_when_replaced_expired_or_disabled() {
    let server = Server::start().await;
    let session = add(&server, "ana").await;
    let (replaced, current) = (link(&server, "ana").await, link(&server, "ana").await);
    for token in [replaced.as_str(), &current[..current.len() - 1], "", "-"] {
        assert_eq!(redeem(&server, token, SECOND).await.status, 403);
    }
    assert!(works(&server, &session).await);
    assert_eq!(redeem(&server, &current, SECOND).await.status, 200);
    assert!(!works(&server, &session).await);

    let expired = link(&server, "ana").await;
    let mut ana = stored(&server, "ana").await;
    ana.doc.account.link.as_mut().unwrap().expires_at = server.now();
    server.store.update(ana).await.unwrap();
    assert_eq!(redeem(&server, &expired, FIRST).await.status, 403);
    let before = link(&server, "ana").await;
    for enabled in [false, true] {
        assert_eq!(set_enabled(&server, &server.token, "ana", enabled).await.status, 200);
        assert_eq!(redeem(&server, &before, FIRST).await.status, 403);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn link_ends_with_the_rights_of_its_creator() {
    let server = Server::start_custom(
        domain::Settings::default(),
        |store| gateway::Access::switched(store, false),
        Services::new,
        |_| {},
    )
    .await;
    add(&server, "ana").await;
    let link_by = async |name: &str| {
        let token = add(&server, name).await;
        let request = server.client.post(format!("{}/v1/users/ana/password_link", server.api)).bearer_auth(token);
        let created = answer(request.json(&json!({})).send().await.unwrap()).await;
        text(&created.json()["token"])
    };
    let of_disabled = link_by("zoe").await;
    assert_eq!(set_enabled(&server, &server.token, "zoe", false).await.status, 200);
    assert_eq!(redeem(&server, &of_disabled, SECOND).await.status, 403);
    let of_demoted = link_by("yan").await;
    assert_eq!(put(&server, &server.token, "/rbac/switch", json!({"enabled": true})).await.status, 200);
    assert_eq!(redeem(&server, &of_demoted, SECOND).await.status, 403);
    assert_eq!(redeem(&server, &link(&server, "ana").await, SECOND).await.status, 200);
}

#[tokio::test(flavor = "multi_thread")]
async fn action_of_a_disabled_user_starts_nothing() {
    let server = Server::start().await;
    add(&server, "ana").await;
    server.action("acme", "nothing", "noop", json!({})).await;
    let token = server.action_tokens.issue(
        Id::fresh(server.now()),
        "ana",
        Default::default(),
        server.now(),
        Duration::from_secs(3600),
    );
    for (enabled, status) in [(false, 403), (true, 201)] {
        assert_eq!(set_enabled(&server, &server.token, "ana", enabled).await.status, 200);
        let request = server.client.post(format!("{}/v1/executions", server.api)).bearer_auth(&token);
        let got = answer(request.json(&json!({"action": "acme.nothing"})).send().await.unwrap()).await;
        assert_eq!(got.status, status, "{}", got.text);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn own_change_ends_other_sessions_and_is_throttled() {
    let server = rbac::server(false).await;
    let (own, other) = (add(&server, "zoe").await, login(&server, "zoe", FIRST).await.unwrap());
    assert!(works(&server, &other).await);
    assert_eq!(change(&server, &own, FIRST, SECOND).await, 204);
    assert!(works(&server, &own).await && !works(&server, &other).await);
    assert_eq!(server.get("/v1/users/zoe/sessions").await.json().as_array().unwrap().len(), 1);
    // A login that had checked the old password stores its token only now.
    server.add_token("late", "zoe", Duration::from_secs(3600)).await;
    assert!(!works(&server, "late").await);
    assert_eq!(login(&server, "zoe", FIRST).await, Err(401));
    assert!(works(&server, &login(&server, "zoe", SECOND).await.unwrap()).await);
    for _ in 0..10 {
        assert_eq!(change(&server, &own, "guess", FIRST).await, 403);
    }
    assert_eq!(login(&server, "zoe", SECOND).await, Err(429));
}

#[tokio::test(flavor = "multi_thread")]
async fn disabling_ends_sessions_keys_and_streams() {
    let server = Server::start().await;
    write_file(&server, &["st2admin", "bob"]);
    add(&server, "ana").await;
    for (name, password) in [("ana", FIRST), ("bob", PASSWORD)] {
        let token = login(&server, name, password).await.unwrap();
        let key = text(&server.post("/v1/apikeys", json!({"user": name})).await.json()["key"]);
        let stream = Reader::open_with_token(&server, "/v1/stream", &token).await;
        assert!(works(&server, &key).await);
        assert_eq!(set_enabled(&server, &server.token, name, false).await.json()["status"], "disabled");
        define(&server, json!({"users": [{"username": name, "nicknames": {"slack": name}}]})).await;
        assert!(!works(&server, &token).await && !works(&server, &key).await);
        assert_eq!(login(&server, name, password).await, Err(401));
        stream.rest().await;
        assert_eq!(set_enabled(&server, &server.token, name, true).await.json()["status"], "active");
        assert!(!works(&server, &token).await && works(&server, &key).await);
        assert!(works(&server, &login(&server, name, password).await.unwrap()).await);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn cached_credential_of_a_disabled_user_cannot_undo_it() {
    let server = Server::start().await;
    let token = add(&server, "ana").await;
    assert!(works(&server, &token).await);
    // Another node disables her, and its message is lost.
    let mut ana = stored(&server, "ana").await;
    ana.doc.account.set_block(model::Block::Disabled);
    server.store.update(ana).await.unwrap();
    assert_eq!(set_enabled(&server, &token, "ana", true).await.status, 401);
}

#[tokio::test(flavor = "multi_thread")]
async fn new_user_gets_no_name_of_another_identity() {
    let server = Server::start_options(|options| options.auth.reserved_names = vec!["chat".to_owned()]).await;
    write_file(&server, &["st2admin", "Filed"]);
    server.user("Seen").await;
    let teams = json!([{"name": "db", "viewers": ["member"]}]);
    define(&server, json!({"assignments": admins(&["assigned"]), "teams": teams})).await;
    let key = json!({"id": Id::of_content(b"k"), "uid": "k", "name": "keeper:k", "value": "v", "scope": "st2kv.user"});
    server.insert(&serde_json::from_value::<KeyValue>(key).unwrap()).await;
    let taken =
        ["st2admin", "filed", "seen", "stanley", "operator", "sensor_service", "chat", "assigned", "member", "keeper"];
    let invalid = ["", "Ana", "team:db", "a b", "..", "jörg", "a/b"];
    for (names, status) in [(&taken[..], 409), (&invalid[..], 400)] {
        for name in names {
            let refused = server.post("/v1/users", json!({"name": name})).await;
            assert_eq!((refused.status, &refused.json()["field"]), (status, &json!("name")), "{name}");
        }
    }
    add(&server, "ana").await;
    write_file(&server, &["st2admin", "ana", "ANA"]);
    for name in ["ana", "ANA"] {
        assert_eq!(login(&server, name, PASSWORD).await, Err(401));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn proxy_cannot_name_added_or_disabled_users() {
    let server = Server::start_options(|options| {
        options.auth.mode = gateway::AuthMode::Proxy;
        options.auth.front_ends.addresses = vec!["127.0.0.1".parse().unwrap()];
    })
    .await;
    assert_eq!(server.post("/v1/users", json!({"name": "ana"})).await.status, 400);
    // She was added before the mode changed.
    let mut ana = User::new(Id::fresh(server.now()), "ana");
    ana.account.is_managed = true;
    server.insert(&ana).await;
    for name in ["st2admin", "bob"] {
        login(&server, name, "").await.unwrap();
    }
    assert_eq!(set_enabled(&server, &server.token, "bob", false).await.status, 200);
    for name in ["ana", "Ana", "bob"] {
        assert_eq!(login(&server, name, "").await, Err(401));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn removal_deletes_rights_and_reserves_a_used_name() {
    let server = Server::start().await;
    let token = add(&server, "ana").await;
    assert_eq!(server.post("/v1/users", json!({"name": "typo"})).await.status, 201);
    assert_eq!(server.post("/v1/apikeys", json!({"user": "ana"})).await.status, 201);
    define(&server, json!({"assignments": admins(&["ana", "typo"])})).await;
    for name in ["ana", "typo"] {
        assert_eq!(server.call(Method::DELETE, &format!("/v1/users/{name}"), None).await.status, 204);
    }
    for (path, left) in [("/v1/apikeys", 0), ("/v1/rbac/role_assignments", 0), ("/v1/users", 1)] {
        assert_eq!(server.get(path).await.json().as_array().unwrap().len(), left, "{path}");
    }
    assert!(!works(&server, &token).await);
    assert_eq!(login(&server, "ana", FIRST).await, Err(401));
    assert_eq!(set_enabled(&server, &server.token, "ana", true).await.status, 404);
    for (name, status) in [("ana", 409), ("typo", 201)] {
        assert_eq!(server.post("/v1/users", json!({"name": name})).await.status, status);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn last_administrator_survives_concurrent_requests() {
    let server = rbac::server(false).await;
    let operator = server.action_tokens.issue_operator(server.now(), Duration::from_secs(3600));
    add(&server, "zoe").await;
    assert_eq!(server.post("/v1/users", json!({"name": "invited"})).await.status, 201);
    define(&server, json!({"assignments": admins(&["st2admin", "zoe", "invited", "stanley"])})).await;
    assert!(set_enabled(&server, &server.token, "st2admin", false).await.fault().contains("yourself"));
    for _ in 0..5 {
        let mut answers = join_all(["st2admin", "zoe"].map(|name| set_enabled(&server, &operator, name, false))).await;
        answers.sort_by_key(|got| got.status);
        assert_eq!((answers[0].status, answers[1].status), (200, 409));
        assert!(answers[1].fault().contains("last administrator"));
        join_all(["st2admin", "zoe"].map(|name| set_enabled(&server, &operator, name, true))).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn newer_of_stored_password_and_password_file_applies() {
    let server = Server::start().await;
    assert_eq!(change(&server, &server.token, PASSWORD, FIRST).await, 204);
    assert_eq!(login(&server, "st2admin", PASSWORD).await, Err(401));
    let token = login(&server, "st2admin", FIRST).await.unwrap();
    write_file(&server, &["bob"]);
    assert_eq!(login(&server, "st2admin", FIRST).await, Err(401));
    write_file(&server, &["st2admin"]);
    assert_eq!(login(&server, "st2admin", FIRST).await, Err(401));
    assert!(!works(&server, &token).await);
    assert!(works(&server, &login(&server, "st2admin", PASSWORD).await.unwrap()).await);
}

#[tokio::test(flavor = "multi_thread")]
async fn check_for_removed_users_spares_added_ones() {
    let server = Server::start_with(|limits| limits.user_check_interval = Duration::from_millis(50)).await;
    let ana = add(&server, "ana").await;
    write_file(&server, &["st2admin", "bob"]);
    let bob = login(&server, "bob", PASSWORD).await.unwrap();
    write_file(&server, &["st2admin"]);
    let lockout = async {
        while works(&server, &bob).await {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    tokio::time::timeout(Duration::from_secs(60), lockout).await.unwrap();
    assert!(works(&server, &ana).await);
}

/// The nodes of a cluster that is being upgraded from 0.3.0.
#[derive(Debug)]
struct MixedNodes;

impl ClusterNodes for MixedNodes {
    fn name(&self) -> &str {
        "n1"
    }

    fn nodes_with_packs(&self) -> Option<Vec<String>> {
        None
    }

    fn supports(&self, feature: Feature) -> bool {
        feature.since <= 8
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn accounts_are_unchanged_during_an_upgrade() {
    let server =
        Server::start_services(|parts| Services::new(Parts { nodes: Some(Arc::new(MixedNodes)), ..parts })).await;
    server.user("bob").await;
    assert!(server.post("/v1/users", json!({"name": "ana"})).await.fault().contains("upgraded"));
    assert!(set_enabled(&server, &server.token, "bob", false).await.fault().contains("upgraded"));
    assert_eq!(change(&server, &server.token, PASSWORD, FIRST).await, 400);
    login(&server, "st2admin", PASSWORD).await.unwrap();
    assert_eq!(json!(stored(&server, "st2admin").await.doc).get("account"), None);
}
