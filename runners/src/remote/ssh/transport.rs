//! The bytes below an SSH session: a socket, a tunnel or the pipes of a command.

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use russh::keys::Certificate;
use tokio::io::{AsyncRead, AsyncWrite, BufReader, DuplexStream, copy_buf, split};
use tokio::net::{TcpSocket, TcpStream, lookup_host};
use tokio::sync::oneshot;
use tokio_util::sync::{CancellationToken, DropGuard};

use super::banner::BannerFilter;
use super::opening;
use super::route::TcpOptions;

/// Several times the window of a channel. A session whose output waits for the store stops reading, and without room
/// for what its host may still send, it would hold up all other tunnels of its jump host. Allocated as needed.
const MAX_BUFFERED_BYTES: usize = 8 * 1024 * 1024;
const CHUNK_BYTES: usize = 16 * 1024;
const BULK_CHUNK_BYTES: usize = 128 * 1024;
/// Time for a closed session's last messages.
const CLOSE_GRACE_PERIOD: Duration = Duration::from_secs(1);

trait Stream: AsyncRead + AsyncWrite + Unpin + Send {}

impl<T: AsyncRead + AsyncWrite + Unpin + Send> Stream for T {}

/// Readers of the first packets from the host, which the relay also passes on.
pub struct Inspection {
    /// Receives the certificate that the host presents.
    pub certificate: Option<oneshot::Sender<Certificate>>,
    pub banners: Option<BannerFilter>,
}

pub struct Transport {
    stream: Box<dyn Stream>,
    /// The process or connection that carries the stream, and is dropped with it.
    carrier: Box<dyn Send>,
}

impl Transport {
    pub fn new(stream: impl AsyncRead + AsyncWrite + Unpin + Send + 'static, carrier: impl Send + 'static) -> Self {
        Self { stream: Box::new(stream), carrier: Box::new(carrier) }
    }

    /// Connects to the first address of the host that accepts.
    pub async fn tcp(host: &str, port: u16, options: &TcpOptions) -> io::Result<Self> {
        let mut last = io::Error::other("None of its addresses fits AddressFamily and BindAddress");
        for address in lookup_host((host, port)).await?.filter(|address| options.allows(address.ip())) {
            match connect(address, options).await {
                Ok(stream) => return Ok(Self::new(stream, ())),
                Err(error) => last = error,
            }
        }
        Err(last)
    }

    /// Returns the session's end of the stream. Bytes are relayed until either side closes, or the guard is dropped.
    pub fn relay(self, inspection: Inspection, is_bulk: bool) -> (DuplexStream, DropGuard) {
        let chunk_bytes = if is_bulk { BULK_CHUNK_BYTES } else { CHUNK_BYTES };
        let (session, ours) = tokio::io::duplex(MAX_BUFFERED_BYTES);
        let closed = CancellationToken::new();
        let guard = closed.clone().drop_guard();
        let Self { stream, carrier } = self;
        tokio::spawn(async move {
            let _carrier = carrier;
            let ((from_host, mut to_host), (from_session, mut to_session)) = (split(stream), split(ours));
            let mut from_host = BufReader::with_capacity(chunk_bytes, from_host);
            let mut from_session = BufReader::with_capacity(chunk_bytes, from_session);
            let inbound = async {
                if inspection.certificate.is_some() || inspection.banners.is_some() {
                    opening::relay(&mut from_host, &mut to_session, inspection.certificate).await?;
                }
                if let Some(filter) = inspection.banners {
                    filter.relay_login(&mut from_host, &mut to_session).await?;
                }
                copy_buf(&mut from_host, &mut to_session).await
            };
            let abandoned = async {
                closed.cancelled().await;
                tokio::time::sleep(CLOSE_GRACE_PERIOD).await;
            };
            let relayed = tokio::select! {
                biased;
                relayed = inbound => relayed,
                relayed = copy_buf(&mut from_session, &mut to_host) => relayed,
                () = abandoned => return,
            };
            if let Err(error) = relayed {
                tracing::debug!(%error, "an SSH connection was lost");
            }
        });
        (session, guard)
    }
}

async fn connect(address: SocketAddr, options: &TcpOptions) -> io::Result<TcpStream> {
    let socket = if address.is_ipv4() { TcpSocket::new_v4()? } else { TcpSocket::new_v6()? };
    socket.set_nodelay(true)?;
    if let Some(local) = options.bind_address {
        socket.bind(SocketAddr::new(local, 0))?;
    } else if let Some(interface) = &options.bind_interface {
        socket
            .bind_device(Some(interface.as_bytes()))
            .map_err(|error| io::Error::other(format!("BindInterface {interface}: {error}")))?;
    }
    socket.connect(address).await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn connection_needs_its_interface() {
        let server = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let through = |name: &str| TcpOptions { bind_interface: Some(name.to_owned()), ..TcpOptions::default() };
        connect(server.local_addr().unwrap(), &through("lo")).await.unwrap();
        let error = connect(server.local_addr().unwrap(), &through("absent0")).await.unwrap_err();
        assert!(error.to_string().starts_with("BindInterface absent0"), "{error}");
    }
}
