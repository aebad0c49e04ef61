//! Enabled sensors, and the triggers of those that run here.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use bus::ContentChanges;
use domain::Services;
use domain::access::token_permissions;
use model::{Config, ConfigSchema, Id, Key, Pack, Resource, SensorType, Team, Teams, Trigger, Versioned};
use serde_json::json;
use store::{Condition, Query, StoreError, StoreExt};
use tokio::sync::watch;

use super::{Owned, SensorOptions, changed};

/// Delay before the store is read again after an error.
const RETRY_DELAY: Duration = Duration::from_millis(500);

/// Sensor of the system packs that only serves triggers which rules create. It has no process while there are none.
const FILE_WATCH: &str = "linux.FileWatchSensor";

const WATCHED: [&str; 7] = [
    model::RbacSwitch::COLLECTION.name,
    Team::COLLECTION.name,
    SensorType::COLLECTION.name,
    Config::COLLECTION.name,
    ConfigSchema::COLLECTION.name,
    Pack::COLLECTION.name,
    Trigger::COLLECTION.name,
];

/// Enabled sensor, with what its process needs.
#[derive(Debug, Clone, PartialEq)]
pub struct Spec {
    pub row: SensorType,
    /// Directory of the pack on the node that registered it.
    pub pack_path: Option<String>,
    /// Path of the sensor's file relative to the pack's folder `sensors`.
    pub file: PathBuf,
    /// Permissions of the sensor's token, if the pack limits them.
    pub permissions: Option<Vec<String>>,
    /// The team that the sensor acts as.
    pub team: Option<Team>,
    /// Hash of everything that affects the process, except for the code and what differs between nodes.
    pub stamp: Id,
}

impl Spec {
    /// Returns `true` if the sensor may hear of a trigger and dispatch it. A team's sensor has only its team's types.
    pub fn can_serve(&self, trigger: &Trigger) -> bool {
        self.team.as_ref().is_none_or(|team| team.has_pack(trigger.type_ref.split('.').next().unwrap_or_default()))
    }
}

/// Enabled sensors by ref that have something to do, as of the last read.
pub type SensorSpecs = Arc<BTreeMap<String, Arc<Spec>>>;

pub type Triggers = Arc<TriggerSnapshot>;

/// Triggers of the sensors that run here.
#[derive(Debug, Default, PartialEq)]
pub struct TriggerSnapshot {
    /// Stamps of the sensors whose triggers were read.
    pub stamps: BTreeSet<Id>,
    pub triggers: Vec<Arc<Trigger>>,
}

/// Publishes the sensors and their triggers: at the start, after changes, and regularly. Never completes.
pub async fn watch_specs(
    services: &Services,
    options: &SensorOptions,
    mut leases: watch::Receiver<Owned>,
    known: watch::Sender<SensorSpecs>,
    triggers: watch::Sender<Triggers>,
) {
    let mut changes = ContentChanges::new(&*services.bus, &WATCHED);
    loop {
        let owned = leases.borrow_and_update().clone();
        let mut pause = options.reconcile;
        if let Err(error) = read(services, options, &owned, &known, &triggers).await {
            tracing::debug!(%error, "sensors or their triggers can't be read");
            pause = RETRY_DELAY;
        }
        tokio::select! {
            () = changes.next_batch() => {}
            () = tokio::time::sleep(pause) => {}
            () = other_sensors(&mut leases, &owned) => {}
        }
    }
}

async fn read(
    services: &Services,
    options: &SensorOptions,
    owned: &Owned,
    known: &watch::Sender<SensorSpecs>,
    triggers: &watch::Sender<Triggers>,
) -> Result<(), StoreError> {
    let mut specs = read_specs(services, options.only.as_deref()).await?;
    let mine: Vec<&Arc<Spec>> = owned.keys().filter_map(|reference| specs.get(reference)).collect();
    let mut found = Vec::new();
    if !mine.is_empty() {
        let types: BTreeSet<&String> = mine.iter().flat_map(|spec| &spec.row.trigger_types).collect();
        // A sensor that names no trigger type gets all triggers, as in StackStorm.
        let query = match mine.iter().any(|spec| spec.row.trigger_types.is_empty()) {
            true => Query::all(),
            false => Query::filter(Condition::In("type", types.iter().map(|name| Key::from(name.as_str())).collect())),
        };
        found = services.store.find_all::<Trigger>(&query).await?;
    }
    let now = Arc::new(TriggerSnapshot {
        stamps: mine.iter().map(|spec| spec.stamp).collect(),
        triggers: found.into_iter().map(|found| Arc::new(found.doc)).collect(),
    });
    if options.only.is_none() {
        specs.retain(|reference, spec| {
            reference != FILE_WATCH
                || now.triggers.iter().any(|trigger| spec.row.trigger_types.contains(&trigger.type_ref))
        });
    }
    let specs = Arc::new(specs);
    if *known.borrow() != specs {
        // The catalog learns of other nodes' changes separately, and possibly later.
        services.catalog.forget::<Config>();
        services.catalog.forget::<ConfigSchema>();
        services.catalog.forget::<Pack>();
    }
    // Without a change, this still makes the supervisors check the sensors' files.
    known.send_replace(specs);
    triggers.send_if_modified(|current| std::mem::replace(current, now) != *current);
    Ok(())
}

/// Waits until this node owns other sensors than `before`. Most changes only renew leases.
async fn other_sensors(owned: &mut watch::Receiver<Owned>, before: &Owned) {
    while owned.borrow_and_update().keys().eq(before.keys()) {
        changed(owned).await;
    }
}

async fn read_specs(services: &Services, only: Option<&str>) -> Result<BTreeMap<String, Arc<Spec>>, StoreError> {
    let store = &services.store;
    let query = only.map_or_else(|| Query::eq("enabled", true), |only| Query::eq("ref", only));
    let rows = store.find_all::<SensorType>(&query).await?;
    let packs: BTreeSet<String> = rows.iter().map(|row| row.pack.clone()).collect();
    if packs.is_empty() {
        return Ok(BTreeMap::new());
    }
    let of_packs =
        |field| Query::filter(Condition::In(field, packs.iter().map(|pack| Key::from(pack.as_str())).collect()));
    let found = by_pack(store.find_all::<Pack>(&of_packs("ref")).await?, |pack| {
        (pack.reference, (pack.path, token_permissions::listed(&pack.rest), pack.pool))
    });
    let configs = by_pack(store.find_all::<Config>(&of_packs("pack")).await?, |config| (config.pack, config.values));
    let schemas = by_pack(store.find_all::<ConfigSchema>(&of_packs("pack")).await?, |s| (s.pack, s.attributes));
    // From the store, because the cache may learn of a change later than this reader.
    let teams = if services.rbac.is_on() { store.find_all::<Team>(&Query::all()).await? } else { Vec::new() };
    let teams: Teams = teams.into_iter().map(|team| team.doc).collect();
    let specs = rows.into_iter().map(|Versioned { doc: row, .. }| {
        let (pack_path, permissions, pool) = found.get(&row.pack).cloned().unwrap_or_default();
        let file = file_of(&row, pack_path.as_deref());
        let mut seen = json!({
            "id": row.id, "file": file, "entry_point": row.entry_point, "trigger_types": row.trigger_types,
            "poll_interval": row.poll_interval, "config": configs.get(&row.pack), "schema": schemas.get(&row.pack),
            "permissions": permissions, "restarted_at": row.restarted_at, "pool": row.pool.clone().or(pool),
        });
        let team = teams.of_pack(&row.pack).cloned();
        if let Some(team) = &team {
            seen["team"] = json!([team.name, team.os_user, team.packs, team.keys, team.pools]);
        }
        let stamp = Id::of_content(seen.to_string().as_bytes());
        (row.reference.clone(), Arc::new(Spec { row, pack_path, file, permissions, team, stamp }))
    });
    Ok(specs.collect())
}

/// Returns the path of the sensor's file below the pack's folder `sensors`. The stored one may be another node's.
fn file_of(row: &SensorType, pack_path: Option<&str>) -> PathBuf {
    let path = row.artifact_uri.strip_prefix("file://").unwrap_or(&row.artifact_uri);
    let below = pack_path
        .and_then(|pack| Path::new(path).strip_prefix(Path::new(pack).join("sensors")).ok())
        .or_else(|| path.rsplit_once("/sensors/").map(|(_, file)| Path::new(file)));
    below.unwrap_or(Path::new(path)).to_owned()
}

fn by_pack<T, V>(found: Vec<Versioned<T>>, pair: impl Fn(T) -> (String, V)) -> BTreeMap<String, V> {
    found.into_iter().map(|found| pair(found.doc)).collect()
}

/// Triggers that a sensor has been sent. Each one is created before it is updated or deleted.
#[derive(Debug, Default)]
pub struct Heard(BTreeMap<Id, Arc<Trigger>>);

impl Heard {
    /// Returns the changes that lead to the triggers `now`, with deletions first.
    pub fn changes(&mut self, now: &[Arc<Trigger>], types: &[String]) -> Vec<(&'static str, Arc<Trigger>)> {
        let mine: BTreeMap<Id, Arc<Trigger>> = now
            .iter()
            .filter(|trigger| types.is_empty() || types.contains(&trigger.type_ref))
            .map(|trigger| (trigger.id, trigger.clone()))
            .collect();
        let mut changes = Vec::new();
        for (id, old) in &self.0 {
            if !mine.contains_key(id) {
                changes.push(("delete", old.clone()));
            }
        }
        for (id, new) in &mine {
            match self.0.get(id) {
                None => changes.push(("create", new.clone())),
                // Compares what sensors see, which excludes the number of rules that use the trigger.
                Some(old) if old.to_api() != new.to_api() => changes.push(("update", new.clone())),
                Some(_) => {}
            }
        }
        self.0 = mine;
        changes
    }
}

#[cfg(test)]
mod tests {
    use std::collections::HashMap;

    use model::Timestamp;
    use proptest::prelude::*;

    use super::*;

    fn trigger(id: u8, type_ref: &str, version: u8, ref_count: i64) -> Arc<Trigger> {
        Arc::new(Trigger {
            id: Id::of_content(&[id]),
            uid: String::new(),
            reference: format!("p.{id}"),
            pack: "p".into(),
            name: id.to_string(),
            description: None,
            type_ref: type_ref.into(),
            parameters: json!({"v": version}).as_object().cloned().unwrap_or_default(),
            ref_count,
            restarted_at: None,
            created_at: Timestamp::from_micros(0),
        })
    }

    #[test]
    fn types_filter_and_rule_counts_do_not_matter() {
        let mut heard = Heard::default();
        let types = ["p.a".to_owned()];
        let now = [trigger(1, "p.a", 1, 1), trigger(2, "p.b", 1, 1)];
        assert_eq!(heard.changes(&now, &types), [("create", now[0].clone())]);
        assert_eq!(heard.changes(&[trigger(1, "p.a", 1, 9)], &types), []);
        assert_eq!(heard.changes(&now, &[]).len(), 1);
    }

    proptest! {
        #[test]
        fn every_history_is_linear(looks in prop::collection::vec(prop::collection::btree_map(0u8..5, 0u8..3, 0..5), 1..30)) {
            let mut heard = Heard::default();
            let mut live: HashMap<Id, Arc<Trigger>> = HashMap::new();
            for look in looks {
                let now: Vec<_> = look.iter().map(|(id, version)| trigger(*id, "p.a", *version, 0)).collect();
                for (change, trigger) in heard.changes(&now, &[]) {
                    let known = live.contains_key(&trigger.id);
                    prop_assert_eq!(known, change != "create");
                    if change == "delete" {
                        live.remove(&trigger.id);
                    } else {
                        live.insert(trigger.id, trigger);
                    }
                }
                prop_assert_eq!(live.len(), now.len());
                prop_assert!(now.iter().all(|trigger| live.get(&trigger.id) == Some(trigger)));
            }
        }
    }
}
