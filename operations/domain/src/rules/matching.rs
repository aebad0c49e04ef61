//! Matching of a rule with a trigger instance. The rules engine and dry runs ([`crate::rules::trials`]) share these steps.

use std::sync::Arc;

use expr::Context;
use expr::criteria::MatchInput;
use model::{Json, JsonMap, Object, OwnedPrincipal, Principal, Rule, Teams, Trigger, TriggerInstance};

use crate::access::acting::{owner, principal_of_pack};
use crate::access::rights;
use crate::datastore::DatastoreCaller;
use crate::executions::{AdmittedExecution, RuleFiring, admit};
use crate::rendering::render_for;
use crate::triggers::ownership::{is_only_for_team, lacks_use, owner_of};
use crate::{DomainError, Result, Services};

/// The rules that receive an event: those without a team, and those of the teams that it reaches.
#[derive(Debug)]
pub struct Audience<'a> {
    teams: Arc<Teams>,
    trigger: Option<Arc<Trigger>>,
    instance: &'a TriggerInstance,
}

impl<'a> Audience<'a> {
    pub async fn of_event(services: &Services, instance: &'a TriggerInstance) -> Result<Self> {
        let teams = services.rbac.teams().await?;
        let trigger = if teams.is_empty() { None } else { services.catalog.trigger(&instance.trigger).await? };
        Ok(Self { teams, trigger, instance })
    }

    pub fn includes(&self, rule: &Rule) -> bool {
        if self.instance.only_rule.is_some_and(|only| only != rule.id) {
            return false;
        }
        let Some(team) = self.teams.of_pack(&rule.pack) else { return !is_only_for_team(self.instance) };
        self.trigger.as_ref().is_some_and(|trigger| {
            owner_of(&self.teams, trigger, self.instance).reaches(&team.name)
                && !lacks_use(&self.teams, team, &trigger.type_ref, &trigger.parameters)
        })
    }
}

/// Calls `evaluate` with a payload; if the rule's criteria need datastore keys, fetches those that its team or owner may
/// view and calls it again.
pub async fn with_payload<R: Send>(
    services: &Services,
    rule: &Rule,
    payload: &Json,
    evaluate: impl Fn(&MatchInput<'_>) -> R + Send + Sync,
) -> Result<R> {
    let (user, now, variables) = (&services.settings.system_user, services.now(), Object::new());
    let requires_keys = services.catalog.behavior(&rule.pack).await?.requires_keys;
    let evaluate = move |context: &Context<'_>| {
        context.requiring_keys(requires_keys, |context| evaluate(&MatchInput::new(payload, context.keys, now)))
    };
    let team = principal_of_pack(services, &rule.pack).await?;
    let author = team.clone().or_else(|| owner(services, rule).map(OwnedPrincipal::from));
    let authors = rights::limited(services, author.as_slice()).await?;

    let reader = DatastoreCaller {
        user: team.as_ref().map_or(Principal::User(user), OwnedPrincipal::as_principal),
        trusted: false,
    };
    render_for(services, reader, &authors, &variables, evaluate).await.map(|(evaluated, _)| evaluated)
}

/// Returns the request for the execution that a rule starts for a trigger instance, without id and cause.
pub fn execution_request(services: &Services, rule: &Rule, instance: &TriggerInstance) -> RuleFiring {
    RuleFiring::new(services, rule, instance, JsonMap::from([("trigger".to_owned(), instance.payload.clone())]))
}

/// Prepares the execution of a rule that matched, or says why there is none. Fails only with errors of the store.
pub async fn prepare_execution(services: &Services, request: RuleFiring) -> Result<Result<AdmittedExecution, String>> {
    if services.catalog.action(request.action()).await?.is_none() {
        return Ok(Err(format!("Action \"{}\" doesn't exist", request.action())));
    }
    match admit(services, request.into()).await {
        Ok(prepared) => Ok(Ok(prepared)),
        Err(error @ DomainError::Store(_)) => Err(error),
        Err(error) => Ok(Err(error.to_string())),
    }
}
