//! Webhooks: the bodies, queries and handshakes of senders, and the list of rejected deliveries.

use std::io::Read;
use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use flate2::Compression;
use flate2::read::{DeflateEncoder, GzEncoder, ZlibEncoder};
use model::TriggerInstance;
use reqwest::Method;
use serde_json::{Value, json};
use store::{Query, StoreExt};

use super::rbac;
use super::support::{Answer, Server, answer};
use super::webhooks::{
    SECRET, SETTINGS, configure, payloads, prepare, send, send_as_github, set_key, settings, sign, start_with_settings,
};

const FORM: &str = "application/x-www-form-urlencoded";
const MULTIPART: &str = "multipart/form-data; boundary=e=1";
const REJECTIONS: &str = "/v1/webhookrejections/deploy";

async fn send_with_login(server: &Server, headers: &[(&str, &str)], body: impl AsRef<[u8]>) -> Answer {
    send(server, &[&[("X-Auth-Token", server.token.as_str())], headers].concat(), body).await
}

fn read_all(mut reader: impl Read) -> Vec<u8> {
    let mut bytes = Vec::new();
    reader.read_to_end(&mut bytes).unwrap();
    bytes
}

/// Waits until the list of rejections meets a condition.
async fn rejections(server: &Server, is_complete: impl Fn(&[Value]) -> bool) -> Vec<Value> {
    let poll = async {
        loop {
            let listed = server.get(REJECTIONS).await.json().as_array().unwrap().clone();
            if is_complete(&listed) {
                return listed;
            }
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    };
    tokio::time::timeout(Duration::from_secs(60), poll).await.unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn bodies_are_read_by_media_type_and_charset() {
    let server = prepare(Server::start().await).await;
    let parts = b"--e=1\r\nContent-Disposition: form-data; name=\"note\"\r\n\r\na+b & c\r\n\
        --e=1\r\nContent-Disposition: form-data; name=note\r\nContent-Type: text/plain; charset=latin1\r\n\r\n\xf6\r\n\
        --e=1\r\nContent-Disposition: form-data; name=\"f\"; filename=\"a.png\"\r\nContent-Type: image/png\r\n\r\n\xff\r\n\
        --e=1--\r\n";
    let file = json!({"filename": "a.png", "content_type": "image/png", "size": 1, "base64": "/w=="});
    let cases = [
        (MULTIPART, &parts[..], json!({"note": ["a+b & c", "ö"], "f": [file]})),
        ("multipart/form-data", b"a=1", json!({"a": ["1"]})),
        ("text/plain; charset=UTF-8", br#"{"Type": "Notification"}"#, json!({"Type": "Notification"})),
        ("application/vnd.api+json; charset=latin1", b"[\"\xf6\"]", json!(["ö"])),
        ("application/json; charset=utf-16le", b"[\x001\x00]\x00", json!([1])),
        ("text/plain", b"\xfe\xff\x00h\x00i", json!("hi")),
        ("text/plain; charset=UTF-16", b"\x00b\x00e", json!("be")),
        ("text/plain; charset=UTF-16", b"l\x00e\x00", json!("le")),
        (
            MULTIPART,
            b"--e=1\r\nContent-Disposition: form-data; name=\"\xf6\"; filename=\"\xe4\"\r\n\r\n\xf0\r\n--e=1--",
            json!({"ö": [{"filename": "ä", "content_type": null, "size": 1, "base64": "8A=="}]}),
        ),
        (
            MULTIPART,
            b"--e=1\r\nContent-Disposition: form-data; name=q\r\nContent-Transfer-Encoding: quoted-printable\r\n\r\n\
              Gr=C3=BC=\r\nn 5%41\r\n\
              --e=1\r\nContent-Disposition: form-data; name=b\r\nContent-Transfer-Encoding: BASE64\r\n\r\naG\r\nk=\r\n--e=1--",
            json!({"q": ["Grün 5%41"], "b": ["hi"]}),
        ),
        ("text/plain", b"[FIRING] disk", json!("[FIRING] disk")),
        ("text/plain", b"007", json!("007")),
        ("application/x-ndjson", b"{}\n{}\n", json!("{}\n{}\n")),
        ("text/xml", b"<?xml encoding='latin1'?><a>\xf6</a>", json!("<?xml encoding='latin1'?><a>ö</a>")),
        ("application/x-www-form-urlencoded; charset=ISO-8859-1", b"a=Gr%F6%DFe", json!({"a": ["Größe"]})),
        (FORM, b"a=%80+%2B&b=&charset=cp1252", json!({"a": ["€ +"], "charset": ["cp1252"]})),
        (FORM, b"b=Gr%F6%DFe+%80", json!({"b": ["Größe €"]})),
        (FORM, b"caf\xe9", json!("café")),
        ("application/x-www-form-urlencoded; charset=utf-8", b"a=%C3%B6%C3", json!({"a": ["ö\u{fffd}"]})),
        (
            MULTIPART,
            b"--e=1\r\nContent-Disposition: form-data; name=a\r\n\r\ncaf\xe9\r\n--e=1--",
            json!({"a": ["café"]}),
        ),
        (
            MULTIPART,
            b"--e=1\r\nContent-Disposition: form-data; name=a; filename*=UTF-8''%C3%B6\r\n\r\nx\r\n--e=1--",
            json!({"a": [{"filename": "ö", "content_type": null, "size": 1, "text": "x"}]}),
        ),
        (
            "application/json",
            br#"["\ud83d\ude00\ud83d", "\\ud83d\ude00"]"#,
            json!(["\u{1f600}\u{fffd}", "\\ud83d\u{fffd}"]),
        ),
        (FORM, b"disk is full", json!("disk is full")),
        (FORM, b"<a b='c'/>", json!("<a b='c'/>")),
    ];
    for (content_type, bytes, body) in &cases {
        let got = send_with_login(&server, &[("Content-Type", content_type)], bytes).await;
        assert_eq!((got.status, &got.json()), (202, body));
        assert!(payloads(&server).await.iter().any(|payload| payload["body"] == *body), "{body}");
    }
    for (content_type, bytes, status) in [
        (MULTIPART, &parts[..parts.len() - 12], 400),
        ("multipart/form-data", parts, 400),
        ("multipart/form-data; boundary=other", parts, 400),
        ("application/json", b"text", 400),
        ("text/plain", b"\xf6", 415),
        ("application/octet-stream", b"\x00\x01", 415),
    ] {
        assert_eq!(
            send_with_login(&server, &[("Content-Type", content_type)], bytes).await.status,
            status,
            "{content_type}"
        );
    }
    assert_eq!(payloads(&server).await.len(), cases.len());
    let stored = server.store.find_all::<TriggerInstance>(&Query::all()).await.unwrap();
    let text = stored.iter().find(|event| event.payload.as_parsed().unwrap()["body"] == "hi").unwrap();
    let again = server.post(&format!("/v1/triggerinstances/{}/re_emit", text.id), json!({})).await;
    assert_eq!(again.status, 200, "{}", again.text);
}

#[tokio::test(flavor = "multi_thread")]
async fn compressed_bodies_are_read_within_the_size_limit() {
    let server = prepare(Server::start_with(|limits| limits.max_body_size = 10_000).await).await;
    let (plain, level) = (&br#"{"a": 1}"#[..], Compression::default());
    let gzip = |bytes: &[u8]| read_all(GzEncoder::new(bytes, level));
    for (coding, bytes, status) in [
        ("GZIP", gzip(plain), 202),
        ("deflate", read_all(ZlibEncoder::new(plain, level)), 202),
        ("deflate", read_all(DeflateEncoder::new(plain, level)), 202),
        ("zstd, gzip", gzip(&zstd::encode_all(plain, 1).unwrap()), 202),
        ("UTF-8", plain.to_vec(), 202),
        ("gzip", plain.to_vec(), 202),
        ("gzip", gzip(plain)[..15].to_vec(), 400),
        ("gzip", gzip(&[b' '; 10_001]), 413),
        ("compress", gzip(plain), 415),
    ] {
        let got = send_with_login(&server, &[("Content-Encoding", coding)], bytes).await;
        assert_eq!(got.status, status, "{coding}: {}", got.text);
    }
    assert!(payloads(&server).await.iter().all(|payload| payload["body"] == json!({"a": 1})));
}

#[tokio::test(flavor = "multi_thread")]
async fn query_reaches_the_event_without_credentials() {
    let server = prepare(Server::start().await).await;
    let secrets =
        format!("x-auth-token={}&St2-Api-Key=k&API_KEY=k&sig=k&private_key=k&bearer=k&joined=a?token=k", server.token);
    let url = format!("{}/v1/webhooks/deploy?env=pr%C3%B6d&tag=a&tag=b&tag=c&flag&{secrets}", server.api);
    let request = server.client.post(&url).header("X-Original-Uri", &url);
    assert_eq!(request.send().await.unwrap().status(), 202);
    assert!(!payloads(&server).await[0].to_string().contains(server.token.as_str()));
    assert_eq!(payloads(&server).await[0]["query"], json!({"env": "pröd", "tag": ["a", "b", "c"], "flag": ""}));
}

#[tokio::test(flavor = "multi_thread")]
async fn event_grids_handshakes_need_a_login_and_rules_see_its_validation() {
    let server = prepare(Server::start_options(|options| options.allow_origin = Vec::new()).await).await;
    let event =
        json!([{"eventType": "Microsoft.EventGrid.SubscriptionValidationEvent", "data": {"validationCode": "c"}}])
            .to_string();
    let kind = [("aeg-event-type", "SubscriptionValidation")];
    assert_eq!(send(&server, &kind, &event).await.status, 401);
    let got = send_with_login(&server, &kind, &event).await;
    assert_eq!((got.status, got.json()), (200, json!({"validationResponse": "c"})));

    let options = |path: &str| server.client.request(Method::OPTIONS, format!("{}/v1/webhooks/{path}", server.api));
    let other =
        server.post("/v1/apikeys", json!({"webhooks": ["other"]})).await.json()["key"].as_str().unwrap().to_owned();
    for (path, status) in [
        (format!("deploy?x-auth-token={}", server.token), 200),
        ("deploy".to_owned(), 401),
        (format!("deploy?st2-api-key={other}"), 403),
        (format!("other?st2-api-key={other}"), 404),
    ] {
        let got = answer(options(&path).header("WebHook-Request-Origin", "grid.example").send().await.unwrap()).await;
        assert_eq!(
            (got.status, got.header("webhook-allowed-origin")),
            (status, (status == 200).then_some("grid.example"))
        );
    }
    assert_eq!(options("deploy").send().await.unwrap().status(), 200);
    let events = payloads(&server).await;
    assert_eq!((events.len(), &events[0]["body"][0]["data"]["validationCode"]), (1, &json!("c")));
    for (origin, status) in [
        ("grid.example", 202),
        ("grid", 202),
        ("http://hooks.example.org", 403),
        ("https://grid.example", 403),
        ("null", 403),
    ] {
        let headers = [("Origin", origin), ("Host", "hooks.example.org"), ("aeg-event-type", "Notification")];
        assert_eq!(send_with_login(&server, &headers, &event).await.status, status, "{origin}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn response_can_be_empty_for_senders_that_log_in() {
    let server = prepare(Server::start().await).await;
    let event = [("ce-specversion", "1.0"), ("ce-type", r#""t.\"x\"%21""#), ("ce-source", "s"), ("ce-id", "1")];
    assert_eq!(send_with_login(&server, &event, "[1]").await.json(), json!([1]));
    assert_eq!(payloads(&server).await[0]["cloudevent"]["type"], "t.\"x\"!");
    assert_eq!(server.post(SETTINGS, settings(json!({"sender": "any"}))).await.status, 400);
    let created =
        server.post(SETTINGS, json!({"name": "k", "url": "deploy", "sender": "any", "response": "empty"})).await;
    assert_eq!(created.status, 201, "{}", created.text);
    let got = send_with_login(&server, &event, "[1]").await;
    assert_eq!((got.status, got.text.as_str(), got.header("content-type")), (202, "", None));
    assert_eq!(send(&server, &event, "[1]").await.status, 401);
    assert_eq!(send_as_github(&server, "", "1", "{}").await.status, 401);
}

#[tokio::test(flavor = "multi_thread")]
async fn slacks_interaction_is_decoded_beside_its_form_field() {
    let server = start_with_settings().await;
    configure(&server, json!({"sender": "slack"})).await;
    let (time, form) = (server.now().to_datetime().timestamp().to_string(), "payload=%7B%22type%22%3A%22a%22%7D");
    let signature = format!("v0={}", sign(SECRET, &format!("v0:{time}:{form}")));
    let headers = [("X-Slack-Signature", &*signature), ("X-Slack-Request-Timestamp", &time), ("Content-Type", FORM)];
    assert_eq!(send(&server, &headers, form).await.status, 200);
    assert_eq!(payloads(&server).await[0]["body"], json!({"type": "a", "payload": [r#"{"type":"a"}"#]}));
}

#[tokio::test(flavor = "multi_thread")]
async fn signed_times_and_keys_have_several_formats() {
    let server = start_with_settings().await;
    set_key(&server, "shared", &STANDARD.encode(SECRET)).await;
    let format =
        json!({"header": "S", "timestamp_header": "T", "signed_text": "{timestamp}{body}", "key_encoding": "base64"});
    configure(&server, json!({"sender": "hmac", "signature": format})).await;
    let send_at =
        async |time: &str| send(&server, &[("S", &sign(SECRET, &format!("{time}[]"))), ("T", time)], "[]").await;
    for (age, status) in [(0, 202), (400, 401)] {
        let at = server.now().saturating_sub(Duration::from_secs(age)).to_datetime();
        for time in [at.timestamp().to_string(), at.timestamp_millis().to_string(), at.to_rfc3339()] {
            assert_eq!(send_at(&time).await.status, status, "{time}");
        }
    }
    assert!(send_at("noon").await.fault().contains("ISO 8601"));
}

#[tokio::test(flavor = "multi_thread")]
async fn rejections_are_merged_bounded_and_without_secrets() {
    let server = start_with_settings().await;
    for guess in ["walnut-1", "walnut-2"] {
        send_as_github(&server, guess, "1", "{}").await;
        send(&server, &[("St2-Api-Key", guess)], "{}").await;
        send_with_login(&server, &[("Content-Type", "application/json")], json!(guess).to_string()).await;
    }
    let listed = rejections(&server, |listed| listed.iter().filter(|entry| entry["count"] == 2).count() == 3).await;
    for (entry, (status, reason)) in
        listed.iter().zip([(400, "an object or"), (401, "Unknown API key"), (401, "signature")])
    {
        assert!(entry["status"] == status && entry["reason"].as_str().unwrap().contains(reason), "{entry}");
        assert_eq!(entry["client"], "127.0.0.1");
    }
    assert!(!json!(listed).to_string().contains("walnut"));

    assert_eq!(server.post("/v1/webhooks/unknown", json!({})).await.status, 404);
    for lines in 0..30 {
        send_with_login(&server, &[], "\n".repeat(lines) + "{").await;
    }
    assert_eq!(rejections(&server, |listed| listed[0].to_string().contains("line 30")).await.len(), 20);
    assert_eq!(server.store.count_all::<model::WebhookRejections>(&Query::all()).await.unwrap(), 1);
    assert_eq!(server.get("/v1/webhookrejections/unknown").await.status, 404);
}

#[tokio::test(flavor = "multi_thread")]
async fn rejections_need_the_permission_to_view_their_webhook() {
    let server = prepare(rbac::server(false).await).await;
    let definitions = json!({
        "roles": [{"name": "hooks", "permission_grants": [
            {"resource_uid": "webhook:ci/own", "permission_types": ["webhook_view"]},
            {"resource_uid": "webhook:deploy", "permission_types": ["webhook_send"]},
        ]}],
        "assignments": [{"username": "ana", "roles": ["hooks"], "file_path": "assignments/b.yaml"}],
    });
    assert_eq!(server.post(SETTINGS, settings(json!({"url": "ci/own"}))).await.status, 201);
    auth::rbac::apply(server.services.store.as_ref(), &serde_json::from_value(definitions).unwrap()).await.unwrap();
    for (path, status) in [(REJECTIONS, 403), ("/v1/webhookrejections/ci/own", 200)] {
        assert_eq!(rbac::call(&server, "ana", Method::GET, path, None).await.status, status, "{path}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn rejections_name_their_causes() {
    let server = start_with_settings().await;
    for (method, status) in [(Method::PUT, 404), (Method::PATCH, 404), (Method::GET, 401)] {
        let request = server.client.request(method, format!("{}/v1/webhooks/deploy", server.api));
        assert_eq!(request.send().await.unwrap().status(), status);
    }
    send_with_login(&server, &[], read_all(GzEncoder::new(&b"{}"[..], Compression::default()))).await;
    set_key(&server, "shared", "").await;
    let unverified = send_as_github(&server, SECRET, "1", "{}").await;
    assert!(unverified.status == 503 && !unverified.text.contains("empty"), "{}", unverified.text);
    let listed = json!(rejections(&server, |listed| listed.len() == 5).await).to_string();
    for cause in ["A PUT", "A PATCH", "A GET", "Use POST", "Content-Encoding: gzip", "the value is empty"] {
        assert!(listed.contains(cause), "{cause}: {listed}");
    }
}
