//! Traces, assembled from the executions, trigger instances and rule enforcements that belong to them.

mod components;
mod roots;

use api::traces::{GetTrace, ListTraces, Trace};
use auth::Permission;
use model::{ExecutionContext, Id};

use self::components::Viewer;
use crate::http::{ApiError, Handler, List, ListSpec, RequestContext, Response, Result, Route, Spec};
use crate::routes::routes_of;

pub fn routes() -> Vec<Route> {
    routes_of![ListTraces, GetTrace]
}

/// Maximum offset of a page. To find its start, the store skips up to as many documents a few times.
const MAX_OFFSET: u64 = 50_000;

impl Handler for ListTraces {
    const SPEC: Spec = Spec::requires("List traces.", Permission::TraceList).list(&ListSpec::DEFAULT);

    async fn handle(self, ctx: RequestContext) -> Result<Response<Vec<Trace>>> {
        let query = Self::query(&ctx)?;
        let list = List::new(&ctx, &query.list, &[])?;
        let page = list.page;
        if page.offset > MAX_OFFSET {
            let text = format!(
                "Offset \"{}\" specified is more than {MAX_OFFSET}, the maximum for traces: filter by execution, rule \
                 or tag.",
                page.offset
            );
            return Err(ApiError::bad_request(text));
        }
        let viewer = Viewer::new(&ctx).await?;
        let (roots, total) = roots::find(&viewer, &query, page).await?;
        list.reply(&components::assemble(&viewer, roots).await?, total)
    }
}

impl Handler for GetTrace {
    const SPEC: Spec = Spec::requires("Get a trace.", Permission::TraceView);

    async fn handle(self, ctx: RequestContext) -> Result<Response<Trace>> {
        let unknown = || ApiError::unknown_id(&self.id);
        let id: Id = self.id.parse().map_err(|_| unknown())?;
        let viewer = Viewer::new(&ctx).await?;
        let root = roots::read(&viewer, id).await?.ok_or_else(unknown)?;
        Response::json(&components::assemble(&viewer, vec![root]).await?.pop().ok_or_else(unknown)?)
    }
}

/// Returns 400 if a request's context names a trace that doesn't exist.
pub(crate) async fn require(ctx: &RequestContext, context: &ExecutionContext) -> Result<()> {
    let named = context.trace_context.get().and_then(|trace| trace.get("id_")).filter(|id| !id.is_null());
    let Some(named) = named else { return Ok(()) };
    let text = named.as_str().map_or_else(|| named.to_string(), str::to_owned);
    let found = match text.parse::<Id>() {
        Ok(id) => roots::read(&Viewer::new(ctx).await?, id).await?.is_some(),
        Err(_) => false,
    };
    if found { Ok(()) } else { Err(ApiError::bad_request(format!("Unable to find Trace with id=\"{text}\""))) }
}
