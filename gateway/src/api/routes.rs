//! Routes for notifications. Viewing one takes the right to view its pack, and using one the right to run its pack's actions.

use std::sync::Arc;

use api::routes::{GetRoute, ListRoutes, Route, RouteCoverage, RouteScope, RouteTest, TestRoute};
use auth::{Permission, Target};
use domain::routes::ActionCoverage;
use model::Versioned;
use model::route::RouteDestination;
use model::schema::MASK;
use store::{Order, StoreExt};

use crate::http::route::RouteAccess::CheckedByHandler;
use crate::http::{
    ApiError, Attributes, Filter, Handler, List, ListSpec, RequestContext, Response, Result, Spec, View,
};
use crate::routes::routes_of;

pub fn routes() -> Vec<crate::http::Route> {
    routes_of![ListRoutes, GetRoute, TestRoute]
}

const LIST: ListSpec = ListSpec {
    order: &[Order::Asc("pack"), Order::Asc("name")],
    attributes: Attributes::WITH_REF,
    ..ListSpec::DEFAULT
};

impl Handler for ListRoutes {
    const SPEC: Spec = Spec::requires("List the routes for notifications.", Permission::PackList).list(&LIST);

    async fn handle(self, ctx: RequestContext) -> Result<Response<Vec<Route>>> {
        let query = Self::query(&ctx)?;
        let list = List::new(&ctx, &query.list, &[(Filter::Text("pack"), &query.pack)])?.in_scope(&ctx);
        let compared = match &query.coverage_of {
            Some(action) => Some(read_coverage(&ctx, action).await?),
            None => None,
        };
        let view = View::each(move |ctx: Arc<RequestContext>, row: Versioned<model::Route>| {
            let coverage = compared.as_ref().map(|action| show_coverage(action, &row.doc));
            async move { Ok(Route { coverage, ..show(&ctx, row.doc).await? }) }
        });
        list.answer(ctx, view).await
    }
}

impl Handler for GetRoute {
    const SPEC: Spec = Spec::new("Get a route.", CheckedByHandler(Permission::PackView));

    async fn handle(self, ctx: RequestContext) -> Result<Response<Route>> {
        let route = ctx.by_ref::<model::Route>().await?;
        ctx.require(Permission::PackView, Target::pack(&route.pack))?;
        Response::json(&show(&ctx, route.doc).await?)
    }
}

impl Handler for TestRoute {
    const SPEC: Spec = Spec::new("Send a sample message through a route.", CheckedByHandler(Permission::ActionExecute));

    async fn handle(self, ctx: RequestContext) -> Result<Response<RouteTest>> {
        let route = ctx.by_ref::<model::Route>().await?;
        ctx.require(Permission::ActionExecute, Target::action(&route.reference)).map_err(|error| {
            let fault = format!(
                "Testing this route requires the permission \"action_execute\" on the pack \"{}\".",
                route.pack
            );
            ApiError { fault, ..error }
        })?;
        let error = domain::routes::send_sample(ctx.services(), &route, &ctx.identity.user).await?;
        Response::json(&RouteTest { delivered: error.is_none(), error })
    }
}

async fn read_coverage(ctx: &RequestContext, action: &str) -> Result<ActionCoverage> {
    ctx.require(Permission::ActionView, Target::action(action))?;
    let services = ctx.services();
    let rules = services.store.find_all::<model::Rule>(&ctx.in_visible_packs("pack")).await?;
    let rules = rules.into_iter().map(|rule| rule.doc).collect();
    Ok(ActionCoverage { action: action.to_owned(), teams: services.rbac.teams().await?, rules })
}

fn show_coverage(action: &ActionCoverage, route: &model::Route) -> RouteCoverage {
    let widened = action.widen(route).map(|route| RouteScope { packs: route.packs, actions: route.actions });
    RouteCoverage { reports_failures: action.is_reported_by(route), widened }
}

async fn show(ctx: &RequestContext, mut route: model::Route) -> Result<Route> {
    let destination = match &mut route.destination {
        RouteDestination::Chat(chat) => format!("chat: {}", chat.channel),
        RouteDestination::Mail(mail) => {
            mail.password = mail.password.as_ref().map(|_| MASK.to_owned());
            format!("mail: {}", mail.to.join(", "))
        }
        RouteDestination::Webhook(webhook) => {
            for value in webhook.headers.values_mut().chain(&mut webhook.routing_key) {
                MASK.clone_into(value);
            }
            // The path of a chat service's webhook is its token.
            if let Some((scheme, rest)) = webhook.url.split_once("://")
                && let Some((server, _)) = rest.split_once(['/', '?'])
            {
                webhook.url = format!("{scheme}://{server}/{MASK}");
            }
            format!("{}: {}", webhook.format.as_str(), webhook.url)
        }
    };
    let delivery = domain::outbox::status(ctx.services(), route.id).await?;
    Ok(Route { definition: route, destination, delivery, coverage: None })
}
