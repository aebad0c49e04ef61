//! Vault.

use std::fs;
use std::path::PathBuf;
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};

use crate::binaries::{cache, find, is_installed};
use crate::ports::free_port;
use crate::process::{Process, private_dir, wait_for};

const VARIABLE: &str = "SQUALL_TEST_BIN_VAULT";
const TIMEOUT: Duration = Duration::from_secs(90);

/// The policy `node`.
const POLICY: &str = r#"
path "secret/data/*" { capabilities = ["read"] }
path "secret/data/forbidden" { capabilities = ["deny"] }
path "teams/*" { capabilities = ["read"] }
"#;

/// A development server with TLS, and the KV version 2 engine at `secret/`.
#[derive(Debug)]
pub struct Vault {
    pub process: Process,
    port: u16,
}

impl Vault {
    /// Starts a server. Returns `None`, and the test is skipped, if Vault isn't installed.
    pub fn private() -> Result<Option<Self>> {
        let places = [cache().join("vault/bin/vault")];
        if !is_installed(VARIABLE, "vault", &places) {
            return Ok(None);
        }
        let dir = private_dir("vault")?;
        let mut server = Self { process: Process::new("vault", &dir), port: free_port() };
        let mut command = Command::new(find(VARIABLE, "vault", &places)?);
        command.args(["server", "-dev-tls", "-dev-no-store-token", "-dev-root-token-id=root", "-dev-tls-cert-dir"]);
        command.arg(&dir).arg(format!("-dev-listen-address=127.0.0.1:{}", server.port));
        let log = server.process.log();
        server.process.start(&mut command, TIMEOUT, || Ok(fs::read_to_string(&log)?.contains("Root Token")))?;
        server.wait_for_engine()?;
        server.call("POST", "sys/policies/acl/node", &json!({"policy": POLICY}))?;
        Ok(Some(server))
    }

    pub fn url(&self) -> String {
        format!("https://127.0.0.1:{}", self.port)
    }

    pub fn ca_file(&self) -> PathBuf {
        self.process.dir().join("vault-ca.pem")
    }

    pub fn token_file(&self) -> PathBuf {
        self.process.dir().join("token")
    }

    /// Creates a token with the policy `node`, and writes it to [`token_file`](Self::token_file).
    pub fn issue_token(&self, ttl: &str) -> Result<String> {
        let created = self.call("POST", "auth/token/create", &json!({"policies": ["node"], "ttl": ttl}))?;
        let token = created["auth"]["client_token"].as_str().context("the response has no token")?;
        fs::write(self.token_file(), format!("{token}\n"))?;
        Ok(token.to_owned())
    }

    /// Writes a new version of `MOUNT/PATH`.
    pub fn put(&self, path: &str, fields: &Value) -> Result<()> {
        self.call("POST", &path.replacen('/', "/data/", 1), &json!({"data": fields})).map(drop)
    }

    /// Deletes the latest version of `MOUNT/PATH`.
    pub fn delete(&self, path: &str) -> Result<()> {
        self.call("DELETE", &path.replacen('/', "/data/", 1), &json!({})).map(drop)
    }

    pub fn set_sealed(&self, is_sealed: bool) -> Result<()> {
        if is_sealed {
            return self.call("POST", "sys/seal", &json!({})).map(drop);
        }
        let log = fs::read_to_string(self.process.log())?;
        let key =
            log.lines().find_map(|line| line.strip_prefix("Unseal Key: ")).context("the log has no unseal key")?;
        self.call("POST", "sys/unseal", &json!({"key": key}))?;
        self.wait_for_engine()
    }

    fn wait_for_engine(&self) -> Result<()> {
        wait_for("the KV engine", TIMEOUT, || Ok(self.put("secret/ready", &json!({"a": "b"})).is_ok()))
    }

    /// Sends a request with the root token.
    pub fn call(&self, method: &str, path: &str, body: &Value) -> Result<Value> {
        let output = Command::new("curl")
            .args(["-sS", "--fail-with-body", "--noproxy", "*", "--max-time", "60", "-H", "X-Vault-Token: root"])
            .args(["-X", method, "-d", &body.to_string(), "--cacert"])
            .arg(self.ca_file())
            .arg(format!("{}/v1/{}", self.url(), path.replace(' ', "%20")))
            .output()?;
        let text = String::from_utf8_lossy(&output.stdout);
        ensure!(output.status.success(), "{path}: {text}{}", String::from_utf8_lossy(&output.stderr));
        Ok(serde_json::from_str(&text).unwrap_or_default())
    }
}
