//! Everything that doesn't depend on resources: compression, limits, connections, TLS, HTTP/2.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use gateway::{Gateway, GatewayOptions, Limits, Mount, RateLimit, Socket, Tls};
use reqwest::{Certificate, Client, Version};
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use super::support::{PASSWORD, PortsReady, Server, answer, begin, go_on, standalone};

async fn raw(server: &Server, path: &str, header: (&str, &str)) -> reqwest::Response {
    let request = server.client.get(format!("{}{path}", server.api)).header("X-Auth-Token", &server.token);
    request.header(header.0, header.1).send().await.unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn large_texts_are_compressed_for_who_asks() {
    let server = Server::start().await;
    for index in 0..20 {
        server.action("acme", &format!("noop{index}"), "noop", json!({"text": {"type": "string"}})).await;
    }
    let plain = raw(&server, "/v1/actions", ("Accept-Encoding", "identity")).await;
    assert!(plain.headers().get("content-encoding").is_none());
    let plain = plain.bytes().await.unwrap();
    // Long lists are compressed when they are cached, other texts while they are sent.
    for path in ["/v1/actions", "/v1/actions?limit=15", "/v1/openapi.json"] {
        for accepted in ["gzip", "*", "x-gzip"] {
            let packed = raw(&server, path, ("Accept-Encoding", accepted)).await;
            assert_eq!(packed.headers()["content-encoding"], "gzip", "{path} {accepted}");
        }
    }
    let packed = raw(&server, "/v1/actions", ("Accept-Encoding", "deflate, gzip")).await;
    assert_eq!(packed.headers()["content-encoding"], "gzip");
    assert_eq!(packed.headers()["vary"], "Accept-Encoding");
    assert_eq!(packed.headers()["x-total-count"], "20");
    let packed = packed.bytes().await.unwrap();
    assert!(packed.len() * 3 < plain.len());
    let mut text = Vec::new();
    std::io::copy(&mut flate2::read::GzDecoder::new(&packed[..]), &mut text).unwrap();
    assert_eq!(text, plain);
    let small = raw(&server, "/v1/keys", ("Accept-Encoding", "gzip")).await;
    assert!(small.headers().get("content-encoding").is_none());
}

#[tokio::test(flavor = "multi_thread")]
async fn request_over_rate_limit_gets_429() {
    let server = Server::start_with(|limits| limits.rate = Some(RateLimit { per_second: 0.5, burst: 3.0 })).await;
    for _ in 0..3 {
        assert_eq!(server.get("/v1/keys").await.status, 200);
    }
    let refused = server.get("/v1/keys").await;
    assert_eq!((refused.status, refused.header("retry-after")), (429, Some("2")));
    assert_eq!(refused.fault(), "Too many requests: slow down, or raise api.rate and api.burst.");
    // Another user isn't affected.
    server.user("bob").await;
    server.add_token("b0b", "bob", Duration::from_secs(60)).await;
    let bob = server.client.get(format!("{}/v1/keys", server.api)).header("X-Auth-Token", "b0b");
    assert_eq!(bob.send().await.unwrap().status(), 200);
    // Callers without login are counted by address.
    let mut codes = Vec::new();
    for _ in 0..4 {
        let request = server.client.get(format!("{}/v1/keys", server.api)).header("X-Auth-Token", "nope");
        codes.push(request.send().await.unwrap().status().as_u16());
    }
    assert_eq!(codes, [401, 401, 401, 429]);
}

#[tokio::test(flavor = "multi_thread")]
async fn missing_body_does_not_block_other_requests() {
    let server = Server::start_with(|limits| (limits.max_in_flight, limits.max_pending) = (2, 1)).await;
    let login = || server.client.post(format!("{}/tokens", server.auth)).basic_auth("st2admin", Some(PASSWORD)).send();
    let stranger = begin(&server.auth, "POST /tokens", "").await;
    let user = begin(&server.api, "POST /v1/apikeys", &server.token).await;
    for _ in 0..3 {
        assert_eq!(server.get("/v1/keys").await.status, 200);
    }
    // The next requests of the same callers are rejected.
    let refused = server.post("/v1/apikeys", json!({})).await;
    assert_eq!((refused.status, refused.header("retry-after")), (429, Some("1")));
    assert_eq!(login().await.unwrap().status(), 429);
    assert_eq!((go_on(stranger).await, go_on(user).await), (401, 201));
    assert_eq!(server.post("/v1/apikeys", json!({})).await.status, 201);
    assert_eq!(login().await.unwrap().status(), 201);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_few_addresses_that_send_no_bodies_keep_nobody_else_waiting() {
    let server = Server::start_options(|options| {
        options.auth.front_ends.addresses = vec!["127.0.0.1".parse().unwrap()];
        (options.limits.max_in_flight, options.limits.max_pending) = (2, 1);
    })
    .await;
    let from = |token: &str, host: u8| format!("{token}\r\nX-Forwarded-For: 192.0.2.{host}");
    let mut begun = Vec::new();
    for host in 1..5 {
        begun.push(begin(&server.auth, "POST /tokens", &from("", host)).await);
    }
    begun.push(begin(&server.api, "POST /v1/apikeys", &from(&server.token, 1)).await);
    let login = server.client.post(format!("{}/tokens", server.auth)).basic_auth("st2admin", Some(PASSWORD));
    assert_eq!(login.send().await.unwrap().status(), 201);
    // The same user at another address.
    assert_eq!(server.post("/v1/apikeys", json!({})).await.status, 201);
}

#[tokio::test(flavor = "multi_thread")]
async fn connections_that_say_nothing_are_closed() {
    let server = Server::start_with(|limits| limits.silence = Duration::from_millis(300)).await;
    let address = server.api.strip_prefix("http://").unwrap();
    for said in ["", "GET /v1/ke", "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0"] {
        let mut silent = tokio::net::TcpStream::connect(address).await.unwrap();
        silent.write_all(said.as_bytes()).await.unwrap();
        let closed = tokio::time::timeout(Duration::from_secs(10), silent.read_to_end(&mut Vec::new())).await;
        // If something that was sent is unread, that is a reset.
        assert!(closed.is_ok(), "open after {said:?}");
    }
}

/// A connection isn't idle while the client still reads.
#[tokio::test(flavor = "multi_thread")]
async fn slow_readers_get_all_of_a_long_answer() {
    const LONGEST: Duration = Duration::from_millis(300);
    let server = Server::start_with(|limits| limits.silence = LONGEST).await;
    let value = "x".repeat(14 << 20);
    let key: model::KeyValue = serde_json::from_value(json!({
        "id": model::Id::fresh(server.now()), "uid": "key_value_pair:st2kv.system:long", "name": "long",
        "value": value, "scope": "st2kv.system",
    }))
    .unwrap();
    server.insert(&key).await;
    let socket = tokio::net::TcpSocket::new_v4().unwrap();
    socket.set_recv_buffer_size(64 << 10).unwrap();
    let mut slow = socket.connect(server.api.strip_prefix("http://").unwrap().parse().unwrap()).await.unwrap();
    let ask = format!("GET /v1/keys/long HTTP/1.1\r\nHost: x\r\nX-Auth-Token: {}\r\n\r\n", server.token);
    slow.write_all(ask.as_bytes()).await.unwrap();
    let mut got = 0;
    let mut buffer = vec![0; 1 << 20];
    // The pace of a slow line, for longer than a connection may be idle and take to close.
    let start = tokio::time::Instant::now();
    while start.elapsed() < 6 * LONGEST {
        got += slow.read(&mut buffer).await.unwrap();
        tokio::time::sleep(LONGEST / 10).await;
    }
    assert!(got < value.len(), "it was read too fast to show anything");
    while got < value.len() {
        match slow.read(&mut buffer).await.unwrap() {
            0 => panic!("the answer ended after {got} bytes"),
            more => got += more,
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn health_is_told_when_all_places_are_taken() {
    let server = Server::start_with(|limits| limits.max_connections = 1).await;
    let request = server.client.get(format!("{}/v1/stream", server.stream)).header("X-Auth-Token", &server.token);
    let taken = request.send().await.unwrap();
    assert_eq!(taken.status(), 200);
    let ask = async |path: &str| server.client.get(format!("{}{path}", server.api)).send().await.unwrap().status();
    assert_eq!(ask("/healthz/live").await, 200);
    assert_eq!(ask("/v1/keys").await, 503);
    drop(taken);
    let free = async {
        while ask("/v1/keys").await != 401 {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    tokio::time::timeout(Duration::from_secs(10), free).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn the_api_describes_itself() {
    let server = Server::start().await;
    let bare = async |url: String| answer(server.client.get(url).send().await.unwrap()).await;
    let described = bare(format!("{}/api/v1/openapi.json", server.combined)).await;
    assert_eq!((described.status, described.header("content-type")), (200, Some("application/json")));
    assert_eq!(described.text, bare(format!("{}/v1/openapi.json", server.api)).await.text);
    let described = described.json();
    assert_eq!(described["openapi"], "3.1.0");
    let limit = &described["paths"]["/api/v1/executions"]["get"]["parameters"][0];
    assert!(limit["name"].is_string(), "{limit}");
    for url in [format!("{}/docs", server.combined), format!("{}/docs", server.api)] {
        let page = bare(url).await;
        assert!(page.status == 200 && page.text.contains("/v1/openapi.json"));
        assert!(!page.text.contains("http://") && !page.text.contains("https://"), "it needs nothing from elsewhere");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn http_2_without_upgrade() {
    let server = Server::start().await;
    let client = Client::builder().http2_prior_knowledge().build().unwrap();
    let request = client.get(format!("{}/api/v1/keys", server.combined)).header("X-Auth-Token", &server.token);
    let response = request.send().await.unwrap();
    assert_eq!((response.version(), response.status().as_u16()), (Version::HTTP_2, 200));
    assert_eq!(answer(response).await.json(), Value::Array(Vec::new()));
}

/// Creates a certificate and a key for localhost in the directory.
fn certify(dir: &Path) -> Certificate {
    let made = rcgen::generate_simple_self_signed(vec!["localhost".to_owned()]).unwrap();
    std::fs::write(dir.join("key.pem"), made.signing_key.serialize_pem()).unwrap();
    std::fs::write(dir.join("cert.pem"), made.cert.pem()).unwrap();
    Certificate::from_pem(made.cert.pem().as_bytes()).unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn tls_with_certificates_that_change() {
    let server = Server::start().await;
    let dir = tempfile::tempdir().unwrap();
    let first = certify(dir.path());
    let tls = Tls::open(dir.path().join("cert.pem"), dir.path().join("key.pem")).unwrap();
    let gateway = Gateway::build(GatewayOptions {
        services: server.services.clone(),
        auth: standalone(Arc::new(auth::HtpasswdBackend::new(server.dir.path().join("htpasswd")))),
        action_tokens: server.action_tokens.clone(),
        allow_origin: Vec::new(),
        allow_host: Vec::new(),
        api_url: None,
        readiness: Arc::new(PortsReady(server.services.clone())),
        cluster: None,
        chat: None,
        metrics: None,
        limits: Limits::default(),
        tls: Some(Arc::new(tls)),
        access_log: false,
        web_ui: false,
    });
    let bind = async || tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let (secure, plain) = (bind().await, bind().await);
    let port = secure.local_addr().unwrap().port();
    let redirect = format!("http://localhost:{}/api/v1/keys?limit=1", plain.local_addr().unwrap().port());
    let cancel = tokio_util::sync::CancellationToken::new();
    let listeners = vec![(Socket::Tcp(secure), Mount::Tls), (Socket::Tcp(plain), Mount::Redirect(port))];
    let serving = tokio::spawn({
        let cancel = cancel.clone();
        async move { gateway.serve(listeners, cancel).await }
    });
    let client = |root: &Certificate| Client::builder().tls_certs_only([root.clone()]).build().unwrap();
    let ask = async |root: &Certificate, url: String| {
        client(root).get(url).header("X-Auth-Token", &server.token).send().await
    };
    let url = format!("https://localhost:{port}/api/v1/keys");
    let answered = ask(&first, url.clone()).await.unwrap();
    assert_eq!((answered.status().as_u16(), answered.version()), (200, Version::HTTP_2));
    assert!(!answered.headers().contains_key("strict-transport-security"), "it would hold for the host's other ports");
    let usual = Client::builder().http1_only().tls_certs_only([first.clone()]).build().unwrap();
    let usual = usual.get(&url).header("Host", "localhost").send().await.unwrap();
    assert!(usual.headers().contains_key("strict-transport-security"), "a front end has the usual port");
    let followed = ask(&first, redirect.clone()).await.unwrap();
    assert_eq!(followed.url().as_str(), format!("{url}?limit=1"));
    let bare = Client::builder().redirect(reqwest::redirect::Policy::none()).build().unwrap();
    assert_eq!(bare.get(redirect).send().await.unwrap().status(), 308);

    // A half-written pair changes nothing; a whole one is taken without a restart.
    std::fs::write(dir.path().join("cert.pem"), "half").unwrap();
    tokio::time::sleep(Duration::from_millis(1100)).await;
    assert!(ask(&first, url.clone()).await.is_ok());
    let second = certify(dir.path());
    let taken = async {
        while ask(&second, url.clone()).await.is_err() {
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
    };
    tokio::time::timeout(Duration::from_secs(10), taken).await.unwrap();
    assert!(ask(&first, url).await.is_err());
    assert!(Tls::open(dir.path().join("nope"), dir.path().join("key.pem")).is_err());
    cancel.cancel();
    tokio::time::timeout(Duration::from_secs(20), serving).await.unwrap().unwrap();
}

/// Long lists are cached as they were rendered: a change must show in the next response, whoever asks and however.
#[tokio::test(flavor = "multi_thread")]
async fn a_long_list_is_what_is_stored() {
    let server = Server::start().await;
    let text = "x".repeat(600);
    for number in 0..40 {
        server.action("acme", &format!("a{number:02}"), "noop", json!({"word": {"description": text}})).await;
    }
    let names = async |path: &str| {
        let listed = server.get(path).await;
        assert!(listed.status == 200 && listed.text.len() > 20_000, "{}", listed.text.len());
        let names: Vec<String> =
            listed.json().as_array().unwrap().iter().map(|row| row["name"].as_str().unwrap().to_owned()).collect();
        assert_eq!(listed.header("x-total-count").unwrap(), names.len().to_string());
        names
    };
    assert_eq!(names("/v1/actions").await.len(), 40);
    assert_eq!(names("/v1/actions").await, names("/v1/actions?sort=name").await);
    for round in 0..5 {
        server.action("acme", &format!("b{round}"), "noop", json!({"word": {"description": text}})).await;
        let shown = names("/v1/actions").await;
        assert_eq!((shown.len(), shown.contains(&format!("b{round}"))), (41, true));
        let packed = raw(&server, "/v1/actions", ("Accept-Encoding", "gzip")).await;
        assert_eq!(
            (&packed.headers()["content-encoding"], &packed.headers()["x-total-count"]),
            (&"gzip".parse().unwrap(), &"41".parse().unwrap())
        );
        let gone = server.call(reqwest::Method::DELETE, &format!("/v1/actions/acme.b{round}"), None).await;
        assert_eq!(gone.status, 204);
        assert_eq!(names("/v1/actions").await.len(), 40);
    }
}
