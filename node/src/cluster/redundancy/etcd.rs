//! The health of the etcd in which Patroni elects the primary of PostgreSQL. `/health` needs no login, and fails on a
//! member that has no leader.

use anyhow::{Context, Result};
use model::cluster::members::{Member, MemberFault, MemberSet, PROBE_TIMEOUT};
use reqwest::Client;
use reqwest::redirect::Policy;
use tls::{Tls, Trust};
use tokio::task::JoinSet;
use url::Url;

use crate::config::Config;

pub struct Etcd {
    client: Client,
    health_urls: Vec<Url>,
}

impl Etcd {
    /// Returns `None` without `workflow.etcd_urls`.
    pub fn new(config: &Config) -> Result<Option<Self>> {
        let urls = config.workflow.etcd_urls.iter().map(|url| Url::parse(url.reveal())?.join("/health"));
        let health_urls = urls.collect::<Result<Vec<_>, _>>().with_context(|| config.key("workflow.etcd_urls"))?;
        if health_urls.is_empty() {
            return Ok(None);
        }
        let has_tls = health_urls.iter().any(|url| url.scheme() != "http");
        let tls = match config.workflow.tls.ca_file.as_ref().filter(|_| has_tls) {
            Some(path) => std::fs::read(path).and_then(|pem| Tls::new(Trust::Only(&pem))),
            None => Tls::new(Trust::Machine(None)),
        };
        let client = tls.with_context(|| config.key("workflow.tls.ca_file"))?.http_client();
        let client = client.no_proxy().redirect(Policy::none()).timeout(PROBE_TIMEOUT);
        Ok(Some(Self { client: client.build()?, health_urls }))
    }

    pub async fn observe(&self) -> MemberSet {
        let probes = JoinSet::from_iter(self.health_urls.iter().map(|url| ask(self.client.clone(), url.clone())));
        MemberSet::from_addresses(probes.join_all().await)
    }
}

async fn ask(client: Client, url: Url) -> Member {
    let address = format!("{}:{}", url.host_str().unwrap_or_default(), url.port_or_known_default().unwrap_or_default());
    let fault = match client.get(url).send().await {
        Ok(response) if response.status().is_success() => None,
        Ok(response) => Some(MemberFault::unavailable(format!("its health check returns {}", response.status()))),
        Err(error) if error.is_timeout() => Some(MemberFault::timed_out()),
        Err(error) => Some(MemberFault::unavailable(tls::describe(&error.without_url()))),
    };
    Member::new(address, fault)
}
