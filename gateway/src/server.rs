//! Listeners and connections, and a shutdown that lets requests finish. A node accepts connections on TCP ports, and on
//! Unix sockets for processes on the same machine.

use std::convert::Infallible;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use axum::response::IntoResponse;
use futures::future::BoxFuture;
use http::header::{CONNECTION, HOST, HeaderValue, LOCATION, STRICT_TRANSPORT_SECURITY};
use http::uri::Authority;
use http::{Request, Response, StatusCode};
use hyper::body::Incoming;
use hyper::service::service_fn;
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use hyper_util::server::conn::auto::Builder;
use socket2::SockRef;
use tokio::net::{TcpListener, TcpStream, UnixListener, UnixStream};
use tokio::sync::Semaphore;
use tokio::task::{JoinError, JoinSet};
use tokio::time::timeout;
use tokio_util::either::Either;
use tokio_util::io::InspectWriter;
use tokio_util::sync::CancellationToken;

use crate::activity;
use crate::connections::{ConnectionGuard, ConnectionLimits, Connections, KnownPeer, RESERVED_CONNECTIONS};
use crate::http::{ApiError, Reply};
use crate::router::Mount;
use crate::tls::Tls;

/// Idle time after which a connection over a limit is closed. Requests other than health checks are rejected there.
const RESERVED_IDLE_TIMEOUT: Duration = Duration::from_secs(5);
/// Time that an idle connection gets to close in good order.
const IDLE_CLOSE_TIMEOUT: Duration = Duration::from_secs(1);
/// Interval between HTTP/2 pings, which find out whether the other end is still there.
const PING_INTERVAL: Duration = Duration::from_secs(30);
/// Delay after a failed accept (no file descriptors left).
const ACCEPT_RETRY_DELAY: Duration = Duration::from_millis(50);
/// Maximum number of bytes that wait unsent in the kernel. Only writes show that a client still reads, and without this
/// limit the kernel takes the next one only after the client has read megabytes of the send buffer.
const MAX_UNSENT_BYTES: u32 = 128 * 1024;
/// A year, during which browsers don't try without TLS.
const HSTS: HeaderValue = HeaderValue::from_static("max-age=31536000");

/// Answers one request from this peer; never fails.
pub(crate) type Answer =
    dyn Fn(Mount, Option<SocketAddr>, Request<Body>) -> BoxFuture<'static, Response<Body>> + Send + Sync;

#[derive(Clone)]
pub(crate) struct Server {
    pub answer: Arc<Answer>,
    pub limits: ConnectionLimits,
    /// Time after which a connection without a request is closed, and within which a request's head must arrive.
    pub idle_timeout: Duration,
    /// Time that requests in progress get when serving ends.
    pub drain: Duration,
    pub tls: Option<Arc<Tls>>,
    /// Keeps the ports open when serving ends, for another server that will accept on them. Otherwise they are closed
    /// at once: a client that is rejected finds another node sooner.
    pub keeps_ports: bool,
}

#[derive(Debug)]
struct Connection {
    mount: Mount,
    peer: Option<SocketAddr>,
    guard: ConnectionGuard,
}

impl Server {
    /// Accepts on all ports until `cancel` and lets requests in progress finish; returns the ports that were kept open.
    pub async fn serve(self, ports: Vec<(Socket, Mount)>, cancel: &CancellationToken) -> Vec<(Socket, Mount)> {
        let server = Arc::new(self);
        let slots = Arc::new(Semaphore::new(server.limits.total + RESERVED_CONNECTIONS));
        let open = Connections::new(server.limits.clone());
        let mut tasks = JoinSet::new();
        for (socket, mount) in ports {
            tasks.spawn(server.clone().accept(socket, mount, slots.clone(), open.clone(), cancel.clone()));
        }
        let mut kept = Vec::new();
        while let Some(ended) = tasks.join_next().await {
            kept.extend(unless_panicked(ended).flatten());
        }
        kept
    }

    /// Accepts on one port; owns the connections' tasks.
    async fn accept(
        self: Arc<Self>,
        socket: Socket,
        mount: Mount,
        slots: Arc<Semaphore>,
        open: Arc<Connections>,
        cancel: CancellationToken,
    ) -> Option<(Socket, Mount)> {
        let mut connections = JoinSet::new();
        while let Some(accepted) = cancel.run_until_cancelled(socket.accept()).await {
            match accepted {
                Ok((stream, peer)) => {
                    let guard = open.add(peer);
                    // Taken after the connection was accepted: a port that waits for one holds no slot.
                    let slot = cancel.run_until_cancelled(slots.clone().acquire_owned()).await;
                    // The semaphore is never closed.
                    let Some(Ok(slot)) = slot else { break };
                    let evicted = guard.evicted.clone();
                    let connection = Arc::new(Connection { mount, peer, guard });
                    let serving = self.clone().serve_connection(connection, stream, cancel.clone());
                    connections.spawn(async move {
                        if evicted.run_until_cancelled(serving).await.is_none() {
                            tracing::debug!(?peer, "closed an idle anonymous connection to make room for another");
                        }
                        drop(slot);
                    });
                }
                Err(error) => {
                    tracing::warn!(%error, "accepting a connection failed");
                    tokio::time::sleep(ACCEPT_RETRY_DELAY).await;
                }
            }
            while let Some(ended) = connections.try_join_next() {
                unless_panicked(ended);
            }
        }
        let kept = self.keeps_ports.then_some((socket, mount));
        while let Some(ended) = connections.join_next().await {
            unless_panicked(ended);
        }
        kept
    }

    async fn serve_connection(self: Arc<Self>, connection: Arc<Connection>, stream: Stream, cancel: CancellationToken) {
        let stream = if connection.mount == Mount::Tls {
            let Some(tls) = &self.tls else { return };
            match cancel.run_until_cancelled(tls.accept(stream)).await {
                Some(Ok(stream)) => Either::Left(stream),
                Some(Err(error)) => return tracing::debug!(%error, "no TLS handshake"),
                None => return,
            }
        } else {
            Either::Right(stream)
        };
        let longest = if connection.guard.excess.is_some() { RESERVED_IDLE_TIMEOUT } else { Duration::MAX };
        let idle_timeout = self.idle_timeout.min(longest);
        let activity = connection.guard.activity.clone();
        let (server, seen, sent) = (self.clone(), activity.clone(), activity.clone());
        let service = service_fn(move |request| {
            let (server, connection, busy) = (server.clone(), connection.clone(), seen.enter());
            async move { Ok::<_, Infallible>(activity::hold(server.respond(&connection, request).await, busy)) }
        });
        let mut builder = Builder::new(TokioExecutor::new());
        builder.http1().timer(TokioTimer::new()).header_read_timeout(idle_timeout);
        builder.http2().timer(TokioTimer::new()).keep_alive_interval(PING_INTERVAL);
        let stream = InspectWriter::new(stream, move |bytes: &[u8]| sent.note_sent(bytes.len()));
        let connection = builder.serve_connection(TokioIo::new(stream), service);
        tokio::pin!(connection);
        let grace = tokio::select! {
            ended = connection.as_mut() => {
                if let Err(error) = ended {
                    tracing::debug!(%error, "connection ended");
                }
                return;
            }
            () = activity.wait_idle(idle_timeout) => IDLE_CLOSE_TIMEOUT,
            () = cancel.cancelled() => self.drain,
        };
        connection.as_mut().graceful_shutdown();
        if timeout(grace, connection.as_mut()).await.is_err() && !activity.is_idle() && grace < self.drain {
            // A request arrived in the last moment.
            drop(timeout(self.drain, connection).await);
        }
    }

    async fn respond(&self, connection: &Connection, request: Request<Incoming>) -> Response<Body> {
        let Connection { mount, peer, ref guard } = *connection;
        if let Some(excess) = guard.excess.filter(|_| !request.uri().path().starts_with("/healthz")) {
            let error = ApiError::unavailable(excess.to_string());
            return Reply::from(&error).header(CONNECTION, "close").into_response();
        }
        if let Mount::Redirect(port) = mount {
            return redirect(&request, port);
        }
        // Browsers apply `Strict-Transport-Security` to the whole host: sent from another port than the default one, here
        // or at a proxy, it would cut them off from what that host serves without TLS.
        let is_strict = mount == Mount::Tls
            && authority(&request).is_some_and(|named| named.port_u16().is_none_or(|port| port == 443));
        let mut response = (self.answer)(mount, peer, request.map(Body::new)).await;
        if let Some(known) = response.extensions_mut().remove::<KnownPeer>().filter(|_| guard.excess.is_none()) {
            guard.note_peer(known);
        }
        if is_strict {
            response.headers_mut().insert(STRICT_TRANSPORT_SECURITY, HSTS);
        }
        response
    }
}

/// Returns the result of a task. A panic ends only its own connection or port, and is logged.
fn unless_panicked<T>(ended: Result<T, JoinError>) -> Option<T> {
    ended.inspect_err(|error| tracing::error!(%error, "a task of the gateway panicked")).ok()
}

/// Returns the host and port that the client asked for.
fn authority<B>(request: &Request<B>) -> Option<Authority> {
    let host = || request.headers().get(HOST)?.to_str().ok()?.parse::<Authority>().ok();
    request.uri().authority().cloned().or_else(host)
}

/// Redirects (308) to the same path over TLS.
fn redirect<B>(request: &Request<B>, port: u16) -> Response<Body> {
    let path = request.uri().path_and_query().map_or("/", |path| path.as_str());
    let port = if port == 443 { String::new() } else { format!(":{port}") };
    let location = authority(request).map(|named| format!("https://{}{port}{path}", named.host()));
    let location = location.and_then(|location| HeaderValue::from_str(&location).ok());
    let status = if location.is_some() { StatusCode::PERMANENT_REDIRECT } else { StatusCode::BAD_REQUEST };
    let headers = location.into_iter().map(|location| (LOCATION, location)).collect();
    Reply { status, headers, body: Body::empty() }.into_response()
}

type Stream = Either<TcpStream, UnixStream>;

#[derive(Debug)]
pub enum Socket {
    Tcp(TcpListener),
    /// Callers have no address: the permissions of the file decide who may connect, tokens what they may do.
    Local(UnixListener),
}

impl Socket {
    pub(crate) async fn accept(&self) -> io::Result<(Stream, Option<SocketAddr>)> {
        match self {
            Self::Tcp(listener) => {
                let (stream, peer) = listener.accept().await?;
                // Responses are written as a whole: waiting for more would only delay them. A failure costs nothing
                // but latency.
                drop(stream.set_nodelay(true));
                if let Err(error) = SockRef::from(&stream).set_tcp_notsent_lowat(MAX_UNSENT_BYTES) {
                    tracing::debug!(%error, %peer, "the connection may count as idle while its client reads slowly");
                }
                Ok((Either::Left(stream), Some(peer)))
            }
            Self::Local(listener) => Ok((Either::Right(listener.accept().await?.0), None)),
        }
    }
}
