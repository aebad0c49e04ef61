//! Sending spans to a collector in batches. It never delays the code that creates them.

use std::time::Duration;

use model::Backoff;
use opentelemetry_proto::tonic::collector::trace::v1::{ExportTraceServiceRequest, ExportTraceServiceResponse};
use opentelemetry_proto::tonic::common::v1::InstrumentationScope;
use opentelemetry_proto::tonic::resource::v1::Resource;
use opentelemetry_proto::tonic::trace::v1::{ResourceSpans, ScopeSpans, Span};
use prost::Message;
use reqwest::header::CONTENT_TYPE;
use tokio::sync::mpsc;
use tokio_util::sync::CancellationToken;

use crate::spans::text;

/// Maximum number of queued spans; further ones are dropped.
const QUEUE_CAPACITY: usize = 8_192;
/// Maximum number of spans in one request.
const MAX_BATCH_SPANS: usize = 512;
/// Longest time that a span waits for others to fill a request.
const BATCH_DELAY: Duration = Duration::from_secs(1);
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
/// Attempts to send a batch before it is dropped.
const MAX_ATTEMPTS: u32 = 5;
const INITIAL_BACKOFF: Duration = Duration::from_millis(250);
const MAX_BACKOFF: Duration = Duration::from_secs(10);
const VERSION: &str = env!("CARGO_PKG_VERSION");

/// Queue of the exporter; clones share it.
#[derive(Debug, Clone)]
pub struct SpanQueue(mpsc::Sender<Span>);

impl SpanQueue {
    /// Adds spans. Those that don't fit are dropped and counted.
    pub(crate) fn add(&self, spans: impl IntoIterator<Item = Span>) {
        for span in spans {
            if self.0.try_send(span).is_err() {
                count_dropped("full", 1);
            }
        }
    }
}

fn count_dropped(reason: &'static str, count: usize) {
    metrics::counter!("squall_spans_dropped_total", "reason" => reason).increment(count as u64);
}

/// Sends queued spans to the collector. When it is canceled, it tries once to send what is left.
pub struct Exporter {
    /// May contain credentials, like the headers.
    url: String,
    /// Headers added to each request.
    headers: Vec<(String, String)>,
    resource: Resource,
    client: reqwest::Client,
    spans: mpsc::Receiver<Span>,
}

/// Reason why a batch was not accepted.
enum ExportError {
    /// The collector may accept the batch later.
    Transient(String),
    /// The collector will never accept the batch.
    Permanent(String),
}

/// Reason why an exporter can't be created.
#[derive(Debug, thiserror::Error)]
pub enum ExporterError {
    #[error("{0}")]
    ClientSetup(reqwest::Error),
    #[error("{0}")]
    Tls(std::io::Error),
    #[error("{0}")]
    InvalidUrl(reqwest::Error),
    #[error("the address must begin with http:// or https://")]
    UnsupportedScheme,
}

impl Exporter {
    /// Returns the exporter and its queue. `/v1/traces` is appended to the endpoint unless it is there. Fails if that
    /// isn't a valid HTTP address.
    pub fn new(
        endpoint: &str,
        headers: Vec<(String, String)>,
        service_name: &str,
        node: &str,
    ) -> Result<(Self, SpanQueue), ExporterError> {
        let base = endpoint.trim_end_matches('/');
        let url = if base.ends_with("/v1/traces") { base.to_owned() } else { format!("{base}/v1/traces") };
        let client = tls::Tls::new(tls::Trust::Machine(None)).map_err(ExporterError::Tls)?.http_client();
        let client = client.timeout(REQUEST_TIMEOUT).build().map_err(ExporterError::ClientSetup)?;
        // Checks the address now rather than when the first spans are sent.
        let parsed = client.post(&url).build().map_err(|error| ExporterError::InvalidUrl(error.without_url()))?;
        if !matches!(parsed.url().scheme(), "http" | "https") {
            return Err(ExporterError::UnsupportedScheme);
        }
        let attributes = vec![
            text("service.name", service_name),
            text("service.version", VERSION),
            text("service.instance.id", node),
            text("host.name", node),
        ];
        let resource = Resource { attributes, ..Resource::default() };
        let (sender, spans) = mpsc::channel(QUEUE_CAPACITY);
        Ok((Self { url, headers, resource, client, spans }, SpanQueue(sender)))
    }

    /// Sends batches until `cancel`.
    pub async fn run(mut self, cancel: CancellationToken) {
        loop {
            let mut batch = Vec::new();
            let fill = async {
                self.spans.recv_many(&mut batch, MAX_BATCH_SPANS).await;
                let rest = async {
                    while batch.len() < MAX_BATCH_SPANS {
                        let room = MAX_BATCH_SPANS - batch.len();
                        if self.spans.recv_many(&mut batch, room).await == 0 {
                            break;
                        }
                    }
                };
                let _ = tokio::time::timeout(BATCH_DELAY, rest).await;
            };
            let is_canceled = cancel.run_until_cancelled(fill).await.is_none();
            if is_canceled {
                batch.extend(std::iter::from_fn(|| self.spans.try_recv().ok()));
            }
            if batch.is_empty() {
                return;
            }
            // If `cancel` is set, this tries only once.
            self.deliver(batch, &cancel).await;
            if is_canceled {
                return;
            }
        }
    }

    /// Sends a batch until the collector accepts or rejects it, or all attempts have failed.
    async fn deliver(&self, spans: Vec<Span>, cancel: &CancellationToken) {
        let count = spans.len();
        let body = self.request(spans).encode_to_vec();
        let mut backoff = Backoff::new(INITIAL_BACKOFF, MAX_BACKOFF);
        for attempt in 1..=MAX_ATTEMPTS {
            match self.post(body.clone()).await {
                Ok(rejected) => {
                    let rejected = usize::try_from(rejected).unwrap_or(0).min(count);
                    metrics::counter!("squall_spans_exported_total").increment((count - rejected) as u64);
                    if rejected > 0 {
                        count_dropped("refused", rejected);
                    }
                    return;
                }
                Err(ExportError::Permanent(error)) => {
                    tracing::warn!(%error, spans = count, "the trace collector refused spans");
                    return count_dropped("refused", count);
                }
                Err(ExportError::Transient(error)) if attempt == MAX_ATTEMPTS || cancel.is_cancelled() => {
                    tracing::warn!(%error, spans = count, "the trace collector is unreachable: spans are dropped");
                    return count_dropped("away", count);
                }
                Err(ExportError::Transient(error)) => tracing::debug!(%error, "the trace collector is unreachable"),
            }
            tokio::select! {
                () = tokio::time::sleep(backoff.next_delay()) => {}
                // Canceled: one more attempt, without delay.
                () = cancel.cancelled() => {}
            }
        }
    }

    /// Sends one request; returns the number of spans that the collector rejected.
    async fn post(&self, body: Vec<u8>) -> Result<i64, ExportError> {
        let mut request = self.client.post(&self.url).header(CONTENT_TYPE, "application/x-protobuf").body(body);
        for (name, value) in &self.headers {
            request = request.header(name, value);
        }
        // The URL may contain credentials.
        let transient = |error: reqwest::Error| ExportError::Transient(error.without_url().to_string());
        let response = request.send().await.map_err(transient)?;
        let status = response.status();
        if status.is_success() {
            let bytes = response.bytes().await.map_err(transient)?;
            let parsed = ExportTraceServiceResponse::decode(bytes.as_ref()).unwrap_or_default();
            return Ok(parsed.partial_success.map_or(0, |partial| partial.rejected_spans));
        }
        let text = format!("status {}", status.as_u16());
        // According to OTLP, only requests with these statuses may be retried.
        Err(if matches!(status.as_u16(), 429 | 502 | 503 | 504) {
            ExportError::Transient(text)
        } else {
            ExportError::Permanent(text)
        })
    }

    fn request(&self, spans: Vec<Span>) -> ExportTraceServiceRequest {
        let (name, version) = ("squall".to_owned(), VERSION.to_owned());
        let scope = Some(InstrumentationScope { name, version, ..InstrumentationScope::default() });
        let scope_spans = vec![ScopeSpans { scope, spans, ..ScopeSpans::default() }];
        let resource = Some(self.resource.clone());
        ExportTraceServiceRequest {
            resource_spans: vec![ResourceSpans { resource, scope_spans, ..ResourceSpans::default() }],
        }
    }
}
