//! Registration of one pack's files.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::{Arc, OnceLock};

use domain::rules::RuleInput;
use domain::triggers::webhooks;
use domain::{DomainError, Feature, Missing, Result, Services, rules, triggers};
use futures::future::join_all;
use model::schema::check_parameter_schemas;
use model::{
    Config, ConfigSchema, Edition, Id, Object, Pack, PackBehavior, Resource, Rule, RunnerType, SensorType, Teams,
    TriggerType, WebhookSettings,
};
use serde_json::Value;
use store::{Condition, Query, StoreError, StoreExt};

use super::overrides::Overrides;
use super::pack_resource::{PackResource, ResourceKey};
use super::trigger_locks::TriggerLocks;
use super::upsert::{Upsert, upsert};
use crate::checks::{self, TeamLimits};
use crate::kind::Kind;
use crate::pack_dir::{PackDir, ReadError};
use crate::read::{Metadata, MetadataError, PackFiles, read};

/// Maximum number of resources of one kind that are registered concurrently.
const MAX_CONCURRENT_FILES: usize = 32;

pub struct PackRegistration<'a> {
    pub services: &'a Services,
    pub files: PackFiles,
    /// Paths of all files, for the pack's row.
    pub listing: Vec<String>,
    pub overrides: Result<Overrides>,
    pub teams: Arc<Teams>,
    pub runners: HashMap<String, RunnerType>,
    /// The services that the pack was read with. Those of a transaction have no keys.
    pub key_holder: &'a Services,
    /// The only kinds of resources that are registered; `None` means all.
    pub kinds: Option<&'a [Kind]>,
    /// Paths of the only files whose resources are registered; `None` means all.
    pub only: Option<&'a BTreeSet<String>>,
    /// Paths of the files that are known to differ from those of the previous revision.
    pub changed_files: BTreeSet<String>,
    /// Resources that stay enabled or disabled, whatever their files say.
    pub kept_states: BTreeMap<ResourceKey, bool>,
    /// The configuration, once it is registered from this node's file.
    pub registered_config: OnceLock<Config>,
    pub trigger_locks: TriggerLocks,
    /// Fails at the first bad file, instead of skipping it.
    pub strict: bool,
    /// Only checks the files, and registers nothing.
    pub dry: bool,
}

impl<'a> PackRegistration<'a> {
    /// Reads a pack, or only these of its files, for a dry run without overrides.
    pub async fn read(services: &'a Services, dir: PackDir, only: Option<&'a BTreeSet<String>>) -> Result<Self> {
        let settings = &services.settings;
        // A draft or a revision has its own manifest.
        let is_in_place = settings.pack_dirs.iter().any(|packs| packs.join(&dir.name) == dir.path);
        let others = if is_in_place { settings.pack_dirs.clone() } else { Vec::new() };
        let mut files = read(dir, settings.base_path.clone(), others, only.cloned()).await?;
        super::route_files::ignore_others(services, &mut files).await?;
        super::own_reboot::keep(services, &mut files).await?;
        // Not the cached ones: the change that is being registered may have stored others.
        let teams =
            if services.rbac.is_on() { auth::rbac::stored_teams(&*services.store).await? } else { Teams::default() };
        Ok(Self {
            services,
            teams: Arc::new(teams),
            files,
            listing: Vec::new(),
            overrides: Ok(Overrides::default()),
            runners: runner_types(services)?.into_iter().map(|runner| (runner.name.clone(), runner)).collect(),
            kinds: None,
            only,
            changed_files: BTreeSet::new(),
            kept_states: BTreeMap::new(),
            registered_config: OnceLock::new(),
            trigger_locks: TriggerLocks::default(),
            strict: false,
            dry: true,
            key_holder: services,
        })
    }

    /// Loads the pack's overrides, unless others are given.
    pub async fn load_overrides(&mut self, given: Option<&Overrides>) {
        self.overrides = match given {
            Some(given) => Ok(given.clone()),
            None => Overrides::load(self.services, self.name()).await,
        };
    }

    /// Replaces the stored teams, if others are given.
    pub fn assume_teams(&mut self, given: Option<&Arc<Teams>>) {
        if let Some(given) = given {
            self.teams = given.clone();
        }
    }

    pub fn name(&self) -> &str {
        &self.files.dir.name
    }

    pub fn includes_kind(&self, kind: Kind) -> bool {
        self.kinds.is_none_or(|kinds| kinds.contains(&kind))
    }

    /// Returns `true` if the resources of this metadata file are registered.
    pub fn includes(&self, path: &str) -> bool {
        Kind::of_file(path).is_some_and(|kind| self.includes_kind(kind))
            && self.only.is_none_or(|only| only.contains(path))
    }

    /// Checks the files in a dry run. Returns the reasons why some can't be registered; fails if the pack can't be.
    /// Criteria and triggers of rules are left to the plan, because they depend on other packs.
    pub async fn check(&self) -> Result<Vec<String>> {
        let mut skipped = Vec::new();
        if !self.pack_row(&mut skipped).await? {
            return Err(DomainError::Invalid(skipped.concat()));
        }
        for kind in Kind::IN_PACKS {
            if kind != Kind::Config || self.includes_kind(kind) {
                self.kind(kind, &mut skipped).await?;
            }
        }
        Ok(skipped)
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
            DomainError::MistralNeedsUpgrade => return false,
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
                DomainError::NotFound(missing) => {
                    Missing::ForRegistration { what: what.to_owned(), missing: Box::new(missing) }.into()
                }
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
        let mut groups = by_resource(kind, files);
        if let Some(only) = self.only {
            groups.retain(|files| files.iter().any(|file| only.contains(&file.path)));
        }
        let mut done = 0;
        // Resources of one kind don't depend on each other: they are registered concurrently.
        for some in groups.chunks(MAX_CONCURRENT_FILES) {
            let registering = some.iter().map(|files| self.last_of(kind, files));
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
    async fn last_of<'f>(&self, kind: Kind, files: &[&'f Metadata]) -> Vec<(&'f Metadata, Result<()>)> {
        let mut dry = self.dry;
        let mut outcomes = Vec::new();
        for file in files.iter().rev() {
            let outcome = self.file(kind, file, dry).await;
            let (is_ok, is_over) = (outcome.is_ok(), outcome.as_ref().is_err_and(|error| self.is_final(error)));
            outcomes.push((*file, outcome));
            if is_over {
                break;
            }
            dry |= is_ok;
        }
        outcomes
    }

    pub fn pack(&self) -> Result<Pack> {
        let manifest = self.files.manifest.fields()?.clone();
        let pack = checks::pack(&manifest, &self.files.dir, self.listing.clone(), self.services.now());
        pack.map_err(|error| match self.files.manifest.explain(error) {
            DomainError::Invalid(text) | DomainError::InvalidField { text, .. } => {
                DomainError::Invalid(format!("{}: {text}", self.files.manifest.path))
            }
            other => other,
        })
    }

    /// Returns the behavior that the manifest asks for. An invalid manifest keeps the pack from being registered.
    pub fn behavior(&self) -> PackBehavior {
        self.files
            .manifest
            .fields()
            .ok()
            .and_then(|fields| PackBehavior::from_manifest(fields).ok())
            .unwrap_or_default()
    }

    async fn manifest(&self) -> Result<()> {
        self.overrides.clone()?;
        let pack = self.pack()?;
        if let Some(limits) = TeamLimits::of_pack(&self.teams, self.name()) {
            if pack.reference != self.name() {
                return Err(DomainError::Invalid(format!("The ref of a team's pack must stay \"{}\".", self.name())));
            }
            limits.check_pool(pack.pool.as_deref())?;
        }
        domain::executions::pools::require_support(self.services, pack.pool.is_some())?;
        if Edition::from_manifest(&pack.rest) == Ok(Some(Edition::Second)) {
            self.services.require(Feature::SECOND_EDITION)?;
        }
        self.store(&self.files.manifest, Query::eq("ref", pack.reference.as_str()), pack, self.dry).await
    }

    async fn config_schema(&self) -> Result<()> {
        let Some(file) = &self.files.config_schema else { return Ok(()) };
        let path = &file.path;
        let invalid = |error: &dyn std::fmt::Display| DomainError::Invalid(format!("{path}: {error}"));
        let schema = match &file.content {
            Ok(schema) => schema,
            Err(MetadataError::Unreadable(ReadError::Empty)) => {
                return Err(DomainError::Invalid(format!("Config schema \"{path}\" is empty and invalid.")));
            }
            Err(error) => return Err(invalid(error)),
        };
        check_parameter_schemas(schema).map_err(|error| invalid(&error))?;
        if schema.values().any(checks::file_parameters::mentions_file) {
            return Err(DomainError::Invalid(format!("Config schema \"{path}\" can't use the type file.")));
        }
        let (id, pack) = (Id::fresh(self.services.now()), self.name().to_owned());
        let schema = ConfigSchema { id, pack, attributes: schema.clone() };
        self.store(file, Query::eq("pack", self.name()), schema, self.dry).await
    }

    /// Returns the resources that a file defines. Those of a sensor's file end with the sensor.
    pub fn define(&self, kind: Kind, file: &Metadata) -> Result<Vec<PackResource>> {
        let mut content = file.fields()?.clone();
        let (pack, now) = (self.name(), self.services.now());
        self.complete(&mut content, &file.path, kind)?;
        if kind != Kind::Trigger
            && let Ok(overrides) = &self.overrides
            && let Some(enabled) = overrides.enabled(kind, resource_name(kind, file).unwrap_or_default())
        {
            content.insert("enabled".to_owned(), enabled.into());
        }
        let resource = match kind {
            Kind::Trigger => PackResource::Trigger(checks::trigger_type(&content, pack, now)?.into()),
            Kind::Sensor => {
                let (sensor, types) = checks::sensor(&content, pack, &self.files.dir.path, now)?;
                let types = types.into_iter().map(|trigger_type| PackResource::Trigger(trigger_type.into()));
                return Ok(types.chain([PackResource::Sensor(sensor.into())]).collect());
            }
            Kind::Action => {
                let runner = |name: &str| self.runners.get(name).cloned();
                PackResource::Action(checks::action(&content, pack, &runner, now)?.into())
            }
            Kind::Rule => PackResource::Rule(checks::rule(&content, pack)?.into()),
            Kind::Alias => PackResource::Alias(checks::alias(&content, now)?.into()),
            Kind::Policy => PackResource::Policy(checks::policy(&content, pack, now)?.into()),
            Kind::Webhook => PackResource::Webhook(checks::webhook_settings(&content, pack, now)?.into()),
            Kind::Route => PackResource::Route(checks::route(&content, pack, now)?.into()),
            Kind::Config | Kind::Runner | Kind::RuleType | Kind::PolicyType => return Ok(Vec::new()),
        };
        Ok(vec![resource])
    }

    /// Returns the valid policies among the files that were read, with their paths.
    pub fn policies(&self) -> Vec<(&str, Box<model::Policy>)> {
        let files = self.files.resources.get(&Kind::Policy).into_iter().flatten();
        let defined = files.filter_map(|file| match self.define(Kind::Policy, file).ok()?.pop()? {
            PackResource::Policy(policy) => Some((file.path.as_str(), policy)),
            _ => None,
        });
        defined.collect()
    }

    async fn file(&self, kind: Kind, file: &Metadata, dry: bool) -> Result<()> {
        if kind == Kind::Config {
            return self.config(file, file.fields()?).await;
        }
        let (services, resources) = (self.services, self.define(kind, file)?);
        let Some(main) = resources.last() else { return Ok(()) };
        if let Some(limits) = TeamLimits::of_pack(&self.teams, self.name()) {
            main.check_limits(&limits)?;
        }
        let query = Query::eq("pack", self.name()).and(Condition::Eq("name", main.name().into()));
        match kind {
            Kind::Trigger => self.reject_duplicates::<TriggerType>(file, &query).await?,
            Kind::Sensor => self.reject_duplicates::<SensorType>(file, &query).await?,
            Kind::Rule => self.reject_duplicates::<Rule>(file, &query).await?,
            _ => {}
        }
        let has_pool = match main {
            PackResource::Action(action) => action.pool.is_some(),
            PackResource::Sensor(sensor) => sensor.pool.is_some(),
            _ => false,
        };
        domain::executions::pools::require_support(services, has_pool)?;
        for mut resource in resources {
            if let Some(&enabled) = self.kept_states.get(&resource.key()) {
                resource.set_enabled(enabled);
            }
            match resource {
                PackResource::Trigger(_) | PackResource::Sensor(_) | PackResource::Rule(_) if dry => {}
                PackResource::Trigger(defined) => drop(triggers::register_type(services, None, *defined).await?),
                PackResource::Sensor(sensor) => upsert(services, &query, *sensor).await?,
                PackResource::Rule(input) => self.rule(&query, *input).await?,
                PackResource::Action(action) => {
                    if action.capabilities().program == model::runner::Program::Steps {
                        checks::steps::check_edition(self.name(), self.files.manifest.fields()?)?;
                    }
                    checks::file_parameters::require_everywhere(services, &action)?;
                    checks::runner_names::require_everywhere(services, &action.runner_type)?;
                    domain::executions::admit::require_support(services, &action)?;
                    self.store(file, query.clone(), *action, dry).await?;
                }
                PackResource::Alias(alias) => self.store(file, query.clone(), *alias, dry).await?,
                PackResource::Policy(policy) => {
                    domain::executions::admit::require_enforceable(services, &policy)?;
                    // A dry run still sees the window that this one replaces.
                    if !dry {
                        domain::executions::wait::window::require_support(services, &policy).await?;
                    }
                    self.store(file, query.clone(), *policy, dry).await?;
                }
                PackResource::Route(route) => {
                    services.require(Feature::ROUTES)?;
                    if route.reports(model::route::RouteEvent::Node) {
                        services.require(Feature::NODE_WARNINGS)?;
                    }
                    if matches!(&route.destination, model::route::RouteDestination::Webhook(hook) if hook.body.is_some())
                    {
                        services.require(Feature::ROUTE_BODIES)?;
                    }
                    self.store(file, query.clone(), *route, dry).await?;
                }
                PackResource::Webhook(settings) => {
                    self.check_url(&settings).await?;
                    self.store(file, query.clone(), *settings, dry).await?;
                }
            }
        }
        Ok(())
    }

    /// Fails if the URL of a webhook has other settings. A dry run ignores those that the registration would remove.
    async fn check_url(&self, settings: &WebhookSettings) -> Result<()> {
        let mut replaced = settings.reference.clone();
        let of_url = Query::eq("url", settings.url.as_str()).and(Condition::Eq("pack", self.name().into()));
        if self.dry
            && let Some(other) = self.services.store.find_first::<WebhookSettings>(&of_url).await?
        {
            let has_file = tokio::fs::try_exists(self.files.dir.path.join(&other.metadata_file)).await.unwrap_or(true);
            if !has_file || other.metadata_file == settings.metadata_file {
                replaced = other.doc.reference;
            }
        }
        webhooks::check_storable(self.services, settings, &replaced).await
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

    async fn store<T: Upsert>(&self, file: &Metadata, query: Query, resource: T, dry: bool) -> Result<()> {
        self.reject_duplicates::<T>(file, &query).await?;
        if dry { Ok(()) } else { upsert(self.services, &query, resource).await }
    }

    async fn rule(&self, query: &Query, input: RuleInput) -> Result<()> {
        let services = self.services;
        let old = services.store.find_first::<Rule>(query).await?;
        let _guard = self.trigger_locks.lock(services, &input, old.as_ref().map(|old| &old.doc)).await?;
        let old = match old {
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
        // A copy from before a key rotation must not replace values that work.
        for (name, value) in &values {
            domain::secrets::encrypted_settings::decrypt(self.key_holder, self.name(), name, value.clone())?;
        }
        let config = Config { id: Id::fresh(self.services.now()), pack: self.name().to_owned(), values };
        self.store(file, Query::eq("pack", self.name()), config.clone(), self.dry).await?;
        if !self.dry {
            self.registered_config.get_or_init(|| config);
        }
        Ok(())
    }
}

/// Returns the name of the resource that a file is meant to define.
pub fn resource_name(kind: Kind, file: &Metadata) -> Option<&str> {
    let key = if kind == Kind::Sensor { "class_name" } else { "name" };
    file.content.as_ref().ok()?.get(key).and_then(Value::as_str)
}

/// Groups the files that define the same resource; the order of the files stays.
fn by_resource(kind: Kind, files: &[Metadata]) -> Vec<Vec<&Metadata>> {
    let mut found: Vec<Vec<&Metadata>> = Vec::new();
    let mut places = HashMap::new();
    for file in files {
        // A file that can't be read, or names no resource, is a group of its own.
        let name = resource_name(kind, file);
        let place = name.map_or(found.len(), |name| *places.entry(name).or_insert(found.len()));
        match found.get_mut(place) {
            Some(files) => files.push(file),
            None => found.push(vec![file]),
        }
    }
    found
}

/// Returns the runner types that this program's runners declare.
pub(crate) fn runner_types(services: &Services) -> Result<Vec<RunnerType>> {
    let declared = services.settings.runner_types.iter();
    let types = declared.map(|declaration| RunnerType::from_declaration(declaration, services.now()));
    let types = types.collect::<Result<Vec<_>, _>>();
    let mut types = types.map_err(|error| DomainError::Invalid(format!("a runner type: {error}")))?;
    // This is listed as a separate type; actions with it are registered with the new name.
    let (old, new) = checks::runner_names::ORCHESTRA;
    let orchestra = types.iter().find(|known| known.name == new).map(|known| RunnerType {
        id: Id::fresh(services.now()),
        uid: format!("runner_type:{old}"),
        name: old.to_owned(),
        ..known.clone()
    });
    types.extend(orchestra);
    Ok(types)
}
