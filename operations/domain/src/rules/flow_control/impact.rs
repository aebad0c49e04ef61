//! Warnings about the mutes, waiting events and executions that a change to a rule affects.

use model::{Id, Rule, RuleKey, RuleMute};
use store::{Query, StoreExt};

use crate::executions::run::rule_keys::{self, waiting_events};
use crate::{Result, Services};

const PAGE_SIZE: u64 = 500;
/// Maximum number of keys, executions or mutes that a warning names.
const MAX_NAMES: usize = 10;

/// A change that costs a rule some of its state.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RuleChange {
    /// Renaming a rule in a pack removes it too.
    Removed,
    Disabled,
    /// Its [source](RuleKey::source_of) changes.
    Regrouped,
}

/// Returns the warnings about a change to a stored rule; none if it has no state to lose.
pub async fn warnings(services: &Services, rule: &Rule, change: RuleChange) -> Result<Vec<String>> {
    let mut effects = Vec::new();
    if change == RuleChange::Removed {
        let (brakes, mut mutes) = (services.catalog.brakes().await?, Names::default());
        let is_own = |mute: &&RuleMute| mute.rule.as_ref() == Some(&rule.reference) && services.now() < mute.until;
        brakes.mutes.iter().filter(is_own).for_each(|mute| mutes.add(describe(mute)));
        effects.extend(mutes.after("its mutes don't apply to a rule with another name"));
        effects.extend(brakes.suspensions.contains_key(&rule.id).then(|| "its suspension ends".to_owned()));
    }
    let (mut waiting, mut running) = (Names::default(), Names::default());
    let (query, mut after) = (Query::eq("rule", rule.id).limit(PAGE_SIZE), None);
    while let Some(keys) = services.store.next_page::<RuleKey>(query.clone(), &mut after).await? {
        for key in &keys {
            match (waiting_events(&key.state).count(), key.key.as_str()) {
                (0, _) => {}
                (count, "") => waiting.add(count.to_string()),
                (count, key) => waiting.add(format!("{count} for {key}")),
            }
        }
        let active: Vec<Id> = keys.iter().flat_map(|key| &key.state.active).map(|active| active.id).collect();
        let unfinished = rule_keys::needing_key(services, &active).await?;
        active.iter().filter(|id| unfinished.contains(id)).for_each(|id| running.add(id.to_string()));
    }
    effects.extend(waiting.after("its waiting events are dropped"));
    if change != RuleChange::Regrouped {
        effects.extend(running.after("while_running and cancel_when no longer apply to its executions"));
    }
    let what = match change {
        RuleChange::Removed => "is removed",
        RuleChange::Disabled => "is disabled",
        RuleChange::Regrouped => "gets another trigger, for_each or key",
    };
    Ok(effects.iter().map(|effect| format!("Rule {} {what}, and {effect}.", rule.reference)).collect())
}

fn describe(RuleMute { key, author, until, .. }: &RuleMute) -> String {
    format!("{} by {author} until {until}", key.as_deref().unwrap_or("all events"))
}

/// The first entries of a list, and the number of the others.
#[derive(Default)]
struct Names {
    first: Vec<String>,
    more: usize,
}

impl Names {
    fn add(&mut self, name: String) {
        if self.first.len() < MAX_NAMES { self.first.push(name) } else { self.more += 1 }
    }

    /// Returns the text followed by the list; `None` if that is empty.
    fn after(&self, text: &str) -> Option<String> {
        let more = if self.more > 0 { format!(" and {} more", self.more) } else { String::new() };
        (!self.first.is_empty()).then(|| format!("{text}: {}{more}", self.first.join(", ")))
    }
}
