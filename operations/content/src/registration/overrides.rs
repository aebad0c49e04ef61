//! Overrides enable or disable resources, whatever the pack's files say. Defaults for the pack take precedence over
//! global ones, and exceptions over both.
//!
//! The store has the overrides that count. Registering a pack stores `overrides/_global.yaml` and
//! `overrides/<pack>.yaml` if they were edited on the registering node, and the other nodes update their files.

mod file;

use domain::{Result, Services};
use model::pack::apply::Switch;
use model::pack::overrides::{GLOBAL, KindOverrides, OverrideValues};
use model::{Id, PackOverrides};
use store::{Query, StoreExt};

use self::file::{Edit, OverrideFile};
use super::upsert::{Upsert, upsert};
use crate::error::blocking;
use crate::kind::Kind;

/// Kinds of resources that can be overridden.
pub(crate) const KINDS: [Kind; 4] = [Kind::Action, Kind::Alias, Kind::Rule, Kind::Sensor];

/// The overrides that apply to one pack.
#[derive(Debug, Clone, Default)]
pub struct Overrides {
    global: OverrideValues,
    own: OverrideValues,
    /// States that `st2 apply` preserves. They take precedence over the rest.
    pub(crate) pinned: Vec<Switch>,
    /// Changes of this node's files that aren't stored yet.
    edits: Vec<Edit>,
}

impl Overrides {
    pub(crate) fn new(global: OverrideValues, own: OverrideValues) -> Self {
        Self { global, own, ..Self::default() }
    }

    pub(crate) fn with_pinned(self, pinned: Vec<Switch>) -> Self {
        Self { pinned, ..self }
    }

    /// Returns the stored overrides, whatever this node's files say.
    pub(crate) async fn from_store(services: &Services, pack: &str) -> Result<Self> {
        let (global, own) = (stored(services, GLOBAL).await?, stored(services, pack).await?);
        Ok(Self::new(global.unwrap_or_default(), own.unwrap_or_default()))
    }

    /// Returns the stored overrides, or those of this node's files where they were edited. Writes nothing.
    pub async fn load(services: &Services, pack: &str) -> Result<Self> {
        let (global, own) = (stored(services, GLOBAL).await?, stored(services, pack).await?);
        let (base_path, pack) = (services.settings.base_path.clone(), pack.to_owned());
        let reading = blocking(move || {
            let mut edits = Vec::new();
            let mut current = |name: &str, stored: Option<OverrideValues>| -> Result<OverrideValues> {
                let file = OverrideFile::new(&base_path, name);
                let edit = budget::wait::compute_blocking(|| file.read_edit(stored.is_some()))?;
                edits.extend(edit.clone());
                Ok(edit.map(|edit| edit.values).or(stored).unwrap_or_default())
            };
            let overrides = Self::new(current(GLOBAL, global)?, current(&pack, own)?);
            Ok(Self { edits, ..overrides })
        });
        Ok(reading.await?)
    }

    /// Stores what [`Overrides::load`] has read from edited files, once the pack is registered with it.
    pub async fn store(&self, services: &Services) -> Result<()> {
        for edit in self.edits.iter().cloned() {
            let (id, pack) = (Id::fresh(services.now()), edit.pack.clone());
            let query = Query::eq("pack", pack.as_str());
            upsert(services, &query, PackOverrides { id, pack, values: edit.values.clone() }).await?;
            let file = OverrideFile::new(&services.settings.base_path, &edit.pack);
            if let Err(error) = blocking(move || Ok(file.mark_stored(&edit))).await? {
                tracing::warn!(%error, "can't write to overrides/.synced; the override file won't follow the store");
            }
        }
        Ok(())
    }

    /// Returns the content of the edited files, by pack.
    pub(crate) fn into_edits(self) -> impl Iterator<Item = (String, OverrideValues)> {
        self.edits.into_iter().map(|edit| (edit.pack, edit.values))
    }

    /// Returns the kinds and names of the resources that have overrides of their own.
    pub(crate) fn exceptions(&self) -> impl Iterator<Item = (Kind, &String)> {
        let kinds = KINDS.into_iter().filter_map(|kind| Some((kind, of_kind(&self.own, kind)?)));
        kinds.flat_map(|(kind, own)| own.exceptions.keys().map(move |name| (kind, name)))
    }

    /// Returns the state of a resource that `st2 apply` preserves.
    pub(crate) fn pinned(&self, kind: Kind, name: &str) -> Option<bool> {
        self.pinned.iter().find(|pinned| pinned.name == name && pinned.kind == kind.name()).map(|pinned| pinned.enabled)
    }

    /// Returns `true` or `false` if the overrides enable or disable the resource, and `None` if they don't cover it.
    pub fn enabled(&self, kind: Kind, name: &str) -> Option<bool> {
        let own = of_kind(&self.own, kind).and_then(|own| own.exceptions.get(name).copied().or(own.defaults));
        own.or_else(|| of_kind(&self.global, kind)?.defaults).map(|found| found.enabled)
    }
}

impl Upsert for PackOverrides {
    fn adopt(&mut self, old: &Self) {
        self.id = old.id;
    }
}

pub(crate) fn of_kind(values: &OverrideValues, kind: Kind) -> Option<&KindOverrides> {
    match kind {
        Kind::Action => values.actions.as_ref(),
        Kind::Alias => values.aliases.as_ref(),
        Kind::Rule => values.rules.as_ref(),
        Kind::Sensor => values.sensors.as_ref(),
        _ => None,
    }
}

pub(crate) async fn stored(services: &Services, pack: &str) -> Result<Option<OverrideValues>> {
    Ok(services.store.find_first::<PackOverrides>(&Query::eq("pack", pack)).await?.map(|found| found.doc.values))
}

/// Updates this node's file from the store, unless it was edited. Blocks.
pub(crate) fn write_file(base_path: &std::path::Path, stored: &PackOverrides) -> std::io::Result<()> {
    OverrideFile::new(base_path, &stored.pack).update(&stored.values)
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;

    #[test]
    fn exceptions_win_over_defaults() {
        let off = json!({"defaults": {"enabled": false}});
        let global = json!({"rules": off, "actions": off});
        let own =
            json!({"rules": {"exceptions": {"a": {"enabled": true}}}, "actions": {"defaults": {"enabled": true}}});
        let overrides = Overrides::new(from_value(global).unwrap(), from_value(own).unwrap());
        assert_eq!(overrides.enabled(Kind::Rule, "a"), Some(true));
        assert_eq!(overrides.enabled(Kind::Rule, "b"), Some(false));
        assert_eq!(overrides.enabled(Kind::Action, "b"), Some(true));
        assert_eq!(overrides.enabled(Kind::Sensor, "b"), None);
    }
}
