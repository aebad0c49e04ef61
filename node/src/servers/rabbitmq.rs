//! The bus over RabbitMQ.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result};
use bus::Bus;
use bus_rabbitmq::{RabbitBus, RabbitOptions, TlsOptions};

use super::Opened;
use crate::config::{Config, credentials, read_secret};
use crate::startup::StartupStatus;

/// Time that a starting node waits for a broker, so that a normal start doesn't begin as an outage.
const FIRST_CONNECTION_TIMEOUT: Duration = Duration::from_secs(3);

/// Opens the bus, which connects and reconnects by itself.
pub async fn open(config: &Config, name: &str, board: &StartupStatus) -> Result<Opened<dyn Bus>> {
    let bus = Arc::new(RabbitBus::open(options(config, name)?).with_context(|| config.section("bus"))?);
    board.follow("bus", bus.clone(), |bus| async move { bus.health_check().await });
    if let Err(error) = bus.ready(FIRST_CONNECTION_TIMEOUT).await {
        tracing::warn!(%error, "starting without the message broker");
    }
    let port: Arc<dyn Bus> = bus.clone();
    Ok(Opened { port, close: Box::pin(async move { bus.close().await }) })
}

fn options(config: &Config, name: &str) -> Result<RabbitOptions> {
    let bus = &config.bus;
    let urls = config.located(bus.server_urls())?.iter().map(|url| url.reveal().to_owned()).collect();
    let mut options = RabbitOptions::new(urls, &config.cluster.name, name);
    let password = config.located(read_secret("bus.password", &bus.password, &bus.password_file))?;
    options.credentials = config.located(credentials("bus", &bus.username, password))?;
    options.pools.clone_from(&config.runners.pools);
    options.fair_queues = bus.fair_queues;
    options.tls = TlsOptions {
        ca: bus.tls.ca_file.clone(),
        certificate: bus.tls.cert_file.clone(),
        key: bus.tls.key_file.clone(),
    };
    Ok(options)
}
