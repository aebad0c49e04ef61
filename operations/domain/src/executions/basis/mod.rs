//! The basis of a run: with which code, settings and rights it runs, and who has agreed. Admission fixes it, rendering
//! reads it, and [`decision`] compares it with the present facts.

pub(crate) mod approved_hosts;
pub(crate) mod baseline;
pub mod decision;
pub(crate) mod deferred_defaults;
mod host_use;
pub mod local_edits;
mod parameters;
pub mod protection;
pub mod purpose;
pub(crate) mod secret_defaults;
pub(crate) mod written_hosts;

use model::execution::Purpose;
use model::execution::coverage::Consent;
use model::{Execution, Id, Principal};

use crate::rendering::fixed_settings::FixedSettings;
use crate::{Result, Services};

/// The parts are separate fields of the stored execution, because nodes of earlier releases read them.
#[derive(Debug, Clone, Copy)]
pub struct Basis<'a> {
    pub action: &'a str,
    pub purpose: Purpose,
    /// The team or user with whose rights it runs.
    pub principal: Principal<'a>,
    /// The person who asked, unless a rule or a workflow did.
    pub requester: Option<&'a str>,
    /// For a task: the pack of its workflow.
    pub calling_pack: Option<&'a str>,
    /// Snapshot of the packs' revisions and settings at the admission of approved work.
    pub baseline: Option<Id>,
    pub consents: &'a [Consent],
    /// Set once a policy's approval has been put in front of it.
    pub has_policy_approval: bool,
    pub is_task: bool,
    pub has_waited: bool,
}

impl<'a> Basis<'a> {
    /// Returns the basis that a direct request would have.
    pub const fn of_request(user: &'a str, action: &'a str) -> Self {
        Self {
            action,
            purpose: Purpose::Main,
            principal: Principal::User(user),
            requester: Some(user),
            calling_pack: None,
            baseline: None,
            consents: &[],
            has_policy_approval: false,
            is_task: false,
            has_waited: false,
        }
    }

    pub async fn of(services: &'a Services, execution: &'a Execution) -> Result<Self> {
        Ok(Self {
            action: execution.registered_action(),
            purpose: purpose::of(services, execution).await?,
            principal: execution.context.principal().unwrap_or(services.system_user()),
            requester: execution.user().filter(|_| execution.parent.is_none() && execution.cause.is_none()),
            calling_pack: execution.calling_pack(),
            baseline: execution.coverage.as_ref().and_then(|coverage| coverage.baseline),
            consents: execution.consents(),
            has_policy_approval: execution.policy_approval.is_some(),
            is_task: execution.parent.is_some(),
            has_waited: execution.was_delayed(),
        })
    }

    /// Returns the settings with which the execution starts. Unless an approval covers it, none are fixed.
    pub async fn settings(self, services: &Services) -> Result<FixedSettings> {
        let (mut fixed, pack) = (FixedSettings::default(), self.action.split('.').next().unwrap_or_default());
        if self.consents.is_empty() {
            return Ok(fixed);
        }
        let own = match self.baseline {
            Some(id) => Box::pin(baseline::pack_state(services, id, pack)).await?.and_then(|state| state.settings),
            None => None,
        };
        let id = match own {
            None => Box::pin(baseline::agreed(services, self.consents, pack)).await?,
            own => own,
        };
        if let Some(id) = id {
            fixed.0.insert(pack.to_owned(), Box::pin(baseline::snapshot(services, id)).await?);
        }
        Ok(fixed)
    }
}
