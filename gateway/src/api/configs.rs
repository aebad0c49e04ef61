//! Pack configurations and their schemas.

use api::configs::{
    Config, ConfigSchema, ConfigUpdateQuery, GetConfig, GetConfigSchema, ListConfigSchemas, ListConfigs, UpdateConfig,
};
use api::list::SecretsQuery;
use auth::Permission;
use content::checks;
use domain::Feature;
use domain::secrets::declared::mask_config;
use domain::secrets::encrypted_settings;
use domain::secrets::masking::{Masker, SecretTexts};
use http::header::IF_MATCH;
use model::{FormerSecrets, Object, Resource, Versioned};
use serde_json::Value;
use store::{Order, Query as Find, StoreExt};

use super::definition_warnings::with_findings;
use crate::http::{ApiError, Handler, List, ListSpec, RequestContext, Response, Result, Route, Spec, View, etag};
use crate::routes::routes_of;

pub fn routes() -> Vec<Route> {
    routes_of![ListConfigs, GetConfig, UpdateConfig, ListConfigSchemas, GetConfigSchema]
}

const LIST: ListSpec = ListSpec { sortable: &[("pack", "pack")], order: &[Order::Asc("pack")], ..ListSpec::DEFAULT };

impl Handler for ListConfigs {
    const SPEC: Spec = Spec::requires("List pack configurations.", Permission::PackList).list(&LIST);

    async fn handle(self, ctx: RequestContext) -> Result<Response<Vec<Config>>> {
        let query = Self::query(&ctx)?;
        let list = List::new(&ctx, &query.list, &[])?.in_scope(&ctx);
        let secrets = query.secrets;
        let view = View::each(move |ctx, row: Versioned<Config>| async move { show(&ctx, row.doc, secrets).await });
        list.answer(ctx, view).await
    }
}

impl Handler for GetConfig {
    const SPEC: Spec = Spec::requires("Get a pack's configuration.", Permission::PackView).versioned();

    async fn handle(self, ctx: RequestContext) -> Result<Response<Config>> {
        let config = of_pack::<Config>(&ctx, &self.pack).await?;
        Response::versioned(&show(&ctx, config.doc.clone(), Self::query(&ctx)?).await?, &config)
    }
}

/// Secrets stay as they are where the body has the mask that the client was shown. Defaults are not stored, but filled
/// in when an action or sensor reads the configuration.
impl Handler for UpdateConfig {
    const SPEC: Spec = Spec::requires("Replace a pack's configuration.", Permission::PackConfig).versioned();

    async fn handle(self, ctx: RequestContext) -> Result<Response<Config>> {
        let pack = self.pack.as_str();
        let mut values = Self::body(&ctx)?;
        let ConfigUpdateQuery { encrypt, secrets } = Self::query(&ctx)?;
        let services = ctx.services();
        let Some(schema) = services.store.find_first::<ConfigSchema>(&Find::eq("pack", pack)).await? else {
            let pack = pycompat::str_repr(pack);
            return Err(ApiError::not_found(format!("Unable to find the ConfigSchemaDB instance. {{'pack': {pack}}}")));
        };
        let stored = services.store.find_first::<Config>(&Find::eq("pack", pack)).await?;
        let mut hidden = SecretTexts::default();
        if let Some(old) = &stored {
            let shown = Value::Object(masked(&ctx, old).await?);
            let (old, new) = (Value::Object(old.values.clone()), Value::Object(values));
            hidden.add_hidden(&shown, &old);
            values = into_object(model::schema::restore(&shown, &old, new));
        }
        let path = content::pack_dir::config_file(&services.settings.base_path, &schema.pack);
        checks::config_values(&schema.attributes, &values, &schema.pack, &path.display().to_string()).map_err(
            |error| {
                // The error may quote a stored secret that the caller hasn't sent.
                let error = ApiError::from(error);
                ApiError { fault: Masker::new(&hidden).mask_text(&error.fault), ..error }
            },
        )?;
        let mut warnings =
            Vec::from_iter(values.keys().filter(|name| !schema.attributes.contains_key(*name)).filter_map(|name| {
                let meant = model::suggest::closest(name, schema.attributes.keys())?;
                Some(format!("The pack {pack} has no setting \"{name}\". Did you mean \"{meant}\"?"))
            }));
        if encrypt || stored.as_ref().is_some_and(|old| old.values.values().any(encrypted_settings::occurs_in)) {
            warnings.extend(encrypt_secrets(&ctx, &schema, &mut values).await?);
        }
        let expected = match stored {
            Some(old) => ctx.expected(&ctx.check_preconditions(old)?),
            None if ctx.headers.contains_key(IF_MATCH) => return Err(etag::precondition_failed()),
            None => None,
        };
        let config = content::configure(services, &schema.pack, values, expected).await?;
        tracing::info!(user = ctx.identity.user, pack, "configuration replaced");
        Ok(with_findings(Response::versioned(&show(&ctx, config.doc.clone(), secrets).await?, &config)?, warnings))
    }
}

impl Handler for ListConfigSchemas {
    const SPEC: Spec = Spec::requires("List configuration schemas.", Permission::PackList).list(&LIST);

    async fn handle(self, ctx: RequestContext) -> Result<Response<Vec<ConfigSchema>>> {
        let list = List::new(&ctx, &Self::query(&ctx)?, &[])?.in_scope(&ctx);
        list.answer(ctx, View::<ConfigSchema, _>::plain()).await
    }
}

impl Handler for GetConfigSchema {
    const SPEC: Spec = Spec::requires("Get a pack's configuration schema.", Permission::PackView);

    async fn handle(self, ctx: RequestContext) -> Result<Response<ConfigSchema>> {
        Response::json(&of_pack::<ConfigSchema>(&ctx, &self.pack).await?.doc)
    }
}

/// Returns a warning if there are secrets that can't be encrypted yet.
async fn encrypt_secrets(ctx: &RequestContext, schema: &ConfigSchema, values: &mut Object) -> Result<Option<String>> {
    let services = ctx.services();
    let former = services.store.read::<FormerSecrets>(FormerSecrets::id_of_config(&schema.pack)).await?;
    let masked = mask_config(Some(schema), former.as_deref(), values);
    let Some(crypto) = services.crypto.as_ref().filter(|_| services.supports(Feature::ENCRYPTED_SETTINGS)) else {
        let warning = "The secrets aren't encrypted yet. Save the configuration again when all nodes are upgraded.";
        return Ok((masked != *values).then(|| warning.to_owned()));
    };
    for (name, value) in values {
        encrypted_settings::encrypt(crypto, &schema.pack, value, masked.get(name).unwrap_or(&Value::Null))?;
    }
    Ok(None)
}

fn into_object(values: Value) -> Object {
    match values {
        Value::Object(values) => values,
        _ => Object::new(),
    }
}

/// Masks the secrets, unless an administrator asks for them.
async fn show(ctx: &RequestContext, mut config: Config, secrets: SecretsQuery) -> Result<Config> {
    if !ctx.shows_secrets(secrets) && ctx.services().settings.mask_secrets {
        config.values = masked(ctx, &config).await?;
    } else {
        config.values = encrypted_settings::decrypt_all(ctx.services(), &config.pack, config.values);
    }
    Ok(config)
}

async fn masked(ctx: &RequestContext, config: &Config) -> Result<Object> {
    let store = &ctx.services().store;
    let is_installed = content::install::mounted::is_installed(ctx.services(), &config.pack).await?;
    // The catalog may not have the schema of a new pack yet.
    let schema = store.find_first::<ConfigSchema>(&Find::eq("pack", config.pack.as_str())).await?;
    // A mounted configuration is stored before its pack, and any of its values may be a secret.
    if schema.is_none() && !is_installed {
        return Ok(config.values.keys().map(|name| (name.clone(), model::schema::MASK.into())).collect());
    }
    let former = store.read::<FormerSecrets>(FormerSecrets::id_of_config(&config.pack)).await?;
    Ok(mask_config(schema.as_deref(), former.as_deref(), &config.values))
}

/// Returns the document of a pack; 404 if there is none.
async fn of_pack<T: Resource>(ctx: &RequestContext, pack: &str) -> Result<Versioned<T>> {
    let found = ctx.services().store.find_first::<T>(&Find::eq("pack", pack)).await?;
    found.ok_or_else(|| ApiError::not_found(format!("Unable to identify resource with pack_ref \"{pack}\".")))
}
