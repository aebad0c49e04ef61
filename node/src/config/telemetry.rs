//! Settings for monitoring systems.

use std::collections::BTreeMap;
use std::path::PathBuf;

use model::Secret;
use serde::{Deserialize, Serialize};

use super::secret::read_secrets;
use super::{ConfigError, ServerUrl, read_secret};

/// Metrics and traces (docs/reference/metrics.md).
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Telemetry {
    /// Serve `/metrics` on every port.
    pub metrics: bool,
    /// Bearer token that scrapers must send. Without one, the metrics are open to everyone.
    pub metrics_token: Option<Secret>,
    pub metrics_token_file: Option<PathBuf>,
    /// Address of an OpenTelemetry collector for traces (OTLP over HTTP), such as `http://127.0.0.1:4318`. Without one,
    /// no traces are recorded.
    pub otlp_endpoint: Option<ServerUrl>,
    pub otlp_endpoint_file: Option<PathBuf>,
    /// Headers of each request to the collector.
    pub otlp_headers: BTreeMap<String, Secret>,
    pub otlp_header_files: BTreeMap<String, PathBuf>,
    /// `service.name` of the traces.
    pub service_name: String,
}

impl Telemetry {
    /// Returns the settings with the secrets from their files.
    pub fn with_secrets(&self) -> Result<Self, ConfigError> {
        let token = read_secret("telemetry.metrics_token", &self.metrics_token, &self.metrics_token_file)?;
        let endpoint = self.otlp_endpoint.as_ref().map(|url| Secret::new(url.reveal()));
        let endpoint = read_secret("telemetry.otlp_endpoint", &endpoint, &self.otlp_endpoint_file)?;
        Ok(Self {
            metrics_token: token.map(Secret::new),
            otlp_endpoint: endpoint.map(ServerUrl::new),
            otlp_headers: read_secrets("telemetry.otlp_headers", &self.otlp_headers, &self.otlp_header_files)?,
            ..self.clone()
        })
    }
}
