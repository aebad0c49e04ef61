//! TLS for connections to other servers. It accepts the servers that Python's `requests` accepts, as far as rustls has
//! their ciphers and keys.

mod authorities;
mod ca_flag;
mod chain;
mod failure;
mod key_exchange;
mod verifier;

use std::io;
use std::sync::Arc;

pub use rustls::ClientConfig;
use rustls::client::danger::ServerCertVerifier;
use rustls::crypto::CryptoProvider;
use rustls::crypto::aws_lc_rs::default_provider;
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};

use self::authorities::Authorities;
pub use self::failure::{TrustError, describe, explain, rejection};
use self::verifier::Verifier;

/// The authorities that a client trusts. Certificates are in PEM format.
#[derive(Debug, Clone, Copy)]
pub enum Trust<'a> {
    /// Those of the machine and of `REQUESTS_CA_BUNDLE`, and these.
    Machine(Option<&'a [u8]>),
    /// As in Python's `requests`: those of `REQUESTS_CA_BUNDLE` if it is set, and otherwise the machine's.
    Requests,
    Only(&'a [u8]),
    /// Accepts every certificate.
    Unverified,
}

/// The TLS settings of a client.
#[derive(Debug, Clone)]
pub struct Tls {
    verifier: Arc<Verifier>,
    config: ClientConfig,
}

impl Tls {
    /// Blocks while it reads the machine's authorities.
    pub fn new(trust: Trust<'_>) -> io::Result<Self> {
        let authorities = match trust {
            Trust::Machine(further) => Some(Authorities::of_machine(further)?),
            Trust::Requests => Some(Authorities::of_requests()?),
            Trust::Only(pem) => Some(Authorities::from_pem(pem)?),
            Trust::Unverified => None,
        };
        let provider = CryptoProvider { kx_groups: key_exchange::GROUPS.to_vec(), ..default_provider() };
        let verifier = Arc::new(Verifier { authorities, algorithms: provider.signature_verification_algorithms });
        let builder = ClientConfig::builder_with_provider(Arc::new(provider));
        let builder = builder.with_safe_default_protocol_versions().map_err(io::Error::other)?;
        let config = builder.dangerous().with_custom_certificate_verifier(verifier.clone()).with_no_client_auth();
        Ok(Self { verifier, config })
    }

    /// Starts an HTTP client. Every one in Squall's programs starts here.
    pub fn http_client(self) -> reqwest::ClientBuilder {
        self.offering(&["h2", "http/1.1"])
    }

    /// Like [`Self::http_client`], without HTTP/2.
    pub fn http1_client(self) -> reqwest::ClientBuilder {
        self.offering(&["http/1.1"]).http1_only()
    }

    fn offering(mut self, protocols: &[&str]) -> reqwest::ClientBuilder {
        self.config.alpn_protocols = protocols.iter().map(|name| name.as_bytes().to_vec()).collect();
        reqwest::Client::builder().tls_backend_preconfigured(self.config)
    }

    pub fn into_config(self) -> Arc<ClientConfig> {
        Arc::new(self.config)
    }

    /// Checks the certificates that a server has sent in the handshake of a library which takes no configuration.
    pub fn verify(&self, host: &str, chain: Vec<Vec<u8>>) -> Result<(), rustls::Error> {
        let chain = Vec::from_iter(chain.into_iter().map(CertificateDer::from));
        let (own, intermediates) = chain.split_first().ok_or(rustls::Error::NoCertificatesPresented)?;
        let name = ServerName::try_from(host).map_err(|_| rustls::Error::UnsupportedNameType)?;
        self.verifier.verify_server_cert(own, intermediates, &name, &[], UnixTime::now()).map(drop)
    }
}
