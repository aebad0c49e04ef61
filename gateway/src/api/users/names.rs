//! Names of new users. Rights and data belong to a name, so a new user gets none that anybody else has or had.

use auth::rbac::stored_teams;
use auth::rbac::teams::named_members;
use domain::access::action_token::OPERATOR;
use http::StatusCode;
use model::{ApiKey, Block, Execution, KeyValue, Principal, Resource, RoleAssignment, Rule, Scope, Token, User};
use store::{Condition, Query as Find};

use super::MAX_USERS;
use crate::api::texts;
use crate::auth::AuthMode;
use crate::auth::passwords::find_user;
use crate::http::{ApiError, RequestContext, Result};

const MAX_NAME_LENGTH: usize = 64;

/// Returns 400 for an invalid name, and 409 for one that is taken.
pub(super) async fn require_available(ctx: &RequestContext, name: &str) -> Result<()> {
    let is_plain = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit();
    if name.len() > MAX_NAME_LENGTH
        || !name.starts_with(is_plain)
        || !name.chars().all(|c| is_plain(c) || "._@+-".contains(c))
    {
        let fault = format!(
            "A username must start with a lowercase letter (a-z) or a digit, and can also contain periods, hyphens, \
             underscores, + and @. It can have up to {MAX_NAME_LENGTH} characters."
        );
        return Err(ApiError::bad_request(fault).field("name"));
    }
    if let Some(reason) = find_holder(ctx, name).await? {
        return Err(taken(name, reason));
    }
    match find_inheritance(ctx, name).await? {
        Some(what) => {
            let advice = "Choose another name, or remove what it has before you add the user";
            Err(taken(name, &format!("it already has {what}, which a new user would inherit. {advice}")))
        }
        None => Ok(()),
    }
}

pub(super) fn taken(name: &str, reason: &str) -> ApiError {
    ApiError::new(StatusCode::CONFLICT, format!("The name \"{name}\" isn't available: {reason}.")).field("name")
}

/// Describes the identity that has this name, in any case.
async fn find_holder(ctx: &RequestContext, name: &str) -> Result<Option<&'static str>> {
    let (services, auth) = (ctx.services(), &ctx.gateway.options.auth);
    let is_same = |other: &String| other.to_lowercase() == name;
    if [OPERATOR, Principal::SENSOR_USER].contains(&name)
        || is_same(&services.settings.system_user)
        || auth.reserved_names.iter().any(is_same)
    {
        return Ok(Some("Squall uses it for its own work"));
    }
    match find_user(services, name).await?.map(|user| user.account.block) {
        Some(Some(Block::Removed)) => return Ok(Some("it belonged to a removed user, whose history and data keep it")),
        Some(_) => return Ok(Some("this user already exists")),
        None => {}
    }
    let users = services.store.distinct(User::COLLECTION, "name", &Find::all(), MAX_USERS).await?;
    if texts(users).any(|other| is_same(&other)) {
        return Ok(Some("another user's name differs from it only in case"));
    }
    let AuthMode::Standalone(backend) = &auth.mode else { return Ok(None) };
    if let Some(file) = backend.file_users().await? {
        return Ok(file.keys().any(is_same).then_some("the password file has this user"));
    }
    let found = backend.find_users(&[name.to_owned()]).await?;
    Ok(found.is_some_and(|found| !found.is_empty()).then_some("the directory service has this user"))
}

/// Describes what is stored for a name that no user has.
async fn find_inheritance(ctx: &RequestContext, name: &str) -> Result<Option<&'static str>> {
    let store = ctx.services().store.as_ref();
    let teams = stored_teams(store).await?;
    if named_members(&teams).iter().any(|(member, _)| *member == name) {
        return Ok(Some("a team membership"));
    }
    if store.count(RoleAssignment::COLLECTION, &Find::eq("user", name)).await? > 0 {
        return Ok(Some("role assignments"));
    }
    find_data(ctx, name).await
}

/// Describes the credentials or data that belong to a name.
pub(super) async fn find_data(ctx: &RequestContext, name: &str) -> Result<Option<&'static str>> {
    let store = ctx.services().store.as_ref();
    let prefix = Condition::Prefix("name", KeyValue::stored_name(Scope::User, name, ""));
    for (collection, find, what) in [
        (ApiKey::COLLECTION, Find::eq("user", name), "API keys"),
        (Token::COLLECTION, Find::eq("user", name), "sessions"),
        (KeyValue::COLLECTION, Find::eq("scope", Scope::User.as_str()).and(prefix), "datastore keys"),
        (Rule::COLLECTION, Find::eq("user", name), "rules"),
        (Execution::COLLECTION, Find::eq("user", name), "executions"),
    ] {
        if !store.ids(collection, &find.limit(1)).await?.is_empty() {
            return Ok(Some(what));
        }
    }
    Ok(None)
}
