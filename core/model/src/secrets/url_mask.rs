//! Removes secrets from URLs such as `https://TOKEN@host/…` and `https://host/…?key=SECRET`.

use crate::schema::MASK;

/// A URL, split into the parts that may contain secrets and the rest.
struct UrlParts<'a> {
    scheme: &'a str,
    /// User name, with or without a password: tokens are often written as the user name.
    login: Option<&'a str>,
    place: &'a str,
    query: Option<&'a str>,
}

impl<'a> UrlParts<'a> {
    fn parse(address: &'a str) -> Option<Self> {
        let (scheme, rest) = address.split_once("://")?;
        let authority = &rest[..rest.find('/').unwrap_or(rest.len())];
        let login = authority.rfind('@').map(|at| &rest[..at]);
        // An SSH user name without a password is no secret: `git@host` only selects the repository service.
        let login = login.filter(|login| !scheme.ends_with("ssh") || login.contains(':'));
        let rest = login.map_or(rest, |login| &rest[login.len() + 1..]);
        let (place, query) = rest.split_once('?').map_or((rest, None), |(place, query)| (place, Some(query)));
        Some(Self { scheme, login, place, query })
    }
}

/// Returns the URL with [`MASK`] in place of the credentials and of the query's values.
pub fn mask_credentials(address: &str) -> String {
    let Some(UrlParts { scheme, login, place, query }) = UrlParts::parse(address) else { return address.to_owned() };
    let login = login.map(|_| format!("{MASK}@")).unwrap_or_default();
    let query = query.map(|query| {
        let fields = query.split('&').map(|field| match field.split_once('=') {
            Some((name, _)) => format!("{name}={MASK}"),
            None => MASK.to_owned(),
        });
        format!("?{}", fields.collect::<Vec<_>>().join("&"))
    });
    format!("{scheme}://{login}{place}{}", query.unwrap_or_default())
}

/// Returns the URL without credentials and without the query, for use with other credentials.
pub fn strip_credentials(address: &str) -> String {
    UrlParts::parse(address).map_or_else(|| address.to_owned(), |parts| format!("{}://{}", parts.scheme, parts.place))
}

/// Masks `address` and its secrets in `text`, such as the output of a program that was given the address.
pub fn masked_in(text: &str, address: &str) -> String {
    let Some(parts) = UrlParts::parse(address) else { return text.to_owned() };
    let mut text = text.replace(address, &mask_credentials(address));
    if let Some(login) = parts.login {
        text = text.replace(&format!("{login}@"), &format!("{MASK}@"));
    }
    if let Some(query) = parts.query.filter(|query| !query.is_empty()) {
        text = text.replace(query, MASK);
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn secrets_are_hidden_and_the_rest_is_told() {
        for (address, shown, plain) in [
            ("https://u:secret@h/p@q", "https://********@h/p@q", "https://h/p@q"),
            ("https://ghp_TOKEN@h/o/r.git=v1", "https://********@h/o/r.git=v1", "https://h/o/r.git=v1"),
            ("https://u:p?q@h", "https://********@h", "https://h"),
            ("https://h/r?token=a/b&TOKEN", "https://h/r?token=********&********", "https://h/r"),
            ("ssh://git@h/p", "ssh://git@h/p", "ssh://git@h/p"),
            ("ssh://u:secret@h/p", "ssh://********@h/p", "ssh://h/p"),
            ("git@h:o/r.git", "git@h:o/r.git", "git@h:o/r.git"),
            ("https://h/o/r", "https://h/o/r", "https://h/o/r"),
            ("csv=1.0.0", "csv=1.0.0", "csv=1.0.0"),
        ] {
            assert_eq!(
                (mask_credentials(address).as_str(), strip_credentials(address).as_str()),
                (shown, plain),
                "{address}"
            );
        }
        let complaint = "can't reach https://TOKEN@h/r/info?key=SECRET (TOKEN@h)";
        let told = masked_in(complaint, "https://TOKEN@h/r?key=SECRET");
        assert!(!told.contains("TOKEN") && !told.contains("SECRET"), "{told}");
    }
}
