//! Collects the changes of a plan, and decides which resources the manifest owns. No I/O.

use std::collections::BTreeMap;

use model::pack::apply::{ApplyChange, ApplyOperation, ManagedKind, ManagedResource, Setting, SettingChange};
use model::{AppliedManifest, Id};
use serde_json::{Value, json};

use super::differences::{content, details, is_blank};
use crate::apply::settings;

type Identity = (ManagedKind, String);

#[derive(Debug, Default)]
pub struct Ledger {
    prune: bool,
    /// Set while the last run had resources, and this one has listed none of them.
    is_unrelated: bool,
    /// Resources of the last run that this one hasn't come across yet.
    previous: BTreeMap<Identity, ManagedResource>,
    /// Resources of other manifests, with the names of those.
    foreign: BTreeMap<Identity, String>,
    pub resources: Vec<ManagedResource>,
    pub writes: Vec<SettingChange>,
    pub changes: Vec<ApplyChange>,
    pub drift: Vec<String>,
    pub warnings: Vec<String>,
    /// Hashes of what the changes start from and lead to.
    pub fingerprints: Vec<Id>,
}

/// A resource's document, and the hash of its content.
#[derive(Debug, Clone, Copy)]
pub struct State {
    pub document: Option<Id>,
    pub digest: Id,
}

impl State {
    pub fn of(setting: &Setting) -> Self {
        Self { document: Some(settings::id(setting)), digest: digest(content(setting)) }
    }
}

pub fn digest(mut value: Value) -> Id {
    value.sort_all_objects();
    Id::of_content(value.to_string().as_bytes())
}

impl Ledger {
    pub fn new(name: &str, prune: bool, applied: impl Iterator<Item = AppliedManifest>) -> Self {
        let mut ledger = Self { prune, ..Self::default() };
        for manifest in applied {
            for resource in manifest.resources {
                let identity = (resource.kind, resource.name.clone());
                if manifest.name == name {
                    ledger.previous.insert(identity, resource);
                } else {
                    ledger.foreign.insert(identity, manifest.name.clone());
                }
            }
        }
        ledger.is_unrelated = !ledger.previous.is_empty();
        ledger
    }

    /// Leaves these resources of the last run as they are, and on record.
    pub fn keep_on_record(&mut self, is_kept: impl Fn(&ManagedResource) -> bool) {
        self.resources.extend(self.previous.values().filter(|resource| is_kept(resource)).cloned());
        self.previous.retain(|_, resource| !is_kept(resource));
        self.is_unrelated = !self.previous.is_empty();
    }

    /// Warns if the last run of this name seems to have applied another manifest. Call it after tracking all resources.
    pub fn warn_of_shared_name(&mut self, name: &str) {
        if self.is_unrelated {
            self.warnings.push(format!(
                "this manifest has nothing in common with the last one named \"{name}\"; if they are separate, give \
                 each its own `name`, or --prune removes the other's resources"
            ));
        }
    }

    /// Records a resource that the manifest lists, and reports it if it isn't as the last run left it.
    pub fn track(&mut self, identity: Identity, current: Option<State>, desired: State) {
        let shown = format!("{} {}", identity.0.as_str(), identity.1);
        if let Some(other) = self.foreign.get(&identity) {
            self.warnings.push(format!("{shown} is also managed by the manifest \"{other}\""));
        }
        let previous = self.previous.remove(&identity);
        self.is_unrelated &= previous.is_none();
        match (&previous, current) {
            (Some(_), None) => self.drift.push(format!("{shown} was removed outside of the manifest")),
            (Some(previous), Some(current)) if ![previous.digest, desired.digest].contains(&current.digest) => {
                self.drift.push(format!("{shown} was changed outside of the manifest"));
            }
            _ => {}
        }
        let is_own = |current: State| previous.is_some_and(|old| old.is_created && old.document == current.document);
        let ((kind, name), State { document, digest }) = (identity, desired);
        self.resources.push(ManagedResource { kind, name, digest, is_created: current.is_none_or(is_own), document });
    }

    /// Plans a setting that the manifest lists.
    pub fn set(&mut self, stored: Option<Setting>, desired: Setting) {
        let current = stored.as_ref().filter(|stored| !is_blank(stored)).map(State::of);
        let state = State::of(&desired);
        self.set_with_states(stored, desired, current, state);
    }

    /// Like [`Ledger::set`], for settings whose content can be written in several ways.
    pub fn set_with_states(&mut self, stored: Option<Setting>, desired: Setting, current: Option<State>, state: State) {
        if is_blank(&desired) {
            self.previous.remove(&settings::identity(&desired));
        } else {
            self.track(settings::identity(&desired), current, state);
        }
        self.write(stored, Some(desired));
    }

    /// Plans a write, unless it would change nothing.
    pub fn write(&mut self, before: Option<Setting>, after: Option<Setting>) {
        let [old, new] = [&before, &after].map(|side| side.as_ref().filter(|setting| !is_blank(setting)));
        let (operation, subject) = match (old, new) {
            (None, Some(new)) => (ApplyOperation::Add, new),
            (Some(old), None) => (ApplyOperation::Remove, old),
            (Some(old), Some(new)) if old != new => (ApplyOperation::Change, new),
            _ => return,
        };
        let (kind, name) = settings::identity(subject);
        let details = new.map(|new| details(old, new)).unwrap_or_default();
        self.changes.push(ApplyChange { operation, kind, name, details });
        self.fingerprints.push(digest(json!([old.map(content), new.map(content)])));
        self.writes.push(SettingChange { before, after });
    }

    /// Returns the resources of a kind that earlier runs created, and that no manifest lists now. Each one that still
    /// exists has to be passed to [`Ledger::decide_removal`].
    pub fn take_unlisted(&mut self, kind: ManagedKind) -> Vec<ManagedResource> {
        let (taken, rest): (BTreeMap<_, _>, _) =
            std::mem::take(&mut self.previous).into_iter().partition(|(identity, _)| identity.0 == kind);
        self.previous = rest;
        let own = taken.into_iter().filter(|(identity, old)| old.is_created && !self.foreign.contains_key(identity));
        own.map(|(_, resource)| resource).collect()
    }

    /// Returns `true` if an unlisted resource is pruned. Otherwise it stays on record, with a warning.
    pub fn decide_removal(&mut self, resource: ManagedResource, obstacle: Option<&str>) -> bool {
        let outlook = match obstacle {
            None if self.prune => return true,
            None => "; --prune removes it".to_owned(),
            Some(obstacle) => format!(", but can't be pruned: {obstacle}"),
        };
        let (kind, name) = (resource.kind.as_str(), &resource.name);
        self.warnings.push(format!("{kind} {name} is no longer in the manifest{outlook}"));
        self.resources.push(resource);
        false
    }
}
