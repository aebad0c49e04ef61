//! Mutual TLS between nodes: rustls, TLS 1.3 only.
//!
//! Both sides verify that certificates were issued by the cluster's authority. A certificate identifies one node: by
//! its common name or, without one, by its only DNS name. A connection to a known member requires exactly that name.
//! Host names are not checked, so nodes may move. The files are checked every [`RELOAD_INTERVAL`], and new connections
//! use their current content.

use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use parking_lot::{Mutex, RwLock};
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::verify_server_cert_signed_by_trust_anchor;
use rustls::crypto::{CryptoProvider, WebPkiSupportedAlgorithms};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName, UnixTime};
use rustls::server::{ParsedCertificate, WebPkiClientVerifier};
use rustls::{ClientConfig, DigitallySignedStruct, RootCertStore, ServerConfig, SignatureScheme};
use sha2::{Digest, Sha256};

use crate::error::RaftError;
use crate::options::TlsFiles;
use crate::pki::{self, PkiError, SelfIssued};
use crate::state::RefusedCertificates;

/// Interval between checks of the files.
pub const RELOAD_INTERVAL: Duration = Duration::from_secs(1);
/// Remaining validity below which a warning is logged.
const EXPIRY_WARNING_PERIOD: Duration = Duration::from_secs(30 * DAY);
const DAY: u64 = 86_400;

/// The current certificates of this node.
pub struct Tls {
    files: TlsFiles,
    /// Nodes without a certificate may connect, but only to enroll.
    enrolls: bool,
    current: RwLock<Arc<Loaded>>,
    /// Certificates that this node doesn't accept from the nodes that it connects to.
    refused: RwLock<RefusedCertificates>,
    /// `None` if the node is given its certificate.
    self_issued: Option<Mutex<SelfIssued>>,
}

struct Loaded {
    changed: [Option<SystemTime>; 3],
    server: Arc<ServerConfig>,
    roots: Arc<RootCertStore>,
    chain: Vec<CertificateDer<'static>>,
    key: PrivateKeyDer<'static>,
    /// Node name in this node's certificate.
    name: String,
    /// Name in the authority's certificate, which is that of the cluster.
    authority: Option<String>,
    /// Time at which the first of the node's and the authority's certificate expires.
    expires_at: Option<SystemTime>,
}

impl Tls {
    /// Reads the files. Blocks.
    pub fn load(files: TlsFiles, enrolls: bool) -> Result<Self, RaftError> {
        let loaded = read(&files, enrolls)?;
        let current = RwLock::new(Arc::new(loaded));
        Ok(Self { files, enrolls, current, refused: RwLock::default(), self_issued: None })
    }

    /// Issues the node's certificate with the authority's key, then reads the files. Blocks.
    pub fn issue(node: &str, files: TlsFiles, ca_key: PathBuf) -> Result<Self, RaftError> {
        let mut own = SelfIssued::new(node, files.clone(), ca_key);
        own.renew_if_due(SystemTime::now()).map_err(|error| match error {
            PkiError::File { path, reason } => RaftError::Certificate { path, reason },
            other => RaftError::Certificate { path: files.cert.clone(), reason: other.to_string() },
        })?;
        Ok(Self { self_issued: Some(Mutex::new(own)), ..Self::load(files, true)? })
    }

    pub fn is_self_issued(&self) -> bool {
        self.self_issued.is_some()
    }

    /// Reloads the files if they have changed; invalid ones are ignored. Returns `true` if there is a new certificate.
    /// Blocks.
    pub fn refresh(&self) -> bool {
        if let Some(Err(error)) = self.self_issued.as_ref().map(|own| own.lock().renew_if_due(SystemTime::now())) {
            tracing::warn!(%error, "can't renew the node's certificate; keeping the previous one");
            return false;
        }
        let changed = modification_times(&self.files);
        if self.current.read().changed == changed {
            return false;
        }
        match read(&self.files, self.enrolls) {
            Ok(loaded) => {
                tracing::info!(name = loaded.name, "the node's certificate was reloaded");
                *self.current.write() = Arc::new(loaded);
                true
            }
            // The file may be incomplete while it is being written. This is logged at most once per check.
            Err(error) => {
                tracing::warn!(%error, "the changed certificate can't be used; keeping the previous one");
                false
            }
        }
    }

    pub fn refuse(&self, certificates: RefusedCertificates) {
        *self.refused.write() = certificates;
    }

    /// Returns a warning if a certificate has expired or will expire soon.
    pub fn warning(&self, now: SystemTime) -> Option<String> {
        let left = self.current.read().expires_at?.duration_since(now).unwrap_or_default();
        match left.as_secs() {
            0 => Some("a cluster certificate has expired: other nodes can no longer connect to this one".to_owned()),
            seconds if left < EXPIRY_WARNING_PERIOD => {
                Some(format!("a cluster certificate expires in {} days", seconds / DAY))
            }
            _ => None,
        }
    }

    /// Returns the time at which the first of the certificates expires.
    pub fn expires_at(&self) -> Option<SystemTime> {
        self.current.read().expires_at
    }

    pub fn server(&self) -> Arc<ServerConfig> {
        self.current.read().server.clone()
    }

    /// Returns the settings of a connection to the node with this name, or to any node with a certificate.
    pub fn client(&self, expected: Option<&str>) -> Result<Arc<ClientConfig>, rustls::Error> {
        let current = self.current.read().clone();
        let refused = self.refused.read().clone();
        client_config(Trust::Authorities(current.roots.clone()), expected, Some(&current), refused)
    }

    pub fn name(&self) -> String {
        self.current.read().name.clone()
    }

    pub fn authority(&self) -> Option<String> {
        self.current.read().authority.clone()
    }
}

pub fn provider() -> Arc<CryptoProvider> {
    Arc::new(rustls::crypto::aws_lc_rs::default_provider())
}

fn modification_times(files: &TlsFiles) -> [Option<SystemTime>; 3] {
    let stamp = |path: &PathBuf| std::fs::metadata(path).and_then(|meta| meta.modified()).ok();
    [stamp(&files.ca), stamp(&files.cert), stamp(&files.key)]
}

fn read(files: &TlsFiles, enrolls: bool) -> Result<Loaded, RaftError> {
    let refuse = |path: &PathBuf, reason: String| RaftError::Certificate { path: path.clone(), reason };
    // Taken before reading, so that a change in between is noticed at the next check.
    let changed = modification_times(files);
    let certificates = |path: &PathBuf| -> Result<Vec<CertificateDer<'static>>, RaftError> {
        let found: Result<Vec<_>, _> =
            CertificateDer::pem_file_iter(path).map_err(|error| refuse(path, error.to_string()))?.collect();
        let found = found.map_err(|error| refuse(path, error.to_string()))?;
        if found.is_empty() { Err(refuse(path, "contains no certificate".to_owned())) } else { Ok(found) }
    };
    let mut roots = RootCertStore::empty();
    let authorities = certificates(&files.ca)?;
    let first_authority = authorities[0].clone();
    let authority = common_name(&first_authority).or_else(|| subject(&first_authority));
    let authority_ends = expiry_of(&first_authority);
    for certificate in authorities {
        roots.add(certificate).map_err(|error| refuse(&files.ca, error.to_string()))?;
    }
    let roots = Arc::new(roots);
    let chain = certificates(&files.cert)?;
    let name = certificate_name(&chain[0])
        .ok_or_else(|| refuse(&files.cert, "names no node: neither a common name nor one DNS name".to_owned()))?;
    let expires_at = expiry_of(&chain[0]).into_iter().chain(authority_ends).min();
    let key = PrivateKeyDer::from_pem_file(&files.key).map_err(|error| refuse(&files.key, error.to_string()))?;
    let verifier = WebPkiClientVerifier::builder_with_provider(roots.clone(), provider());
    let verifier = if enrolls { verifier.allow_unauthenticated() } else { verifier };
    let verifier = verifier.build().map_err(|error| refuse(&files.ca, error.to_string()))?;
    let mut presented = chain.clone();
    if enrolls && !presented.contains(&first_authority) {
        // New nodes know only the authority's fingerprint, so its certificate must be sent to them.
        presented.push(first_authority);
    }
    let mut server = ServerConfig::builder_with_provider(provider())
        .with_protocol_versions(&[&rustls::version::TLS13])
        .map_err(|error| refuse(&files.cert, error.to_string()))?
        .with_client_cert_verifier(verifier)
        .with_single_cert(presented, key.clone_key())
        .map_err(|error| refuse(&files.cert, error.to_string()))?;
    server.alpn_protocols = vec![b"h2".to_vec()];
    // A resumed session could outlast its certificate.
    server.session_storage = Arc::new(rustls::server::NoServerSessionStorage {});
    server.send_tls13_tickets = 0;
    Ok(Loaded { changed, server: Arc::new(server), roots, chain, key, name, authority, expires_at })
}

fn expiry_of(certificate: &CertificateDer<'_>) -> Option<SystemTime> {
    let (_, parsed) = x509_parser::parse_x509_certificate(certificate).ok()?;
    let seconds = u64::try_from(parsed.validity().not_after.timestamp()).ok()?;
    SystemTime::UNIX_EPOCH.checked_add(Duration::from_secs(seconds))
}

fn subject(certificate: &CertificateDer<'_>) -> Option<String> {
    let (_, parsed) = x509_parser::parse_x509_certificate(certificate).ok()?;
    Some(format!("[{}]", parsed.subject()))
}

fn common_name(certificate: &CertificateDer<'_>) -> Option<String> {
    let (_, parsed) = x509_parser::parse_x509_certificate(certificate).ok()?;
    let name = parsed.subject().iter_common_name().next()?.as_str().ok()?;
    (!name.is_empty()).then(|| name.to_owned())
}

pub fn certificate_name(certificate: &CertificateDer<'_>) -> Option<String> {
    if let Some(name) = common_name(certificate) {
        return Some(name);
    }
    let (_, parsed) = x509_parser::parse_x509_certificate(certificate).ok()?;
    let names = parsed.subject_alternative_name().ok()??;
    let mut names = names.value.general_names.iter().filter_map(|name| match name {
        x509_parser::extensions::GeneralName::DNSName(name) => Some((*name).to_owned()),
        _ => None,
    });
    let first = names.next()?;
    // With several names, it would be ambiguous.
    names.next().is_none().then_some(first)
}

/// Returns the time at which a node's certificate was issued, in seconds since 1970.
pub fn issued_at(certificate: &CertificateDer<'_>) -> u64 {
    let Ok((_, parsed)) = x509_parser::parse_x509_certificate(certificate) else { return 0 };
    let seconds = |timestamp: i64| u64::try_from(timestamp).unwrap_or_default();
    let validity = parsed.validity();
    pki::issue_time(seconds(validity.not_before.timestamp()), seconds(validity.not_after.timestamp()))
}

/// SHA-256 of a certificate in hex.
pub fn fingerprint(certificate: &[u8]) -> String {
    hex::encode(Sha256::digest(certificate))
}

/// Returns the settings for a node that has no certificate yet and knows only the authority's fingerprint.
pub fn pinned(authority: &str) -> Result<Arc<ClientConfig>, rustls::Error> {
    client_config(Trust::Fingerprint(authority.to_owned()), None, None, RefusedCertificates::default())
}

fn client_config(
    trust: Trust,
    expected: Option<&str>,
    certificate: Option<&Loaded>,
    refused: RefusedCertificates,
) -> Result<Arc<ClientConfig>, rustls::Error> {
    let provider = provider();
    let algorithms = provider.signature_verification_algorithms;
    let verifier = NodeVerifier { trust, expected: expected.map(str::to_owned), refused, algorithms };
    let config = ClientConfig::builder_with_provider(provider)
        .with_protocol_versions(&[&rustls::version::TLS13])?
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(verifier));
    let mut config = match certificate {
        Some(loaded) => config.with_client_auth_cert(loaded.chain.clone(), loaded.key.clone_key())?,
        None => config.with_no_client_auth(),
    };
    config.alpn_protocols = vec![b"h2".to_vec()];
    config.resumption = rustls::client::Resumption::disabled();
    Ok(Arc::new(config))
}

/// Accepts certificates that the cluster's authority has issued to the expected node, or to any.
#[derive(Debug)]
struct NodeVerifier {
    trust: Trust,
    expected: Option<String>,
    refused: RefusedCertificates,
    algorithms: WebPkiSupportedAlgorithms,
}

#[derive(Debug)]
enum Trust {
    Authorities(Arc<RootCertStore>),
    /// The authority with this fingerprint, whose certificate the other side must send too.
    Fingerprint(String),
}

impl ServerCertVerifier for NodeVerifier {
    fn verify_server_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        _server_name: &ServerName<'_>,
        _ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        let roots = match &self.trust {
            Trust::Authorities(roots) => roots.clone(),
            Trust::Fingerprint(expected) => {
                let authority = intermediates.iter().find(|presented| fingerprint(presented) == *expected);
                let authority = authority.ok_or_else(|| {
                    let reason = "the node doesn't belong to the authority that the join token names";
                    rustls::Error::General(reason.to_owned())
                })?;
                let mut roots = RootCertStore::empty();
                roots.add(authority.clone().into_owned())?;
                Arc::new(roots)
            }
        };
        let parsed = ParsedCertificate::try_from(end_entity)?;
        verify_server_cert_signed_by_trust_anchor(&parsed, &roots, intermediates, now, self.algorithms.all)?;
        let name = certificate_name(end_entity);
        if name.as_deref().is_some_and(|name| self.refused.contains(name, issued_at(end_entity))) {
            return Err(rustls::Error::General("the certificate belongs to a removed node".to_owned()));
        }
        if name.is_some() && (self.expected.is_none() || self.expected == name) {
            return Ok(ServerCertVerified::assertion());
        }
        Err(rustls::Error::General(format!(
            "the certificate belongs to node '{}', not '{}'",
            name.as_deref().unwrap_or("?"),
            self.expected.as_deref().unwrap_or("?"),
        )))
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        rustls::crypto::verify_tls12_signature(message, certificate, signature, &self.algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        rustls::crypto::verify_tls13_signature(message, certificate, signature, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}

/// Fixed server name that is sent in clear text when a connection starts; certificates are checked for node names
/// instead.
pub fn sni() -> io::Result<ServerName<'static>> {
    ServerName::try_from("node.squall").map_err(|error| io::Error::other(error.to_string()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn certificate_shows_when_it_was_issued_and_warns_before_it_ends() {
        let dir = tempfile::tempdir().unwrap();
        let ca = dir.path().join("ca");
        pki::init_ca(&ca, "test").unwrap();
        pki::issue(&ca, dir.path(), "n1", &[]).unwrap();
        let files = TlsFiles { ca: ca.join("ca.pem"), cert: dir.path().join("n1.pem"), key: dir.path().join("n1.key") };
        let age = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap().as_secs()
            - issued_at(&CertificateDer::from_pem_file(&files.cert).unwrap());
        assert!(age < 60, "issued {age} s ago");
        let tls = Tls::load(files, false).unwrap();
        let in_days = |days: u64| tls.warning(SystemTime::now() + Duration::from_secs(days * DAY));
        assert_eq!(in_days(3 * 365 - 31), None);
        assert_eq!(in_days(3 * 365 - 10).unwrap(), "a cluster certificate expires in 9 days");
        assert!(in_days(3 * 365 + 1).unwrap().contains("has expired"));
    }
}
