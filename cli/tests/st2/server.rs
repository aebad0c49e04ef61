//! Server that gives prepared answers and records the requests.

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::{TcpListener, TcpStream};
use std::sync::{Arc, Mutex};

use serde_json::{Value, json};

#[derive(Debug, Clone)]
pub struct Request {
    /// Method and path without the query, such as `GET /v1/rules/x`.
    pub line: String,
    pub query: String,
    /// Header lines in lower case.
    pub headers: String,
    pub body: String,
}

#[derive(Debug)]
pub enum Reply {
    /// Status, further header lines, body.
    Answer(u16, &'static str, String),
    /// Events, after which the stream breaks off.
    Events(String),
    /// Events that are sent only after a while.
    LateEvents(String),
    /// The same events again and again, until the client disconnects.
    Chatter(String),
    /// The connection ends without an answer.
    Nothing,
}

impl Reply {
    pub fn json(body: &Value) -> Reply {
        Reply::Answer(200, "", body.to_string())
    }

    /// Returns the response to a login.
    pub fn token(token: &str) -> Reply {
        let (id, expiry) = ("0123456789abcdef01234567", "2100-01-01T00:00:00.000000Z");
        Reply::json(&json!({"id": id, "user": "ana", "token": token, "expiry": expiry}))
    }
}

pub struct Server {
    pub base: String,
    requests: Arc<Mutex<Vec<Request>>>,
}

impl Server {
    /// Starts a server. `answer` also gets the number of earlier requests with the same line.
    pub fn start(answer: impl Fn(&Request, usize) -> Reply + Send + Sync + 'static) -> Server {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let base = format!("http://{}", listener.local_addr().unwrap());
        let requests: Arc<Mutex<Vec<Request>>> = Arc::default();
        let (seen, answer) = (requests.clone(), Arc::new(answer));
        std::thread::spawn(move || {
            for stream in listener.incoming().flatten() {
                let (seen, answer) = (seen.clone(), answer.clone());
                std::thread::spawn(move || serve(stream, &seen, &*answer));
            }
        });
        Server { base, requests }
    }

    /// Returns the requests so far.
    pub fn requests(&self) -> Vec<Request> {
        self.requests.lock().unwrap().clone()
    }
}

/// Serves the one request of a connection.
fn serve(mut stream: TcpStream, seen: &Mutex<Vec<Request>>, answer: &dyn Fn(&Request, usize) -> Reply) -> Option<()> {
    let mut reader = BufReader::new(stream.try_clone().ok()?);
    let mut first = String::new();
    reader.read_line(&mut first).ok()?;
    let mut words = first.split_whitespace();
    let (method, path) = (words.next()?, words.next()?);
    let (path, query) = path.split_once('?').unwrap_or((path, ""));
    let (line, query) = (format!("{method} {path}"), query.to_owned());
    let mut request = Request { line, query, headers: String::new(), body: String::new() };
    let mut length = 0;
    loop {
        let mut line = String::new();
        reader.read_line(&mut line).ok()?;
        let line = line.trim_end().to_lowercase();
        if line.is_empty() {
            break;
        }
        if let Some(value) = line.strip_prefix("content-length:") {
            length = value.trim().parse().ok()?;
        }
        request.headers.push_str(&format!("{line}\n"));
    }
    let mut body = vec![0; length];
    reader.read_exact(&mut body).ok()?;
    request.body = String::from_utf8_lossy(&body).into_owned();
    let before = {
        let mut seen = seen.lock().ok()?;
        let before = seen.iter().filter(|other| other.line == request.line).count();
        seen.push(request.clone());
        before
    };
    match answer(&request, before) {
        Reply::Nothing => {}
        Reply::Answer(status, headers, body) => {
            let length = body.len();
            write!(
                stream,
                "HTTP/1.1 {status} X\r\nconnection: close\r\ncontent-length: {length}\r\n{headers}\r\n{body}"
            )
            .ok()?;
        }
        Reply::Chatter(events) => {
            write!(stream, "HTTP/1.1 200 OK\r\nconnection: close\r\ncontent-type: text/event-stream\r\n\r\n").ok()?;
            while stream.write_all(events.as_bytes()).is_ok() {
                std::thread::sleep(std::time::Duration::from_millis(200));
            }
        }
        Reply::LateEvents(events) => {
            write!(stream, "HTTP/1.1 200 OK\r\nconnection: close\r\ncontent-type: text/event-stream\r\n\r\n").ok()?;
            std::thread::sleep(std::time::Duration::from_millis(1500));
            stream.write_all(events.as_bytes()).ok()?;
        }
        Reply::Events(events) => {
            write!(stream, "HTTP/1.1 200 OK\r\nconnection: close\r\ncontent-type: text/event-stream\r\n\r\n{events}")
                .ok()?;
        }
    }
    Some(())
}
