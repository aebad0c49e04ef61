//! Registered hosts: their addresses, groups, keys and maintenance.

pub mod address;
pub mod login_test;
pub mod plain;
pub mod protection;
pub mod selection;
pub mod selector;
pub mod ssh_key;

use std::collections::BTreeSet;
use std::fmt;
use std::net::Ipv6Addr;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use self::selector::Selector;
use crate::execution::hosts::host_key;
use crate::resource::{index, resource, unique};
use crate::{Id, Timestamp};

const MAX_NAME_BYTES: usize = 200;
const MAX_ADDRESS_BYTES: usize = 253;
const MAX_GROUPS: usize = 200;

#[skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Host {
    pub id: Id,
    pub name: String,
    pub created_at: Timestamp,
    #[serde(flatten)]
    pub login: HostLogin,
    #[serde(default)]
    pub groups: BTreeSet<String>,
    /// Name of the stored SSH key with which Squall logs in.
    pub key: Option<String>,
    /// The manifest that manages the host, or `inventory:NAME`.
    pub source: Option<String>,
    /// The keys with which the host may identify itself.
    #[serde(default)]
    pub host_keys: Vec<HostKey>,
    /// The key that the host presented at the last connection, if it was rejected.
    pub rejected_key: Option<HostKey>,
    pub maintenance: Option<Maintenance>,
}

resource!(Host: "hosts", |host| {
    "name": Text = host_key(&host.name),
    "address": Text = host_key(host.address()),
    "groups": List = Vec::from_iter(host.groups.iter().cloned()),
    key: Text,
    created_at: Int,
    "maintenance": Int = host.maintenance.as_ref().map(|_| true),
}, [
    unique(&["name"]),
    index(&["address"]),
    index(&["groups", "created_at"]),
    index(&["key"]).sparse(),
    index(&["maintenance"]).sparse(),
]);

/// The machine and the account that a host's name stands for.
#[skip_serializing_none]
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct HostLogin {
    /// The host's name by default.
    pub address: Option<String>,
    pub port: Option<u16>,
    pub user: Option<String>,
}

/// The fields of a host that administrators set.
#[skip_serializing_none]
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields, expecting = "a mapping with keys such as `address`")]
pub struct HostSettings {
    /// DNS name, IP address, or alias in the ssh configuration. The host's name by default.
    pub address: Option<String>,
    pub port: Option<u16>,
    pub user: Option<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub groups: Vec<String>,
    /// Name of a stored SSH key. Without one, the credentials of the node or the action apply.
    pub key: Option<String>,
}

#[skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct HostKey {
    /// As `ssh-keygen -l` prints it: `SHA256:…`.
    pub fingerprint: String,
    /// Such as `ssh-ed25519`. Unknown until the host has presented the key.
    pub algorithm: Option<String>,
}

#[skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Maintenance {
    pub reason: String,
    pub user: String,
    pub since: Timestamp,
    /// Without it, the maintenance lasts until somebody ends it.
    pub until: Option<Timestamp>,
}

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{field}: {text}")]
pub struct InvalidSetting {
    pub field: &'static str,
    text: String,
}

/// Returns `true` for a valid name of a host, group or SSH key. In `group:22`, digits would be a port.
pub fn is_name(text: &str) -> bool {
    text.len() <= MAX_NAME_BYTES && is_word(text, ".-") && !text.bytes().all(|byte| byte.is_ascii_digit())
}

fn is_word(text: &str, inner: &str) -> bool {
    let is_letter = |c: char| c.is_ascii_alphanumeric() || c == '_';
    text.starts_with(is_letter) && text.chars().all(|c| is_letter(c) || inner.contains(c))
}

fn is_address(text: &str) -> bool {
    let (address, zone) = text.split_once('%').map_or((text, None), |(address, zone)| (address, Some(zone)));
    let is_ipv6 = address.parse::<Ipv6Addr>().is_ok() && zone.is_none_or(|zone| is_word(zone, ".-"));
    text.len() <= MAX_ADDRESS_BYTES && (is_ipv6 || is_word(text, ".-"))
}

pub fn check_name(field: &'static str, name: &str) -> Result<(), InvalidSetting> {
    let rule = "letters, digits, dots, hyphens and underscores. It can't be a number, or start with a dot or hyphen";
    let text = || format!("{name:?} isn't a valid name. Use up to {MAX_NAME_BYTES} {rule}.");
    if is_name(name) { Ok(()) } else { Err(InvalidSetting { field, text: text() }) }
}

impl HostSettings {
    pub fn check(&self, name: &str) -> Result<(), InvalidSetting> {
        check_name("name", name)?;
        self.groups.iter().try_for_each(|group| check_name("groups", group))?;
        self.key.iter().try_for_each(|key| check_name("key", key))?;
        let (field, text) = match self {
            Self { address: Some(address), .. } if !is_address(address) => (
                "address",
                format!("{address:?} isn't a DNS name or an IP address. Set the user and the port separately."),
            ),
            Self { user: Some(user), .. } if user.len() > MAX_NAME_BYTES || !is_word(user, ".@\\$+-") => {
                ("user", format!("{user:?} isn't a valid user name."))
            }
            Self { port: Some(0), .. } => ("port", "A port is a number from 1 to 65535.".to_owned()),
            Self { groups, .. } if groups.len() > MAX_GROUPS => {
                ("groups", format!("A host can be in {MAX_GROUPS} groups."))
            }
            _ => return Ok(()),
        };
        Err(InvalidSetting { field, text })
    }
}

impl Host {
    /// Start of the names of the manifests that `st2 host sync` makes.
    pub const INVENTORY_PREFIX: &str = "inventory:";

    pub fn derive_id(name: &str) -> Id {
        Id::of_content(Selector::Host(name).to_string().as_bytes())
    }

    pub fn new(name: &str, created_at: Timestamp) -> Self {
        Self {
            id: Self::derive_id(name),
            name: name.to_owned(),
            created_at,
            login: HostLogin::default(),
            groups: BTreeSet::new(),
            key: None,
            source: None,
            host_keys: Vec::new(),
            rejected_key: None,
            maintenance: None,
        }
    }

    #[must_use]
    pub fn with_settings(self, HostSettings { address, port, user, groups, key }: HostSettings) -> Self {
        // It may be the key of another machine.
        let rejected_key = self.rejected_key.filter(|_| (&address, port) == (&self.login.address, self.login.port));
        Self {
            login: HostLogin { address, port, user },
            groups: groups.into_iter().collect(),
            key,
            rejected_key,
            ..self
        }
    }

    pub fn settings(&self) -> HostSettings {
        let HostLogin { address, port, user } = self.login.clone();
        HostSettings { address, port, user, groups: self.groups.iter().cloned().collect(), key: self.key.clone() }
    }

    pub fn address(&self) -> &str {
        self.login.address.as_ref().unwrap_or(&self.name)
    }

    /// Returns the selectors that include the host.
    pub fn selectors(&self) -> impl Iterator<Item = Selector<'_>> {
        std::iter::once(Selector::Host(&self.name)).chain(self.groups.iter().map(|group| Selector::Group(group)))
    }

    pub fn maintenance_at(&self, now: Timestamp) -> Option<&Maintenance> {
        self.maintenance.as_ref().filter(|maintenance| maintenance.until.is_none_or(|until| now < until))
    }
}

impl HostLogin {
    /// Returns `[user@]address[:port]` for the host with this name.
    pub fn describe(&self, name: &str) -> String {
        let user = self.user.as_ref().map(|user| format!("{user}@")).unwrap_or_default();
        match (self.address.as_deref().unwrap_or(name), self.port) {
            (address, None) => format!("{user}{address}"),
            (address, Some(port)) if address.contains(':') => format!("{user}[{address}]:{port}"),
            (address, Some(port)) => format!("{user}{address}:{port}"),
        }
    }
}

impl fmt::Display for Maintenance {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let until = self.until.map(|until| until.to_datetime().format(" until %Y-%m-%d %H:%M UTC").to_string());
        write!(formatter, "in maintenance{} ({}: {})", until.unwrap_or_default(), self.user, self.reason)
    }
}
