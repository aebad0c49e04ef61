//! The start of an SSH session: algorithms, the check of the host's key, and the login.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use russh::client::{self, Config, GexParams, Handle};
use russh::keys::{Algorithm, PublicKeyOrCertificate};
use russh::{cipher, kex, mac};
use tokio::sync::oneshot;
use tokio::time::Instant;
use tokio_util::sync::DropGuard;

use super::authenticate::authenticate;
use super::banner::{self, BannerFilter, Banners, InboundKey};
use super::error::ConnectError;
use super::host_keys::{CertificateError, HostKeyError, HostKeys, HostVerifier};
use super::route::Route;
use super::transport::{Inspection, Transport};
use crate::remote::options::SshOptions;

/// Interval between keep-alive messages. A host that leaves three of them unanswered counts as lost.
const KEEPALIVE: Duration = Duration::from_secs(15);

/// Some hardened hosts offer only these. The SSH library doesn't by itself.
const LARGE_GROUPS: [kex::Name; 4] = [kex::DH_G18_SHA512, kex::DH_G17_SHA512, kex::DH_G16_SHA512, kex::DH_G15_SHA512];
/// Algorithms that the SSH library knows but doesn't offer by itself. They are the last choice.
const MORE_KEY_EXCHANGES: [kex::Name; 3] = [kex::ECDH_SHA2_NISTP256, kex::ECDH_SHA2_NISTP384, kex::ECDH_SHA2_NISTP521];
const LEGACY_KEY_EXCHANGES: [kex::Name; 3] = [kex::DH_G14_SHA1, kex::DH_GEX_SHA1, kex::DH_G1_SHA1];
const LEGACY_CIPHERS: [cipher::Name; 4] =
    [cipher::AES_256_CBC, cipher::AES_192_CBC, cipher::AES_128_CBC, cipher::TRIPLE_DES_CBC];
const LEGACY_MACS: [mac::Name; 2] = [mac::HMAC_SHA1_ETM, mac::HMAC_SHA1];

/// Session with a host or a jump host, after login. Closed on drop.
pub struct Link {
    pub handle: Handle<Client>,
    pub opened: Instant,
    pub is_openssh: bool,
    _transport: DropGuard,
}

/// Handler of a session's events.
pub struct Client {
    verifier: HostVerifier,
    /// Takes the secret of the first key exchange, if banners are skipped.
    secret: Option<oneshot::Sender<Vec<u8>>>,
    is_openssh: Arc<AtomicBool>,
}

impl client::Handler for Client {
    type Error = ConnectError;

    async fn check_server_key(&mut self, key: &PublicKeyOrCertificate) -> Result<bool, ConnectError> {
        self.verifier.check(key).await?;
        Ok(true)
    }

    async fn kex_done(
        &mut self,
        secret: Option<&[u8]>,
        _: &russh::Names,
        session: &mut client::Session,
    ) -> Result<(), ConnectError> {
        self.is_openssh.store(session.remote_sshid().starts_with(b"SSH-2.0-OpenSSH"), Ordering::Relaxed);
        if let (Some(sender), Some(secret)) = (self.secret.take(), secret) {
            let _ = sender.send(secret.to_vec());
        }
        Ok(())
    }
}

/// The adjustments that earlier connections of the same login have shown to be needed.
pub struct Adjustments {
    pub banners: Banners,
    /// Types of the host's keys that aren't the trusted one.
    pub tried_keys: Vec<Algorithm>,
    /// Set if the host's certificate is one for a user. The SSH library ends the handshake on these, so only a connection
    /// that requests no certificate can check the plain key.
    pub has_unsuitable_certificate: bool,
}

pub struct Handshaker {
    host_keys: HostKeys,
    legacy_algorithms: bool,
}

impl Handshaker {
    pub fn new(options: &SshOptions) -> Self {
        let host_keys = HostKeys::new(options.host_keys, options.known_hosts_file());
        Self { host_keys, legacy_algorithms: options.legacy_algorithms }
    }

    /// Logs in. The caller must set a timeout.
    pub async fn log_in(
        &self,
        route: &Route,
        transport: Transport,
        adjustments: &Adjustments,
    ) -> Result<Link, ConnectError> {
        let banners = adjustments.banners;
        let verifier =
            self.host_keys.verifier(&route.host, route.port, &route.trust).with_tried(&adjustments.tried_keys);
        let mut config = self.config();
        if route.is_bulk {
            config.preferred.cipher.to_mut().sort_by_key(|name| *name != cipher::AES_256_GCM);
        }
        verifier.prefer_known(&mut config.preferred).await?;
        if adjustments.has_unsuitable_certificate {
            config.preferred.host_key_certificates.to_mut().clear();
        }
        let is_filtered = banners == Banners::Skipped;
        if is_filtered {
            banner::restrict(&mut config.preferred);
        }
        let (secret_sender, mut secret) = oneshot::channel();
        let (key_sender, key) = oneshot::channel();
        let (certificate_sender, mut certificate) = oneshot::channel();
        let requests_certificate = !config.preferred.host_key_certificates.is_empty();
        let inspection = Inspection {
            certificate: requests_certificate.then_some(certificate_sender),
            banners: is_filtered.then_some(BannerFilter(key)),
        };
        let (stream, guard) = transport.relay(inspection, route.is_bulk);
        let is_openssh = Arc::<AtomicBool>::default();
        let client = Client {
            verifier: verifier.clone(),
            secret: is_filtered.then_some(secret_sender),
            is_openssh: is_openssh.clone(),
        };
        let mut handle = match client::connect_stream(Arc::new(config), stream, client).await {
            Ok(handle) => handle,
            // The library has rejected a user's certificate.
            Err(error @ ConnectError::Ssh(russh::Error::UnknownKey)) => {
                verifier.check_revocations(certificate.try_recv().map_err(|_| error)?).await?;
                return Err(HostKeyError::from(CertificateError::Unsuitable).into());
            }
            Err(error) => return Err(self.explain(error, adjustments)),
        };
        if let (Ok(secret), Some(session)) = (secret.try_recv(), handle.agent_session_binding()) {
            let _ = key_sender.send(InboundKey::derive(&secret, session.session_id()).ok_or(ConnectError::Banner)?);
        }
        match authenticate(&mut handle, &route.user, &route.credential).await {
            Ok(()) => Ok(Link {
                handle,
                opened: Instant::now(),
                is_openssh: is_openssh.load(Ordering::Relaxed),
                _transport: guard,
            }),
            // The library reports the end of a session as a refusal. Only the session's task has the cause.
            Err(error) if handle.is_closed() => Err(match handle.await {
                Err(ConnectError::Ssh(russh::Error::SshEncoding(_))) => ConnectError::Banner,
                Err(cause) if cause.is_cut_off() && matches!(error, ConnectError::Refused { .. }) => {
                    ConnectError::CutOff
                }
                _ => error,
            }),
            Err(error) => Err(error),
        }
    }

    fn config(&self) -> Config {
        let mut config = Config::default();
        config.keepalive_interval = Some(KEEPALIVE);
        let preferred = &mut config.preferred;
        let exchanges = preferred.kex.to_mut();
        let smallest_group = exchanges.iter().position(|name| *name == kex::DH_G14_SHA256).unwrap_or(exchanges.len());
        exchanges.splice(smallest_group..smallest_group, LARGE_GROUPS);
        exchanges.extend(MORE_KEY_EXCHANGES);
        preferred.cipher.to_mut().push(cipher::AES_128_GCM);
        if self.legacy_algorithms {
            // By default the library rejects groups with less than 3072 bits.
            config.gex = GexParams::new(2048, 3072, 8192).unwrap_or_default();
            preferred.kex.to_mut().extend(LEGACY_KEY_EXCHANGES);
            preferred.cipher.to_mut().extend(LEGACY_CIPHERS);
            preferred.mac.to_mut().extend(LEGACY_MACS);
        }
        config
    }

    fn explain(&self, error: ConnectError, adjustments: &Adjustments) -> ConnectError {
        let error = match error {
            ConnectError::HostKey(HostKeyError::Unknown { .. }) if adjustments.has_unsuitable_certificate => {
                return HostKeyError::from(CertificateError::Unsuitable).into();
            }
            ConnectError::Ssh(error) => error,
            error => return error,
        };
        match error {
            russh::Error::NoCommonAlgo { .. } if adjustments.banners == Banners::Skipped => ConnectError::Banner,
            russh::Error::NoCommonAlgo { .. } if !self.legacy_algorithms => ConnectError::Algorithms(error),
            russh::Error::Disconnect | russh::Error::IO(_) => ConnectError::Dropped,
            error => error.into(),
        }
    }
}
