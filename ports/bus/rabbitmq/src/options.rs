//! Options of the adapter, checked and with credentials hidden.

use std::collections::BTreeSet;
use std::fmt;
use std::path::PathBuf;
use std::time::Duration;

use bus::LocalBusOptions;
use lapin::uri::{AMQPScheme, AMQPUri, AMQPUserInfo};
use model::PoolName;
use url::{Host, Url};

/// Interval of heartbeats, unless a URL has another one. A connection without traffic for twice this time is dead.
const HEARTBEAT_SECONDS: u16 = 5;

/// Options of the connection and the queues. They have no `Debug`, because they contain passwords.
#[derive(Clone)]
pub struct RabbitOptions {
    /// `amqp[s]://user:password@host:port/vhost`, one for each broker of the cluster, tried in turn. `?ssl=true` is
    /// equivalent to `amqps`, and a missing virtual host means `/`, as in StackStorm's `messaging.url`.
    pub urls: Vec<String>,
    /// User and password that replace those in the URLs, for secrets that come from files.
    pub credentials: Option<(String, String)>,
    pub tls: TlsOptions,
    /// All names on the broker begin with `squall.<cluster>.`, so several clusters can share a virtual host.
    pub cluster: String,
    /// Name of this node in the broker's list of connections.
    pub node: String,
    /// Pools whose executions this process takes.
    pub pools: BTreeSet<PoolName>,
    /// Deliver jobs to this process's own consumers if they have room, without the broker.
    pub local_first: bool,
    /// Hold back the jobs of busy sources in this process, so that sources take turns in the broker's queues.
    pub fair_queues: bool,
    /// Maximum number of jobs in one queue of the broker; beyond it, `enqueue` fails.
    pub max_queue_length: u32,
    /// Longest time that a message stays unacknowledged while its job runs.
    pub max_ack_delay: Duration,
    /// Time within which a broker must confirm a message; after that the node connects to another one.
    pub deadline: Duration,
    /// Timeout of a connect: DNS, TCP, TLS and the protocol's greeting.
    pub connect_timeout: Duration,
    /// Limits of this process. The broker's queues have the same limit of failures.
    pub local: LocalBusOptions,
}

/// TLS settings for `amqps`. Files are read at each connect, so renewed certificates take effect.
#[derive(Debug, Clone, Default)]
pub struct TlsOptions {
    /// PEM file of the only trusted authorities; by default those of the system.
    pub ca: Option<PathBuf>,
    /// PEM files of this node's certificate chain and key, for brokers that ask for a client certificate.
    pub certificate: Option<PathBuf>,
    pub key: Option<PathBuf>,
}

impl RabbitOptions {
    pub fn new(urls: Vec<String>, cluster: impl Into<String>, node: impl Into<String>) -> Self {
        Self {
            urls,
            credentials: None,
            tls: TlsOptions::default(),
            cluster: cluster.into(),
            node: node.into(),
            pools: BTreeSet::from([PoolName::default()]),
            local_first: true,
            fair_queues: true,
            max_queue_length: 50_000,
            max_ack_delay: Duration::from_secs(60),
            deadline: Duration::from_secs(3),
            connect_timeout: Duration::from_secs(5),
            local: LocalBusOptions::default(),
        }
    }

    /// Checks the options, and parses the addresses of the brokers.
    pub(crate) fn brokers(&self) -> Result<Vec<Broker>, OptionsError> {
        let invalid = |error: &str| Err(OptionsError(error.to_owned()));
        if self.urls.is_empty() {
            return invalid("no URL of a message broker");
        }
        let valid = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '_' | '.');
        if self.cluster.is_empty() || self.cluster.len() > 100 || !self.cluster.chars().all(valid) {
            return invalid(
                "the cluster's name on the message broker must be 1 to 100 letters, digits, `-`, `_` or `.`",
            );
        }
        if self.tls.certificate.is_some() != self.tls.key.is_some() {
            return invalid("a client certificate for the message broker needs both its certificate and its key");
        }
        let parse = |(at, url): (usize, &String)| {
            self.broker(url).map_err(|error| OptionsError(format!("URL {} of the message broker {error}", at + 1)))
        };
        self.urls.iter().enumerate().map(parse).collect()
    }

    fn broker(&self, text: &str) -> Result<Broker, &'static str> {
        let url = Url::parse(text).map_err(|_| "is not a URL")?;
        if !matches!(url.scheme(), "amqp" | "amqps") || url.cannot_be_a_base() {
            return Err("must begin with amqp:// or amqps://");
        }
        let mut uri: AMQPUri = text.parse().map_err(|_| "has an unsupported component")?;
        if let Some(Host::Ipv6(address)) = url.host() {
            uri.authority.host = address.to_string();
        }
        if uri.vhost.is_empty() {
            "/".clone_into(&mut uri.vhost);
        }
        let asks_tls = url.query_pairs().any(|(key, value)| key == "ssl" && matches!(&*value, "true" | "True" | "1"));
        if asks_tls && uri.scheme == AMQPScheme::AMQP {
            uri.scheme = AMQPScheme::AMQPS;
            uri.authority.port = url.port().unwrap_or_else(|| AMQPScheme::AMQPS.default_port());
        }
        if let Some((username, password)) = self.credentials.clone() {
            uri.authority.userinfo = AMQPUserInfo { username, password };
        }
        uri.query.heartbeat.get_or_insert(HEARTBEAT_SECONDS);
        Ok(Broker(uri))
    }
}

/// Address and credentials of a broker, displayed as host and port only.
#[derive(Clone)]
pub(crate) struct Broker(pub AMQPUri);

impl fmt::Display for Broker {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let authority = &self.0.authority;
        match authority.host.contains(':') {
            true => write!(f, "[{}]:{}", authority.host, authority.port),
            false => write!(f, "{}:{}", authority.host, authority.port),
        }
    }
}

/// Invalid options. Never contains any part of a URL.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct OptionsError(String);

#[cfg(test)]
mod tests {
    use super::*;

    fn options(url: &str) -> RabbitOptions {
        RabbitOptions::new(vec![url.to_owned()], "c", "n")
    }

    fn only(url: &str) -> AMQPUri {
        options(url).brokers().unwrap().remove(0).0
    }

    #[test]
    fn urls_are_parsed_like_stackstorm_does() {
        assert_eq!(only("amqp://guest:guest@127.0.0.1:5672//").vhost, "/");
        assert_eq!(only("amqp://h").vhost, "/");
        assert_eq!(only("amqp://h/").vhost, "/");
        assert_eq!(only("amqp://h/%2f").vhost, "/");
        assert_eq!(only("amqp://h/squall").vhost, "squall");
        assert_eq!(only("amqp://127.0.0.1").authority.host, "127.0.0.1");
        assert_eq!(only("amqp://[::1]:7").authority.host, "::1");
        assert_eq!(options("amqp://[::1]:7").brokers().unwrap()[0].to_string(), "[::1]:7");
        assert_eq!(only("amqp://h/x").query.heartbeat, Some(5));
        let secured = only("amqp://u:p%40q@h/x?ssl=true");
        assert_eq!((secured.scheme, secured.authority.port), (AMQPScheme::AMQPS, 5671));
        assert_eq!(secured.authority.userinfo.password, "p@q");
        assert_eq!(only("amqp://h:5672/x?ssl=true").authority.port, 5672);
        assert_eq!(only("amqps://h").authority.port, 5671);
    }

    #[test]
    fn invalid_options_are_rejected_without_quoting_urls() {
        let error = |options: RabbitOptions| options.brokers().err().unwrap().to_string();
        assert_eq!(error(RabbitOptions::new(Vec::new(), "c", "n")), "no URL of a message broker");
        for url in
            ["secret", "http://u:secret@h", "amqp:secret", "amqp://u:secret@h:99999/", "amqp://u:secret@h?heartbeat=x"]
        {
            let error = error(options(url));
            assert!(error.starts_with("URL 1 of") && !error.contains("secret"), "{error}");
        }
        let error = error(RabbitOptions::new(vec!["amqp://h".into()], "a b", "n"));
        assert!(error.starts_with("the cluster's name on the message broker must be"), "{error}");
    }

    #[test]
    fn displayed_broker_hides_credentials() {
        let mut options = options("amqps://someuser:hunter2@broker.example:5671/v");
        options.credentials = Some(("other".into(), "hunter3".into()));
        let shown = options.brokers().unwrap()[0].to_string();
        assert!(shown.contains("broker.example:5671"), "{shown}");
        assert!(!shown.contains("hunter") && !shown.contains("someuser") && !shown.contains("other"), "{shown}");
    }
}
