//! Callbacks to workflows. The token in the URL replaces the login.

use api::Empty;
use api::callbacks::SendCallback;
use domain::executions::waits::callbacks;
use http::HeaderMap;
use serde_json::Value;

use crate::http::{ApiError, Handler, RequestContext, Response, Result, Route, RouteAccess, Spec, body};
use crate::routes::routes_of;

pub fn routes() -> Vec<Route> {
    routes_of![SendCallback]
}

impl Handler for SendCallback {
    const SPEC: Spec = Spec::new("Signal a workflow through its callback URL.", RouteAccess::Public);

    async fn handle(self, ctx: RequestContext) -> Result<Response<Empty>> {
        let unknown = || ApiError::not_found("This callback URL is unknown, or its workflow has completed.");
        let workflow = self.id.parse().map_err(|_| unknown())?;
        let is_sent = callbacks::call(ctx.services(), workflow, &self.token, data(&ctx)?).await?;
        is_sent.then(Response::no_content).ok_or_else(unknown)
    }
}

/// JSON counts as JSON under any content type: `curl -d`, for one, declares a form.
fn data(ctx: &RequestContext) -> Result<Value> {
    if ctx.body.is_empty() {
        return Ok(Value::Null);
    }
    body::parse(&HeaderMap::new(), &ctx.body).or_else(|_| ctx.parsed_body())
}
