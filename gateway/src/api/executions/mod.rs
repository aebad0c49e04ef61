//! Executions.

mod attributes;
mod bulk;
pub mod change;
mod children;
mod conditions;
mod definition;
mod exclusions;
mod failure;
mod field_filter;
mod filter_values;
mod histogram;
mod list;
mod outage;
mod output_lines;
mod output_search;
pub(crate) mod output_sources;
mod output_text;
mod prefer;
mod preview;
mod read;
mod rerun;
pub mod row;
mod search;
pub mod status;
pub mod stored_output;
mod table;
pub mod task_rows;
pub mod visibility;
mod wait;
mod window_override;

use api::executions as endpoints;
use api::list::SecretsQuery;
use auth::Permission;
use domain::executions::show::view::{self, ViewOptions};
use model::{Execution, Versioned};

use crate::http::{ApiError, RequestContext, Result, Route};
use crate::lookup;
use crate::routes::routes_of;

pub fn routes() -> Vec<Route> {
    routes_of![
        endpoints::ListExecutions,
        endpoints::CreateExecution,
        endpoints::PreviewExecution,
        endpoints::GetExecutionFilterValues,
        endpoints::GetExecutionHistogram,
        endpoints::ListExecutionWaits,
        endpoints::CreateBulkOperation,
        endpoints::CountBulkExecutions,
        endpoints::GetBulkOperation,
        endpoints::StopBulkOperation,
        endpoints::GetExecution,
        endpoints::UpdateExecution,
        endpoints::CancelExecution,
        endpoints::GetExecutionOutput,
        endpoints::GetExecutionOutputLines,
        endpoints::GetExecutionResult,
        endpoints::GetExecutionDefinition,
        endpoints::GetExecutionAttribute,
        endpoints::ListExecutionChildren,
        endpoints::GetExecutionWait,
        endpoints::RerunExecution,
        endpoints::PreviewRerun,
        endpoints::GetExecutionFailure,
        endpoints::GetExecutionTable,
        endpoints::OverrideExecutionWindow,
        endpoints::ReleaseExecutionLocks,
    ]
}

/// Returns the execution with this id, or the newest for `last`; 404 if there is none. `permission` is that of the
/// route: for `last`, a newer execution may have come since it was checked.
pub(crate) async fn find(ctx: &RequestContext, text: &str, permission: Permission) -> Result<Versioned<Execution>> {
    let found = lookup::execution(ctx.services(), text, ctx.identity.user_of_last()).await?;
    let found = found.ok_or_else(|| ApiError::unknown_id(text))?;
    ctx.require_execution(permission, &found).await?;
    Ok(found)
}

/// Converts an execution for the API, with its whole result.
pub(crate) async fn show(
    ctx: &RequestContext,
    execution: &Execution,
    secrets: SecretsQuery,
    fresh: bool,
) -> Result<api::executions::Execution> {
    let show_secrets = ctx.shows_secrets(secrets);
    let options = ViewOptions { show_secrets, with_blobs: true, fresh, without_children: false };
    Ok(view::execution(ctx.services(), execution, options).await?)
}
