//! Returns a pack to its previous revision with nothing but the journal. Each step can be repeated.

use domain::{Result, Services};
use model::pack::apply::PackStep;
use model::{ConfigSchema, Pack, ResourceOrigin};
use store::Query;

use super::registered_kinds;
use crate::install::nodes::sync;
use crate::install::{InstallContext, history};
use crate::registration::pack_resource::PackResource;
use crate::registration::register::{RegisterRequest, register};
use crate::registration::registration_plan::RegistrationPlan;
use crate::registration::removal;
use crate::registration::unregister::all;
use crate::revisions::activation;

/// How far the installation of a pack has got, judging by its desired revision.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum StepState {
    /// It hasn't begun, or has restored the previous revision.
    Previous,
    Registering,
    Active,
    /// Another request has changed the pack since, which stays.
    Superseded,
}

pub async fn state_of(services: &Services, step: &PackStep) -> Result<StepState> {
    Ok(match activation::desired_deployment(services, &step.pack).await? {
        now if now == step.before => StepState::Previous,
        Some(now) if now.content == step.content && now.registering.is_some() => StepState::Registering,
        Some(now) if now.content == step.content => StepState::Active,
        _ => StepState::Superseded,
    })
}

/// Restores the pack's files. A pack that the run has added is removed.
pub async fn restore_files(context: &InstallContext, step: &PackStep) -> Result<()> {
    let services = &context.services;
    if !step.was_registered {
        Box::pin(unregister(services, step)).await?;
    }
    if let Some(before) = &step.before {
        activation::restore(services, before).await?;
        return Ok(Box::pin(sync::deploy_pack(context, before)).await?);
    }
    activation::withdraw(services, &step.pack).await?;
    Ok(sync::remove_if_withdrawn(context, &step.pack).await?)
}

async fn added_resources(services: &Services, step: &PackStep) -> Result<Vec<PackResource>> {
    let mut added = PackResource::stored(services, &step.pack, None).await?;
    added.retain(|one| step.added.contains(&(one.kind(), one.reference().to_owned())));
    Ok(added)
}

/// Removes a new pack from the store. Resources that were created under its name through the API stay.
async fn unregister(services: &Services, step: &PackStep) -> Result<()> {
    let mut plan = RegistrationPlan::default();
    (plan.pack, plan.dropped) = (step.pack.clone(), added_resources(services, step).await?);
    removal::before(services, &plan).await?;
    removal::after(services, &plan, None).await?;
    removal::clean_up(services, &plan).await?;
    let of_pack = Query::eq("pack", step.pack.as_str());
    all::<ResourceOrigin>(services, &of_pack).await?;
    all::<ConfigSchema>(services, &of_pack).await?;
    all::<Pack>(services, &Query::eq("ref", step.pack.as_str())).await
}

/// Adds the previous revision to the pack's history, unless the interrupted installation has got that far.
pub async fn keep_previous_revision(services: &Services, step: &PackStep) -> Result<()> {
    let latest = history::of_pack(services, &step.pack).await?.first().map(|revision| revision.content);
    let missing = step.before.clone().filter(|before| Some(before.content) != latest);
    activation::retire(services, &step.pack, missing).await;
    Ok(())
}

/// Registers the restored files, of all packs together because they may use each other's triggers. Returns the reasons
/// why files were skipped.
pub async fn restore_resources(services: &Services, steps: &[PackStep]) -> Result<Vec<String>> {
    let packs = steps.iter().filter(|step| step.was_registered).map(|step| step.pack.clone()).collect();
    let request = RegisterRequest { packs: Some(packs), kinds: Some(registered_kinds()), fail_on_failure: false };
    Ok(register(services, &request).await?.skipped)
}
