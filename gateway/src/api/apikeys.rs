//! API keys.

use api::Empty;
use api::apikeys::{ApiKey, CreateApiKey, CreatedApiKey, DeleteApiKey, GetApiKey, ListApiKeys, UpdateApiKey};
use auth::Permission;
use base64::Engine as _;
use http::header::CACHE_CONTROL;
use model::schema::MASK;
use model::{Id, Object, Versioned};
use store::{Batch, Condition};

use crate::auth::tokens::ensure_user;
use crate::http::{ApiError, Filter, Handler, List, ListSpec, RequestContext, Response, Result, Route, Spec, View};
use crate::lookup;
use crate::routes::routes_of;

pub fn routes() -> Vec<Route> {
    routes_of![ListApiKeys, CreateApiKey, GetApiKey, UpdateApiKey, DeleteApiKey]
}

const LIST: ListSpec = ListSpec { page_size: Some(50), ..ListSpec::DEFAULT };

impl Handler for ListApiKeys {
    const SPEC: Spec = Spec::requires("List API keys.", Permission::ApiKeyList).list(&LIST);

    async fn handle(self, ctx: RequestContext) -> Result<Response<Vec<ApiKey>>> {
        let query = Self::query(&ctx)?;
        let mut list = List::new(&ctx, &query.list, &[(Filter::Text("user"), &query.user)])?;
        list.only_own(&ctx);
        if ctx.identity.grants.scope(Permission::ApiKeyList).is_some() {
            list.find.conds.push(Condition::Eq("user", ctx.identity.user.as_str().into()));
        }
        let shows_secrets = ctx.shows_secrets(query.secrets);
        let view = View::each(move |_, key: Versioned<model::ApiKey>| async move { Ok(show(key.doc, shows_secrets)) });
        list.answer(ctx, view).await
    }
}

impl Handler for GetApiKey {
    const SPEC: Spec = Spec::requires("Get an API key.", Permission::ApiKeyView).versioned();

    async fn handle(self, ctx: RequestContext) -> Result<Response<ApiKey>> {
        let missing = || ApiError::not_found(format!("ApiKey matching {} for reference and id not found.", self.id));
        let key = lookup::api_key(ctx.services(), &self.id).await?.ok_or_else(missing)?;
        Response::versioned(&show(key.doc.clone(), ctx.shows_secrets(Self::query(&ctx)?)), &key)
    }
}

impl Handler for CreateApiKey {
    const SPEC: Spec = Spec::requires("Create an API key.", Permission::ApiKeyCreate).only_for_people();

    async fn handle(self, ctx: RequestContext) -> Result<Response<CreatedApiKey>> {
        let body = Self::body(&ctx)?;
        // A key has all of its user's roles.
        let user = ctx.user_of(body.user)?;
        let imported = checked_hash(body.key_hash)?;
        let given = body.id.filter(|id| !id.is_empty());
        let given = given.map(|id| id.parse::<Id>()).transpose().map_err(ApiError::bad_request)?;
        let user = ensure_user(&ctx, &user, Object::new()).await?;
        let key = imported.is_none().then(fresh_key);
        let key_hash = imported.unwrap_or_else(|| model::ApiKey::hash_of(key.as_deref().unwrap_or_default()));
        let now = ctx.services().now();
        let stored = model::ApiKey {
            id: given.or(ctx.derived_id).unwrap_or_else(|| Id::fresh(now)),
            uid: format!("api_key:{key_hash}"),
            user: user.name,
            key_hash,
            metadata: body.metadata.unwrap_or_default(),
            created_at: now,
            enabled: body.enabled.unwrap_or(true),
            webhooks: checked_webhooks(body.webhooks.unwrap_or_default())?,
            created_by: Some(ctx.identity.user.clone()),
        };
        let mut batch = Batch::new();
        if let Some(id) = ctx.derived_id.filter(|id| *id == stored.id) {
            // An earlier attempt of the same request may have stored a key that no client has received.
            batch.delete::<model::ApiKey>(id, None);
        }
        batch.insert(&stored);
        ctx.services().store.commit(batch).await?;
        ctx.publish_change::<model::ApiKey>(stored.id);
        let model::ApiKey { id, uid, user, metadata, created_at, enabled, webhooks, .. } = stored;
        let created = CreatedApiKey { id, uid, user, metadata, created_at, enabled, webhooks, key };
        Ok(Response::created(&created)?.header(CACHE_CONTROL, "no-store"))
    }
}

impl Handler for UpdateApiKey {
    const SPEC: Spec = Spec::requires("Update an API key.", Permission::ApiKeyModify).only_for_people().versioned();

    async fn handle(self, ctx: RequestContext) -> Result<Response<ApiKey>> {
        let body = Self::body(&ctx)?;
        let mut key = ctx.check_preconditions(to_change(&ctx, &self.id).await?)?;
        // Clients send back the hash as they received it: masked.
        let unchanged = ["", MASK, key.key_hash.as_str()];
        if body.key_hash.is_some_and(|hash| !unchanged.contains(&hash.as_str())) {
            return Err(ApiError::bad_request("Update of key_hash is not allowed."));
        }
        // A key has all of its user's roles.
        let user = ctx.user_of(body.user)?;
        key.doc.user = ensure_user(&ctx, &user, Object::new()).await?.name;
        key.doc.metadata = body.metadata.unwrap_or_default();
        key.doc.enabled = body.enabled.unwrap_or(true);
        key.doc.created_at = ctx.services().now();
        // Clients that don't know the field must not widen the key.
        if let Some(webhooks) = body.webhooks {
            key.doc.webhooks = checked_webhooks(webhooks)?;
        }
        let key = ctx.update(key).await?;
        Response::versioned(&key.doc.clone().into(), &key)
    }
}

impl Handler for DeleteApiKey {
    const SPEC: Spec = Spec::requires("Delete an API key.", Permission::ApiKeyDelete).only_for_people().versioned();

    async fn handle(self, ctx: RequestContext) -> Result<Response<Empty>> {
        ctx.delete(to_change(&ctx, &self.id).await?).await
    }
}

/// Returns a random key of 86 characters.
fn fresh_key() -> String {
    let hex: String = rand::random::<[u8; 32]>().iter().map(|byte| format!("{byte:02x}")).collect();
    base64::engine::general_purpose::STANDARD_NO_PAD.encode(hex)
}

fn show(key: model::ApiKey, shows_secrets: bool) -> ApiKey {
    if shows_secrets { key.into() } else { ApiKey { uid: MASK.to_owned(), key_hash: MASK.to_owned(), ..key.into() } }
}

async fn to_change(ctx: &RequestContext, key_or_id: &str) -> Result<Versioned<model::ApiKey>> {
    let found = lookup::api_key(ctx.services(), key_or_id).await?;
    found.ok_or_else(|| ApiError::not_found(format!("ApiKey with key or id={key_or_id} not found.")))
}

/// Returns the hash of a key that is imported. Exports contain it only with `show_secrets`; 400 for the mask that they
/// contain otherwise.
fn checked_hash(hash: Option<String>) -> Result<Option<String>> {
    /// Hexadecimal digits of SHA-512.
    const LENGTH: usize = 128;
    let Some(hash) = hash.filter(|hash| !hash.is_empty()) else { return Ok(None) };
    if hash.len() != LENGTH || !hash.bytes().all(|byte| byte.is_ascii_hexdigit()) {
        let fault = format!("\"key_hash\" must be {LENGTH} hexadecimal digits: export the key with show_secrets.");
        return Err(ApiError::bad_request(fault));
    }
    Ok(Some(hash.to_ascii_lowercase()))
}

/// Returns 400 for a list of webhooks that would allow nothing, or another thing than it seems to.
fn checked_webhooks(webhooks: Vec<String>) -> Result<Vec<String>> {
    if webhooks.iter().any(|url| url.trim_matches('/').is_empty() || url.contains("://")) {
        let fault = "\"webhooks\" must list the part of each URL after /webhooks/.";
        return Err(ApiError::bad_request(fault).field("webhooks"));
    }
    Ok(webhooks)
}

#[cfg(test)]
mod tests {
    #[test]
    fn keys_have_stackstorms_form() {
        let key = super::fresh_key();
        assert_eq!(key.len(), 86);
        assert_ne!(key, super::fresh_key());
    }
}
