//! Server for static files, which is enough for git's dumb protocol and for indexes of packs and Python packages.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::Result;
use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, IsCa, KeyPair};
use rustls::pki_types::PrivatePkcs8KeyDer;

/// Starts the server and returns its address, `http://127.0.0.1:PORT`. It ends with the process.
pub fn serve(root: PathBuf) -> Result<String> {
    let listener = TcpListener::bind("127.0.0.1:0")?;
    let address = format!("http://{}", listener.local_addr()?);
    std::thread::spawn(move || {
        for stream in listener.incoming().flatten() {
            let root = root.clone();
            std::thread::spawn(move || answer(stream, &root));
        }
    });
    Ok(address)
}

/// Like [`serve`], but with TLS. The certificate comes from a new authority, whose own certificate is written to the
/// file `authority`.
pub fn serve_tls(root: PathBuf, authority: &Path) -> Result<String> {
    let mut params = CertificateParams::new(Vec::new())?;
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    let issuer = CertifiedIssuer::self_signed(params, KeyPair::generate()?)?;
    std::fs::write(authority, issuer.pem())?;
    let key = KeyPair::generate()?;
    let certificate = CertificateParams::new(vec!["127.0.0.1".to_owned()])?.signed_by(&key, &issuer)?;
    serve_with(root, &certificate, &key)
}

/// Like [`serve_tls`], with a certificate that is its own authority, as `openssl req -x509` makes it.
pub fn serve_self_signed(root: PathBuf, file: &Path) -> Result<String> {
    let (mut params, key) = (CertificateParams::new(vec!["127.0.0.1".to_owned()])?, KeyPair::generate()?);
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    params.distinguished_name.push(rcgen::DnType::CommonName, file.display().to_string());
    let certificate = params.self_signed(&key)?;
    std::fs::write(file, certificate.pem())?;
    serve_with(root, &certificate, &key)
}

fn serve_with(root: PathBuf, certificate: &rcgen::Certificate, key: &KeyPair) -> Result<String> {
    let config = rustls::ServerConfig::builder_with_provider(Arc::new(rustls::crypto::aws_lc_rs::default_provider()))
        .with_safe_default_protocol_versions()?
        .with_no_client_auth()
        .with_single_cert(vec![certificate.der().clone()], PrivatePkcs8KeyDer::from(key.serialize_der()).into())?;
    let config = Arc::new(config);
    let listener = TcpListener::bind("127.0.0.1:0")?;
    let address = format!("https://{}", listener.local_addr()?);
    std::thread::spawn(move || {
        for stream in listener.incoming().flatten() {
            let (root, config) = (root.clone(), config.clone());
            std::thread::spawn(move || {
                let session = rustls::ServerConnection::new(config).ok()?;
                answer(rustls::StreamOwned::new(session, stream), &root)
            });
        }
    });
    Ok(address)
}

/// Answers requests until the client disconnects.
fn answer(stream: impl Read + Write, root: &Path) -> Option<()> {
    let mut reader = BufReader::new(stream);
    loop {
        let mut first = String::new();
        reader.read_line(&mut first).ok().filter(|read| *read > 0)?;
        loop {
            let mut header = String::new();
            reader.read_line(&mut header).ok()?;
            if header.trim().is_empty() {
                break;
            }
        }
        let path = first.split(' ').nth(1)?.split('?').next()?.trim_start_matches('/').to_owned();
        let (path, kind) = match root.join(path) {
            path if path.is_dir() => (path.join("index.html"), "text/html"),
            path => (path, "application/octet-stream"),
        };
        let (status, body) = match std::fs::read(path) {
            Ok(body) => ("200 OK", body),
            Err(_) => ("404 Not Found", Vec::new()),
        };
        let out = reader.get_mut();
        let head = format!("HTTP/1.1 {status}\r\nContent-Type: {kind}\r\nContent-Length: {}\r\n\r\n", body.len());
        out.write_all(head.as_bytes()).ok()?;
        out.write_all(&body).ok()?;
        out.flush().ok()?;
    }
}
