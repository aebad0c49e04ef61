//! TLS for connections to other servers. It accepts the servers that Python's `requests` accepts, as far as rustls has
//! their ciphers and keys.

mod authorities;
mod ca_flag;
mod chain;
mod failure;
mod key_exchange;
mod signatures;
mod verifier;

use std::io;
use std::sync::Arc;

use rustls::ClientConfig;

use self::authorities::Authorities;
pub use self::failure::explain;
use self::verifier::Verifier;

/// Creates a configuration that accepts the certificates which this machine trusts now, or all without `verify`.
pub async fn client_config(verify: bool) -> io::Result<Arc<ClientConfig>> {
    let authorities = if verify { Some(tokio::task::spawn_blocking(Authorities::read).await??) } else { None };
    let mut provider = rustls::crypto::ring::default_provider();
    provider.kx_groups.push(&key_exchange::P521);
    let verifier = Arc::new(Verifier { authorities, built_in: provider.signature_verification_algorithms });
    let builder = ClientConfig::builder_with_provider(Arc::new(provider));
    let builder = builder.with_safe_default_protocol_versions().map_err(io::Error::other)?;
    Ok(Arc::new(builder.dangerous().with_custom_certificate_verifier(verifier).with_no_client_auth()))
}
