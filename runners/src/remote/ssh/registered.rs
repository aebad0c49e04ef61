//! Registered hosts, with their stored keys and trusted host keys.

use std::collections::HashMap;
use std::fmt;
use std::sync::Arc;

use domain::executions::admit::hosts::{PermittedHosts, require_no_other_login};
use domain::executions::wait::permits::withheld_hosts::WithheldHost;
use domain::hosts::{ssh_keys, trust};
use domain::{DomainError, Services};
use model::host::HostKey;
use model::host::selector::{HostItem, Selector};
use model::{Host, Object};

use super::credentials::{Credential, Keys};
use super::host_keys::HostKeyError;
use crate::remote::target::{InvalidHost, SSH_PORT, Target, parse_hosts};
use crate::runner::{Attempt, AttemptError};
use crate::shell::execute::text;
use crate::worker::until_store_answers;

/// A target, with its host if it is registered.
type Destination<'a> = (Target, Option<&'a Arc<RegisteredHost>>);

/// The only registered hosts that an attempt can reach, by name.
#[derive(Default)]
pub struct RegisteredHosts {
    by_name: HashMap<String, Arc<RegisteredHost>>,
    /// The hosts, registered or not, that get no route.
    pub(super) withheld: Vec<WithheldHost>,
}

pub struct RegisteredHost {
    services: Arc<Services>,
    pub host: Host,
    pub key: Option<Credential>,
    /// Set if the parameters choose a port or a jump host. What answers there says nothing about the host's key.
    is_redirected: bool,
}

impl RegisteredHosts {
    /// Returns the hosts that an attempt may log in to, with their current keys.
    pub async fn of_attempt(run: &Attempt<'_>, parameters: &Object) -> Result<Self, AttemptError> {
        let read = Box::pin(until_store_answers(&run.stop, || Self::new(run.services, &run.hosts, parameters))).await;
        Ok(read.ok_or_else(|| AttemptError::new("the session ended before the start"))??)
    }

    pub async fn new(
        services: &Arc<Services>,
        hosts: &PermittedHosts,
        parameters: &Object,
    ) -> Result<Self, DomainError> {
        let (mut keys, mut all) = (HashMap::new(), HashMap::new());
        let has_port = parameters.get("port").is_some_and(|port| !port.is_null() && *port != SSH_PORT);
        for host in hosts.iter().cloned() {
            require_no_other_login(&host, parameters)?;
            if let Some(name) = host.key.as_ref().filter(|name| !keys.contains_key(*name)) {
                let private = vec![Arc::new(ssh_keys::private_key(services, name).await?)];
                keys.insert(name.clone(), Credential::Keys(Arc::new(Keys { private, ..Keys::default() })));
            }
            let key = host.key.as_ref().and_then(|name| keys.get(name)).cloned();
            let is_redirected = text(parameters, "bastion_host").is_some() || (has_port && host.login.port.is_none());
            all.insert(
                host.name.clone(),
                Arc::new(RegisteredHost { services: services.clone(), host, key, is_redirected }),
            );
        }
        Ok(Self { by_name: all, withheld: hosts.withheld().to_vec() })
    }

    fn get(&self, item: HostItem<'_>) -> Option<&Arc<RegisteredHost>> {
        if let HostItem::Included(Selector::Host(name)) = item { self.by_name.get(name) } else { None }
    }

    /// Returns `true` if no host of the list needs the node's credentials.
    pub fn have_keys_for(&self, list: &str) -> bool {
        !self.by_name.is_empty()
            && HostItem::split(list).all(|item| self.get(item).is_some_and(|host| host.key.is_some()))
    }

    /// Parses the parameter `hosts`. A plain item never gets a registered host's key, whatever its name or label is.
    pub(super) fn targets(&self, list: &str) -> Result<Vec<Destination<'_>>, InvalidHost> {
        let mut targets = Vec::new();
        for item in list.split(',').map(str::trim) {
            let Some(selector) = Selector::parse(item) else {
                targets.extend(parse_hosts(item)?.into_iter().map(|target| (target, None)));
                continue;
            };
            let registered =
                self.get(HostItem::Included(selector)).ok_or_else(|| InvalidHost::Unselected(item.to_owned()))?;
            let Host { name, login, .. } = &registered.host;
            let host = registered.host.address().to_owned();
            targets.push((
                Target { user: login.user.clone(), host, port: login.port, label: Some(name.clone()) },
                Some(registered),
            ));
        }
        Ok(targets)
    }
}

impl RegisteredHost {
    /// Returns `true` if the key isn't trusted, but the host may also have the trusted one. There are two such cases. A
    /// fingerprint alone doesn't tell its key's type, so the node may have asked for the wrong type. A host also
    /// presents a certificate before any plain key.
    pub fn may_have_other_key(&self, key: &HostKey, is_certificate: bool) -> bool {
        let trusted = &self.host.host_keys;
        let may_differ = |own: &HostKey| own.algorithm.is_none() || (is_certificate && own.algorithm != key.algorithm);
        trusted.iter().all(|own| own.fingerprint != key.fingerprint) && trusted.iter().any(may_differ)
    }

    /// Checks a key against the trusted ones. `in_files` is the verdict of the files of known hosts, which counts for a host
    /// that has none yet.
    pub async fn check(&self, key: HostKey, in_files: Result<(), HostKeyError>) -> Result<(), HostKeyError> {
        let Host { name, login, host_keys, rejected_key, .. } = &self.host;
        let mut trusted = host_keys.clone();
        if !self.is_redirected && (!trusted.contains(&key) || rejected_key.is_some()) {
            trusted = Box::pin(trust::on_presented(&self.services, name, login, &key, in_files.is_ok())).await?;
        } else if trusted.iter().any(|own| own.fingerprint == key.fingerprint && own.algorithm.is_none()) {
            Box::pin(trust::record_algorithm(&self.services, name, &key)).await?;
        }
        let reason = match (trusted.first(), in_files) {
            _ if trusted.iter().any(|trusted| trusted.fingerprint == key.fingerprint) => return Ok(()),
            (Some(other), _) => {
                format!("has changed: it is now {}, but Squall trusts {}", key.fingerprint, other.fingerprint)
            }
            (None, Err(HostKeyError::Changed { file, .. })) => {
                format!("has changed: {} is not the one in {}", key.fingerprint, file.display())
            }
            (None, _) => format!("{} isn't trusted yet", key.fingerprint),
        };
        Err(HostKeyError::Untrusted { host: name.clone(), reason, fingerprint: key.fingerprint })
    }
}

/// A kept connection isn't reused once other keys are trusted.
impl PartialEq for RegisteredHost {
    fn eq(&self, other: &Self) -> bool {
        (self.host.id, &self.host.host_keys) == (other.host.id, &other.host.host_keys)
    }
}

impl fmt::Debug for RegisteredHost {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.host.name)
    }
}
