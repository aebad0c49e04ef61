//! Turns the selectors of a request into its [selection](HostSelection), and checks that again before the start.

mod checks;
mod cleanup;
mod items;
mod resolver;
mod review;

use std::collections::BTreeSet;
use std::sync::Arc;

use expr::params::reads_variable;
use model::execution::remote_work::PLAYBOOK_ACTION;
use model::host::selection::{HostList, HostSelection};
use model::host::selector::{HostItem, has_selector};
use model::runner::has_listed_values;
use model::{Execution, Object, OwnedPrincipal, has_text};

pub use self::checks::require_no_other_login;
pub use self::items::select_items;
use self::resolver::Resolver;
pub(crate) use self::review::{reselect, state};
use super::{ExecutionRequest, Origin, ParameterSource};
use crate::access::rights;
use crate::executions::basis::written_hosts::WrittenHosts;
use crate::executions::record::hosts::set_selection;
use crate::executions::record::secrets::ExecutionSecrets;
use crate::rendering::authorship::author_of_action;
use crate::rendering::fixed_settings::FixedSettings;
use crate::secrets::masking::{Masker, SecretTexts};
use crate::services::catalog::Plan;
use crate::{DomainError, Feature, Result, Services};

/// The part of a request that decides its hosts.
pub(super) struct HostRequest {
    /// Those who wrote the request's parameters.
    writers: Vec<OwnedPrincipal>,
    /// The parameters whose values they determine.
    chosen: BTreeSet<String>,
    /// Set if a workflow gets selectors that admission doesn't expand.
    has_unmarked: bool,
    former: Option<Arc<HostSelection>>,
    is_retry: bool,
    settings: FixedSettings,
}

/// Returns the parameters that an unrendered request determines, directly or through defaults that read its values.
pub(super) fn chosen_parameters(plan: &Plan, request: &ExecutionRequest) -> BTreeSet<String> {
    let mut chosen = BTreeSet::new();
    if plan.host_parameters.is_empty() && !plan.is_workflow() {
        return chosen;
    }
    for (name, value) in request.parameters.iter().filter(|(_, value)| !value.is_null()) {
        let former = request.selection.as_ref().and_then(|selection| selection.lists.get(name));
        let is_fixed = (request.unchanged.contains(name) && former.is_some_and(|list| list.is_fixed))
            || plan.parameters.get(name).is_some_and(|schema| has_listed_values(schema) || schema["default"] == *value);
        chosen.extend((!is_fixed).then(|| name.clone()));
    }
    while let Some((name, _)) = plan.action.parameters.iter().find(|(name, schema)| {
        let reads_request = |text: &str| {
            reads_variable(text, |read| chosen.contains(read) || read == "action_context")
                || expr::may_read_member(text, "st2kv", "user")
        };
        !chosen.contains(*name) && has_text(&schema["default"], &reads_request)
    }) {
        chosen.insert(name.clone());
    }
    chosen
}

impl HostRequest {
    /// Returns `None` if the request has nothing to do with hosts.
    pub fn new(
        services: &Services,
        plan: &Plan,
        request: &ExecutionRequest,
        chosen: BTreeSet<String>,
        rendered: &Object,
    ) -> Option<Self> {
        let mentions_selector = |text: &str| text.contains("host:") || text.contains("group:");
        let mut others = chosen.iter().filter(|name| !plan.takes_selectors(name)).filter_map(|name| rendered.get(name));
        let has_unmarked = plan.is_workflow()
            && plan.action.step_source.is_none()
            && services.rbac.is_on()
            && others.any(|value| has_text(value, &mentions_selector));
        (has_unmarked || !plan.host_parameters.is_empty() || request.selection.is_some()).then(|| Self {
            writers: match &request.source {
                ParameterSource::Caller => vec![request.requester(services).into()],
                ParameterSource::Authors(authors) => authors.clone(),
            },
            chosen,
            has_unmarked,
            former: request.selection.clone(),
            is_retry: request.origin == Origin::Retry,
            settings: request.settings.clone(),
        })
    }

    /// Gives a new execution its selection. Fails if one of its hosts is unknown, not permitted, or in maintenance.
    pub async fn admit(self, services: &Services, plan: &Plan, execution: &mut Execution) -> Result<()> {
        // An older node would run the playbook on its whole inventory.
        if execution.action == PLAYBOOK_ACTION && execution.parameters.has_member("hosts") {
            services.require(Feature::HOSTS)?;
        }
        let secrets = ExecutionSecrets::open(services, execution)?.texts;
        let selection = match self.is_retry {
            // The check before its start applies what has changed.
            true => self.former,
            false => Some(Arc::new(self.select(services, plan, execution, &secrets).await?)),
        };
        if let Some(selection) = selection.filter(|selection| **selection != HostSelection::default()) {
            set_selection(execution, selection, &secrets);
        }
        Ok(())
    }

    async fn select(
        &self,
        services: &Services,
        plan: &Plan,
        execution: &Execution,
        secrets: &SecretTexts,
    ) -> Result<HostSelection> {
        let has_hosts = services.catalog.hosts().await?.has_hosts;
        let mut written = WrittenHosts::read(services, plan, execution, has_hosts.then_some(&self.settings)).await?;
        let purpose = execution.purpose.unwrap_or(model::execution::Purpose::Main);
        checks::require_plain_in_service(services, execution, purpose, &written).await?;
        let mut selection = HostSelection::default();
        if self.has_unmarked {
            selection.suppliers.extend(rights::limited(services, &self.writers).await?);
        }
        if let Some(former) = self.former.as_ref().filter(|_| execution.continued().or(execution.completes()).is_some())
        {
            selection.groups.clone_from(&former.groups);
            selection.skipped.extend(former.skipped.clone().into_iter().filter(|_| execution.action_is_workflow));
        }
        // Without registered hosts, such a text means what its workflow makes of it.
        written.lists.retain(|name, list| {
            let has_typo = has_hosts && HostItem::split(list).any(crate::hosts::lists::is_misspelled);
            plan.takes_selectors(name) && (has_selector(list) || has_typo) && (has_hosts || !plan.is_workflow())
        });
        if written.lists.is_empty() {
            return Ok(selection);
        }
        let mut resolver = Resolver::new(services, execution, execution.parent, purpose, selection).await?;
        for (name, list) in &written.lists {
            let in_field = |error| match error {
                DomainError::Invalid(text) => {
                    DomainError::InvalidField { field: name.clone(), text: Masker::new(secrets).mask_text(&text) }
                }
                other => other,
            };
            require_public(plan, name, list, secrets).map_err(in_field)?;
            let is_fixed = !self.chosen.contains(name);
            let mut users = BTreeSet::from_iter(if is_fixed {
                author_of_action(services, &plan.action).await?
            } else {
                self.writers.clone()
            });
            if execution.untrusted.parameters.contains(name) || (!is_fixed && services.settings.evaluate_untrusted_text)
            {
                users.extend(resolver.suppliers());
            }
            let (items, hosts) = resolver.resolve(list, &users).await.map_err(in_field)?;
            if plan.action.capabilities().place == model::runner::Place::Ssh {
                let given = execution.parameters.object();
                hosts.iter().try_for_each(|host| require_no_other_login(host, &given))?;
            }
            resolver.selection.lists.insert(name.clone(), HostList { items, users, is_fixed });
        }
        Ok(resolver.selection)
    }
}

/// A selection is stored in clear, and approvers see it.
fn require_public(plan: &Plan, name: &str, list: &str, secrets: &SecretTexts) -> Result<()> {
    let masker = Masker::new(secrets);
    let is_secret = |item| matches!(item, HostItem::Plain(text) if masker.mask_text(text) != text || secrets.iter().any(|secret| secret.contains(text)));
    if plan.parameters.get(name).is_some_and(|schema| schema["secret"] == true) || HostItem::split(list).any(is_secret)
    {
        return Err(DomainError::Invalid(format!("\"{name}\" is secret, so it can't select registered hosts.")));
    }
    Ok(())
}
