//! A renamed route keeps its id, and with it its messages and incidents.

use std::collections::HashMap;

use domain::{Result, Services};
use model::route::RouteEvent;
use model::{Id, Route};
use store::{Query, StoreExt};

use super::pack_resource::PackResource;
use super::unregister::remove;
use super::upsert::upsert;

/// Signs that two routes are the same one, the strongest first.
const SIGNS: [fn(&Route, &Route) -> bool; 3] = [
    |old, new| old.templates() == new.templates() && selects_same(old, new),
    |old, new| old.metadata_file == new.metadata_file,
    |old, new| old.templates() == new.templates(),
];

fn selects_same(old: &Route, new: &Route) -> bool {
    old.events == new.events && old.packs == new.packs && old.actions == new.actions
}

fn routes(resources: &[PackResource]) -> impl Iterator<Item = &Route> {
    resources.iter().filter_map(|resource| match resource {
        PackResource::Route(route) => Some(&**route),
        _ => None,
    })
}

/// Returns the refs of the added routes that take the places of dropped ones, by the ids of those.
pub(super) fn find(dropped: &[PackResource], added: &[PackResource]) -> HashMap<Id, String> {
    let (mut new_refs, mut candidates) = (HashMap::new(), Vec::from_iter(routes(added)));
    let mut unmatched = Vec::from_iter(routes(dropped));
    for is_same in SIGNS {
        unmatched.retain(|old| {
            let Some(index) = candidates.iter().position(|new| is_same(old, new)) else { return true };
            new_refs.insert(old.id, candidates.remove(index).reference.clone());
            false
        });
    }
    new_refs
}

/// Returns a warning for each dropped route that loses something, because no other takes its place.
pub(super) async fn warnings(
    services: &Services,
    dropped: &[PackResource],
    new_refs: &HashMap<Id, String>,
) -> Result<Vec<String>> {
    let removed = Vec::from_iter(routes(dropped).filter(|route| !new_refs.contains_key(&route.id)));
    let mut warnings = Vec::new();
    for route in removed {
        let waiting = domain::outbox::status(services, route.id).await?.waiting;
        if waiting > 0 || route.reports(RouteEvent::Recovered) {
            warnings.push(format!(
                "Removing the route {} leaves its waiting messages ({waiting} now) undelivered, and it won't report \
                 the recovery of jobs that are failing.",
                route.reference
            ));
        }
    }
    Ok(warnings)
}

/// Gives a dropped route's id to the registered route that takes its place. Removes it if there is none.
pub(super) async fn replace(services: &Services, old: &Route, new_ref: Option<&str>) -> Result<()> {
    let new = match new_ref {
        Some(reference) => services.store.find_first::<Route>(&Query::eq("ref", reference)).await?,
        None => None,
    };
    match new {
        // Another registration came first.
        Some(new) if new.id == old.id => Ok(()),
        Some(new) => {
            remove::<Route>(services, new.id).await?;
            upsert(services, &Query::eq("ref", old.reference.as_str()), new.doc).await
        }
        None => remove::<Route>(services, old.id).await,
    }
}
