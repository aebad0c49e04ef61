//! The cached content has one version. A change replaces all of it at once, so that no reader sees a new action with old
//! policies or schemas. A read that was under way fills only the version that it began with.

use std::collections::HashMap;
use std::sync::Arc;

use model::{
    Action, ActionAlias, Collection, Config, ConfigSchema, DroppedAction, FormerSecrets, Id, Pack, PackBehavior,
    PackDeployment, Policy, Pool, Resource, ResourceSnapshot, Route, Rule, RuleBreaker, RuleMute, RunnerType, Trigger,
    TriggerType, WebhookSettings,
};
use parking_lot::Mutex;

use super::cache::{Cache, Snapshots};
use super::{Plan, TriggersByUrl};
use crate::hosts::directory::HostDirectory;
use crate::rules::flow_control::brakes::Brakes;

const CONTENT: &[&Collection] = &[
    Action::COLLECTION,
    ActionAlias::COLLECTION,
    Config::COLLECTION,
    ConfigSchema::COLLECTION,
    DroppedAction::COLLECTION,
    Pack::COLLECTION,
    PackDeployment::COLLECTION,
    Policy::COLLECTION,
    Pool::COLLECTION,
    Route::COLLECTION,
    RunnerType::COLLECTION,
    WebhookSettings::COLLECTION,
];
const RULES: &[&Collection] = &[Rule::COLLECTION, Trigger::COLLECTION, TriggerType::COLLECTION];
/// Collections whose entries take long to read again.
pub(super) const COSTLY: &[&Collection] =
    &[Rule::COLLECTION, Trigger::COLLECTION, TriggerType::COLLECTION, model::Host::COLLECTION];
const BRAKES: &[&Collection] = &[Rule::COLLECTION, RuleMute::COLLECTION, RuleBreaker::COLLECTION];

#[derive(Debug, Default)]
pub(super) struct Content {
    pub actions: Cache<Arc<Action>>,
    /// Each action with the revision that was registered when it was read.
    pub action_revisions: Cache<(Arc<Action>, Option<Id>)>,
    pub runner_types: Cache<Arc<RunnerType>>,
    pub plans: Cache<Arc<Plan>>,
    pub action_digests: Cache<Arc<ResourceSnapshot>>,
    pub webhook_settings: Cache<Arc<HashMap<String, Arc<WebhookSettings>>>>,
    pub all_policies: Cache<Arc<Vec<Arc<Policy>>>>,
    pub policies: Cache<Arc<Vec<Arc<Policy>>>>,
    pub host_policies: Cache<Arc<Vec<Arc<Policy>>>>,
    pub aliases: Cache<Arc<Vec<Arc<ActionAlias>>>>,
    pub routes: Cache<Arc<Vec<Arc<Route>>>>,
    pub packs: Cache<Arc<Pack>>,
    pub pack_pools: Cache<Option<String>>,
    pub behaviors: Cache<PackBehavior>,
    pub pools: Cache<Arc<Vec<Pool>>>,
    pub revisions: Cache<Option<Id>>,
    pub configs: Cache<Option<Arc<Config>>>,
    pub config_schemas: Cache<Option<Arc<ConfigSchema>>>,
    pub former_secrets: Cache<Arc<HashMap<Id, Arc<FormerSecrets>>>>,
}

/// These have a version of their own, because compiling thousands of rules takes long.
#[derive(Debug, Default)]
pub(super) struct Rules {
    pub rules: Cache<Arc<Vec<Arc<Rule>>>>,
    pub triggers: Cache<Arc<Trigger>>,
    pub triggers_by_type: Cache<Arc<Vec<Arc<Trigger>>>>,
    pub webhooks: Cache<Arc<TriggersByUrl>>,
    pub trigger_types: Cache<Arc<TriggerType>>,
}

#[derive(Debug, Default)]
pub(super) struct Caches {
    content: Mutex<Arc<Content>>,
    rules: Mutex<Arc<Rules>>,
    pub brakes: Cache<Arc<Brakes>>,
    pub hosts: Cache<Arc<super::hosts::HostSummary>>,
    pub host_directory: Cache<Arc<HostDirectory>>,
    pub snapshots: Snapshots,
}

impl Caches {
    pub fn content(&self) -> Arc<Content> {
        self.content.lock().clone()
    }

    pub fn rules(&self) -> Arc<Rules> {
        self.rules.lock().clone()
    }

    pub fn forget(&self, changed: &str) {
        let affects = |collections: &[&Collection]| collections.iter().any(|collection| collection.name == changed);
        // The former versions are freed without the locks.
        let _content = affects(CONTENT).then(|| std::mem::take(&mut *self.content.lock()));
        let _rules = affects(RULES).then(|| std::mem::take(&mut *self.rules.lock()));
        self.brakes.clear_if(affects(BRAKES));
        self.hosts.clear_if(affects(&[model::Host::COLLECTION]));
        self.host_directory.clear_if(affects(&[model::Host::COLLECTION]));
        self.snapshots.clear_if(changed == ResourceSnapshot::COLLECTION.name);
    }
}
