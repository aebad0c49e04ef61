//! The private certificate authorities of a route.

use std::io::{self, Read};
use std::path::Path;

use crate::SendError;

const MAX_FILE_BYTES: u64 = 1 << 20;

/// Returns the PEM text of `ca_cert`. Blocks if that is a path.
pub fn read(ca_cert: &str) -> Result<Vec<u8>, SendError> {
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

pub fn invalid() -> SendError {
    SendError::unavailable("`ca_cert` must be certificates in PEM format, or the absolute path of a file with them.")
}

/// Returns advice for a failed connection. The clients expose the errors of TLS only as text.
pub fn advice(error: &str) -> &'static str {
    if error.contains("UnknownIssuer") {
        "If a private authority issued the server's certificate, set `ca_cert`."
    } else if error.contains("CaUsedAsEndEntity") {
        "The server needs a certificate without CA:TRUE."
    } else if error.contains("InvalidContentType") {
        "This port doesn't begin with TLS. Use smtp:// for STARTTLS or http:// for plain HTTP, or another port."
    } else if error.contains("certificate") {
        "Check the server's certificate, and the host in `url`."
    } else {
        "Check that the server is running, and the scheme, host and port in `url`."
    }
}
