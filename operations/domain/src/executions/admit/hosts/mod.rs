//! Turns the selectors of a request into its [selection](HostSelection), and checks that again before the start.
//!
//! [`PermittedHosts`] is the check that every login passes. Admission and the start refuse earlier, with the same [`checks`].

mod checks;
mod cleanup;
mod items;
mod lending;
mod logins;
pub mod protection;
mod resolver;
mod review;

use std::collections::BTreeSet;
use std::sync::Arc;

use model::execution::remote_work::PLAYBOOK_ACTION;
use model::host::selection::{HostList, HostSelection};
use model::host::selector::{HostItem, chosen_items, has_selector, list_in};
use model::origin::{Chooser, Form, Marks};
use model::runner::Program;
use model::{Execution, OwnedPrincipal};

pub use self::checks::require_no_other_login;
pub use self::items::select_items;
use self::lending::RefusedList;
pub use self::logins::PermittedHosts;
use self::resolver::{Choosers, Resolver};
pub(crate) use self::review::{reselect, state};
use super::{ExecutionRequest, Origin};
use crate::executions::basis::written_hosts::{WrittenHosts, WrittenList};
use crate::executions::record::hosts::set_selection;
use crate::executions::record::secrets::ExecutionSecrets;
use crate::executions::wait::permits::host_locks;
use crate::rendering::authorship::author_of_action;
use crate::rendering::fixed_settings::FixedSettings;
use crate::secrets::masking::{Masker, SecretTexts};
use crate::services::catalog::Plan;
use crate::{DomainError, Feature, Result, Services};

/// The part of a request that decides its hosts.
pub(super) struct HostRequest {
    /// Those who wrote the request's parameters.
    writers: Vec<OwnedPrincipal>,
    former: Option<Arc<HostSelection>>,
    is_retry: bool,
    settings: FixedSettings,
}

impl HostRequest {
    /// Returns `None` if the request has nothing to do with hosts.
    pub fn new(services: &Services, plan: &Plan, request: &ExecutionRequest) -> Option<Self> {
        (!plan.host_parameters.is_empty() || request.selection.is_some()).then(|| Self {
            writers: request.writers(services),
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
        execution: &mut Execution,
        secrets: &SecretTexts,
    ) -> Result<HostSelection> {
        let expects_selectors =
            plan.action.capabilities().program == Program::Steps || services.catalog.hosts().await?.has_hosts;
        let written =
            WrittenHosts::read(services, plan, execution, expects_selectors.then_some(&self.settings)).await?;
        let purpose = execution.purpose.unwrap_or(model::execution::Purpose::Main);
        checks::require_plain_in_service(services, execution, purpose, &written).await?;
        let mut selection = HostSelection::default();
        if let Some(former) = self.former.as_ref().filter(|_| execution.continued().or(execution.completes()).is_some())
        {
            selection.groups.clone_from(&former.groups);
            selection.skipped.extend(former.skipped.clone().into_iter().filter(|_| execution.action_is_workflow));
        }
        let mut selecting = Vec::new();
        for (name, list) in &written.lists {
            for host in checks::locked_by_address(services, execution, &written, list).await? {
                let mut users = self.users(services, plan, list).await?;
                users.extend(choosers(&list.marks).into_keys());
                checks::require_lock_use(services, execution, &users, name, &host).await?;
            }
            let has_typo = expects_selectors && HostItem::split(&list.text).any(crate::hosts::lists::is_misspelled);
            if plan.takes_selectors(name)
                && (has_selector(&list.text) || has_typo)
                && !is_label(services, plan, execution, &list.text).await?
            {
                selecting.push((name, list));
            }
        }
        if selecting.is_empty() {
            return Ok(selection);
        }
        let mut resolver = Resolver::new(services, execution, execution.parent, purpose, selection).await?;
        let mut within_default = Vec::new();
        for (name, list) in selecting {
            let in_field = |error| match error {
                DomainError::Invalid(text) => {
                    DomainError::InvalidField { field: name.clone(), text: Masker::new(secrets).mask_text(&text) }
                }
                other => other,
            };
            require_expandable(plan, name, list, secrets).map_err(in_field)?;
            let mut users = self.users(services, plan, list).await?;
            let selects = |item: &HostItem<'_>| matches!(item, HostItem::Included(_));
            let of_users = list.marks.clone().filter(|by, _| matches!(by, Chooser::Limited(_)));
            let is_chosen = chosen_items(&list.value, &of_users).iter().any(selects);
            let mut choosers = if is_chosen { choosers(&of_users) } else { Choosers::new() };
            let own = resolver.resolve(&list.text, &users, &choosers).await;
            let is_lent = own.is_err();
            let resolved = match own {
                Err(refusal) if lending::may_lift(services, &refusal) => {
                    let writers = &self.writers;
                    let refused = RefusedList { parameter: name, list, writers, users: &users, choosers: &choosers };
                    let loan = Box::pin(refused.borrow(services, plan, execution, &mut resolver)).await;
                    let loan = loan.map_err(in_field)?.ok_or(refusal)?;
                    if loan.is_within_default {
                        choosers.clear();
                        within_default.push(name);
                    }
                    users = loan.users;
                    loan.resolved
                }
                own => own.map_err(in_field)?,
            };
            if plan.action.capabilities().place == model::runner::Place::Ssh {
                let given = execution.parameters.object();
                resolved.hosts.iter().try_for_each(|host| require_no_other_login(host, &given))?;
            }
            users.extend(choosers.into_keys().filter(|_| !resolved.has_accepted_hosts));
            let selected = HostList { items: resolved.items, users, is_fixed: is_fixed(list), is_lent };
            resolver.selection.lists.insert(name.clone(), selected);
        }
        let selection = resolver.selection;
        within_default.into_iter().for_each(|name| lending::attribute_to_author(execution, name));
        Ok(selection)
    }

    /// Returns those who need the right to all hosts of a list, unless the execution acts as a team.
    async fn users(&self, services: &Services, plan: &Plan, list: &WrittenList) -> Result<BTreeSet<OwnedPrincipal>> {
        let users = if is_fixed(list) { author_of_action(services, &plan.action).await? } else { self.writers.clone() };
        Ok(BTreeSet::from_iter(users))
    }
}

/// Returns `true` if a workflow's list only looks like selectors, and is left for the workflow to interpret. That never
/// applies to steps, which have no content that predates selectors. For the same reason, it doesn't apply under the
/// lock policy once hosts are registered.
async fn is_label(services: &Services, plan: &Plan, execution: &Execution, list: &str) -> Result<bool> {
    if !plan.is_workflow() || plan.action.capabilities().program == Program::Steps {
        return Ok(false);
    }
    if !services.catalog.hosts().await?.has_hosts {
        return Ok(true);
    }
    Ok(!host_locks::is_locking(services, execution).await? && !crate::hosts::is_any_known(services, list).await?)
}

/// Returns `true` if the action's author has chosen all hosts of a list.
fn is_fixed(list: &WrittenList) -> bool {
    !list.marks.choosers().any(|(by, _)| *by == Chooser::Request)
}

/// Returns the users who have chosen a part of a list through the workflows above.
fn choosers(marks: &Marks) -> Choosers {
    let users = marks.choosers().filter_map(|(by, form)| match by {
        Chooser::Limited(user) => Some((user.clone(), matches!(form, Form::Computed(_)))),
        Chooser::Restricted(_) | Chooser::Request | Chooser::Unrecorded => None,
    });
    users.collect()
}

/// Fails unless a list is flat and public: a selection is stored in clear, and approvers see it.
fn require_expandable(plan: &Plan, name: &str, list: &WrittenList, secrets: &SecretTexts) -> Result<()> {
    if list_in(&list.value).is_none() {
        return Err(DomainError::Invalid(format!(
            "\"{name}\" selects registered hosts, so it must be a text or a list of texts."
        )));
    }
    let masker = Masker::new(secrets);
    let is_secret = |item| matches!(item, HostItem::Plain(text) if masker.mask_text(text) != text || secrets.iter().any(|secret| secret.contains(text)));
    if plan.parameters.get(name).is_some_and(|schema| schema["secret"] == true)
        || HostItem::split(&list.text).any(is_secret)
    {
        return Err(DomainError::Invalid(format!("\"{name}\" is secret, so it can't select registered hosts.")));
    }
    Ok(())
}
