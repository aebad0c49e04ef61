//! Runner types.

use api::runner_types::{GetRunnerType, ListRunnerTypes, RunnerType, UpdateRunnerType};
use auth::Permission;
use store::Order;

use crate::http::{Filter, Handler, List, ListSpec, RequestContext, Response, Result, Route, Spec, View};
use crate::routes::routes_of;

pub fn routes() -> Vec<Route> {
    routes_of![ListRunnerTypes, GetRunnerType, UpdateRunnerType]
}

const LIST: ListSpec = ListSpec { sortable: &[("name", "name")], order: &[Order::Asc("name")], ..ListSpec::DEFAULT };

impl Handler for ListRunnerTypes {
    const SPEC: Spec = Spec::requires("List runner types.", Permission::RunnerTypeList).list(&LIST);

    async fn handle(self, ctx: RequestContext) -> Result<Response<Vec<RunnerType>>> {
        let query = Self::query(&ctx)?;
        let list = List::new(&ctx, &query.list, &[(Filter::Texts("name"), &query.name)])?;
        list.answer(ctx, View::<RunnerType, _>::plain()).await
    }
}

impl Handler for GetRunnerType {
    const SPEC: Spec = Spec::requires("Get a runner type.", Permission::RunnerTypeView).versioned();

    async fn handle(self, ctx: RequestContext) -> Result<Response<RunnerType>> {
        let runner = ctx.by_field::<RunnerType>("name").await?;
        Response::versioned(&runner.doc, &runner)
    }
}

impl Handler for UpdateRunnerType {
    const SPEC: Spec = Spec::requires("Enable or disable a runner type.", Permission::RunnerTypeModify).versioned();

    async fn handle(self, ctx: RequestContext) -> Result<Response<RunnerType>> {
        let body = Self::body(&ctx)?;
        let mut runner = ctx.check_preconditions(ctx.by_field::<RunnerType>("name").await?)?;
        if let Some(enabled) = body.enabled {
            runner.doc.enabled = enabled;
            runner = ctx.update(runner).await?;
        }
        Response::versioned(&runner.doc, &runner)
    }
}
