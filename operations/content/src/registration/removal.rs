//! Removal of the resources that a pack has dropped.
//!
//! [`before`] and [`after`] belong to the transaction of the registration.

use domain::executions::start::affected::Removal;
use domain::{Result, Services};
use model::{
    Action, ActionAlias, ConfigSchema, Id, PackRemoval, Policy, SensorOutput, SensorType, Trigger, TriggerType,
    WebhookSettings,
};
use store::Query;

use super::pack_resource::PackResource;
use super::registration_plan::RegistrationPlan;
use super::unregister::{delete_all, remove, remove_rule};
use super::{action_shares, former_actions, renamed_routes};

/// Removes the dropped resources whose unique keys, such as the URL of a webhook, their successors may need. Revokes an
/// unfinished removal of the pack.
pub async fn before(services: &Services, plan: &RegistrationPlan) -> Result<()> {
    delete_all::<PackRemoval>(services, &Query::eq("pack", plan.pack.as_str())).await?;
    for resource in &plan.dropped {
        match resource {
            PackResource::Alias(alias) => remove::<ActionAlias>(services, alias.id).await?,
            PackResource::Policy(policy) => remove::<Policy>(services, policy.id).await?,
            PackResource::Webhook(settings) => remove::<WebhookSettings>(services, settings.id).await?,
            PackResource::Sensor(sensor) => remove::<SensorType>(services, sensor.id).await?,
            PackResource::Action(_) | PackResource::Route(_) | PackResource::Rule(_) | PackResource::Trigger(_) => {}
        }
    }
    Ok(())
}

/// Removes the other dropped resources, after the new ones are registered: a renamed rule thus keeps its trigger, with
/// its schedule and its pending events. `revision` has their files.
pub async fn after(services: &Services, plan: &RegistrationPlan, revision: Option<Id>) -> Result<()> {
    for resource in &plan.dropped {
        let reference = resource.reference();
        match resource {
            PackResource::Action(action) => {
                former_actions::keep(services, action, revision, plan.new_name(action), &plan.former_policies).await?;
                action_shares::delete(services, &action.reference).await?;
                remove::<Action>(services, action.id).await?;
            }
            PackResource::Trigger(trigger_type) => {
                delete_all::<Trigger>(services, &Query::eq("type", reference)).await?;
                remove::<TriggerType>(services, trigger_type.id).await?;
            }
            PackResource::Rule(input) => remove_rule(services, input.rule.id).await?,
            PackResource::Route(route) => {
                renamed_routes::replace(services, route, plan.renamed_routes.get(&route.id).map(String::as_str))
                    .await?;
            }
            _ => {}
        }
    }
    match plan.dropped_schema {
        Some(schema) => remove::<ConfigSchema>(services, schema).await,
        None => Ok(()),
    }
}

/// Deletes what only the removed resources needed, after the commit.
pub async fn clean_up(services: &Services, plan: &RegistrationPlan) -> Result<()> {
    for resource in &plan.dropped {
        let reference = resource.reference();
        tracing::info!(kind = resource.kind().as_str(), reference, "removed, because no file defines it any more");
        if matches!(resource, PackResource::Action(_)) {
            Removal::DroppedAction(reference).end_waiting(services).await?;
        }
        if matches!(resource, PackResource::Sensor(_)) {
            delete_all::<SensorOutput>(services, &Query::eq("ref", reference)).await?;
        }
    }
    if !plan.dropped.is_empty() {
        former_actions::prune(services, &plan.pack).await?;
    }
    Ok(())
}
