//! Verification of a server's certificates: by webpki, and by those rules of OpenSSL that webpki leaves out.

use std::cell::Cell;

use rustls::pki_types::{CertificateDer, ServerName, SignatureVerificationAlgorithm, UnixTime};
use webpki::{EndEntityCert, KeyUsage, VerifiedPath};
use x509_parser::certificate::X509Certificate;
use x509_parser::extensions::ParsedExtension;
use x509_parser::x509::X509Version;

use super::authorities::Authorities;
use super::ca_flag::{self, RestoringAlgorithm};
use super::failure::TrustError;

pub fn parse(der: &[u8]) -> Result<X509Certificate<'_>, TrustError> {
    let (_, certificate) = x509_parser::parse_x509_certificate(der).map_err(|_| webpki::Error::BadDer)?;
    Ok(certificate)
}

/// Checks that the certificate `der` is valid for the server `name`, and leads to one of the authorities.
pub fn verify(
    der: &[u8],
    intermediates: &[CertificateDer<'_>],
    name: &ServerName<'_>,
    now: UnixTime,
    authorities: &Authorities,
    algorithms: &[&dyn SignatureVerificationAlgorithm],
) -> Result<(), TrustError> {
    let server = parse(der)?;
    check_server(&server)?;

    let original: &[u8] = server.tbs_certificate.as_ref();
    let copy = &ca_flag::cleared(&server, original);
    let restoring =
        Vec::from_iter(algorithms.iter().map(|&algorithm| RestoringAlgorithm { algorithm, copy, original }));
    let algorithms = Vec::from_iter(restoring.iter().map(|one| one as &dyn SignatureVerificationAlgorithm));
    let without_flag = CertificateDer::from(ca_flag::cleared(&server, der));
    let end_entity = EndEntityCert::try_from(&without_flag)?;

    // webpki goes on to other paths after an error, and can only return errors of its own.
    let path_error = Cell::new(None);
    let on_path = |path: &VerifiedPath<'_>| {
        check_path(path, der, authorities, now).map_err(|error| {
            path_error.set(Some(error));
            webpki::Error::UnknownIssuer
        })
    };
    let usage = KeyUsage::server_auth();
    end_entity
        .verify_for_usage(&algorithms, &authorities.anchors, intermediates, now, usage, None, Some(&on_path))
        .map_err(|error| path_error.take().unwrap_or_else(|| error.into()))?;
    Ok(end_entity.verify_is_valid_for_subject_name(name)?)
}

fn check_server(server: &X509Certificate<'_>) -> Result<(), TrustError> {
    if matches!(server.subject_alternative_name(), Ok(None)) {
        return Err(TrustError::NoNames);
    }
    let can_serve = server.iter_extensions().all(|extension| match extension.parsed_extension() {
        ParsedExtension::KeyUsage(usage) => {
            usage.digital_signature() || usage.key_encipherment() || usage.key_agreement()
        }
        ParsedExtension::NSCertType(kind) => kind.ssl_server(),
        _ => true,
    });
    if can_serve { Ok(()) } else { Err(TrustError::Purpose) }
}

/// webpki ignores the key usage of intermediates, and knows only an anchor's name, key and name constraints.
fn check_path(
    path: &VerifiedPath<'_>,
    server: &[u8],
    authorities: &Authorities,
    now: UnixTime,
) -> Result<(), TrustError> {
    let mut depth = 0;
    for intermediate in path.intermediate_certificates() {
        check_issuer(&intermediate.der(), depth, now)?;
        depth += u32::from(intermediate.subject() != intermediate.issuer());
    }
    let check_anchor = |trusted: &[u8]| if trusted == server { Ok(()) } else { check_issuer(trusted, depth, now) };
    authorities.certificates(path.anchor()).map(check_anchor).reduce(Result::or).unwrap_or(Err(TrustError::Untrusted))
}

/// Checks that a certificate may vouch for a server through `depth` intermediates.
fn check_issuer(der: &[u8], depth: u32, now: UnixTime) -> Result<(), TrustError> {
    let issuer = parse(der)?;
    let period = issuer.validity.not_before.timestamp()..=issuer.validity.not_after.timestamp();
    if !i64::try_from(now.as_secs()).is_ok_and(|now| period.contains(&now)) {
        return Err(TrustError::AuthorityExpired(issuer.subject.to_string()));
    }
    let verdicts =
        Vec::from_iter(issuer.iter_extensions().filter_map(|extension| match extension.parsed_extension() {
            ParsedExtension::BasicConstraints(limits) => {
                Some(limits.ca && limits.path_len_constraint.is_none_or(|most| depth <= most))
            }
            ParsedExtension::KeyUsage(usage) => Some(usage.key_cert_sign()),
            ParsedExtension::NSCertType(kind) if kind.ssl_ca() => Some(true),
            ParsedExtension::ExtendedKeyUsage(usage) if !usage.server_auth => Some(false),
            _ => None,
        }));
    // Version 1 has no extensions with which a root could declare itself an authority.
    let is_declared = !verdicts.is_empty() || issuer.version == X509Version::V1;
    if is_declared && !verdicts.contains(&false) {
        Ok(())
    } else {
        Err(TrustError::NotAnAuthority(issuer.subject.to_string()))
    }
}
