//! The check that every login passes. It reads the parameters as the runner gets them, whatever admission could foresee.

use expr::params::FinalParameters;
use model::runner::Place;
use model::{Execution, Host};

use super::protection;
use super::review::review;
use crate::access::action_token::OPERATOR;
use crate::executions::basis::Basis;
use crate::executions::basis::written_hosts::WrittenHosts;
use crate::executions::wait::permits::host_locks;
use crate::executions::wait::permits::withheld_hosts::{self, WithheldHost};
use crate::executions::wait::protected_hosts::Reach;
use crate::hosts::{self, HostsByName};
use crate::services::catalog::Plan;
use crate::{Denial, DomainError, Result, Services};

/// The only registered hosts that an attempt can log in to. Runners get their logins and keys from nothing else.
#[derive(Debug)]
pub struct PermittedHosts {
    hosts: HostsByName,
    withheld: Vec<WithheldHost>,
}

impl PermittedHosts {
    /// Fails unless the attempt may use all hosts that its parameters name. Also fails if one of the hosts is in
    /// maintenance or protected by a policy, or if the attempt lacks a lock that it needs.
    pub async fn of_attempt(
        services: &Services,
        plan: &Plan,
        execution: &Execution,
        parameters: &FinalParameters,
    ) -> Result<Self> {
        // Only the tasks of a workflow log in.
        if plan.is_workflow() || plan.host_parameters.is_empty() {
            return Ok(Self { hosts: HostsByName::new(), withheld: Vec::new() });
        }
        let selected = || execution.selection.iter().flat_map(|selection| &selection.hosts);
        let mut withheld = Vec::new();
        let mut found = if execution.is_under_way_elsewhere() || execution.status.is_completed() {
            // The processes that an earlier attempt has started must still be found.
            let found = hosts::named(services, selected().map(|(name, _)| name.as_str()).collect()).await?;
            let is_followed = execution.adoptable && !execution.status.is_completed();
            if let Some((name, _)) = selected().find(|(name, _)| is_followed && !found.contains_key(*name)) {
                return Err(DomainError::Invalid(format!(
                    "Host \"{name}\" was deleted. Register it again, with its key."
                )));
            }
            if is_followed {
                let reach = Reach::since_claim(execution, &WrittenHosts::of_final(plan, parameters));
                Box::pin(protection::require_for_login(services, execution, &reach)).await?;
            }
            found
        } else {
            let written = WrittenHosts::of_final(plan, parameters);
            Box::pin(protection::require_for_login(services, execution, &Reach::new(execution, &written))).await?;
            let purpose = Basis::of(services, execution).await?.purpose;
            let reviewed = Box::pin(review(services, purpose, execution, &written)).await?;
            Box::pin(host_locks::require_held(services, execution, &written)).await?;
            withheld = withheld_hosts::find(services, execution, Some(&written)).await?;
            // Only the SSH runners can leave out a single host.
            if let Some(host) = withheld.first().filter(|_| plan.action.capabilities().place != Place::Ssh) {
                return Err(DomainError::Invalid(host.refusal()));
            }
            reviewed.hosts
        };
        // A login that has changed since the claim applies to later work.
        let admitted = selected()
            .filter_map(|(name, host)| Some((name.clone(), Host { login: host.login.clone(), ..found.remove(name)? })));
        Ok(Self { hosts: admitted.collect(), withheld })
    }

    /// Permits the test of a login. A test changes nothing, so it needs no lock, and no policy on the host applies. The
    /// right to maintain the host is enough for it.
    pub async fn of_test(services: &Services, execution: &Execution, host: &Host) -> Result<Self> {
        let user = execution.context.principal().unwrap_or(services.system_user());
        if let Some(rights) = services.rbac.rights()
            && !is_from_node_host(execution)
            && !rights.can_use_host(user, host).await?
            && !rights.can_maintain_host(user, host).await?
        {
            return Err(Denial::Host { user: user.to_string(), host: host.name.clone() }.into());
        }
        Ok(Self { hosts: [(host.name.clone(), host.clone())].into(), withheld: Vec::new() })
    }

    pub fn get(&self, name: &str) -> Option<&Host> {
        self.hosts.get(name)
    }

    pub fn iter(&self) -> impl Iterator<Item = &Host> {
        self.hosts.values()
    }

    /// Returns the hosts, registered or not, on which the attempt may start nothing.
    pub fn withheld(&self) -> &[WithheldHost] {
        &self.withheld
    }
}

/// Returns `true` for a request with the token of `squall env`, which has all rights but no roles.
///
/// A person with the same user name passes this test only if an API route has already checked their right. Any other
/// way to start the action needs a role, a rule or a workflow, and those cases return `false`.
fn is_from_node_host(execution: &Execution) -> bool {
    execution.context.principal() == Some(model::Principal::User(OPERATOR))
        && execution.admitted_for.is_empty()
        && execution.parent.is_none()
        && execution.cause.is_none()
        && !execution.context.rule.is_present()
}
