//! Client for WS-Management over HTTP. It uses one connection, logged in by Basic, NTLM or Kerberos; without TLS,
//! messages are sealed.

use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use http::StatusCode;
use http::header::{AUTHORIZATION, CONTENT_TYPE};
use model::Object;
use serde_json::Value;

use super::connection::{Connection, Endpoint};
use super::login;
use super::sealing::Sealing;
use super::soap::WsmanRequest;
use crate::runner::AttemptError;
use crate::shell::execute::text;

/// Default port without TLS.
const PLAIN_PORT: u16 = 5985;
const TLS_PORT: u16 = 5986;

/// Time added to a request's timeout beyond that in which the host waits for output.
const MARGIN: Duration = Duration::from_secs(15);

pub const SOAP: &str = "application/soap+xml;charset=UTF-8";

/// Returns the error for a response without an answer.
pub fn rejected(status: StatusCode) -> AttemptError {
    match status {
        StatusCode::UNAUTHORIZED => AttemptError::new("the specified credentials were rejected by the server"),
        other => AttemptError(format!("Bad HTTP response returned from server. Code {}", other.as_u16())),
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Transport {
    Basic,
    Ntlm,
    Kerberos,
}

pub struct Client {
    pub endpoint: Endpoint,
    transport: Transport,
    pub user: String,
    pub password: String,
    /// Logged-in connection, kept between requests.
    link: Option<Link>,
}

type Link = (Connection, Option<Sealing>);

/// Reason why the runner's parameters describe no connection.
#[derive(Debug, thiserror::Error)]
pub enum ParameterError {
    #[error("{0} is required")]
    Missing(&'static str),
    #[error("transport \"{0}\" is not supported: use ntlm, kerberos, basic, plaintext or ssl")]
    UnsupportedTransport(String),
    #[error("port {0} is not in 0 to 65535")]
    InvalidPort(i64),
    #[error("scheme \"{0}\" is neither http nor https")]
    UnknownScheme(String),
}

impl Client {
    /// Creates a client from the runner's parameters. Fails for unsupported transports and invalid addresses.
    pub fn new(parameters: &Object) -> Result<Self, ParameterError> {
        let required = |name: &'static str| text(parameters, name).ok_or(ParameterError::Missing(name));
        let transport = match text(parameters, "transport").unwrap_or("ntlm") {
            "ntlm" => Transport::Ntlm,
            "kerberos" => Transport::Kerberos,
            "basic" | "plaintext" | "ssl" => Transport::Basic,
            other => return Err(ParameterError::UnsupportedTransport(other.to_owned())),
        };
        Ok(Self {
            endpoint: endpoint(parameters, required("host")?)?,
            transport,
            user: required("username")?.to_owned(),
            password: required("password")?.to_owned(),
            link: None,
        })
    }

    /// Sends a request. The response, which may be a fault, can take `wait` seconds if the host waits for output.
    ///
    /// If this is dropped before its end, the next request opens a new connection.
    pub async fn ask(&mut self, request: WsmanRequest<'_>, wait: u64) -> Result<String, AttemptError> {
        let body = request.envelope(&self.endpoint.url(), wait);
        let limit = Duration::from_secs(wait) + MARGIN;
        let asked = async {
            let mut link = match self.link.take().filter(|(connection, _)| connection.is_open()) {
                Some(link) => link,
                None => self.connect().await?,
            };
            let answered = self.send(&mut link, &body).await?;
            self.link = Some(link);
            Ok::<_, AttemptError>(answered)
        };
        let late = |_| AttemptError(format!("no answer in {} s", limit.as_secs()));
        tokio::time::timeout(limit, asked).await.map_err(late)?
    }

    async fn connect(&self) -> Result<Link, AttemptError> {
        let mut connection = Connection::open(&self.endpoint).await?;
        let sealing = match self.transport {
            Transport::Basic => return Ok((connection, None)),
            Transport::Ntlm => login::by_ntlm(&mut connection, self).await?,
            Transport::Kerberos => Some(login::by_kerberos(&mut connection, self).await?),
        };
        if !self.endpoint.tls && sealing.is_none() {
            return Err(AttemptError::new(
                "the server does not agree to encrypt messages, and without TLS they must be",
            ));
        }
        Ok((connection, sealing.filter(|_| !self.endpoint.tls)))
    }

    async fn send(&self, (connection, sealing): &mut Link, body: &str) -> Result<String, AttemptError> {
        let (kind, bytes) = match sealing {
            Some(sealing) => sealing.request(body)?,
            None => (SOAP.to_owned(), body.as_bytes().to_vec()),
        };
        let mut headers = vec![(CONTENT_TYPE, kind)];
        if self.transport == Transport::Basic {
            let login = STANDARD.encode(format!("{}:{}", self.user, self.password));
            headers.push((AUTHORIZATION, format!("Basic {login}")));
        }
        let answered = connection.post(&headers, bytes).await?;
        // Faults have the status 500.
        if !matches!(answered.status().as_u16(), 200 | 500) || answered.body().is_empty() {
            return Err(rejected(answered.status()));
        }
        let bytes = match sealing {
            Some(sealing) => sealing.answer(answered.body())?,
            None => answered.body().to_vec(),
        };
        Ok(String::from_utf8_lossy(&bytes).into_owned())
    }
}

/// Returns the address of a host. Port 5985 never uses TLS, whatever the parameter `scheme` says, as in StackStorm.
fn endpoint(parameters: &Object, host: &str) -> Result<Endpoint, ParameterError> {
    let port = match parameters.get("port").and_then(Value::as_i64) {
        Some(port) => u16::try_from(port).map_err(|_| ParameterError::InvalidPort(port))?,
        None => TLS_PORT,
    };
    let tls = match text(parameters, "scheme").unwrap_or("https") {
        _ if port == PLAIN_PORT => false,
        "https" => true,
        "http" => false,
        other => return Err(ParameterError::UnknownScheme(other.to_owned())),
    };
    let verify = parameters.get("verify_ssl_cert").and_then(Value::as_bool).unwrap_or(true);
    let host = host.strip_prefix('[').and_then(|host| host.strip_suffix(']')).unwrap_or(host).to_owned();
    Ok(Endpoint { host, port, tls, verify })
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn endpoints() {
        for (parameters, host, wanted) in [
            (json!({}), "h", "https://h:5986/wsman"),
            (json!({"port": 5985, "scheme": "https"}), "h", "http://h:5985/wsman"),
            (json!({"port": 80, "scheme": "http"}), "::1", "http://[::1]:80/wsman"),
            (json!({"port": 80, "scheme": "http"}), "[::1]", "http://[::1]:80/wsman"),
        ] {
            assert_eq!(endpoint(parameters.as_object().unwrap(), host).unwrap().url(), wanted);
        }
        for bad in [json!({"port": 70000}), json!({"scheme": "ftp"})] {
            assert!(endpoint(bad.as_object().unwrap(), "h").is_err());
        }
    }

    #[test]
    fn transports_without_a_way_are_refused() {
        for transport in ["credssp", "certificate"] {
            let given = json!({"host": "h", "username": "u", "password": "p", "transport": transport});
            assert!(Client::new(given.as_object().unwrap()).err().unwrap().to_string().contains(transport));
        }
    }
}
