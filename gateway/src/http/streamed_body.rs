//! Request bodies that a handler reads while they arrive.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use axum::body::{Body, BodyDataStream, HttpBody};
use futures::{StreamExt, stream};
use http::StatusCode;
use tokio::io::AsyncRead;
use tokio::sync::Mutex;
use tokio::time::timeout;
use tokio_util::io::StreamReader;

use super::{ApiError, Result};

/// Time for which a refused body is still accepted. Closing the connection at once could destroy the response.
const LINGER: Duration = Duration::from_secs(2);

#[derive(Debug, Clone)]
pub struct StreamedBody {
    size: Option<u64>,
    chunks: Arc<Mutex<BodyDataStream>>,
}

impl StreamedBody {
    pub fn new(body: Body) -> Self {
        Self { size: body.size_hint().exact(), chunks: Arc::new(Mutex::new(body.into_data_stream())) }
    }

    /// Returns the announced length; 411 if there is none.
    pub fn size(&self) -> Result<u64> {
        self.size.ok_or_else(|| ApiError::new(StatusCode::LENGTH_REQUIRED, "The request needs a Content-Length."))
    }

    /// Returns a reader that fails if nothing arrives for `idle_timeout`.
    pub fn reader(&self, idle_timeout: Duration) -> impl AsyncRead + Send + Unpin + use<> {
        let chunks = stream::unfold(self.chunks.clone(), move |chunks| async move {
            let next = timeout(idle_timeout, chunks.lock().await.next()).await;
            let chunk = match next {
                Ok(chunk) => chunk?.map_err(io::Error::other),
                Err(_) => Err(io::Error::other("the sender has stalled (api.body_timeout)")),
            };
            Some((chunk, chunks))
        });
        StreamReader::new(chunks.fuse().boxed())
    }

    /// Discards what arrives while the client reads a refusal.
    pub async fn linger(self) {
        drop(timeout(LINGER, tokio::io::copy(&mut self.reader(LINGER), &mut tokio::io::sink())).await);
    }
}
