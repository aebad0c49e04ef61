//! Configuration of packs, as their actions and sensors see it.

use std::sync::Arc;

use futures::future::BoxFuture;
use model::schema::{MASK, item_schema, property_schemas};
use model::{Config, FormerSecrets, Object, OwnedPrincipal, PackBehavior, Principal};
use serde_json::{Value, json};

use super::fixed_settings::with_secrets;
use crate::access::acting::principal_of_pack;
use crate::datastore::DatastoreCaller;
use crate::rendering::fixed_settings::PackSettings;
use crate::secrets::declared::mask_config;
use crate::secrets::encrypted_settings;
use crate::secrets::external_secrets::{
    FetchError, References, SecretValues, contains_placeholder, has_reference, references_in,
};
use crate::secrets::masking::SecretTexts;
use crate::{DomainError, Result, Services, rendering};

/// Returns a pack's configuration for `user`: values with templates rendered and secrets decrypted, and the schema's
/// defaults. If a template fails, the result is [`DomainError::Invalid`] with the name of its key.
pub async fn pack_config(services: &Services, pack: &str, user: Principal<'_>) -> Result<Object> {
    pack_config_with(services, PackSettings::current(pack), user, &fetch_secrets(services, pack).await?).await
}

/// Like [`pack_config`], with the values of the external secrets that it refers to.
pub async fn pack_config_with(
    services: &Services,
    of: PackSettings<'_>,
    user: Principal<'_>,
    secrets: &SecretValues,
) -> Result<Object> {
    render_config(Place { services, of, user, authors: None, secrets, needs_all_secrets: true }).await
}

/// Like [`pack_config`] for the system user, with only some settings: a fault in another one has no effect. Also returns
/// their secrets.
pub(crate) async fn selected_config(
    services: &Services,
    pack: &str,
    is_selected: &(dyn Fn(&str) -> bool + Sync),
) -> Result<(Object, SecretTexts)> {
    let mut keys = keys_with_references(services, PackSettings::current(pack)).await?;
    keys.retain(|name, _| is_selected(name));
    let secrets =
        &SecretValues::fetch(services, pack, references_in(keys.values())?).await.map_err(FetchError::from)?;
    let at = Place {
        services,
        of: PackSettings::current(pack),
        user: services.system_user(),
        authors: None,
        secrets,
        needs_all_secrets: true,
    };
    let config = render_settings(at, is_selected).await?;
    let mut texts = config_secrets(services, pack, &config).await?;
    texts.extend(&secrets.texts());
    Ok((config, texts))
}

/// Reads the external secrets that a pack's configuration refers to.
pub async fn fetch_secrets(services: &Services, pack: &str) -> Result<SecretValues, FetchError> {
    Ok(SecretValues::fetch(services, pack, config_references(services, PackSettings::current(pack)).await?).await?)
}

pub(crate) async fn config_references(services: &Services, of: PackSettings<'_>) -> Result<References> {
    references_in(keys_with_references(services, of).await?.values())
}

/// Returns the keys of a configuration that contain secret references, with their stored values or defaults.
pub(crate) async fn keys_with_references(services: &Services, of: PackSettings<'_>) -> Result<Object> {
    let (config, schema) = (stored_config(services, of).await?, services.catalog.config_schema(of.pack).await?);
    let none = Object::new();
    let values = config.as_ref().map_or(&none, |config| &config.values);
    Ok(select_references(values, schema.as_ref().map_or(&none, |schema| &schema.attributes)))
}

fn select_references(values: &Object, schemas: &Object) -> Object {
    if !values.values().chain(schemas.values()).any(has_reference) {
        return Object::new();
    }
    let mut values = values.clone();
    fill_defaults(&mut values, schemas);
    values.retain(|_, value| has_reference(value));
    values
}

/// Returns `true` if the templates of these authors, whom roles limit, get a pack's secrets: only those of its team do.
pub(crate) async fn reads_secrets(services: &Services, pack: &str, authors: &[OwnedPrincipal]) -> Result<bool> {
    let team = principal_of_pack(services, pack).await?;
    Ok(authors.iter().all(|author| Some(author) == team.as_ref()))
}

/// Returns `true` if a pack has a team, and one of the writers of a template may run its actions but not view the pack.
pub(crate) async fn is_hidden_from(services: &Services, pack: &str, writers: &[Principal<'_>]) -> Result<bool> {
    let (Some(rights), Some(team)) = (services.rbac.rights(), principal_of_pack(services, pack).await?) else {
        return Ok(false);
    };
    for &writer in writers {
        if writer != team.as_principal() && !rights.can_view_pack(writer, pack).await? {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Like [`config_context`] if the authors may read the pack's secrets, and like [`limited_config_context`] otherwise.
pub async fn config_for(
    services: &Services,
    of: PackSettings<'_>,
    user: Principal<'_>,
    authors: &[OwnedPrincipal],
) -> Result<Object> {
    match reads_secrets(services, of.pack, authors).await? {
        true => config_context(services, of, user, &SecretValues::default()).await,
        false => limited_config_context(services, of, user, authors).await,
    }
}

/// Like [`config_context`], for templates of users whom roles limit: without the values that the schema marks as secret,
/// and without those from keys that `user` or one of `authors` may not view.
pub async fn limited_config_context(
    services: &Services,
    of: PackSettings<'_>,
    user: Principal<'_>,
    authors: &[OwnedPrincipal],
) -> Result<Object> {
    let behavior = services.catalog.behavior(of.pack).await?;
    let mut config = Value::Object(without_unset(masked_config(services, of, user, authors).await?, behavior));
    remove_masked(&mut config);
    Ok(if let Value::Object(config) = config { config } else { Object::new() })
}

/// Like [`limited_config_context`], with masks in place of the values that it leaves out.
pub async fn masked_config(
    services: &Services,
    of: PackSettings<'_>,
    user: Principal<'_>,
    authors: &[OwnedPrincipal],
) -> Result<Object> {
    let secrets = &SecretValues::default();
    let at = Place { services, of, user, authors: Some(authors), secrets, needs_all_secrets: false };
    let config = render_config(at).await?;
    if services.catalog.config_schema(of.pack).await?.is_none() && services.catalog.pack(of.pack).await?.is_none() {
        // A mounted configuration is stored before its of.pack, and any of its values may be a secret.
        return Ok(Object::new());
    }
    masked(services, of.pack, &config).await
}

/// Returns the stored settings and the defaults, unrendered and with secrets masked. Returns `None` if nothing says which
/// are secret, because the pack isn't registered.
pub(crate) async fn masked_settings(services: &Services, of: PackSettings<'_>) -> Result<Option<Object>> {
    let mut values = stored_config(services, of).await?.map(|config| config.values.clone()).unwrap_or_default();
    match services.catalog.config_schema(of.pack).await? {
        Some(schema) => fill_defaults(&mut values, &schema.attributes),
        None if services.catalog.pack(of.pack).await?.is_none() => return Ok(None),
        None => {}
    }
    masked(services, of.pack, &values).await.map(Some)
}

/// Removes the settings that are stored as templates, and so may come from keys.
pub(crate) async fn remove_dynamic(services: &Services, of: PackSettings<'_>, config: &mut Object) -> Result<()> {
    if !config.is_empty() {
        let stored = masked_settings(services, of).await?.unwrap_or_default();
        config.retain(|name, _| stored.get(name).is_some_and(|value| !expr::params::has_template(value)));
    }
    Ok(())
}

/// Removes the settings that are secret now.
pub(crate) async fn without_secrets(services: &Services, pack: &str, settings: &Object) -> Result<Value> {
    let mut settings = Value::Object(masked(services, pack, settings).await?);
    remove_masked(&mut settings);
    settings.sort_all_objects();
    Ok(settings)
}

/// Removes masked members, so that a template that reads one fails instead of passing the mask on.
pub(super) fn remove_masked(value: &mut Value) {
    match value {
        Value::Object(members) => {
            members.retain(|_, member| member != MASK);
            members.values_mut().for_each(remove_masked);
        }
        Value::Array(items) => items.iter_mut().for_each(remove_masked),
        _ => {}
    }
}

/// Returns the unrendered configuration.
async fn stored_config(services: &Services, of: PackSettings<'_>) -> Result<Option<Arc<Config>>> {
    let config = services.catalog.config(of.pack).await?;
    let Some(fixed) = of.fixed else { return Ok(config) };
    let current = config.as_ref().map(|config| config.values.clone()).unwrap_or_default();
    let hidden = Box::pin(masked(services, of.pack, &current)).await?.into();
    let mut values = model::resource::to_object(&with_secrets(&fixed.body, &current.clone().into(), &hidden));
    // Defaults aren't templates, so they are added after the rendering.
    let mut defaults = Object::new();
    if let Some(schema) = services.catalog.config_schema(of.pack).await? {
        fill_defaults(&mut defaults, &schema.attributes);
    }
    values.retain(|name, value| current.contains_key(name) || defaults.get(name) != Some(&*value));
    Ok(Some(Arc::new(Config { id: fixed.id, pack: of.pack.to_owned(), values })))
}

async fn render_config(at: Place<'_>) -> Result<Object> {
    render_settings(at, &|_| true).await
}

async fn render_settings(at: Place<'_>, is_selected: &(dyn Fn(&str) -> bool + Sync)) -> Result<Object> {
    let (services, pack) = (at.services, at.of.pack);
    let config = stored_config(services, at.of).await?;
    let schema = services.catalog.config_schema(pack).await?;
    let mut attributes = schema.map(|schema| schema.attributes.clone()).unwrap_or_default();
    let mut values = config.map(|config| config.values.clone()).unwrap_or_default();
    attributes.retain(|name, _| is_selected(name));
    values.retain(|name, _| is_selected(name));
    let with_references = select_references(&values, &attributes);
    let mut rendered = Object::new();
    for (name, value) in values {
        let schema = attributes.get(&name).cloned().unwrap_or(Value::Null);
        rendered.insert(name.clone(), render(&at, name, value, schema).await?);
    }
    fill_defaults(&mut rendered, &attributes);
    if !with_references.is_empty() {
        insert_into_members(&at, "", &with_references, &mut rendered, &json!({"properties": attributes}))?;
    }
    Ok(rendered)
}

/// Puts secrets into `rendered` where `stored` has references, so that the output of a template is never taken for one.
/// Members whose secrets are missing are removed, and a template that reads one fails.
fn insert_into_members(
    at: &Place<'_>,
    prefix: &str,
    stored: &Object,
    rendered: &mut Object,
    schema: &Value,
) -> Result<()> {
    for (name, stored) in stored {
        if let Some(member) = rendered.get_mut(name)
            && !insert_secrets(at, &format!("{prefix}{name}"), stored, member, &property_schema(schema, name))?
        {
            rendered.shift_remove(name);
        }
    }
    Ok(())
}

/// Returns `false` if the value lacks a secret.
fn insert_secrets(at: &Place<'_>, path: &str, stored: &Value, rendered: &mut Value, schema: &Value) -> Result<bool> {
    let failed = |problem: &str| {
        DomainError::Invalid(format!("Key \"{path}\" in the configuration of pack \"{}\" {problem}.", at.of.pack))
    };
    match (stored, rendered) {
        (Value::Object(stored), Value::Object(rendered)) => {
            insert_into_members(at, &format!("{path}."), stored, rendered, schema)?
        }
        (Value::Array(stored), Value::Array(rendered)) => {
            for (index, (stored, item)) in stored.iter().zip(rendered).enumerate() {
                let schema = item_schema(schema, index).unwrap_or(&Value::Null);
                if !insert_secrets(at, &format!("{path}.{index}"), stored, item, schema)? {
                    return Ok(false);
                }
            }
        }
        (Value::String(text), rendered) if has_reference(stored) => {
            let text = match at.secrets.expand(text)? {
                Some(text) => text,
                None if at.needs_all_secrets => return Err(failed("changed during the start: try again")),
                None => return Ok(false),
            };
            let kind = schema["type"].as_str().filter(|_| !contains_placeholder(&text));
            // The error of the cast would quote the secret.
            *rendered = expr::params::cast(text.into(), kind)
                .map_err(|_| failed(&format!("refers to a secret that isn't of type {}", schema["type"])))?;
            fill_below(rendered, schema);
        }
        _ => {}
    }
    Ok(true)
}

/// Returns the `config_context` for templates of parameters. It lacks the values that refer to other external secrets
/// than `secrets`. If a key of the configuration is invalid, it is empty, as in StackStorm. With `secrets`, or if the pack
/// requires keys, that is an error instead: a template's fallback must not take the place of a configured value.
pub async fn config_context(
    services: &Services,
    of: PackSettings<'_>,
    user: Principal<'_>,
    secrets: &SecretValues,
) -> Result<Object> {
    let behavior = services.catalog.behavior(of.pack).await?;
    match render_config(Place { services, of, user, authors: None, secrets, needs_all_secrets: false }).await {
        Err(DomainError::Invalid(reason)) if secrets.is_empty() && !behavior.requires_keys => {
            tracing::warn!(pack = of.pack, reason, "the pack's configuration is unavailable to templates");
            Ok(Object::new())
        }
        config => Ok(without_unset(config?, behavior)),
    }
}

/// Removes the settings that are null if the pack requires keys, so that a template fails instead of printing `None`.
pub fn without_unset(mut config: Object, behavior: PackBehavior) -> Object {
    if behavior.requires_keys {
        config.retain(|_, value| !value.is_null());
    }
    config
}

/// Returns the secrets in a pack's configuration.
pub async fn config_secrets(services: &Services, pack: &str, config: &Object) -> Result<SecretTexts> {
    let mut secrets = SecretTexts::default();
    secrets.add_hidden(&masked(services, pack, config).await?.into(), &config.clone().into());
    Ok(secrets)
}

async fn masked(services: &Services, pack: &str, values: &Object) -> Result<Object> {
    let schema = services.catalog.config_schema(pack).await?;
    let former = services.catalog.former_secrets(FormerSecrets::id_of_config(pack)).await?;
    Ok(mask_config(schema.as_deref(), former.as_deref(), values))
}

struct Place<'a> {
    services: &'a Services,
    of: PackSettings<'a>,
    user: Principal<'a>,
    /// Set if roles limit what the configuration's templates may read.
    authors: Option<&'a [OwnedPrincipal]>,
    secrets: &'a SecretValues,
    /// Without it, values are left out whose references aren't in `secrets`.
    needs_all_secrets: bool,
}

fn render<'a>(at: &'a Place<'a>, path: String, value: Value, schema: Value) -> BoxFuture<'a, Result<Value>> {
    Box::pin(async move {
        match value {
            Value::Object(object) => {
                let mut rendered = Object::new();
                for (name, value) in object {
                    let child = property_schema(&schema, &name);
                    let value = render(at, format!("{path}.{name}"), value, child).await?;
                    rendered.insert(name, value);
                }
                Ok(Value::Object(rendered))
            }
            Value::Array(items) => {
                let mut rendered = Vec::with_capacity(items.len());
                for (index, item) in items.into_iter().enumerate() {
                    let child = item_schema(&schema, index).cloned().unwrap_or_default();
                    rendered.push(render(at, format!("{path}.{index}"), item, child).await?);
                }
                Ok(Value::Array(rendered))
            }
            Value::String(text) if text.contains("{{") || text.contains("{%") => leaf(at, &path, &text, &schema).await,
            other => encrypted_settings::decrypt(at.services, at.of.pack, &path, other),
        }
    })
}

async fn leaf(at: &Place<'_>, path: &str, template: &str, schema: &Value) -> Result<Value> {
    let failed = |reason: String| {
        DomainError::Invalid(format!(
            "Failed to render dynamic configuration value for key \"{path}\" with value \"{template}\" for pack \
             \"{}\" config: {reason}",
            at.of.pack
        ))
    };
    let vars = Object::new();
    let team = principal_of_pack(at.services, at.of.pack).await?;
    let reader = DatastoreCaller { user: at.user, trusted: at.authors.is_none() };
    let requires_keys = at.services.catalog.behavior(at.of.pack).await?.requires_keys;
    let render = |context: &expr::Context<'_>| {
        context.requiring_keys(requires_keys, |context| expr::render_text(template, context))
    };
    if let Some(authors) = at.authors {
        let authors = [authors, team.as_slice()].concat();
        let (rendered, _) = rendering::render_limited(at.services, reader, &authors, &vars, render).await?;
        return Ok(rendered.map_or(MASK.into(), |text| if text.is_empty() { Value::Null } else { text.into() }));
    }

    let reader = team.as_ref().map_or(reader, |team| DatastoreCaller { user: team.as_principal(), trusted: false });
    let is_secret = schema.get("secret") == Some(&Value::Bool(true));
    // The context decrypts for a team only what it has read from that team's keys.
    let render_value = |context: &expr::Context<'_>| match render(context).map_err(|error| error.to_string())? {
        text if text.is_empty() => Ok(Value::Null),
        text if is_secret => context.keys.decrypt(&text).map(Value::from).map_err(|error| error.to_string()),
        text => Ok(text.into()),
    };
    rendering::render_as(at.services, reader, &vars, render_value).await?.0.map_err(failed)
}

/// Returns the schema of a property, merged from all that apply to it.
fn property_schema(schema: &Value, name: &str) -> Value {
    let schemas = property_schemas(schema, name).into_iter().filter_map(Value::as_object);
    Value::Object(schemas.flatten().map(|(name, value)| (name.clone(), value.clone())).collect())
}

/// Fills in the defaults of missing keys. An explicit null stays, unless it is in place of an object or array that has
/// a schema.
pub fn fill_defaults(values: &mut Object, schemas: &Object) {
    for (name, schema) in schemas {
        if !values.contains_key(name)
            && let Some(default) = schema.get("default")
        {
            values.insert(name.clone(), default.clone());
        }
        if let Some(empty) = empty(schema) {
            let value = values.entry(name.clone()).or_insert(empty);
            fill_below(value, schema);
        }
    }
}

/// Returns the empty object or array for a missing value, if the schema describes its content.
fn empty(schema: &Value) -> Option<Value> {
    let says = |name: &str| match schema.get(name) {
        Some(Value::Object(schemas)) => !schemas.is_empty(),
        Some(Value::Array(schemas)) => !schemas.is_empty(),
        Some(value) => *value == Value::Bool(true),
        None => false,
    };
    let kind = schema.get("type").and_then(Value::as_str);
    let is_object = kind.is_none_or(|kind| kind == "object");
    if is_object && ["properties", "patternProperties", "additionalProperties"].into_iter().any(says) {
        return Some(Value::Object(Object::new()));
    }
    let is_array = kind == Some("array") && ["items", "additionalItems"].into_iter().any(says);
    is_array.then(|| Value::Array(Vec::new()))
}

fn fill_below(value: &mut Value, schema: &Value) {
    let Some(empty) = empty(schema) else { return };
    if value.is_null() {
        *value = empty;
    }
    match value {
        Value::Object(object) => {
            let mut schemas = schema.get("properties").and_then(Value::as_object).cloned().unwrap_or_default();
            for name in object.keys().filter(|name| !schemas.contains_key(*name)).cloned().collect::<Vec<_>>() {
                let schema = property_schema(schema, &name);
                schemas.insert(name, schema);
            }
            fill_defaults(object, &schemas);
        }
        Value::Array(items) => {
            for (index, item) in items.iter_mut().enumerate() {
                fill_below(item, item_schema(schema, index).unwrap_or(&Value::Null));
            }
        }
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn defaults_are_filled_wherever_a_schema_has_them() {
        let schemas = json!({
            "plain": {"type": "string"},
            "retries": {"type": "integer", "default": 3},
            "nested": {"type": "object", "properties": {"deep": {"type": "string"}}},
            "open": {"type": "object"},
            "list": {"type": "array", "items": {"type": "string"}},
            "hosts": {"type": "array", "items": {"type": "object", "properties": {
                "name": {"type": "string"}, "port": {"type": "integer", "default": 22},
            }}},
            "regions": {"type": "object", "additionalProperties": {"type": "object", "properties": {
                "tls": {"type": "boolean", "default": true},
            }}},
        });
        let mut values = json!({"hosts": [{"name": "a"}, {"port": 1}], "regions": {"eu": {}, "us": {"tls": false}}});
        fill_defaults(values.as_object_mut().unwrap(), schemas.as_object().unwrap());
        let wanted = json!({
            "retries": 3, "nested": {}, "list": [],
            "hosts": [{"name": "a", "port": 22}, {"port": 1}],
            "regions": {"eu": {"tls": true}, "us": {"tls": false}},
        });
        assert_eq!(values, wanted);
        let mut nothing = json!({"nested": null, "retries": null});
        fill_defaults(nothing.as_object_mut().unwrap(), schemas.as_object().unwrap());
        assert_eq!((&nothing["nested"], &nothing["retries"]), (&json!({}), &Value::Null));
    }
}
