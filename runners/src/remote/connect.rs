//! Connections to hosts: opened through the bastion if there is one, with the host's key checked, and logged in.

use std::borrow::Cow;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use russh::client::{self, AuthResult, Config, GexParams, Handle};
use russh::keys::agent::AgentIdentity;
use russh::keys::agent::client::AgentClient;
use russh::keys::{Algorithm, PrivateKeyWithHashAlg, PublicKeyOrCertificate};
use russh::{MethodKind, cipher, kex, mac};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;

use super::credentials::Credential;
use super::host_keys::{HostKeyError, HostKeys};

/// Interval between keep-alive messages. A host that leaves three of them unanswered counts as lost.
const KEEPALIVE: Duration = Duration::from_secs(15);

/// Address and credentials of a host.
#[derive(Debug, Clone)]
pub struct Login {
    pub host: String,
    pub port: u16,
    pub user: String,
    pub credential: Credential,
    /// Also offers algorithms that are no longer secure.
    pub legacy_algorithms: bool,
}

/// Connection after login. Closed on drop.
pub struct Connection {
    pub handle: Handle<Client>,
    /// Connections that this one is tunnelled through.
    _bastions: Vec<Handle<Client>>,
}

/// Handler of requests from a host. It only checks the host's key.
pub struct Client {
    host: String,
    port: u16,
    keys: HostKeys,
}

/// Reason why a connection could not be opened.
#[derive(Debug, thiserror::Error)]
pub enum ConnectError {
    #[error("{0}")]
    HostKey(HostKeyError),
    #[error("Authentication failed.")]
    Refused,
    #[error("{0}")]
    Ssh(#[from] russh::Error),
    #[error("{0}. For a host that supports only old algorithms, set `ssh.legacy_algorithms`")]
    Algorithms(russh::Error),
    #[error("{0}")]
    Io(#[from] std::io::Error),
    #[error("the agent: {0}")]
    Agent(String),
}

impl client::Handler for Client {
    type Error = ConnectError;

    async fn check_server_key(&mut self, key: &PublicKeyOrCertificate) -> Result<bool, ConnectError> {
        let key = match key {
            PublicKeyOrCertificate::PublicKey { key, .. } => key.clone(),
            // Only the certificate's key is checked, since no certificate authorities are configured.
            PublicKeyOrCertificate::Certificate(certificate) => certificate.public_key().clone().into(),
        };
        self.keys.check(&self.host, self.port, &key).await.map_err(ConnectError::HostKey)?;
        Ok(true)
    }
}

impl Connection {
    /// Opens a connection, through one bastion after the other. No timeout applies here; the caller must set one.
    pub async fn open(login: &Login, bastions: &[Login], keys: &HostKeys) -> Result<Self, ConnectError> {
        let mut through: Vec<Handle<Client>> = Vec::with_capacity(bastions.len());
        for hop in bastions {
            let handle = connect(hop, through.last(), keys).await?;
            through.push(handle);
        }
        Ok(Self { handle: connect(login, through.last(), keys).await?, _bastions: through })
    }
}

async fn connect(
    login: &Login,
    through: Option<&Handle<Client>>,
    keys: &HostKeys,
) -> Result<Handle<Client>, ConnectError> {
    let Some(through) = through else { return log_in(login, tcp(login).await?, keys).await };
    let channel = through.channel_open_direct_tcpip(login.host.as_str(), login.port.into(), "127.0.0.1", 0).await?;
    log_in(login, channel.into_stream(), keys).await
}

async fn tcp(login: &Login) -> std::io::Result<TcpStream> {
    let stream = TcpStream::connect((login.host.as_str(), login.port)).await?;
    stream.set_nodelay(true)?;
    Ok(stream)
}

/// Algorithms that the SSH library knows but doesn't offer by itself. They are the last choice.
const MORE_KEY_EXCHANGES: [kex::Name; 3] = [kex::ECDH_SHA2_NISTP256, kex::ECDH_SHA2_NISTP384, kex::ECDH_SHA2_NISTP521];
const LEGACY_KEY_EXCHANGES: [kex::Name; 3] = [kex::DH_G14_SHA1, kex::DH_GEX_SHA1, kex::DH_G1_SHA1];
const LEGACY_CIPHERS: [cipher::Name; 4] =
    [cipher::AES_256_CBC, cipher::AES_192_CBC, cipher::AES_128_CBC, cipher::TRIPLE_DES_CBC];
const LEGACY_MACS: [mac::Name; 2] = [mac::HMAC_SHA1_ETM, mac::HMAC_SHA1];

fn config(known: Vec<Algorithm>, legacy_algorithms: bool) -> Arc<Config> {
    let mut config = Config { keepalive_interval: Some(KEEPALIVE), nodelay: true, ..Config::default() };
    let preferred = &mut config.preferred;
    preferred.kex.to_mut().extend(MORE_KEY_EXCHANGES);
    preferred.cipher.to_mut().push(cipher::AES_128_GCM);
    if legacy_algorithms {
        // By default the library rejects groups with less than 3072 bits.
        config.gex = GexParams::new(2048, 3072, 8192).unwrap_or_default();
        preferred.kex.to_mut().extend(LEGACY_KEY_EXCHANGES);
        preferred.cipher.to_mut().extend(LEGACY_CIPHERS);
        preferred.mac.to_mut().extend(LEGACY_MACS);
    }
    if !known.is_empty() {
        let rest = config.preferred.key.iter().filter(|algorithm| !is_among(algorithm, &known)).cloned();
        let first = config.preferred.key.iter().filter(|algorithm| is_among(algorithm, &known)).cloned();
        config.preferred.key = Cow::Owned(first.chain(rest).collect());
    }
    Arc::new(config)
}

/// Returns `true` if one of the `known` keys has this algorithm. An RSA key works with any hash.
fn is_among(algorithm: &Algorithm, known: &[Algorithm]) -> bool {
    known.iter().any(|known| match (known, algorithm) {
        (Algorithm::Rsa { .. }, Algorithm::Rsa { .. }) => true,
        (known, algorithm) => known == algorithm,
    })
}

async fn log_in(
    login: &Login,
    stream: impl AsyncRead + AsyncWrite + Unpin + Send + 'static,
    keys: &HostKeys,
) -> Result<Handle<Client>, ConnectError> {
    let config = config(keys.known_algorithms(&login.host, login.port).await, login.legacy_algorithms);
    let client = Client { host: login.host.clone(), port: login.port, keys: keys.clone() };
    let connected = client::connect_stream(config, stream, client).await;
    let mut handle = connected.map_err(|error| match error {
        ConnectError::Ssh(error @ russh::Error::NoCommonAlgo { .. }) if !login.legacy_algorithms => {
            ConnectError::Algorithms(error)
        }
        error => error,
    })?;
    let accepted = match &login.credential {
        Credential::Password(password) => with_password(&mut handle, &login.user, password).await?,
        Credential::Key(key) => {
            let hash = handle.best_supported_rsa_hash().await?.flatten();
            let key = PrivateKeyWithHashAlg::new(key.clone(), hash);
            handle.authenticate_publickey(&login.user, key).await?.success()
        }
        Credential::Agent(socket) => with_agent(&mut handle, &login.user, socket).await?,
    };
    if accepted { Ok(handle) } else { Err(ConnectError::Refused) }
}

/// Logs in with a password, also as the answer to every prompt of `keyboard-interactive` if that is all the host has.
async fn with_password(handle: &mut Handle<Client>, user: &str, password: &str) -> Result<bool, ConnectError> {
    let methods = match handle.authenticate_password(user, password).await? {
        AuthResult::Success => return Ok(true),
        AuthResult::Failure { remaining_methods, .. } => remaining_methods,
    };
    if methods.contains(&MethodKind::Password) || !methods.contains(&MethodKind::KeyboardInteractive) {
        return Ok(false);
    }
    use client::KeyboardInteractiveAuthResponse as Asked;
    let mut asked = handle.authenticate_keyboard_interactive_start(user, None).await?;
    // One round for the prompt, and one for the empty request that some hosts send last.
    for _ in 0..3 {
        match asked {
            Asked::Success => return Ok(true),
            Asked::Failure { .. } => return Ok(false),
            Asked::InfoRequest { prompts, .. } => {
                let answers = prompts.iter().map(|_| password.to_owned()).collect();
                asked = handle.authenticate_keyboard_interactive_respond(answers).await?;
            }
        }
    }
    Ok(matches!(asked, Asked::Success))
}

async fn with_agent(handle: &mut Handle<Client>, user: &str, socket: &Path) -> Result<bool, ConnectError> {
    let failed = |error: &dyn std::fmt::Display| ConnectError::Agent(error.to_string());
    let mut agent = AgentClient::connect_uds(socket).await.map_err(|error| failed(&error))?;
    let identities = agent.request_identities().await.map_err(|error| failed(&error))?;
    let hash = handle.best_supported_rsa_hash().await?.flatten();
    for identity in identities {
        let AgentIdentity::PublicKey { key, .. } = identity else { continue };
        let hash = if matches!(key.algorithm(), Algorithm::Rsa { .. }) { hash } else { None };
        let tried = handle.authenticate_publickey_with(user, key, hash, &mut agent).await;
        if tried.map_err(|error| failed(&error))?.success() {
            return Ok(true);
        }
    }
    Ok(false)
}
