//! The private certificate authorities of a route.

use std::io::{self, Read};
use std::path::Path;

use tls::{Tls, Trust, TrustError};

use crate::SendError;

const MAX_FILE_BYTES: u64 = 1 << 20;

/// Returns the settings that trust the machine's authorities and those of `ca_cert`. Blocks.
pub fn tls(ca_cert: Option<&str>) -> Result<Tls, SendError> {
    Tls::new(Trust::Machine(ca_cert.map(read).transpose()?.as_deref())).map_err(|_| invalid())
}

/// Returns the PEM text of `ca_cert`. Blocks if that is a path.
fn read(ca_cert: &str) -> Result<Vec<u8>, SendError> {
    if !ca_cert.starts_with('/') || ca_cert.contains("-----BEGIN") {
        return Ok(ca_cert.into());
    }
    read_file(Path::new(ca_cert))
        .map_err(|error| SendError::Unavailable(format!("Can't read the file in `ca_cert`: {error}.")))
}

fn read_file(path: &Path) -> io::Result<Vec<u8>> {
    // Opening a pipe would block.
    if !path.metadata()?.is_file() {
        return Err(io::Error::other("it isn't a regular file"));
    }
    let mut pem = Vec::new();
    std::fs::File::open(path)?.take(MAX_FILE_BYTES).read_to_end(&mut pem)?;
    Ok(pem)
}

fn invalid() -> SendError {
    SendError::unavailable("`ca_cert` must be certificates in PEM format, or the absolute path of a file with them.")
}

/// Returns advice for a failed connection.
pub fn advice(error: &(dyn std::error::Error + 'static)) -> &'static str {
    match tls::rejection(error) {
        Some(TrustError::Untrusted) => "To trust the issuer for this route only, set `ca_cert`.",
        Some(_) => "Check the server's certificate, and the host in `url`.",
        None if tls::describe(error).contains("InvalidContentType") => {
            "This port doesn't begin with TLS. Use smtp:// for STARTTLS or http:// for plain HTTP, or another port."
        }
        None => "Check that the server is running, and the scheme, host and port in `url`.",
    }
}
