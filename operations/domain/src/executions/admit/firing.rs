//! Work that a rule starts for an event.

use std::sync::Arc;

use model::access::rbac::GrantOrigin;
use model::execution::UntrustedText;
use model::execution::context::{Field, ResourceLink};
use model::{
    Execution, ExecutionContext, Id, JsonMap, OwnedPrincipal, Resource as _, ResourceSnapshot, Rule, TriggerInstance,
    TriggeredBy,
};
use serde_json::json;
use store::limits::MAX_DOCUMENT_BYTES;

use super::pool::PoolRequest;
use super::{ExecutionRequest, Origin, ParameterSource, Work};
use crate::access::acting::{BY_SHARE, owner, principal_of_pack};
use crate::access::rights::require_execute;
use crate::access::token_permissions::PERMISSIONS;
use crate::{Result, Services};

/// Size up to which an event stays in its execution without a check, because leaving it out would hardly help.
const SMALL_EVENT_BYTES: usize = 1 << 20;

/// A rule's request for its action. The rule's owner wrote the parameters, and the event is untrusted.
#[derive(Debug, Clone)]
pub struct RuleFiring {
    request: ExecutionRequest,
    /// The rule's pack.
    pack: String,
}

impl RuleFiring {
    /// Describes a firing whose templates see `vars`. A trial admits it as it is.
    pub fn new(services: &Services, rule: &Rule, instance: &TriggerInstance, vars: JsonMap) -> Self {
        // The trace that the instance was sent with, else its own.
        let trace = json!({"id_": instance.trace_id(), "trace_tag": instance.trace_tag()});
        let context = ExecutionContext {
            trigger_instance: Field::new(ResourceLink::new(instance.id, None)),
            rule: Field::new(ResourceLink::new(rule.id, Some(&rule.name))),
            trace_context: Field::from_value(trace),
            permissions: rule.context.get(PERMISSIONS).cloned().map(Field::from_value).unwrap_or_default(),
            // The system user, not the rule's owner.
            ..ExecutionContext::of_user(&services.settings.system_user)
        };
        let request = ExecutionRequest {
            origin: Origin::Rule,
            job_key: vars
                .get("rule_key")
                .filter(|_| services.supports(crate::Feature::KEYED_INCIDENTS))
                .and_then(|key| key.value().as_str().map(str::to_owned)),
            former_grant: rule.context.contains_key(BY_SHARE).then_some(GrantOrigin::Share),
            started_by: instance.started_by.clone(),
            source: ParameterSource::Authors(owner(services, rule).map(OwnedPrincipal::from).into_iter().collect()),
            action: rule.action.reference.clone(),
            parameters: rule.action.parameters.clone(),
            pool: PoolRequest::new(rule.action.pool.clone()),
            context,
            // The sender of an event chooses the tag of its trace.
            untrusted: UntrustedText { in_context: true, ..UntrustedText::default() },
            vars,
            ..ExecutionRequest::default()
        };
        Self { request, pack: rule.pack.clone() }
    }

    /// Lets the execution start a trace, because no event has.
    pub fn start_trace(&mut self) {
        self.request.context.trace_context = Field::default();
    }

    /// Adds the execution's derived id, its cause with the flow-control key, and the snapshots that the cause refers to.
    pub fn with_cause(self, id: Id, cause: TriggeredBy, snapshots: Vec<Arc<ResourceSnapshot>>) -> Self {
        Self {
            request: ExecutionRequest { id: Some(id), cause: Some(Arc::new(cause)), snapshots, ..self.request },
            ..self
        }
    }

    pub fn action(&self) -> &str {
        &self.request.action
    }

    /// A team's rule runs as the team, whoever has saved it.
    pub(super) async fn into_request(mut self: Box<Self>, services: &Services) -> Result<ExecutionRequest> {
        if let Some(team) = principal_of_pack(services, &self.pack).await? {
            require_execute(services, team.as_principal(), &self.request.action).await?;
            self.request.context.user.set(team.to_string());
            self.request.source = ParameterSource::Authors(vec![team]);
        }
        self.request.caller_behavior = Some(services.catalog.behavior(&self.pack).await?);
        Ok(self.request)
    }
}

/// Empties an execution's copy of its event's payload if it doesn't fit beside the parameters, which may repeat all of
/// it. The copy is only shown, and the trigger instance keeps the payload.
pub(super) fn omit_payload_if_too_large(execution: &mut Execution) {
    if execution.cause.as_ref().is_none_or(|cause| cause.trigger_instance.as_str().len() <= SMALL_EVENT_BYTES) {
        return;
    }
    budget::uninterruptible(|| {
        if execution.to_stored().is_ok_and(|stored| stored.len() > MAX_DOCUMENT_BYTES)
            && let Some(cause) = &mut execution.cause
        {
            let mut instance = cause.trigger_instance.to_json();
            instance.insert("payload", JsonMap::new());
            Arc::make_mut(cause).trigger_instance = instance.into();
        }
    });
}

impl From<RuleFiring> for Work<'_> {
    fn from(firing: RuleFiring) -> Self {
        Self::Rule(Box::new(firing))
    }
}
