//! Schemes of the header `Authorization`.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use http::HeaderMap;
use http::header::AUTHORIZATION;

fn parameter<'a>(headers: &'a HeaderMap, scheme: &str) -> Option<&'a str> {
    let (name, parameter) = headers.get(AUTHORIZATION)?.to_str().ok()?.split_once(' ')?;
    name.eq_ignore_ascii_case(scheme).then(|| parameter.trim())
}

/// Returns the credential of the scheme `Bearer`.
pub fn bearer(headers: &HeaderMap) -> Option<&str> {
    parameter(headers, "bearer")
}

/// Returns user and password of the scheme `Basic`.
pub fn basic(headers: &HeaderMap) -> Option<(String, String)> {
    // Python's requests sends Latin-1.
    let text = String::from_utf8(STANDARD.decode(parameter(headers, "basic")?).ok()?)
        .unwrap_or_else(|other| other.into_bytes().into_iter().map(char::from).collect());
    text.split_once(':').map(|(user, password)| (user.to_owned(), password.to_owned()))
}
