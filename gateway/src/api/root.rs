//! `GET /` and `GET /user`.

use api::root::{
    ApiVersion, Authentication, AuthenticationMethod, CredentialLocation, CurrentUser, CurrentUserRoles,
    GetCurrentUser, GetVersion,
};

use crate::auth::Location;
use crate::http::{Handler, RequestContext, Response, Result, Route, RouteAccess, Spec};
use crate::routes::routes_of;

pub fn routes() -> Vec<Route> {
    routes_of![GetVersion, GetCurrentUser]
}

/// StackStorm release that the API is compatible with.
const COMPATIBLE_VERSION: &str = "3.9.0";
const DOCS_URL: &str = "http://docs.stackstorm.com/3.9";

impl Handler for GetVersion {
    const SPEC: Spec = Spec::new("Get the version.", RouteAccess::Login);

    async fn handle(self, _: RequestContext) -> Result<Response<ApiVersion>> {
        Response::json(&ApiVersion { version: COMPATIBLE_VERSION.to_owned(), docs_url: DOCS_URL.to_owned() })
    }
}

impl Handler for GetCurrentUser {
    const SPEC: Spec = Spec::new("Get the current user.", RouteAccess::Login);

    async fn handle(self, ctx: RequestContext) -> Result<Response<CurrentUser>> {
        let identity = &ctx.identity;
        let location = match identity.location {
            None => CredentialLocation::None,
            Some(Location::Query) => CredentialLocation::Query,
            Some(Location::Header | Location::Cookie) => CredentialLocation::Header,
        };
        let method = match (identity.expiry, identity.location) {
            (Some(_), _) => AuthenticationMethod::Token,
            (None, Some(_)) => AuthenticationMethod::ApiKey,
            (None, None) => AuthenticationMethod::None,
        };
        let token_expire = identity.expiry.map(|at| at.to_datetime().format("%Y-%m-%dT%H:%M:%SZ").to_string());
        Response::json(&CurrentUser {
            username: identity.user.clone(),
            authentication: Authentication { method, location, token_expire },
            rbac: CurrentUserRoles {
                enabled: ctx.gateway.options.auth.access.enabled(),
                roles: identity.grants.roles().map(str::to_owned).collect(),
                is_admin: identity.is_admin(),
            },
        })
    }
}
