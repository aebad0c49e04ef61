//! Limits on what one address or one user can take.

use std::time::Duration;

use domain::Settings;
use futures::future::join_all;
use gateway::TrustedProxies;
use model::Secret;
use reqwest::{Method, Response};
use serde_json::json;
use tokio::io::AsyncReadExt;
use tokio::net::TcpStream;

use super::support::{Server, answer};

/// Opens an event stream, which has a connection of its own as long as the response lives.
async fn follow(server: &Server) -> Response {
    let request = server.client.get(format!("{}/v1/stream", server.stream)).header("X-Auth-Token", &server.token);
    request.header("X-Proxy-Secret", "s3cret").send().await.unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn idle_connections_without_login_make_room() {
    for (total, per_address) in [(8, 1000), (1000, 8)] {
        let server = Server::start_with(|limits| {
            (limits.max_connections, limits.max_connections_per_address) = (total, per_address);
            limits.silence = Duration::from_secs(3600);
        })
        .await;
        let mut stream = follow(&server).await;
        let mut idle = Vec::new();
        for _ in 0..100 {
            idle.push(TcpStream::connect(server.api.strip_prefix("http://").unwrap()).await.unwrap());
        }
        assert_eq!(server.get("/v1/keys").await.status, 200);
        let closed = tokio::time::timeout(Duration::from_secs(20), idle[0].read(&mut [0])).await;
        assert_eq!(closed.unwrap().unwrap(), 0);
        for _ in 0..3 {
            assert!(stream.chunk().await.unwrap().is_some(), "a connection with a login stays");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn connections_of_an_address_are_limited_except_for_proxies() {
    let by_address = TrustedProxies { addresses: vec!["127.0.0.0/8".parse().unwrap()], secret: None };
    let by_secret = TrustedProxies { addresses: Vec::new(), secret: Some(Secret::new("s3cret")) };
    for (proxies, status) in [(TrustedProxies::default(), 503), (by_address, 200), (by_secret, 200)] {
        let server = Server::start_options(|options| {
            options.limits.max_connections_per_address = 2;
            options.auth.front_ends = proxies;
        })
        .await;
        let _streams = [follow(&server).await, follow(&server).await];
        let third = follow(&server).await;
        assert_eq!(third.status(), status);
        if status == 503 {
            assert!(answer(third).await.fault().contains("api.max_connections_per_address"));
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn keys_of_a_user_are_limited_in_bytes() {
    let server =
        Server::start_settings(Settings { max_user_datastore_size: 10_000, ..Settings::default() }, |_| {}).await;
    let set = async |scope: &str, name: usize, bytes: usize| {
        let body = json!({"name": name.to_string(), "scope": scope, "value": "x".repeat(bytes)});
        server.call(Method::PUT, &format!("/v1/keys/{name}"), Some(body)).await
    };
    let at_once = join_all((0..16).map(|name| set("user", name, 4000))).await;
    let stored: Vec<usize> = (0..16).filter(|name| at_once[*name].status == 200).collect();
    assert!((1..=2).contains(&stored.len()), "{stored:?}");
    let rejected = set("user", 16, 7000).await;
    assert!(rejected.status == 400 && rejected.fault().contains("keyvalue.max_user_size = 10000"), "{}", rejected.text);
    assert_eq!(set("system", 16, 20_000).await.status, 200);
    assert_eq!(set("user", stored[0], 4000).await.status, 200, "a value replaces its predecessor");
    for name in stored {
        assert_eq!(server.call(Method::DELETE, &format!("/v1/keys/{name}?scope=user"), None).await.status, 204);
    }
    assert_eq!(set("user", 16, 9000).await.status, 200);
}

#[tokio::test(flavor = "multi_thread")]
async fn durations_that_overflow_are_rejected() {
    let server = Server::start().await;
    server.action("acme", "get", "http-request", json!({"timeout": {"type": "integer"}})).await;
    let first = server.post("/v1/executions", json!({"action": "acme.get"})).await.json();
    let rerun = format!("/v1/executions/{}/re_run", first["id"].as_str().unwrap());
    for (number, is_accepted) in [(9_999_999_999, true), (i64::MAX as u64, false), (u64::MAX, false)] {
        for (method, path, field, body) in [
            (Method::PUT, "/v1/keys/k", "ttl", json!({"name": "k", "value": "v", "ttl": number})),
            (Method::POST, "/v1/executions", "delay", json!({"action": "acme.get", "delay": number})),
            (
                Method::POST,
                "/v1/executions",
                "timeout",
                json!({"action": "acme.get", "parameters": {"timeout": number}}),
            ),
            (Method::POST, &rerun, "delay", json!({"delay": number})),
            (Method::POST, &rerun, "timeout", json!({"parameters": {"timeout": number}})),
        ] {
            let got = server.call(method, path, Some(body)).await;
            let is_rejected = got.status == 400 && got.json()["field"] == field;
            assert!(if is_accepted { got.status < 300 } else { is_rejected }, "{path} {field}={number}: {}", got.text);
        }
    }
}
