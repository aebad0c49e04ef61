//! The checks that rustls asks for during a handshake.

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::{WebPkiSupportedAlgorithms, verify_tls13_signature_with_raw_key};
use rustls::pki_types::{CertificateDer, ServerName, SubjectPublicKeyInfoDer, UnixTime};
use rustls::{DigitallySignedStruct, Error, SignatureScheme};
use webpki::{EndEntityCert, RawPublicKeyEntity};

use super::authorities::Authorities;
use super::chain;
use super::failure::TrustError;
use super::signatures::ADDITIONAL;

#[derive(Debug)]
pub struct Verifier {
    /// `None` accepts every certificate. The server must still have its key, since WinRM binds logins to it.
    pub authorities: Option<Authorities>,
    /// The signature algorithms of ring.
    pub built_in: WebPkiSupportedAlgorithms,
}

/// Returns a certificate's key, even if webpki can't read the certificate, as with X.509 version 1.
fn public_key(certificate: &CertificateDer<'_>) -> Result<SubjectPublicKeyInfoDer<'static>, TrustError> {
    match EndEntityCert::try_from(certificate) {
        Ok(parsed) => Ok(parsed.subject_public_key_info()),
        Err(_) => Ok(chain::parse(certificate)?.subject_pki.raw.to_vec().into()),
    }
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        _ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        if let Some(authorities) = &self.authorities {
            let algorithms = [self.built_in.all, ADDITIONAL.all].concat();
            chain::verify(certificate, intermediates, name, now, authorities, &algorithms)?;
        }
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let key = public_key(certificate)?;
        let key = RawPublicKeyEntity::try_from(&key).map_err(TrustError::from)?;
        let schemes = self.built_in.mapping.iter().chain(ADDITIONAL.mapping);
        let mut algorithms = schemes.filter(|(scheme, _)| *scheme == signed.scheme).flat_map(|(_, all)| all.iter());
        if algorithms.any(|algorithm| key.verify_signature(*algorithm, message, signed.signature()).is_ok()) {
            Ok(HandshakeSignatureValid::assertion())
        } else {
            Err(TrustError::Key.into())
        }
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let is_built_in = self.built_in.supported_schemes().contains(&signed.scheme);
        let algorithms = if is_built_in { &self.built_in } else { &ADDITIONAL };
        verify_tls13_signature_with_raw_key(message, &public_key(certificate)?, signed, algorithms)
            .map_err(|_| TrustError::Key.into())
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        let mut schemes = self.built_in.supported_schemes();
        schemes.push(SignatureScheme::ECDSA_NISTP521_SHA512);
        schemes
    }
}
