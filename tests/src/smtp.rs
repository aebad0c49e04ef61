//! A real mail server, aiosmtpd, which requires TLS and a login. Its certificate comes from a private authority.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::process::Stdio;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, DnType, IsCa, KeyPair};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::process::{Child, Command};

pub const USERNAME: &str = "squall";
pub const PASSWORD: &str = "mail-s3cret-42";
const PACKAGES: [&str; 3] = ["aiosmtpd==1.4.6", "atpublic==9.0.0", "attrs==26.1.0"];
const TIMEOUT: Duration = Duration::from_secs(90);

#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
pub struct Mail {
    pub from: String,
    /// The recipients of the envelope.
    pub to: Vec<String>,
    pub subject: String,
    pub text: String,
    /// By their names in lower case.
    pub headers: BTreeMap<String, String>,
    pub attachments: BTreeMap<String, Vec<u8>>,
}

#[derive(Debug, Serialize)]
struct Ports {
    starttls: u16,
    tls: u16,
    plain: u16,
}

#[derive(Debug)]
pub struct SmtpServer {
    process: Option<Child>,
    python: PathBuf,
    host: String,
    ports: Ports,
    dir: tempfile::TempDir,
}

impl SmtpServer {
    /// Returns `None` if the server can't be installed.
    pub async fn start() -> Result<Option<Self>> {
        Self::start_on("localhost").await
    }

    /// Like [`start`](Self::start), but on another address of this machine.
    pub async fn start_on(host: &str) -> Result<Option<Self>> {
        let Some(programs) = crate::programs("smtp-venv", &PACKAGES)? else { return Ok(None) };
        let mut authority = CertificateParams::new(Vec::new())?;
        authority.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        authority.distinguished_name.push(DnType::CommonName, "Test authority");
        let (issuer, key) = (CertifiedIssuer::self_signed(authority, KeyPair::generate()?)?, KeyPair::generate()?);
        let certificate = CertificateParams::new(vec![host.to_owned()])?.signed_by(&key, &issuer)?;
        let ports = Ports { starttls: servers::free_port(), tls: servers::free_port(), plain: servers::free_port() };
        let dir = tempfile::tempdir()?;
        for (name, content) in [
            ("ca.pem", issuer.pem()),
            ("cert.pem", certificate.pem()),
            ("key.pem", key.serialize_pem()),
            ("ports.json", json!(ports).to_string()),
        ] {
            std::fs::write(dir.path().join(name), content)?;
        }
        let mut server = Self { process: None, python: programs.join("python"), host: host.to_owned(), ports, dir };
        server.restart().await?;
        Ok(Some(server))
    }

    pub async fn stop(&mut self) {
        if let Some(mut process) = self.process.take() {
            process.kill().await.expect("the mail server is a child");
        }
    }

    /// Starts the server on the same ports. It keeps its mails.
    pub async fn restart(&mut self) -> Result<()> {
        self.stop().await;
        let mut command = Command::new(&self.python);
        command.args(["-c", include_str!("smtp_server.py")]).arg(self.dir.path()).arg(&self.host);
        let process = self.process.insert(command.stdout(Stdio::piped()).kill_on_drop(true).spawn()?);
        let mut lines = BufReader::new(process.stdout.as_mut().context("no output")?).lines();
        ensure!(tokio::time::timeout(TIMEOUT, lines.next_line()).await??.is_some(), "the mail server didn't start");
        Ok(())
    }

    /// Returns the URL of the port with STARTTLS.
    pub fn url(&self) -> String {
        format!("smtp://{}:{}", self.host, self.ports.starttls)
    }

    pub fn tls_url(&self) -> String {
        format!("smtps://{}:{}", self.host, self.ports.tls)
    }

    /// Returns the URL of a port that has no TLS, and would take a password in the clear.
    pub fn plain_url(&self) -> String {
        format!("smtp://{}:{}", self.host, self.ports.plain)
    }

    pub fn ca_file(&self) -> PathBuf {
        self.dir.path().join("ca.pem")
    }

    /// Returns the `mail` settings of a route to this server.
    pub fn route(&self, to: &str) -> Value {
        // A route's password can't be a literal.
        let password = format!("{{{{ '{PASSWORD}' }}}}");
        json!({
            "url": self.url(), "username": USERNAME, "password": password, "from": "squall@example.test", "to": [to],
            "ca_cert": std::fs::read_to_string(self.ca_file()).expect("the authority's certificate"),
        })
    }

    pub fn mails(&self) -> Vec<Mail> {
        let records = std::fs::read_to_string(self.dir.path().join("mails.jsonl")).unwrap_or_default();
        let complete = records.split_inclusive('\n').filter(|line| line.ends_with('\n'));
        complete.map(|line| serde_json::from_str(line).expect("a mail")).collect()
    }

    /// Returns the first mail whose subject contains a text.
    pub async fn wait_for(&self, subject: &str) -> Mail {
        let find = || async { self.mails().into_iter().find(|mail| mail.subject.contains(subject)) };
        crate::eventually(&format!("a mail about \"{subject}\""), TIMEOUT, find).await
    }
}
