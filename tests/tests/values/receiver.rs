//! An HTTP server that keeps the requests it gets.

use std::collections::HashMap;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex};

use anyhow::Result;
use axum::Router;
use axum::http::Uri;
use e2e::eventually;
use tokio::net::TcpListener;

use super::lab::TIMEOUT;

#[derive(Clone)]
pub struct Request {
    pub query: String,
    pub body: String,
}

pub struct Receiver {
    address: SocketAddr,
    by_path: Arc<Mutex<HashMap<String, Request>>>,
}

impl Receiver {
    pub async fn start() -> Result<Self> {
        let listener = TcpListener::bind("127.0.0.1:0").await?;
        let receiver = Self { address: listener.local_addr()?, by_path: Arc::default() };
        let by_path = receiver.by_path.clone();
        let router: Router = Router::new().fallback(move |uri: Uri, body: String| async move {
            let request = Request { query: uri.query().unwrap_or_default().to_owned(), body };
            by_path.lock().unwrap().insert(uri.path().to_owned(), request);
        });
        tokio::spawn(axum::serve(listener, router).into_future());
        Ok(receiver)
    }

    pub fn url(&self, pack: &str, name: &str) -> String {
        format!("http://{}/{pack}/{name}", self.address)
    }

    /// Waits for a request to [`url`](Self::url).
    pub async fn wait_for(&self, pack: &str, name: &str) -> Request {
        let path = format!("/{pack}/{name}");
        eventually(&format!("a request to {path}"), TIMEOUT, || async {
            self.by_path.lock().unwrap().get(&path).cloned()
        })
        .await
    }
}
