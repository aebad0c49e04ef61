//! Connections of the HTTP runner, to the host or through a proxy. Each request opens its own, as in StackStorm.
//!
//! Clients with a pool, such as reqwest, hide what is needed here: the response's head as the server wrote it, and one
//! connection for all requests after a login by WinRM.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use http::{HeaderValue, Method, Request, Response, StatusCode, header};
use http_body_util::Full;
use hyper::body::Incoming;
use hyper::client::conn::http1::{self, SendRequest};
use hyper_util::rt::TokioIo;
use rustls::ClientConfig;
use rustls::pki_types::ServerName;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpStream, lookup_host};
use tokio::sync::Mutex;
use tokio::task::JoinSet;
use tokio::time::timeout;
use tokio_rustls::TlsConnector;
use url::Url;

use super::activity::{ActivityMonitor, MonitoredStream};
use super::proxy::{Protocol, ProxyServer};
use super::{CallError, socks};

#[derive(Debug, Clone, Default)]
pub struct ConnectOptions {
    /// Requires a certificate that the node trusts.
    pub verify: bool,
    /// Uses no proxy.
    pub is_direct: bool,
    /// Proxies that take precedence over those in the node's environment.
    pub http_proxy: Option<String>,
    pub https_proxy: Option<String>,
    /// Timeout for connecting, and then for each period without any traffic.
    pub timeout: Duration,
}

/// Opens connections, and caches the TLS configurations, whose root certificates are costly to read.
#[derive(Debug, Default)]
pub struct Connector {
    trusting: Mutex<Option<Arc<ClientConfig>>>,
    checking: Mutex<Option<Arc<ClientConfig>>>,
}

/// Open connection, closed on drop.
pub struct Connection {
    sender: SendRequest<Full<Bytes>>,
    /// Set for plain HTTP through a proxy; requests then name the whole URL.
    pub proxy: Option<Proxy>,
    pub activity: Arc<ActivityMonitor>,
    /// The host's certificate; `None` without TLS.
    pub certificate: Option<Vec<u8>>,
    _drivers: JoinSet<()>,
}

/// Settings of requests that go through a proxy.
pub struct Proxy {
    pub authorization: Option<HeaderValue>,
}

trait Io: AsyncRead + AsyncWrite + Send + Unpin {}
impl<T: AsyncRead + AsyncWrite + Send + Unpin> Io for T {}
type Stream = Box<dyn Io>;

impl Connector {
    pub async fn open(&self, url: &Url, options: &ConnectOptions) -> Result<Connection, CallError> {
        let late = || {
            let (host, seconds) = (host_of(url), options.timeout.as_secs_f64());
            CallError::Timeout(format!("Connection to {host} timed out. (connect timeout={seconds})"))
        };
        timeout(options.timeout, self.open_without_limit(url, options)).await.map_err(|_| late())?
    }

    async fn open_without_limit(&self, url: &Url, options: &ConnectOptions) -> Result<Connection, CallError> {
        let mut drivers = JoinSet::new();
        let (host, port) = (host_of(url), url.port_or_known_default().unwrap_or(80));
        let is_secure = url.scheme() == "https";
        let (stream, proxy): (Stream, _) = match options.proxy(url)? {
            None => (Box::new(tcp(&host, port, options.timeout).await?), None),
            Some(proxy) if matches!(proxy.protocol, Protocol::Socks4 | Protocol::Socks5) => {
                let stream = tcp(&proxy.host, proxy.port, options.timeout).await.map_err(blame_proxy)?;
                (Box::new(socks::tunnel(stream, &proxy, url, port).await?), None)
            }
            Some(proxy) => {
                let stream = self.to_proxy(&proxy, options).await.map_err(blame_proxy)?;
                let authorization = proxy.authorization()?;
                if is_secure {
                    (tunnel(stream, url, port, authorization, &mut drivers).await?, None)
                } else {
                    (stream, Some(Proxy { authorization }))
                }
            }
        };
        let (stream, certificate) =
            if is_secure { self.secure(stream, &host, options.verify).await? } else { (stream, None) };
        let activity = Arc::<ActivityMonitor>::default();
        let tapped = TokioIo::new(MonitoredStream { stream, activity: activity.clone() });
        let (sender, connection) = http1::Builder::new().title_case_headers(true).handshake(tapped).await?;
        // Its errors also reach the caller that waits for the response.
        drivers.spawn(async move { drop(connection.await) });
        Ok(Connection { sender, proxy, activity, certificate, _drivers: drivers })
    }

    async fn to_proxy(&self, proxy: &ProxyServer, options: &ConnectOptions) -> Result<Stream, CallError> {
        let stream: Stream = Box::new(tcp(&proxy.host, proxy.port, options.timeout).await?);
        let is_secure = proxy.protocol == Protocol::Https;
        if is_secure { Ok(self.secure(stream, &proxy.host, options.verify).await?.0) } else { Ok(stream) }
    }

    /// Returns the encrypted stream and the server's certificate.
    async fn secure(&self, stream: Stream, host: &str, verify: bool) -> Result<(Stream, Option<Vec<u8>>), CallError> {
        let kept = if verify { &self.checking } else { &self.trusting };
        let config = match &mut *kept.lock().await {
            Some(config) => config.clone(),
            empty => {
                let trust = if verify { tls::Trust::Requests } else { tls::Trust::Unverified };
                let read =
                    tokio::task::spawn_blocking(move || tls::Tls::new(trust)).await.map_err(std::io::Error::from)?;
                empty.insert(read?.into_config()).clone()
            }
        };
        let name = ServerName::try_from(host.to_owned());
        let name = name.map_err(|_| CallError::Failed(format!("\"{host}\" is not a valid host name")))?;
        let secured = match TlsConnector::from(config).connect(name, stream).await {
            Ok(secured) => secured,
            Err(error) => {
                // An authority that is added in response to the error applies to the next request.
                *kept.lock().await = None;
                return Err(CallError::Failed(format!("TLS with {host}: {}", tls::explain(&error))));
            }
        };
        let certificate = secured.get_ref().1.peer_certificates().and_then(<[_]>::first).map(|first| first.to_vec());
        Ok((Box::new(secured), certificate))
    }
}

impl Connection {
    /// Returns `true` if the host has not closed the connection.
    pub fn is_open(&self) -> bool {
        !self.sender.is_closed()
    }

    /// Sends a request and waits for the response's head. If it is dropped, the connection can't be used again.
    pub async fn send(&mut self, request: Request<Full<Bytes>>) -> Result<Response<Incoming>, CallError> {
        self.sender.ready().await?;
        Ok(self.sender.send_request(request).await?)
    }
}

impl ConnectOptions {
    fn proxy(&self, url: &Url) -> Result<Option<ProxyServer>, CallError> {
        let given = if url.scheme() == "https" { &self.https_proxy } else { &self.http_proxy };
        if self.is_direct { Ok(None) } else { ProxyServer::select(url, given.as_deref()) }
    }
}

fn blame_proxy(mut error: CallError) -> CallError {
    let (CallError::Timeout(text) | CallError::Failed(text)) = &mut error;
    text.insert_str(0, "Unable to connect to the proxy. ");
    error
}

/// Returns the host of a URL, an IPv6 address without its brackets.
pub fn host_of(url: &Url) -> String {
    url.host_str().unwrap_or_default().trim_start_matches('[').trim_end_matches(']').to_owned()
}

/// Connects to the host's addresses in turn. They share the time, so that a silent one leaves some for the others.
async fn tcp(host: &str, port: u16, limit: Duration) -> Result<TcpStream, CallError> {
    let text = |error: &std::io::Error| format!("Failed to establish a new connection to {host}:{port}: {error}");
    let found = lookup_host((host, port)).await.map_err(|error| CallError::Failed(text(&error)))?;
    let addresses: Vec<_> = found.collect();
    let each = limit / u32::try_from(addresses.len().max(1)).unwrap_or(u32::MAX);
    let mut last = std::io::Error::other("it has no address");
    for address in addresses {
        match timeout(each, TcpStream::connect(address)).await {
            Ok(Ok(stream)) => {
                stream.set_nodelay(true).map_err(|error| CallError::Failed(text(&error)))?;
                return Ok(stream);
            }
            Ok(Err(error)) => last = error,
            Err(late) => last = late.into(),
        }
    }
    let is_late = last.kind() == std::io::ErrorKind::TimedOut;
    Err(if is_late { CallError::Timeout(text(&last)) } else { CallError::Failed(text(&last)) })
}

/// Opens a tunnel to the URL's host through an HTTP proxy (`CONNECT`).
async fn tunnel(
    stream: Stream,
    url: &Url,
    port: u16,
    authorization: Option<HeaderValue>,
    drivers: &mut JoinSet<()>,
) -> Result<Stream, CallError> {
    let (mut sender, connection) =
        http1::Builder::new().title_case_headers(true).handshake(TokioIo::new(stream)).await?;
    drivers.spawn(async move { drop(connection.with_upgrades().await) });
    let target = format!("{}:{port}", url.host_str().unwrap_or_default());
    let mut request = Request::builder().method(Method::CONNECT).uri(&target).header(header::HOST, &target);
    if let Some(authorization) = authorization {
        request = request.header(header::PROXY_AUTHORIZATION, authorization);
    }
    let answer = sender.send_request(request.body(Full::<Bytes>::default())?).await?;
    if !answer.status().is_success() {
        let needs_login = answer.status() == StatusCode::PROXY_AUTHENTICATION_REQUIRED;
        let advice = if needs_login { ". Check the user and password in the proxy's URL" } else { "" };
        return Err(CallError::Failed(format!("Tunnel connection failed: {}{advice}", answer.status())));
    }
    Ok(Box::new(TokioIo::new(hyper::upgrade::on(answer).await?)))
}
