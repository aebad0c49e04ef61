//! References to secrets in Vault or in files.

use api::secret_references::{CheckSecretReferences, SecretReferenceChecks};
use domain::secret_upkeep::references::check_references;

use crate::http::route::RouteAccess;
use crate::http::{Handler, RequestContext, Response, Result, Route, Spec};
use crate::routes::routes_of;

pub fn routes() -> Vec<Route> {
    routes_of![CheckSecretReferences]
}

impl Handler for CheckSecretReferences {
    const SPEC: Spec = Spec::new("Check the references to external secrets.", RouteAccess::Admin);

    async fn handle(self, ctx: RequestContext) -> Result<Response<SecretReferenceChecks>> {
        Response::json(&SecretReferenceChecks { references: check_references(ctx.services()).await? })
    }
}
