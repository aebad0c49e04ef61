//! Key-value pairs of the datastore, and the key that encrypts the secret ones.

use std::time::Duration;

use api::Empty;
use api::keys::{DeleteKey, GetKey, KeyScopeQuery, KeyValuePair, ListKeys, RotateSecrets, Rotation, SetKey};
use auth::{Permission, Target};
use domain::access::token_permissions::is_own_key;
use domain::datastore::{self, KeyFilter, KeyValueInput, Precondition};
use domain::secret_upkeep::key_rotation::advance;
use model::{KeyValue, NamePattern, Scope};
use store::Condition;

use crate::auth::authorization::require_usable;
use crate::http::duration::checked_seconds;
use crate::http::{
    ApiError, Handler, Page, RequestContext, Response, Result, Route, RouteAccess, Spec, etag, query, too_long,
};
use crate::routes::routes_of;

pub fn routes() -> Vec<Route> {
    routes_of![ListKeys, GetKey, SetKey, DeleteKey, RotateSecrets]
}

/// Parses the scope of a single key; `all` means the system's.
fn scope(text: Option<&str>) -> Result<Scope> {
    let text = text.filter(|text| !text.is_empty()).unwrap_or("system");
    if text == "all" {
        return Ok(Scope::System);
    }
    Scope::parse(text).ok_or_else(|| {
        ApiError::bad_request(format!(
            "Scope {} is not in allowed scopes list: ['system', 'user', 'st2kv.system', 'st2kv.user'].",
            full_scope(text)
        ))
    })
}

fn full_scope(text: &str) -> String {
    if text.starts_with("st2kv.") { text.to_owned() } else { format!("st2kv.{text}") }
}

/// Returns the user whose keys are meant, by default the caller. Naming another user is 403 unless RBAC is enabled.
/// With RBAC, administrators may name another user, and observers may do so for reading. A limited token can at most
/// read another user's keys.
fn user<'a>(ctx: &'a RequestContext, given: Option<&'a str>, permission: Permission) -> Result<&'a str> {
    match given.filter(|user| !user.is_empty()) {
        Some(user) if user != ctx.identity.user => {
            let may_change = ctx.identity.permissions.is_none();
            if ctx.gateway.options.auth.access.enabled()
                && ctx.identity.grants.can_on_all(permission)
                && (may_change || permission == Permission::KeyValuePairView)
            {
                require_usable(&ctx.identity, permission)?;
                return Ok(user);
            }
            Err(ApiError::forbidden("\"user\" attribute can only be provided by admins when RBAC is enabled"))
        }
        _ => Ok(&ctx.identity.user),
    }
}

/// Returns the scope and the user of the key that a request names. 403 unless the caller has the permission on the key.
/// Keys in the user scope need none: [`user`] has checked whose they are.
async fn place_of_key(
    ctx: &RequestContext,
    name: &str,
    given: &KeyScopeQuery,
    permission: Permission,
) -> Result<(Scope, String)> {
    let scope = scope(given.scope.as_deref())?;
    let user = user(ctx, given.user.as_deref(), permission)?.to_owned();
    match scope {
        Scope::System if is_of_callers_pack(ctx, name).await? => ctx.note_permitted(permission),
        Scope::System => ctx.require(permission, Target::plain(KeyValue::uid_of(scope, name)))?,
        Scope::User => {
            require_usable(&ctx.identity, permission)?;
            ctx.note_permitted(permission);
        }
    }
    Ok((scope, user))
}

/// Returns `true` if the caller's token may use the system keys that start like this as its pack's own. A team's keys stay
/// that team's, whatever their names are.
async fn is_of_callers_pack(ctx: &RequestContext, start: &str) -> Result<bool> {
    let Some(pack) = ctx.identity.keys_of.as_ref().filter(|pack| is_own_key(pack, start)) else { return Ok(false) };
    let (teams, names) = (ctx.services().rbac.teams().await?, NamePattern::from(format!("{start}*").as_str()));
    Ok(teams.iter().all(|team| team.has_pack(pack) || !team.keys.iter().any(|keys| keys.overlaps(&names))))
}

/// Returns the system keys that the caller may see: all, or those of its teams and those that grants name.
async fn system_keys(ctx: &RequestContext, listing: &KeyFilter<'_>) -> Result<Vec<KeyValue>> {
    const PERMISSION: Permission = Permission::KeyValuePairView;
    let grants = &ctx.identity.grants;
    if grants.can_on_all(PERMISSION) {
        return Ok(datastore::list(ctx.services(), Scope::System, listing).await?);
    }
    let patterns = &grants.team_scope().keys;
    let named = grants.system_keys().filter(|name| grants.can_on(PERMISSION, &Target::system_key(name)));
    let whole = patterns.iter().filter(|pattern| pattern.prefix().is_none()).map(NamePattern::as_str);
    let prefixes = patterns.iter().filter_map(NamePattern::prefix);
    let mut alternatives = vec![vec![Condition::among("name", named.chain(whole))]];
    alternatives.extend(prefixes.map(|prefix| vec![Condition::Prefix("name", prefix.to_owned())]));
    let conditions = &Condition::any(alternatives);
    Ok(datastore::list(ctx.services(), Scope::System, &KeyFilter { conditions, ..*listing }).await?)
}

/// Converts a key-value pair for the API. With `decrypt`, a secret that can't be decrypted is an error.
fn show(ctx: &RequestContext, pair: KeyValue, decrypt: bool) -> Result<KeyValuePair> {
    if !(decrypt && pair.secret) {
        return Ok(pair.into());
    }
    let value = datastore::decrypt_value(ctx.services(), &pair)?;
    Ok(KeyValuePair { value, encrypted: false, ..pair.into() })
}

impl Handler for ListKeys {
    const SPEC: Spec = Spec::new("List datastore keys.", RouteAccess::CheckedByHandler(Permission::KeyValuePairList));

    /// Responds without count headers.
    async fn handle(self, ctx: RequestContext) -> Result<Response<Vec<KeyValuePair>>> {
        let query = Self::query(&ctx)?;
        let page = Page::new(&ctx, query.page, Some(100))?;
        let text = query.scope.scope.as_deref().unwrap_or("system");
        let scopes = match text {
            "all" => vec![Scope::System, Scope::User],
            text => {
                let unknown = || ApiError::bad_request(format!("Invalid scope: {}", full_scope(text)));
                vec![Scope::parse(text).ok_or_else(unknown)?]
            }
        };
        let user = user(&ctx, query.scope.user.as_deref(), Permission::KeyValuePairView)?;
        let is_own = scopes == [Scope::System]
            && query.name.is_none()
            && query.id.is_none()
            && is_of_callers_pack(&ctx, query.prefix.as_deref().unwrap_or_default()).await?;
        if !is_own {
            require_usable(&ctx.identity, Permission::KeyValuePairList)?;
        }
        // The list has only keys that the caller may view.
        ctx.note_permitted(Permission::KeyValuePairList);
        let decrypt = query.decrypt;
        // Single keys are less strict: whoever may see one may see its value.
        if decrypt && scopes.contains(&Scope::System) && !ctx.identity.grants.is_admin() {
            return Err(ApiError::forbidden("Decrypt option requires administrator access"));
        }
        if decrypt && !is_own {
            require_usable(&ctx.identity, Permission::KeyValuePairView)?;
        }
        let ids = query::ids("id", query.id.as_deref().unwrap_or_default())?;
        let max = ctx.gateway.options.limits.max_rows;
        // One more than may be returned, to notice when there are more.
        let most = max.saturating_add(1);
        let listing = KeyFilter {
            user,
            prefix: query.prefix.as_deref(),
            name: query.name.as_deref(),
            ids: ids.as_deref(),
            descending: query.sort.iter().any(|key| key == "-name"),
            limit: Some(page.limit.unwrap_or(most).min(most)),
            offset: page.offset,
            conditions: &[],
        };
        let mut items = Vec::new();
        // Each scope is paginated separately.
        for scope in scopes {
            let pairs = match scope {
                Scope::System if !is_own => system_keys(&ctx, &listing).await?,
                Scope::System | Scope::User => datastore::list(ctx.services(), scope, &listing).await?,
            };
            if (items.len() + pairs.len()) as u64 > max {
                return Err(too_long(max));
            }
            for pair in pairs {
                items.push(show(&ctx, pair, decrypt)?);
            }
        }
        if decrypt {
            tracing::info!(user = ctx.identity.user, count = items.len(), "keys were shown decrypted");
        }
        Response::json(&items)
    }
}

fn unknown(name: &str) -> ApiError {
    ApiError::not_found(format!("The key \"{name}\" does not exist in the StackStorm datastore."))
}

impl Handler for GetKey {
    const SPEC: Spec = Spec::new("Get a key.", RouteAccess::CheckedByHandler(Permission::KeyValuePairView)).versioned();

    async fn handle(self, ctx: RequestContext) -> Result<Response<KeyValuePair>> {
        let (name, query) = (self.name.as_str(), Self::query(&ctx)?);
        // All members of a team may read what the list shows them.
        let is_of_team = ctx.identity.permissions.is_none()
            && ctx.identity.grants.team_scope().keys.iter().any(|pattern| pattern.matches(name));
        let is_listed = is_of_team && !query.decrypt;
        let permission = if is_listed { Permission::KeyValuePairList } else { Permission::KeyValuePairView };
        let (scope, user) = place_of_key(&ctx, name, &query.scope, permission).await.map_err(|mut error| {
            if is_of_team && query.decrypt && query.scope.user.is_none() && error.status == 403 {
                error.fault = format!("Of a team's members, only maintainers can decrypt its keys. {}", error.fault);
            }
            error
        })?;
        ctx.note_permitted(Permission::KeyValuePairView);
        let pair = datastore::get(ctx.services(), scope, &user, name).await?.ok_or_else(|| unknown(name))?;
        if query.decrypt && pair.secret {
            tracing::info!(user = ctx.identity.user, key = name, "a key was shown decrypted");
        }
        Response::versioned(&show(&ctx, pair.doc.clone(), query.decrypt)?, &pair)
    }
}

/// Returns the state that the key must still have when it is written, from `If-Match` and `If-None-Match`; 412 if it
/// hasn't now.
async fn expected(ctx: &RequestContext, scope: Scope, user: &str, name: &str) -> Result<Precondition> {
    if !etag::is_conditional(&ctx.headers) {
        return Ok(Precondition::Anything);
    }
    match datastore::get(ctx.services(), scope, user, name).await? {
        Some(pair) => Ok(Precondition::Revision(ctx.check_preconditions(pair)?.rev)),
        None if ctx.headers.contains_key(http::header::IF_MATCH) => Err(etag::precondition_failed()),
        None => Ok(Precondition::Nothing),
    }
}

impl Handler for SetKey {
    const SPEC: Spec = Spec::new("Set a key.", RouteAccess::CheckedByHandler(Permission::KeyValuePairSet)).versioned();

    async fn handle(self, ctx: RequestContext) -> Result<Response<KeyValuePair>> {
        let (name, body, query) = (self.name.as_str(), Self::body(&ctx)?, Self::query(&ctx)?);
        let given = KeyScopeQuery { scope: body.scope.or(query.scope), user: body.user.or(query.user) };
        let (scope, user) = place_of_key(&ctx, name, &given, Permission::KeyValuePairSet).await?;
        let expected = expected(&ctx, scope, &user, name).await?;
        let encrypted = body.encrypted.unwrap_or(false);
        if encrypted && !ctx.identity.is_admin() {
            return Err(ApiError::forbidden("Pre-encrypted option can only be used by admins"));
        }
        let input = KeyValueInput {
            value: body.value,
            description: body.description,
            secret: body.secret.unwrap_or(false),
            encrypted,
            ttl: checked_seconds("ttl", body.ttl)?.map(Duration::from_secs),
            expected,
        };
        let pair = datastore::set(ctx.services(), scope, &user, name, input).await?;
        Response::versioned(&show(&ctx, pair.doc.clone(), false)?, &pair)
    }
}

impl Handler for DeleteKey {
    const SPEC: Spec =
        Spec::new("Delete a key.", RouteAccess::CheckedByHandler(Permission::KeyValuePairDelete)).versioned().strict();

    async fn handle(self, ctx: RequestContext) -> Result<Response<Empty>> {
        let name = self.name.as_str();
        let query = Self::query(&ctx)?;
        let (scope, user) = place_of_key(&ctx, name, &query, Permission::KeyValuePairDelete).await?;
        if scope == Scope::System && query.user.is_some() {
            let fault = "\"user\" applies only to the scope \"user\". Omit it to delete the system key.";
            return Err(ApiError::bad_request(fault).field("user"));
        }
        let expected = expected(&ctx, scope, &user, name).await?;
        if !datastore::delete(ctx.services(), scope, &user, name, expected).await? {
            return Err(unknown(name));
        }
        Ok(Response::no_content())
    }
}

impl Handler for RotateSecrets {
    const SPEC: Spec =
        Spec::new("Run the next step of the datastore key rotation.", RouteAccess::Admin).only_for_people();

    async fn handle(self, ctx: RequestContext) -> Result<Response<Rotation>> {
        let rotation: Rotation = serde_json::from_value(ctx.parsed_body()?).map_err(ApiError::bad_request)?;
        let is_new = rotation == Rotation::default();
        let rotation = advance(ctx.services(), rotation).await?;
        if is_new || rotation.done {
            tracing::info!(user = ctx.identity.user, done = rotation.done, "the datastore's key is being changed");
        }
        Response::json(&rotation)
    }
}
