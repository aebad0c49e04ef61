//! The settings of one host, from the output of `ssh -G`.

use super::ConfigError;
use super::openssh::UNSET_USER;
use crate::remote::ssh::route::{AddressFamily, TcpOptions};

/// Paths and proxies may contain [`super::Tokens`].
#[derive(Debug, Default)]
pub struct HostConfig {
    pub host_name: Option<String>,
    pub user: Option<String>,
    pub port: Option<u16>,
    pub proxy: Option<Proxy>,
    pub tcp: TcpOptions,
    pub identity_files: Vec<String>,
    pub certificate_files: Vec<String>,
    pub identities_only: bool,
    pub identity_agent: Option<String>,
    pub host_key_alias: Option<String>,
    pub known_hosts_files: Vec<String>,
    pub global_known_hosts_files: Vec<String>,
    /// `StrictHostKeyChecking yes`.
    pub is_strict: bool,
}

#[derive(Debug)]
pub enum Proxy {
    /// Hops, separated by commas.
    Jump(String),
    Command(String),
}

impl HostConfig {
    pub(super) fn parse(settings: &str) -> Result<Self, ConfigError> {
        Self::from_settings(settings.lines().filter_map(|line| line.split_once(' ')))
    }

    pub(super) fn from_settings<'a>(settings: impl Iterator<Item = (&'a str, &'a str)>) -> Result<Self, ConfigError> {
        let mut config = Self::default();
        let (mut passes_descriptor, mut unsupported_binding) = (false, None);
        for (keyword, value) in settings {
            // OpenSSH has already expanded the tokens of some paths, perhaps with the placeholder.
            let with_user_token = |path: &str| path.replace('%', "%%").replace(UNSET_USER, "%r");
            match (keyword, value) {
                ("hostname", _) => config.host_name = Some(value.to_owned()),
                ("user", _) => config.user = (value != UNSET_USER).then(|| value.to_owned()),
                ("port", _) => config.port = value.parse().ok(),
                ("identityagent", _) => config.identity_agent = Some(with_user_token(value)),
                (_, "none") => {}
                ("proxyjump", _) => config.proxy = Some(Proxy::Jump(value.to_owned())),
                ("proxycommand", _) => config.proxy = Some(Proxy::Command(value.to_owned())),
                ("proxyusefdpass", "yes") => passes_descriptor = true,
                ("addressfamily", "inet") => config.tcp.family = AddressFamily::V4,
                ("addressfamily", "inet6") => config.tcp.family = AddressFamily::V6,
                ("bindaddress", _) => match value.parse() {
                    Ok(address) => config.tcp.bind_address = Some(address),
                    Err(_) => unsupported_binding = Some("a name in BindAddress"),
                },
                ("bindinterface", _) => config.tcp.bind_interface = Some(value.to_owned()),
                ("identityfile", _) => config.identity_files.push(value.to_owned()),
                ("certificatefile", _) => config.certificate_files.push(value.to_owned()),
                ("identitiesonly", "yes") => config.identities_only = true,
                ("hostkeyalias", _) => config.host_key_alias = Some(value.to_owned()),
                ("userknownhostsfile", _) => config.known_hosts_files = value.split(' ').map(with_user_token).collect(),
                ("globalknownhostsfile", _) => {
                    config.global_known_hosts_files.extend(value.split(' ').map(str::to_owned))
                }
                ("stricthostkeychecking", "yes" | "true") => config.is_strict = true,
                _ => {}
            }
        }
        let unsupported = match &config.proxy {
            None => unsupported_binding,
            Some(Proxy::Command(_)) => passes_descriptor.then_some("ProxyUseFdpass"),
            Some(Proxy::Jump(_)) => None,
        };
        match unsupported {
            Some(setting) => Err(ConfigError::Unsupported(setting.to_owned())),
            None if config.host_name.is_some() && config.port.is_some() => Ok(config),
            None => Err(ConfigError::Rejected("ssh -G printed no host and port".to_owned())),
        }
    }
}
