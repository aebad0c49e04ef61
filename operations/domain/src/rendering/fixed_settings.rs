//! Rendering with the settings that packs had at an earlier time. Secret settings always have their current values.

use std::collections::BTreeMap;
use std::sync::Arc;

use model::schema::MASK;
use model::{Object, ResourceSnapshot};
use serde_json::Value;

use super::pack_config::remove_masked;

/// Snapshots of the settings that aren't secret, by pack.
#[derive(Debug, Clone, Default)]
pub struct FixedSettings(pub(crate) BTreeMap<String, Arc<ResourceSnapshot>>);

impl FixedSettings {
    /// Returns a pack's fixed settings, or else its current ones.
    pub fn of<'a>(&'a self, pack: &'a str) -> PackSettings<'a> {
        PackSettings { pack, fixed: self.0.get(pack).map(Arc::as_ref) }
    }
}

/// One version of a pack's settings. Whatever renders them has to say which.
#[derive(Debug, Clone, Copy)]
pub struct PackSettings<'a> {
    pub(super) pack: &'a str,
    pub(super) fixed: Option<&'a ResourceSnapshot>,
}

impl<'a> PackSettings<'a> {
    pub const fn current(pack: &'a str) -> Self {
        Self { pack, fixed: None }
    }
}

/// Returns `fixed` with the secrets of `current`, which are the values that `masked` hides.
pub(super) fn with_secrets(fixed: &Value, current: &Value, masked: &Value) -> Value {
    match (fixed, current, masked) {
        _ if masked == MASK => current.clone(),
        (Value::Object(earlier), Value::Object(members), _) => {
            // A snapshot is sorted, but templates see the order of the stored settings.
            let kept = members.keys().filter(|name| earlier.contains_key(*name) || masked[*name] == MASK);
            let names = kept.chain(earlier.keys().filter(|name| !members.contains_key(*name)));
            let member = |name: &String| (name.clone(), with_secrets(&fixed[name], &current[name], &masked[name]));
            Object::from_iter(names.map(member)).into()
        }
        (Value::Array(earlier), _, Value::Array(items)) => {
            let mut public = items.clone();
            public.iter_mut().for_each(remove_masked);
            let item = |(index, item): (usize, &Value)| {
                // An item that has moved keeps its own secrets.
                let is_same = |at: &usize| public.get(*at) == Some(item);
                let at = std::iter::once(index).chain(0..public.len()).find(is_same).unwrap_or(index);
                with_secrets(item, &current[at], &masked[at])
            };
            earlier.iter().enumerate().map(item).collect()
        }
        _ => fixed.clone(),
    }
}
