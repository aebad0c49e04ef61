//! Warnings for an administrator whose change of a host leaves it with less protection.

use domain::Services;
use domain::hosts::protection_gaps::{self, Estate};
use model::{Host, Policy};

use crate::http::Result;

/// `old` and `new` are the host before and after the change.
pub(super) async fn warnings(services: &Services, old: Option<&Host>, new: Option<&Host>) -> Result<Vec<String>> {
    let policies = Vec::from_iter(services.catalog.host_policies().await?.iter().map(|policy| Policy::clone(policy)));
    if policies.is_empty() {
        return Ok(Vec::new());
    }
    let mut others = Vec::<Host>::new();
    for host in old.into_iter().chain(new) {
        for other in domain::hosts::known_as(services, &[host.address()]).await?.into_values() {
            if other.name != host.name && others.iter().all(|known| known.name != other.name) {
                others.push(other);
            }
        }
    }
    let with = |host: Option<&Host>| Vec::from_iter(others.iter().chain(host).cloned());
    let gaps = protection_gaps::between(
        Estate { hosts: &with(old), policies: &policies },
        Estate { hosts: &with(new), policies: &policies },
    );
    Ok(protection_gaps::summarize(&gaps))
}
