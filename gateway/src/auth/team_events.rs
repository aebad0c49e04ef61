//! The events that members of teams see: their teams' own, and those of the shared triggers that their rules use.

use std::collections::BTreeSet;

use auth::{Permission, TeamScope};
use domain::Services;
use domain::triggers::ownership::{EventOwner, lacks_use, owner_of_trigger};
use model::{Resource, Rule, Trigger, TriggerInstance};
use store::{Condition, Query, StoreExt};

use crate::http::{RequestContext, Result};

/// Maximum number of the triggers of a member's packs and rules. Events of further ones are left out.
const MAX_TRIGGERS: u64 = 10_000;

#[derive(Debug)]
pub struct TeamEvents {
    teams: BTreeSet<String>,
    /// Refs of the triggers whose events are all visible.
    triggers: BTreeSet<String>,
}

impl TeamEvents {
    /// Returns `None` unless the caller has the permission only as a member of teams.
    pub async fn of_caller(ctx: &RequestContext, permission: Permission) -> Result<Option<Self>> {
        let Some(scope) = ctx.identity.grants.scope(permission) else { return Ok(None) };
        Self::find(ctx.services(), scope).await.map(Some)
    }

    pub async fn find(services: &Services, scope: &TeamScope) -> Result<Self> {
        let in_packs = Query::filter(Condition::among("pack", &scope.packs));
        let used = services.store.distinct(Rule::COLLECTION, "trigger", &in_packs, MAX_TRIGGERS).await?;
        let conds = Condition::any([in_packs.conds, vec![Condition::In("ref", used)]]);
        let related = services.store.find_all::<Trigger>(&Query { conds, ..Query::all() }.limit(MAX_TRIGGERS)).await?;
        let webhooks = services.catalog.triggers_of_type(Trigger::WEBHOOK_TYPE).await?;
        let teams = services.rbac.teams().await?;
        let is_visible = |trigger: &&Trigger| match owner_of_trigger(&teams, trigger) {
            EventOwner::Team(team) => scope.teams.contains(team),
            EventOwner::Shared => scope
                .teams
                .iter()
                .filter_map(|name| teams.get(name))
                .any(|team| !lacks_use(&teams, team, &trigger.type_ref, &trigger.parameters)),
            EventOwner::Administrators => false,
        };
        let candidates = related.iter().map(|row| &row.doc).chain(webhooks.iter().map(|trigger| &**trigger));
        let triggers = candidates.filter(is_visible).map(|trigger| trigger.reference.clone()).collect();
        Ok(Self { teams: scope.teams.clone(), triggers })
    }

    pub fn has_trigger(&self, trigger: &Trigger) -> bool {
        self.triggers.contains(&trigger.reference)
    }

    pub fn has(&self, instance: &TriggerInstance) -> bool {
        self.triggers.contains(&instance.trigger)
            || instance.team.as_ref().is_some_and(|team| self.teams.contains(team))
    }

    pub fn conditions(&self) -> Vec<Condition> {
        Condition::any([vec![Condition::among("trigger", &self.triggers)], vec![Condition::among("team", &self.teams)]])
    }
}
