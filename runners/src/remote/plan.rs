//! Resolution of the parameters into destinations with credentials.

use model::Object;
use serde_json::Value;

use super::connect::Login;
use super::credentials::{Credential, CredentialError};
use super::options::SshOptions;
use super::outcome::unreachable;
use super::ssh_config::{self, HostConfig};
use super::target::{InvalidHost, SSH_PORT, Target, parse_host, parse_hosts, result_keys};
use crate::runner::AttemptError;
use crate::shell::execute::text;

/// Host of an execution: its key in the result, and the route to it.
#[derive(Debug)]
pub struct Destination {
    pub key: String,
    pub route: Result<Route, NoRoute>,
}

/// Login to a host, and to the bastions on the way to it.
#[derive(Debug)]
pub struct Route {
    pub login: Login,
    pub bastions: Vec<Login>,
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
    #[error("Its ssh configuration has a ProxyCommand, which is not supported: use ProxyJump")]
    ProxyCommand,
    #[error(transparent)]
    InvalidBastion(#[from] InvalidHost),
    #[error(transparent)]
    Credential(#[from] CredentialError),
}

struct Planner<'a> {
    parameters: &'a Object,
    options: &'a SshOptions,
    /// Credential in the parameters.
    credential: Option<Credential>,
    config: String,
    port: Option<u16>,
}

/// Returns the destinations for the parameter `hosts`, in its order and without duplicates.
pub async fn hosts(
    parameters: &Object,
    options: &SshOptions,
    execution: &str,
) -> Result<Vec<Destination>, AttemptError> {
    let targets = parse_hosts(text(parameters, "hosts").unwrap_or_default())?;
    if targets.is_empty() {
        return Err(AttemptError(format!("No hosts specified to run action for action {execution}.")));
    }
    let credential = Credential::from_parameters(parameters).await?;
    let config = match &options.config_file {
        Some(file) => ssh_config::read(file)
            .await
            .map_err(|error| AttemptError(format!("ssh configuration {}: {error}", file.display())))?,
        None => String::new(),
    };
    let port = port(parameters)?;
    let planner = Planner { parameters, options, credential, config, port };
    let configs: Vec<HostConfig> =
        targets.iter().map(|target| ssh_config::lookup(&planner.config, &target.host)).collect();
    let ports: Vec<u16> = targets.iter().zip(&configs).map(|(target, config)| planner.port(target, config)).collect();
    let keys = result_keys(&targets, &ports);
    let mut stops: Vec<Destination> = Vec::new();
    for ((target, config), (key, port)) in targets.iter().zip(&configs).zip(keys.into_iter().zip(ports)) {
        if stops.iter().any(|stop| stop.key == key) {
            continue;
        }
        let route = planner.route(target, config, port).await;
        let route = route.map_err(|cause| NoRoute { host: target.host.clone(), cause });
        stops.push(Destination { key, route });
    }
    Ok(stops)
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
    fn port(&self, target: &Target, config: &HostConfig) -> u16 {
        let parameter = self.port.filter(|port| *port != SSH_PORT);
        target.port.or(parameter).or(config.port).unwrap_or(SSH_PORT)
    }

    async fn route(&self, target: &Target, config: &HostConfig, port: u16) -> Result<Route, RouteError> {
        if config.proxy_command.is_some() {
            return Err(RouteError::ProxyCommand);
        }
        let user = text(self.parameters, "username").or(config.user.as_deref()).unwrap_or(&self.options.user);
        let host = config.host_name.clone().unwrap_or_else(|| target.host.clone());
        let credential = match &self.credential {
            Some(credential) => credential.clone(),
            None => Credential::from_settings(config.identity(&host, user).as_deref(), self.options).await?,
        };
        let legacy_algorithms = self.options.legacy_algorithms;
        let login = Login { host, port, user: user.to_owned(), credential, legacy_algorithms };
        let mut bastions = Vec::new();
        if let Some(bastion) = text(self.parameters, "bastion_host") {
            bastions.push(self.bastion(bastion, &login)?);
        } else {
            for hop in config.proxy_jump.iter().flat_map(|hops| hops.split(',')) {
                bastions.push(self.hop(hop.trim(), &login).await?);
            }
        }
        Ok(Route { login, bastions })
    }

    /// Returns the login for the parameter `bastion_host`, with the host's own credential and the parameter `port`.
    fn bastion(&self, text: &str, login: &Login) -> Result<Login, RouteError> {
        let (user, host) = text.split_once('@').unwrap_or((&login.user, text));
        let target = parse_host(host)?;
        let config = ssh_config::lookup(&self.config, &target.host);
        let port = self.port(&target, &config);
        Ok(Login { host: config.host_name.unwrap_or(target.host), port, user: user.to_owned(), ..login.clone() })
    }

    /// Returns the login for a hop of `ProxyJump`, with its own settings. Where it has none, those of the host apply.
    async fn hop(&self, text: &str, login: &Login) -> Result<Login, RouteError> {
        let text = text.strip_prefix("ssh://").unwrap_or(text);
        let (user, host) = text.rsplit_once('@').map_or((None, text), |(user, host)| (Some(user), host));
        let target = parse_host(host)?;
        let config = ssh_config::lookup(&self.config, &target.host);
        let user = user.or(config.user.as_deref()).unwrap_or(&login.user);
        let host = config.host_name.clone().unwrap_or(target.host);
        let credential = match config.identity(&host, user) {
            Some(file) => Credential::from_settings(Some(&file), self.options).await?,
            None => login.credential.clone(),
        };
        let port = target.port.or(config.port).unwrap_or(SSH_PORT);
        Ok(Login { user: user.to_owned(), host, port, credential, ..login.clone() })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    async fn planned(parameters: Value, config: Option<&str>) -> Vec<Destination> {
        let directory = tempfile::tempdir().unwrap();
        let file = directory.path().join("config");
        let mut options = SshOptions::default();
        if let Some(text) = config {
            std::fs::write(&file, text).unwrap();
            options.config_file = Some(file);
        }
        hosts(parameters.as_object().unwrap(), &options, "e").await.unwrap()
    }

    #[tokio::test]
    async fn parameters_come_before_the_configuration() {
        let config = "Host b\n Port 99\n User bob\n HostName 10.0.0.2\nHost c\n ProxyCommand x\n";
        let given = json!({"hosts": "a:1, b, b, c", "password": "p", "username": null, "port": null});
        let stops = planned(given, Some(config)).await;
        assert_eq!(stops.iter().map(|stop| stop.key.as_str()).collect::<Vec<_>>(), ["a", "b", "c"]);
        let login = |at: usize| stops[at].route.as_ref().unwrap();
        assert_eq!((login(0).login.user.as_str(), login(0).login.port), ("stanley", 1));
        assert_eq!((login(1).login.user.as_str(), login(1).login.port), ("bob", 99));
        assert_eq!(login(1).login.host, "10.0.0.2");
        assert!(stops[2].route.is_err());
        let given = json!({"hosts": "b", "password": "p", "username": "u", "port": 7, "bastion_host": "gate"});
        let stops = planned(given, Some(config)).await;
        let route = stops[0].route.as_ref().unwrap();
        assert_eq!((route.login.user.as_str(), route.login.port), ("u", 7));
        let [bastion] = &route.bastions[..] else { panic!("{route:?}") };
        assert_eq!((bastion.host.as_str(), bastion.port, bastion.user.as_str()), ("gate", 7, "u"));
    }

    #[tokio::test]
    async fn every_hop_has_its_own_login() {
        let config =
            "Host inner\n ProxyJump ann@gate:2200, second\nHost second\n User bob\n HostName 10.0.0.9\n Port 23\n";
        let stops = planned(json!({"hosts": "inner", "password": "p", "port": 7}), Some(config)).await;
        let hops = &stops[0].route.as_ref().unwrap().bastions;
        let hops: Vec<_> = hops.iter().map(|hop| (hop.user.as_str(), hop.host.as_str(), hop.port)).collect();
        assert_eq!(hops, [("ann", "gate", 2200), ("bob", "10.0.0.9", 23)]);
    }

    #[tokio::test]
    async fn invalid_remote_parameters_are_named() {
        for (parameters, text) in [
            (json!({"hosts": " , "}), "No hosts specified to run action for action e."),
            (json!({"hosts": "a", "passphrase": "x"}), "passphrase should accompany private key material"),
            (
                json!({"hosts": "a", "private_key": "-----BEGIN RSA PRIVATE KEY-----\nx"}),
                "Invalid or unsupported key type",
            ),
            (json!({"hosts": "a", "password": "p", "port": 70000}), "Invalid port 70000"),
            (json!({"hosts": "a", "private_key": "/dev/zero"}), "Private key file /dev/zero: it is not a regular file"),
        ] {
            let failed = hosts(parameters.as_object().unwrap(), &SshOptions::default(), "e").await.unwrap_err();
            assert_eq!(failed.0, text);
        }
    }
}
