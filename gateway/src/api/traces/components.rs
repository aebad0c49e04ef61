//! The executions, trigger instances and rules of traces, with their causes.

use std::collections::HashMap;

use api::traces::{Trace, TraceCause, TraceCauseKind, TraceComponent};
use auth::Permission;
use domain::triggers::{ACTION_TRIGGER, FAILURE_TRIGGER, NOTIFY_TRIGGER};
use model::execution::trace::uid_of;
use model::{Execution, Id, Key, Resource, RuleEnforcement, TriggerInstance, Versioned};
use serde_json::Value;
use store::{Condition, Query as Find, StoreExt};

use super::roots::Root;
use crate::auth::team_events::TeamEvents;
use crate::http::pages::summaries;
use crate::http::{RequestContext, Result};

/// Decides which components a caller sees.
pub struct Viewer<'a> {
    pub ctx: &'a RequestContext,
    /// Set for a caller who sees only the parts of its teams.
    pub events: Option<TeamEvents>,
}

impl<'a> Viewer<'a> {
    pub async fn new(ctx: &'a RequestContext) -> Result<Self> {
        Ok(Self { ctx, events: TeamEvents::of_caller(ctx, Permission::TraceList).await? })
    }

    pub fn execution(&self, row: &Execution) -> Option<TraceComponent> {
        let is_own = self.ctx.isolated_user().is_none_or(|user| row.user() == Some(user));
        (is_own && (self.events.is_none() || self.ctx.can_view(row))).then(|| of_execution(row))
    }

    pub fn instance(&self, row: &TriggerInstance) -> Option<TraceComponent> {
        self.events.as_ref().is_none_or(|events| events.has(row)).then(|| of_instance(row))
    }
}

/// Returns the traces that start with these roots, with everything that belongs to them.
pub async fn assemble(viewer: &Viewer<'_>, mut roots: Vec<Root>) -> Result<Vec<Trace>> {
    let Viewer { ctx, events } = viewer;
    let if_visible = |row: Execution| Some((row.trace_id(), viewer.execution(&row)?));
    let executions = parts_of(ctx, &mut roots, |root| root.execution.take(), if_visible).await?;
    let if_visible = |row: TriggerInstance| Some((row.trace_id(), viewer.instance(&row)?));
    let instances = parts_of(ctx, &mut roots, |root| root.instance.take(), if_visible).await?;
    let trace_of: HashMap<Id, Id> = instances.iter().map(|(trace, instance)| (instance.object_id, *trace)).collect();
    let mut enforcements = matches(ctx, trace_of.keys()).await?;
    enforcements.retain(|row| events.is_none() || ctx.shows_ref(&row.rule.reference));
    let mut executions = by_trace(executions.into_iter());
    let mut instances = by_trace(instances.into_iter());
    let mut rules =
        by_trace(enforcements.iter().filter_map(|row| Some((*trace_of.get(&row.trigger_instance_id)?, of_rule(row)))));
    let trace = |Root { id, start, tag, .. }| Trace {
        id,
        uid: uid_of(id),
        trace_tag: tag,
        start_timestamp: start,
        trigger_instances: instances.remove(&id).unwrap_or_default(),
        rules: rules.remove(&id).unwrap_or_default(),
        action_executions: executions.remove(&id).unwrap_or_default(),
    };
    Ok(roots.into_iter().map(trace).collect())
}

/// Groups components by the id of their trace, and keeps their order.
fn by_trace(components: impl Iterator<Item = (Id, TraceComponent)>) -> HashMap<Id, Vec<TraceComponent>> {
    let mut groups: HashMap<Id, Vec<TraceComponent>> = HashMap::new();
    for (trace, component) in components {
        groups.entry(trace).or_default().push(component);
    }
    groups
}

fn of_execution(row: &Execution) -> TraceComponent {
    let caused_by = match (row.parent, &row.cause) {
        (Some(parent), _) => TraceCause::new(TraceCauseKind::ActionExecution, parent.to_string()),
        (None, Some(cause)) => {
            let rule = row.context.rule.get().and_then(|rule| rule.id.as_deref()).unwrap_or("");
            TraceCause::new(TraceCauseKind::Rule, format!("{rule}:{}", cause.trigger_instance_id))
        }
        (None, None) => TraceCause::default(),
    };
    TraceComponent { object_id: row.id, reference: row.action.clone(), updated_at: row.start_timestamp, caused_by }
}

fn of_instance(row: &TriggerInstance) -> TraceComponent {
    let caused_by = match row.payload.get("execution_id").map(model::Json::into_value) {
        Some(Value::String(id))
            if [ACTION_TRIGGER, FAILURE_TRIGGER, NOTIFY_TRIGGER].contains(&row.trigger.as_str()) =>
        {
            TraceCause::new(TraceCauseKind::ActionExecution, id)
        }
        _ => TraceCause::default(),
    };
    TraceComponent { object_id: row.id, reference: row.trigger.clone(), updated_at: row.occurrence_time, caused_by }
}

fn of_rule(row: &RuleEnforcement) -> TraceComponent {
    TraceComponent {
        object_id: row.rule.id,
        reference: row.rule.reference.clone(),
        updated_at: row.enforced_at,
        caused_by: TraceCause::new(TraceCauseKind::TriggerInstance, row.trigger_instance_id.to_string()),
    }
}

/// Returns the components for the documents that start one of the traces or belong to it, with the ids of their traces,
/// in the order of their time.
async fn parts_of<T: Resource>(
    ctx: &RequestContext,
    roots: &mut [Root],
    of_root: fn(&mut Root) -> Option<TraceComponent>,
    component: impl Fn(T) -> Option<(Id, TraceComponent)>,
) -> Result<Vec<(Id, TraceComponent)>> {
    let traces = Condition::In("trace", roots.iter().map(|root| root.id.into()).collect());
    let members = Find::filter(traces).limit(ctx.gateway.options.limits.max_rows);
    let mut found = summaries(ctx.services(), members, &component).await?;
    found.extend(roots.iter_mut().filter_map(|root| Some((root.id, of_root(root)?))));
    found.sort_by_key(|(_, component)| (component.updated_at, component.object_id));
    Ok(found)
}

/// Returns the rule enforcements of these trigger instances, in the order of their time.
async fn matches(ctx: &RequestContext, ids: impl Iterator<Item = &Id>) -> Result<Vec<Versioned<RuleEnforcement>>> {
    let ids: Vec<Key> = ids.map(|id| Key::from(*id)).collect();
    let find = Find::filter(Condition::In("trigger_instance", ids)).limit(ctx.gateway.options.limits.max_rows);
    let mut rows = ctx.services().store.find_all::<RuleEnforcement>(&find).await?;
    rows.sort_by_key(|row| (row.enforced_at, row.id));
    Ok(rows)
}
