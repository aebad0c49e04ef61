//! The certificates that the node trusts.

use std::io;
use std::path::PathBuf;

use rustls::pki_types::{CertificateDer, TrustAnchor};

#[derive(Debug)]
pub struct Authorities {
    pub anchors: Vec<TrustAnchor<'static>>,
    /// The certificate of each anchor, in the same order.
    certificates: Vec<CertificateDer<'static>>,
}

impl Authorities {
    /// Reads the file or directory that Python's `requests` would use, or else this machine's certificates. Blocks.
    pub fn read() -> io::Result<Self> {
        let given = ["REQUESTS_CA_BUNDLE", "CURL_CA_BUNDLE"].into_iter().find_map(|variable| {
            Some((variable, PathBuf::from(std::env::var_os(variable).filter(|path| !path.is_empty())?)))
        });
        let found = match &given {
            None => rustls_native_certs::load_native_certs(),
            Some((_, path)) if path.is_dir() => rustls_native_certs::load_certs_from_paths(None, Some(path)),
            Some((_, path)) => rustls_native_certs::load_certs_from_paths(Some(path), None),
        };
        let with_anchor = |certificate: CertificateDer<'static>| {
            let anchor = webpki::anchor_from_trusted_cert(&certificate).ok()?.to_owned();
            Some((anchor, certificate))
        };
        let (anchors, certificates): (Vec<_>, Vec<_>) = found.certs.into_iter().filter_map(with_anchor).unzip();
        if !anchors.is_empty() {
            return Ok(Self { anchors, certificates });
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
