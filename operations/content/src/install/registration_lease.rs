//! Completion of registrations that were interrupted, because a node was lost while it registered a pack, or two nodes
//! changed one pack at once. [`PackDeployment`] records that a registration is under way, and when its lease was last
//! renewed. A node that finds the lease expired registers the content again, which does no harm.

use std::convert::Infallible;
use std::time::Duration;

use domain::Services;
use domain::storage::conflict_retries::ConflictRetries;
use model::{PackDeployment, RegistrationLease, Timestamp, Versioned};
use store::{Batch, Query, StoreError, StoreExt};

use crate::error::Result;
use crate::kind::Kind;
use crate::registration::register::{RegisterOptions, RegisterRequest, register_with};

/// Time without a renewal after which a registration is considered lost.
const REGISTRATION_LEASE_TTL: Duration = Duration::from_secs(30);

const LEASE_RENEWAL_INTERVAL: Duration = Duration::from_secs(10);

/// Start of a registration that has to be repeated: it is considered lost from the beginning.
const ALREADY_EXPIRED: Timestamp = Timestamp::from_micros(0);

/// Creates the record of a registration that is under way until [`end_lease`]. A pack that is only downloaded has one
/// as well, with nothing to register, because that may fail, too.
pub(super) fn start_lease(
    services: &Services,
    request: Option<&RegisterRequest>,
    options: &RegisterOptions,
) -> RegistrationLease {
    let names = |kinds: &Vec<Kind>| kinds.iter().map(|kind| kind.name().to_owned()).collect();
    let kinds = request.map_or(Some(Vec::new()), |request| request.kinds.as_ref().map(names));
    RegistrationLease {
        kinds,
        renewed_at: services.now(),
        removes_dropped: !options.keep_removed,
        keeps_disabled: options.keep_disabled,
    }
}

pub(super) fn is_lease_expired(deployment: &PackDeployment, now: Timestamp) -> bool {
    deployment.registering.as_ref().is_some_and(|begun| begun.renewed_at.saturating_add(REGISTRATION_LEASE_TTL) <= now)
}

/// Keeps renewing the registrations of the installation that started at `installed_at`. However long it takes, no other
/// node may complete it, because that would mark it as successful. Never returns.
pub(super) async fn keep_alive(services: &Services, packs: &[String], installed_at: Timestamp) -> Infallible {
    loop {
        tokio::time::sleep(LEASE_RENEWAL_INTERVAL).await;
        for pack in packs {
            if let Err(error) = renew_lease(services, pack, installed_at).await {
                tracing::warn!(pack, %error, "other nodes may consider the pack's installation abandoned");
            }
        }
    }
}

pub(super) async fn renew_lease(services: &Services, pack: &str, installed_at: Timestamp) -> Result<()> {
    change(services, pack, |now| {
        let is_own = is_of(now, installed_at);
        if let Some(begun) = now.registering.as_mut().filter(|_| is_own) {
            begun.renewed_at = services.now();
        }
    })
    .await
}

/// Returns `true` if the registration that is under way belongs to this installation.
fn is_of(now: &PackDeployment, installed_at: Timestamp) -> bool {
    now.installed_at == installed_at
        && now.registering.as_ref().is_some_and(|begun| begun.renewed_at != ALREADY_EXPIRED)
}

/// Records that `mine` is registered. If another revision has been installed in the meantime, that one has to be
/// registered again, because `mine` may have overwritten its resources.
pub(super) async fn end_lease(services: &Services, mine: &PackDeployment) -> Result<()> {
    change(services, &mine.pack, |now| {
        if now.content != mine.content {
            now.registering = anew();
        } else if is_of(now, mine.installed_at) {
            now.registering = None;
        }
    })
    .await
}

/// Ends a lease, unless another one has taken its place.
pub(super) async fn release(services: &Services, pack: &str, lease: &RegistrationLease) -> Result<()> {
    change(services, pack, |now| drop(now.registering.take_if(|current| current == lease))).await
}

/// Requests that the desired revision is registered again, because the store may contain resources of two revisions.
pub(super) async fn request_registration(services: &Services, pack: &str) -> Result<()> {
    change(services, pack, |now| now.registering = anew()).await
}

const fn anew() -> Option<RegistrationLease> {
    Some(RegistrationLease { kinds: None, renewed_at: ALREADY_EXPIRED, removes_dropped: true, keeps_disabled: false })
}

/// Registers the pack again, unless another node has begun to.
pub(super) async fn take_over_registration(
    services: &Services,
    mut deployment: Versioned<PackDeployment>,
) -> Result<()> {
    let Some(begun) = deployment.doc.registering.as_mut() else { return Ok(()) };
    begun.renewed_at = services.now();
    let kinds = begun.kinds.clone();
    let (keep_removed, keep_disabled) = (!begun.removes_dropped, begun.keeps_disabled);
    let options = RegisterOptions { keep_removed, keep_disabled, ..RegisterOptions::default() };
    let deployment = match services.store.update(deployment).await {
        Ok(deployment) => deployment.doc,
        Err(StoreError::Stale { .. }) => return Ok(()),
        Err(error) => return Err(error.into()),
    };
    let kinds: Option<Vec<Kind>> = kinds.map(|names| names.iter().filter_map(|name| Kind::parse(name)).collect());
    if kinds.as_ref().is_none_or(|kinds| !kinds.is_empty()) {
        tracing::warn!(pack = deployment.pack, "the registration of the pack was interrupted; registering it again");
        let request = RegisterRequest { packs: Some(vec![deployment.pack.clone()]), kinds, fail_on_failure: false };
        register_with(services, &request, &options).await?;
    }
    end_lease(services, &deployment).await
}

async fn change(services: &Services, pack: &str, with: impl Fn(&mut PackDeployment) + Send) -> Result<()> {
    let mut races = ConflictRetries::default();
    loop {
        let Some(mut deployment) = services.store.find_first::<PackDeployment>(&Query::eq("pack", pack)).await? else {
            return Ok(());
        };
        let before = deployment.doc.registering.clone();
        with(&mut deployment.doc);
        if deployment.doc.registering == before {
            return Ok(());
        }
        let mut batch = Batch::new();
        batch.update(&deployment);
        if races.commit(&*services.store, batch, StoreError::is_stale).await? {
            // Other nodes wait for this before they replace local files.
            services.publish_change::<PackDeployment>(deployment.id);
            return Ok(());
        }
    }
}
