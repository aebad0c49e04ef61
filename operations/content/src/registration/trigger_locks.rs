//! Locks that make a registration add rules to a trigger one at a time.
//!
//! Each rule increments its trigger's number of rules, so all but one of several concurrent writes would be repeated. The
//! locks only avoid these conflicts: the store still checks revisions.

use std::collections::HashMap;
use std::sync::Arc;

use domain::rules::RuleInput;
use domain::triggers::find_trigger;
use domain::{Result, Services};
use model::Rule;
use model::trigger::parameters_hash;
use tokio::sync::{Mutex, OwnedMutexGuard};

/// The ref of a trigger's type, and the hash of its parameters.
type TriggerKey = (String, String);

#[derive(Debug, Default)]
pub struct TriggerLocks(Mutex<HashMap<TriggerKey, Arc<Mutex<()>>>>);

impl TriggerLocks {
    /// Locks the trigger of a rule that is new or replaces `old`, unless its number of rules stays the same.
    pub async fn lock(
        &self,
        services: &Services,
        input: &RuleInput,
        old: Option<&Rule>,
    ) -> Result<Option<OwnedMutexGuard<()>>> {
        let RuleInput { trigger_type, trigger_parameters, .. } = input;
        if trigger_parameters.is_empty() {
            return Ok(None);
        }
        if let Some(old) = old
            && let Some(trigger) = find_trigger(services, trigger_type, trigger_parameters).await?
            && trigger.reference == old.trigger
        {
            return Ok(None);
        }
        let key = (trigger_type.clone(), parameters_hash(trigger_parameters));
        let lock = self.0.lock().await.entry(key).or_default().clone();
        Ok(Some(lock.lock_owned().await))
    }
}
