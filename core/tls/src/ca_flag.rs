//! Server certificates with `CA:TRUE`, which `openssl req -x509` makes by default.
//!
//! OpenSSL accepts them, and webpki has no option to do so. It therefore gets a copy in which that one flag is cleared,
//! and applies all its other rules to the copy. The issuer's signature is verified on the original.

use rustls::pki_types::{AlgorithmIdentifier, InvalidSignature, SignatureVerificationAlgorithm};
use x509_parser::certificate::X509Certificate;
use x509_parser::oid_registry::OID_X509_EXT_BASIC_CONSTRAINTS;

const SEQUENCE: u8 = 0x30;
const BOOLEAN: u8 = 0x01;
const TRUE: u8 = 0xff;
const FALSE: u8 = 0x00;

/// Copies `part`, a slice of the bytes that `certificate` was parsed from, and clears the flag in the copy.
pub fn cleared(certificate: &X509Certificate<'_>, part: &[u8]) -> Vec<u8> {
    let flag = match certificate.get_extension_unique(&OID_X509_EXT_BASIC_CONSTRAINTS).ok().flatten().map(|e| e.value) {
        Some([SEQUENCE, _, BOOLEAN, 1, flag @ TRUE, ..]) => flag,
        _ => return part.to_vec(),
    };
    part.iter().map(|byte| if std::ptr::eq(byte, flag) { FALSE } else { *byte }).collect()
}

/// Signature algorithm that verifies the signed part of the original where it is given that of the copy.
#[derive(Debug)]
pub struct RestoringAlgorithm<'a> {
    pub algorithm: &'a dyn SignatureVerificationAlgorithm,
    pub copy: &'a [u8],
    pub original: &'a [u8],
}

impl SignatureVerificationAlgorithm for RestoringAlgorithm<'_> {
    fn verify_signature(&self, key: &[u8], message: &[u8], signature: &[u8]) -> Result<(), InvalidSignature> {
        self.algorithm.verify_signature(key, if message == self.copy { self.original } else { message }, signature)
    }

    fn public_key_alg_id(&self) -> AlgorithmIdentifier {
        self.algorithm.public_key_alg_id()
    }

    fn signature_alg_id(&self) -> AlgorithmIdentifier {
        self.algorithm.signature_alg_id()
    }
}
