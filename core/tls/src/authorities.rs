//! The certificates that the node trusts.

use std::io;
use std::path::{Path, PathBuf};

use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, TrustAnchor};
use rustls_native_certs::{CertificateResult, load_certs_from_paths, load_native_certs};

#[derive(Debug)]
pub struct Authorities {
    pub anchors: Vec<TrustAnchor<'static>>,
    /// The certificate of each anchor, in the same order.
    certificates: Vec<CertificateDer<'static>>,
}

impl Authorities {
    fn new(certificates: impl IntoIterator<Item = CertificateDer<'static>>) -> Self {
        let with_anchor = |certificate: CertificateDer<'static>| {
            let anchor = webpki::anchor_from_trusted_cert(&certificate).ok()?.to_owned();
            Some((anchor, certificate))
        };
        let (anchors, certificates) = certificates.into_iter().filter_map(with_anchor).unzip();
        Self { anchors, certificates }
    }

    pub fn from_pem(pem: &[u8]) -> io::Result<Self> {
        let found = Self::new(CertificateDer::pem_slice_iter(pem).map_while(Result::ok));
        if found.anchors.is_empty() { Err(io::Error::other("it has no PEM certificate")) } else { Ok(found) }
    }

    /// The result may be empty, because a client may never use TLS. Blocks.
    pub fn of_machine(further: Option<&[u8]>) -> io::Result<Self> {
        let mut all = further.map(Self::from_pem).transpose()?.map(|given| given.certificates).unwrap_or_default();
        all.extend(load_native_certs().certs);
        all.extend(bundle().into_iter().flat_map(|(_, path)| load(&path).certs));
        Ok(Self::new(all))
    }

    /// Reads the file or directory that Python's `requests` would use, or else this machine's certificates. Blocks.
    pub fn of_requests() -> io::Result<Self> {
        let given = bundle();
        let found = given.as_ref().map_or_else(load_native_certs, |(_, path)| load(path));
        let authorities = Self::new(found.certs);
        if !authorities.anchors.is_empty() {
            return Ok(authorities);
        }
        let cause = found.errors.first().map(|error| format!(" ({error})")).unwrap_or_default();
        Err(io::Error::other(match given {
            Some((variable, path)) => format!(
                "{} has no certificate that can be read{cause}. {variable} must name a PEM file with \"BEGIN \
                 CERTIFICATE\" blocks, or a directory of such files",
                path.display()
            ),
            None => format!(
                "The node trusts no certificate authority{cause}. Install the package ca-certificates, or set \
                 REQUESTS_CA_BUNDLE"
            ),
        }))
    }

    /// Returns the certificates of an anchor. An authority that was renewed with the same key has several.
    pub fn certificates<'a>(&'a self, anchor: &'a TrustAnchor<'a>) -> impl Iterator<Item = &'a [u8]> {
        let all = self.anchors.iter().zip(&self.certificates);
        all.filter(move |(known, _)| *known == anchor).map(|(_, certificate)| certificate.as_ref())
    }
}

/// Returns the variable that names a bundle, with its path.
fn bundle() -> Option<(&'static str, PathBuf)> {
    ["REQUESTS_CA_BUNDLE", "CURL_CA_BUNDLE"].into_iter().find_map(|variable| {
        Some((variable, PathBuf::from(std::env::var_os(variable).filter(|path| !path.is_empty())?)))
    })
}

fn load(path: &Path) -> CertificateResult {
    if path.is_dir() { load_certs_from_paths(None, Some(path)) } else { load_certs_from_paths(Some(path), None) }
}
