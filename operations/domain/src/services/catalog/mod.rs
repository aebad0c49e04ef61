//! Cached look-ups. Code that writes in this process calls [`Catalog::forget`]; [`Catalog::follow`] handles changes by
//! other nodes.

mod cache;
pub mod durations;
pub mod host_parameters;
pub mod hosts;
mod policies;
mod version;

use std::collections::HashMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use bus::{Bus, Event, SubscriptionItem, Topic};
use model::resource::to_object;
use model::schema::effective_parameters;
use model::{
    Action, ActionAlias, Config, ConfigSchema, FormerSecrets, Id, Object, Pack, PackBehavior, PackDeployment, Pool,
    PoolName, Resource, ResourceSnapshot, Route, Rule, RunnerType, Trigger, TriggerType, WebhookSettings,
    WorkflowLanguage, has_text,
};
use parking_lot::Mutex;
use serde_json::Value;
use store::{Condition, Order, Query, Store, StoreError, StoreExt};
use tokio_util::sync::CancellationToken;

use self::version::Caches;
use crate::datastore::quota::DatastoreUsage;
use crate::rules::flow_control::brakes::Brakes;

/// Maximum time until a change takes effect whose event was lost: the node that wrote it may have crashed before it
/// published the event, or may not know that the write succeeded.
const REFRESH: Duration = Duration::from_secs(60);
/// Time for which settings are read from the store after lost events. A bus reports them more often during an outage.
const UNCACHED_AFTER_LOSS: Duration = Duration::from_secs(25);

type TriggersByUrl = HashMap<String, Arc<Vec<Arc<Trigger>>>>;

/// An action with its runner type, and everything that is computed from both only once.
#[derive(Debug, Clone)]
pub struct Plan {
    pub action: Arc<Action>,
    pub runner: Arc<RunnerType>,
    pub action_snapshot: Arc<ResourceSnapshot>,
    pub runner_snapshot: Arc<ResourceSnapshot>,
    /// The runner's parameter definitions with the action's merged into them.
    pub parameters: Object,
    /// `true` if a default value is a template that reads the pack's configuration.
    pub wants_config: bool,
    /// Schemas of the parameters that may name hosts. Most actions have none.
    pub host_parameters: Object,
}

impl Plan {
    pub fn new(action: Arc<Action>, mut runner: Arc<RunnerType>) -> Self {
        for name in action.parameters.keys().filter(|name| model::schema::shadows_runner(&action.parameters, name)) {
            Arc::make_mut(&mut runner).runner_parameters.shift_remove(name);
        }
        let mut parameters = effective_parameters(&runner.runner_parameters, &action.parameters);
        durations::add_maximums(&mut parameters, &action, &runner);
        for schema in parameters.values_mut().filter(|schema| expr::params::takes_structures(schema)) {
            schema["type"] = serde_json::json!(["string", "object", "array"]);
        }
        Self {
            action_snapshot: Arc::new(ResourceSnapshot::new(Value::Object(to_object(&*action)))),
            runner_snapshot: Arc::new(ResourceSnapshot::new(Value::Object(to_object(&*runner)))),
            wants_config: parameters.values().any(mentions_config),
            host_parameters: host_parameters::host_parameters(&action, &parameters),
            parameters,
            action,
            runner,
        }
    }

    /// Returns `true` if executions of the action can have children.
    pub fn is_workflow(&self) -> bool {
        WorkflowLanguage::from_runner_type(&self.runner.name).is_some()
    }
}

/// Returns `true` if a text in `value` may refer to `config_context`.
pub fn mentions_config(value: &Value) -> bool {
    has_text(value, &|text| expr::may_read(text, "config_context"))
}

/// Returns the revision whose resources the store has. New work runs its files, whichever ones are active on a node.
pub fn registered_revision(deployment: &PackDeployment) -> Id {
    deployment.registering.as_ref().and_then(|entry| entry.replaced).unwrap_or(deployment.content)
}

/// Resources that are often looked up by name, cached until they change.
#[derive(Debug)]
pub struct Catalog {
    store: Arc<dyn Store>,
    caches: Caches,
    /// The [`Store::change_count`] of collections at the last refresh.
    change_counts: Mutex<HashMap<&'static str, u64>>,
    events_lost_at: Mutex<Option<Instant>>,
    pub(crate) datastore_usage: DatastoreUsage,
}

impl Catalog {
    pub fn new(store: Arc<dyn Store>) -> Self {
        Self {
            store,
            caches: Caches::default(),
            change_counts: Mutex::default(),
            events_lost_at: Mutex::default(),
            datastore_usage: DatastoreUsage::default(),
        }
    }

    async fn one<T: Resource>(&self, field: &'static str, value: &str) -> Result<Option<Arc<T>>, StoreError> {
        Ok(self.store.find_first::<T>(&Query::eq(field, value)).await?.map(|found| Arc::new(found.doc)))
    }

    async fn several<T: Resource>(&self, query: Query) -> Result<Option<Arc<Vec<Arc<T>>>>, StoreError> {
        let found = self.store.find_all::<T>(&query).await?;
        Ok(Some(Arc::new(found.into_iter().map(|found| Arc::new(found.doc)).collect())))
    }

    pub async fn action(&self, reference: &str) -> Result<Option<Arc<Action>>, StoreError> {
        self.caches.content().actions.get(reference, self.one("ref", reference)).await
    }

    /// Returns a snapshot of the [digests](Action::digest) of a pack's actions, by ref. It may not be stored yet.
    pub async fn action_digests(&self, pack: &str) -> Result<Option<Arc<ResourceSnapshot>>, StoreError> {
        let load = async {
            let (query, mut after, mut digests) = (Query::eq("pack", pack), None, Object::new());
            let before = budget::Budget::mark();
            while let Some(page) = self.store.next_page::<Action>(query.clone(), &mut after).await? {
                digests
                    .extend(page.iter().map(|action| (action.reference.clone(), action.digest().to_string().into())));
                before.refund();
            }
            Ok(Some(Arc::new(ResourceSnapshot::new(digests.into()))))
        };
        self.caches.content().action_digests.get(pack, load).await
    }

    pub async fn runner_type(&self, name: &str) -> Result<Option<Arc<RunnerType>>, StoreError> {
        self.caches.content().runner_types.get(name, self.one("name", name)).await
    }

    /// Returns an action with its runner type; `None` if either doesn't exist.
    pub async fn plan(&self, action_ref: &str) -> Result<Option<Arc<Plan>>, StoreError> {
        self.caches
            .content()
            .plans
            .get(action_ref, async {
                let Some(action) = self.action(action_ref).await? else { return Ok(None) };
                let Some(runner) = self.runner_type(&action.runner_type).await? else { return Ok(None) };
                Ok(Some(Arc::new(Plan::new(action, runner))))
            })
            .await
    }

    /// Returns the enabled rules of a trigger, sorted by id.
    pub async fn rules_of(&self, trigger_ref: &str) -> Result<Arc<Vec<Arc<Rule>>>, StoreError> {
        let query = Query::eq("trigger", trigger_ref).and(Condition::Eq("enabled", true.into()));
        Ok(self.caches.rules().rules.get(trigger_ref, self.several(query)).await?.unwrap_or_default())
    }

    /// Returns the mutes and suspensions of rules.
    pub async fn brakes(&self) -> Result<Arc<Brakes>, StoreError> {
        let load = async { Ok(Some(Arc::new(Brakes::read(&*self.store).await?))) };
        Ok(self.caches.brakes.get("", load).await?.unwrap_or_default())
    }

    pub async fn trigger(&self, reference: &str) -> Result<Option<Arc<Trigger>>, StoreError> {
        self.caches.rules().triggers.get(reference, self.one("ref", reference)).await
    }

    pub async fn trigger_type(&self, reference: &str) -> Result<Option<Arc<TriggerType>>, StoreError> {
        self.caches.rules().trigger_types.get(reference, self.one("ref", reference)).await
    }

    /// Returns all triggers of a type (webhooks, timers).
    pub async fn triggers_of_type(&self, type_ref: &str) -> Result<Arc<Vec<Arc<Trigger>>>, StoreError> {
        let query = Query::eq("type", type_ref);
        Ok(self.caches.rules().triggers_by_type.get(type_ref, self.several(query)).await?.unwrap_or_default())
    }

    /// Returns the triggers of the webhook with this [URL](Trigger::webhook_url); `None` if there are none.
    pub async fn webhook(&self, url: &str) -> Result<Option<Arc<Vec<Arc<Trigger>>>>, StoreError> {
        let load = async {
            let all = self.triggers_of_type(Trigger::WEBHOOK_TYPE).await?;
            let mut by_url = TriggersByUrl::new();
            for trigger in all.iter() {
                let Some(url) = trigger.webhook_url() else { continue };
                Arc::make_mut(by_url.entry(url.to_owned()).or_default()).push(trigger.clone());
            }
            Ok(Some(Arc::new(by_url)))
        };
        Ok(self.caches.rules().webhooks.get("", load).await?.and_then(|all| all.get(url).cloned()))
    }

    /// Returns the settings of a webhook's URL, if they are enabled. Those of all URLs are one entry of the cache, because
    /// anonymous callers choose the URL.
    pub async fn webhook_settings(&self, url: &str) -> Result<Option<Arc<WebhookSettings>>, StoreError> {
        let load = async {
            let all = self.store.find_all::<WebhookSettings>(&Query::all()).await?;
            let enabled = all.into_iter().filter(|settings| settings.enabled);
            Ok(Some(Arc::new(enabled.map(|settings| (settings.url.clone(), Arc::new(settings.doc))).collect())))
        };
        Ok(self.caches.content().webhook_settings.get("", load).await?.and_then(|all| all.get(url).cloned()))
    }

    /// Returns all routes, including disabled ones.
    pub async fn routes(&self) -> Result<Arc<Vec<Arc<Route>>>, StoreError> {
        Ok(self.caches.content().routes.get("", self.several(Query::all())).await?.unwrap_or_default())
    }

    /// Returns all aliases, sorted by pack and name.
    pub async fn aliases(&self) -> Result<Arc<Vec<Arc<ActionAlias>>>, StoreError> {
        let query = Query::all().order(Order::Asc("pack")).order(Order::Asc("name"));
        Ok(self.caches.content().aliases.get("", self.several(query)).await?.unwrap_or_default())
    }

    pub async fn pack(&self, reference: &str) -> Result<Option<Arc<Pack>>, StoreError> {
        self.caches.content().packs.get(reference, self.one("ref", reference)).await
    }

    /// Returns the `pool` of a pack's manifest.
    pub async fn pack_pool(&self, pack: &str) -> Result<Option<String>, StoreError> {
        let load = async { Ok(Some(self.one::<Pack>("ref", pack).await?.and_then(|pack| pack.pool.clone()))) };
        Ok(self.caches.content().pack_pools.get(pack, load).await?.flatten())
    }

    /// Returns the behavior of a registered pack, or else the default.
    pub async fn behavior(&self, pack: &str) -> Result<PackBehavior, StoreError> {
        let load = async {
            let pack = self.one::<Pack>("ref", pack).await?;
            Ok(Some(pack.and_then(|pack| PackBehavior::from_manifest(&pack.rest).ok()).unwrap_or_default()))
        };
        Ok(self.caches.content().behaviors.get(pack, load).await?.unwrap_or_default())
    }

    /// Returns the default pool, and then the others by name.
    pub async fn pools(&self) -> Result<Arc<Vec<Pool>>, StoreError> {
        let load = async {
            let mut pools = vec![Pool::new(PoolName::default())];
            pools.extend(self.store.find_all::<Pool>(&Query::all()).await?.into_iter().map(|pool| pool.doc));
            pools.sort_by(|a, b| a.name.cmp(&b.name));
            Ok(Some(Arc::new(pools)))
        };
        Ok(self.caches.content().pools.get("", load).await?.unwrap_or_default())
    }

    /// Returns the [`registered_revision`] of a pack; `None` if the pack has no revisions.
    pub async fn revision(&self, pack: &str) -> Result<Option<Id>, StoreError> {
        let load = async { self.read_revision(pack).await.map(Some) };
        Ok(self.caches.content().revisions.get(pack, load).await?.flatten())
    }

    /// Returns the revision with which an action was registered, if that is certain. [`Self::action`] and
    /// [`Self::revision`] can't tell, because another node may register the pack between the reads that they have cached.
    pub async fn revision_of(&self, action: &Arc<Action>) -> Result<Option<Id>, StoreError> {
        let load = async {
            let before = self.read_revision(&action.pack).await?;
            let is_stored = self.one::<Action>("ref", &action.reference).await?.as_ref() == Some(action);
            let is_certain = is_stored && self.read_revision(&action.pack).await? == before;
            Ok(is_certain.then(|| (action.clone(), before)))
        };
        let found = self.caches.content().action_revisions.get(&action.reference, load).await?;
        Ok(found.filter(|(known, _)| Arc::ptr_eq(known, action) || known == action).and_then(|(_, revision)| revision))
    }

    async fn read_revision(&self, pack: &str) -> Result<Option<Id>, StoreError> {
        Ok(self.one::<PackDeployment>("pack", pack).await?.as_deref().map(registered_revision))
    }

    fn may_be_stale(&self) -> bool {
        self.events_lost_at.lock().is_some_and(|lost| lost.elapsed() < UNCACHED_AFTER_LOSS)
    }

    pub async fn config(&self, pack: &str) -> Result<Option<Arc<Config>>, StoreError> {
        let cached =
            self.caches.content().configs.get(pack, async { Ok(Some(self.one("pack", pack).await?)) }).await?.flatten();

        // A run with former settings could change the wrong hosts.
        if self.may_be_stale() && (cached.is_some() || self.config_schema(pack).await?.is_some()) {
            return Box::pin(self.one("pack", pack)).await;
        }
        Ok(cached)
    }

    pub async fn config_schema(&self, pack: &str) -> Result<Option<Arc<ConfigSchema>>, StoreError> {
        let found =
            self.caches.content().config_schemas.get(pack, async { Ok(Some(self.one("pack", pack).await?)) }).await?;
        Ok(found.flatten())
    }

    pub async fn former_secrets(&self, id: Id) -> Result<Option<Arc<FormerSecrets>>, StoreError> {
        let load = async {
            let all = self.store.find_all::<FormerSecrets>(&Query::all()).await?;
            Ok(Some(Arc::new(all.into_iter().map(|found| (found.id, Arc::new(found.doc))).collect())))
        };
        Ok(self.caches.content().former_secrets.get("", load).await?.and_then(|all| all.get(&id).cloned()))
    }

    pub async fn snapshot(&self, id: Id) -> Result<Option<Arc<ResourceSnapshot>>, StoreError> {
        self.caches
            .snapshots
            .get(&id.to_string(), async {
                Ok(self.store.read::<ResourceSnapshot>(id).await?.map(|found| Arc::new(found.doc)))
            })
            .await
    }

    /// Returns `true` if the snapshot is known to be stored.
    pub fn has_snapshot(&self, id: Id) -> bool {
        self.caches.snapshots.has(&id.to_string())
    }

    /// Records that the caller has stored the snapshot.
    pub fn snapshot_stored(&self, snapshot: &Arc<ResourceSnapshot>) {
        self.caches.snapshots.insert(&snapshot.id.to_string(), snapshot.clone());
    }

    /// Removes a collection's resources from the cache. Called after each commit that changes it.
    pub fn forget<T: Resource>(&self) {
        self.caches.forget(T::COLLECTION.name);
    }

    pub(crate) fn forget_collection(&self, name: &str) {
        self.caches.forget(name);
    }

    /// Removes all resources that may have changed without an event.
    pub fn refresh(&self) {
        let mut known = self.change_counts.lock();
        for collection in model::COLLECTIONS {
            let name = collection.name;
            // Other entries are cheap to read again, and dropping them frees memory.
            let count =
                self.store.change_count(collection).filter(|_| version::COSTLY.iter().any(|kept| kept.name == name));
            if count.is_none_or(|count| known.insert(name, count) != Some(count)) {
                self.caches.forget(name);
            }
        }
    }

    /// Removes resources that other nodes changed, until canceled. Refreshes after lost events, and at an interval.
    pub async fn follow(&self, bus: &dyn Bus, cancel: CancellationToken) {
        self.follow_every(REFRESH, bus, cancel).await;
    }

    async fn follow_every(&self, refresh: Duration, bus: &dyn Bus, cancel: CancellationToken) {
        let mut changes = bus.subscribe(&[Topic::Content]);
        let mut refresh = tokio::time::interval(refresh);
        loop {
            let event = tokio::select! {
                () = cancel.cancelled() => return,
                _ = refresh.tick() => None,
                received = changes.next() => match received {
                    None => return,
                    Some(SubscriptionItem::Lost(_)) => {
                        *self.events_lost_at.lock() = Some(Instant::now());
                        None
                    }
                    Some(SubscriptionItem::Event(event)) => Some(event),
                },
            };
            match event.as_deref() {
                Some(Event::Content { collection, .. }) => self.caches.forget(collection),
                Some(_) => {}
                None => self.refresh(),
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use bus::local::LocalBus;
    use model::Versioned;
    use store::{SqliteOptions, SqliteStore};

    #[tokio::test]
    async fn webhooks_follow_their_triggers() {
        let store = Arc::new(SqliteStore::temporary().await.unwrap());
        let catalog = Catalog::new(store.clone());
        for (number, url, expected) in [(1, "other", None), (2, "hook", Some(1)), (3, "/hook/", Some(2))] {
            let trigger = serde_json::from_value::<Trigger>(serde_json::json!({
                "id": format!("{number:024}"), "uid": url, "ref": format!("core.{number}"), "pack": "core",
                "name": number.to_string(), "type": Trigger::WEBHOOK_TYPE, "parameters": {"url": url},
                "created_at": "2026-01-01T00:00:00.000000Z",
            }));
            store.insert(&trigger.unwrap()).await.unwrap();
            catalog.forget::<Trigger>();
            assert_eq!(catalog.webhook("hook").await.unwrap().map(|triggers| triggers.len()), expected, "{url}");
        }
    }

    #[tokio::test]
    async fn settings_are_current_while_events_are_lost() {
        let store = Arc::new(SqliteStore::temporary().await.unwrap());
        let (catalog, bus) = (Catalog::new(store.clone()), LocalBus::default());
        let mut following = std::pin::pin!(catalog.follow(&bus, CancellationToken::new()));
        assert!(futures::FutureExt::now_or_never(&mut following).is_none());
        bus.fanout().report_lost(Topic::Content, 1);
        assert!(futures::FutureExt::now_or_never(&mut following).is_none());
        let mut config = Config { id: Id::of_content(b"p"), pack: "p".to_owned(), values: Object::new() };
        store.insert(&config).await.unwrap();
        assert!(catalog.config("p").await.unwrap().unwrap().values.is_empty());
        config.values.insert("target".to_owned(), "production".into());
        store.update(Versioned { rev: 1, doc: config }).await.unwrap();
        assert_eq!(catalog.config("p").await.unwrap().unwrap().values["target"], "production");
    }

    #[tokio::test]
    async fn a_change_that_nobody_told_of_is_seen_in_time() {
        let folder = tempfile::tempdir().unwrap();
        let store = Arc::new(SqliteStore::open(SqliteOptions::new(folder.path().join("store.db"))).await.unwrap());
        let runner = serde_json::from_value::<RunnerType>(serde_json::json!({
            "id": "6553f1000000000000000000", "uid": "runner_type:noop", "name": "noop", "enabled": true,
            "runner_module": "noop_runner", "runner_parameters": {},
        }));
        let mut runner = runner.unwrap();
        store.insert(&runner).await.unwrap();
        let catalog = Catalog::new(store.clone());
        let is_enabled = async || catalog.runner_type("noop").await.unwrap().unwrap().enabled;
        assert!(is_enabled().await);
        runner.enabled = false;
        store.update(Versioned { rev: 1, doc: runner }).await.unwrap();
        assert!(is_enabled().await, "it isn't cached");
        let (bus, cancel) = (LocalBus::default(), CancellationToken::new());
        let seen = async {
            while is_enabled().await {
                tokio::time::sleep(Duration::from_millis(5)).await;
            }
            cancel.cancel();
        };
        let follow = catalog.follow_every(Duration::from_millis(20), &bus, cancel.clone());
        let both = async { tokio::join!(follow, seen) };
        tokio::time::timeout(Duration::from_secs(10), both).await.unwrap();
    }
}
