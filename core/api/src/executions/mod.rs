//! Executions.

mod bulk;
mod change;
mod context;
mod digest;
mod execution;
mod list;
mod output;
mod protection;
mod row;
mod snapshots;
mod table;
mod verbatim;
mod views;
mod wait;

use serde_json::Value;

pub use self::bulk::*;
pub use self::change::*;
pub use self::context::*;
pub use self::digest::*;
pub use self::execution::*;
pub use self::list::*;
pub use self::output::*;
pub use self::protection::*;
pub use self::row::*;
pub use self::snapshots::*;
pub use self::table::*;
pub use self::verbatim::Verbatim;
pub use self::views::*;
pub use self::wait::*;
use crate::endpoint::endpoints;
use crate::list::SecretsQuery;
use crate::{Empty, Raw, Text};

endpoints! {
    ListExecutions: Api GET "/executions", query: ExecutionListQuery => Vec<ExecutionEntry>;
    CreateExecution: Api POST "/executions", query: SecretsQuery, body: NewExecution => Execution, status: CREATED;
    PreviewExecution: Api POST "/executions/preview", body: NewExecution => ExecutionPreview;
    GetExecution { id }: Api GET "/executions/{id}", query: ExecutionQuery => Execution;
    UpdateExecution { id }: Api PUT "/executions/{id}", query: SecretsQuery, body: ExecutionUpdate => UpdateOutcome;
    CancelExecution { id }: Api DELETE "/executions/{id}", query: SecretsQuery => UpdateOutcome;
    RerunExecution { id }: Api POST "/executions/{id}/re_run", query: SecretsQuery, body: RerunOptions => Execution,
        status: CREATED;
    PreviewRerun { id }: Api POST "/executions/{id}/re_run/preview", body: RerunOptions => RerunPreview;
    OverrideExecutionWindow { id }: Api POST "/executions/{id}/override_window", body: WindowOverrideRequest
        => Execution;
    ReleaseExecutionLocks { id }: Api DELETE "/executions/{id}/locks" => Empty, status: NO_CONTENT;

    GetExecutionAttribute { id, attribute }: Api GET "/executions/{id}/attribute/{attribute}", query: SecretsQuery
        => Value;
    ListExecutionChildren { id }: Api GET "/executions/{id}/children", query: ChildrenQuery => Vec<Execution>;
    GetExecutionDefinition { id }: Api GET "/executions/{id}/definition" => ExecutionDefinition;
    GetExecutionFailure { id }: Api GET "/executions/{id}/failure" => model::execution::failure::FailureSummary;
    GetExecutionOutput { id }: Api GET "/executions/{id}/output", query: OutputQuery => Text;
    GetExecutionOutputLines { id }: Api GET "/executions/{id}/output/lines", query: OutputLinesQuery => OutputLines;
    /// The body is the result as JSON, compressed if the query asks for that.
    GetExecutionResult { id }: Api GET "/executions/{id}/result", query: ResultQuery => Raw;
    GetExecutionTable { id }: Api GET "/executions/{id}/table", query: TableQuery => ExecutionTable;
    GetExecutionWait { id }: Api GET "/executions/{id}/wait" => Wait;

    GetExecutionFilterValues: Api GET "/executions/views/filters", query: FilterValuesQuery => FilterValues;
    GetExecutionHistogram: Api GET "/executions/views/histogram", query: HistogramQuery => Histogram;
    ListExecutionWaits: Api GET "/executions/views/waits", query: WaitsQuery => Waits;

    CreateBulkOperation: Api POST "/executions/bulk", body: BulkRequest => BulkOperation, status: ACCEPTED;
    CountBulkExecutions: Api POST "/executions/bulk/count", body: BulkRequest => BulkCount;
    GetBulkOperation { id }: Api GET "/executions/bulk/{id}" => BulkOperation;
    StopBulkOperation { id }: Api DELETE "/executions/bulk/{id}" => BulkOperation;
}
