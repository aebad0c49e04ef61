//! The secrets of webhooks. External ones outlast an outage of their source, because some senders never retry.

use std::time::Duration;

use domain::secrets::external_secrets::reference;
use domain::{Services, datastore};
use model::trigger::webhook::WebhookSender;
use model::{Scope, WebhookSettings};
use store::{Query, StoreExt};

use super::formats;
use crate::api::webhooks::rejections::NO_SECRET;
use crate::http::{ApiError, Result};

const PREFETCH_INTERVAL: Duration = Duration::from_secs(15);

/// Keeps the external secrets of all webhooks in memory, including those of webhooks that rarely get a delivery.
pub async fn prefetch(services: &Services) {
    while services.secret_resolver.has_sources() {
        // Readiness reports an unavailable store.
        let all = services.store.find_all::<WebhookSettings>(&Query::all()).await.unwrap_or_default();
        for settings in all {
            for key in &settings.secret_keys {
                if settings.enabled
                    && let Ok(Some(reference)) = reference::parse_whole(key)
                {
                    services.secret_resolver.prefetch(&settings.pack, &reference).await;
                }
            }
        }
        tokio::time::sleep(PREFETCH_INTERVAL).await;
    }
}

/// Returns the usable secrets. Without any the answer is 503, so that senders retry until an operator has set one.
pub(super) async fn read(services: &Services, settings: &WebhookSettings) -> Result<Vec<String>> {
    let (mut secrets, mut problems) = (Vec::new(), Vec::new());
    for key in &settings.secret_keys {
        let read = match reference::parse_whole(key) {
            Ok(Some(reference)) => {
                let read = services.secret_resolver.resolve_or_stale(&settings.pack, &reference).await;
                Some(read.map_err(|error| error.to_string()))
            }
            _ => {
                let pair = datastore::get(services, Scope::System, "", key).await?;
                pair.map(|pair| datastore::decrypt_value(services, &pair).map_err(|error| error.to_string()))
            }
        };
        // GitLab's secret may be a token instead of a key.
        let is_malformed =
            |secret: &str| settings.sender != WebhookSender::GitLab && formats::signing_key(settings, secret).is_none();
        let problem = match read {
            None => "the key doesn't exist".to_owned(),
            Some(Err(error)) => error,
            Some(Ok(secret)) if secret.is_empty() => "the value is empty".to_owned(),
            Some(Ok(secret)) if is_malformed(&secret) => match settings.sender {
                WebhookSender::Standard => "the value isn't whsec_ followed by Base64".to_owned(),
                _ => "the value doesn't match key_encoding".to_owned(),
            },
            Some(Ok(secret)) => {
                secrets.push(secret);
                continue;
            }
        };
        tracing::warn!(settings = settings.reference, key, problem, "a webhook's secret can't be used");
        problems.push(problem);
    }
    if secrets.is_empty() {
        return Err(ApiError::unavailable(NO_SECRET).detail(problems.join("; ")));
    }
    Ok(secrets)
}
