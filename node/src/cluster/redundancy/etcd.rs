//! The health of the etcd in which Patroni elects the primary of PostgreSQL. `/health` needs no login, and fails on a
//! member that has no leader.

use anyhow::{Context, Result};
use model::cluster::members::{Member, MemberFault, MemberSet, PROBE_TIMEOUT};
use reqwest::redirect::Policy;
use reqwest::{Certificate, Client};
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
        let mut client = Client::builder().no_proxy().redirect(Policy::none()).timeout(PROBE_TIMEOUT);
        if health_urls.iter().all(|url| url.scheme() == "http") {
            // The host may have no authorities to load.
            client = client.tls_certs_only([]);
        } else if let Some(path) = &config.workflow.tls.ca_file {
            let pem = std::fs::read(path).with_context(|| config.key("workflow.tls.ca_file"))?;
            client = client.tls_certs_only(Certificate::from_pem_bundle(&pem)?);
        }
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
        Err(error) => Some(MemberFault::unavailable(anyhow::Error::new(error.without_url()).root_cause())),
    };
    Member::new(address, fault)
}
