//! Executions.

pub mod bulk;
pub mod change;
pub mod definition;
mod fault;
mod field_filter;
pub mod histogram;
mod outage;
pub mod output_lines;
mod output_search;
pub mod output_text;
pub mod read;
pub mod row;
mod search;
pub mod stored_output;
pub mod task_rows;
pub mod visibility;
pub mod wait;

use auth::Permission;
use domain::execution_view::{self, ViewOptions};
use model::{Execution, Object, Versioned};

use crate::http::{ApiError, RequestContext, Result};
use crate::lookup;

/// Returns the execution that the path names by id, or the newest for `last`; 404 if there is none. `permission` is
/// that of the route: for `last`, a newer execution may have come since it was checked.
pub async fn find(ctx: &RequestContext, permission: Permission) -> Result<Versioned<Execution>> {
    find_by_id(ctx, ctx.params.get("id"), permission).await
}

/// Like [`find`], for an execution that the body names.
pub(crate) async fn find_by_id(
    ctx: &RequestContext,
    text: &str,
    permission: Permission,
) -> Result<Versioned<Execution>> {
    let found = lookup::execution(ctx.services(), text, ctx.isolated_user()).await?;
    let found = found.ok_or_else(|| ApiError::unknown_id(text))?;
    ctx.require_execution(permission, &found)?;
    Ok(found)
}

/// Converts an execution for the API, with the options of the request.
pub(crate) async fn show(ctx: &RequestContext, execution: &Execution, fresh: bool) -> Result<Object> {
    let options = ViewOptions { show_secrets: ctx.show_secrets()?, with_blobs: true, fresh, without_children: false };
    Ok(execution_view::execution(ctx.services(), execution, options).await?)
}
