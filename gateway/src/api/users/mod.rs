//! Users: who they are, which roles they have, and what these roles give them.

mod accounts;
mod checks;
mod departure;
pub(super) mod last_admin;
mod names;
mod overview;
mod passwords;

use std::collections::{BTreeMap, HashSet};

use api::users::{CheckOwnPermissions, CheckUserPermissions, GetUserOverview, ListUsers, User};
use model::{ApiKey, AuditEntry, AuditEvent, AuditOutcome, Block, Resource, RoleAssignment, Token};
use store::{Condition, Order, Query as Find, StoreExt};

use super::texts;
use crate::http::{Handler, Page, RequestContext, Response, Result, Route, RouteAccess, Spec, count_headers, find_all};
use crate::routes::routes_of;

pub fn routes() -> Vec<Route> {
    let mut routes = routes_of![ListUsers, GetUserOverview, CheckOwnPermissions, CheckUserPermissions];
    routes.extend(accounts::routes());
    routes.extend(passwords::routes());
    routes
}

/// Maximum number of users with tokens or API keys that are found.
const MAX_USERS: u64 = 100_000;
/// Number of entries in the audit log that are searched for the users' last sign-ins.
const MAX_SIGN_INS: u64 = 5_000;

impl Handler for ListUsers {
    const SPEC: Spec = Spec::new("List users with their roles.", RouteAccess::Admin);

    async fn handle(self, ctx: RequestContext) -> Result<Response<Vec<User>>> {
        let page = Page::new(&ctx, Self::query(&ctx)?, None)?;
        let mut users: BTreeMap<String, User> = BTreeMap::new();
        let (file, mut removed) = (accounts::readable_file(&ctx).await.unwrap_or_default(), HashSet::new());
        for user in find_all::<model::User>(&ctx, Find::all()).await? {
            let (is_service, is_locked_out) = (user.is_service, user.is_locked_out());
            let account = Some(accounts::describe(&ctx, &user, &file));
            if user.account.block == Some(Block::Removed) {
                removed.insert(user.name.clone());
            }
            users.insert(user.doc.name, User { is_service, is_locked_out, account, ..User::default() });
        }
        for assignment in find_all::<RoleAssignment>(&ctx, Find::all().order(Order::Asc("role"))).await? {
            let RoleAssignment { user, role, .. } = assignment.doc;
            let roles = &mut users.entry(user).or_default().roles;
            if !roles.contains(&role) {
                roles.push(role);
            }
        }
        let store = &ctx.services().store;
        for (member, role) in auth::rbac::teams::named_members(&auth::rbac::stored_teams(&**store).await?) {
            users.entry(member.to_owned()).or_default().roles.push(role);
        }
        // A removed user is shown while definitions still name them.
        users.retain(|name, user| !user.roles.is_empty() || !removed.contains(name));
        let valid = Find::filter(Condition::Gt("expiry", ctx.services().now().into()));
        let with_session = store.distinct(Token::COLLECTION, "user", &valid, MAX_USERS).await?;
        let with_key = store.distinct(ApiKey::COLLECTION, "user", &Find::all(), MAX_USERS).await?;
        let (with_session, with_key): (HashSet<_>, HashSet<_>) =
            (texts(with_session).collect(), texts(with_key).collect());
        let sign_ins = Find::eq("event", AuditEvent::SignIn.as_str())
            .and(Condition::Eq("outcome", AuditOutcome::Succeeded.as_str().into()))
            .order(Order::Desc("timestamp"))
            .limit(MAX_SIGN_INS);
        for entry in store.find_all::<AuditEntry>(&sign_ins).await? {
            if let Some(user) = entry.request.user.as_ref().and_then(|name| users.get_mut(name)) {
                user.last_sign_in.get_or_insert(entry.timestamp);
            }
        }
        let complete = |(name, user): (String, User)| User {
            has_sessions: with_session.contains(&name),
            has_api_keys: with_key.contains(&name),
            account: user.account.or_else(|| Some(accounts::describe(&ctx, &accounts::unseen(&ctx, &name), &file))),
            name,
            ..user
        };
        let users: Vec<User> = users.into_iter().map(complete).collect();
        let total = users.len() as u64;
        Ok(count_headers(Response::json(&page.cut(users))?, total, page.limit))
    }
}
