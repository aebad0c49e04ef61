//! Actions and their views.

mod change;
mod choices;
mod clone;
mod ownership;
mod references;
mod scripts;
mod steps;

use api::Raw;
use api::actions::{
    Action, ActionParameters, CloneAction, CreateAction, DeleteAction, GetAction, GetActionEntryPoint,
    GetActionOverview, GetActionParameters, GetChoices, ListActionOverviews, ListActions, UpdateAction,
};
use api::script_actions::{CreateScriptAction, GetScriptAction, PreviewScriptAction, UpdateScriptAction};
use auth::Permission;
use model::Versioned;
use store::Order;

use super::packs::files;
use crate::http::{
    ApiError, Attributes, Filter, Handler, List, ListSpec, Reply, RequestContext, Response, Result, Route, Spec, View,
    scope,
};
use crate::routes::routes_of;

pub fn routes() -> Vec<Route> {
    routes_of![
        ListActions,
        ListActionOverviews,
        GetActionOverview,
        GetActionParameters,
        GetActionEntryPoint,
        GetChoices,
        GetAction,
        CreateAction,
        UpdateAction,
        DeleteAction,
        CloneAction,
        PreviewScriptAction,
        CreateScriptAction,
        GetScriptAction,
        UpdateScriptAction,
    ]
}

const LIST: ListSpec = ListSpec {
    page_size: None,
    order: &[Order::Asc("pack"), Order::Asc("name")],
    attributes: Attributes { excludable: &["parameters", "notify"], ..Attributes::WITH_REF },
    ..ListSpec::DEFAULT
};

impl Handler for ListActions {
    const SPEC: Spec = Spec::requires("List actions.", Permission::ActionList).list(&LIST);

    async fn handle(self, ctx: RequestContext) -> Result<Response<Vec<Action>>> {
        let query = Self::query(&ctx)?;
        let filters = [(Filter::Text("name"), &query.name), (Filter::Text("pack"), &query.pack)];
        let list = only_visible(&ctx, List::new(&ctx, &query.list, &filters)?);
        match &query.tags {
            None => list.answer(ctx, View::<Action, _>::plain()).await,
            Some(name) => {
                let is_tagged = |action: &Action| action.tags.iter().any(|tag| tag.name == *name);
                list.answer_matching(&ctx, is_tagged).await
            }
        }
    }
}

impl Handler for GetAction {
    const SPEC: Spec = Spec::requires("Get an action by ref or id.", Permission::ActionView).versioned();

    async fn handle(self, ctx: RequestContext) -> Result<Response<Action>> {
        let action = ctx.by_ref::<Action>().await?;
        Response::versioned(&action.doc, &action)
    }
}

impl Handler for ListActionOverviews {
    const SPEC: Spec =
        Spec::requires("List actions with their runners' parameters.", Permission::ActionList).list(&LIST);

    async fn handle(self, ctx: RequestContext) -> Result<Response<Vec<Action>>> {
        let query = Self::query(&ctx)?;
        let filters = [(Filter::Text("name"), &query.name), (Filter::Text("pack"), &query.pack)];
        let list = only_visible(&ctx, List::new(&ctx, &query.list, &filters)?);
        list.answer(ctx, View::each(|ctx, row: Versioned<Action>| async move { overview(&ctx, row.doc).await })).await
    }
}

impl Handler for GetActionOverview {
    const SPEC: Spec = Spec::requires("Get an action with its runner's parameters.", Permission::ActionView);

    async fn handle(self, ctx: RequestContext) -> Result<Response<Action>> {
        Response::json(&overview(&ctx, ctx.by_ref::<Action>().await?.doc).await?)
    }
}

impl Handler for GetActionParameters {
    const SPEC: Spec = Spec::requires("Get the parameters of an action and its runner.", Permission::ActionView);

    async fn handle(self, ctx: RequestContext) -> Result<Response<ActionParameters>> {
        let Action { reference, parameters, .. } = overview(&ctx, ctx.by_ref::<Action>().await?.doc).await?;
        let plan = ctx.services().catalog.plan(&reference).await?;
        let takes_hosts = |name: &&String| plan.as_ref().is_some_and(|plan| plan.takes_selectors(name));
        let host_parameters = Some(parameters.keys().filter(takes_hosts).cloned().collect());
        Response::json(&ActionParameters { parameters, host_parameters })
    }
}

impl Handler for GetActionEntryPoint {
    const SPEC: Spec = Spec::requires("Get an action's entry point file.", Permission::ActionView);

    async fn handle(self, ctx: RequestContext) -> Result<Response<Raw>> {
        let action = ctx.by_ref::<Action>().await?;
        if action.entry_point.is_empty() {
            let fault = format!("Action ref_or_id={} has no entry_point to output", self.reference);
            return Err(ApiError::not_found(fault));
        }
        let path = files::locate(&ctx, &action.pack, &format!("actions/{}", action.entry_point)).await?;
        let file = files::read(&path, &action.entry_point, files::MAX_SHOWN_BYTES).await?;
        let extension = path.extension().and_then(|extension| extension.to_str()).unwrap_or_default();
        let kind = match extension {
            "py" => "text/x-python",
            "yaml" | "yml" => "application/x-yaml",
            _ => mime_guess::from_path(&path).first_raw().unwrap_or("text/plain"),
        };
        Ok(Response::raw(kind, file.bytes).map(Reply::sandboxed))
    }
}

fn only_visible(ctx: &RequestContext, mut list: List) -> List {
    if ctx.scope().is_some() {
        list.find.conds.extend(scope::actions_with(ctx, Permission::ActionView));
    }
    list
}

/// Returns the action with its runner's parameters, updated by its own.
async fn overview(ctx: &RequestContext, action: Action) -> Result<Action> {
    let runner = ctx.services().catalog.runner_type(&action.runner_type).await?;
    let runner = runner.map(|runner| runner.runner_parameters.clone()).unwrap_or_default();
    Ok(Action { parameters: model::schema::effective_parameters(&runner, &action.parameters), ..action })
}
