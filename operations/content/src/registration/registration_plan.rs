//! Comparison of a pack's files with the store: what a registration adds, changes and removes.

use std::collections::{BTreeMap, HashMap, HashSet};

use api::packs::{ChangedResource, ResourceChanges};
use domain::executions::start::affected::Removal;
use domain::rules::flow_control::impact::{self, RuleChange};
use domain::rules::{self, RuleInput};
use domain::{DomainError, Feature, Result, Services};
use model::{Action, Config, ConfigSchema, Id, Key, PackResourceKind, Policy, ResourceOrigin, Rule, RuleKey, Trigger};
use store::{Query, StoreExt};

use super::pack_registration::{PackRegistration, resource_name};
use super::pack_resource::{PackResource, ResourceKey};
use super::request::RegisterOptions;
use super::{action_shares, former_actions, renamed_routes, resource_origins, switches};
use crate::kind::Kind;
use crate::lint::host_policies::Surroundings;
use crate::pack_dir::SYSTEM_PACKS;

#[derive(Debug, Default)]
pub struct RegistrationPlan {
    pub pack: String,
    pub changes: ResourceChanges,
    /// Reasons why files can't be registered, by path.
    pub problems: BTreeMap<String, String>,
    pub warnings: Vec<String>,
    /// Resources that differ from their unchanged files. Only the plan of an installation has them.
    pub reverted: Vec<ChangedResource>,
    /// Valid definitions of resources that don't exist yet.
    added: Vec<PackResource>,
    /// Stored resources to remove.
    pub dropped: Vec<PackResource>,
    /// The new refs of the dropped routes that are only renamed.
    pub renamed_routes: HashMap<Id, String>,
    /// All policies before the registration, if it removes anything.
    pub former_policies: Vec<Policy>,
    pub dropped_schema: Option<Id>,
    /// Resources that stay enabled or disabled, whatever their files say.
    pub kept_states: BTreeMap<ResourceKey, bool>,
    /// A resource is defined by another file than before, or by none.
    pub has_moves: bool,
    /// The last valid definition of each resource.
    defined: BTreeMap<ResourceKey, PackResource>,
    /// Kinds and names of the resources that invalid files are meant to define.
    invalid: HashSet<(Kind, String)>,
    /// Messages about duplicate keys, by path.
    duplicates: HashMap<String, String>,
    stored: BTreeMap<ResourceKey, PackResource>,
    origins: HashMap<Id, ResourceOrigin>,
}

/// Plans the registration of packs that may use each other's triggers. Changes nothing.
pub async fn plan_all(runs: &[PackRegistration<'_>], options: &RegisterOptions) -> Result<Vec<RegistrationPlan>> {
    let mut plans = Vec::new();
    for run in runs {
        plans.push(RegistrationPlan::read(run).await?);
    }
    let defined = plans.iter().flat_map(|plan| plan.defined.values());
    let triggers = defined.filter(|resource| resource.kind() == PackResourceKind::Trigger);
    let triggers: HashSet<String> = triggers.map(|trigger| trigger.reference().to_owned()).collect();
    for (plan, run) in plans.iter_mut().zip(runs) {
        plan.compare(run, options, &triggers).await?;
        plan.find_dropped(run, options).await?;
        plan.renamed_routes = renamed_routes::find(&plan.dropped, &plan.added);
        plan.warn_of_lost_state(run).await?;
    }
    // Only a manifest passes its own teams. It is skipped here, because its own plan has these warnings, based on the
    // hosts and roles as they will be after the apply.
    if options.teams.is_none() {
        Box::pin(warn_of_host_policies(runs, &mut plans)).await?;
    }
    Ok(plans)
}

async fn warn_of_host_policies(runs: &[PackRegistration<'_>], plans: &mut [RegistrationPlan]) -> Result<()> {
    let mut saved = Vec::new();
    for (position, (plan, run)) in plans.iter().zip(runs).enumerate() {
        for new in plan.defined.values().filter(|new| plan.registers(run, new)) {
            if let PackResource::Policy(policy) = new
                && policy.host_target().is_some()
            {
                saved.push((position, policy.clone()));
            }
        }
    }
    let Some(run) = runs.first().filter(|_| !saved.is_empty()) else { return Ok(()) };
    let mut surroundings = Surroundings::read(run.services).await?;
    plans.iter().for_each(|plan| surroundings.foresee_actions(&plan.changes));
    for (position, policy) in saved {
        plans[position].warnings.extend(surroundings.warnings(&policy));
    }
    Ok(())
}

impl RegistrationPlan {
    pub(crate) async fn read(run: &PackRegistration<'_>) -> Result<Self> {
        let mut plan = Self { pack: run.name().to_owned(), ..Self::default() };
        for kind in Kind::IN_PACKS {
            for file in run.files.resources.get(&kind).into_iter().flatten() {
                tokio::task::consume_budget().await;
                plan.duplicates.extend(file.duplicate.clone().map(|text| (file.path.clone(), text)));
                match run.define(kind, file) {
                    Ok(resources) => plan.defined.extend(resources.into_iter().map(|one| (one.key(), one))),
                    Err(error) => {
                        plan.invalid.extend(resource_name(kind, file).map(|name| (kind, name.to_owned())));
                        if run.includes_kind(kind) {
                            plan.reject(kind, &file.path, &file.explain(error));
                        }
                    }
                }
            }
        }
        plan.origins = resource_origins::read(run.services, run.name(), run.only).await?;
        let stored = PackResource::stored(run.services, run.name(), run.only.map(|_| plan.names())).await?;
        plan.stored = stored.into_iter().map(|resource| (resource.key(), resource)).collect();
        Ok(plan)
    }

    /// Describes the stored resources that the files don't define, or define differently.
    pub(crate) fn omissions(&self) -> Vec<String> {
        let lines = self.stored.iter().filter_map(|(key, stored)| {
            let name = format!("The {} {}", stored.kind().as_str(), stored.reference());
            match self.defined.get(key) {
                None => Some(format!("{name} isn't exported, because no file defines it.")),
                Some(defined)
                    if defined.definition() != stored.definition() || defined.is_enabled() != stored.is_enabled() =>
                {
                    Some(format!(
                        "{name} has changes that aren't exported, because {} doesn't have them.",
                        defined.file()
                    ))
                }
                Some(defined) => {
                    model::has_text(&serde_json::json!(defined.definition()), &|text| expr::may_read(text, "st2kv"))
                        .then(|| format!("{name} reads keys of the datastore, which aren't exported."))
                }
            }
        });
        lines.collect()
    }

    fn names(&self) -> Vec<Key> {
        let names = self.defined.keys().map(|(_, name)| name).chain(self.origins.values().map(|origin| &origin.name));
        names.map(|name| name.as_str().into()).collect()
    }

    fn reject(&mut self, kind: Kind, path: &str, error: &DomainError) {
        let text = format!("Failed to register {} \"{path}\" from pack \"{}\": {error}", kind.name(), self.pack);
        self.problems.insert(path.to_owned(), text);
    }

    async fn compare(
        &mut self,
        run: &PackRegistration<'_>,
        options: &RegisterOptions,
        triggers: &HashSet<String>,
    ) -> Result<()> {
        let mut rejected = Vec::new();
        // `st2 apply` passes overrides, which name the states that it keeps.
        let keeps_disabled =
            options.keep_disabled || (run.behavior().keeps_disabled && !options.overrides.contains_key(run.name()));
        for (key, new) in &self.defined {
            let Some(kind) = Kind::of_file(new.file()).filter(|_| run.includes(new.file())) else { continue };
            tokio::task::consume_budget().await;
            let old = self.stored.get(key);
            let differs = old.is_none_or(|old| old.definition() != new.definition());
            let checked = match self.duplicates.get(new.file()) {
                Some(duplicate) if old.is_none() => Err(DomainError::Invalid(duplicate.clone())),
                _ if differs => check_rule(run.services, new, old, triggers).await,
                _ => Ok(()),
            };
            let is_switched_off = old.is_some_and(|old| self.is_switched_off(old, new));
            let pinned = run.overrides.as_ref().ok().and_then(|overrides| overrides.pinned(kind, new.name()));
            let kept = pinned.or((is_switched_off && keeps_disabled).then_some(false));
            self.kept_states.extend(kept.map(|enabled| (key.clone(), enabled)));
            match (checked, old) {
                (Err(error @ DomainError::Store(_)), _) => return Err(error),
                (Err(error), _) => rejected.push((kind, new.file().to_owned(), error)),
                (Ok(()), None) => {
                    self.changes.added.push(new.to_changed());
                    self.added.push(new.clone());
                }
                (Ok(()), Some(old)) => {
                    self.has_moves |= old.file() != new.file();
                    // Only the plan of an installation knows which files change.
                    if differs && run.dry && !run.changed_files.contains(new.file()) {
                        self.reverted.push(new.to_changed());
                        let (kind, reference, file) = (new.kind().as_str(), new.reference(), new.file());
                        self.warnings.push(format!(
                            "The {kind} {reference} loses changes that were made in the web UI or through the API. To \
                             keep such changes, make them in {file}."
                        ));
                    }
                    if kept == Some(false) {
                        self.changes.kept_disabled.push(new.to_changed());
                    } else if is_switched_off {
                        self.changes.enabled_again.push(new.to_changed());
                    }
                    let has_new_code = new.code_file().is_some_and(|file| run.changed_files.contains(&file));
                    if differs
                        || has_new_code
                        || (!is_switched_off && old.is_enabled() != kept.unwrap_or(new.is_enabled()))
                    {
                        self.changes.changed.push(new.to_changed());
                    }
                }
            }
        }
        for (kind, path, error) in rejected {
            self.reject(kind, &path, &error);
        }
        Ok(())
    }

    fn is_switched_off(&self, old: &PackResource, new: &PackResource) -> bool {
        let was_enabled = self.origins.get(&old.id()).is_none_or(|origin| origin.enabled);
        switches::is_switched_off(old.is_enabled(), was_enabled, new.is_enabled())
    }

    /// Returns the ref of the added action that takes the place of a dropped one: the only one with its file, or else with
    /// one of its policies, its entry point, or its description and parameters.
    pub(super) fn new_name(&self, old: &Action) -> Option<String> {
        let has_policy = |new: &Action| {
            let mut former = self.former_policies.iter().filter(|policy| policy.resource_ref == old.reference);
            former.any(|former| {
                self.defined.values().any(|defined| {
                    matches!(defined, PackResource::Policy(policy)
                        if policy.reference == former.reference && policy.resource_ref == new.reference)
                })
            })
        };
        let signs: [&dyn Fn(&Action) -> bool; 4] = [
            &|new: &Action| new.metadata_file == old.metadata_file,
            &has_policy,
            &|new: &Action| !old.entry_point.is_empty() && new.entry_point == old.entry_point,
            &|new: &Action| {
                new.runner_type == old.runner_type
                    && new.description == old.description
                    && new.parameters == old.parameters
            },
        ];
        signs.into_iter().find_map(|has_sign| {
            let mut found = self.added.iter().filter(|new| matches!(new, PackResource::Action(new) if has_sign(new)));
            let first = found.next()?;
            found.next().is_none().then(|| first.reference().to_owned())
        })
    }

    /// Returns a warning if a rule that an operator has disabled seems to come back under another name.
    fn warn_of_successor(&self, dropped: &PackResource) -> Option<String> {
        let PackResource::Rule(old) = dropped else { return None };
        let has_same_trigger = |new: &PackResource| {
            matches!(new, PackResource::Rule(new)
                if new.trigger_type == old.trigger_type && new.trigger_parameters == old.trigger_parameters)
        };
        let new = self.added.iter().find(|new| self.is_switched_off(dropped, new) && has_same_trigger(new))?;
        let (old, new) = (dropped.reference(), new.reference());
        Some(format!(
            "The removed rule {old} was disabled, but the new rule {new} has the same trigger and is enabled."
        ))
    }

    /// Warns of what removed routes lose, and what removed, disabled and changed rules lose of their flow control.
    async fn warn_of_lost_state(&mut self, run: &PackRegistration<'_>) -> Result<()> {
        self.warnings.extend(renamed_routes::warnings(run.services, &self.dropped, &self.renamed_routes).await?);
        let dropped: HashSet<Id> = self.dropped.iter().map(PackResource::id).collect();
        for (key, stored) in &self.stored {
            let PackResource::Rule(old) = stored else { continue };
            let new = self.defined.get(key).filter(|new| self.registers(run, new));
            let change = match new {
                Some(PackResource::Rule(new)) => change_of(old, new, self.kept_states.get(key).copied()),
                _ => dropped.contains(&old.rule.id).then_some(RuleChange::Removed),
            };
            if let Some(change) = change {
                self.warnings.extend(impact::warnings(run.services, &old.rule, change).await?);
            }
        }
        Ok(())
    }

    /// Returns `true` if a stored resource came from a file, and no file defines it any more. A mistake in a file
    /// removes nothing.
    fn is_dropped(&self, run: &PackRegistration<'_>, stored: &PackResource) -> bool {
        let origin = self.origins.get(&stored.id()).filter(|origin| origin.name == stored.name());
        let Some((origin, kind)) = origin.and_then(|origin| Some((origin, Kind::of_file(&origin.file)?))) else {
            return false;
        };
        run.includes(&origin.file)
            && !self.defined.contains_key(&stored.key())
            && !self.problems.contains_key(&origin.file)
            && !self.problems.contains_key(kind.plural())
            && !self.invalid.contains(&(kind, origin.name.clone()))
    }

    /// Names the resources that may be leftovers, the first time that this release registers the pack.
    async fn warn_of_unknown_origins(&mut self, run: &PackRegistration<'_>) -> Result<()> {
        let is_unknown = |one: &&PackResource| {
            run.includes(one.file())
                && Kind::of_file(one.file()).is_some()
                && !self.origins.contains_key(&one.id())
                && !self.defined.contains_key(&one.key())
                && !self.problems.contains_key(one.file())
        };
        let unknown = self.stored.values().filter(is_unknown);
        let names =
            Vec::from_iter(unknown.map(|one| format!("{} {}", one.kind().as_str(), one.reference()))).join(", ");
        if !names.is_empty() && resource_origins::guesses(run.services, run.name()).await?.is_some() {
            self.warnings.push(format!(
                "These resources have no file, but stay because they may have been created through the API: {names}. \
                 Delete those that you no longer need."
            ));
        }
        Ok(())
    }

    async fn find_dropped(&mut self, run: &PackRegistration<'_>, options: &RegisterOptions) -> Result<()> {
        // A local directory may add files to a system pack without having the pack's own.
        if SYSTEM_PACKS.contains(&run.name()) {
            return Ok(());
        }
        self.warn_of_unknown_origins(run).await?;
        let dropped: Vec<PackResource> =
            self.stored.values().filter(|one| self.is_dropped(run, one)).cloned().collect();
        self.has_moves |= !dropped.is_empty();
        // The workflows on nodes of earlier releases can't run dropped actions.
        let is_upgrading = !run.services.supports(Feature::RESOURCE_REMOVAL);
        if is_upgrading && !options.keep_removed && !dropped.is_empty() {
            let pack = &self.pack;
            self.warnings.push(format!(
                "Pack \"{pack}\" keeps the resources whose files are gone, and its old rules keep firing, because not \
                 all nodes are upgraded. After the upgrade, run: st2 pack register {pack}"
            ));
        }
        if options.keep_removed || is_upgrading {
            self.changes.kept = dropped.iter().map(PackResource::to_changed).collect();
            return Ok(());
        }
        if !dropped.is_empty() {
            self.former_policies = former_actions::stored_policies(run.services).await?;
        }
        for resource in dropped {
            let (rules, reference) = (self.remaining_rules(run, &resource).await?.join(", "), resource.reference());
            if !rules.is_empty() && resource.kind() == PackResourceKind::Trigger {
                self.warnings.push(format!("Trigger {reference} has no file, but stays because rules use it: {rules}"));
                self.changes.kept.push(resource.to_changed());
                continue;
            }
            if !rules.is_empty() {
                self.warnings.push(format!("Action {reference} is removed, but rules still use it: {rules}"));
            }
            if let PackResource::Action(action) = &resource {
                self.warnings.extend(self.warn_of_policies(run, action));
                let shares = action_shares::find(run.services, reference).await?;
                self.warnings.extend(action_shares::warning(reference, &shares));
                self.warnings.extend(Removal::DroppedAction(reference).warning(run.services).await?);
            }
            self.warnings.extend(self.warn_of_successor(&resource));
            self.changes.removed.push(resource.to_changed());
            self.dropped.push(resource);
        }
        let (store, of_pack) = (&run.services.store, Query::eq("pack", run.name()));
        // The schema of a stored configuration stays, because it tells which values are secret.
        if run.files.config_schema.is_none()
            && run.files.config.is_none()
            && let Some(schema) = store.find_first::<ConfigSchema>(&of_pack).await?
            && store.find_first::<Config>(&of_pack).await?.is_none()
        {
            self.dropped_schema = Some(schema.id);
            let (kind, reference) = (PackResourceKind::ConfigSchema, self.pack.clone());
            self.changes.removed.push(ChangedResource { kind, reference });
        }
        Ok(())
    }

    /// Returns `true` if the registration stores this definition.
    fn registers(&self, run: &PackRegistration<'_>, new: &PackResource) -> bool {
        run.includes(new.file()) && !self.problems.contains_key(new.file())
    }

    /// Returns `true` if the registration neither replaces nor removes a stored resource of its pack.
    fn leaves(&self, run: &PackRegistration<'_>, key: &ResourceKey) -> bool {
        !(self.defined.get(key).is_some_and(|new| self.registers(run, new))
            || self.stored.get(key).is_some_and(|old| self.is_dropped(run, old)))
    }

    /// Returns a warning if policies still name a dropped action after the registration.
    fn warn_of_policies(&self, run: &PackRegistration<'_>, action: &Action) -> Option<String> {
        let left = self.former_policies.iter().filter(|policy| {
            policy.pack != self.pack || self.leaves(run, &(PackResourceKind::Policy, policy.name.clone()))
        });
        let registered = self.defined.values().filter_map(|new| match new {
            PackResource::Policy(policy) if self.registers(run, new) => Some(&**policy),
            _ => None,
        });
        let old = &action.reference;
        let policies = left.chain(registered).filter(|policy| policy.resource_ref == *old);
        let policies = Vec::from_iter(policies.map(|policy| policy.reference.as_str())).join(", ");
        (!policies.is_empty()).then(|| match self.new_name(action) {
            Some(new) => format!(
                "Action {new} replaces {old}, but runs without these policies until you change their \
                 resource_ref: {policies}"
            ),
            None => format!("Action {old} is removed, but policies still refer to it: {policies}"),
        })
    }

    /// Returns the refs of the rules that use an action or a trigger type after the registration.
    async fn remaining_rules(&self, run: &PackRegistration<'_>, used: &PackResource) -> Result<Vec<String>> {
        let (store, reference) = (&run.services.store, used.reference());
        let mut rules = Vec::new();
        match used {
            PackResource::Action(_) => rules = store.find_all::<Rule>(&Query::eq("action", reference)).await?,
            PackResource::Trigger(_) => {
                for trigger in store.find_all::<Trigger>(&Query::eq("type", reference)).await? {
                    rules.extend(store.find_all::<Rule>(&Query::eq("trigger", trigger.reference.as_str())).await?);
                }
            }
            _ => return Ok(Vec::new()),
        }
        rules.retain(|rule| rule.pack != self.pack || self.leaves(run, &(PackResourceKind::Rule, rule.name.clone())));
        let uses = |new: &&PackResource| match (new, used) {
            (PackResource::Rule(input), PackResource::Action(_)) => input.rule.action.reference == reference,
            (PackResource::Rule(input), _) => input.trigger_type == reference,
            _ => false,
        };
        let own = self.defined.values().filter(uses).filter(|new| self.registers(run, new));
        Ok(rules.into_iter().map(|rule| rule.doc.reference).chain(own.map(|new| new.reference().to_owned())).collect())
    }

    /// Removes nothing after all.
    pub fn keep_dropped(&mut self) {
        self.dropped.clear();
        self.dropped_schema = None;
        self.changes.kept.append(&mut self.changes.removed);
    }

    /// Records the origins of the resources that are registered now, and forgets those of resources that are gone.
    /// Takes resources that were skipped after all out of [`changes`](Self::changes).
    pub async fn record(&mut self, run: &PackRegistration<'_>) -> Result<()> {
        let stored = PackResource::stored(run.services, &self.pack, run.only.map(|_| self.names())).await?;
        let origin = |stored: &PackResource| {
            let defined = self.defined.get(&stored.key())?;
            let is_registered = run.includes(defined.file()) && defined.file() == stored.file();
            is_registered.then(|| resource_origins::new(&self.pack, stored.id(), defined))
        };
        let new: Vec<_> =
            stored.iter().filter_map(origin).filter(|new| self.origins.get(&new.id) != Some(new)).collect();
        let ids: HashSet<Id> = stored.iter().map(PackResource::id).collect();
        let gone: Vec<Id> = self.origins.keys().copied().filter(|id| !ids.contains(id)).collect();
        let refs: HashSet<_> = stored.iter().map(|one| (one.kind(), one.reference().to_owned())).collect();
        self.changes.added.retain(|added| refs.contains(&(added.kind, added.reference.clone())));
        resource_origins::write(run.services, &new, &gone).await
    }
}

/// Returns the change by which a rule loses state, if any. `kept_state` replaces `enabled` of the new definition.
fn change_of(old: &RuleInput, new: &RuleInput, kept_state: Option<bool>) -> Option<RuleChange> {
    if old.rule.enabled && !kept_state.unwrap_or(new.rule.enabled) {
        return Some(RuleChange::Disabled);
    }
    // A definition has no stored trigger yet.
    let regrouped = Rule { flow: new.rule.flow.clone(), ..old.rule.clone() };
    let has_same_trigger = new.trigger_type == old.trigger_type && new.trigger_parameters == old.trigger_parameters;
    (!has_same_trigger || RuleKey::source_of(&regrouped) != RuleKey::source_of(&old.rule))
        .then_some(RuleChange::Regrouped)
}

/// Checks the criteria and the trigger of a rule. `triggers` are the trigger types that are registered before it.
async fn check_rule(
    services: &Services,
    new: &PackResource,
    old: Option<&PackResource>,
    triggers: &HashSet<String>,
) -> Result<()> {
    match (new, old) {
        (PackResource::Rule(new), _) if triggers.contains(&new.trigger_type) => rules::check_criteria(&new.rule),
        (PackResource::Rule(new), Some(PackResource::Rule(old))) => {
            rules::draft(services, new, Some(&old.rule)).await.map(drop)
        }
        (PackResource::Rule(new), _) => rules::draft(services, new, None).await.map(drop),
        _ => Ok(()),
    }
}
