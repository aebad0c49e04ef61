//! Checks that the node can resolve the references to external secrets.

use std::collections::BTreeMap;

use api::secret_references::{CheckSecretReferences, SecretReferenceCheck};

use super::Finding;
use crate::api_client::ApiClient;

const TOPIC: &str = "secret references";

/// Returns one failure for each cause, and nothing if there are no references.
pub(super) async fn check(api: &ApiClient) -> Vec<Finding> {
    let checks = match api.call(CheckSecretReferences).await {
        Ok(checks) => checks.references,
        Err(error) => {
            return vec![Finding::warning(
                TOPIC,
                format!("not checked: {error:#}"),
                "Try again when the node is ready.",
            )];
        }
    };
    let (count, mut failures) = (checks.len(), BTreeMap::<String, Vec<String>>::new());
    for SecretReferenceCheck { used_by, reference, error, .. } in checks {
        if let Some(error) = error {
            let place = format!("Affects {} in {used_by}.", reference.as_deref().unwrap_or("the references"));
            failures.entry(error).or_default().push(place);
        }
    }
    if failures.is_empty() && count > 0 {
        return vec![Finding::ok(TOPIC, format!("{count} checked, all readable"))];
    }
    let failure = |(error, places): (String, Vec<String>)| {
        Finding::failure(TOPIC, format!("can't read a secret: {error}"), places.join("\n      "))
    };
    failures.into_iter().map(failure).collect()
}
