//! The certificate of a node that has the authority's key, and issues and renews the certificate itself.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use rustls::RootCertStore;
use rustls::client::verify_server_cert_signed_by_trust_anchor;
use rustls::pki_types::{CertificateDer, UnixTime};
use rustls::server::ParsedCertificate;

use super::{
    Authority, AuthorityFiles, NODE_VALIDITY, PkiError, check_name, creation_error, file_error, new_key, node_params,
};
use crate::network::tls::{fingerprint, provider};
use crate::options::TlsFiles;

pub struct SelfIssued {
    node: String,
    files: TlsFiles,
    ca_key: PathBuf,
    /// Hashes of the authority's files at the last issue, and the time at which the next one is due.
    issued: Option<([String; 2], SystemTime)>,
}

impl SelfIssued {
    pub fn new(node: &str, files: TlsFiles, ca_key: PathBuf) -> Self {
        Self { node: node.to_owned(), files, ca_key, issued: None }
    }

    /// Writes a new certificate and key at the first call, when the authority has changed, and after two thirds of the
    /// certificate's validity.
    pub fn renew_if_due(&mut self, now: SystemTime) -> Result<(), PkiError> {
        let hash =
            |path: &Path| fs::read(path).map(|bytes| fingerprint(&bytes)).map_err(|error| file_error(path, &error));
        let hashes = [hash(&self.files.ca)?, hash(&self.ca_key)?];
        if self.issued.as_ref().is_none_or(|(known, due)| *known != hashes || now >= *due) {
            self.issue()?;
            self.issued = Some((hashes, now + NODE_VALIDITY * 2 / 3));
        }
        Ok(())
    }

    fn issue(&self) -> Result<(), PkiError> {
        check_name(&self.node)?;
        let authority = Authority::open(&AuthorityFiles { ca: self.files.ca.clone(), key: self.ca_key.clone() })?;
        let key = new_key()?;
        let certificate = node_params(&self.node).signed_by(&key, &authority.issuer).map_err(creation_error)?;
        verify(certificate.der(), authority.der).map_err(|error| PkiError::File {
            path: self.files.ca.clone(),
            reason: format!(
                "other nodes would reject a certificate of this authority ({error}); use one without name \
                 constraints, and without repeated attributes in its subject"
            ),
        })?;
        let replace = |path: &Path, pem: &str, mode| {
            files::replace(path, pem.as_bytes(), mode).map_err(|error| file_error(path, &error))
        };
        replace(&self.files.key, &key.serialize_pem(), 0o600)?;
        replace(&self.files.cert, &certificate.pem(), 0o644)
    }
}

fn verify(certificate: &CertificateDer<'_>, authority: CertificateDer<'_>) -> Result<(), rustls::Error> {
    let mut roots = RootCertStore::empty();
    roots.add(authority)?;
    let (parsed, algorithms) =
        (ParsedCertificate::try_from(certificate)?, provider().signature_verification_algorithms);
    verify_server_cert_signed_by_trust_anchor(&parsed, &roots, &[], UnixTime::now(), algorithms.all)
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;
    use crate::network::tls::Tls;
    use crate::pki::init_ca;

    fn in_directory(dir: &Path) -> SelfIssued {
        let files = TlsFiles { ca: dir.join("ca.pem"), cert: dir.join("pki/cert.pem"), key: dir.join("pki/key.pem") };
        SelfIssued::new("n1", files, dir.join("ca.key"))
    }

    #[test]
    fn certificate_is_renewed_when_it_ages_or_the_authority_changes() {
        let dir = tempfile::tempdir().unwrap();
        let (first, second) = (init_ca(dir.path(), "a").unwrap(), init_ca(&dir.path().join("next"), "b").unwrap());
        let (mut own, now) = (in_directory(dir.path()), SystemTime::now());
        let mut at = |time| own.renew_if_due(time).map(|()| fs::read(&own.files.cert).unwrap());
        let issued = at(now).unwrap();
        assert_eq!(at(now + NODE_VALIDITY / 2).unwrap(), issued);
        let renewed = at(now + NODE_VALIDITY * 3 / 4).unwrap();
        assert_ne!(renewed, issued);

        fs::copy(&second.key, &first.key).unwrap();
        assert!(at(now).unwrap_err().to_string().contains("doesn't match any certificate"));
        fs::write(&first.ca, [fs::read(&first.ca).unwrap(), fs::read(&second.ca).unwrap()].concat()).unwrap();
        assert_ne!(at(now).unwrap(), renewed);
    }

    #[test]
    fn authorities_made_with_openssl_issue_certificates() {
        for (key, subject) in [
            ("genrsa -traditional -out ca.key 2048", "/O=Example/CN=squall"),
            ("ecparam -genkey -name prime256v1 -out ca.key", "/O=Example"),
            ("ecparam -genkey -name secp384r1 -noout -out ca.key", "/CN=squall"),
            ("genpkey -algorithm ed25519 -out ca.key", "/CN=squall"),
        ] {
            let dir = tempfile::tempdir().unwrap();
            let openssl = |arguments: &str| {
                let output = Command::new("openssl").args(arguments.split(' ')).current_dir(&dir).output().unwrap();
                assert!(output.status.success(), "{arguments}: {output:?}");
            };
            openssl(key);
            openssl(&format!("req -x509 -key ca.key -subj {subject} -out ca.pem"));
            let mut own = in_directory(dir.path());
            own.renew_if_due(SystemTime::now()).unwrap();
            openssl("verify -CAfile ca.pem pki/cert.pem");
            assert!(Tls::load(own.files, false).unwrap().authority().is_some(), "{subject}");
        }
    }
}
