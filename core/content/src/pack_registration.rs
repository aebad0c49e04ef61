//! Registration of one pack's files.

use std::collections::{BTreeSet, HashMap};

use domain::rules::RuleInput;
use domain::{DomainError, Result, Services, rules, triggers, webhooks};
use futures::future::join_all;
use model::schema::check_parameter_schemas;
use model::{Config, ConfigSchema, Id, Object, Pack, Resource, Rule, RunnerType, SensorType, TriggerType};
use serde_json::Value;
use store::{Condition, Query, StoreError, StoreExt};

use crate::kind::Kind;
use crate::overrides::Overrides;
use crate::read::{Metadata, PackFiles};
use crate::upsert::{Upsert, upsert};
use crate::{checks, config_sync};

/// Maximum number of resources of one kind that are registered concurrently.
const MAX_CONCURRENT_FILES: usize = 32;

#[derive(Clone, Copy)]
pub struct PackRegistration<'a> {
    pub services: &'a Services,
    pub files: &'a PackFiles,
    pub runners: &'a HashMap<String, RunnerType>,
    /// Paths of the only files whose resources are registered; `None` means all.
    pub only: Option<&'a BTreeSet<String>>,
    /// Fails at the first bad file, instead of skipping it.
    pub strict: bool,
    /// Only checks the files, and registers nothing.
    pub dry: bool,
    /// Also checks criteria and triggers of rules if nothing is registered.
    pub checks_rules: bool,
}

impl PackRegistration<'_> {
    fn name(&self) -> &str {
        &self.files.dir.name
    }

    /// Registers the pack's own row and the schema of its configuration. Returns `false` if the pack is skipped.
    pub async fn pack_row(&self, skipped: &mut Vec<String>) -> Result<bool> {
        let what = format!("pack \"{}\"", self.name());
        if let Err(error) = self.manifest().await {
            self.skip(&what, error, skipped)?;
            return Ok(false);
        }
        // The rest of the pack can be registered without the schema.
        if let Err(error) = self.config_schema().await {
            self.skip(&what, error, skipped)?;
        }
        Ok(true)
    }

    /// Returns `true` if the error isn't caused by the file, or if no file may be skipped.
    fn is_final(&self, error: &DomainError) -> bool {
        let is_of_file = match error {
            // Everything else can be registered during an upgrade.
            DomainError::Invalid(text) if text == checks::runner_names::NOT_UPGRADED => return false,
            DomainError::Invalid(_)
            | DomainError::InvalidField { .. }
            | DomainError::NotFound(_)
            | DomainError::Conflict { .. } => true,
            DomainError::Store(error) => matches!(error, StoreError::TooLarge { .. }),
            DomainError::Forbidden(_) | DomainError::Superseded(_) | DomainError::Internal(_) => false,
        };
        self.strict || !is_of_file
    }

    /// Adds the reason why a file or the pack is skipped. Returns the error if it is final.
    fn skip(&self, what: &str, error: DomainError, skipped: &mut Vec<String>) -> Result<()> {
        let text = format!("Failed to register {what}: {error}");
        if self.is_final(&error) {
            return Err(match error {
                DomainError::Invalid(_) | DomainError::InvalidField { .. } | DomainError::Conflict { .. } => {
                    DomainError::Invalid(text)
                }
                DomainError::NotFound(_) => DomainError::NotFound(text),
                other => other,
            });
        }
        if !self.dry {
            tracing::warn!(pack = self.name(), error = text, "not registered");
        }
        skipped.push(text);
        Ok(())
    }

    /// Registers the files of a kind. Returns the number of good ones.
    pub async fn kind(&self, kind: Kind, skipped: &mut Vec<String>) -> Result<usize> {
        let files = match kind {
            Kind::Config => self.files.config.as_slice(),
            _ => self.files.resources.get(&kind).map_or(&[][..], Vec::as_slice),
        };
        let overrides = self.files.overrides.clone()?;
        let mut groups = by_resource(kind, files);
        if let Some(only) = self.only {
            groups.retain(|files| files.iter().any(|file| only.contains(&file.path)));
        }
        let mut done = 0;
        // Resources of one kind don't depend on each other: they are registered concurrently, to share commits.
        for some in groups.chunks(MAX_CONCURRENT_FILES) {
            let registering = some.iter().map(|files| self.last_of(kind, files, &overrides));
            for (file, outcome) in join_all(registering).await.into_iter().flatten() {
                match outcome {
                    Ok(()) => done += 1,
                    Err(error) => {
                        let what = format!("{} \"{}\" from pack \"{}\"", kind.name(), file.path, self.name());
                        self.skip(&what, file.explain(error), skipped)?;
                    }
                }
            }
        }
        // StackStorm counts the schema if there is no configuration.
        let has_schema = kind == Kind::Config && self.files.config_schema.is_some();
        Ok(done.max(usize::from(has_schema)))
    }

    /// Registers the last valid one of several files that define the same resource, and only checks the others. Returns
    /// the outcome of each.
    async fn last_of<'f>(
        &self,
        kind: Kind,
        files: &[&'f Metadata],
        overrides: &Overrides,
    ) -> Vec<(&'f Metadata, Result<()>)> {
        let mut run = *self;
        let mut outcomes = Vec::new();
        for file in files.iter().rev() {
            let outcome = run.resource(kind, file, overrides).await;
            let (is_ok, is_over) = (outcome.is_ok(), outcome.as_ref().is_err_and(|error| self.is_final(error)));
            outcomes.push((*file, outcome));
            if is_over {
                break;
            }
            run.dry |= is_ok;
            run.checks_rules &= !is_ok;
        }
        outcomes
    }

    pub fn pack(&self) -> Result<Pack> {
        let manifest = self.files.manifest.content.clone().map_err(DomainError::Invalid)?;
        let pack = checks::pack(&manifest, &self.files.dir, self.files.files.clone(), self.services.now());
        pack.map_err(|error| match self.files.manifest.explain(error) {
            DomainError::Invalid(text) | DomainError::InvalidField { text, .. } => {
                DomainError::Invalid(format!("{}: {text}", self.files.manifest.path))
            }
            other => other,
        })
    }

    async fn manifest(&self) -> Result<()> {
        self.files.overrides.clone()?;
        let pack = self.pack()?;
        self.store(&self.files.manifest, Query::eq("ref", pack.reference.as_str()), pack).await
    }

    async fn config_schema(&self) -> Result<()> {
        let Some(file) = &self.files.config_schema else { return Ok(()) };
        let path = &file.path;
        let invalid = |error: &dyn std::fmt::Display| DomainError::Invalid(format!("{path}: {error}"));
        let schema = match &file.content {
            Ok(schema) => schema,
            Err(error) if error == "the file is empty" => {
                return Err(DomainError::Invalid(format!("Config schema \"{path}\" is empty and invalid.")));
            }
            Err(error) => return Err(invalid(error)),
        };
        check_parameter_schemas(schema).map_err(|error| invalid(&error))?;
        let (id, pack) = (Id::fresh(self.services.now()), self.name().to_owned());
        let schema = ConfigSchema { id, pack, attributes: schema.clone() };
        self.store(file, Query::eq("pack", self.name()), schema).await
    }

    async fn resource(&self, kind: Kind, file: &Metadata, overrides: &Overrides) -> Result<()> {
        let mut content = file.content.clone().map_err(DomainError::Invalid)?;
        let (services, pack, now) = (self.services, self.name(), self.services.now());
        if kind != Kind::Config {
            self.complete(&mut content, &file.path, kind)?;
            override_enabled(&mut content, kind, overrides)?;
        }
        let by_name = |name: &str| Query::eq("pack", pack).and(Condition::Eq("name", name.into()));
        match kind {
            Kind::Trigger => {
                let trigger_type = checks::trigger_type(&content, pack, now)?;
                self.reject_duplicates::<TriggerType>(file, &by_name(&trigger_type.name)).await?;
                self.trigger_types(vec![trigger_type]).await
            }
            Kind::Sensor => {
                let (sensor, types) = checks::sensor(&content, pack, &self.files.dir.path, now)?;
                let query = by_name(&sensor.name);
                self.reject_duplicates::<SensorType>(file, &query).await?;
                self.trigger_types(types).await?;
                if self.dry { Ok(()) } else { upsert(services, &query, sensor).await }
            }
            Kind::Action => {
                let action = checks::action(&content, pack, &|name| self.runners.get(name).cloned(), now)?;
                checks::runner_names::require_everywhere(services, &action.runner_type)?;
                self.store(file, by_name(&action.name), action).await
            }
            Kind::Rule => {
                let rule = checks::rule(&content, pack)?;
                self.rule(file, &by_name(&rule.rule.name), rule).await
            }
            Kind::Alias => {
                let alias = checks::alias(&content, now)?;
                self.store(file, by_name(&alias.name), alias).await
            }
            Kind::Policy => {
                let policy = checks::policy(&content, pack, now)?;
                self.store(file, by_name(&policy.name), policy).await
            }
            Kind::Webhook => {
                let settings = checks::webhook_settings(&content, pack, now)?;
                webhooks::check_storable(services, &settings, &settings.reference).await?;
                self.store(file, by_name(&settings.name), settings).await
            }
            Kind::Config => self.config(file, &content).await,
            Kind::Runner | Kind::RuleType | Kind::PolicyType => Ok(()),
        }
    }

    /// Adds the fields that follow from the file's location. Fails if the file names another pack.
    fn complete(&self, content: &mut Object, path: &str, kind: Kind) -> Result<()> {
        let pack = self.name();
        if content.get("pack").is_some_and(|stated| stated.is_null() || stated == "") {
            content.remove("pack");
        }
        if let Some(stated) = content.get("pack").filter(|stated| stated.as_str() != Some(pack)) {
            let stated = stated.as_str().map_or_else(|| stated.to_string(), str::to_owned);
            let text = format!("Model is in pack \"{pack}\" but field \"pack\" is different: {stated}");
            return Err(DomainError::Invalid(text));
        }
        if kind != Kind::Sensor {
            content.insert("pack".to_owned(), pack.into());
        }
        content.insert("metadata_file".to_owned(), path.into());
        Ok(())
    }

    /// Rejects a file with a duplicate key, where one of the two values would be lost silently. If what it defines is
    /// already registered, the last value counts, so that packs that work can be registered again.
    async fn reject_duplicates<T: Resource>(&self, file: &Metadata, registered: &Query) -> Result<()> {
        let Some(duplicate) = &file.duplicate else { return Ok(()) };
        if self.services.store.find_first::<T>(registered).await?.is_none() {
            return Err(DomainError::Invalid(duplicate.clone()));
        }
        tracing::warn!(file = file.path, "{duplicate}: the last value is used");
        Ok(())
    }

    async fn store<T: Upsert>(&self, file: &Metadata, query: Query, resource: T) -> Result<()> {
        self.reject_duplicates::<T>(file, &query).await?;
        if self.dry { Ok(()) } else { upsert(self.services, &query, resource).await }
    }

    async fn trigger_types(&self, types: Vec<TriggerType>) -> Result<()> {
        for trigger_type in types.into_iter().filter(|_| !self.dry) {
            triggers::register_type(self.services, None, trigger_type).await?;
        }
        Ok(())
    }

    async fn rule(&self, file: &Metadata, query: &Query, input: RuleInput) -> Result<()> {
        let services = self.services;
        self.reject_duplicates::<Rule>(file, query).await?;
        if self.dry {
            // Trigger types of packs may be new or change with this registration. Those of `core` are there.
            return match input.trigger_type.starts_with("core.") {
                _ if !self.checks_rules => Ok(()),
                true => rules::draft(services, &input, None).await.map(drop),
                false => rules::check_criteria(&input.rule),
            };
        }
        let old = match services.store.find_first::<Rule>(query).await? {
            Some(old) => old,
            None => match rules::create(services, input.clone()).await {
                // Another registration came first. If there still is no such rule, the conflict is permanent.
                Err(error @ DomainError::Conflict { .. }) => {
                    services.store.find_first::<Rule>(query).await?.ok_or(error)?
                }
                created => return created.map(drop),
            },
        };
        rules::replace(services, old.id, None, input).await.map(drop)
    }

    async fn config(&self, file: &Metadata, content: &Object) -> Result<()> {
        let schema = match &self.files.config_schema {
            Some(Metadata { content: Ok(schema), .. }) => schema.clone(),
            _ => Object::new(),
        };
        let values = checks::config_values(&schema, content, self.name(), &file.path)?;
        let config = Config { id: Id::fresh(self.services.now()), pack: self.name().to_owned(), values };
        self.store(file, Query::eq("pack", self.name()), config.clone()).await?;
        if !self.dry {
            config_sync::mark_synced(self.services, &config).await;
        }
        Ok(())
    }
}

fn override_enabled(content: &mut Object, kind: Kind, overrides: &Overrides) -> Result<()> {
    let name = content.get("name").or_else(|| content.get("class_name")).and_then(Value::as_str);
    if matches!(kind, Kind::Action | Kind::Rule | Kind::Sensor | Kind::Alias)
        && let Some(enabled) = overrides.enabled(kind.plural(), name.unwrap_or_default())?
    {
        content.insert("enabled".to_owned(), enabled.into());
    }
    Ok(())
}

/// Groups the files that define the same resource; the order of the files stays.
fn by_resource(kind: Kind, files: &[Metadata]) -> Vec<Vec<&Metadata>> {
    let key = if kind == Kind::Sensor { "class_name" } else { "name" };
    let mut found: Vec<Vec<&Metadata>> = Vec::new();
    let mut places = HashMap::new();
    for file in files {
        // A file that can't be read, or names no resource, is a group of its own.
        let name = file.content.as_ref().ok().and_then(|content| content.get(key)).map(Value::to_string);
        let place = name.map_or(found.len(), |name| *places.entry(name).or_insert(found.len()));
        match found.get_mut(place) {
            Some(files) => files.push(file),
            None => found.push(vec![file]),
        }
    }
    found
}
