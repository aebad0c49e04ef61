//! The descendants of an execution.

use std::cmp::Reverse;
use std::collections::HashMap;

use api::executions::ListExecutionChildren;
use auth::Permission;
use domain::execution_view::{self, ViewOptions};
use futures::future::try_join_all;
use model::{Execution, Id, Key, Versioned};
use store::{Condition, Order, Query as Find, StoreExt};

use super::find;
use crate::http::{ApiError, Handler, RequestContext, Response, Result, Spec};

const MAX_DESCENDANTS: usize = 10_000;

impl Handler for ListExecutionChildren {
    const SPEC: Spec = Spec::requires("List an execution's children.", Permission::ExecutionView);

    async fn handle(self, ctx: RequestContext) -> Result<Response<Vec<api::executions::Execution>>> {
        let query = Self::query(&ctx)?;
        let parent = find(&ctx, &self.id, Permission::ExecutionView).await?;
        let found = descendants(&ctx, parent.id, query.depth.unwrap_or(-1)).await?;
        let mut ordered = depth_first(&parent, found);
        if query.result_fmt.as_deref() == Some("sorted") {
            ordered.sort_by_key(|execution| execution.start_timestamp);
        }
        let (services, options) = (ctx.services(), ViewOptions::default());
        let shown = ordered.iter().map(|execution| execution_view::execution(services, execution, options));
        Response::json(&try_join_all(shown).await?)
    }
}

/// Returns the descendants of an execution level by level: down to `depth`, or all if that is negative.
async fn descendants(ctx: &RequestContext, id: Id, depth: i64) -> Result<Vec<Versioned<Execution>>> {
    let mut found: Vec<Versioned<Execution>> = Vec::new();
    let mut parents: Vec<Key> = vec![id.into()];
    let mut level = 0;
    while !parents.is_empty() && (depth < 0 || level < depth) {
        let room = MAX_DESCENDANTS + 1 - found.len();
        let find =
            Find::filter(Condition::In("parent", parents)).order(Order::Asc("start_timestamp")).limit(room as u64);
        let children = ctx.services().store.find_all::<Execution>(&find).await?;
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

fn depth_first(parent: &Execution, mut found: Vec<Versioned<Execution>>) -> Vec<Versioned<Execution>> {
    found.sort_by_key(|child| Reverse((child.start_timestamp, child.id)));
    let mut by_parent: HashMap<Id, Vec<Versioned<Execution>>> = HashMap::new();
    for execution in found {
        if let Some(parent) = execution.parent {
            by_parent.entry(parent).or_default().push(execution);
        }
    }
    let mut ordered = Vec::new();
    let mut open = by_parent.remove(&parent.id).unwrap_or_default();
    while let Some(execution) = open.pop() {
        let children = by_parent.remove(&execution.id).unwrap_or_default();
        ordered.push(execution);
        open.extend(children);
    }
    ordered
}
