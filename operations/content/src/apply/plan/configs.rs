//! Plans the configurations of a manifest, and checks them against the schemas that their packs will have.

use api::apply::Manifest;
use domain::secrets::external_secrets::reference;
use domain::{DomainError, Result, Services};
use model::pack::apply::{ManagedKind, Setting};
use model::schema::{MASK, mask};
use model::{Config, ConfigSchema, Id, Object, Team, Teams};
use serde_json::{Value, json};

use super::differences::details;
use super::inventory::Inventory;
use super::ledger::{Ledger, State, digest};
use super::{all_by, keys};
use crate::checks::config_values;
use crate::error::blocking;
use crate::pack_dir::read_object;

pub async fn plan(
    services: &Services,
    manifest: &Manifest,
    packs: &Inventory,
    teams: &Teams,
    ledger: &mut Ledger,
) -> Result<()> {
    let mut configs = all_by(services, |config: &Config| config.pack.clone()).await?;
    let schemas = all_by(services, |schema: &ConfigSchema| schema.pack.clone()).await?;
    let old_schema = |pack: &str| schemas.get(pack).map(|schema| schema.attributes.clone()).unwrap_or_default();
    for (pack, values) in &manifest.configs {
        packs.require("configs", pack)?;
        let schema = staged_schema(packs, pack).await?.unwrap_or_else(|| old_schema(pack));
        check_secrets(services, manifest, pack, teams.of_pack(pack), &schema, ledger).await?;
        let complete = config_values(&schema, values, pack, "manifest")?;
        for name in values.keys().filter(|name| !schema.is_empty() && !schema.contains_key(*name)) {
            ledger.warnings.push(format!("configs.{pack}.{name} isn't in the pack's configuration schema"));
        }
        let stored = configs.remove(pack);
        let id = stored.as_ref().map_or_else(|| Id::fresh(services.now()), |stored| stored.id);
        // Registering a pack adds the schema's defaults to its stored values, which isn't a change.
        let desired = stored.clone().filter(|stored| stored.values == complete);
        let desired = desired.unwrap_or_else(|| Config { id, pack: pack.clone(), values: values.clone() });
        let state = |values: Object| State { document: Some(id), digest: digest(values.into()) };
        let current = stored.as_ref().map(|stored| &stored.values).filter(|values| !values.is_empty());
        let current =
            current.map(|old| config_values(&old_schema(pack), old, pack, "").unwrap_or_else(|_| old.clone()));
        let with_defaults =
            |values: &Object| Setting::Config(Config { id, pack: pack.clone(), values: values.clone() });
        let effective = current.as_ref().map(|old| details(Some(&with_defaults(old)), &with_defaults(&complete)));
        let index = ledger.changes.len();
        ledger.set_with_states(
            stored.map(Setting::Config),
            Setting::Config(desired),
            current.map(state),
            state(complete),
        );
        // A default that is no longer stored still applies, so it isn't listed as removed.
        if let Some(change) = ledger.changes.get_mut(index)
            && let Some(effective) = effective.filter(|lines| !lines.is_empty())
        {
            change.details = effective;
        }
    }
    for resource in ledger.take_unlisted(ManagedKind::Config) {
        let pack = resource.name.clone();
        let Some(stored) = configs.get(&pack).filter(|stored| Some(stored.id) == resource.document) else { continue };
        let schema = staged_schema(packs, &pack).await?.unwrap_or_else(|| old_schema(&pack));
        let is_required = !packs.prunable.contains(&pack) && config_values(&schema, &Object::new(), &pack, "").is_err();
        let obstacle = packs.obstacle(&pack).or(is_required.then_some("its pack has required settings"));
        if ledger.decide_removal(resource, obstacle) {
            let blank = Config { values: Object::new(), ..stored.clone() };
            let after = (!packs.removed.contains(&pack)).then_some(Setting::Config(blank));
            ledger.write(configs.remove(&pack).map(Setting::Config), after);
        }
    }
    for staged in &packs.staged {
        let pack = &staged.pack.reference;
        if manifest.configs.contains_key(pack) {
            continue;
        }
        let schema = staged_schema(packs, pack).await?.unwrap_or_default();
        let values = configs.remove(pack).map(|stored| stored.values).unwrap_or_default();
        // The reason may quote a stored secret.
        if config_values(&schema, &values, pack, "").is_err() {
            ledger.warnings.push(format!(
                "pack {pack} has no configuration that fits its schema; set configs.{pack}, or correct its mounted file"
            ));
        }
    }
    Ok(())
}

/// Returns the schema in the files of a pack that the run installs; `None` for other packs.
async fn staged_schema(packs: &Inventory, pack: &str) -> Result<Option<Object>> {
    let Some(dir) = packs.staged_dir(pack) else { return Ok(None) };
    let path = dir.path.join("config.schema.yaml");
    // Staging has rejected an invalid schema, so an error means that there is none.
    Ok(Some(blocking(move || Ok(budget::wait::compute_blocking(|| read_object(&path)).unwrap_or_default())).await?))
}

/// Rejects secrets in clear text, and warns of references that can't be resolved.
async fn check_secrets(
    services: &Services,
    manifest: &Manifest,
    pack: &str,
    team: Option<&Team>,
    schema: &Object,
    ledger: &mut Ledger,
) -> Result<()> {
    let values = json!(manifest.configs.get(pack));
    let masked = mask(&json!({"type": "object", "properties": schema}), &values);
    let mut leaves = Vec::new();
    collect_leaves(format!("configs.{pack}"), &values, &masked, &mut leaves);
    for Leaf { path, value, is_secret } in leaves {
        let text = value.as_str().unwrap_or_default();
        let is_reference = (text.contains("{{") && text.contains("st2kv")) || reference::occurs_in(text);
        if is_secret && !is_reference {
            return Err(DomainError::Invalid(format!(
                "{path} is a secret, which doesn't belong in a manifest. Store it with `st2 key set NAME VALUE \
                 --encrypt`, and refer to it as \"{{{{ st2kv.system.NAME }}}}\"."
            )));
        }
        let Some(name) = referenced_key(text) else { continue };
        let is_encrypted = keys::find(services, name).await?.map(|pair| pair.secret);
        let problem = match is_encrypted.or(manifest.keys.contains_key(name).then_some(false)) {
            _ if team.is_some_and(|team| !team.has_key(name)) => "doesn't belong to the pack's team",
            None => "doesn't exist",
            Some(false) if is_secret => "isn't encrypted",
            Some(_) => continue,
        };
        ledger.warnings.push(format!("{path} refers to the key \"{name}\", which {problem}"));
    }
    Ok(())
}

struct Leaf<'a> {
    path: String,
    value: &'a Value,
    is_secret: bool,
}

fn collect_leaves<'a>(path: String, value: &'a Value, masked: &Value, leaves: &mut Vec<Leaf<'a>>) {
    let is_secret = masked == MASK;
    match value {
        Value::Null => {}
        Value::String(text) if text.is_empty() => {}
        Value::Object(members) => members.iter().for_each(|(name, member)| {
            collect_leaves(format!("{path}.{name}"), member, if is_secret { masked } else { &masked[name] }, leaves);
        }),
        Value::Array(items) => items.iter().enumerate().for_each(|(index, item)| {
            collect_leaves(format!("{path}[{index}]"), item, if is_secret { masked } else { &masked[index] }, leaves);
        }),
        _ => leaves.push(Leaf { path, value, is_secret }),
    }
}

/// Returns the name in a value that is nothing but a reference to a key of the system scope.
fn referenced_key(text: &str) -> Option<&str> {
    let name = text.trim().strip_prefix("{{")?.strip_suffix("}}")?.trim().strip_prefix("st2kv.system.")?;
    name.chars().all(|c| c.is_alphanumeric() || matches!(c, '_' | '.')).then_some(name)
}
