//! A session with a mail server. It uses lettre's connection, because its transport doesn't report which recipients the
//! server has refused.

use std::collections::BTreeSet;
use std::error::Error as _;
use std::time::Duration;

use lettre::Address;
use lettre::transport::smtp::Error;
use lettre::transport::smtp::authentication::{Credentials, DEFAULT_MECHANISMS};
use lettre::transport::smtp::client::{AsyncSmtpConnection, CertificateStore, TlsParameters};
use lettre::transport::smtp::commands::{Data, Mail, Rcpt};
use lettre::transport::smtp::extension::{ClientId, MailParameter};
use model::outbox::{DeliveryFailure, MailDestination, MailEncryption, MailServer};
use tokio::time::timeout;

use super::{blocking, certificates};
use crate::SendError;

/// Timeout for connecting to one of the server's addresses.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(8);
/// Timeout for everything up to the login.
const OPEN_TIMEOUT: Duration = Duration::from_secs(20);
const SEND_TIMEOUT: Duration = Duration::from_secs(300);
const QUIT_TIMEOUT: Duration = Duration::from_secs(1);
const CHUNK_BYTES: usize = 64 << 10;

pub struct Session(AsyncSmtpConnection);

impl Session {
    /// Connects and logs in.
    pub async fn open(
        mail: &MailDestination,
        hostname: &str,
        last: Option<&DeliveryFailure>,
    ) -> Result<Self, SendError> {
        let login = match (&mail.username, &mail.password) {
            (Some(username), Some(password)) => Some(Credentials::new(username.clone(), password.reveal().to_owned())),
            (None, None) => None,
            _ => return Err(SendError::unavailable("A login needs both `username` and `password`.")),
        };
        let server = MailServer::parse(&mail.url, login.is_some())
            .map_err(|problem| SendError::Unavailable(format!("Invalid `url`: {problem}.")))?;
        let opening = async {
            let mut connection = connect(&server, mail.ca_cert.clone(), &ClientId::Domain(hostname.to_owned())).await?;
            if let Some(login) = &login {
                connection.auth(DEFAULT_MECHANISMS, login).await.map_err(|error| {
                    SendError::Unavailable(format!(
                        "The login failed: {}. {}",
                        describe(&error),
                        login_advice(&server.host, &describe(&error))
                    ))
                })?;
            }
            Ok::<_, SendError>(Self(connection))
        };
        let silent = "The mail server doesn't answer. Check the host and port in `url`; port 465 needs smtps://.";
        // A server may delay its greeting for five minutes. The first attempt is short, so that people learn of a wrong port.
        let limit = if last.is_some_and(|failure| failure.reason == silent) { SEND_TIMEOUT } else { OPEN_TIMEOUT };
        timeout(limit, Box::pin(opening)).await.map_err(|_| SendError::unavailable(silent))?
    }

    /// Sends a mail, and adds the recipients who got it to `sent_to`. Fails unless all of them did.
    pub async fn send(
        mut self,
        from: Address,
        to: BTreeSet<Address>,
        content: &[u8],
        sent_to: &mut BTreeSet<String>,
    ) -> Result<(), SendError> {
        let sent = timeout(SEND_TIMEOUT, self.transact(from, to, content, sent_to)).await;
        let sent = sent.map_err(|_| SendError::transient("The mail server didn't accept the mail in time."))?;
        let _ = timeout(QUIT_TIMEOUT, self.0.abort()).await;
        sent
    }

    async fn transact(
        &mut self,
        from: Address,
        to: BTreeSet<Address>,
        content: &[u8],
        sent_to: &mut BTreeSet<String>,
    ) -> Result<(), SendError> {
        // Everything but international addresses is encoded as ASCII.
        let parameters = Vec::from_iter((!content.is_ascii()).then_some(MailParameter::SmtpUtfEight));
        self.0.command(Mail::new(Some(from), parameters)).await.map_err(|error| {
            let error = describe(&error);
            SendError::Unavailable(format!("The mail server refused the sender: {error}. Check `from` and the login. The name of this node is the setting node.mail_name."))
        })?;
        let (mut accepted, mut refused, mut is_temporary) = (Vec::new(), Vec::new(), false);
        for address in to {
            match self.0.command(Rcpt::new(address.clone(), Vec::new())).await {
                Ok(_) => accepted.push(address.to_string()),
                Err(error) if error.status().is_some() => {
                    is_temporary |= error.is_transient();
                    refused.push(format!("{address} ({})", describe(&error)));
                }
                Err(error) => return Err(connection_failed(error)),
            }
        }
        if !accepted.is_empty() {
            self.0.command(Data).await.map_err(content_refused)?;
            self.0.message_iter(content.chunks(CHUNK_BYTES)).await.map_err(content_refused)?;
            sent_to.extend(accepted);
        }
        if refused.is_empty() {
            return Ok(());
        }
        let advice = match is_temporary {
            true => {
                "The refusal is temporary, so Squall tries again. If it is about the host name, set node.mail_name."
            }
            false => "Check `to`, and the setting node.mail_name if the server objects to the sender or the host name.",
        };
        let text = format!("The mail server refused {}. {advice}", refused.join(", "));
        if sent_to.is_empty() {
            return Err(SendError::Unavailable(text));
        }
        // One wrong address must not delay the later mails to all others.
        let text = format!("{text} The other recipients got the mail.");
        Err(if is_temporary { SendError::Deferred(text) } else { SendError::Permanent(text) })
    }
}

async fn connect(
    server: &MailServer,
    ca_cert: Option<String>,
    name: &ClientId,
) -> Result<AsyncSmtpConnection, SendError> {
    let (tls, starttls) = match server.encryption {
        MailEncryption::Tls => (Some(handshake_only(&server.host)?), None),
        MailEncryption::StartTls => (None, Some(handshake_only(&server.host)?)),
        MailEncryption::None => (None, None),
    };
    let address = (server.host.clone(), server.port);
    let connecting = AsyncSmtpConnection::connect_tokio1(address, Some(CONNECT_TIMEOUT), name, tls, None);
    let mut connection = connecting.await.map_err(connection_failed)?;
    if let Some(parameters) = starttls {
        if !connection.can_starttls() {
            return Err(SendError::unavailable(
                "The mail server doesn't offer STARTTLS, so nothing was sent. Use a port with TLS. For a trusted relay \
                 that needs no login, you can add ?tls=none to `url`.",
            ));
        }
        connection.starttls(parameters, name).await.map_err(connection_failed)?;
    }
    if !matches!(server.encryption, MailEncryption::None) {
        let trusted = blocking(move || certificates::tls(ca_cert.as_deref())).await?;
        let verified = trusted.verify(&server.host, connection.certificate_chain().map_err(connection_failed)?);
        verified.map_err(|error| unreachable(&tls::describe(&error), &error))?;
    }
    Ok(connection)
}

/// lettre takes no verifier. It only checks that the server has the key of its certificate, and [`connect`] verifies that
/// certificate before anything but the greeting is sent.
fn handshake_only(host: &str) -> Result<TlsParameters, SendError> {
    let parameters = TlsParameters::builder(host.to_owned()).certificate_store(CertificateStore::None);
    let parameters = parameters.dangerous_accept_invalid_certs(true).dangerous_accept_invalid_hostnames(true);
    parameters.build_rustls().map_err(connection_failed)
}

fn login_advice(host: &str, response: &str) -> &'static str {
    let is_from = |marks: &[&str]| marks.iter().any(|mark| host.contains(mark) || response.contains(mark));
    if is_from(&["office365.com", "outlook.com", "5.7.139", "5.7.30 "]) {
        "Microsoft 365 may not accept passwords for SMTP. Create an inbound connector for this node's IP address, set `url` to your domain's MX host on port 25, and remove the login."
    } else if is_from(&["gmail.com", "google.com", "gsmtp"]) {
        "Gmail doesn't accept the account's own password. Use an app password, or Google Workspace's smtp-relay.gmail.com without a login."
    } else {
        "Check `username` and `password`; an encrypted key needs `decrypt_kv`."
    }
}

fn connection_failed(error: Error) -> SendError {
    unreachable(&describe(&error), &error)
}

fn unreachable(cause: &str, error: &(dyn std::error::Error + 'static)) -> SendError {
    SendError::Unavailable(format!("Can't reach the mail server: {cause}. {}", certificates::advice(error)))
}

fn content_refused(error: Error) -> SendError {
    if error.source().is_some_and(|cause| cause.is::<std::str::Utf8Error>()) {
        return SendError::Permanent("The mail server answered with text that is not UTF-8. The mail has probably arrived, so it is not sent again.".to_owned());
    }
    let text = format!("The mail server didn't accept the mail: {}.", describe(&error));
    if error.is_permanent() { SendError::Permanent(text) } else { SendError::Transient(text) }
}

fn describe(error: &Error) -> String {
    // The parser's error could quote the greeting of another service.
    if error.is_response() {
        return "its response is incomplete or isn't SMTP".to_owned();
    }
    let cause = std::iter::successors(error.source(), |&cause| cause.source()).last();
    let cause = cause.map_or_else(|| error.to_string(), ToString::to_string);
    let code = error.status().map(|code| format!("{code} ")).unwrap_or_default();
    format!("{code}{}", cause.trim_end_matches('.'))
}
