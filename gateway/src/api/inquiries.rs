//! Inquiries: executions that wait for a person's response.

use std::sync::Arc;

use api::inquiries::{
    GetInquiry, InquiringWorkflow, InquiryEntry, InquiryResponse, InquiryRow, ListInquiries, RespondToInquiry,
};
use auth::{Permission, Target};
use domain::DomainError;
use domain::executions::inquiry::{self, Inquiry};
use model::schema::validate;
use model::{Execution, Status, Versioned};
use serde_json::Value;
use store::{Condition, Order, StoreExt};

use super::executions::row;
use crate::http::{ApiError, Handler, List, ListSpec, RequestContext, Response, Result, Route, Spec, View};
use crate::lookup;
use crate::routes::routes_of;

pub fn routes() -> Vec<Route> {
    routes_of![ListInquiries, GetInquiry, RespondToInquiry]
}

const LIST: ListSpec =
    ListSpec { page_size: Some(20), has_offset: false, order: &[Order::Asc("start_timestamp")], ..ListSpec::DEFAULT };

impl Handler for ListInquiries {
    const SPEC: Spec = Spec::requires("List pending inquiries.", Permission::InquiryList).list(&LIST);

    async fn handle(self, ctx: RequestContext) -> Result<Response<Vec<InquiryEntry>>> {
        let query = Self::query(&ctx)?;
        let mut list = List::new(&ctx, &query.list, &[])?;
        let shows_rows = query.view.as_deref() == Some("row");
        list.find.conds.push(Condition::Eq("status", Status::Pending.into()));
        list.find.conds.push(Condition::Eq("runner", inquiry::RUNNER.into()));
        // Isolation doesn't apply: the person who is asked is seldom the one who runs the workflow.
        let show = move |ctx: Arc<RequestContext>, row: Versioned<Execution>| async move {
            let asked = inquiry::read(ctx.services(), &row).await?;
            Ok(match shows_rows {
                true => InquiryEntry::Row(with_origin(&ctx, &row, asked).await?),
                false => InquiryEntry::Plain(asked.into_api(row.id)),
            })
        };
        list.answer(ctx, View::each(show)).await
    }
}

impl Handler for GetInquiry {
    const SPEC: Spec = Spec::requires("Get an inquiry.", Permission::InquiryView);

    async fn handle(self, ctx: RequestContext) -> Result<Response<api::inquiries::Inquiry>> {
        let (execution, asked) = waiting(&ctx, &self.id).await?;
        Response::json(&asked.into_api(execution.id))
    }
}

impl Handler for RespondToInquiry {
    const SPEC: Spec = Spec::requires("Respond to an inquiry.", Permission::InquiryRespond);

    async fn handle(self, ctx: RequestContext) -> Result<Response<InquiryResponse>> {
        let response = Self::body(&ctx)?.response;
        let (execution, asked) = waiting(&ctx, &self.id).await?;
        let id = execution.id.to_string();
        if !can_respond(&ctx, &asked) {
            return Err(ApiError::forbidden(format!(
                "User \"{}\" does not have permission to respond to inquiry \"{id}\".",
                ctx.identity.user
            )));
        }
        validate(&Value::Object(asked.schema), &Value::Object(response.clone())).map_err(|error| {
            let fault = format!("Response for inquiry \"{id}\" did not pass schema validation. {error}");
            ApiError { field: error.field, ..ApiError::bad_request(fault) }
        })?;
        match inquiry::respond(ctx.services(), &execution, &response, &ctx.identity.user).await {
            Ok(_) => Response::json(&InquiryResponse { id, response }),
            // Another response, or the timeout, came first.
            Err(DomainError::Superseded(_)) => {
                waiting(&ctx, &self.id).await?;
                Err(answered(&id))
            }
            Err(error) => Err(error.into()),
        }
    }
}

/// Adds who asks, since when and until when, for which workflow, and whether the caller may respond.
async fn with_origin(ctx: &RequestContext, execution: &Execution, asked: Inquiry) -> Result<InquiryRow> {
    let parent = match execution.parent {
        Some(parent) => ctx.services().store.read::<Execution>(parent).await?,
        None => None,
    };
    let target = parent.as_ref().map_or_else(|| Target::plain("inquiry"), |parent| Target::action(&parent.action));
    let has_permission = ctx.identity.grants.can_on(Permission::InquiryRespond, &target);
    let task = row::task(execution).and_then(|task| task.name);
    Ok(InquiryRow {
        asked_at: execution.start_timestamp,
        expires_at: asked.expires_at(execution.start_timestamp),
        asked_by: execution.user().map(str::to_owned),
        workflow: parent.map(|parent| InquiringWorkflow { id: parent.id, action: parent.doc.action, task }),
        may_answer: has_permission && can_respond(ctx, &asked),
        inquiry: asked.into_api(execution.id),
    })
}

/// Returns a pending inquiry by the id of its execution; 404 if there is none, 400 if it isn't pending.
async fn waiting(ctx: &RequestContext, text: &str) -> Result<(Versioned<Execution>, Inquiry)> {
    let found = lookup::by_id::<Execution>(ctx.services(), text).await?;
    let found = found.ok_or_else(|| ApiError::not_found("The resource could not be found."))?;
    if found.runner_type != inquiry::RUNNER {
        return Err(ApiError::bad_request(format!("Action execution \"{text}\" is not an inquiry.")));
    }
    match found.status {
        Status::Pending => {
            let asked = inquiry::read(ctx.services(), &found).await?;
            Ok((found, asked))
        }
        Status::Timeout => {
            Err(ApiError::bad_request(format!("Inquiry \"{text}\" timed out and cannot be responded to.")))
        }
        _ => Err(answered(text)),
    }
}

fn answered(id: &str) -> ApiError {
    ApiError::bad_request(format!("Inquiry \"{id}\" has already been responded to."))
}

/// Returns `true` if the caller may respond to the inquiry. Without RBAC everybody has every role.
fn can_respond(ctx: &RequestContext, asked: &Inquiry) -> bool {
    let has_role =
        !ctx.gateway.options.auth.access.enabled() || asked.roles.iter().any(|role| ctx.identity.grants.has_role(role));
    (asked.roles.is_empty() || has_role) && (asked.users.is_empty() || asked.users.contains(&ctx.identity.user))
}
