//! A TCP relay that delays a server's responses, as a slow network does.

use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{mpsc, watch};
use tokio::task::{JoinHandle, JoinSet};
use tokio::time::{Instant, sleep_until};

const CHUNK_BYTES: usize = 16 << 10;
const MAX_DELAYED_CHUNKS: usize = 256;

/// Dropping it closes all its connections.
#[derive(Debug)]
pub struct Relay {
    pub address: SocketAddr,
    delay: watch::Sender<Duration>,
    task: JoinHandle<()>,
}

impl Relay {
    /// Listens on a free port, at first without a delay.
    pub async fn start(server: String) -> io::Result<Self> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
        let address = listener.local_addr()?;
        let (delay, current) = watch::channel(Duration::ZERO);
        let task = tokio::spawn(async move {
            let mut connections = JoinSet::new();
            while let Ok((client, _)) = listener.accept().await {
                while connections.try_join_next().is_some() {}
                connections.spawn(forward(client, server.clone(), current.clone()));
            }
        });
        Ok(Self { address, delay, task })
    }

    pub fn set_delay(&self, delay: Duration) {
        self.delay.send_replace(delay);
    }
}

impl Drop for Relay {
    fn drop(&mut self) {
        self.task.abort();
    }
}

/// Ends as soon as either side closes the connection.
async fn forward(mut client: TcpStream, server: String, delay: watch::Receiver<Duration>) -> io::Result<()> {
    let mut server = TcpStream::connect(server).await?;
    client.set_nodelay(true)?;
    server.set_nodelay(true)?;
    let (mut from_client, mut to_client) = client.split();
    let (mut from_server, mut to_server) = server.split();
    let (sender, mut delayed) = mpsc::channel(MAX_DELAYED_CHUNKS);
    let receive = async {
        loop {
            let mut chunk = Vec::with_capacity(CHUNK_BYTES);
            let length = from_server.read_buf(&mut chunk).await?;
            let due = Instant::now() + *delay.borrow();
            if length == 0 || sender.send((due, chunk)).await.is_err() {
                return Ok(());
            }
        }
    };
    let deliver = async {
        while let Some((due, chunk)) = delayed.recv().await {
            sleep_until(due).await;
            to_client.write_all(&chunk).await?;
        }
        Ok(())
    };
    tokio::select! {
        copied = tokio::io::copy(&mut from_client, &mut to_server) => copied.map(drop),
        ended = receive => ended,
        ended = deliver => ended,
    }
}
