//! The rules whose executions led to an event, which reveal loops.

use budget::Budget;
use model::{Execution, Rule, TriggerInstance};
use store::StoreError;

use crate::cluster::jobs;
use crate::{Result, Services};

/// Maximum number of rules in a lineage, and so in a loop that is detected.
const MAX_RULES: usize = 32;

#[derive(Debug, Clone, Default)]
pub struct Lineage {
    /// Refs of rules, the nearest last. Each occurs once.
    rules: Vec<String>,
    /// Number of firings whose rule had fired before.
    repeats: u32,
}

impl Lineage {
    pub async fn read(services: &Services, instance: &TriggerInstance) -> Result<Self> {
        let mut next = instance.caused_by;
        // Of the executions of a workflow, only the root names the rule.
        for _ in 0..=services.settings.max_workflow_depth {
            let Some(id) = next else { break };
            let before = Budget::mark();
            let found = jobs::load::<Execution>(services, id, None).await;
            before.refund();
            let execution = match found {
                Ok(Some(execution)) => execution,
                Ok(None) | Err(StoreError::Corrupt { .. }) => break,
                Err(error) => return Err(error.into()),
            };
            if let Some(cause) = &execution.cause {
                let rules = cause.upstream_rules.iter().chain([&cause.rule_ref]).cloned().collect();
                return Ok(Self { rules, repeats: cause.repeats });
            }
            next = execution.parent;
        }
        Ok(Self::default())
    }

    /// Returns the way from the rule back to itself; empty if the rule had no part in the event.
    pub fn cycle(&self, rule: &Rule) -> Vec<String> {
        let Some(start) = self.rules.iter().position(|known| *known == rule.reference) else { return Vec::new() };
        self.rules[start..].iter().chain([&rule.reference]).cloned().collect()
    }

    /// Returns the number of repeated firings once this rule has fired too.
    pub fn repeats_with(&self, rule: &Rule) -> u32 {
        self.repeats.saturating_add(self.rules.contains(&rule.reference).into())
    }

    /// Returns how often the chain has come back to the rule: 0 if the rule had no part in the event.
    pub fn depth(&self, rule: &Rule) -> u32 {
        let cycle = (1..).zip(self.rules.iter().rev()).find(|(_, known)| **known == rule.reference);
        cycle.map_or(0, |(length, _)| self.repeats_with(rule).div_ceil(length))
    }

    /// Returns the rules that an execution of this rule names as upstream.
    pub fn upstream_of(&self, rule: &Rule) -> Vec<String> {
        let nearest = &self.rules[self.rules.len().saturating_sub(MAX_RULES - 1)..];
        nearest.iter().filter(|known| **known != rule.reference).cloned().collect()
    }
}
