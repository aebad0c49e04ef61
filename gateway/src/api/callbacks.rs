//! Callbacks to workflows. The token in the URL replaces the login.

use api::Empty;
use api::callbacks::SendCallback;
use domain::executions::wait::waits::callbacks;
use http::StatusCode;
use http::header::ALLOW;

use super::webhooks::{content, envelope};
use crate::http::{
    ApiError, Handler, Reply, RequestContext, Response, Result, Route, RouteAccess, Spec, content_coding,
};
use crate::routes::routes_of;

pub fn routes() -> Vec<Route> {
    routes_of![SendCallback]
}

impl Handler for SendCallback {
    const SPEC: Spec = Spec::new("Signal a workflow through its callback URL.", RouteAccess::Public);

    async fn handle(self, mut ctx: RequestContext) -> Result<Response<Empty>> {
        let unknown = || ApiError::not_found("This callback URL is unknown, or its workflow has completed.");
        let workflow = self.id.parse().map_err(|_| unknown())?;
        ctx.body = content_coding::decode(&ctx).await?;
        let (data, query) = (content::parse_callback(&ctx)?, envelope::masked_parameters(&ctx.query));
        let is_sent = callbacks::call(ctx.services(), workflow, &self.token, data, query).await?;
        is_sent.then(Response::no_content).ok_or_else(unknown)
    }
}

/// Returns 405 if a request that has no route is for a callback URL, valid or not. `path` is the router's.
pub fn refuse_method(path: &str) -> Option<Reply> {
    path.strip_prefix("/api/callbacks/").filter(|rest| rest.split('/').count() == 2)?;
    let error = ApiError::new(StatusCode::METHOD_NOT_ALLOWED, "A callback URL accepts only POST.");
    Some(Reply::from(&error).header(ALLOW, "POST"))
}
