//! The adapter against a real Vault.

#![allow(clippy::unwrap_used)]

use std::fs;
use std::time::{Duration, Instant};

use secret_source::contract::{self, Fixture};
use secret_source::{SecretSource, SourceError};
use secret_source_vault::{Credential, Login, VaultOptions, VaultSource};
use serde_json::{Value, json};
use servers::{Vault, wait_for};

const TIMEOUT: Duration = Duration::from_secs(60);

struct Server(Vault);

impl Fixture for Server {
    fn put(&self, path: &str, fields: &Value) {
        self.0.put(path, fields).unwrap();
    }

    fn delete(&self, path: &str) {
        self.0.delete(path).unwrap();
    }

    fn set_available(&self, is_available: bool) {
        self.0.set_sealed(!is_available).unwrap();
    }

    fn forbidden_path(&self) -> &'static str {
        self.put("secret/forbidden", &json!({"password": "x"}));
        "secret/forbidden"
    }
}

impl Server {
    fn post(&self, path: &str, body: Value) -> Value {
        self.0.call("POST", path, &body).unwrap()
    }

    fn options(&self, login: Login) -> VaultOptions {
        VaultOptions { url: self.0.url(), namespace: None, ca_file: Some(self.0.ca_file()), login, timeout: TIMEOUT }
    }
}

async fn read(source: &VaultSource, path: &str) -> Result<String, SourceError> {
    source.read(&path.parse().unwrap()).await?.select(Some("k"))
}

async fn assert_fails(source: &VaultSource, path: &str, is_transient: bool, reason: &str) {
    let error = read(source, path).await.unwrap_err();
    assert!(error.is_transient() == is_transient && error.to_string().contains(reason), "{path}: {error:?}");
}

#[tokio::test]
async fn vault_meets_the_contract_and_explains_mistakes() {
    let Some(mut server) = Vault::private().unwrap().map(Server) else { return };
    server.0.issue_token("1h").unwrap();
    let options = server.options(Login::TokenFile(server.0.token_file()));
    let source = VaultSource::new(options.clone()).unwrap();
    contract::run(&source, &server).await;

    server.post("sys/mounts/teams/old", json!({"type": "kv"}));
    server.post("sys/mounts/teams/new", json!({"type": "kv-v2"}));
    let put = || Ok(server.0.call("POST", "teams/new/data/a", &json!({"data": {"k": "v"}})).is_ok());
    wait_for("the new mount", TIMEOUT, put).unwrap();
    assert_eq!(read(&source, "teams/new/a").await.unwrap(), "v");
    assert_fails(&source, "teams/old/a", false, "KV version 2").await;
    assert_fails(&source, "auth/token/lookup-self", false, "KV version 2").await;
    assert_fails(&source, "teams/new/data/a", false, "leave \"data/\" out").await;
    assert_fails(&source, "typo/a", false, "the mount doesn't exist").await;
    let untrusting = VaultSource::new(VaultOptions { ca_file: None, ..options }).unwrap();
    assert_fails(&untrusting, "teams/new/a", true, "certificate").await;
    server.0.process.kill().unwrap();
    assert_fails(&source, "teams/new/a", true, "unreachable").await;
}

#[tokio::test]
async fn vault_tokens_are_renewed_and_replaced() {
    let Some(server) = Vault::private().unwrap().map(Server) else { return };
    server.put("secret/a", &json!({"k": "v"}));
    check_token_file(&server).await;
    check_approle(&server).await;
}

async fn check_token_file(server: &Server) {
    let source = VaultSource::new(server.options(Login::TokenFile(server.0.token_file()))).unwrap();
    let look_up = |token: &str| server.0.call("POST", "auth/token/lookup", &json!({"token": token}));
    assert_fails(&source, "secret/a", true, "can't log in").await;
    let short = server.0.issue_token("1s").unwrap();
    wait_for("the token to expire", TIMEOUT, || Ok(look_up(&short).is_err())).unwrap();
    assert_fails(&source, "secret/a", true, "has expired").await;
    assert!(source.probe().await.is_err());

    let token = server.0.issue_token("15s").unwrap();
    assert_eq!(read(&source, "secret/a").await.unwrap(), "v");
    let renewed_at = || look_up(&token).unwrap()["data"]["last_renewal_time"].as_u64();
    assert_eq!(renewed_at(), None);
    source.keep_alive().await;
    let (first, deadline) = (renewed_at().unwrap(), Instant::now() + TIMEOUT);
    while renewed_at() == Some(first) && Instant::now() < deadline {
        tokio::time::sleep(Duration::from_millis(250)).await;
        source.keep_alive().await;
    }
    assert!(renewed_at() >= Some(first + 4));
}

async fn check_approle(server: &Server) {
    server.post("sys/auth/robots", json!({"type": "approle"}));
    server.post("auth/robots/role/node", json!({"token_policies": ["node"], "secret_id_num_uses": 2, "role_id": "id"}));
    let file = server.0.process.dir().join("secret-id");
    let role_id = Credential::Text("id".to_owned());
    let login = Login::AppRole { mount: "robots".to_owned(), role_id, secret_id_file: file.clone() };
    let source = VaultSource::new(server.options(login)).unwrap();
    fs::write(&file, "wrong").unwrap();
    // As many logins would lock the role out.
    for _ in 0..10 {
        assert_fails(&source, "secret/a", true, "rejected the login").await;
    }
    let issued = server.post("auth/robots/role/node/secret-id", json!({}));
    fs::write(&file, issued["data"]["secret_id"].as_str().unwrap()).unwrap();
    for _ in 0..2 {
        assert_eq!(read(&source, "secret/a").await.unwrap(), "v");
        assert_fails(&source, "secret/forbidden", false, "secret/data/forbidden").await;
        server.post("sys/leases/revoke-prefix/auth/robots", json!({"sync": true}));
    }
    assert_fails(&source, "secret/a", true, "rejected the login").await;
}

#[tokio::test]
async fn vault_roles_with_limits_stay_usable() {
    let Some(server) = Vault::private().unwrap().map(Server) else { return };
    server.put("secret/a", &json!({"k": "v"}));
    server.post("sys/auth/approle", json!({"type": "approle"}));
    let node = |role: &str, uses: u32| {
        let path = format!("auth/approle/role/{role}");
        server.post(&path, json!({"token_policies": ["node"], "token_num_uses": uses, "role_id": role}));
        let secret_id_file = server.0.process.dir().join(role);
        fs::write(&secret_id_file, "issued").unwrap();
        let login =
            Login::AppRole { mount: "approle".to_owned(), role_id: Credential::Text(role.to_owned()), secret_id_file };
        VaultSource::new(server.options(login)).unwrap()
    };
    let secret_id = |role: &str, operation: &str| {
        server.post(&format!("auth/approle/role/{role}/{operation}"), json!({"secret_id": "issued"}))
    };

    let limited = node("limited", 10);
    secret_id("limited", "custom-secret-id");
    for value in futures::future::join_all((0..24).map(|_| read(&limited, "secret/a"))).await {
        assert_eq!(value.unwrap(), "v");
    }
    for _ in 0..5 {
        assert_fails(&limited, "secret/forbidden", false, "policy doesn't allow").await;
    }

    let source = node("late", 0);
    for _ in 0..8 {
        assert!(source.probe().await.unwrap_err().to_string().contains("touch secret_id_file"));
        tokio::time::pause();
        tokio::time::advance(Duration::from_secs(3600)).await;
        tokio::time::resume();
    }
    secret_id("late", "custom-secret-id");
    fs::File::open(server.0.process.dir().join("late")).unwrap().set_modified(std::time::UNIX_EPOCH).unwrap();
    // The role isn't locked, and the login of the probe outlasts the secret ID.
    source.probe().await.unwrap();
    secret_id("late", "secret-id/destroy");
    assert_eq!(read(&source, "secret/a").await.unwrap(), "v");

    server.set_available(false);
    assert_eq!(source.probe().await.unwrap_err().to_string(), "Vault is sealed");
    server.set_available(true);
    source.probe().await.unwrap();
}
