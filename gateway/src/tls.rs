//! TLS of the ports that use it: certificate and key come from files, which are read again when they change.

use std::fmt::Display;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant, SystemTime};

use parking_lot::Mutex;
use rustls::ServerConfig;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio_rustls::TlsAcceptor;
use tokio_rustls::server::TlsStream;

/// Minimum interval between checks of the files.
const FILE_CHECK_INTERVAL: Duration = Duration::from_secs(1);
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(10);

/// Certificate and key, as they are now.
#[derive(Debug)]
pub struct Tls {
    certificate: PathBuf,
    key: PathBuf,
    current: Mutex<Current>,
}

#[derive(Debug)]
struct Current {
    config: Arc<ServerConfig>,
    stamp: Stamp,
    looked: Instant,
}

/// Modification time and size of both files.
type Stamp = [Option<(SystemTime, u64)>; 2];

fn stamp(paths: [&Path; 2]) -> Stamp {
    paths.map(|path| {
        let found = std::fs::metadata(path).ok()?;
        Some((found.modified().ok()?, found.len()))
    })
}

fn load(certificate: &Path, key: &Path) -> io::Result<Arc<ServerConfig>> {
    let file = |path: &Path, reason: &dyn Display| io::Error::other(format!("{}: {reason}", path.display()));
    let chain = CertificateDer::pem_file_iter(certificate)
        .and_then(|all| all.collect::<Result<Vec<_>, _>>())
        .map_err(|error| file(certificate, &error))?;
    if chain.is_empty() {
        return Err(file(certificate, &"contains no certificate"));
    }
    let private = PrivateKeyDer::from_pem_file(key).map_err(|error| file(key, &error))?;
    let pair = |error: rustls::Error| {
        io::Error::other(format!("certificate {} and key {}: {error}", certificate.display(), key.display()))
    };
    let provider = Arc::new(rustls::crypto::aws_lc_rs::default_provider());
    let mut config = ServerConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .map_err(pair)?
        .with_no_client_auth()
        .with_single_cert(chain, private)
        .map_err(pair)?;
    config.alpn_protocols = vec![b"h2".to_vec(), b"http/1.1".to_vec()];
    Ok(Arc::new(config))
}

impl Tls {
    /// Reads the files (PEM). Errors name the file, but don't contain anything of it.
    pub fn open(certificate: impl Into<PathBuf>, key: impl Into<PathBuf>) -> io::Result<Self> {
        let (certificate, key) = (certificate.into(), key.into());
        let stamp = stamp([&certificate, &key]);
        let config = load(&certificate, &key)?;
        Ok(Self { certificate, key, current: Mutex::new(Current { config, stamp, looked: Instant::now() }) })
    }

    /// Returns the configuration for new connections. If the changed files can't be used, the old configuration stays:
    /// they may be half written.
    fn config(&self) -> Arc<ServerConfig> {
        let mut current = self.current.lock();
        if current.looked.elapsed() >= FILE_CHECK_INTERVAL {
            current.looked = Instant::now();
            let stamp = stamp([&self.certificate, &self.key]);
            if stamp != current.stamp {
                match load(&self.certificate, &self.key) {
                    Ok(config) => {
                        tracing::info!(certificate = %self.certificate.display(), "the TLS certificate was reloaded");
                        (current.config, current.stamp) = (config, stamp);
                    }
                    Err(error) => {
                        tracing::warn!(%error, "the new TLS certificate can't be used; keeping the previous one")
                    }
                }
            }
        }
        current.config.clone()
    }

    /// Performs the handshake, with a timeout.
    pub(crate) async fn accept<S>(self: &Arc<Self>, stream: S) -> io::Result<TlsStream<S>>
    where
        S: AsyncRead + AsyncWrite + Unpin,
    {
        let tls = self.clone();
        let config = tokio::task::spawn_blocking(move || tls.config()).await.map_err(io::Error::other)?;
        let late = |_| io::Error::new(io::ErrorKind::TimedOut, "TLS handshake timed out");
        tokio::time::timeout(HANDSHAKE_TIMEOUT, TlsAcceptor::from(config).accept(stream)).await.map_err(late)?
    }
}
