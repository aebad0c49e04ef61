//! Runs that a node of release 0.2.0 has left `applying` or `rolling_back`. It changes packs and settings before its
//! commit, so those runs may have to be undone. Each step can be repeated.

use domain::{Result, Services};
use model::pack::apply::{Journal, PackStep};
use model::{ConfigSchema, Pack, ResourceOrigin};
use store::{Batch, Query};

use super::{registered_kinds, settings};
use crate::install::nodes::sync;
use crate::install::{InstallContext, change, history};
use crate::registration::overrides::Overrides;
use crate::registration::pack_resource::PackResource;
use crate::registration::register::{RegisterOptions, RegisterRequest, register_with};
use crate::registration::registration_plan::RegistrationPlan;
use crate::registration::removal;
use crate::registration::unregister::delete_all;
use crate::registration::upsert::upsert;
use crate::revisions::{activation, blobs};

/// Returns the writes that commit a run; `None` if its packs aren't registered.
pub async fn remaining_writes(services: &Services, journal: &mut Journal) -> Result<Option<Batch>> {
    let (mut batch, mut is_registered) = (settings::forward(services, &journal.late).await?, journal.packs.is_empty());
    for step in &journal.packs {
        let stored = activation::stored_deployment(services, &step.pack).await?;
        let is_new = |now: &model::PackDeployment| now.content == step.content && Some(now) != step.before.as_ref();
        let Some(mut stored) = stored.filter(|now| is_new(now)) else { continue };
        // No pack loses its entry before all are registered.
        is_registered |= stored.doc.registering.take().is_none();
        batch.update(&stored);
        settings::record_deployment(&mut journal.record, &stored);
        let former = history::of_pack(services, &step.pack).await?;
        let latest = former.first().map(|revision| revision.content);
        if let Some(before) = step.before.clone().filter(|before| Some(before.content) != latest) {
            batch.insert(&history::to_revision(before, &former, services.now()));
        }
    }
    Ok(is_registered.then_some(batch))
}

/// Restores and registers the previous revisions. Returns the reasons why files were skipped.
pub async fn restore_packs(context: &InstallContext, steps: &[PackStep]) -> Result<Vec<String>> {
    let (services, mut options) = (&*context.services, RegisterOptions::default());
    for step in steps {
        let now = activation::desired_deployment(services, &step.pack).await?;
        if now != step.before && now.is_none_or(|now| now.content != step.content) {
            // Another request has changed the pack since, which stays.
            continue;
        }
        if step.was_registered {
            let overrides = Overrides::from_store(services, &step.pack).await?;
            options.overrides.insert(step.pack.clone(), overrides.with_pinned(step.switched.clone()));
        } else {
            Box::pin(unregister(services, step)).await?;
        }
        if let Some(before) = &step.before {
            upsert(services, &Query::eq("pack", step.pack.as_str()), before.clone()).await?;
            blobs::drop_blob(services, step.content).await;
            sync::ensure_deployed(context, &step.pack).await?;
        } else {
            change::withdraw(services, &step.pack).await?;
            sync::remove_if_withdrawn(context, &step.pack).await?;
        }
    }
    let packs = Some(options.overrides.keys().cloned().collect());
    let request = RegisterRequest { packs, kinds: Some(registered_kinds()), fail_on_failure: false };
    Ok(register_with(services, &request, &options).await?.skipped)
}

/// Removes a new pack from the store. Resources that were created under its name through the API stay.
async fn unregister(services: &Services, step: &PackStep) -> Result<()> {
    let mut plan = RegistrationPlan::default();
    (plan.pack, plan.dropped) = (step.pack.clone(), PackResource::stored(services, &step.pack, None).await?);
    plan.dropped.retain(|one| step.added.contains(&(one.kind(), one.reference().to_owned())));
    removal::before(services, &plan).await?;
    removal::after(services, &plan, None).await?;
    removal::clean_up(services, &plan).await?;
    let of_pack = Query::eq("pack", step.pack.as_str());
    delete_all::<ResourceOrigin>(services, &of_pack).await?;
    delete_all::<ConfigSchema>(services, &of_pack).await?;
    delete_all::<Pack>(services, &Query::eq("ref", step.pack.as_str())).await
}
