//! The URL of a mail server.

use url::Url;

use super::is_loopback;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MailEncryption {
    /// TLS from the first byte.
    Tls,
    /// A server that doesn't offer STARTTLS gets nothing.
    StartTls,
    None,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MailServer {
    pub host: String,
    pub port: u16,
    pub encryption: MailEncryption,
}

impl MailServer {
    /// Parses a URL. With a login, the connection is always encrypted. Errors don't quote the URL, which may be secret.
    pub fn parse(url: &str, has_login: bool) -> Result<Self, String> {
        let invalid = || "the URL must be smtp://HOST:PORT for STARTTLS, or smtps://HOST:PORT for TLS".to_owned();
        let url = Url::parse(url).map_err(|_| invalid())?;
        if !url.username().is_empty() || url.password().is_some() {
            return Err("the login belongs in `username` and `password`, not in the URL".to_owned());
        }
        let host = url.host_str().filter(|_| matches!(url.path(), "" | "/")).ok_or_else(invalid)?;
        let (encryption, port) = match (url.scheme(), url.query()) {
            ("smtps", None) => (MailEncryption::Tls, 465),
            ("smtp", None) if has_login || !is_loopback(host) => (MailEncryption::StartTls, 25),
            ("smtp", Some("tls=none")) if has_login => {
                return Err("a password is never sent without TLS: remove either tls=none or the login".to_owned());
            }
            ("smtp", None | Some("tls=none")) => (MailEncryption::None, 25),
            _ => return Err(invalid()),
        };
        Ok(Self { host: host.trim_matches(['[', ']']).to_owned(), port: url.port().unwrap_or(port), encryption })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn login_always_gets_encryption() {
        let (tls, starttls) = (Some(MailEncryption::Tls), Some(MailEncryption::StartTls));
        let plain = Some(MailEncryption::None);
        for (url, without_login, with_login) in [
            ("smtps://mail.test", tls, tls),
            ("smtp://mail.test:587/", starttls, starttls),
            ("smtp://localhost.test", starttls, starttls),
            ("smtp://localhost", plain, starttls),
            ("smtp://[::1]:25", plain, starttls),
            ("smtp://mail.test?tls=none", plain, None),
            ("smtps://mail.test?tls=none", None, None),
            ("smtp://ana:secret@mail.test", None, None),
            ("mail.test:25", None, None),
        ] {
            let found = [false, true].map(|has_login| Some(MailServer::parse(url, has_login).ok()?.encryption));
            assert_eq!(found, [without_login, with_login], "{url}");
        }
    }
}
