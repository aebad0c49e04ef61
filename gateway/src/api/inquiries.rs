//! Inquiries: executions that wait for a person's response.

use std::sync::Arc;

use api::inquiries::{
    Approval, ApproveInquiry, GetInquiry, InquiringWorkflow, InquiryEntry, InquiryResponse, InquiryRow, ListInquiries,
    RejectInquiry, RespondToInquiry,
};
use auth::{Permission, Target};
use domain::DomainError;
use domain::executions::admit::reveal_values;
use domain::executions::show::view;
use domain::executions::wait::approval::{self, Decision};
use domain::executions::wait::inquiry::{self, Inquiry};
use domain::secrets::masking::Masker;
use model::schema::validate;
use model::{Action, Execution, Id, Key, Resource, Status, Versioned};
use serde_json::Value;
use store::{Condition, Order, Query, StoreExt};

use super::executions::{row, visibility};
use super::texts;
use crate::auth::authorization::{find_inquirer, permission_error};
use crate::auth::host_approvers::{Mandate, is_named};
use crate::http::{
    ApiError, DocumentPages, Handler, List, ListSpec, RequestContext, Response, Result, Route, Spec, View,
};
use crate::lookup;
use crate::routes::routes_of;

pub fn routes() -> Vec<Route> {
    routes_of![ListInquiries, GetInquiry, RespondToInquiry, ApproveInquiry, RejectInquiry]
}

const LIST: ListSpec =
    ListSpec { page_size: Some(20), has_offset: false, order: &[Order::Asc("start_timestamp")], ..ListSpec::DEFAULT };

/// Maximum number of actions whose completed inquiries are listed.
const MAX_INQUIRY_ACTIONS: u64 = 500;
/// Maximum number of workflows with pending inquiries that are searched for the caller's actions.
const MAX_ASKING: u64 = 10_000;
/// Maximum number of inquiries that are read to find those that the caller may answer.
const MAX_CANDIDATES: u64 = 500;

impl Handler for ListInquiries {
    const SPEC: Spec = Spec::requires("List pending or completed inquiries.", Permission::InquiryList).list(&LIST);

    async fn handle(self, ctx: RequestContext) -> Result<Response<Vec<InquiryEntry>>> {
        let query = Self::query(&ctx)?;
        let mut list = List::new(&ctx, &query.list, &[])?;
        let shows_rows = query.view.as_deref() == Some("row");
        let runners = inquiry::RUNNERS.map(Key::from).to_vec();
        match query.state.as_deref().unwrap_or("pending") {
            "pending" => list.find.conds.push(Condition::Eq("status", Status::Pending.into())),
            "completed" => {
                // No index finds executions by their runner, and nearly all are completed, so the action has to select them.
                let asking = Query::filter(Condition::In("runner_type", runners.clone()));
                let actions =
                    ctx.services().store.distinct(Action::COLLECTION, "ref", &asking, MAX_INQUIRY_ACTIONS).await?;
                list.find.conds.extend([Condition::In("action", actions), Condition::Present("end_timestamp")]);
                list.find.order = vec![Order::Desc("start_timestamp")];
            }
            _ => return Err(ApiError::bad_request("The state must be \"pending\" or \"completed\".").field("state")),
        }
        list.find.conds.push(Condition::In("runner", runners));
        let grants = &ctx.identity.grants;
        if ctx.scope().is_some() || !grants.can(Permission::InquiryList) {
            let permitted = match grants.can(Permission::InquiryList) || grants.has_shares() {
                true => concerning_caller(&ctx, Permission::InquiryView).await?,
                false => vec![Condition::IdIn(Vec::new())],
            };
            let visible = or_naming_caller(&ctx, &list.find, permitted).await?;
            list.find.conds.extend(visible);
        }
        // Isolation doesn't apply: the person who is asked is seldom the one who runs the workflow.
        let show = move |ctx: Arc<RequestContext>, row: Versioned<Execution>| async move {
            let asked = shown(&ctx, &row, inquiry::read(ctx.services(), &row).await?).await?;
            Ok(match shows_rows {
                true => InquiryEntry::Row(Box::new(with_origin(&ctx, &row, asked).await?)),
                false => InquiryEntry::Plain(Box::new(asked.into_api(row.id))),
            })
        };
        list.answer(ctx, View::each(show)).await
    }
}

pub(super) fn pending() -> Query {
    Query::eq("status", Status::Pending).and(Condition::among("runner", inquiry::RUNNERS))
}

/// Returns the conditions of the inquiries whose executions the caller may view, and of the pending ones of actions on
/// which it has a permission. Those may be part of another team's workflow.
async fn concerning_caller(ctx: &RequestContext, permission: Permission) -> Result<Vec<Condition>> {
    let Some(actions) = visibility::permitted_actions(ctx, permission).await? else { return Ok(Vec::new()) };
    let store = &ctx.services().store;
    let asking = store.distinct(Execution::COLLECTION, "parent", &pending(), MAX_ASKING).await?;
    let asking = Condition::IdIn(texts(asking).filter_map(|id| id.parse().ok()).collect());
    let own = store.ids(Execution::COLLECTION, &Query::filter(asking).and(Condition::In("action", actions))).await?;
    let asked = Condition::In("parent", own.into_iter().map(Key::from).collect());
    Ok(Condition::any([visibility::permitted(ctx, Permission::ExecutionView, &[]).await?, vec![asked]]))
}

/// Extends the `permitted` conditions, so that they also match the approvals that the caller may decide because a
/// policy on hosts names them. Only the results of `find` are considered.
async fn or_naming_caller(ctx: &RequestContext, find: &Query, permitted: Vec<Condition>) -> Result<Vec<Condition>> {
    let mandate = Mandate::of(ctx.services(), &ctx.identity).await?;
    if mandate.is_empty() || permitted.is_empty() {
        return Ok(permitted);
    }
    let guards = find.clone().and(Condition::Present("parent")).and(Condition::Absent("workflow_execution"));
    let mut pages = DocumentPages::read::<Execution>(ctx.services(), guards.limit(MAX_CANDIDATES)).await?;
    let mut named = Vec::new();
    while let Some(question) = pages.next_row::<Execution>().await? {
        if mandate.covers(ctx.services(), &question).await? {
            named.push(question.id);
        }
    }
    Ok(if named.is_empty() { permitted } else { Condition::any([permitted, vec![Condition::IdIn(named)]]) })
}

/// Returns the oldest inquiries that the caller may answer.
pub(super) async fn answerable(ctx: &RequestContext, limit: usize) -> Result<Vec<InquiryRow>> {
    let mut rows = Vec::new();
    if !ctx.identity.can_use(Permission::InquiryView) {
        return Ok(rows);
    }
    let mut find = pending().order(Order::Asc("start_timestamp")).limit(MAX_CANDIDATES);
    if !ctx.identity.grants.can(Permission::InquiryRespond) {
        let permitted = concerning_caller(ctx, Permission::InquiryRespond).await?;
        let visible = or_naming_caller(ctx, &find, permitted).await?;
        find.conds.extend(visible);
    }
    let mut pages = DocumentPages::read::<Execution>(ctx.services(), find).await?;
    while rows.len() < limit
        && let Some(execution) = pages.next_row::<Execution>().await?
    {
        let asked = shown(ctx, &execution, inquiry::read(ctx.services(), &execution).await?).await?;
        rows.extend(Some(with_origin(ctx, &execution, asked).await?).filter(|row| row.may_answer));
    }
    Ok(rows)
}

/// Returns `true` if the caller may decide an open approval that is this execution, or is about it.
pub(super) async fn is_asked_about(ctx: &RequestContext, execution: &Execution) -> Result<bool> {
    if !ctx.identity.can_use(Permission::InquiryRespond) {
        return Ok(false);
    }
    let related = match inquiry::is_inquiry(execution) {
        true => Condition::IdIn(vec![execution.id]),
        false => Condition::Eq("parent", execution.id.into()),
    };
    let mut pages =
        DocumentPages::read::<Execution>(ctx.services(), pending().and(related).limit(MAX_CANDIDATES)).await?;
    while let Some(asking) = pages.next_row::<Execution>().await? {
        let asked = inquiry::read(ctx.services(), &asking).await?;
        let is_shown = asking.id == execution.id || !is_only_named(ctx, &asking).await?;
        if is_shown && asked.approval.is_some() && with_origin(ctx, &asking, asked).await?.may_answer {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Returns `true` if the caller may decide only because a policy on hosts names them. Such a caller may not read the
/// run's files.
async fn is_only_named(ctx: &RequestContext, question: &Execution) -> Result<bool> {
    Ok(is_named(ctx.services(), &ctx.identity, question).await?
        && !ctx.identity.grants.can_decide_approval(&find_inquirer(ctx.services(), question).await?.1))
}

impl Handler for GetInquiry {
    const SPEC: Spec = Spec::requires("Get an inquiry.", Permission::InquiryView);

    async fn handle(self, ctx: RequestContext) -> Result<Response<api::inquiries::Inquiry>> {
        let (execution, asked) = waiting(&ctx, &self.id).await?;
        Response::json(&shown(&ctx, &execution, asked).await?.into_api(execution.id))
    }
}

impl Handler for RespondToInquiry {
    const SPEC: Spec = Spec::requires("Respond to an inquiry.", Permission::InquiryRespond);

    async fn handle(self, ctx: RequestContext) -> Result<Response<InquiryResponse>> {
        let response = Self::body(&ctx)?.response;
        let (execution, asked) = waiting(&ctx, &self.id).await?;
        let id = execution.id.to_string();
        require_responder(&ctx, &execution, &asked, &find_inquirer(ctx.services(), &execution).await?.1).await?;
        let masker = masker(&ctx, &execution).await?;
        validate(&Value::Object(asked.schema), &Value::Object(response.clone())).map_err(|error| {
            // The error may quote the schema.
            let reason = masker.mask_text(&error.to_string());
            let fault = format!("Response for inquiry \"{id}\" did not pass schema validation. {reason}");
            ApiError { field: error.field, ..ApiError::bad_request(fault) }
        })?;
        let (services, user) = (ctx.services(), &ctx.identity.user);
        let stored = if asked.approval.is_some() {
            let decision = serde_json::from_value(response.clone().into()).map_err(ApiError::bad_request)?;
            approval::decide(services, &execution, decision, user).await.map(drop)
        } else {
            inquiry::respond(services, &execution, &response, user).await.map(drop)
        };
        explain_conflict(&ctx, &id, stored).await?;
        Response::json(&InquiryResponse { id, response })
    }
}

impl Handler for ApproveInquiry {
    const SPEC: Spec = Spec::requires("Approve a pending approval.", Permission::InquiryRespond);

    async fn handle(self, ctx: RequestContext) -> Result<Response<Approval>> {
        decide(&ctx, &self.id, Decision { approved: true, comment: Self::body(&ctx)?.comment }).await
    }
}

impl Handler for RejectInquiry {
    const SPEC: Spec = Spec::requires("Reject a pending approval.", Permission::InquiryRespond);

    async fn handle(self, ctx: RequestContext) -> Result<Response<Approval>> {
        decide(&ctx, &self.id, Decision { approved: false, comment: Self::body(&ctx)?.comment }).await
    }
}

async fn masker(ctx: &RequestContext, execution: &Execution) -> Result<Masker> {
    Ok(view::masked_parameters(ctx.services(), execution).await?.1)
}

/// Returns a question as the caller may see it. The runner has already masked the title and details of an approval.
async fn shown(ctx: &RequestContext, execution: &Execution, mut asked: Inquiry) -> Result<Inquiry> {
    let masker = masker(ctx, execution).await?;
    if is_only_named(ctx, execution).await? {
        asked.subject = None;
    }
    match &mut asked.approval {
        None => asked.schema = model::resource::to_object(&masker.mask(asked.schema.into())),
        Some(approval) if !execution.consents().is_empty() && ctx.identity.can_use(Permission::PackView) => {
            Box::pin(reveal_values(ctx.services(), execution, &ctx.identity.user, &mut approval.details)).await?;
            approval.details = masker.mask_text(&approval.details);
        }
        Some(_) => {}
    }
    Ok(asked)
}

async fn decide(ctx: &RequestContext, id: &str, decision: Decision) -> Result<Response<Approval>> {
    let (execution, asked) = waiting(ctx, id).await?;
    if asked.approval.is_none() {
        let fault =
            format!("Inquiry \"{id}\" is not an approval. Respond in the web UI, or with \"st2 inquiry respond\".");
        return Err(ApiError::bad_request(fault));
    }
    require_responder(ctx, &execution, &asked, &find_inquirer(ctx.services(), &execution).await?.1).await?;
    let stored = approval::decide(ctx.services(), &execution, decision, &ctx.identity.user).await;
    Response::json(&explain_conflict(ctx, id, stored).await?)
}

/// Returns 400 with what became of the inquiry if another response, the deadline or a cancellation came first.
async fn explain_conflict<T>(ctx: &RequestContext, id: &str, stored: Result<T, DomainError>) -> Result<T> {
    if let Err(DomainError::Superseded(_)) = stored {
        waiting(ctx, id).await?;
    }
    Ok(stored?)
}

/// Returns the ids of a workflow and of the workflows above it.
async fn path_to_root(ctx: &RequestContext, workflow: &Execution) -> Result<Vec<Id>> {
    let (mut path, mut next) = (vec![workflow.id], workflow.parent);
    for _ in 0..ctx.services().settings.max_workflow_depth {
        let Some(id) = next else { break };
        path.push(id);
        next = ctx.services().store.read::<Execution>(id).await?.and_then(|above| above.parent);
    }
    Ok(path)
}

/// Adds who asks, since when and until when, for which workflow, and whether the caller may respond.
async fn with_origin(ctx: &RequestContext, execution: &Execution, asked: Inquiry) -> Result<InquiryRow> {
    let (parent, target) = find_inquirer(ctx.services(), execution).await?;
    let ancestors = match &parent {
        Some(parent) if execution.status == Status::Pending => path_to_root(ctx, parent).await?,
        _ => Vec::new(),
    };
    let has_permission = ctx.identity.grants.can_on(Permission::InquiryRespond, &target)
        || is_named(ctx.services(), &ctx.identity, execution).await?;
    // A policy's approval of a task asks on behalf of that task.
    let (task, parent) = match parent {
        Some(guarded) if guarded.policy_approval == Some(execution.id) && guarded.parent.is_some() => {
            (row::task(&guarded), find_inquirer(ctx.services(), &guarded).await?.0)
        }
        parent => (row::task(execution), parent),
    };
    let task = task.and_then(|task| task.name);
    let title = asked.approval.as_ref().map(|approval| approval.title.clone());
    let description = || Some(asked.schema.get("description")?.as_str()?.lines().next()?.to_owned());
    Ok(InquiryRow {
        question: title.or_else(|| row::question(&asked.schema)).or_else(description).unwrap_or_default(),
        status: execution.status,
        completed_at: execution.end_timestamp,
        responded_by: execution.context.resumed_by.get().cloned(),
        asked_at: execution.start_timestamp,
        expires_at: execution.expires_at.or_else(|| asked.expires_at(execution.start_timestamp)),
        asked_by: asked.requested_by.as_deref().or(execution.user()).map(str::to_owned),
        workflow: parent.map(|parent| InquiringWorkflow { id: parent.id, action: parent.doc.action, task }),
        ancestors,
        may_answer: has_permission
            && is_open(ctx, execution)
            && require_responder(ctx, execution, &asked, &target).await.is_ok(),
        inquiry: asked.into_api(execution.id),
    })
}

/// Returns a pending inquiry by the id of its execution; 404 if there is none, 400 if it isn't pending.
async fn waiting(ctx: &RequestContext, text: &str) -> Result<(Versioned<Execution>, Inquiry)> {
    let found = lookup::by_id::<Execution>(ctx.services(), text).await?;
    let found = found.ok_or_else(|| ApiError::not_found("The resource could not be found."))?;
    if !inquiry::is_inquiry(&found) {
        return Err(ApiError::bad_request(format!("Action execution \"{text}\" is not an inquiry.")));
    }
    let asked = inquiry::read(ctx.services(), &found).await?;
    if is_open(ctx, &found) {
        return Ok((found, asked));
    }
    let reason = match (found.status, asked.approval) {
        (Status::Pending | Status::Timeout, _) => "timed out and cannot be responded to".to_owned(),
        (_, None) => "has already been responded to".to_owned(),
        (_, Some(Approval { approved, decided_by: Some(user), .. })) => {
            format!("was already {} by {user}", if approved { "approved" } else { "rejected" })
        }
        (Status::Canceling | Status::Canceled, _) => "was canceled".to_owned(),
        (status, _) => format!("is not waiting for a decision: its status is {status}"),
    };
    Err(ApiError::bad_request(format!("Inquiry \"{text}\" {reason}.")))
}

fn is_open(ctx: &RequestContext, execution: &Execution) -> bool {
    execution.status == Status::Pending && !inquiry::is_overdue(execution, ctx.services().now())
}

/// Returns 403 unless the inquiry lets the caller respond. Without RBAC everybody has every role.
async fn require_responder(
    ctx: &RequestContext,
    execution: &Execution,
    asked: &Inquiry,
    workflow: &Target,
) -> Result<()> {
    let (id, user) = (execution.id, &ctx.identity.user);
    if asked.approval.is_some()
        && !ctx.identity.grants.can_decide_approval(workflow)
        && !is_named(ctx.services(), &ctx.identity, execution).await?
    {
        return Err(permission_error(user, Permission::InquiryRespond, None));
    }
    if asked.approval.as_ref().is_some_and(|asked| !asked.allow_requester) && approval::is_requester(execution, user) {
        return Err(ApiError::forbidden(format!(
            "User \"{user}\" requested approval \"{id}\", so someone else has to decide."
        )));
    }
    let has_role =
        !ctx.gateway.options.auth.access.enabled() || asked.roles.iter().any(|role| ctx.identity.grants.has_role(role));
    if (asked.roles.is_empty() || has_role) && (asked.users.is_empty() || asked.users.contains(user)) {
        return Ok(());
    }
    let mut fault = format!("User \"{user}\" does not have permission to respond to inquiry \"{id}\".");
    for (kind, names) in [("users", &asked.users), ("roles", &asked.roles)] {
        if asked.approval.is_some() && !names.is_empty() {
            fault.push_str(&format!(" It is limited to these {kind}: {}.", names.join(", ")));
        }
    }
    Err(ApiError::forbidden(fault))
}
