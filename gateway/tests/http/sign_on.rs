//! Sign-on at an identity provider, whose part this process plays: its code contains the person who signed on.

use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use auth::sso::{Provider, SsoOptions};
use axum::http::StatusCode;
use axum::routing::{get, post};
use axum::{Json, Router};
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use model::{Secret, User};
use reqwest::header::{COOKIE, LOCATION, SET_COOKIE};
use reqwest::redirect::Policy;
use reqwest::{Client, Method};
use serde_json::{Value, json};
use sha2::{Digest, Sha256};
use store::{Query, StoreExt};
use tokio::net::TcpListener;

use super::support::{Answer, Server, answer};

/// 64 bytes: one block of HMAC-SHA-256, so the key needs no padding.
const SECRET: &str = "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef";

/// HMAC-SHA-256 (RFC 2104) with a key of one block.
fn hmac(text: &str) -> [u8; 32] {
    let pad = |with: u8| SECRET.bytes().map(|byte| byte ^ with).collect::<Vec<u8>>();
    let inner = Sha256::new().chain_update(pad(0x36)).chain_update(text).finalize();
    Sha256::new().chain_update(pad(0x5c)).chain_update(inner).finalize().into()
}

/// Returns the provider's response to a code `subject~name~nonce`, or to a refresh token: its number of days, on the
/// third of which the provider forgets everybody.
///
/// Only UserInfo has a name that is empty. The ID token of the subject `expired-30` has expired 30 seconds ago.
fn tokens(issuer: &str, form: &str) -> (StatusCode, Json<Value>) {
    let field = |wanted: &str| {
        let mut fields = url::form_urlencoded::parse(form.as_bytes());
        fields.find(|(name, _)| name == wanted).map(|(_, value)| value.into_owned())
    };
    if let Some(day) = field("refresh_token") {
        let next = day.parse::<u32>().unwrap() + 1;
        return match next {
            3 => (StatusCode::BAD_REQUEST, Json(json!({"error": "invalid_grant"}))),
            _ => (
                StatusCode::OK,
                Json(json!({"access_token": "x", "token_type": "bearer", "refresh_token": next.to_string()})),
            ),
        };
    }
    let code = field("code").unwrap();
    let parts: Vec<&str> = code.split('~').collect();
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_secs();
    let mut claims = json!({
        "iss": issuer, "aud": "squall", "sub": parts[0], "preferred_username": parts[1], "nonce": parts[2],
        "iat": now, "exp": now + 60,
    });
    if let Some(seconds) = parts[0].strip_prefix("expired-") {
        claims["exp"] = json!(now - seconds.parse::<u64>().unwrap());
    }
    if parts[1].is_empty() {
        claims.as_object_mut().unwrap().remove("preferred_username");
    }
    let part = |value: Value| URL_SAFE_NO_PAD.encode(value.to_string());
    let signed = format!("{}.{}", part(json!({"alg": "HS256", "typ": "JWT"})), part(claims));
    let token = format!("{signed}.{}", URL_SAFE_NO_PAD.encode(hmac(&signed)));
    let answer = json!({"access_token": "x", "token_type": "bearer", "id_token": token, "refresh_token": "0"});
    (StatusCode::OK, Json(answer))
}

/// Starts the provider and returns its address.
async fn provider() -> String {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let issuer = format!("http://{}", listener.local_addr().unwrap());
    let described = json!({
        "issuer": issuer, "authorization_endpoint": format!("{issuer}/authorize"),
        "token_endpoint": format!("{issuer}/token"), "jwks_uri": format!("{issuer}/keys"),
        "userinfo_endpoint": format!("{issuer}/userinfo"),
        "response_types_supported": ["code"], "subject_types_supported": ["public"],
        "id_token_signing_alg_values_supported": ["HS256"],
    });
    let itself = issuer.clone();
    let router = Router::new()
        .route("/.well-known/openid-configuration", get(move || async move { Json(described) }))
        .route("/userinfo", get(|| async { Json(json!({"sub": "7", "preferred_username": "zoe"})) }))
        .route("/keys", get(|| async { Json(json!({"keys": []})) }))
        .route("/token", post(move |form: String| async move { tokens(&itself, &form) }));
    tokio::spawn(async move { axum::serve(listener, router).await });
    issuer
}

async fn server(issuer: &str, local_users: bool) -> Server {
    server_with_scopes(issuer, local_users, &[]).await
}

async fn server_with_scopes(issuer: &str, local_users: bool, scopes: &[&str]) -> Server {
    let options = SsoOptions {
        issuer: Some(issuer.to_owned()),
        client_id: "squall".to_owned(),
        client_secret: Some(Secret::new(SECRET)),
        redirect_url: "http://127.0.0.1:1/auth/v1/sso/callback".to_owned(),
        scopes: scopes.iter().map(|scope| (*scope).to_owned()).collect(),
        local_users,
        ..SsoOptions::default()
    };
    Server::start_options(|server| {
        server.auth.sso = Some(Arc::new(Provider::new(options).unwrap()));
        server.limits.user_check_interval = Duration::from_millis(100);
        server.limits.provider_check_interval = Duration::from_millis(200);
    })
    .await
}

/// Browser tab that was sent to the provider.
struct Tab {
    state: String,
    nonce: String,
}

/// A browser with its cookies.
struct Browser<'a> {
    server: &'a Server,
    client: Client,
    cookies: Vec<(String, String)>,
}

impl<'a> Browser<'a> {
    fn new(server: &'a Server) -> Self {
        Self { server, client: Client::builder().redirect(Policy::none()).build().unwrap(), cookies: Vec::new() }
    }

    async fn ask(&mut self, path: &str) -> Answer {
        let cookies: Vec<String> = self.cookies.iter().map(|(name, value)| format!("{name}={value}")).collect();
        let request = self.client.get(format!("{}/sso/{path}", self.server.auth)).header(COOKIE, cookies.join("; "));
        let got = answer(request.send().await.unwrap()).await;
        for cookie in got.headers.get_all(SET_COOKIE) {
            let (name, value) = cookie.to_str().unwrap().split(';').next().unwrap().split_once('=').unwrap();
            self.cookies.retain(|(other, _)| other != name);
            if !value.is_empty() {
                self.cookies.push((name.to_owned(), value.to_owned()));
            }
        }
        got
    }

    async fn begin(&mut self) -> Tab {
        self.begin_with("").await
    }

    async fn begin_with(&mut self, query: &str) -> Tab {
        let sent = self.ask(&format!("request{query}")).await;
        let url = url::Url::parse(sent.header(LOCATION.as_str()).unwrap()).unwrap();
        let field = |name: &str| url.query_pairs().find(|(key, _)| key == name).unwrap().1.into_owned();
        Tab { state: field("state"), nonce: field("nonce") }
    }

    async fn come_back(&mut self, tab: &Tab, subject: &str, name: &str) -> u16 {
        let code = format!("{subject}~{name}~{}", tab.nonce);
        let query = url::form_urlencoded::Serializer::new(String::new())
            .append_pair("state", &tab.state)
            .append_pair("code", &code)
            .finish();
        self.ask(&format!("callback?{query}")).await.status
    }

    fn under_way(&self) -> usize {
        self.cookies.iter().filter(|(name, _)| name.starts_with("squall-sign-on")).count()
    }
}

async fn sign_on(server: &Server, subject: &str, name: &str) -> u16 {
    let mut browser = Browser::new(server);
    let tab = browser.begin().await;
    browser.come_back(&tab, subject, name).await
}

#[tokio::test(flavor = "multi_thread")]
async fn sign_on_with_name_of_local_user_is_rejected() {
    let issuer = provider().await;
    let server = server(&issuer, false).await;
    // A user who has only an API key.
    assert_eq!(server.post("/v1/apikeys", json!({"user": "ci-bot"})).await.status, 201);
    for (subject, name, status) in [
        ("1", "ana", 200),
        ("1", "ana", 200),
        // Another person has taken her name at the provider.
        ("2", "ana", 401),
        ("2", "ci-bot", 401),
        ("2", "st2admin", 401),
        ("2", "stanley", 401),
    ] {
        assert_eq!(sign_on(&server, subject, name).await, status, "{subject} {name}");
    }
    // A definition file may say that they are the same person.
    let users = json!({"users": [{"username": "ci-bot", "nicknames": {issuer: "2"}}]});
    assert_eq!(server.call(Method::PUT, "/v1/rbac/definitions", Some(users)).await.status, 200);
    assert_eq!(sign_on(&server, "2", "ci-bot").await, 200);
    let ana = server.store.find_first::<User>(&Query::eq("name", "ana")).await.unwrap().unwrap();
    assert_eq!(ana.nicknames.values().collect::<Vec<_>>(), ["1"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn missing_claims_come_from_user_info() {
    let server = server(&provider().await, false).await;
    assert_eq!(sign_on(&server, "7", "").await, 200);
    assert!(server.store.find_first::<User>(&Query::eq("name", "zoe")).await.unwrap().is_some());
    // UserInfo of another person.
    assert_ne!(sign_on(&server, "8", "").await, 200);
}

/// The clocks of the provider and the node may differ by a minute.
#[tokio::test(flavor = "multi_thread")]
async fn token_may_have_just_expired() {
    let server = server(&provider().await, false).await;
    assert_eq!(sign_on(&server, "expired-20", "ana").await, 200);
    assert_eq!(sign_on(&server, "expired-90", "bob").await, 401);
}

#[tokio::test(flavor = "multi_thread")]
async fn roles_wait_for_the_right_person() {
    let issuer = provider().await;
    let server = server(&issuer, false).await;
    let definitions = |users: Value| {
        let assignments = json!([{"username": "carol", "roles": ["admin"], "file_path": "assignments/carol.yaml"}]);
        json!({"assignments": assignments, "users": users})
    };
    // Nobody can sign on as Carol until a definition file says who she is.
    for (users, of_carol) in [(json!([]), 401), (json!([{"username": "carol", "nicknames": {issuer: "2"}}]), 200)] {
        let applied = server.call(Method::PUT, "/v1/rbac/definitions", Some(definitions(users))).await;
        assert_eq!(applied.status, 200, "{}", applied.text);
        assert_eq!(sign_on(&server, "1", "carol").await, 401);
        assert_eq!(sign_on(&server, "2", "carol").await, of_carol);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn sign_on_as_added_or_disabled_user_is_rejected() {
    for local_users in [false, true] {
        let server = server(&provider().await, local_users).await;
        assert_eq!(server.post("/v1/users", json!({"name": "ana"})).await.status, 201);
        for (name, status) in [("ana", 401), ("Ana", 401), ("bob", 200)] {
            assert_eq!(sign_on(&server, "2", name).await, status, "{name}");
        }
        assert_eq!(server.post("/v1/users", json!({"name": "bob"})).await.status, 409);
        assert_eq!(server.post("/v1/users/bob/password_link", json!({})).await.status, 400);
        assert_eq!(
            server.call(Method::PUT, "/v1/users/bob/account", Some(json!({"enabled": false}))).await.status,
            200
        );
        assert_eq!(sign_on(&server, "2", "bob").await, 401);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn users_may_be_the_same_on_both_sides() {
    let server = server(&provider().await, true).await;
    for (name, status) in [("st2admin", 200), ("stanley", 401)] {
        assert_eq!(sign_on(&server, "2", name).await, status, "{name}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn session_only_sign_on_sets_no_cookie_for_scripts() {
    let server = server(&provider().await, false).await;
    for (query, is_readable) in [("", true), ("?session_only=true", false)] {
        let mut browser = Browser::new(&server);
        let tab = browser.begin_with(query).await;
        assert_eq!(browser.come_back(&tab, "1", "ana").await, 200);
        let has = |wanted: &str| browser.cookies.iter().any(|(name, _)| name == wanted);
        assert_eq!((has("auth-token"), has("st2-auth-token")), (true, is_readable), "{query}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn each_tab_has_its_own_sign_on() {
    let server = server(&provider().await, false).await;
    let mut browser = Browser::new(&server);
    let (first, second) = (browser.begin().await, browser.begin().await);
    assert_eq!(browser.come_back(&first, "1", "ana").await, 200);
    assert_eq!(browser.come_back(&first, "1", "ana").await, 401, "that one is over");
    assert_eq!(browser.come_back(&second, "1", "ana").await, 200);
    assert_eq!(browser.under_way(), 0);
    for _ in 0..20 {
        browser.begin().await;
    }
    assert_eq!(browser.under_way(), 8, "those that are left don't pile up");
}

#[tokio::test(flavor = "multi_thread")]
async fn user_removed_at_the_provider_is_locked_out() {
    let issuer = provider().await;
    for (scopes, is_asked) in [(&["offline_access"][..], true), (&[][..], false)] {
        let server = server_with_scopes(&issuer, false, scopes).await;
        let mut browser = Browser::new(&server);
        let tab = browser.begin().await;
        assert_eq!(browser.come_back(&tab, "1", "ana").await, 200);
        let token = browser.cookies.iter().find(|(name, _)| name == "auth-token").unwrap().1.clone();
        let status = async || {
            let request = server.client.get(format!("{}/v1/user", server.api)).header("X-Auth-Token", &token);
            answer(request.send().await.unwrap()).await.status
        };
        assert_eq!(status().await, 200);
        let mut is_out = false;
        // Without the scope, nobody may ask the three questions that would take half a second.
        for _ in 0..if is_asked { 400 } else { 40 } {
            tokio::time::sleep(Duration::from_millis(25)).await;
            is_out = status().await == 401;
            if is_out {
                break;
            }
        }
        assert_eq!(is_out, is_asked, "{scopes:?}");
        // The provider decides again when the person comes back.
        assert_eq!(sign_on(&server, "1", "ana").await, 200);
        let ana = server.store.find_first::<User>(&Query::eq("name", "ana")).await.unwrap().unwrap();
        assert!(!ana.is_locked_out());
        assert_eq!(ana.provider_access.is_some(), is_asked);
    }
}
