//! Proxies and certificates for git, pip and the index, from the configuration of the pack `packs`.

use domain::Services;
use domain::rendering::pack_config::pack_config;
use model::Principal;
use reqwest::{ClientBuilder, NoProxy, Proxy};
use serde_json::Value;
use tls::{Tls, Trust};

/// Returns the settings as environment variables. Proxies in the node's own environment take precedence.
pub async fn variables(services: &Services, user: &str) -> Result<Vec<(String, String)>, domain::DomainError> {
    let config = pack_config(services, "packs", Principal::parse(user)).await?;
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
}

/// Starts an HTTP client that obeys these variables, as git and pip do.
pub(super) async fn http_client(environment: &[(String, String)]) -> Result<ClientBuilder, ProxyError> {
    let value = |name: &str| environment.iter().rev().find(|(other, _)| other == name).map(|(_, value)| value.as_str());
    let file = value("SSL_CERT_FILE");
    let path = file.map(str::to_owned);
    let read = move || Tls::new(Trust::Machine(path.map(std::fs::read).transpose()?.as_deref()));
    let tls = tokio::task::spawn_blocking(read).await.unwrap_or_else(|error| Err(error.into()));
    let unreadable = |error| ProxyError::UnreadableBundle { file: file.unwrap_or("TLS").to_owned(), error };
    let mut builder = tls.map_err(unreadable)?.http_client();
    let without = value("no_proxy").and_then(NoProxy::from_string);
    let proxies =
        [("https_proxy", value("https_proxy").map(Proxy::https)), ("http_proxy", value("http_proxy").map(Proxy::http))];
    for (name, proxy) in proxies {
        if let Some(proxy) = proxy {
            let proxy = proxy.map_err(|error| ProxyError::InvalidUrl { variable: name, error: error.without_url() })?;
            builder = builder.proxy(proxy.no_proxy(without.clone()));
        }
    }
    Ok(builder)
}
