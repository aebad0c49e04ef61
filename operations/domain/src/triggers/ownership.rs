//! The owner of an event, which decides who sees it and whose rules receive it.

use model::{Execution, Object, Principal, Scope, Team, Teams, Trigger, TriggerInstance};
use serde_json::Value;
use store::StoreExt;

use crate::triggers::{
    ACTION_TRIGGER, FAILURE_TRIGGER, LATE_TRIGGER, NOTIFY_TRIGGER, REMINDER_TRIGGER, RULE_FAILURE_TRIGGER,
};
use crate::{Result, Services};

/// Start of the refs of the trigger types that the node itself dispatches.
const SYSTEM_PREFIX: &str = "core.st2.";
const KEY_PREFIX: &str = "core.st2.key_value_pair.";
pub(crate) const INQUIRY_TRIGGER: &str = "core.st2.generic.inquiry";
const FILE_TRIGGER: &str = "core.st2.action.file_written";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum EventOwner<'a> {
    Team(&'a str),
    /// Timers, and the triggers of packs without a team.
    Shared,
    /// Webhooks without a team, and the node's reports on things that belong to none.
    Administrators,
}

impl EventOwner<'_> {
    /// Returns `true` if the rules of a team receive the event.
    pub fn reaches(self, team: &str) -> bool {
        match self {
            Self::Team(owner) => owner == team,
            Self::Shared => true,
            Self::Administrators => false,
        }
    }
}

pub fn owner_of<'a>(teams: &'a Teams, trigger: &Trigger, instance: &'a TriggerInstance) -> EventOwner<'a> {
    instance.team.as_deref().map_or_else(|| owner_of_trigger(teams, trigger), EventOwner::Team)
}

/// Returns `true` for the failure of a team's action inside a caller's workflow. Rules without a team don't receive it,
/// because they get that of the whole run.
pub fn is_only_for_team(instance: &TriggerInstance) -> bool {
    instance.trigger == FAILURE_TRIGGER && instance.payload.get("parent").is_some()
}

/// Returns the owner of those of a trigger's events that don't name a team.
pub fn owner_of_trigger<'a>(teams: &'a Teams, trigger: &Trigger) -> EventOwner<'a> {
    let (team, otherwise) = match trigger.type_ref.as_str() {
        Trigger::WEBHOOK_TYPE => {
            (trigger.webhook_url().and_then(|url| teams.of_webhook(url)), EventOwner::Administrators)
        }
        type_ref if type_ref.starts_with(SYSTEM_PREFIX) && !trigger.is_timer() => (None, EventOwner::Administrators),
        type_ref => (teams.of_ref(type_ref), EventOwner::Shared),
    };
    team.map_or(otherwise, |team| EventOwner::Team(&team.name))
}

/// Returns `true` for a trigger that the team would need in its `uses`, but lacks. Parameters tell the sensor of a pack
/// without a team what to read, such as a file, with that sensor's rights.
pub fn lacks_use(teams: &Teams, team: &Team, type_ref: &str, parameters: &Object) -> bool {
    !parameters.is_empty()
        && !type_ref.starts_with(SYSTEM_PREFIX)
        && teams.of_ref(type_ref).is_none()
        && !team.uses.iter().any(|used| used.matches(type_ref))
}

/// Returns the team of the innermost governing action that has one, or else the team whose rule or code has started the execution.
fn team_of_execution<'a>(teams: &'a Teams, execution: &Execution) -> Option<&'a Team> {
    let of_action = execution.governing_actions().rev().find_map(|action| teams.of_ref(action));
    of_action.or_else(|| teams.of_principal(execution.context.requester()?))
}

/// Returns the team that receives an event about an execution. A failure goes to the team of the run. Notifications and
/// action triggers go to that of the outermost workflow, whose `notify` settings and rules ask for them.
pub(crate) fn team_of_report<'a>(teams: &'a Teams, trigger: &str, execution: &Execution) -> Option<&'a Team> {
    let outermost = || {
        let of_action = execution.governing_action().and_then(|action| teams.of_ref(action));
        of_action.or_else(|| teams.of_principal(execution.context.requester()?))
    };
    (trigger != FAILURE_TRIGGER).then(outermost).flatten().or_else(|| team_of_execution(teams, execution))
}

/// Returns the team that answers an inquiry. An action's approvals stay with its team, also inside the workflow of another.
pub fn team_of_inquiry<'a>(teams: &'a Teams, inquiry: &Execution, parent: Option<&Execution>) -> Option<&'a Team> {
    parent.and_then(|parent| teams.of_ref(&parent.action)).or_else(|| team_of_execution(teams, inquiry))
}

/// Returns [`TriggerInstance::team`] for a new event.
pub(super) async fn team_of_subject(services: &Services, instance: &TriggerInstance) -> Result<Option<String>> {
    if !instance.trigger.starts_with(SYSTEM_PREFIX) {
        return Ok(None);
    }
    let teams = services.rbac.teams().await?;
    if teams.is_empty() {
        return Ok(None);
    }
    let field = |name: &str| instance.payload.get(name).unwrap_or_default().into_value();
    let team = match instance.trigger.as_str() {
        ACTION_TRIGGER | FAILURE_TRIGGER | NOTIFY_TRIGGER => execution(services, &field("execution_id"))
            .await?
            .and_then(|found| team_of_report(&teams, &instance.trigger, &found)),
        RULE_FAILURE_TRIGGER | LATE_TRIGGER => field("pack").as_str().and_then(|pack| teams.of_pack(pack)),
        INQUIRY_TRIGGER | REMINDER_TRIGGER => {
            let Some(inquiry) = execution(services, &field("id")).await? else { return Ok(None) };
            let parent = match inquiry.parent {
                Some(id) => services.store.read::<Execution>(id).await?,
                None => None,
            };
            team_of_inquiry(&teams, &inquiry, parent.as_deref())
        }
        FILE_TRIGGER => field("ref").as_str().and_then(|action| teams.of_ref(action)),
        trigger if trigger.starts_with(KEY_PREFIX) => {
            ["object", "new_object"].into_iter().find_map(|name| team_of_key(&teams, &field(name)))
        }
        _ => None,
    };
    Ok(team.map(|team| team.name.clone()))
}

async fn execution(services: &Services, id: &Value) -> Result<Option<Box<Execution>>> {
    let Some(id) = id.as_str().and_then(|id| id.parse().ok()) else { return Ok(None) };
    Ok(services.store.read::<Execution>(id).await?.map(|found| Box::new(found.doc)))
}

fn team_of_key<'a>(teams: &'a Teams, pair: &Value) -> Option<&'a Team> {
    match Scope::parse(pair["scope"].as_str()?)? {
        Scope::System => teams.of_key(pair["name"].as_str()?),
        Scope::User => teams.of_principal(Principal::parse(pair["user"].as_str()?)),
    }
}
