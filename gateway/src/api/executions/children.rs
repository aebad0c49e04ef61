//! The descendants of an execution.

use std::cmp::Reverse;
use std::collections::HashMap;
use std::sync::Arc;

use api::executions::ListExecutionChildren;
use auth::Permission;
use domain::cluster::jobs::JobDocument;
use domain::executions::show::view::{self, ViewOptions};
use futures::future::try_join_all;
use model::{Execution, Id, Key, Timestamp, Versioned};
use store::{Condition, Order, Query as Find};

use super::find;
use crate::http::pages::summaries;
use crate::http::{ApiError, DocumentPages, Handler, RequestContext, Response, Result, Spec, View};

const MAX_DESCENDANTS: usize = 10_000;
/// Memory of the descendants that are kept for the response. If they take more, they are read again and streamed.
const MAX_KEPT_BYTES: usize = 16 << 20;

struct Descendant {
    id: Id,
    parent: Option<Id>,
    start_timestamp: Timestamp,
    kept: Option<Box<Execution>>,
}

impl Handler for ListExecutionChildren {
    const SPEC: Spec = Spec::requires("List an execution's children.", Permission::ExecutionView);

    async fn handle(self, ctx: RequestContext) -> Result<Response<Vec<api::executions::Execution>>> {
        let query = Self::query(&ctx)?;
        let parent = find(&ctx, &self.id, Permission::ExecutionView).await?.id;
        let found = descendants(&ctx, parent, query.depth.unwrap_or(-1)).await?;
        let mut ordered = depth_first(parent, found);
        if query.result_fmt.as_deref() == Some("sorted") {
            ordered.sort_by_key(|execution| execution.start_timestamp);
        }
        let (services, options) = (ctx.services(), ViewOptions::default());
        if ordered.iter().any(|child| child.kept.is_none()) {
            let pages = DocumentPages::from_ids::<Execution>(services, ordered.iter().map(|child| child.id).collect());
            let show = move |ctx: Arc<RequestContext>, child: Versioned<Execution>| async move {
                Ok(view::execution(ctx.services(), &child, options).await?)
            };
            return Ok(View::each(show).stream(ctx, pages));
        }
        let kept: Vec<_> = ordered.into_iter().filter_map(|child| child.kept).collect();
        let shown = kept.iter().map(|execution| view::execution(services, execution, options));
        Response::json(&try_join_all(shown).await?)
    }
}

/// Returns the descendants of an execution level by level: down to `depth`, or all if that is negative.
async fn descendants(ctx: &RequestContext, id: Id, depth: i64) -> Result<Vec<Descendant>> {
    let mut found: Vec<Descendant> = Vec::new();
    let mut parents: Vec<Key> = vec![id.into()];
    let (mut level, mut bytes) = (0, 0);
    while !parents.is_empty() && (depth < 0 || level < depth) {
        let room = MAX_DESCENDANTS + 1 - found.len();
        let find =
            Find::filter(Condition::In("parent", parents)).order(Order::Asc("start_timestamp")).limit(room as u64);
        let summarize = |child: Execution| {
            // The response has the parameters twice.
            bytes += child.footprint() + 2 * child.parameters.footprint();
            let Execution { id, parent, start_timestamp, .. } = child;
            Some(Descendant { id, parent, start_timestamp, kept: (bytes <= MAX_KEPT_BYTES).then(|| Box::new(child)) })
        };
        let children = summaries(ctx.services(), find, summarize).await?;
        parents = children.iter().map(|child| child.id.into()).collect();
        found.extend(children);
        if found.len() > MAX_DESCENDANTS {
            return Err(ApiError::bad_request(format!(
                "The execution has more than {MAX_DESCENDANTS} descendants: specify a \"depth\", or list them by \
                 \"parent\"."
            )));
        }
        level += 1;
    }
    Ok(found)
}

fn depth_first(parent: Id, mut found: Vec<Descendant>) -> Vec<Descendant> {
    found.sort_by_key(|child| Reverse((child.start_timestamp, child.id)));
    let mut by_parent: HashMap<Id, Vec<Descendant>> = HashMap::new();
    for execution in found {
        if let Some(parent) = execution.parent {
            by_parent.entry(parent).or_default().push(execution);
        }
    }
    let mut ordered = Vec::new();
    let mut open = by_parent.remove(&parent).unwrap_or_default();
    while let Some(execution) = open.pop() {
        let children = by_parent.remove(&execution.id).unwrap_or_default();
        ordered.push(execution);
        open.extend(children);
    }
    ordered
}
