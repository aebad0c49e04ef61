//! Ending tokens before they expire, on all nodes: one token, or all of a user.

use api::Empty;
use api::tokens::{RevokeToken, RevokeUserTokens, RevokedTokens};
use model::{Id, Resource, Token, User};
use store::{Batch, Condition, Query as Find, StoreError, StoreExt};

use super::authorization::require_right_to_sign_out;
use super::tokens;
use crate::http::{ApiError, Handler, RequestContext, Response, Result, Route, RouteAccess, Spec};
use crate::routes::routes_of;
use crate::shared::Shared;

pub fn routes() -> Vec<Route> {
    routes_of![RevokeToken, RevokeUserTokens]
}

/// Number of tokens deleted by one commit.
const MAX_BATCH_TOKENS: u64 = 500;

impl Handler for RevokeToken {
    const SPEC: Spec = Spec::new("Revoke a token.", RouteAccess::Login);

    /// Ends a token of the caller; administrators can end any.
    async fn handle(self, ctx: RequestContext) -> Result<Response<Empty>> {
        let found = tokens::find(ctx.services(), &self.token).await?;
        let found = found.filter(|token| token.user == ctx.identity.user || ctx.identity.is_admin());
        // The same answer for the token of somebody else, which the caller shouldn't know.
        let found = found.ok_or_else(|| ApiError::not_found("There is no such token."))?;
        ctx.audit.set_resource(&found.user);
        ctx.delete(found).await
    }
}

impl Handler for RevokeUserTokens {
    const SPEC: Spec = Spec::new("End all sessions of a user.", RouteAccess::Login);

    /// Ends the sessions of both browsers and programs.
    async fn handle(self, ctx: RequestContext) -> Result<Response<RevokedTokens>> {
        require_right_to_sign_out(&ctx.identity)?;
        let user = self.name;
        if user != ctx.identity.user && !ctx.identity.is_admin() {
            return Err(ApiError::forbidden("Administrator access required to end other users' sessions"));
        }
        let ended = revoke_tokens(&ctx.gateway, &user).await?;
        Response::json(&RevokedTokens { user, ended })
    }
}

/// Deletes all tokens of a user that are still valid, and tells all nodes. Returns their number.
pub async fn revoke_tokens(gateway: &Shared, user: &str) -> Result<u64, StoreError> {
    let services = &gateway.options.services;
    let valid = Find::eq("user", user).and(Condition::Gt("expiry", services.now().into())).limit(MAX_BATCH_TOKENS);
    let mut ended = 0;
    loop {
        let ids: Vec<Id> = services.store.ids(Token::COLLECTION, &valid).await?;
        let Some(last) = ids.last() else { return Ok(ended) };
        let mut batch = Batch::new();
        for id in &ids {
            batch.delete::<Token>(*id, None);
        }
        services.store.commit(batch).await?;
        gateway.publish_change::<Token>(*last);
        ended += ids.len() as u64;
    }
}

/// Deletes a user's tokens of earlier generations. They are rejected anyway, but would be listed as sessions.
pub async fn revoke_outdated_tokens(gateway: &Shared, user: &User) {
    let store = &gateway.options.services.store;
    let (of_user, mut after) = (Find::eq("user", user.name.as_str()).limit(MAX_BATCH_TOKENS), None);
    let delete = async {
        while let Some(tokens) = store.next_page::<Token>(of_user.clone(), &mut after).await? {
            let mut batch = Batch::new();
            for token in tokens.iter().filter(|token| token.generation() < user.account.session_generation) {
                batch.delete::<Token>(token.id, None);
            }
            if !batch.is_empty() {
                store.commit(batch).await?;
            }
        }
        Ok::<(), StoreError>(())
    };
    if let Err(error) = delete.await {
        tracing::warn!(user = user.name, %error, "ended sessions remain listed until they expire");
    }
}
