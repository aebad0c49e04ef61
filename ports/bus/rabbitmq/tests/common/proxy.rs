//! Proxy for a broker that never gets the calls `basic.cancel`, and so doesn't answer them.

use std::io;
use std::sync::Arc;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Notify;
use url::Url;

const METHOD_FRAME: u8 = 1;
/// Class and method with which the payload of `basic.cancel` begins.
const BASIC_CANCEL: [u8; 4] = [0, 60, 0, 30];

/// Starts the proxy for a broker's URL, and returns its own. It ends with the test's runtime. `dropped` is notified
/// of each call that it drops.
pub async fn without_cancel_calls(broker: &str, dropped: Arc<Notify>) -> String {
    let mut url: Url = broker.parse().unwrap();
    let server = (url.host_str().unwrap().to_owned(), url.port().unwrap());
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    url.set_host(Some("127.0.0.1")).unwrap();
    url.set_port(Some(listener.local_addr().unwrap().port())).unwrap();
    tokio::spawn(async move {
        while let Ok((client, _)) = listener.accept().await {
            let (mut answers, requests) = TcpStream::connect(&server).await.unwrap().into_split();
            let (client, mut answered) = client.into_split();
            tokio::spawn(async move { tokio::io::copy(&mut answers, &mut answered).await });
            tokio::spawn(forward(client, requests, dropped.clone()));
        }
    });
    url.into()
}

/// Forwards frames: a byte for the type, two for the channel, four for the payload's size, the payload, and a last byte.
async fn forward(mut client: OwnedReadHalf, mut server: OwnedWriteHalf, dropped: Arc<Notify>) -> io::Result<()> {
    let mut greeting = [0; 8];
    client.read_exact(&mut greeting).await?;
    server.write_all(&greeting).await?;
    loop {
        let mut frame = vec![0; 7];
        client.read_exact(&mut frame).await?;
        let size = u32::from_be_bytes(frame[3..].try_into().unwrap()) as usize;
        frame.resize(7 + size + 1, 0);
        client.read_exact(&mut frame[7..]).await?;
        if frame[0] == METHOD_FRAME && frame[7..].starts_with(&BASIC_CANCEL) {
            dropped.notify_one();
        } else {
            server.write_all(&frame).await?;
        }
    }
}
