//! Explanations of failed handshakes. Each says what to change.

use std::error::Error as StdError;
use std::io::{self, ErrorKind};
use std::sync::Arc;

use rustls::{AlertDescription, CertificateError, Error, OtherError};

const KEYS: &str = "an RSA key of 2048 to 8192 bits, an ECDSA key on P-256, P-384 or P-521, or an Ed25519 key";

/// Reason why a server's certificate is rejected.
#[derive(Debug, thiserror::Error)]
pub enum TrustError {
    #[error(
        "the node doesn't trust the certificate's issuer. Add the issuer's certificate, or the server's if it is \
         self-signed, to the machine's authorities or to the node's REQUESTS_CA_BUNDLE. The server must send its \
         intermediate certificates"
    )]
    Untrusted,
    #[error(
        "the certificate has no subjectAltName, and its common name doesn't count. Reissue it with a subjectAltName"
    )]
    NoNames,
    #[error(
        "the certificate is not valid for name \"{wanted}\": it is only valid for {named}. Use such a name in the URL, or \
         add this one to its subjectAltName"
    )]
    OtherNames { wanted: String, named: String },
    #[error("a certificate of the server has expired or isn't valid yet. Renew it, or correct the node's clock")]
    Expired,
    #[error("the certificate of the authority \"{0}\" has expired or isn't valid yet. Give the node a current one")]
    AuthorityExpired(String),
    #[error(
        "\"{0}\" may not issue this certificate. An issuer needs CA:TRUE, and its pathlen, keyUsage and \
         extendedKeyUsage must allow the chain"
    )]
    NotAnAuthority(String),
    #[error("the certificate isn't meant for a server. Reissue it with the usages digitalSignature and serverAuth")]
    Purpose,
    #[error(
        "a certificate's signature is wrong or too weak. Check that the node has the issuer's current certificate. \
         Issuers must sign with SHA-256 or better, and with {KEYS}"
    )]
    Signature,
    #[error("the handshake can't be verified with the certificate's key. The server needs {KEYS}")]
    Key,
    #[error("a certificate has a critical extension that isn't supported. Reissue it with that extension not critical")]
    CriticalExtension,
    #[error(
        "a certificate of the server is invalid ({0}). Reissue it; `openssl verify -x509_strict` may show the fault"
    )]
    Invalid(webpki::Error),
}

impl From<webpki::Error> for TrustError {
    fn from(error: webpki::Error) -> Self {
        use webpki::Error as Pki;
        match error {
            Pki::UnknownIssuer => Self::Untrusted,
            Pki::CertNotValidForName(names) => {
                Self::OtherNames { wanted: names.expected.to_str().into_owned(), named: names.presented.join(", ") }
            }
            Pki::CertExpired { .. } | Pki::CertNotValidYet { .. } | Pki::InvalidCertValidity => Self::Expired,
            Pki::RequiredEkuNotFoundContext(_) => Self::Purpose,
            Pki::InvalidSignatureForPublicKey
            | Pki::UnsupportedSignatureAlgorithmContext(_)
            | Pki::UnsupportedSignatureAlgorithmForPublicKeyContext(_) => Self::Signature,
            Pki::UnsupportedCriticalExtension => Self::CriticalExtension,
            other => Self::Invalid(other),
        }
    }
}

impl From<TrustError> for Error {
    fn from(error: TrustError) -> Self {
        CertificateError::Other(OtherError(Arc::new(error))).into()
    }
}

/// Returns the reason, if an error comes from a rejected certificate.
pub fn rejection<'a>(error: &'a (dyn StdError + 'static)) -> Option<&'a TrustError> {
    if let Some(Error::InvalidCertificate(CertificateError::Other(reason))) = error.downcast_ref() {
        return reason.0.downcast_ref();
    }
    // The `source` of an I/O error skips the error that it wraps.
    match error.downcast_ref::<io::Error>() {
        Some(error) => rejection(error.get_ref()?),
        None => rejection(error.source()?),
    }
}

/// Describes the root cause of a failed request.
pub fn describe(error: &(dyn StdError + 'static)) -> String {
    let root = std::iter::successors(Some(error), |&cause| cause.source()).last().unwrap_or(error);
    rejection(error).map_or_else(|| root.to_string(), ToString::to_string)
}

/// Describes the error of a handshake.
pub fn explain(error: &io::Error) -> String {
    use AlertDescription::{HandshakeFailure, InsufficientSecurity, ProtocolVersion};
    let incompatible = || {
        format!(
            "{error}. The host must offer TLS 1.3, or TLS 1.2 with ECDHE and AES-GCM or ChaCha20. It needs {KEYS}, and \
             must not require a client certificate"
        )
    };
    match error.get_ref().and_then(|source| source.downcast_ref::<Error>()) {
        Some(Error::InvalidCertificate(CertificateError::Other(reason))) => reason.0.to_string(),
        Some(Error::InvalidMessage(_)) => format!("{error}. If this port doesn't use TLS, use http instead of https"),
        Some(
            Error::PeerIncompatible(_)
            | Error::AlertReceived(HandshakeFailure | InsufficientSecurity | ProtocolVersion),
        ) => incompatible(),
        // Windows closes the connection without an alert.
        None if matches!(error.kind(), ErrorKind::ConnectionReset | ErrorKind::UnexpectedEof) => incompatible(),
        _ => error.to_string(),
    }
}
