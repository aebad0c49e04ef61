//! Resolution of the parameters into routes with credentials.

use std::collections::HashSet;
use std::path::PathBuf;
use std::sync::Arc;

use aws_lc_rs::digest::{SHA256, digest};
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use futures::future::BoxFuture;
use futures::{StreamExt as _, stream};
use model::{Id, Object};
use serde_json::Value;

use super::SshClient;
use super::config::{ConfigError, HostConfig, Proxy, Snapshot, Tokens};
use super::credentials::{Credential, CredentialError, KeyFiles, KeySources};
use super::registered::{RegisteredHost, RegisteredHosts};
use super::route::{HostTrust, Route, Via};
use crate::remote::options::SshOptions;
use crate::remote::outcome::unreachable;
use crate::remote::target::{InvalidHost, SSH_PORT, Target, parse_host, parse_hosts, require_distinct, result_keys};
use crate::runner::AttemptError;
use crate::shell::execute::text;

const MAX_CONCURRENT_LOOKUPS: usize = 8;
const FINGERPRINT_BYTES: usize = 9;
const MAX_HOPS: usize = 16;

/// Host of an execution: its key in the result, and the route to it.
#[derive(Debug)]
pub struct Destination {
    pub key: String,
    pub route: Result<Route, NoRoute>,
}

impl Destination {
    /// Returns a digest that changes if the key leads to another machine or account. It can be stored: the route's names
    /// may be secret.
    pub fn fingerprint(&self, execution: Id) -> Option<String> {
        let (mut hop, mut parts) = (self.route.as_ref().ok()?, vec![execution.to_string(), self.key.clone()]);
        loop {
            parts.push(hop.to_string());
            match &hop.via {
                Via::JumpHost(previous) => hop = previous.as_ref(),
                Via::Command(line) => {
                    parts.push(line.clone());
                    break;
                }
                Via::Tcp(_) => break,
            }
        }
        Some(BASE64_STANDARD.encode(&digest(&SHA256, parts.join("\n").as_bytes()).as_ref()[..FINGERPRINT_BYTES]))
    }
}

/// A host to which no connection can be attempted.
#[derive(Debug, thiserror::Error)]
#[error("{}", unreachable(host, &cause.to_string()))]
pub struct NoRoute {
    pub host: String,
    pub cause: RouteError,
}

/// Reason why the logins on the way to a host can't be determined.
#[derive(Debug, thiserror::Error)]
pub enum RouteError {
    #[error(transparent)]
    Config(#[from] ConfigError),
    #[error(transparent)]
    InvalidBastion(#[from] InvalidHost),
    #[error(transparent)]
    Credential(#[from] Arc<CredentialError>),
    #[error("{0}")]
    Withheld(String),
    #[error("Its jump hosts form a loop, or are more than {MAX_HOPS}")]
    Loop,
    #[error("Jump host {hop}: {cause}")]
    JumpHost { hop: String, cause: Box<Self> },
}

struct Planner<'a> {
    parameters: &'a Object,
    options: &'a SshOptions,
    team: Option<&'a str>,
    /// Credential in the parameters.
    credential: Option<Credential>,
    port: Option<u16>,
    config: Option<Arc<Snapshot>>,
    key_files: KeyFiles,
}

/// A machine's part in a route. Where a jump host has no user or key of its own, those of the host behind it apply.
#[derive(Clone, Copy)]
enum Role<'a> {
    Host(Option<&'a Arc<RegisteredHost>>),
    /// The parameter `bastion_host`, to which the other parameters apply too.
    Bastion {
        behind: &'a Route,
    },
    /// A hop of `ProxyJump`, with the hops that precede it there.
    Hop {
        behind: &'a Route,
        earlier: &'a [Target],
    },
}

pub async fn destinations(
    client: &SshClient,
    parameters: &Object,
    registered: &RegisteredHosts,
    team: Option<&str>,
    execution: &str,
) -> Result<Vec<Destination>, AttemptError> {
    let withheld = &registered.withheld;
    let (targets, registered): (Vec<_>, Vec<_>) =
        registered.targets(text(parameters, "hosts").unwrap_or_default())?.into_iter().unzip();
    require_distinct(&targets)?;
    if targets.is_empty() {
        return Err(AttemptError(format!("No hosts specified to run action for action {execution}.")));
    }
    let planner = Planner {
        parameters,
        options: &client.options,
        team,
        credential: Credential::from_parameters(parameters).await?,
        port: port(parameters)?.filter(|port| *port != SSH_PORT),
        config: client.resolver.snapshot().await?,
        key_files: KeyFiles::default(),
    };
    let targets: Vec<Target> = targets.into_iter().map(|target| planner.with_parameters(target)).collect();
    let lookups =
        stream::iter(0..targets.len()).map(|at| planner.route(targets[at].clone(), Role::Host(registered[at]), 0));
    let routes: Vec<_> = lookups.buffered(MAX_CONCURRENT_LOOKUPS).collect().await;
    let ports = targets.iter().zip(&routes).map(|(target, route)| match route {
        Ok(route) => route.port,
        Err(_) => target.port.unwrap_or(SSH_PORT),
    });
    let keys = result_keys(&targets, &ports.collect::<Vec<_>>());
    let mut seen = HashSet::new();
    let distinct = keys.into_iter().zip(targets.into_iter().zip(routes)).filter(|(key, _)| seen.insert(key.clone()));
    let destinations = distinct.map(|(key, (target, route))| {
        let refusal = withheld.iter().find(|host| host.is_named(&key)).map(|host| RouteError::Withheld(host.refusal()));
        Destination { key, route: refusal.map_or(route, Err).map_err(|cause| NoRoute { host: target.host, cause }) }
    });
    Ok(destinations.collect())
}

fn trust(config: &HostConfig, tokens: &Tokens<'_>, role: Role<'_>) -> HostTrust {
    let mut files = config.known_hosts_files.clone();
    if config.is_strict {
        // A host that `ssh` knows must not be rejected as unknown.
        files.extend(files.is_empty().then(|| "~/.ssh/known_hosts".to_owned()));
        files.extend(config.global_known_hosts_files.clone());
    }
    let files = paths(&files, tokens).unwrap_or_default();
    let registered = if let Role::Host(registered) = role { registered.cloned() } else { None };
    HostTrust { alias: config.host_key_alias.clone(), registered, files, is_strict: config.is_strict }
}

fn port(parameters: &Object) -> Result<Option<u16>, AttemptError> {
    match parameters.get("port") {
        None | Some(Value::Null) => Ok(None),
        Some(value) => {
            let port = value.as_u64().and_then(|port| u16::try_from(port).ok()).filter(|port| *port != 0);
            Ok(Some(port.ok_or_else(|| AttemptError(format!("Invalid port {value}")))?))
        }
    }
}

impl Planner<'_> {
    fn with_parameters(&self, target: Target) -> Target {
        let user = target.user.or_else(|| text(self.parameters, "username").map(str::to_owned));
        Target { user, port: target.port.or(self.port), ..target }
    }

    fn route<'a>(&'a self, target: Target, role: Role<'a>, depth: usize) -> BoxFuture<'a, Result<Route, RouteError>> {
        Box::pin(async move {
            let config = match &self.config {
                Some(snapshot) => snapshot.resolve(&target).await?,
                None => Arc::default(),
            };
            let default_user = role.behind().map_or(&self.options.user, |behind| &behind.user);
            let tokens = Tokens {
                name: &target.host,
                host: config.host_name.as_ref().unwrap_or(&target.host),
                port: target.port.or(config.port).unwrap_or(SSH_PORT),
                user: target.user.as_ref().or(config.user.as_ref()).unwrap_or(default_user),
                key_alias: config.host_key_alias.as_deref(),
            };
            let credential = self.credential(&config, &tokens, role).await?;
            let mut route = Route {
                name: target.host.clone(),
                host: tokens.host.to_owned(),
                port: tokens.port,
                user: tokens.user.to_owned(),
                team: self.team.map(str::to_owned),
                credential,
                trust: trust(&config, &tokens, role),
                via: Via::Tcp(config.tcp.clone()),
                is_bulk: false,
            };
            let behind = role.behind().unwrap_or(&route);
            let hops = match (role, text(self.parameters, "bastion_host"), &config.proxy) {
                (Role::Host(_), Some(bastion), _) => {
                    let bastion = self.with_parameters(parse_host(bastion)?);
                    route.via = self.jump(bastion, Role::Bastion { behind }, depth).await?;
                    return Ok(route);
                }
                (Role::Hop { earlier, .. }, ..) if !earlier.is_empty() => earlier.to_vec(),
                (.., Some(Proxy::Jump(hops))) => {
                    let hops = parse_hosts(&tokens.proxy(hops)?.replace("ssh://", ""))?;
                    // A general `ProxyJump` also covers the jump hosts that it names.
                    let is_itself =
                        |hop: &Target| hop.host == route.name && hop.port.is_none_or(|port| port == route.port);
                    hops.into_iter().take_while(|hop| role.behind().is_none() || !is_itself(hop)).collect()
                }
                (.., Some(Proxy::Command(line))) => {
                    return Ok(Route { via: Via::Command(tokens.proxy(line)?), ..route });
                }
                (.., None) => Vec::new(),
            };
            if let Some((last, earlier)) = hops.split_last() {
                route.via = self.jump(last.clone(), Role::Hop { behind, earlier }, depth).await?;
            }
            Ok(route)
        })
    }

    async fn jump(&self, target: Target, role: Role<'_>, depth: usize) -> Result<Via, RouteError> {
        if depth == MAX_HOPS {
            return Err(RouteError::Loop);
        }
        let hop = target.host.clone();
        match self.route(target, role, depth + 1).await {
            Ok(route) => Ok(Via::JumpHost(Arc::new(route))),
            Err(error @ (RouteError::Loop | RouteError::JumpHost { .. })) => Err(error),
            Err(cause) => Err(RouteError::JumpHost { hop, cause: Box::new(cause) }),
        }
    }

    async fn credential(
        &self,
        config: &HostConfig,
        tokens: &Tokens<'_>,
        role: Role<'_>,
    ) -> Result<Credential, RouteError> {
        if let Role::Host(Some(registered)) = role
            && let Some(stored) = &registered.key
        {
            return Ok(stored.clone());
        }
        // A stored key is only for its hosts, so their jump hosts get the node's.
        let is_lent =
            role.behind().and_then(|behind| behind.trust.registered.as_ref()).is_none_or(|host| host.key.is_none());
        let has_own = !config.identity_files.is_empty();
        let inherits = is_lent && !has_own && config.identity_agent.is_none() && config.certificate_files.is_empty();
        match (role, &self.credential) {
            (Role::Host(_) | Role::Bastion { .. }, Some(given)) => return Ok(given.clone()),
            (Role::Hop { .. }, Some(given)) if !has_own => return Ok(given.clone()),
            (Role::Hop { behind, .. } | Role::Bastion { behind }, _) if inherits => {
                return Ok(behind.credential.clone());
            }
            _ => {}
        }
        let mut identities = paths(&config.identity_files, tokens)?;
        identities.extend(self.options.key_file.clone().filter(|_| !has_own));
        let sources = KeySources {
            // `ssh.key_file` replaces the node's agent.
            agent: self
                .agent(config, tokens)?
                .filter(|_| has_own || identities.is_empty() || config.identity_agent.is_some()),
            identities_only: config.identities_only && !identities.is_empty(),
            certificates: paths(&config.certificate_files, tokens).unwrap_or_default(),
            identities,
        };
        let own = self.key_files.credential(sources).await;
        match role {
            // These also get the host's keys.
            Role::Bastion { behind } => Ok(behind.credential.preceded_by(own.ok())),
            Role::Hop { behind, .. } if is_lent && !has_own => Ok(behind.credential.preceded_by(own.ok())),
            Role::Host(_) | Role::Hop { .. } => Ok(own?),
        }
    }

    fn agent(&self, config: &HostConfig, tokens: &Tokens<'_>) -> Result<Option<PathBuf>, ConfigError> {
        if !self.options.lends_credentials_to(self.team) {
            return Ok(None);
        }
        Ok(match config.identity_agent.as_deref() {
            None | Some("SSH_AUTH_SOCK") => self.options.agent.clone(),
            Some("none") => None,
            Some(socket) => match socket.strip_prefix('$').filter(|name| !name.starts_with('{')) {
                Some(variable) => std::env::var_os(variable).map(PathBuf::from),
                None => Some(tokens.path(socket)?),
            },
        })
    }
}

impl<'a> Role<'a> {
    fn behind(self) -> Option<&'a Route> {
        match self {
            Self::Host(_) => None,
            Self::Bastion { behind } | Self::Hop { behind, .. } => Some(behind),
        }
    }
}

/// Skips a path that can't be expanded, like a missing file. Fails if that leaves none.
fn paths(files: &[String], tokens: &Tokens<'_>) -> Result<Vec<PathBuf>, ConfigError> {
    let (usable, others): (Vec<_>, Vec<_>) = files.iter().map(|file| tokens.path(file)).partition(Result::is_ok);
    let chosen = if usable.is_empty() { others } else { usable };
    chosen.into_iter().collect()
}
