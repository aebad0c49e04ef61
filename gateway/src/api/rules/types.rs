//! The two built-in rule types.

use api::rules::{GetRuleType, ListRuleTypes, RuleType};
use model::{Id, Object};

use crate::http::{ApiError, Handler, RequestContext, Response, Result, Route, RouteAccess, Spec};
use crate::routes::routes_of;

pub fn routes() -> Vec<Route> {
    routes_of![ListRuleTypes, GetRuleType]
}

impl Handler for ListRuleTypes {
    const SPEC: Spec = Spec::new("List rule types.", RouteAccess::Login);

    async fn handle(self, _: RequestContext) -> Result<Response<Vec<RuleType>>> {
        Response::json(&rule_types().collect())
    }
}

impl Handler for GetRuleType {
    const SPEC: Spec = Spec::new("Get a rule type.", RouteAccess::Login);

    async fn handle(self, _: RequestContext) -> Result<Response<RuleType>> {
        let found = rule_types().find(|rule_type| rule_type.name == self.id || rule_type.id.to_string() == self.id);
        Response::json(&found.ok_or_else(|| ApiError::unknown_id(&self.id))?)
    }
}

/// Returns the rule types; their ids are derived from their names.
fn rule_types() -> impl Iterator<Item = RuleType> {
    let descriptions = [
        ("standard", "Fires for every trigger instance that meets its criteria."),
        ("backstop", "Fires only for trigger instances that no standard rule has matched."),
    ];
    descriptions.into_iter().map(|(name, description)| RuleType {
        id: Id::of_content(format!("rule_type:{name}").as_bytes()),
        name: name.to_owned(),
        description: description.to_owned(),
        enabled: true,
        parameters: Object::new(),
    })
}
