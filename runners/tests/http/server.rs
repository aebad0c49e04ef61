//! Small servers: one that responds by path, the same one with TLS, and a proxy.

use std::io::{Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::sync::Arc;
use std::sync::mpsc::{Receiver, channel};
use std::time::Duration;

use flate2::Compression;
use flate2::read::{GzEncoder, ZlibEncoder};
use rustls::pki_types::PrivatePkcs8KeyDer;

/// Starts a server that responds by path, and echoes the request for unknown paths. It ends with the test's process.
pub fn serve() -> SocketAddr {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    std::thread::spawn(move || {
        for stream in listener.incoming() {
            std::thread::spawn(move || answer(stream.unwrap()));
        }
    });
    address
}

/// Starts the same server with TLS and a self-signed certificate for 127.0.0.1.
pub fn serve_tls() -> SocketAddr {
    let made = rcgen::generate_simple_self_signed(["127.0.0.1".to_owned()]).unwrap();
    let key = PrivatePkcs8KeyDer::from(made.signing_key.serialize_der());
    let config = rustls::ServerConfig::builder_with_provider(Arc::new(rustls::crypto::aws_lc_rs::default_provider()))
        .with_safe_default_protocol_versions()
        .unwrap()
        .with_no_client_auth()
        .with_single_cert(vec![made.cert.der().clone()], key.into())
        .unwrap();
    let config = Arc::new(config);
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    std::thread::spawn(move || {
        for stream in listener.incoming() {
            let session = rustls::ServerConnection::new(config.clone()).unwrap();
            let stream = stream.unwrap();
            std::thread::spawn(move || answer(rustls::StreamOwned::new(session, stream)));
        }
    });
    address
}

/// Starts a proxy that reports the head of each request. It responds to plain requests itself, and opens tunnels.
pub fn proxy() -> (SocketAddr, Receiver<String>) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    let (sender, receiver) = channel();
    std::thread::spawn(move || {
        for stream in listener.incoming() {
            let (mut stream, sender) = (stream.unwrap(), sender.clone());
            std::thread::spawn(move || {
                let Some((head, _)) = read_request(&mut stream) else { return };
                sender.send(head.clone()).unwrap();
                let Some(target) = head.strip_prefix("CONNECT ").and_then(|rest| rest.split(' ').next()) else {
                    let _ =
                        stream.write_all(b"HTTP/1.1 200 OK\r\nContent-Length: 7\r\nConnection: close\r\n\r\nproxied");
                    return;
                };
                let there = TcpStream::connect(target).unwrap();
                stream.write_all(b"HTTP/1.1 200 Connection established\r\n\r\n").unwrap();
                let (mut from, mut to) = (stream.try_clone().unwrap(), there.try_clone().unwrap());
                std::thread::spawn(move || std::io::copy(&mut from, &mut to));
                let _ = std::io::copy(&mut &there, &mut &stream);
                let _ = stream.shutdown(std::net::Shutdown::Both);
            });
        }
    });
    (address, receiver)
}

fn answer(mut stream: impl Read + Write) {
    let Some((head, body)) = read_request(&mut stream) else { return };
    let target = head.split_whitespace().nth(1).unwrap_or_default();
    let (path, query) = target.split_once('?').unwrap_or((target, ""));
    let (redirect, plain) = (format!("302 Found\r\nLocation: {query}"), "text/plain");
    let (status, kind, body) = match path {
        "/json" => ("200 OK", "application/json; charset=utf-8", b"{\"a\": [1, 2]}".to_vec()),
        "/broken" => ("200 OK", "application/json", b"{".to_vec()),
        "/missing" => ("404 Not Found", plain, b"nothing".to_vec()),
        "/multi" => ("207 Multi-Status", plain, b"m".to_vec()),
        "/moved" => ("302 Found\r\nLocation: /json", plain, Vec::new()),
        "/elsewhere" => (redirect.as_str(), plain, Vec::new()),
        "/login" => ("302 Found\r\nLocation: /echo\r\nSet-Cookie: id=5; Path=/; HttpOnly", plain, Vec::new()),
        "/loop" => ("302 Found\r\nLocation: /loop", plain, Vec::new()),
        "/gzip" => {
            ("200 OK\r\nContent-Encoding: gzip", "application/json", all_of(GzEncoder::new(PLAIN, Compression::fast())))
        }
        "/deflate" => (
            "200 OK\r\nContent-Encoding: deflate",
            "application/json",
            all_of(ZlibEncoder::new(PLAIN, Compression::fast())),
        ),
        "/czech" => ("200 OK\r\nX-RateLimit-Remaining: 5", "text/plain; charset=windows-1250", b"\x8elu\x9d".to_vec()),
        "/slow" => {
            std::thread::sleep(Duration::from_secs(30));
            ("200 OK", plain, Vec::new())
        }
        "/drip" => return drip(stream),
        _ => ("200 OK", plain, format!("{head}\r\n\r\n{body}").into_bytes()),
    };
    let reply = format!(
        "HTTP/1.1 {status}\r\nContent-Type: {kind}\r\nX-Twice: a\r\nX-Twice: b\r\nContent-Length: {}\r\n\
         Connection: close\r\n\r\n",
        body.len()
    );
    let _ = stream.write_all(&[reply.as_bytes(), &body].concat());
}

const PLAIN: &[u8] = b"{\"a\":1}";

fn all_of(mut packing: impl Read) -> Vec<u8> {
    let mut bytes = Vec::new();
    packing.read_to_end(&mut bytes).unwrap();
    bytes
}

/// Sends a response whose parts arrive within the client's timeout, but not all of it.
fn drip(mut stream: impl Write) {
    let _ = stream.write_all(b"HTTP/1.1 200 OK\r\nContent-Length: 12\r\n\r\n");
    for _ in 0..12 {
        std::thread::sleep(Duration::from_millis(300));
        let _ = stream.write_all(b"x");
        let _ = stream.flush();
    }
}

fn read_request(stream: &mut impl Read) -> Option<(String, String)> {
    let mut bytes = Vec::new();
    let mut buffer = [0; 4096];
    loop {
        let text = String::from_utf8_lossy(&bytes).into_owned();
        if let Some((head, body)) = text.split_once("\r\n\r\n") {
            let length = head
                .lines()
                .find_map(|line| line.to_ascii_lowercase().strip_prefix("content-length: ")?.parse::<usize>().ok());
            if body.len() >= length.unwrap_or(0) {
                return Some((head.to_owned(), body.to_owned()));
            }
        }
        match stream.read(&mut buffer) {
            Ok(read) if read > 0 => bytes.extend_from_slice(&buffer[..read]),
            _ => return None,
        }
    }
}
