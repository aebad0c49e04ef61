//! Changes of many executions that one request asks for: of all that meet some conditions, or of a list.

use api::executions::{
    BulkCount, BulkMatch, BulkRequest, CountBulkExecutions, CreateBulkOperation, GetBulkOperation, StopBulkOperation,
};
use auth::Permission;
use http::StatusCode;
use model::resource::to_object;
use model::{
    AuditEvent, BulkChange, BulkOperation, Execution, ExecutionContext, Id, Key, Object, Resource, Status, Versioned,
    WorkflowLanguage,
};
use serde::Deserialize;
use serde_json::Value;
use store::{Condition, Order, Query as Find, StoreExt};

use super::change::settle_user;
use super::{conditions, exclusions, visibility};
use crate::http::list::ids_with_prefix;
use crate::http::pages::MAX_COUNTED;
use crate::http::{ApiError, Handler, RequestContext, Response, Result, Spec, body};

const MAX_EXECUTIONS: u64 = 10_000;

/// Executions that a request is about.
struct Selection {
    change: BulkChange,
    /// Those whose status allows the change.
    possible: Find,
    /// Those of them that the caller may change.
    permitted: Find,
    /// Number that the caller expects: nothing is changed if more match by now.
    at_most: Option<u64>,
}

impl Selection {
    async fn parse(ctx: &RequestContext) -> Result<Self> {
        let BulkRequest { change, matching, ids, at_most } = read_body(ctx)?;
        let mut conds = match (matching, ids) {
            (Some(matching), None) => match_conditions(ctx, change, &matching).await?,
            (None, Some(ids)) => vec![Condition::IdIn(parse_ids(&ids)?)],
            _ => return Err(ApiError::bad_request("Specify either \"match\" or \"ids\".")),
        };
        conds.extend(visibility::conditions(ctx, &conds).await?);
        let statuses = Status::ALL.into_iter().filter(|status| is_possible(change, *status));
        conds.push(Condition::In("status", statuses.map(Key::from).collect()));
        if matches!(change, BulkChange::Pause | BulkChange::Resume) {
            let runners = WorkflowLanguage::ALL.map(|language| Key::from(language.runner_type()));
            conds.push(Condition::In("runner", runners.to_vec()));
        }
        let possible = Find { conds, ..Find::default() };
        let permitted = only_permitted(ctx, change, possible.clone()).await?;
        Ok(Self { change, possible, permitted, at_most })
    }
}

/// Returns the request's body, with errors that say more than those of the schema.
fn read_body(ctx: &RequestContext) -> Result<BulkRequest> {
    let body = ctx.parsed_body()?;
    if body["change"].is_string() && BulkChange::deserialize(&body["change"]).is_err() {
        return Err(ApiError::bad_request("\"change\" must be cancel, pause, resume or rerun.").field("change"));
    }
    if let Value::Object(given) = &body["match"] {
        check_match(given)?;
    }
    body::read_as(ctx.route.body_schema(), body)
}

/// Returns 400 for a condition that would be ignored, as the change would then concern more than it seems to.
fn check_match(given: &Object) -> Result<()> {
    let fault = |name: &str, text: &str| ApiError::bad_request(format!("The condition \"{name}\" {text}.")).field(name);
    if let Some((name, _)) = given.iter().find(|(_, value)| value.as_str().is_none_or(str::is_empty)) {
        return Err(fault(name, "is not a string"));
    }
    let known = to_object(&BulkMatch::deserialize(given).map_err(ApiError::bad_request)?);
    given.keys().find(|name| !known.contains_key(*name)).map_or(Ok(()), |name| Err(fault(name, "is unknown")))
}

async fn match_conditions(ctx: &RequestContext, change: BulkChange, matching: &BulkMatch) -> Result<Vec<Condition>> {
    exclusions::check(ctx.services(), &matching.conditions).await?;
    let mut conds = conditions::of(&matching.conditions)?;
    // Stopping a task stops its workflow, whereas a re-run leaves it alone.
    if change != BulkChange::Rerun && matching.conditions.parent.is_none() {
        conds.extend(exclusions::spare_tasks(ctx.services(), &matching.conditions).await?);
    }
    conds.extend(matching.id.as_deref().map(|id| ids_with_prefix(id.trim_end_matches('*'))).transpose()?);
    Ok(conds)
}

fn parse_ids(texts: &[String]) -> Result<Vec<Id>> {
    if texts.len() as u64 > MAX_EXECUTIONS {
        return Err(too_many().field("ids"));
    }
    let ids: Result<Vec<Id>, _> = texts.iter().map(|text| text.parse()).collect();
    ids.map_err(|error| ApiError::bad_request(error).field("ids"))
}

fn too_many() -> ApiError {
    ApiError::bad_request(format!("At most {MAX_EXECUTIONS} executions can be changed by one request."))
}

fn is_possible(change: BulkChange, status: Status) -> bool {
    match change {
        BulkChange::Cancel => status.is_cancelable(),
        BulkChange::Pause => matches!(status, Status::Running | Status::Pausing | Status::Paused),
        BulkChange::Resume => status == Status::Paused,
        BulkChange::Rerun => status.is_completed(),
    }
}

/// Leaves out executions on which the caller lacks a permission.
async fn only_permitted(ctx: &RequestContext, change: BulkChange, mut find: Find) -> Result<Find> {
    let permission = if change == BulkChange::Rerun { Permission::ExecutionView } else { Permission::ExecutionStop };
    find.conds.extend(visibility::permitted(ctx, permission, &find.conds).await?);
    if change == BulkChange::Rerun {
        // A task runs again outside of its workflow, whose permissions then don't cover it.
        let actions = visibility::permitted_actions(ctx, Permission::ActionExecute).await?;
        find.conds.extend(actions.map(|actions| Condition::In("action", actions)));
    }
    Ok(find)
}

impl Handler for CountBulkExecutions {
    const SPEC: Spec =
        Spec::requires("Count the executions that a bulk change would affect.", Permission::ExecutionList)
            .audited_as(AuditEvent::Read);

    async fn handle(self, ctx: RequestContext) -> Result<Response<BulkCount>> {
        let Selection { possible, permitted, .. } = Selection::parse(&ctx).await?;
        let store = &ctx.services().store;
        let count = store.count_up_to(Execution::COLLECTION, &permitted, MAX_COUNTED).await?;
        let all = match possible == permitted {
            true => count,
            false => store.count_up_to(Execution::COLLECTION, &possible, MAX_COUNTED).await?,
        };
        let not_permitted = all.saturating_sub(count);
        Response::json(&BulkCount { count, not_permitted, max: MAX_EXECUTIONS })
    }
}

impl Handler for CreateBulkOperation {
    const SPEC: Spec =
        Spec::requires("Cancel, pause, resume or re-run executions in bulk.", Permission::ExecutionList).strict();

    async fn handle(self, ctx: RequestContext) -> Result<Response<api::executions::BulkOperation>> {
        let Selection { change, permitted, at_most, .. } = Selection::parse(&ctx).await?;
        let services = ctx.services();
        // Of canceled executions, the last begin to wait first: otherwise they would start in place of the others.
        let order = match change {
            BulkChange::Cancel => Order::Desc("start_timestamp"),
            BulkChange::Pause | BulkChange::Resume | BulkChange::Rerun => Order::Asc("start_timestamp"),
        };
        let ids = services.store.ids(Execution::COLLECTION, &permitted.order(order).limit(MAX_EXECUTIONS + 1)).await?;
        if ids.len() as u64 > MAX_EXECUTIONS {
            return Err(too_many());
        }
        if at_most.is_some_and(|most| ids.len() as u64 > most) {
            let fault = format!("The request now matches {} executions. Nothing was changed.", ids.len());
            return Err(ApiError::new(StatusCode::CONFLICT, fault).field("at_most"));
        }
        let (user, now) = (ctx.identity.user.clone(), services.now());
        let mut context = ExecutionContext::default();
        if change == BulkChange::Rerun {
            context.user.set(user.as_str());
            settle_user(&ctx, &user, &mut context).await?;
        }
        let mut operation = BulkOperation {
            id: ctx.derived_id.unwrap_or_else(|| Id::fresh(now)),
            change,
            user,
            context,
            created_at: now,
            ended_at: None,
            total: ids.len() as u64,
            remaining: ids,
            changed: 0,
            failed: 0,
            failures: Vec::new(),
            check_at: Some(now),
        };
        if operation.remaining.is_empty() {
            operation.end(now);
        }
        ctx.audit.set_resource(&operation.id.to_string());
        if !services.store.insert_or_ignore(&operation).await?
            && let Some(stored) = services.store.read::<BulkOperation>(operation.id).await?
        {
            // An earlier attempt of the same request has begun.
            operation = stored.doc;
        }
        ctx.gateway.bulk_operations.notify_one();
        tracing::info!(operation = %operation.id, ?change, total = operation.total, "bulk change requested");
        Ok(Response::json(&operation.into())?.status(StatusCode::ACCEPTED))
    }
}

/// Returns the operation that the path names; 404 for those of others, unless the caller sees all.
async fn find_operation(ctx: &RequestContext, id: &str, sees_all: bool) -> Result<Versioned<BulkOperation>> {
    let found = ctx.by_id::<BulkOperation>().await?;
    match sees_all || found.user == ctx.identity.user {
        true => Ok(found),
        false => Err(ApiError::unknown_id(id)),
    }
}

impl Handler for GetBulkOperation {
    const SPEC: Spec = Spec::requires("Get the progress of a bulk change.", Permission::ExecutionList);

    async fn handle(self, ctx: RequestContext) -> Result<Response<api::executions::BulkOperation>> {
        // The audit log names the operation to those who read it.
        let sees_all = ctx.identity.can_use(Permission::AuditView) && ctx.identity.grants.can(Permission::AuditView);
        let operation = find_operation(&ctx, &self.id, sees_all).await?;
        Response::json(&operation.doc.into())
    }
}

impl Handler for StopBulkOperation {
    const SPEC: Spec = Spec::requires("Stop a bulk change.", Permission::ExecutionList);

    async fn handle(self, ctx: RequestContext) -> Result<Response<api::executions::BulkOperation>> {
        let mut operation =
            find_operation(&ctx, &self.id, ctx.identity.is_admin_for(Permission::ExecutionStop)).await?;
        operation.doc.end(ctx.services().now());
        let ended = ctx.services().store.update(operation).await?;
        Response::json(&ended.doc.into())
    }
}
