//! The cluster's own certificate authority: a key and a certificate in a directory, the node certificates issued with
//! it, and the join tokens with which a new node gets its certificate from a running member.
//!
//! * `squall cluster init-ca` is [`init_ca`], `squall cluster cert` is [`issue`], and `squall cluster token` is
//!   [`mint_token`].
//! * The common name of a node certificate is the node's name. The certificate is used on both ends of a connection.
//!   Host names aren't checked, so nodes may move; they are included for other tools.
//! * A token contains the authority's fingerprint, which tells the new node whom to trust, its expiry, and a nonce. It
//!   is authenticated with a key derived from the authority's key. Anyone who has a token can join the cluster until it
//!   expires, so it is a secret.
//!
//! All functions block for short file operations.

mod authority_key;
mod self_issued;

use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use hmac::{Hmac, KeyInit, Mac};
use rcgen::{
    BasicConstraints, CertificateParams, CertificateSigningRequestParams, DistinguishedName, DnType,
    ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair, KeyUsagePurpose, SerialNumber,
};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use self::authority_key::AuthorityKey;
pub(crate) use self::self_issued::SelfIssued;
use crate::network::tls::fingerprint;

/// Validity of an authority's certificate and of a node's.
const CA_VALIDITY: Duration = Duration::from_secs(20 * 365 * 86_400);
const NODE_VALIDITY: Duration = Duration::from_secs(3 * 365 * 86_400);
/// Certificates become valid a little in the past, because clocks differ.
const CLOCK_SKEW: Duration = Duration::from_secs(3_600);
pub const MAX_TOKEN_TTL: Duration = Duration::from_secs(30 * 86_400);
const TOKEN_PREFIX: &str = "squall-join-1.";

#[derive(Debug, thiserror::Error)]
pub enum PkiError {
    #[error("{path}: {reason}", path = path.display())]
    File { path: PathBuf, reason: String },
    #[error("'{0}' can't be a node's name in a certificate: 1 to 64 printable characters")]
    Name(String),
    #[error("can't create a certificate: {0}")]
    Make(String),
    /// Gives no details, so that a wrong token reveals nothing.
    #[error("the join token is not valid")]
    Token,
    #[error("the join token has expired")]
    TokenExpired,
    #[error("a token's lifetime must be between one second and {} days", MAX_TOKEN_TTL.as_secs() / 86_400)]
    TokenLife,
}

/// Paths of an authority's files: `ca.pem` and `ca.key` (mode 0600).
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AuthorityFiles {
    pub ca: PathBuf,
    pub key: PathBuf,
}

impl AuthorityFiles {
    pub fn within(dir: &Path) -> Self {
        Self { ca: dir.join("ca.pem"), key: dir.join("ca.key") }
    }
}

/// Creates the authority of a cluster in `dir`. Never replaces an existing one.
pub fn init_ca(dir: &Path, cluster: &str) -> Result<AuthorityFiles, PkiError> {
    check_name(cluster)?;
    let files = AuthorityFiles::within(dir);
    for path in [&files.ca, &files.key] {
        if path.symlink_metadata().is_ok() {
            return Err(PkiError::File { path: path.clone(), reason: "exists already".to_owned() });
        }
    }
    fs::create_dir_all(dir).map_err(|error| file_error(dir, &error))?;
    let key = new_key()?;
    let mut params = params(cluster, CA_VALIDITY);
    params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
    params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
    let certificate = params.self_signed(&key).map_err(creation_error)?;
    let create = |path: &Path, pem: &str, mode| {
        files::create(path, pem.as_bytes(), mode).map_err(|error| file_error(path, &error))
    };
    create(&files.key, &key.serialize_pem(), 0o600)?;
    create(&files.ca, &certificate.pem(), 0o644)?;
    Ok(files)
}

/// Issues a node's certificate into the directory `into`: `NAME.pem` (followed by the authority's) and `NAME.key` (mode
/// 0600). `hosts`: DNS names and addresses of the node, for other tools. Replaces existing files, which a running node
/// reloads.
pub fn issue(ca_dir: &Path, into: &Path, node: &str, hosts: &[String]) -> Result<(PathBuf, PathBuf), PkiError> {
    check_name(node)?;
    if node.contains('/') || node.starts_with('.') {
        return Err(PkiError::Name(node.to_owned()));
    }
    let authority = Authority::open(&AuthorityFiles::within(ca_dir))?;
    let key = new_key()?;
    let mut params = node_params(node);
    params.subject_alt_names.extend(CertificateParams::new(hosts).map_err(creation_error)?.subject_alt_names);
    let certificate = params.signed_by(&key, &authority.issuer).map_err(creation_error)?;
    let (cert_path, key_path) = (into.join(format!("{node}.pem")), into.join(format!("{node}.key")));
    let chain = format!("{}{}", certificate.pem(), authority.pem);
    let replace = |path: &Path, pem: &str, mode| {
        files::replace(path, pem.as_bytes(), mode).map_err(|error| file_error(path, &error))
    };
    replace(&key_path, &key.serialize_pem(), 0o600)?;
    replace(&cert_path, &chain, 0o644)?;
    Ok((cert_path, key_path))
}

/// Creates a secret token with which nodes can join for the time `ttl`. It isn't stored.
pub fn mint_token(ca_dir: &Path, ttl: Duration) -> Result<String, PkiError> {
    if ttl < Duration::from_secs(1) || ttl > MAX_TOKEN_TTL {
        return Err(PkiError::TokenLife);
    }
    let authority = Authority::open(&AuthorityFiles::within(ca_dir))?;
    let until = since_epoch(SystemTime::now()) + ttl.as_secs();
    let claims = Claims { ca: authority.fingerprint(), until, nonce: format!("{:032x}", rand::random::<u128>()) };
    let claims = serde_json::to_vec(&claims).map_err(|error| PkiError::Make(error.to_string()))?;
    let claims = URL_SAFE_NO_PAD.encode(claims);
    let mac = URL_SAFE_NO_PAD.encode(authority.mac(&claims)?.finalize().into_bytes());
    Ok(format!("{TOKEN_PREFIX}{claims}.{mac}"))
}

/// Content of a token.
#[derive(Serialize, Deserialize)]
pub(crate) struct Claims {
    /// SHA-256 of the authority's certificate in hex.
    pub ca: String,
    /// Expiry in seconds since 1970.
    pub until: u64,
    nonce: String,
}

/// Reads a token without verifying it, which needs the authority's key.
pub(crate) fn read_token(token: &str) -> Result<Claims, PkiError> {
    let (claims, _) = split(token)?;
    let claims = URL_SAFE_NO_PAD.decode(claims).map_err(|_| PkiError::Token)?;
    serde_json::from_slice(&claims).map_err(|_| PkiError::Token)
}

/// Returns the claims of a token, and their authentication code.
fn split(token: &str) -> Result<(&str, &str), PkiError> {
    let content = token.trim().strip_prefix(TOKEN_PREFIX);
    content.and_then(|content| content.split_once('.')).ok_or(PkiError::Token)
}

pub(crate) struct Authority {
    issuer: Issuer<'static, AuthorityKey>,
    pem: String,
    der: CertificateDer<'static>,
    secret: [u8; 32],
}

impl Authority {
    pub fn open(files: &AuthorityFiles) -> Result<Self, PkiError> {
        let read = |path: &Path| fs::read_to_string(path).map_err(|error| file_error(path, &error));
        let (pem, key) = (read(&files.ca)?, read(&files.key)?);
        let bad = |path: &Path, reason: String| PkiError::File { path: path.to_owned(), reason };
        let unusable = || {
            let types = "RSA (2048 to 4096 bits), ECDSA (P-256, P-384) or Ed25519";
            bad(&files.key, format!("must be an unencrypted private key in PEM format: {types}"))
        };
        let key = PrivateKeyDer::from_pem_slice(key.as_bytes()).map_err(|_| unusable())?;
        let secret = Sha256::digest(key.secret_der()).into();
        let key = AuthorityKey::new(&key).ok_or_else(unusable)?;
        // While the authority is being replaced, the file has several certificates.
        let der = CertificateDer::pem_slice_iter(pem.as_bytes()).map_while(Result::ok).find(|der| key.belongs_to(der));
        let der =
            der.ok_or_else(|| bad(&files.key, format!("doesn't match any certificate in {}", files.ca.display())))?;
        let issuer = Issuer::from_ca_cert_der(&der, key).map_err(|error| bad(&files.ca, error.to_string()))?;
        Ok(Self { issuer, pem, der, secret })
    }

    fn fingerprint(&self) -> String {
        fingerprint(&self.der)
    }

    fn mac(&self, claims: &str) -> Result<Hmac<Sha256>, PkiError> {
        let failed = |_| PkiError::Make("a key of the wrong length".to_owned());
        // A derived key, so that tokens reveal nothing about the authority's key.
        let mut derive = Hmac::<Sha256>::new_from_slice(&self.secret).map_err(failed)?;
        derive.update(b"squall join token, key");
        let mut mac = Hmac::<Sha256>::new_from_slice(&derive.finalize().into_bytes()).map_err(failed)?;
        mac.update(claims.as_bytes());
        Ok(mac)
    }

    /// Checks that this authority created the token and that it hasn't expired.
    pub fn check_token(&self, token: &str, now: SystemTime) -> Result<(), PkiError> {
        let (claims, mac) = split(token)?;
        let mac = URL_SAFE_NO_PAD.decode(mac).map_err(|_| PkiError::Token)?;
        // In constant time.
        self.mac(claims)?.verify_slice(&mac).map_err(|_| PkiError::Token)?;
        let claims = read_token(token)?;
        if claims.ca != self.fingerprint() {
            return Err(PkiError::Token);
        }
        if since_epoch(now) >= claims.until { Err(PkiError::TokenExpired) } else { Ok(()) }
    }

    /// Issues a certificate for the key in a signing request; everything else in the request is ignored. Returns the
    /// certificate followed by the authority's, and the authority's alone.
    pub fn sign(&self, request: &str, node: &str) -> Result<(String, String), PkiError> {
        check_name(node)?;
        let mut request = CertificateSigningRequestParams::from_pem(request).map_err(creation_error)?;
        request.params = node_params(node);
        let certificate = request.signed_by(&self.issuer).map_err(creation_error)?;
        Ok((format!("{}{}", certificate.pem(), self.pem), self.pem.clone()))
    }
}

/// Creates a key and a signing request for it, both PEM.
pub(crate) fn signing_request(node: &str) -> Result<(String, String), PkiError> {
    check_name(node)?;
    let key = new_key()?;
    let mut params = CertificateParams::default();
    params.distinguished_name = named(node);
    let request = params.serialize_request(&key).map_err(creation_error)?.pem().map_err(creation_error)?;
    Ok((key.serialize_pem(), request))
}

fn named(name: &str) -> DistinguishedName {
    let mut distinguished = DistinguishedName::new();
    distinguished.push(DnType::CommonName, name);
    distinguished
}

fn params(name: &str, validity: Duration) -> CertificateParams {
    let mut params = CertificateParams::default();
    let now = SystemTime::now();
    params.not_before = (now - CLOCK_SKEW).into();
    params.not_after = (now + validity).into();
    params.distinguished_name = named(name);
    params.serial_number = Some(SerialNumber::from_slice(&(rand::random::<u128>() >> 1).to_be_bytes()));
    params.use_authority_key_identifier_extension = true;
    params
}

fn node_params(node: &str) -> CertificateParams {
    let mut params = params(node, NODE_VALIDITY);
    params.is_ca = IsCa::ExplicitNoCa;
    params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
    params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth];
    if let Ok(named) = CertificateParams::new(vec![node.to_owned()]) {
        params.subject_alt_names = named.subject_alt_names;
    }
    params
}

/// Returns the time at which a node's certificate was issued, from the beginning and the end of its validity, all in
/// seconds since 1970.
pub(crate) fn issue_time(not_before: u64, not_after: u64) -> u64 {
    // Other authorities don't date certificates back.
    let is_ours = not_after.saturating_sub(not_before) == (NODE_VALIDITY + CLOCK_SKEW).as_secs();
    if is_ours { not_before + CLOCK_SKEW.as_secs() } else { not_before }
}

fn check_name(name: &str) -> Result<(), PkiError> {
    let good = (1..=64).contains(&name.len()) && name.chars().all(|letter| letter.is_ascii_graphic() || letter == ' ');
    if good { Ok(()) } else { Err(PkiError::Name(name.to_owned())) }
}

fn since_epoch(at: SystemTime) -> u64 {
    at.duration_since(UNIX_EPOCH).map_or(0, |since| since.as_secs())
}

/// Names the algorithm, because the library's default changes between its versions.
fn new_key() -> Result<KeyPair, PkiError> {
    KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256).map_err(creation_error)
}

#[allow(clippy::needless_pass_by_value)] // for map_err
fn creation_error(error: rcgen::Error) -> PkiError {
    PkiError::Make(error.to_string())
}

fn file_error(path: &Path, error: &io::Error) -> PkiError {
    PkiError::File { path: path.to_owned(), reason: error.to_string() }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use super::*;
    use crate::network::tls::certificate_name;

    #[test]
    fn authority_is_created_once_and_issues_node_certificates() {
        let dir = tempfile::tempdir().unwrap();
        let files = init_ca(dir.path(), "blue").unwrap();
        assert!(init_ca(dir.path(), "blue").unwrap_err().to_string().contains("exists already"));
        let hosts = ["node1.example.com".to_owned(), "10.0.0.1".to_owned()];
        let (cert, key) = issue(dir.path(), &dir.path().join("out"), "n_1", &hosts).unwrap();
        for secret in [&files.key, &key] {
            assert_eq!(fs::metadata(secret).unwrap().permissions().mode() & 0o777, 0o600);
        }
        let certificate = CertificateDer::from_pem_file(&cert).unwrap();
        assert_eq!(certificate_name(&certificate).as_deref(), Some("n_1"));
        issue(dir.path(), &dir.path().join("out"), "n_1", &[]).unwrap();
        for name in ["", "a/b", "../x", &"x".repeat(65), "ü"] {
            assert!(issue(dir.path(), dir.path(), name, &[]).is_err(), "{name}");
        }
    }

    #[test]
    fn token_is_valid_until_it_expires() {
        let (dir, other) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        init_ca(dir.path(), "blue").unwrap();
        init_ca(other.path(), "blue").unwrap();
        let token = mint_token(dir.path(), Duration::from_secs(60)).unwrap();
        let authority = Authority::open(&AuthorityFiles::within(dir.path())).unwrap();
        let foreign = Authority::open(&AuthorityFiles::within(other.path())).unwrap();
        let now = SystemTime::now();
        authority.check_token(&token, now).unwrap();
        authority.check_token(&format!(" {token}\n"), now).unwrap();
        let late = authority.check_token(&token, now + Duration::from_secs(61));
        assert!(matches!(late, Err(PkiError::TokenExpired)));
        assert!(matches!(foreign.check_token(&token, now), Err(PkiError::Token)));
        assert_ne!(token, mint_token(dir.path(), Duration::from_secs(60)).unwrap());

        // A change of any character makes the token invalid.
        for at in 0..token.len() {
            let mut forged = token.clone().into_bytes();
            forged[at] = if forged[at] == b'A' { b'B' } else { b'A' };
            let forged = String::from_utf8(forged).unwrap();
            if forged != token {
                assert!(authority.check_token(&forged, now).is_err(), "{forged}");
            }
        }
        assert!(matches!(mint_token(dir.path(), Duration::ZERO), Err(PkiError::TokenLife)));
        assert!(authority.check_token("", now).is_err());
    }

    #[test]
    fn signed_certificate_has_the_verified_name() {
        let dir = tempfile::tempdir().unwrap();
        init_ca(dir.path(), "blue").unwrap();
        let authority = Authority::open(&AuthorityFiles::within(dir.path())).unwrap();
        let (_, request) = signing_request("mallory").unwrap();
        let (chain, ca) = authority.sign(&request, "n1").unwrap();
        assert!(chain.ends_with(&ca));
        let certificate = CertificateDer::from_pem_slice(chain.as_bytes()).unwrap();
        assert_eq!(certificate_name(&certificate).as_deref(), Some("n1"));
        assert!(authority.sign("nonsense", "n1").is_err());
    }
}
