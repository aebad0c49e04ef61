//! A check of all references in the store.

use std::collections::BTreeMap;

use api::secret_references::SecretReferenceCheck;
use model::{Action, Pack, WebhookSettings};
use serde_json::Value;
use store::{Query, StoreExt};

use crate::rendering::authorship::limited_authors_of_defaults;
use crate::rendering::fixed_settings::PackSettings;
use crate::rendering::pack_config::keys_with_references;
use crate::secrets::external_secrets::values::{References, references_in};
use crate::{Denial, Result, Services};

/// A place that contains references.
struct Usage {
    pack: String,
    place: String,
    references: Result<References>,
}

/// Checks that this node can resolve each reference now.
pub async fn check_references(services: &Services) -> Result<Vec<SecretReferenceCheck>> {
    let mut checks = Vec::new();
    // An unavailable source is asked once, because each request may last until its timeout.
    let mut outages = BTreeMap::new();
    for Usage { pack, place, references } in usages(services).await? {
        let check =
            |reference, error| SecretReferenceCheck { pack: pack.clone(), used_by: place.clone(), reference, error };
        if let Err(error) = &references {
            checks.push(check(None, Some(error.to_string())));
        }
        for reference in references.unwrap_or_default() {
            let mut error = outages.get(&reference.source).cloned();
            if error.is_none()
                && let Err(cause) = services.secret_resolver.check(&pack, &reference).await
            {
                if cause.is_transient() {
                    outages.insert(reference.source, cause.to_string());
                }
                error = Some(cause.to_string());
            }
            checks.push(check(Some(reference.to_string()), error));
        }
    }
    Ok(checks)
}

async fn usages(services: &Services) -> Result<Vec<Usage>> {
    let mut found = Vec::new();
    let mut add = |pack: &str, place: String, references: Result<References>| {
        if !references.as_ref().is_ok_and(References::is_empty) {
            found.push(Usage { pack: pack.to_owned(), place, references });
        }
    };
    for pack in services.store.find_all::<Pack>(&Query::all()).await? {
        for (key, value) in keys_with_references(services, PackSettings::current(&pack.reference)).await? {
            add(&pack.reference, format!("key \"{key}\" of pack {}", pack.reference), references_in([&value]));
        }
    }
    let mut after = None;
    while let Some(page) = services.store.next_page::<Action>(Query::all(), &mut after).await? {
        for action in page {
            let mut references = references_in(action.parameters.values().map(|schema| &schema["default"]));
            if references.as_ref().is_ok_and(|references| !references.is_empty())
                && let Some(author) = limited_authors_of_defaults(services, &action).await?.first()
            {
                references = Err(Denial::LimitedAuthor(author.to_string()).into());
            }
            if action.enabled {
                add(&action.pack, format!("action {}", action.reference), references);
            }
        }
    }
    for webhook in services.store.find_all::<WebhookSettings>(&Query::all()).await? {
        if webhook.enabled {
            let keys = Value::from(webhook.secret_keys.clone());
            add(&webhook.pack, format!("webhook {}", webhook.reference), references_in([&keys]));
        }
    }
    for route in services.catalog.routes().await?.iter().filter(|route| route.enabled) {
        add(&route.pack, format!("route {}", route.reference), references_in([&route.templates()]));
    }
    Ok(found)
}
