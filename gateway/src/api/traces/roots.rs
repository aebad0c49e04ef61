//! Search for the executions and trigger instances with which traces start.

use api::traces::{TraceComponent, TraceListQuery};
use model::execution::trace::{EXECUTION_TAG_PREFIX, TRIGGER_INSTANCE_TAG_PREFIX};
use model::{Execution, Id, Resource, RuleEnforcement, Timestamp, TriggerInstance};
use store::{Condition, Order, Query as Find, StoreExt};

use super::components::Viewer;
use crate::api::executions::visibility;
use crate::http::pages::{MAX_COUNTED, summaries};
use crate::http::query::ids;
use crate::http::{Page, RequestContext, Result, too_long};
use crate::lookup;

/// Start of a trace: an execution or a trigger instance.
#[derive(Debug)]
pub struct Root {
    pub id: Id,
    pub start: Timestamp,
    pub tag: String,
    /// The root itself is one of these two, if the caller may see it.
    pub execution: Option<TraceComponent>,
    pub instance: Option<TraceComponent>,
}

impl Root {
    fn of_execution(viewer: &Viewer<'_>, row: &Execution) -> Self {
        let execution = viewer.execution(row);
        Self { id: row.id, start: row.start_timestamp, tag: row.trace_tag(), execution, instance: None }
    }

    fn of_instance(viewer: &Viewer<'_>, row: &TriggerInstance) -> Self {
        let instance = viewer.instance(row);
        Self { id: row.id, start: row.occurrence_time, tag: row.trace_tag(), execution: None, instance }
    }
}

/// Returns the document that starts the trace with this id, if the caller may see it. Under isolation nobody sees
/// trigger instances.
pub async fn read(viewer: &Viewer<'_>, id: Id) -> Result<Option<Root>> {
    let ctx = viewer.ctx;
    let store = &ctx.services().store;
    if let Some(execution) = store.read::<Execution>(id).await? {
        let seen = execution.is_trace_root() && ctx.isolated_user().is_none_or(|user| execution.user() == Some(user));
        return Ok(seen.then(|| Root::of_execution(viewer, &execution)));
    }
    if ctx.isolated_user().is_some() {
        return Ok(None);
    }
    let instance = store.read::<TriggerInstance>(id).await?;
    Ok(instance.filter(|instance| instance.is_trace_root()).map(|row| Root::of_instance(viewer, &row)))
}

/// Returns the conditions of a request, which apply to both collections.
async fn wanted(ctx: &RequestContext, query: &TraceListQuery) -> Result<Vec<Condition>> {
    let store = &ctx.services().store;
    let mut conds = vec![Condition::Present("trace_start")];
    conds.extend(ids("id", query.list.id.as_deref().unwrap_or_default())?.map(Condition::IdIn));
    if let Some(text) = query.execution.as_deref() {
        let execution = lookup::by_id::<Execution>(ctx.services(), text).await?;
        conds.push(Condition::IdIn(execution.iter().map(|execution| execution.trace_id()).collect()));
    }
    if let Some(text) = query.trigger_instance.as_deref() {
        let instance = lookup::by_id::<TriggerInstance>(ctx.services(), text).await?;
        conds.push(Condition::IdIn(instance.iter().map(|instance| instance.trace_id()).collect()));
    }
    if let Some(rule) = query.rule.as_deref() {
        let matches =
            Find::eq("rule_id", rule).order(Order::Desc("enforced_at")).limit(ctx.gateway.options.limits.max_rows);
        let instances =
            summaries(ctx.services(), matches, |row: RuleEnforcement| Some(row.trigger_instance_id)).await?;
        let instances = Find::filter(Condition::IdIn(instances));
        let traces = summaries(ctx.services(), instances, |row: TriggerInstance| Some(row.trace_id())).await?;
        conds.push(Condition::IdIn(traces));
    }
    if let Some(tag) = query.trace_tag.as_deref() {
        // Generated tags are not indexed, but contain the id of the document that they belong to.
        if let Some(id) = tag.strip_prefix(TRIGGER_INSTANCE_TAG_PREFIX).and_then(|id| id.parse::<Id>().ok()) {
            conds.push(Condition::IdIn(vec![id]));
        } else if let Some(liveaction) = tag.strip_prefix(EXECUTION_TAG_PREFIX).filter(|id| id.parse::<Id>().is_ok()) {
            let execution = store.find_first::<Execution>(&Find::eq("liveaction", liveaction)).await?;
            conds.push(Condition::IdIn(execution.iter().map(|execution| execution.id).collect()));
        } else {
            conds.push(Condition::Eq("trace_tag", tag.into()));
        }
    }
    Ok(conds)
}

/// Returns a page of traces, and their total number.
pub async fn find(viewer: &Viewer<'_>, query: &TraceListQuery, page: Page) -> Result<(Vec<Root>, u64)> {
    let ctx = viewer.ctx;
    let conds = wanted(ctx, query).await?;
    let ascending = query.sort_asc.is_some();
    let store = &ctx.services().store;
    let max = ctx.gateway.options.limits.max_rows;
    let order = |field| vec![if ascending { Order::Asc(field) } else { Order::Desc(field) }];
    // One more than may be returned, to notice when there are more.
    let limit = page.limit.unwrap_or(u64::MAX).min(max.saturating_add(1));
    let mut events = Find { conds, order: order("trace_start"), limit: Some(limit), ..Find::all() };
    let mut executions = events.clone();
    if let Some(of_teams) = &viewer.events {
        executions.conds.push(Condition::Absent("parent"));
        executions.conds.extend(visibility::conditions(ctx, &executions.conds).await?);
        events.conds.extend(of_teams.conditions());
        // The same times, under the names that the indexes for these conditions have.
        (executions.order, events.order) = (order("start_timestamp"), order("occurrence_time"));
    }
    let counted = page.offset.saturating_add(MAX_COUNTED);
    let (instances, of_instances) = if let Some(user) = ctx.isolated_user() {
        executions = executions.and(Condition::Eq("user", user.into())).offset(page.offset);
        (Vec::new(), 0)
    } else {
        executions.offset = before(ctx, &executions, &events, page.offset, ascending).await?;
        events.offset = page.offset - executions.offset;
        (
            summaries(ctx.services(), events.clone(), |row| Some(Root::of_instance(viewer, &row))).await?,
            store.count_up_to(TriggerInstance::COLLECTION, &events, counted).await?,
        )
    };
    let of_executions = store.count_up_to(Execution::COLLECTION, &executions, counted).await?;
    let mut roots = summaries(ctx.services(), executions, |row| Some(Root::of_execution(viewer, &row))).await?;
    roots.extend(instances);
    // Traces with the same time stay in this order, on which `before` relies.
    match ascending {
        true => roots.sort_by_key(|root| root.start),
        false => roots.sort_by_key(|root| std::cmp::Reverse(root.start)),
    }
    if limit > max && roots.len() as u64 > max {
        return Err(too_long(max));
    }
    Ok((Page { limit: page.limit, offset: 0 }.cut(roots), of_executions + of_instances))
}

/// Returns how many of the first `offset` traces start with executions. Both collections are sorted, so reading a few
/// single documents is enough. For each of them a store may have to skip all documents before it.
async fn before(ctx: &RequestContext, executions: &Find, events: &Find, offset: u64, ascending: bool) -> Result<u64> {
    let store = &ctx.services().store;
    let at = |find: &Find, offset: u64| find.clone().limit(1).offset(offset);
    let (mut least, mut most) = (0, offset);
    while least < most {
        let middle = least + (most - least) / 2;
        let execution = store.find_first::<Execution>(&at(executions, middle)).await?.map(|row| row.start_timestamp);
        let instance =
            store.find_first::<TriggerInstance>(&at(events, offset - middle - 1)).await?.map(|row| row.occurrence_time);
        let is_first = match (execution, instance) {
            (Some(execution), Some(instance)) if ascending => execution <= instance,
            (Some(execution), Some(instance)) => execution >= instance,
            (execution, _) => execution.is_some(),
        };
        if is_first { least = middle + 1 } else { most = middle }
    }
    Ok(least)
}
