//! The list of executions.

use std::sync::Arc;

use api::executions::{ExecutionEntry, ExecutionListQuery, ListExecutions};
use auth::Permission;
use domain::executions::show::view::{self, ViewOptions};
use model::{Execution, Versioned};
use store::Order;

use super::attributes::{self, ATTRIBUTES, ChosenAttributes, add_masking_keys};
use super::field_filter::FieldFilter;
use super::search::{Search, apply_order};
use super::{conditions, row, visibility};
use crate::http::projection::unknown_include;
use crate::http::{
    ApiError, Handler, List, ListSpec, RequestContext, Response, Result, RouteAccess, Spec, View, continue_after,
    list_found, with_total,
};

const LIST: ListSpec = ListSpec {
    sortable: &[
        ("action", "action"),
        ("elapsed", "elapsed"),
        ("parent", "parent"),
        ("rule", "rule"),
        ("runner", "runner"),
        ("status", "status"),
        ("timestamp", "start_timestamp"),
        ("trigger", "trigger"),
        ("trigger_instance", "trigger_instance"),
        ("trigger_type", "trigger_type"),
        ("user", "user"),
    ],
    order: &[Order::Desc("start_timestamp"), Order::Asc("action")],
    attributes: ATTRIBUTES,
    ..ListSpec::DEFAULT
};

impl Handler for ListExecutions {
    const SPEC: Spec =
        Spec::new("List executions.", RouteAccess::CheckedByHandler(Permission::ExecutionList)).list(&LIST);

    async fn handle(self, ctx: RequestContext) -> Result<Response<Vec<ExecutionEntry>>> {
        let query = Self::query(&ctx);
        visibility::require_list(&ctx, query.as_ref().is_ok_and(|query| query.viewable))?;
        let query = query?;
        let mut list = List::new(&ctx, &query.list, &conditions::filters(&query.conditions))?;
        let filter = FieldFilter::parse(&query.filter, &mut list)?;
        apply_order(&query, &mut list);
        list.find.conds.extend(visibility::conditions(&ctx, &list.find.conds).await?);
        let after = query.after.as_deref();
        continue_after(&ctx, &mut list, after, "execution", |last| visibility::shows(&ctx, last)).await?;
        let Some(filter) = filter else { return answer(ctx, &query, list).await };
        if Search::parse(&query)?.is_some() {
            return Err(ApiError::bad_request("\"filter\" can't be combined with \"contains\" or \"min_seconds\"."));
        }
        let total = filter.apply(&ctx, &mut list, after.is_some()).await?;
        Ok(with_total(answer(ctx, &query, list).await?, total))
    }
}

async fn answer(
    ctx: RequestContext,
    query: &ExecutionListQuery,
    mut list: List,
) -> Result<Response<Vec<ExecutionEntry>>> {
    if query.view.as_deref() != Some("row") {
        let show_secrets = ctx.shows_secrets(query.secrets);
        return executions(ctx, list, show_secrets).await;
    }
    let Some(search) = Search::parse(query)? else { return row::list(ctx, list).await };
    search.narrow(&mut list);
    list_found(ctx, list, &search).await
}

async fn executions(ctx: RequestContext, mut list: List, show_secrets: bool) -> Result<Response<Vec<ExecutionEntry>>> {
    let mut included = list.projection.include.iter().filter_map(|path| path.split('.').next());
    if let Some(name) = included.find(|name| !attributes::is_known(name)) {
        return Err(unknown_include(name));
    }
    // The view applies the projection, so the list must not do it again.
    let mut projection = list.projection.clone();
    list.projection.include.clear();
    list.projection.exclude.clear();
    add_masking_keys(&mut projection);
    let with_blobs = !projection.include.is_empty() && projection.shows("result");
    let without_children = !projection.shows("children");
    let options = ViewOptions { show_secrets, with_blobs, without_children, fresh: false };
    let name = format!("{options:?} {:?} {:?}", projection.include, projection.exclude);
    let projection = Arc::new(projection);
    let show = move |ctx: Arc<RequestContext>, row: Versioned<Execution>| {
        let projection = projection.clone();
        async move {
            let wants = |name: &str| projection.shows(name);
            let shown = view::execution_parts(ctx.services(), &row, options, &wants).await?;
            Ok(ChosenAttributes::new(shown, &projection))
        }
    };
    // New children of a workflow don't change the revision of its own document.
    let is_lasting: fn(&Execution) -> bool =
        if without_children { |_| true } else { |execution| !execution.action_is_workflow };
    Ok(Response::rendered(list.answer(ctx, View::each(show).cached(name, is_lasting)).await?.into()))
}
