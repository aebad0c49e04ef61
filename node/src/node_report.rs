//! Reports this node's process: its addresses to the registry of services, and its key file to the change of the key.

use std::collections::BTreeMap;

use domain::Services;
use model::{NodeReport, RbacObstacle, Resource, ServiceAddress, Versioned};
use store::{StoreError, StoreExt};

use crate::config::{Config, Role, hostname};
use crate::listen::Addresses;

/// Stores this node's report. A failure is merely logged: without it, the registry lacks addresses, and the datastore's
/// key can't be changed.
pub async fn publish_node_report(
    services: &Services,
    config: &Config,
    node: &str,
    addresses: &Addresses,
    rbac_obstacle: Option<RbacObstacle>,
) {
    let listens = if config.node.has(Role::Api) { listens(addresses) } else { BTreeMap::new() };
    let id = NodeReport::derive_id(node);
    let key_file = services.crypto.as_ref().map(|crypto| crypto.key_file().fingerprint()).unwrap_or_default();
    let (node, pid) = (node.to_owned(), std::process::id());
    let report = NodeReport { id, node, hostname: hostname(), pid, listens, key_file, rbac_obstacle };
    if let Err(error) = replace(services, report).await {
        tracing::warn!(%error, "can't add this node's process to the service registry");
    }
}

/// Adds the current key file to the stored report. Returns `false` if there is no report yet.
pub async fn report_key_file(services: &Services, node: &str, fingerprint: &str) -> Result<bool, StoreError> {
    let Some(mut report) = services.store.read::<NodeReport>(NodeReport::derive_id(node)).await? else {
        return Ok(false);
    };
    if report.key_file != fingerprint {
        fingerprint.clone_into(&mut report.doc.key_file);
        services.store.update(report).await?;
    }
    Ok(true)
}

/// Stores a document in place of the one with its id, if there is one.
pub async fn replace<T: Resource>(services: &Services, doc: T) -> Result<(), StoreError> {
    match services.store.read::<T>(doc.id()).await? {
        Some(old) => services.store.update(Versioned { rev: old.rev, doc }).await.map(drop),
        None => services.store.insert(&doc).await,
    }
}

fn listens(addresses: &Addresses) -> BTreeMap<String, ServiceAddress> {
    let Addresses { combined, auth, api, stream, tls, .. } = *addresses;
    let own = [("api", api), ("auth", auth), ("stream", stream)];
    let found = own.into_iter().filter_map(|(service, own)| {
        let plain = own.or(combined).map(|at| ServiceAddress { at, tls: false });
        Some((service.to_owned(), plain.or(tls.map(|at| ServiceAddress { at, tls: true }))?))
    });
    found.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_service_has_its_own_port_or_the_common_one() {
        let at = |port: u16| Some(([127, 0, 0, 1], port).into());
        let of = |addresses: Addresses, service: &str| {
            listens(&addresses).get(service).map(|listens| (listens.at.port(), listens.tls))
        };
        let both = Addresses { combined: at(1), api: at(2), tls: at(3), ..Addresses::default() };
        assert_eq!((of(both.clone(), "api"), of(both, "auth")), (Some((2, false)), Some((1, false))));
        let safe = Addresses { tls: at(3), ..Addresses::default() };
        assert_eq!(of(safe, "stream"), Some((3, true)));
        assert_eq!(of(Addresses::default(), "stream"), None);
    }
}
