//! Proxies and certificates for git, pip and the index, from the configuration of the pack `packs`.

use domain::Services;
use domain::rendering::pack_config::pack_config;
use reqwest::{Certificate, ClientBuilder, NoProxy, Proxy};
use serde_json::Value;

/// Returns the settings as environment variables. Proxies in the node's own environment take precedence.
pub async fn variables(services: &Services, user: &str) -> Result<Vec<(String, String)>, domain::DomainError> {
    let config = pack_config(services, "packs", user).await?;
    let text = |name: &str| config.get(name).and_then(Value::as_str).filter(|text| !text.is_empty());
    let mut environment = Vec::new();
    let proxied = text("https_proxy").is_some() || text("http_proxy").is_some();
    for name in ["https_proxy", "http_proxy", "no_proxy"] {
        let set = std::env::var_os(name).is_some() || std::env::var_os(name.to_uppercase()).is_some();
        if let Some(value) = text(name).filter(|_| proxied && !set) {
            environment.push((name.to_owned(), value.to_owned()));
        }
    }
    if let Some(bundle) = text("proxy_ca_bundle_path") {
        for name in ["GIT_SSL_CAINFO", "PIP_CERT", "SSL_CERT_FILE"] {
            environment.push((name.to_owned(), bundle.to_owned()));
        }
    }
    Ok(environment)
}

/// Reason why the variables for proxies and certificates can't be applied.
#[derive(Debug, thiserror::Error)]
pub(super) enum ProxyError {
    #[error("{variable}: {error}")]
    InvalidUrl { variable: &'static str, error: reqwest::Error },
    #[error("{file}: {error}")]
    UnreadableBundle { file: String, error: std::io::Error },
    #[error("{file}: {error}")]
    InvalidBundle { file: String, error: reqwest::Error },
}

/// Applies these variables to our own HTTP requests, as git and pip do to theirs.
pub(super) async fn apply(
    environment: &[(String, String)],
    mut builder: ClientBuilder,
) -> Result<ClientBuilder, ProxyError> {
    let value = |name: &str| environment.iter().rev().find(|(other, _)| other == name).map(|(_, value)| value.as_str());
    let without = value("no_proxy").and_then(NoProxy::from_string);
    let proxies =
        [("https_proxy", value("https_proxy").map(Proxy::https)), ("http_proxy", value("http_proxy").map(Proxy::http))];
    for (name, proxy) in proxies {
        if let Some(proxy) = proxy {
            let proxy = proxy.map_err(|error| ProxyError::InvalidUrl { variable: name, error: error.without_url() })?;
            builder = builder.proxy(proxy.no_proxy(without.clone()));
        }
    }
    if let Some(file) = value("SSL_CERT_FILE") {
        let text = tokio::fs::read(file)
            .await
            .map_err(|error| ProxyError::UnreadableBundle { file: file.to_owned(), error })?;
        let roots = Certificate::from_pem_bundle(&text)
            .map_err(|error| ProxyError::InvalidBundle { file: file.to_owned(), error })?;
        builder = builder.tls_certs_merge(roots);
    }
    Ok(builder)
}
