//! Checks the rules that the types can't express: limits, and keys that must fit each other.

use std::net::SocketAddr;
use std::path::PathBuf;

use gateway::SameSite;
use model::ConfigDuration;

use super::error::require;
use super::{Config, ConfigError, CoordinatorBackend, Role, ServerUrl, auth, chatops};

/// Checks the whole configuration.
pub fn check(config: &Config) -> Result<(), ConfigError> {
    let Config { runners, api, .. } = config;
    check_times(config)?;
    check_servers(config)?;
    check_cluster(config)?;
    check_mounted_dirs(config)?;
    auth::check(&config.auth, &config.rbac)?;
    if config.node.has(Role::Api) {
        auth::check_exposure(&config.auth, &config.listen)?;
    }
    config.limits.check()?;
    require(config.workflow.max_depth > 0, "workflow.max_depth", "must be at least 1")?;
    let is_http = |url: &str| reqwest::Url::parse(url).is_ok_and(|url| matches!(url.scheme(), "http" | "https"));
    require(
        config.node.heartbeat_url.as_ref().is_none_or(|url| is_http(url.reveal())),
        "node.heartbeat_url",
        "must begin with http:// or https://",
    )?;
    require(config.node.heartbeat_interval.0.as_secs() > 0, "node.heartbeat_interval", "must be at least 1s")?;
    config.log.filter()?;
    config.secrets.check()?;
    config.sensors.check()?;
    chatops::check(&config.chatops)?;
    require(!api.body_timeout.0.is_zero(), "api.body_timeout", "must be more than 0")?;
    require(runners.max_concurrent > 0, "runners.max_concurrent", "must be at least 1")?;
    require((1..=32).contains(&runners.pools.len()), "runners.pools", "must have 1 to 32 names")?;
    require(!runners.pool_timeout.0.is_zero(), "runners.pool_timeout", "must be more than 0")?;
    require(runners.action_memory != Some(0), "runners.action_memory", "must be more than 0")?;
    require(runners.action_processes != Some(0), "runners.action_processes", "must be more than 0")?;
    require(runners.action_cpus.is_none_or(|cpus| cpus >= 0.01), "runners.action_cpus", "must be at least 0.01")?;
    let is_accepted = api.auth_cookie_same_site != SameSite::None || api.auth_cookie_secure;
    require(is_accepted, "api.auth_cookie_same_site", "none requires `api.auth_cookie_secure`")
}

/// Checks that the node doesn't watch the directories into which it writes its copies of what is stored.
fn check_mounted_dirs(config: &Config) -> Result<(), ConfigError> {
    for (name, dir) in [("configs", &config.content.configs_dir), ("overrides", &config.content.overrides_dir)] {
        let is_separate = dir.as_ref().is_none_or(|dir| *dir != config.base_path().join(name));
        require(is_separate, &format!("content.{name}_dir"), "the node writes to this directory: choose another one")?;
    }
    Ok(())
}

fn check_times(config: &Config) -> Result<(), ConfigError> {
    let Config { raft, garbage_collector: gc, .. } = config;
    require(raft.election_min < raft.election_max, "raft.election_min", "must be below `raft.election_max`")?;
    let is_often = raft.heartbeat.0 * 2 <= raft.election_min.0;
    require(is_often, "raft.heartbeat", "must be at most half of `raft.election_min`")?;
    require(raft.lease > raft.heartbeat, "raft.lease", "must be longer than `raft.heartbeat`")?;
    require(raft.session_ttl >= raft.lease, "raft.session_ttl", "must not be shorter than `raft.lease`")?;
    for (name, ttl) in [
        ("action_executions_ttl", gc.action_executions_ttl),
        ("action_executions_output_ttl", gc.action_executions_output_ttl),
        ("trigger_instances_ttl", gc.trigger_instances_ttl),
        ("rule_enforcements_ttl", gc.rule_enforcements_ttl),
        ("tokens_ttl", gc.tokens_ttl),
        ("audit_ttl", gc.audit_ttl),
    ] {
        let is_long = ttl.is_none_or(|ttl| ttl >= ConfigDuration::days(1));
        require(is_long, &format!("garbage_collector.{name}"), "must be at least 1d")?;
    }
    Ok(())
}

/// Rejects schemes that no adapter supports. The message leaves out the URL, which may contain a password.
fn check_scheme(key: &str, url: &ServerUrl, known: &[&str]) -> Result<(), ConfigError> {
    let names: Vec<String> = known.iter().map(|scheme| format!("{scheme}://…")).collect();
    require(known.contains(&url.scheme()), key, &format!("a URL must begin with {}", names.join(", ")))
}

/// Checks that certificate and key are given together.
fn check_pair(section: &str, certificate: &Option<PathBuf>, key: &Option<PathBuf>) -> Result<(), ConfigError> {
    const TEXT: &str = "certificate and key must be set together";
    require(key.is_some() || certificate.is_none(), &format!("{section}.key_file"), TEXT)?;
    require(certificate.is_some() || key.is_none(), &format!("{section}.cert_file"), TEXT)
}

fn check_servers(config: &Config) -> Result<(), ConfigError> {
    let Config { store, bus, workflow, coordinator, .. } = config;
    for (section, tls) in [
        ("store.tls", &store.tls),
        ("bus.tls", &bus.tls),
        ("workflow.tls", &workflow.tls),
        ("coordinator.tls", &coordinator.tls),
    ] {
        check_pair(section, &tls.cert_file, &tls.key_file)?;
    }
    if !store.is_embedded() && store.url_file.is_none() {
        check_scheme("store.url", &store.url, &["mongodb", "mongodb+srv"])?;
    }
    bus.urls.iter().try_for_each(|url| check_scheme("bus.urls", url, &["amqp", "amqps"]))?;
    require(bus.urls.is_empty() || bus.urls_file.is_none(), "bus.urls", "can't be combined with `bus.urls_file`")?;
    if !workflow.is_embedded() && workflow.url_file.is_none() {
        check_scheme("workflow.url", &workflow.url, &["postgres", "postgresql"])?;
    }
    workflow.etcd_urls.iter().try_for_each(|url| check_scheme("workflow.etcd_urls", url, &["http", "https"]))?;
    let has_connections = workflow.is_embedded() || workflow.pool_size >= 3;
    require(has_connections, "workflow.pool_size", "must be at least 3")?;

    let urls = usize::from(coordinator.url.is_some()) + usize::from(coordinator.url_file.is_some());
    let schemes: &[&str] = match coordinator.backend {
        CoordinatorBackend::Raft => return require(urls == 0, "coordinator.url", "not used by the raft backend"),
        CoordinatorBackend::Redis => &["redis", "rediss"],
        CoordinatorBackend::ZooKeeper => &["zookeeper"],
    };
    require(urls == 1, "coordinator.url", "this backend needs either this key or `coordinator.url_file`")?;
    coordinator.url.iter().try_for_each(|url| check_scheme("coordinator.url", url, schemes))
}

fn check_cluster(config: &Config) -> Result<(), ConfigError> {
    let Config { cluster, node, sensors, .. } = config;
    require(!node.roles.is_empty(), "node.roles", "a node must have a role")?;
    let has_sensors = node.has(Role::Sensors);
    require(sensors.only.is_none() || has_sensors, "sensors.only", "the node needs the role sensors")?;
    let is_known = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || "-_".contains(c);
    let is_name = (1..=40).contains(&cluster.name.len()) && cluster.name.chars().all(is_known);
    require(is_name, "cluster.name", "1 to 40 of a-z, 0-9, - and _")?;
    let is_voter = node.has(Role::Raft);
    let text = "a voter can't be ephemeral: remove raft from `node.roles`";
    require(!(cluster.ephemeral && is_voter), "cluster.ephemeral", text)?;
    let is_long = !cluster.ephemeral || cluster.ephemeral_timeout >= config.raft.session_ttl;
    require(is_long, "cluster.ephemeral_timeout", "must not be shorter than `raft.session_ttl`")?;
    let expected = cluster.bootstrap_expect;
    if !cluster.is_on() {
        require(cluster.peers.is_empty(), "cluster.peers", "a node with peers needs `cluster.listen`")?;
        require(expected <= 1, "cluster.bootstrap_expect", "more than one node needs `cluster.listen`")?;
        return require(is_voter, "node.roles", "a node on its own, without `cluster.listen`, needs the role raft");
    }
    // Embedded servers are files of one node.
    for (is_embedded, key, server) in [
        (config.store.is_embedded(), "store.url", "MongoDB"),
        (config.bus.is_embedded(), "bus.urls", "RabbitMQ"),
        (config.workflow.is_embedded(), "workflow.url", "PostgreSQL"),
    ] {
        require(!is_embedded, key, &format!("a cluster needs a {server} that all nodes share"))?;
    }
    let is_possible = (1..=cluster.max_voters).contains(&expected);
    require(is_possible, "cluster.bootstrap_expect", "must be from 1 to `cluster.max_voters`")?;
    let is_first = expected == 1 && is_voter;
    require(is_first || !cluster.peers.is_empty(), "cluster.peers", "specify the other nodes' addresses (host:port)")?;
    let peers = cluster.peers.iter().map(|peer| ("cluster.peers", peer));
    for (key, address) in peers.chain(cluster.advertise.iter().map(|own| ("cluster.advertise", own))) {
        require(is_host_port(address), key, &format!("'{address}' is not host:port"))?;
    }
    let is_reachable = |listen: SocketAddr| !listen.ip().is_unspecified() && listen.port() > 0;
    let has_address = cluster.advertise.is_some() || cluster.listen.is_none_or(is_reachable);
    require(has_address, "cluster.advertise", "required when `cluster.listen` has a wildcard address or port 0")?;
    check_pair("cluster", &cluster.cert_file, &cluster.key_file)?;
    let has_certificate = cluster.cert_file.is_some() || cluster.is_self_issued();
    let text = "nodes use mutual TLS: specify a certificate and key, a join token, or `cluster.ca_key_file`";
    require(has_certificate || cluster.has_join_token(), "cluster.cert_file", text)?;
    let has_authority = !has_certificate || cluster.ca_file.is_some();
    require(has_authority, "cluster.ca_file", "the CA certificate of the cluster is required")
}

fn is_host_port(text: &str) -> bool {
    text.rsplit_once(':').is_some_and(|(host, port)| !host.is_empty() && port.parse::<u16>().is_ok_and(|port| port > 0))
}
