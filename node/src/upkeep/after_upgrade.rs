//! Steps that follow once all nodes run this release. Until then, any node can go back to an older one.

use std::sync::Arc;
use std::time::Duration;

use bus::ContentChanges;
use content::{Kind, RegisterRequest};
use domain::executions::admit::approval_policy;
use domain::{Feature, Result, Services};
use model::{Host, Pack, Policy, RbacSwitch, Resource, Route, Team, User, WebhookSettings};
use store::{Format, Query, StoreExt};
use tokio::time::{sleep, timeout};

const UPGRADE_CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// Interval between searches for safeguards without an event.
const CHECK_INTERVAL: Duration = Duration::from_secs(30);

/// `is_shared` tells whether other nodes use the store. Never returns.
pub async fn run(services: Arc<Services>, is_shared: bool) {
    while !services.supports(Feature::GUARDED_FORMAT) {
        sleep(UPGRADE_CHECK_INTERVAL).await;
    }
    if is_shared && let Err(error) = complete_packs(&services).await {
        tracing::warn!(%error, "can't complete the packs that older nodes have registered; register them again");
    }
    keep_older_releases_out(&services).await;
    std::future::pending().await
}

/// Registers the kinds of files that an older node has skipped without a word.
async fn complete_packs(services: &Services) -> Result<()> {
    for pack in services.store.find_all::<Pack>(&Query::all()).await? {
        for (kind, folder, collection) in
            [(Kind::Route, "routes/", Route::COLLECTION), (Kind::Webhook, "webhooks/", WebhookSettings::COLLECTION)]
        {
            let has_files = pack.files.iter().any(|file| file.starts_with(folder));
            if has_files && services.store.count(collection, &Query::eq("pack", pack.reference.as_str())).await? == 0 {
                let packs = Some(vec![pack.reference.clone()]);
                let request = RegisterRequest { packs, kinds: Some(vec![kind]), fail_on_failure: false };
                if let Err(error) = content::register(services, &request).await {
                    tracing::info!(pack = pack.reference, folder, %error, "leaving the pack's folder to other nodes");
                }
            }
        }
    }
    Ok(())
}

/// Raises the store's format whenever the data begins to rely on a safeguard that an older release would ignore.
async fn keep_older_releases_out(services: &Services) {
    let watched = [
        RbacSwitch::COLLECTION,
        Team::COLLECTION,
        Host::COLLECTION,
        WebhookSettings::COLLECTION,
        Policy::COLLECTION,
        User::COLLECTION,
    ];
    let mut changes = ContentChanges::new(&*services.bus, &watched.map(|collection| collection.name));
    let mut format = Format::Initial;
    while format < Format::LATEST {
        if let Ok(needed) = needed_format(services, format).await
            && needed > format
        {
            match services.store.set_format(needed).await {
                Ok(()) => format = needed,
                Err(error) => tracing::warn!(%error, "can't raise the store's format yet"),
            }
        }
        let _ = timeout(CHECK_INTERVAL, changes.next()).await;
    }
}

/// Each feature is checked again, because an older node may have joined since.
async fn needed_format(services: &Services, current: Format) -> Result<Format> {
    if services.supports(Feature::HOST_POLICIES) {
        let policies = services.store.find_all::<Policy>(&Query::all()).await?;
        if policies.iter().any(|policy| policy.enabled && policy.host_target().is_some()) {
            return Ok(Format::ProtectedHosts);
        }
    }
    let is_guarded = current == Format::Initial && services.supports(Feature::GUARDED_FORMAT);
    Ok(if is_guarded && has_safeguards(services).await? { Format::Guarded } else { current })
}

/// Returns `true` if some older release would let through what the data forbids.
async fn has_safeguards(services: &Services) -> Result<bool> {
    let (store, all) = (&services.store, Query::all());
    for collection in [RbacSwitch::COLLECTION, Team::COLLECTION, Host::COLLECTION, WebhookSettings::COLLECTION] {
        if store.count_up_to(collection, &all, 1).await? > 0 {
            return Ok(true);
        }
    }
    let guards_starts = |policy: &Policy| policy.is_window() || policy.policy_type == approval_policy::POLICY;
    Ok(store.find_all::<Policy>(&all).await?.iter().any(|policy| guards_starts(policy))
        || store
            .find_all::<User>(&all)
            .await?
            .iter()
            .any(|user| user.account.block.is_some() || user.account.password_hash.is_some()))
}
