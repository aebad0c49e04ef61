//! Detection of rotated external secrets. A sensor gets its configuration only at its start.

use std::sync::Arc;
use std::time::Duration;

use domain::Services;
use domain::secrets::external_secrets::SecretValues;

const MIN_CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// Waits until a secret has another value than the sensor was given. While one can't be read, the sensor keeps running.
pub async fn changed_secret(services: Arc<Services>, pack: &str, given: SecretValues) {
    if given.is_empty() {
        return std::future::pending().await;
    }
    loop {
        tokio::time::sleep(services.secret_resolver.options().cache_ttl.max(MIN_CHECK_INTERVAL)).await;
        if SecretValues::fetch(&services, pack, given.references()).await.is_ok_and(|current| current != given) {
            return;
        }
    }
}
