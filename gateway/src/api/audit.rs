//! Entries of the audit log.

use api::audit::{AuditEntry, GetAuditEntry, ListAuditEntries};
use auth::Permission;
use store::Order;

use crate::http::{
    Filter, Handler, List, ListSpec, RequestContext, Response, Result, Route, Spec, View, continue_after,
};
use crate::routes::routes_of;

pub fn routes() -> Vec<Route> {
    routes_of![ListAuditEntries, GetAuditEntry]
}

const LIST: ListSpec = ListSpec {
    page_size: Some(50),
    sortable: &[("timestamp", "timestamp")],
    order: &[Order::Desc("timestamp")],
    ..ListSpec::DEFAULT
};

impl Handler for ListAuditEntries {
    const SPEC: Spec = Spec::requires("List audit log entries.", Permission::AuditView).list(&LIST);

    async fn handle(self, ctx: RequestContext) -> Result<Response<Vec<AuditEntry>>> {
        let query = Self::query(&ctx)?;
        let filters = [
            (Filter::Text("address"), &query.address),
            (Filter::Texts("event"), &query.event),
            (Filter::Texts("outcome"), &query.outcome),
            (Filter::Pattern("resource"), &query.resource),
            (Filter::Text("resource_type"), &query.resource_type),
            (Filter::After("timestamp"), &query.timestamp_gt),
            (Filter::Before("timestamp"), &query.timestamp_lt),
            (Filter::Text("user"), &query.user),
        ];
        let mut list = List::new(&ctx, &query.list, &filters)?;
        continue_after(&ctx, &mut list, query.after.as_deref(), "entry", |_: &AuditEntry| true).await?;
        list.answer(ctx, View::<AuditEntry, _>::plain()).await
    }
}

impl Handler for GetAuditEntry {
    const SPEC: Spec = Spec::requires("Get an audit log entry.", Permission::AuditView);

    async fn handle(self, ctx: RequestContext) -> Result<Response<AuditEntry>> {
        Response::json(&ctx.by_id::<AuditEntry>().await?.doc)
    }
}
