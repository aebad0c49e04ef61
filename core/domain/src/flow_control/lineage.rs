//! The rules whose executions led to an event, which reveal loops.

use model::{Execution, Id, Rule, TriggerInstance};
use store::StoreError;

use crate::{Result, Services, jobs};

/// Maximum number of rules in a lineage, and so in a loop that is detected.
const MAX_RULES: usize = 32;

tokio::task_local! {
    static CAUSE: Option<Id>;
}

/// Runs `work` on behalf of an execution, which counts as the cause of all events that `work` dispatches.
pub fn on_behalf_of<F: Future>(execution: Option<Id>, work: F) -> impl Future<Output = F::Output> {
    CAUSE.scope(execution, work)
}

pub(crate) fn current_cause() -> Option<Id> {
    CAUSE.try_with(|cause| *cause).ok().flatten()
}

/// Refs of rules, the nearest last. Each occurs once.
#[derive(Debug, Clone, Default)]
pub struct Lineage(Vec<String>);

impl Lineage {
    pub async fn read(services: &Services, instance: &TriggerInstance) -> Result<Self> {
        let mut next = instance.caused_by;
        // Of the executions of a workflow, only the root names the rule.
        for _ in 0..=services.settings.max_workflow_depth {
            let Some(id) = next else { break };
            let before = budget::mark();
            let found = jobs::load::<Execution>(services, id, None).await;
            before.refund();
            let execution = match found {
                Ok(Some(execution)) => execution,
                Ok(None) | Err(StoreError::Corrupt { .. }) => break,
                Err(error) => return Err(error.into()),
            };
            if let Some(cause) = &execution.cause {
                return Ok(Self(cause.upstream_rules.iter().chain([&cause.rule_ref]).cloned().collect()));
            }
            next = execution.parent;
        }
        Ok(Self::default())
    }

    /// Returns the way from the rule back to itself; empty if the rule had no part in the event.
    pub fn cycle(&self, rule: &Rule) -> Vec<String> {
        let Some(start) = self.0.iter().position(|known| *known == rule.reference) else { return Vec::new() };
        self.0[start..].iter().chain([&rule.reference]).cloned().collect()
    }

    /// Returns the rules that an execution of this rule names as upstream.
    pub fn upstream_of(&self, rule: &Rule) -> Vec<String> {
        let nearest = &self.0[self.0.len().saturating_sub(MAX_RULES - 1)..];
        nearest.iter().filter(|known| **known != rule.reference).cloned().collect()
    }
}
