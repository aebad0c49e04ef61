//! Webhooks: credentials, settings, signatures, repeated deliveries and CloudEvents.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use futures::future::join_all;
use gateway::RateLimit;
use hmac::{Hmac, KeyInit, Mac};
use model::TriggerInstance;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use reqwest::Method;
use serde_json::{Value, json};
use sha2::Sha256;
use store::{Query, StoreExt};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use super::rbac;
use super::support::{Answer, PASSWORD, Server, answer};

pub(super) const SETTINGS: &str = "/v1/webhooksettings";
const OWN_SETTINGS: &str = "/v1/webhooksettings/acme.deploy";
pub(super) const SECRET: &str = "a-shared-secret";
const BATCH: &str = "application/cloudevents-batch+json";

/// Adds a rule for the URL `deploy`, and the key `shared`.
pub(super) async fn prepare(server: Server) -> Server {
    for trigger_type in content::builtin::trigger_types(server.now()) {
        server.insert(&trigger_type).await;
    }
    let rule = json!({"pack": "acme", "name": "r", "action": {"ref": "acme.noop"}, "enabled": true,
        "trigger": {"type": "core.st2.webhook", "parameters": {"url": "deploy"}}});
    assert_eq!(server.post("/v1/rules", rule).await.status, 201);
    set_key(&server, "shared", SECRET).await;
    server
}

pub(super) async fn set_key(server: &Server, name: &str, value: &str) {
    let set = server.call(Method::PUT, &format!("/v1/keys/{name}"), Some(json!({"name": name, "value": value}))).await;
    assert_eq!(set.status, 200, "{}", set.text);
}

pub(super) fn settings(changes: Value) -> Value {
    let mut settings =
        json!({"pack": "acme", "name": "deploy", "url": "/deploy/", "sender": "github", "secret_keys": ["shared"]});
    settings.as_object_mut().unwrap().extend(changes.as_object().unwrap().clone());
    settings
}

pub(super) async fn start_with_settings() -> Server {
    let server = prepare(Server::start().await).await;
    let created = server.post(SETTINGS, settings(json!({}))).await;
    assert_eq!(created.status, 201, "{}", created.text);
    server
}

pub(super) async fn configure(server: &Server, changes: Value) {
    let changed = server.call(Method::PUT, OWN_SETTINGS, Some(settings(changes))).await;
    assert_eq!(changed.status, 200, "{}", changed.text);
}

pub(super) async fn send(server: &Server, headers: &[(&str, &str)], body: impl AsRef<[u8]>) -> Answer {
    let request = server.client.post(format!("{}/v1/webhooks/deploy", server.api)).body(body.as_ref().to_vec());
    answer(headers.iter().fold(request, |request, (name, value)| request.header(*name, *value)).send().await.unwrap())
        .await
}

pub(super) fn sign(secret: &str, text: &str) -> String {
    hex::encode(Hmac::<Sha256>::new_from_slice(secret.as_bytes()).unwrap().chain_update(text).finalize().into_bytes())
}

pub(super) async fn send_as_github(server: &Server, secret: &str, id: &str, body: &str) -> Answer {
    let signature = format!("sha256={}", sign(secret, body));
    send(server, &[("X-Hub-Signature-256", &signature), ("X-GitHub-Delivery", id)], body).await
}

pub(super) async fn payloads(server: &Server) -> Vec<Value> {
    let stored = server.store.find_all::<TriggerInstance>(&Query::all()).await.unwrap();
    stored
        .into_iter()
        .map(|row| row.doc.payload.into_value())
        .filter(|payload| payload["headers"].is_object())
        .collect()
}

fn seeded() -> StdRng {
    StdRng::seed_from_u64(test_support::seed())
}

#[tokio::test(flavor = "multi_thread")]
async fn authorization_header_logs_in_and_is_not_stored() {
    let server = prepare(Server::start().await).await;
    let create_key = async |body| server.post("/v1/apikeys", body).await.json()["key"].as_str().unwrap().to_owned();
    let (key, limited) = (create_key(json!({})).await, create_key(json!({"webhooks": ["other"]})).await);
    let basic = |password: &str| format!("Basic {}", STANDARD.encode(format!("st2admin:{password}")));
    let rules = || server.client.get(format!("{}/v1/rules", server.api));
    for (value, on_api, on_webhook) in [
        (format!("Bearer {}", server.token), 200, 202),
        (format!("bearer {key}"), 200, 202),
        (format!("Bearer {limited}"), 403, 403),
        ("Bearer unknown".to_owned(), 401, 401),
        (basic(&key), 401, 202),
        (basic(&limited), 401, 403),
        (basic(PASSWORD), 401, 401),
        (basic(&server.token), 401, 401),
    ] {
        assert_eq!(rules().header("Authorization", &value).send().await.unwrap().status(), on_api, "{value}");
        assert_eq!(send(&server, &[("Authorization", &value)], "{}").await.status, on_webhook, "{value}");
    }
    assert_eq!(send(&server, &[("St2-Api-Key", &key), ("Authorization", &basic(&key))], "{}").await.status, 202);
    let stored = payloads(&server).await;
    assert_eq!(stored.len(), 4);
    assert!(!json!(stored).to_string().contains("uthorization"), "{stored:?}");

    let through_proxy = rules().header("Cookie", format!("auth-token={}", server.token)).bearer_auth("of-the-proxy");
    assert_eq!(through_proxy.send().await.unwrap().status(), 200);
    assert_eq!(server.call(Method::DELETE, &format!("/v1/apikeys/{key}"), None).await.status, 204);
    assert_eq!(rules().bearer_auth(&key).send().await.unwrap().status(), 401);
}

#[tokio::test(flavor = "multi_thread")]
async fn webhook_over_rate_limit_gets_503() {
    let server = Server::start_with(|limits| limits.rate = Some(RateLimit { per_second: 0.001, burst: 1.0 })).await;
    assert_eq!(server.get("/v1/rules").await.status, 200);
    assert_eq!(server.get("/v1/rules").await.status, 429);
    let rejected = server.post("/v1/webhooks/deploy", json!({})).await;
    assert_eq!((rejected.status, rejected.header("retry-after").is_some()), (503, true));
}

#[tokio::test(flavor = "multi_thread")]
async fn large_unverified_bodies_are_bounded() {
    let server = start_with_settings().await;
    let large = json!({"text": "x".repeat(100_000)}).to_string();
    assert_eq!(send_as_github(&server, SECRET, "1", &large).await.status, 202);
    let mut pending = Vec::new();
    for _ in 0..8 {
        let mut stream = TcpStream::connect(server.api.strip_prefix("http://").unwrap()).await.unwrap();
        let head = "POST /v1/webhooks/deploy HTTP/1.1\r\nHost: x\r\nX-Hub-Signature-256: sha256=00\r\n\
                    Content-Length: 100000\r\nExpect: 100-continue\r\n\r\n";
        stream.write_all(head.as_bytes()).await.unwrap();
        // The server asks for the body once the request has its slots.
        stream.read_u8().await.unwrap();
        pending.push(stream);
    }
    assert_eq!(send_as_github(&server, SECRET, "2", &large).await.status, 503);
    assert_eq!(send_as_github(&server, SECRET, "3", "{}").await.status, 202);
}

#[tokio::test(flavor = "multi_thread")]
async fn invalid_settings_are_rejected_with_the_reason() {
    let server = start_with_settings().await;
    let hmac = |signature| json!({"sender": "hmac", "signature": signature});
    for (changes, status, reason) in [
        (json!({"name": "second"}), 409, "acme.deploy"),
        (json!({"url": "/st2"}), 400, "needs a login"),
        (json!({"url": "/"}), 400, "must be the path"),
        (json!({"url": "https://example.com/x"}), 400, "must be the path"),
        (json!({"sender": "githup"}), 400, "'github'"),
        (json!({"secret_key": "k"}), 400, "secret_key"),
        (json!({"secret_keys": []}), 400, "too short"),
        (json!({"signature": {"prefix": "x"}}), 400, "only for the senders"),
        (json!({"sender": "grafana", "signature": {"prefix": "x"}}), 400, "can only have"),
        (hmac(json!({})), 400, "needs a header"),
        (hmac(json!({"header": "a b"})), 400, "does not match"),
        (hmac(json!({"header": "S", "signed_text": "x"})), 400, "ends with {body}"),
        (hmac(json!({"header": "S", "signed_text": "{time}{body}"})), 400, "placeholder"),
        (hmac(json!({"header": "S", "timestamp_header": "T"})), 400, "or neither"),
    ] {
        let got = server.post(SETTINGS, settings(changes.clone())).await;
        assert!(got.status == status && got.fault().contains(reason), "{changes}: {}", got.text);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn settings_give_their_author_no_further_rights() {
    let server = prepare(rbac::server(false).await).await;
    let definitions = json!({
        "roles": [{"name": "hooks", "permission_grants": [
            {"resource_uid": "webhook:own", "permission_types": ["webhook_all"]},
            {"resource_uid": "webhook:receive", "permission_types": ["webhook_create"]},
            {"resource_uid": "webhook:deploy", "permission_types": ["webhook_create", "webhook_send"]},
            {"resource_uid": "key_value_pair:st2kv.system:shared", "permission_types": ["key_value_pair_view"]},
        ]}],
        "assignments": [{"username": "ana", "roles": ["hooks"], "file_path": "assignments/b.yaml"}],
    });
    auth::rbac::apply(server.services.store.as_ref(), &serde_json::from_value(definitions).unwrap()).await.unwrap();
    let own = "/v1/webhooksettings/acme.own";
    let external = settings(json!({"secret_keys": ["${secret:file:a}"]}));
    assert!(rbac::call(&server, "ana", Method::POST, SETTINGS, Some(external)).await.text.contains("administrator"));
    for (method, path, changes, missing) in [
        (Method::POST, SETTINGS, json!({"url": "foreign"}), Some("webhook_create")),
        (Method::POST, SETTINGS, json!({"url": "receive"}), Some("webhook_send")),
        (Method::POST, SETTINGS, json!({"secret_keys": ["shared", "foreign"]}), Some("key_value_pair_view")),
        (Method::POST, SETTINGS, json!({}), None),
        (Method::GET, OWN_SETTINGS, json!({}), Some("webhook_view")),
        (Method::PUT, OWN_SETTINGS, json!({"url": "own"}), Some("webhook_delete")),
        (Method::DELETE, OWN_SETTINGS, json!({}), Some("webhook_delete")),
        (Method::POST, SETTINGS, json!({"name": "own", "url": "own"}), None),
        (Method::PUT, own, json!({"name": "own", "url": "foreign"}), Some("webhook_create")),
        (Method::PUT, own, json!({"name": "own", "url": "own", "secret_keys": ["x"]}), Some("key_value_pair_view")),
        (Method::DELETE, own, json!({}), None),
    ] {
        let body = (method != Method::GET).then(|| settings(changes.clone()));
        let got = rbac::call(&server, "ana", method, path, body).await;
        match missing {
            Some(permission) => assert_eq!(got.json()["permission"], permission, "{changes}: {}", got.text),
            None => assert!(got.status < 300, "{changes}: {}", got.text),
        }
    }
    assert_eq!(send_as_github(&server, SECRET, "1", "{}").await.status, 202);
}

#[tokio::test(flavor = "multi_thread")]
async fn signatures_follow_settings_and_secrets() {
    let server = prepare(Server::start().await).await;
    let status = async |secret| send_as_github(&server, secret, "1", "{}").await.status;
    assert_eq!(status(SECRET).await, 401);
    // Stored by another node, of which this one hasn't been told yet.
    let source = settings(json!({"secret_keys": ["next", "shared"]}));
    let stored = content::checks::webhook_settings(source.as_object().unwrap(), "", server.now()).unwrap();
    server.store.insert(&stored).await.unwrap();
    assert_eq!((status(SECRET).await, status("new").await, status("").await), (202, 401, 401));
    set_key(&server, "next", "new").await;
    assert_eq!((status(SECRET).await, status("new").await), (202, 202));
    configure(&server, json!({"secret_keys": ["next"]})).await;
    assert_eq!((status(SECRET).await, status("new").await), (401, 202));

    let unsigned = send(&server, &[], "{}").await;
    assert!(unsigned.status == 401 && unsigned.fault().contains("X-Hub-Signature-256"), "{}", unsigned.text);
    let login = ("X-Auth-Token", server.token.as_str());
    assert_eq!(send(&server, &[login], "{}").await.status, 202);
    assert_eq!(send(&server, &[login, ("X-Hub-Signature-256", "sha256=00")], "{}").await.status, 401);

    set_key(&server, "next", "").await;
    assert_eq!(status("").await, 503);
    configure(&server, json!({"enabled": false})).await;
    assert_eq!(status(SECRET).await, 401);
}

#[tokio::test(flavor = "multi_thread")]
async fn concurrent_repetitions_count_once() {
    let server = start_with_settings().await;
    let answers = join_all(["a", "b"].repeat(8).into_iter().map(|id| send_as_github(&server, SECRET, id, "{}"))).await;
    assert!(answers.iter().all(|answer| answer.status == 202));
    assert_eq!(answers.iter().filter(|answer| answer.header("idempotent-replayed").is_none()).count(), 2);
    assert_eq!(payloads(&server).await.len(), 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn altered_request_is_rejected_for_every_sender() {
    let (server, mut random) = (start_with_settings().await, seeded());
    set_key(&server, "encoded", &format!("whsec_{}", STANDARD.encode(SECRET))).await;
    let (time, body) = (server.now().to_datetime().timestamp().to_string(), r#"{"amount": 1234}"#);
    let hex = |preamble: String| sign(SECRET, &(preamble + body));
    let standard = format!("v1,{}", STANDARD.encode(hex::decode(hex(format!("m.{time}."))).unwrap()));
    let custom =
        json!({"header": "X-Mac", "prefix": "s=", "timestamp_header": "T", "signed_text": "{timestamp}|{body}"});
    let cases = [
        (json!({}), vec![("X-Hub-Signature-256", format!("sha256={}", hex(String::new())))]),
        (json!({"sender": "stripe"}), vec![("Stripe-Signature", format!("t={time},v1={}", hex(format!("{time}."))))]),
        (
            json!({"sender": "slack"}),
            vec![
                ("X-Slack-Signature", format!("v0={}", hex(format!("v0:{time}:")))),
                ("X-Slack-Request-Timestamp", time.clone()),
            ],
        ),
        (
            json!({"sender": "standard", "secret_keys": ["encoded"]}),
            vec![("Webhook-Signature", standard), ("Webhook-Id", "m".to_owned()), ("Webhook-Timestamp", time.clone())],
        ),
        (json!({"sender": "grafana"}), vec![("X-Grafana-Alerting-Signature", hex(String::new()))]),
        (
            json!({"sender": "grafana", "signature": {"timestamp_header": "T"}}),
            vec![("X-Grafana-Alerting-Signature", hex(format!("{time}:"))), ("T", time.clone())],
        ),
        (
            json!({"sender": "hmac", "signature": custom}),
            vec![("X-Mac", format!("s={}", hex(format!("{time}|")))), ("T", time.clone())],
        ),
    ];
    for (changes, headers) in &cases {
        configure(&server, changes.clone()).await;
        // The values of the headers, followed by the body.
        let original: Vec<String> = headers.iter().map(|(_, value)| value.clone()).chain([body.to_owned()]).collect();
        let send_parts = async |parts: &[String]| {
            let named: Vec<_> = headers.iter().zip(parts).map(|((name, _), value)| (*name, value.as_str())).collect();
            send(&server, &named, &parts[headers.len()]).await
        };
        let accepted = send_parts(&original).await;
        assert!(accepted.status < 300, "{changes}: {}", accepted.text);
        for _ in 0..40 {
            let mut altered = original.clone();
            let part = &mut altered[random.random_range(0..original.len())];
            let at = random.random_range(0..part.trim_end_matches('=').len());
            match random.random_range(0..3) {
                0 => part.truncate(at),
                1 => part.insert(at, '7'),
                _ => part.replace_range(at..=at, if part[at..].starts_with('0') { "1" } else { "0" }),
            }
            assert_eq!(send_parts(&altered).await.status, 401, "{changes}: {altered:?}");
        }
        assert!(!json!(payloads(&server).await).to_string().contains(&original[0]), "{changes}");
    }
    assert_eq!(payloads(&server).await.len(), cases.len());
}

fn cloud_event(source: u32, id: u32) -> Value {
    json!({"specversion": "1.0", "type": "t", "source": source.to_string(), "id": id.to_string(), "data": [source, id]})
}

#[tokio::test(flavor = "multi_thread")]
async fn overlapping_batches_store_each_event_once() {
    let (server, mut random) = (prepare(Server::start().await).await, seeded());
    let mut event = |_| cloud_event(random.random_range(0..12), random.random_range(0..12));
    let batches: Vec<Vec<Value>> = (0..16).map(|size| (0..size * 2).map(&mut event).collect()).collect();
    let headers = [("X-Auth-Token", server.token.as_str()), ("Content-Type", BATCH)];
    let answers = join_all(batches.iter().map(|batch| send(&server, &headers, json!(batch).to_string()))).await;
    assert!(answers.iter().all(|answer| answer.status == 202));
    let mut sent: Vec<String> = batches.iter().flatten().map(|event| event["data"].to_string()).collect();
    let mut stored: Vec<String> = payloads(&server).await.iter().map(|payload| payload["body"].to_string()).collect();
    sent.sort();
    sent.dedup();
    stored.sort();
    assert_eq!(stored, sent);
}

#[tokio::test(flavor = "multi_thread")]
async fn invalid_batch_stores_nothing() {
    let server = prepare(Server::start().await).await;
    let headers = [("X-Auth-Token", server.token.as_str()), ("Content-Type", BATCH)];
    let events = |count| (0..count).map(|id| cloud_event(0, id)).collect::<Value>();
    for (batch, status, reason) in [
        (json!([cloud_event(0, 0), {"specversion": "1.0"}]), 400, "CloudEvent 2 of the batch needs \"type\""),
        (json!([1]), 400, "must be an object"),
        (cloud_event(0, 0), 400, "must be an array"),
        (events(1001), 413, "the limit is 1000"),
    ] {
        let got = send(&server, &headers, batch.to_string()).await;
        assert!(got.status == status && got.fault().contains(reason), "{}", got.text);
    }
    assert!(payloads(&server).await.is_empty());
    assert_eq!(send(&server, &headers, events(1000).to_string()).await.status, 202);
    assert_eq!(payloads(&server).await.len(), 1000);
}

#[tokio::test(flavor = "multi_thread")]
async fn binary_mode_keeps_data_of_any_type() {
    let server = prepare(Server::start().await).await;
    for (content_type, bytes, body, base64) in [
        ("application/vnd.a+json", &b"[1]"[..], json!([1]), Value::Null),
        ("application/xml", b"<a/>", json!("<a/>"), Value::Null),
        ("image/png", b"\xff", json!({}), json!("/w==")),
    ] {
        let own = [("X-Auth-Token", server.token.as_str()), ("Content-Type", content_type), ("ce-id", content_type)];
        let common = [("ce-specversion", "1.0"), ("ce-type", "t"), ("ce-source", "caf%C3%A9")];
        assert_eq!(send(&server, &[own, common].concat(), bytes).await.status, 202);
        let stored = payloads(&server).await;
        let stored = stored.iter().find(|payload| payload["cloudevent"]["datacontenttype"] == content_type).unwrap();
        assert_eq!((&stored["body"], &stored["cloudevent"]["data_base64"]), (&body, &base64));
        assert_eq!(stored["cloudevent"]["source"], "café");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn githubs_form_is_unwrapped_and_mistakes_in_settings_are_named() {
    let server = start_with_settings().await;
    let form = "payload=%7B%22ref%22%3A%22main%22%7D";
    let signature = format!("sha256={}", sign(SECRET, form));
    let headers = [("X-Hub-Signature-256", &*signature), ("Content-Type", "application/x-www-form-urlencoded")];
    assert_eq!(send(&server, &headers, form).await.status, 202);
    assert_eq!(payloads(&server).await[0]["body"], json!({"ref": "main"}));
    for (changes, hint) in
        [(json!({"secret_keys": ["shared", "typo"]}), "no usable value"), (json!({"enabled": false}), "no enabled")]
    {
        configure(&server, changes).await;
        assert!(send_as_github(&server, "new", "1", "{}").await.fault().contains(hint));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn json_that_is_labeled_as_a_form_is_not_lost() {
    let server = prepare(Server::start().await).await;
    let headers = [("X-Auth-Token", server.token.as_str()), ("Content-Type", "application/x-www-form-urlencoded")];
    for (sent, body) in
        [(r#"{"a": "b=c"}"#, json!({"a": "b=c"})), (" [{}]", json!([{}])), ("[a]={", json!({"[a]": ["{"]}))]
    {
        assert_eq!(send(&server, &headers, sent).await.status, 202);
        assert!(payloads(&server).await.iter().any(|payload| payload["body"] == body), "{sent}");
    }
    assert_eq!(send(&server, &headers, "{broken").await.status, 400);
}
