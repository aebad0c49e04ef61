//! Accepts connections of other nodes: TCP, TLS with a timeout, identification by certificate, and calls until the
//! connection or this node ends.
//!
//! If nodes can enroll here, clients without a certificate can complete the TLS handshake. Limits on their number, time
//! and message size ensure that they can't keep members out.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::{Duration, Instant, SystemTime};

use hyper::body::Incoming;
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use hyper_util::server::conn::auto::Builder;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Semaphore;
use tokio::task::JoinSet;
use tokio_rustls::TlsAcceptor;
use tokio_rustls::server::TlsStream;
use tokio_util::sync::CancellationToken;
use tower::Service;

use super::MAX_MESSAGE;
use super::proto::node_server::NodeServer;
use super::service::NodeService;
use super::tls::{RELOAD_INTERVAL, Tls, certificate_name, issued_at};
use crate::error::RaftError;
use crate::group::Inner;
use crate::port;

const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(3);
/// Maximum number of connections; further ones wait in the kernel's queue.
const MAX_CONNECTIONS: usize = 512;
/// Time within which the first call must arrive. [`KEEPALIVE_INTERVAL`] only covers connections that already speak
/// HTTP/2.
const FIRST_CALL_TIMEOUT: Duration = Duration::from_secs(5);
/// Maximum number of connections without a certificate. Further ones are closed, and enrolling nodes try again.
const MAX_UNAUTHENTICATED_CONNECTIONS: usize = 16;
/// Maximum duration of a connection without a certificate; enrolling takes one call.
const UNAUTHENTICATED_CONNECTION_TIMEOUT: Duration = Duration::from_secs(10);
/// Maximum message size without a certificate: a token and a signing request.
const MAX_UNAUTHENTICATED_MESSAGE_BYTES: usize = 64 << 10;
/// Maximum number of concurrent calls on one connection.
const MAX_CALLS_PER_CONNECTION: u32 = 256;
/// Interval at which idle connections are probed, and timeout of a probe.
const KEEPALIVE_INTERVAL: Duration = Duration::from_secs(5);
/// Delay after a failed `accept`, for example without free file descriptors.
const ACCEPT_RETRY_DELAY: Duration = Duration::from_millis(100);
/// Interval between warnings of an expiring certificate.
const WARNING_INTERVAL: Duration = Duration::from_secs(86_400);

#[derive(Debug, Clone)]
pub struct PeerIdentity {
    /// The node named by the certificate; `None` without a certificate, which allows only enrolling.
    pub name: Option<Arc<str>>,
    /// Time at which the certificate was issued, in seconds since 1970.
    pub issued_at: u64,
}

/// A bound listener.
pub struct Server {
    listener: TcpListener,
    tls: Arc<Tls>,
}

impl Server {
    pub async fn bind(listen: SocketAddr, tls: Arc<Tls>) -> Result<Self, RaftError> {
        let listener = port::listen(listen).await;
        let listener = listener.map_err(|error| RaftError::Listen(format!("{listen}: {error}")))?;
        Ok(Self { listener, tls })
    }

    /// Serves calls forever; dropping the future drops open ones.
    pub async fn run(self, inner: Arc<Inner>) {
        tokio::join!(accept(self.listener, &self.tls, &inner), reload_certificates(&self.tls, &inner));
    }
}

async fn reload_certificates(tls: &Arc<Tls>, inner: &Inner) {
    let mut next_warning = Instant::now();
    loop {
        if next_warning <= Instant::now()
            && let Some(warning) = tls.warning(SystemTime::now())
        {
            tracing::warn!("{warning}: see 'Renew cluster certificates' in docs/operations/keys.md");
            next_warning = Instant::now() + WARNING_INTERVAL;
        }
        tls.refuse(inner.refused_certificates());
        tokio::time::sleep(RELOAD_INTERVAL).await;
        // A new authority reaches the nodes at different times. Until all have it, only open connections work.
        let must_reconnect = !tls.is_self_issued();
        let tls = tls.clone();
        // The runtime reports a panic, and the files are checked again anyway.
        let is_new = tokio::task::spawn_blocking(move || tls.refresh()).await.unwrap_or(false);
        if is_new
            && must_reconnect
            && let Some(peers) = inner.peers()
        {
            peers.reconnect();
        }
    }
}

/// Accepts connections forever; dropping the future closes them.
async fn accept(listener: TcpListener, tls: &Arc<Tls>, inner: &Arc<Inner>) {
    let slots = Arc::new(Semaphore::new(MAX_CONNECTIONS));
    let unauthenticated = Arc::new(Semaphore::new(MAX_UNAUTHENTICATED_CONNECTIONS));
    let mut connections = JoinSet::new();
    loop {
        let accepted = async {
            // The semaphore is never closed, so this can't fail.
            let slot = slots.clone().acquire_owned().await.ok();
            (listener.accept().await, slot)
        };
        let (accepted, slot) = tokio::select! {
            Some(_) = connections.join_next() => continue,
            accepted = accepted => accepted,
        };
        let (stream, remote) = match accepted {
            Ok(accepted) => accepted,
            Err(error) => {
                tracing::warn!(%error, "a connection of another node can't be accepted");
                tokio::time::sleep(ACCEPT_RETRY_DELAY).await;
                continue;
            }
        };
        let (tls, service, unauthenticated) = (tls.clone(), NodeService(inner.clone()), unauthenticated.clone());
        connections.spawn(async move {
            let _slot = slot;
            let serving = async {
                let (stream, identity) = tokio::time::timeout(HANDSHAKE_TIMEOUT, handshake(stream, &tls)).await??;
                if identity.name.is_some() {
                    return serve(stream, identity, service, MAX_MESSAGE).await;
                }
                let _permit = unauthenticated.try_acquire().map_err(io::Error::other)?;
                let served = serve(stream, identity, service, MAX_UNAUTHENTICATED_MESSAGE_BYTES);
                tokio::time::timeout(UNAUTHENTICATED_CONNECTION_TIMEOUT, served).await?
            };
            if let Err(error) = serving.await {
                tracing::debug!(%remote, %error, "a connection of another node ended");
            }
        });
    }
}

async fn handshake(stream: TcpStream, tls: &Tls) -> io::Result<(TlsStream<TcpStream>, PeerIdentity)> {
    // Otherwise each reply would wait for the kernel's batching, which takes 40 ms and more.
    stream.set_nodelay(true)?;
    let stream = TlsAcceptor::from(tls.server()).accept(stream).await?;
    let certificate = stream.get_ref().1.peer_certificates().and_then(<[_]>::first);
    let name = match certificate {
        Some(certificate) => {
            let name = certificate_name(certificate);
            Some(name.ok_or_else(|| io::Error::other("the certificate names no node"))?.into())
        }
        None => None,
    };
    let issued_at = certificate.map(issued_at).unwrap_or_default();
    Ok((stream, PeerIdentity { name, issued_at }))
}

async fn serve(
    stream: TlsStream<TcpStream>,
    identity: PeerIdentity,
    service: NodeService,
    max_message_bytes: usize,
) -> io::Result<()> {
    let service = NodeServer::new(service).max_decoding_message_size(max_message_bytes);
    let service = service.max_encoding_message_size(MAX_MESSAGE);
    let called = CancellationToken::new();
    let first_call = called.clone();
    let calls = hyper::service::service_fn(move |mut request: hyper::Request<Incoming>| {
        first_call.cancel();
        request.extensions_mut().insert(identity.clone());
        let mut service = service.clone();
        async move { service.call(request).await }
    });
    let mut builder = Builder::new(TokioExecutor::new()).http2_only();
    builder
        .http2()
        .timer(TokioTimer::new())
        .max_concurrent_streams(MAX_CALLS_PER_CONNECTION)
        .initial_stream_window_size(1 << 20)
        .initial_connection_window_size(4 << 20)
        .keep_alive_interval(KEEPALIVE_INTERVAL)
        .keep_alive_timeout(KEEPALIVE_INTERVAL);
    let no_first_call = async {
        if tokio::time::timeout(FIRST_CALL_TIMEOUT, called.cancelled()).await.is_ok() {
            std::future::pending::<()>().await;
        }
    };
    tokio::select! {
        ended = builder.serve_connection(TokioIo::new(stream), calls) => ended.map_err(io::Error::other),
        () = no_first_call => Err(io::Error::other("timed out waiting for a request")),
    }
}
