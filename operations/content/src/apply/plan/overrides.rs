//! Plans the overrides of a manifest.

use std::collections::{BTreeMap, BTreeSet};

use api::apply::Manifest;
use domain::{Result, Services};
use model::pack::apply::{ManagedKind, Setting};
use model::pack::overrides::{GLOBAL, OverrideValues};
use model::{Id, PackOverrides};

use super::all_by;
use super::inventory::Inventory;
use super::ledger::Ledger;
use crate::registration::overrides::Overrides;

type ByPack = BTreeMap<String, PackOverrides>;

/// The overrides of all packs, before and after the run.
pub struct OverrideChanges {
    before: ByPack,
    after: ByPack,
    managed: BTreeSet<String>,
}

impl OverrideChanges {
    /// Returns the overrides of a pack before and after the run.
    pub fn of_pack(&self, pack: &str) -> [Overrides; 2] {
        [&self.before, &self.after].map(|all| Overrides::new(values(all, GLOBAL), values(all, pack)))
    }

    /// Returns `true` if the manifest lists or changes overrides that apply to the pack.
    pub fn are_managed(&self, pack: &str) -> bool {
        [GLOBAL, pack].into_iter().any(|name| self.managed.contains(name))
    }

    /// Returns the stored document and the new one.
    fn replace(&mut self, services: &Services, pack: &str, values: OverrideValues) -> (Option<Setting>, Setting) {
        let id = self.before.get(pack).map_or_else(|| Id::fresh(services.now()), |stored| stored.id);
        let desired = PackOverrides { id, pack: pack.to_owned(), values };
        self.managed.insert(pack.to_owned());
        let stored = self.after.insert(pack.to_owned(), desired.clone());
        (stored.map(Setting::Overrides), Setting::Overrides(desired))
    }
}

fn values(all: &ByPack, pack: &str) -> OverrideValues {
    all.get(pack).map(|found| found.values.clone()).unwrap_or_default()
}

pub async fn plan(
    services: &Services,
    manifest: &Manifest,
    packs: &Inventory,
    ledger: &mut Ledger,
) -> Result<OverrideChanges> {
    let before = all_by(services, |overrides: &PackOverrides| overrides.pack.clone()).await?;
    let mut changes = OverrideChanges { after: before.clone(), before, managed: BTreeSet::new() };
    let mut edited = BTreeMap::new();
    for staged in &packs.staged {
        edited.extend(Overrides::load(services, &staged.pack.reference).await?.into_edits());
    }
    for (pack, values) in &manifest.overrides {
        if pack != GLOBAL {
            packs.require("overrides", pack)?;
        }
        if edited.remove(pack).is_some_and(|edited| edited != *values) {
            let text = format!("overrides/{pack}.yaml was edited on a node; registering the pack there would store it");
            ledger.drift.push(text);
        }
        let (stored, desired) = changes.replace(services, pack, values.clone());
        ledger.set(stored, desired);
    }
    for resource in ledger.take_unlisted(ManagedKind::Overrides) {
        let pack = resource.name.clone();
        let is_own = !edited.contains_key(&pack) && !values(&changes.before, &pack).is_empty();
        if is_own && ledger.decide_removal(resource, packs.obstacle(&pack)) {
            let (stored, blank) = changes.replace(services, &pack, OverrideValues::default());
            ledger.write(stored, Some(blank));
        }
    }
    // Like any installation, the run stores the files that were edited on its node. The manifest doesn't own those.
    for (pack, values) in edited {
        let (stored, desired) = changes.replace(services, &pack, values);
        ledger.write(stored, Some(desired));
    }
    Ok(changes)
}
