//! Selection of the events that a caller sees.

use auth::Permission;
use domain::triggers::{ACTION_TRIGGER, FAILURE_TRIGGER, LATE_TRIGGER, NOTIFY_TRIGGER, RULE_FAILURE_TRIGGER};
use model::TriggerInstance;
use store::Condition;

use crate::api::executions::visibility::is_filtered;
use crate::auth::team_events::TeamEvents;
use crate::http::{RequestContext, Result};

/// Triggers whose payloads contain data of a user: parameters and results of executions, values of keys. Trigger
/// instances don't name that user, so under isolation only administrators see these.
const OF_SOMEBODY: [&str; 9] = [
    RULE_FAILURE_TRIGGER,
    LATE_TRIGGER,
    FAILURE_TRIGGER,
    ACTION_TRIGGER,
    NOTIFY_TRIGGER,
    "core.st2.key_value_pair.create",
    "core.st2.key_value_pair.update",
    "core.st2.key_value_pair.value_change",
    "core.st2.key_value_pair.delete",
];

#[derive(Debug)]
pub struct EventFilter {
    can_list: bool,
    hidden_triggers: &'static [&'static str],
    of_teams: Option<TeamEvents>,
}

impl EventFilter {
    pub async fn new(ctx: &RequestContext) -> Result<Self> {
        let of_teams = TeamEvents::of_caller(ctx, Permission::TriggerList).await?;
        let hidden_triggers: &[&str] = if ctx.identity.isolated {
            &OF_SOMEBODY
        } else if of_teams.is_none() && is_filtered(ctx) {
            // No index says which action they are about.
            &[ACTION_TRIGGER, FAILURE_TRIGGER, LATE_TRIGGER, NOTIFY_TRIGGER, RULE_FAILURE_TRIGGER]
        } else {
            &[]
        };
        Ok(Self { can_list: ctx.identity.grants.can(Permission::TriggerList), hidden_triggers, of_teams })
    }

    pub fn shows(&self, instance: &TriggerInstance) -> bool {
        self.can_list
            && !self.hidden_triggers.contains(&instance.trigger.as_str())
            && self.of_teams.as_ref().is_none_or(|events| events.has(instance))
    }

    /// Returns the conditions of the visible events, for a caller who may list events.
    pub fn conditions(&self) -> Vec<Condition> {
        let others = self.hidden_triggers.iter().map(|trigger| Condition::Ne("trigger", (*trigger).into()));
        others.chain(self.of_teams.iter().flat_map(TeamEvents::conditions)).collect()
    }
}
