//! Valid tokens of a user, each of a browser or a program: users see and end their own, administrators those of anybody.

use api::Empty;
use api::sessions::{DeleteUserSession, ListUserSessions, UserSession};
use model::{Token, Versioned};
use store::{Condition, Order, Query as Find, StoreExt};

use super::authenticator::session_token;
use super::authorization::require_right_to_sign_out;
use super::session::{SESSION_MARK, signed_in_at};
use crate::http::{ApiError, Handler, RequestContext, Response, Result, Route, RouteAccess, Spec};
use crate::lookup;
use crate::routes::routes_of;

pub fn routes() -> Vec<Route> {
    routes_of![ListUserSessions, DeleteUserSession]
}

/// Maximum number of sessions that are returned, those that end last.
const MAX_SESSIONS: u64 = 500;

/// Returns 403 unless the caller may see this user's sessions.
fn require_access(ctx: &RequestContext, user: &str) -> Result<()> {
    match user == ctx.identity.user || ctx.identity.is_admin() {
        true => Ok(()),
        false => Err(ApiError::forbidden("Administrator access required for other users' sessions")),
    }
}

impl Handler for ListUserSessions {
    const SPEC: Spec = Spec::new("List a user's sessions.", RouteAccess::Login);

    async fn handle(self, ctx: RequestContext) -> Result<Response<Vec<UserSession>>> {
        require_access(&ctx, &self.name)?;
        let valid = Find::eq("user", self.name.as_str())
            .and(Condition::Gt("expiry", ctx.services().now().into()))
            .order(Order::Desc("expiry"))
            .limit(MAX_SESSIONS);
        let tokens = ctx.services().store.find_all::<Token>(&valid).await?;
        let current = session_token(&ctx.headers).map(Token::stored_forms).unwrap_or_default();
        let show = |token: &Versioned<Token>| UserSession {
            id: token.id,
            is_browser: token.metadata.contains_key(SESSION_MARK),
            is_current: current.contains(&token.token.as_str().into()),
            signed_in_at: signed_in_at(token),
            expires_at: token.expiry,
        };
        Response::json(&tokens.iter().map(show).collect())
    }
}

impl Handler for DeleteUserSession {
    const SPEC: Spec = Spec::new("End a session.", RouteAccess::Login);

    async fn handle(self, ctx: RequestContext) -> Result<Response<Empty>> {
        require_right_to_sign_out(&ctx.identity)?;
        require_access(&ctx, &self.name)?;
        let found = lookup::by_id::<Token>(ctx.services(), &self.id).await?.filter(|token| token.user == self.name);
        ctx.delete(found.ok_or_else(|| ApiError::unknown_id(&self.id))?).await
    }
}
