//! Routes, which send notifications. Only the files of packs define them.

use model::NamePattern;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::endpoint::endpoints;
use crate::list::ListQuery;
use crate::outbox::DeliveryStatus;

endpoints! {
    ListRoutes: Api GET "/routes", query: RouteListQuery => Vec<Route>;
    GetRoute { reference }: Api GET "/routes/{ref}" => Route;
    /// Makes one attempt to deliver a sample message, and waits for its outcome.
    TestRoute { reference }: Api POST "/routes/{ref}/test" => RouteTest;
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct RouteListQuery {
    #[serde(flatten)]
    pub list: ListQuery,
    pub pack: Option<String>,
    /// The ref of an action. Each route then has `coverage`.
    pub coverage_of: Option<String>,
}

/// A route. Its templates aren't rendered, and its credentials are always masked.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Route {
    #[serde(flatten)]
    pub definition: model::Route,
    /// The recipients, the webhook's server or the channel.
    pub destination: String,
    #[serde(flatten)]
    pub delivery: DeliveryStatus,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub coverage: Option<RouteCoverage>,
}

/// The way in which a route treats one action.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct RouteCoverage {
    /// Set if the route reports the action's failures, whoever starts it.
    pub reports_failures: bool,
    /// Values for the route's file that add the action. Absent if the route reports it already, or if no values would help.
    pub widened: Option<RouteScope>,
}

/// The fields of a route that select the work on which it reports.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct RouteScope {
    pub packs: Vec<NamePattern>,
    pub actions: Vec<NamePattern>,
}

#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct RouteTest {
    pub delivered: bool,
    /// The reason why the sample wasn't delivered.
    pub error: Option<String>,
}
