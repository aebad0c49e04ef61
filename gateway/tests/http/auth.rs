//! Authentication: which credentials are accepted, and which are not.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use base64::Engine as _;
use domain::access::token_permissions::TokenLimits;
use gateway::RateLimit;
use model::{ApiKey, Id, User};
use reqwest::Method;
use serde_json::{Value, json};
use store::{Query, StoreExt};
use tokio::sync::Semaphore;

use super::rbac;
use super::support::{Answer, PASSWORD, Server, answer, standalone};

fn basic(user: &str, password: &str) -> String {
    format!("Basic {}", base64::engine::general_purpose::STANDARD.encode(format!("{user}:{password}")))
}

async fn login(server: &Server, user: &str, password: &str, body: serde_json::Value) -> Answer {
    let request = server.client.post(format!("{}/tokens", server.auth)).header("Authorization", basic(user, password));
    answer(request.json(&body).send().await.unwrap()).await
}

async fn with_header(server: &Server, name: &str, value: &str) -> Answer {
    let request = server.client.get(format!("{}/v1/user", server.api)).header(name, value);
    answer(request.send().await.unwrap()).await
}

#[tokio::test(flavor = "multi_thread")]
async fn tokens_are_made_used_and_expire() {
    let server = Server::start().await;
    let made = login(&server, "st2admin", PASSWORD, json!({})).await;
    assert_eq!(made.status, 201);
    assert_eq!(made.header("x-api-url"), Some("http://127.0.0.1:9101"));
    let token = made.json()["token"].as_str().unwrap().to_owned();
    assert_eq!(token.len(), 32);

    let used = with_header(&server, "X-Auth-Token", &token).await;
    assert_eq!((used.status, used.json()["username"].as_str()), (200, Some("st2admin")));
    let cookie = used.header("set-cookie").unwrap().to_owned();
    assert!(cookie.starts_with(&format!("auth-token={token}; Max-Age=863")), "{cookie}");
    assert!(cookie.ends_with("; secure; HttpOnly; SameSite=lax"), "{cookie}");
    let by_cookie = with_header(&server, "Cookie", &format!("x=y; auth-token={token}")).await;
    assert_eq!((by_cookie.status, by_cookie.header("set-cookie")), (200, None));
    let url = format!("{}/api/v1/user?x-auth-token={token}", server.combined);
    let by_query = answer(server.client.get(url).send().await.unwrap()).await;
    assert_eq!(by_query.json()["authentication"]["location"], "query");

    for (body, fault) in [
        (json!({"ttl": 0}), "0 is less than the minimum of 1"),
        (json!({"ttl": 999_999}), "TTL specified 999999 is greater than max allowed 86400."),
        (json!({"user": "bob"}), "Current user is not a service and cannot request impersonated tokens"),
        (json!({"ttl": "x"}), "'x' is not of type 'integer' (field \"ttl\")"),
    ] {
        let refused = login(&server, "st2admin", PASSWORD, body).await;
        assert_eq!((refused.status, refused.fault()), (400, fault.to_owned()));
    }

    server.add_token("00000000000000000000000000000000", "st2admin", Duration::from_millis(1)).await;
    tokio::time::sleep(Duration::from_millis(5)).await;
    let expired = with_header(&server, "X-Auth-Token", "00000000000000000000000000000000").await;
    assert_eq!((expired.status, expired.fault()), (401, "Unauthorized - Token has expired.".to_owned()));
    let unknown = with_header(&server, "X-Auth-Token", "ffffffffffffffffffffffffffffffff").await;
    assert_eq!((unknown.status, unknown.fault()), (401, "Unauthorized".to_owned()));
    server.add_token("11111111111111111111111111111111", "nobody", Duration::from_secs(60)).await;
    assert_eq!(with_header(&server, "X-Auth-Token", "11111111111111111111111111111111").await.status, 401);
    let nothing = with_header(&server, "X-Auth-Token", "").await;
    assert_eq!(nothing.fault(), "Unauthorized - One of Token or API key required.");
}

#[tokio::test(flavor = "multi_thread")]
async fn api_keys_follow_their_changes_at_once() {
    let server = Server::start().await;
    let made = server.post("/v1/apikeys", json!({"metadata": {"used_by": "test"}})).await;
    assert_eq!(made.status, 201);
    let (key, id) = (made.json()["key"].as_str().unwrap().to_owned(), made.json()["id"].as_str().unwrap().to_owned());
    assert!(made.json().get("key_hash").is_none());
    let used = with_header(&server, "St2-Api-Key", &key).await;
    assert_eq!(used.json()["authentication"], json!({"method": "API key", "location": "header"}));
    assert!(used.header("set-cookie").is_none());

    let disabled = server.call(Method::PUT, &format!("/v1/apikeys/{id}"), Some(json!({"enabled": false}))).await;
    assert_eq!(disabled.status, 200);
    let refused = with_header(&server, "St2-Api-Key", &key).await;
    assert_eq!((refused.status, refused.fault()), (401, "Unauthorized - API key is disabled.".to_owned()));
    server.call(Method::PUT, &format!("/v1/apikeys/{id}"), Some(json!({"enabled": true}))).await;
    assert_eq!(with_header(&server, "St2-Api-Key", &key).await.status, 200);
    assert_eq!(server.call(Method::DELETE, &format!("/v1/apikeys/{id}"), None).await.status, 204);
    let gone = with_header(&server, "St2-Api-Key", &key).await;
    assert_eq!(gone.status, 401);
    assert!(!gone.text.contains(&key));
    assert!(gone.fault().starts_with("Unauthorized - ApiKey with key_hash="));
}

#[tokio::test(flavor = "multi_thread")]
async fn api_keys_are_imported_under_their_ids() {
    let server = Server::start().await;
    let id = Id::fresh(server.now()).to_string();
    let exported = json!({"id": id, "user": "bob", "key_hash": ApiKey::hash_of("k"), "metadata": {"a": 1}});
    let made = server.post("/v1/apikeys", exported.clone()).await;
    assert_eq!((made.status, made.json()["id"].as_str()), (201, Some(id.as_str())), "{}", made.text);
    assert_eq!(with_header(&server, "St2-Api-Key", "k").await.json()["username"], "bob");
    // `st2 apikey load` does this for a key that exists already.
    let again = server.call(Method::PUT, &format!("/v1/apikeys/{id}"), Some(exported.clone())).await;
    assert_eq!(again.status, 200, "{}", again.text);
    assert_eq!(server.post("/v1/apikeys", exported).await.status, 409);
    for (body, fault) in [
        (json!({"key_hash": "********"}), "\"key_hash\" must be 128 hexadecimal digits"),
        (json!({"id": "x"}), "'x' is not a valid ObjectId"),
    ] {
        let refused = server.post("/v1/apikeys", body).await;
        assert!(refused.status == 400 && refused.fault().starts_with(fault), "{}", refused.text);
    }
    assert_eq!(server.post("/v1/apikeys", json!({})).await.status, 201);
    let his = server.get("/v1/apikeys?user=bob").await;
    assert_eq!((his.header("x-total-count"), &his.json()[0]["user"]), (Some("1"), &json!("bob")));
}

#[tokio::test(flavor = "multi_thread")]
async fn running_actions_are_known_by_their_signature() {
    let server = Server::start().await;
    let execution = Id::fresh(server.now());
    let token =
        server.action_tokens.issue(execution, "stanley", Default::default(), server.now(), Duration::from_secs(60));
    let used = with_header(&server, "X-Auth-Token", &token).await;
    assert_eq!((used.status, used.json()["username"].as_str()), (200, Some("stanley")));
    for (token, valid) in [(token.as_str(), true), (&server.token, true), ("nonsense", false)] {
        let request =
            server.client.post(format!("{}/tokens/validate", server.auth)).header("X-Auth-Token", &server.token);
        let said = answer(request.json(&json!({"token": token})).send().await.unwrap()).await;
        assert_eq!(said.json(), json!({"valid": valid}), "{token}");
    }
    let mut forged = token.clone();
    forged.replace_range(8..9, if &token[8..9] == "A" { "B" } else { "A" });
    assert_eq!(with_header(&server, "X-Auth-Token", &forged).await.status, 401);
    let old = server.action_tokens.issue(execution, "stanley", Default::default(), server.now(), Duration::ZERO);
    assert_eq!(with_header(&server, "X-Auth-Token", &old).await.fault(), "Unauthorized - Token has expired.");
}

#[tokio::test(flavor = "multi_thread")]
async fn limited_tokens_may_use_nothing_else() {
    let server = Server::start().await;
    server.action("acme", "nothing", "noop", json!({})).await;
    let (now, ttl) = (server.now(), Duration::from_secs(60));
    let only = ["action_list", "action_execute"].map(str::to_owned).to_vec();
    // This user may do everything.
    let token =
        server.action_tokens.issue(Id::fresh(now), "st2admin", TokenLimits::of_pack("ops", Some(only)), now, ttl);
    let call = async |method, path: &str, body: Value| {
        let request = server.client.request(method, format!("{}{path}", server.api)).header("X-Auth-Token", &token);
        answer(request.json(&body).send().await.unwrap()).await
    };
    assert_eq!(call(Method::GET, "/v1/actions", json!({})).await.status, 200);
    let refused = call(Method::GET, "/v1/executions", json!({})).await;
    assert_eq!(
        (refused.status, refused.fault()),
        (403, "The token of this action doesn't have the permission \"execution_list\". Write this line in pack.yaml, or in the rule that \
                 limits the action: permissions: [action_list, action_execute, execution_list]".to_owned())
    );
    assert_eq!(call(Method::GET, "/v1/rbac/roles", json!({})).await.status, 403);
    // An execution that the action requests has the same limits.
    let context = json!({"permissions": ["api_key_list"]});
    let requested = call(Method::POST, "/v1/executions", json!({"action": "acme.nothing", "context": context})).await;
    assert_eq!(requested.status, 201, "{}", requested.text);
    assert_eq!(requested.json()["context"]["permissions"], json!(["action_list", "action_execute"]));
}

#[tokio::test(flavor = "multi_thread")]
async fn tokens_of_actions_end_with_them_and_make_no_others() {
    let server = Server::start().await;
    server.action("acme", "nothing", "noop", json!({})).await;
    let requested = server.call(Method::POST, "/v1/executions", Some(json!({"action": "acme.nothing"}))).await;
    let id: Id = requested.json()["id"].as_str().unwrap().parse().unwrap();
    let token = server.action_tokens.issue(id, "st2admin", Default::default(), server.now(), Duration::from_secs(60));
    assert_eq!(with_header(&server, "X-Auth-Token", &token).await.status, 200);
    let client = reqwest::Client::new();
    let made = client.post(format!("{}/v1/apikeys", server.api)).header("X-Auth-Token", &token).json(&json!({}));
    let refused = made.send().await.unwrap();
    assert_eq!(refused.status(), 403);
    assert!(refused.text().await.unwrap().contains("An action's token can't be used for this request."));

    // This server has no runner: canceling the execution completes it.
    let ended = server.call(Method::DELETE, &format!("/v1/executions/{id}"), None).await;
    assert_eq!((ended.status, ended.json()["status"].as_str()), (200, Some("canceled")));
    let late = with_header(&server, "X-Auth-Token", &token).await;
    assert_eq!((late.status, late.fault()), (401, "Unauthorized - Token has expired.".to_owned()));
}

#[tokio::test(flavor = "multi_thread")]
async fn guessing_passwords_is_slowed_down() {
    let server = Server::start().await;
    for _ in 0..10 {
        let refused = login(&server, "st2admin", "wrong", json!({})).await;
        assert_eq!((refused.status, refused.fault()), (401, "Invalid or missing credentials".to_owned()));
    }
    let throttled = login(&server, "st2admin", PASSWORD, json!({})).await;
    assert_eq!(throttled.status, 429);
    assert!(throttled.header("retry-after").is_some());
    assert_eq!(login(&server, "other", "wrong", json!({})).await.status, 401);
}

/// Password backend that counts its requests, and rejects the password only when the test lets it.
#[derive(Debug, Clone)]
struct Hangs {
    asked: Arc<Semaphore>,
    let_go: Arc<Semaphore>,
}

#[async_trait::async_trait]
impl auth::AuthBackend for Hangs {
    async fn authenticate(&self, _: &str, _: &str) -> Result<Option<auth::AuthenticatedUser>, auth::BackendError> {
        self.asked.add_permits(1);
        self.let_go.acquire().await.unwrap().forget();
        Ok(None)
    }
}

/// Starts a server with this `max_in_flight`, on which a login may take `longest`.
async fn with_hanging_logins(max_in_flight: usize, longest: Duration) -> (Server, Hangs) {
    let hangs = Hangs { asked: Arc::new(Semaphore::new(0)), let_go: Arc::new(Semaphore::new(0)) };
    let server = Server::start_options(|options| {
        options.auth = standalone(Arc::new(hangs.clone()));
        options.limits.max_in_flight = max_in_flight;
        options.limits.login = longest;
    });
    (server.await, hangs)
}

#[tokio::test(flavor = "multi_thread")]
async fn logins_that_hang_leave_room_for_others() {
    // Logins get half of the slots, and one address gets half of these.
    for (max_in_flight, share, while_they_hang) in [(8, 2, 200), (1, 1, 429)] {
        let (server, hangs) = with_hanging_logins(max_in_flight, Duration::from_secs(3600)).await;
        let logins = futures::future::join_all((0..share).map(|_| login(&server, "st2admin", PASSWORD, json!({}))));
        let others = async {
            hangs.asked.acquire_many(share).await.unwrap().forget();
            let one_more = login(&server, "st2admin", PASSWORD, json!({})).await;
            assert_eq!((one_more.status, one_more.header("retry-after")), (429, Some("1")), "{}", one_more.text);
            assert_eq!(server.get("/v1/actions").await.status, while_they_hang);
            hangs.let_go.add_permits(share as usize);
        };
        let both = async { tokio::join!(logins, others).0 };
        for refused in tokio::time::timeout(Duration::from_secs(60), both).await.unwrap() {
            assert_eq!(refused.status, 401, "{}", refused.text);
        }
        assert_eq!(server.get("/v1/actions").await.status, 200);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn logins_that_hang_are_given_up() {
    let (server, _hangs) = with_hanging_logins(1, Duration::from_millis(100)).await;
    let given_up = login(&server, "st2admin", PASSWORD, json!({})).await;
    assert_eq!((given_up.status, given_up.header("retry-after")), (503, Some("2")), "{}", given_up.text);
    assert_eq!(server.get("/v1/actions").await.status, 200);
}

#[tokio::test(flavor = "multi_thread")]
async fn health_needs_no_login_and_shows_the_loss_of_the_store() {
    let server = Server::start().await;
    for base in [&server.auth, &server.api, &server.stream, &server.combined] {
        let live = answer(server.client.get(format!("{base}/healthz/live")).send().await.unwrap()).await;
        assert_eq!(live.status, 200);
        let ready = answer(server.client.get(format!("{base}/healthz/ready")).send().await.unwrap()).await;
        assert_eq!((ready.status, ready.text.as_str()), (200, "ok   store: ok\nok   bus: ok\n"));
    }
    server.bus.close();
    let request = server.client.get(format!("{}/healthz/ready", server.api)).header("Accept", "application/json");
    let ready = answer(request.send().await.unwrap()).await;
    assert_eq!((ready.status, &ready.json()["ready"]), (503, &json!(false)));
    assert_eq!(ready.header("retry-after"), Some("2"));
    assert_eq!(ready.json()["dependencies"][1]["name"], "bus");
}

/// Collects log lines.
#[derive(Clone, Default)]
struct Lines(Arc<Mutex<Vec<u8>>>);

impl std::io::Write for Lines {
    fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
        self.0.lock().unwrap().extend_from_slice(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> std::io::Result<()> {
        Ok(())
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn secrets_are_not_logged() {
    let lines = Lines::default();
    let writer = lines.clone();
    tracing_subscriber::fmt()
        .with_ansi(false)
        .with_env_filter("trace,hyper=info,hyper_util=info,reqwest=info,h2=info")
        .with_writer(move || writer.clone())
        .init();
    let server = Server::start_options(|options| options.access_log = true).await;
    let secret = "n0t-t0-be-l0gged";
    with_header(&server, "X-Auth-Token", secret).await;
    with_header(&server, "St2-Api-Key", secret).await;
    login(&server, "st2admin", secret, json!({})).await;
    for path in [
        format!("/v1/user?x-auth-token={secret}"),
        format!("/v1/actions?st2-api-key={secret}"),
        format!("/v1/apikeys/{secret}"),
    ] {
        answer(server.client.get(format!("{}{path}", server.api)).send().await.unwrap()).await;
        server.get(&path).await;
    }
    let key = json!({"name": "k", "value": secret, "secret": true});
    assert_eq!(server.call(Method::PUT, "/v1/keys/k", Some(key)).await.status, 200);
    assert_eq!(server.get("/v1/keys/k?decrypt=true").await.json()["value"], secret);
    server.post("/v1/rules", json!({"name": [secret]})).await;
    let text = String::from_utf8(lines.0.lock().unwrap().clone()).unwrap();
    for line in ["login refused", "request refused", "a key was shown decrypted", "/apikeys/{id}"] {
        assert!(text.contains(line), "{line} is not in\n{text}");
    }
    let line = text.lines().find(|line| line.contains(" access: ") && line.contains("/apikeys/{id}")).unwrap();
    for part in ["request{id=", "peer=\"127.0.0.1\"", "method=GET", "service=\"api\"", "status=401", "micros="] {
        assert!(line.contains(part), "{part} is not in {line}");
    }
    assert!(text.lines().any(|line| line.contains(" access: ") && line.contains("user=\"st2admin\"")), "{text}");
    let leak = text.lines().find(|line| line.contains(secret) || line.contains(&server.token));
    assert!(leak.is_none(), "{leak:?}");
}

/// On one thread, so that the log contains this test only.
#[tokio::test]
async fn refusals_are_those_of_the_user() {
    let lines = Lines::default();
    let writer = lines.clone();
    let subscriber = tracing_subscriber::fmt().with_ansi(false).with_writer(move || writer.clone()).finish();
    let _logged = tracing::subscriber::set_default(subscriber);
    let server = rbac::server_with(false, |options| {
        options.access_log = true;
        options.limits.rate = Some(RateLimit { per_second: 0.001, burst: 3.0 });
    })
    .await;
    let mut codes = Vec::new();
    for path in ["/v1/packs", "/v1/rbac/roles", "/v1/rules/acme.none", "/v1/packs"] {
        codes.push(rbac::call(&server, "ana", Method::GET, path, None).await.status);
    }
    assert_eq!(codes, [403, 403, 404, 429]);
    // Other users at her address aren't affected.
    assert_eq!(login(&server, "st2admin", PASSWORD, json!({})).await.status, 201);
    let text = String::from_utf8(lines.0.lock().unwrap().clone()).unwrap();
    let hers: Vec<&str> =
        text.lines().filter(|line| line.contains("access: ") && line.contains("user=\"ana\"")).collect();
    assert_eq!(hers.len(), 4, "{text}");
    assert!(text.contains("user=\"-\" method=POST"), "{text}");
}

#[tokio::test(flavor = "multi_thread")]
async fn sign_out_ends_tokens_of_oneself_only() {
    let server = rbac::server(false).await;
    let end = async |user: &str, path: String| {
        let request =
            server.client.delete(format!("{}/v1{path}", server.auth)).header("X-Auth-Token", rbac::token(user));
        answer(request.send().await.unwrap()).await
    };
    server.add_token("22222222222222222222222222222222", "ana", Duration::from_secs(60)).await;
    assert_eq!(with_header(&server, "X-Auth-Token", "22222222222222222222222222222222").await.status, 200);
    // Somebody else doesn't even learn that there is such a token.
    let others = end("bob", "/tokens/22222222222222222222222222222222".to_owned()).await;
    let unknown = end("bob", "/tokens/33333333333333333333333333333333".to_owned()).await;
    assert_eq!((others.status, others.fault()), (404, unknown.fault()));
    assert_eq!(end("bob", "/users/ana/tokens".to_owned()).await.status, 403);
    assert_eq!(with_header(&server, "X-Auth-Token", "22222222222222222222222222222222").await.status, 200);

    assert_eq!(end("ana", "/tokens/22222222222222222222222222222222".to_owned()).await.status, 204);
    assert_eq!(with_header(&server, "X-Auth-Token", "22222222222222222222222222222222").await.status, 401);
    server.add_token("44444444444444444444444444444444", "ana", Duration::from_secs(60)).await;
    let all = end("ana", "/users/ana/tokens".to_owned()).await;
    assert_eq!(all.json(), json!({"user": "ana", "ended": 2}), "{}", all.text);
    assert_eq!(end("ana", "/users/ana/tokens".to_owned()).await.status, 401);
    let by_admin = server.client.delete(format!("{}/v1/users/bob/tokens", server.auth));
    let by_admin = answer(by_admin.header("X-Auth-Token", &server.token).send().await.unwrap()).await;
    assert_eq!(by_admin.json()["ended"], 1);
    assert_eq!(with_header(&server, "X-Auth-Token", &rbac::token("bob")).await.status, 401);
}

#[tokio::test(flavor = "multi_thread")]
async fn api_key_for_webhooks_opens_nothing_else() {
    let server = Server::start().await;
    let made = server.post("/v1/apikeys", json!({"webhooks": ["deploy", "ci/github/"]})).await;
    assert_eq!((made.status, &made.json()["webhooks"]), (201, &json!(["deploy", "ci/github/"])), "{}", made.text);
    let (key, id) = (made.json()["key"].as_str().unwrap().to_owned(), made.json()["id"].as_str().unwrap().to_owned());
    let call = async |method: Method, url: String| {
        let request = server.client.request(method, url).header("St2-Api-Key", &key).json(&json!({}));
        answer(request.send().await.unwrap()).await
    };
    // No rule has made these webhooks, so the request was let through if it ends with 404.
    for (hook, status) in [("deploy", 404), ("ci/github", 404), ("other", 403), ("deploy/more", 403), ("st2", 403)] {
        let got = call(Method::POST, format!("{}/v1/webhooks/{hook}", server.api)).await;
        assert_eq!(got.status, status, "{hook}: {}", got.text);
    }
    for (method, path) in [
        (Method::GET, "/v1/user"),
        (Method::GET, "/v1/webhooks"),
        (Method::POST, "/v1/executions"),
        (Method::POST, "/v1/apikeys"),
        (Method::GET, "/v1/keys"),
    ] {
        assert_eq!(call(method.clone(), format!("{}{path}", server.api)).await.status, 403, "{method} {path}");
    }
    assert_eq!(call(Method::GET, format!("{}/stream", server.stream)).await.status, 403);
    assert!(call(Method::GET, format!("{}/session", server.auth)).await.json()["user"].is_null());

    // An older client that doesn't know the limit leaves it.
    let path = format!("/v1/apikeys/{id}");
    let changed = server.call(Method::PUT, &path, Some(json!({"enabled": true}))).await;
    assert_eq!((changed.status, &changed.json()["webhooks"][0]), (200, &json!("deploy")), "{}", changed.text);
    let wrong = server.post("/v1/apikeys", json!({"webhooks": ["https://squall.example/api/v1/webhooks/x"]})).await;
    assert_eq!((wrong.status, &wrong.json()["field"]), (400, &json!("webhooks")));
    assert_eq!(server.call(Method::PUT, &path, Some(json!({"webhooks": []}))).await.status, 200);
    assert_eq!(with_header(&server, "St2-Api-Key", &key).await.status, 200);
}

/// Waits until a credential gives this status.
async fn becomes(server: &Server, name: &str, value: &str, status: u16) {
    for _ in 0..400 {
        if with_header(server, name, value).await.status == status {
            return;
        }
        tokio::time::sleep(Duration::from_millis(25)).await;
    }
    panic!("{name} never gives {status}");
}

#[tokio::test(flavor = "multi_thread")]
async fn users_removed_from_the_password_file_are_out() {
    let server = Server::start_with(|limits| limits.user_check_interval = Duration::from_millis(50)).await;
    let write = |users: &[&str]| {
        let lines: String = users.iter().map(|user| auth::HtpasswdBackend::line(user, PASSWORD).unwrap()).collect();
        std::fs::write(server.dir.path().join("htpasswd"), lines).unwrap();
    };
    write(&["st2admin", "ana"]);
    let token = login(&server, "ana", PASSWORD, json!({})).await.json()["token"].as_str().unwrap().to_owned();
    let mut keys = Vec::new();
    // The password file has never had `ci-bot`.
    for user in ["ana", "ci-bot"] {
        let made = server.post("/v1/apikeys", json!({"user": user})).await;
        keys.push(made.json()["key"].as_str().unwrap().to_owned());
    }
    let is_known = async {
        let ana = Query::eq("name", "ana");
        while server.store.find_first::<User>(&ana).await.unwrap().unwrap().presence.is_none() {
            tokio::time::sleep(Duration::from_millis(25)).await;
        }
    };
    tokio::time::timeout(Duration::from_secs(10), is_known).await.unwrap();
    write(&["st2admin"]);
    becomes(&server, "X-Auth-Token", &token, 401).await;
    becomes(&server, "St2-Api-Key", &keys[0], 401).await;
    for (name, value) in [("X-Auth-Token", &server.token), ("St2-Api-Key", &keys[1])] {
        assert_eq!(with_header(&server, name, value).await.status, 200, "{name}");
    }
    // Who comes back can use the API key again, but not the old session.
    write(&["st2admin", "ana"]);
    assert_eq!(login(&server, "ana", PASSWORD, json!({})).await.status, 201);
    assert_eq!(with_header(&server, "St2-Api-Key", &keys[0]).await.status, 200);
    assert_eq!(with_header(&server, "X-Auth-Token", &token).await.status, 401);
}
