//! Expands selectors. A group has the members with which the run first named it, or else the approved ones, or else the
//! current ones.

use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::sync::Arc;

use model::execution::Purpose;
use model::host::selection::{HostList, HostSelection, SelectedHost};
use model::host::selector::{HostItem, Selector};
use model::{Execution, Host, Id, OwnedPrincipal};

use super::checks;
use super::cleanup::EarlierTasks;
use crate::executions::basis::approved_hosts::ApprovedHosts;
use crate::executions::record::large;
use crate::hosts::{self, HostsByName, lists};
use crate::{Denial, DomainError, Result, Services};

/// The users who have chosen hosts through the workflows above. The value is `true` if the hosts were computed from
/// that user's input.
pub(super) type Choosers = BTreeMap<OwnedPrincipal, bool>;

pub(super) struct ResolvedList {
    /// In order.
    pub items: Vec<String>,
    /// The registered hosts among them.
    pub hosts: Vec<Host>,
    /// Set if the run had accepted some of these before, so that the choosers' rights didn't count.
    pub has_accepted_hosts: bool,
}

pub(super) struct Resolver<'a> {
    services: &'a Services,
    execution: &'a Execution,
    purpose: Purpose,
    /// The selections of the workflows above, the innermost first.
    above: Vec<Arc<HostSelection>>,
    /// The record of the earliest approval that covers the work.
    approved: Option<ApprovedHosts>,
    earlier: EarlierTasks<'a>,
    known: HostsByName,
    /// Set while a list is resolved with the rights of its authors and choosers alone.
    is_lent: bool,
    pub selection: HostSelection,
}

impl<'a> Resolver<'a> {
    /// `workflow` is the innermost one for whose task or step the hosts are.
    pub async fn new(
        services: &'a Services,
        execution: &'a Execution,
        mut workflow: Option<Id>,
        purpose: Purpose,
        selection: HostSelection,
    ) -> Result<Self> {
        let mut above = Vec::<Arc<HostSelection>>::new();
        let mut approved = None;
        for level in 0..=execution.depth {
            let Some(id) = workflow else { break };
            let Some(found) = large::read(services, id).await? else { break };
            if let Some(consent) = found.consents().first().filter(|_| level == 0) {
                approved = Some(ApprovedHosts::of(services, consent).await?).filter(ApprovedHosts::is_recorded);
            }
            above.extend(found.selection.clone());
            workflow = found.parent;
        }
        let earlier = EarlierTasks::of(services, execution, purpose).await?;
        let known = HostsByName::new();
        Ok(Self { services, execution, purpose, above, approved, earlier, known, is_lent: false, selection })
    }

    /// Returns `true` if `list` selects only hosts that `outer` selects.
    ///
    /// The list may repeat the selectors of `outer`. It may not include any other host, even if a later item removes
    /// that host again.
    pub async fn is_within(&mut self, list: &str, outer: &str) -> Result<bool> {
        for group in lists::groups_in(outer).map_err(DomainError::Invalid)? {
            match self.pin_members(group).await {
                Err(DomainError::Invalid(_)) => return Ok(false),
                pinned => pinned?,
            }
        }
        let expand = |list: &str| lists::expand(list, &self.selection.groups).map_err(DomainError::Invalid);
        let permitted = HashSet::<String>::from_iter(expand(outer)?);
        let added = HostItem::split(list).filter_map(|item| match item {
            HostItem::Included(selector) if !HostItem::split(outer).any(|own| own == item) => {
                Some(selector.to_string())
            }
            _ => None,
        });
        let added = expand(&Vec::from_iter(added).join(","))?;
        Ok(expand(list)?.iter().chain(&added).all(|item| permitted.contains(item)))
    }

    /// Like [`Self::resolve`], but checks only the rights of `users` and `choosers`. The execution's team, and the
    /// hosts that its run has already used, grant nothing.
    pub async fn resolve_lent(
        &mut self,
        list: &str,
        users: &BTreeSet<OwnedPrincipal>,
        choosers: &Choosers,
    ) -> Result<ResolvedList> {
        self.is_lent = true;
        let resolved = self.resolve(list, users, choosers).await;
        self.is_lent = false;
        resolved
    }

    async fn require_use(&self, users: &BTreeSet<OwnedPrincipal>, host: &Host) -> Result<()> {
        match self.is_lent {
            true => checks::require_use_by(self.services, users, host).await,
            false => checks::require_use(self.services, self.execution, users, host).await,
        }
    }

    /// Adds the hosts of a list to the selection.
    pub async fn resolve(
        &mut self,
        list: &str,
        users: &BTreeSet<OwnedPrincipal>,
        choosers: &Choosers,
    ) -> Result<ResolvedList> {
        let named = HashSet::<&str>::from_iter(HostItem::split(list).filter_map(|item| match item {
            HostItem::Included(Selector::Host(name)) | HostItem::Excluded(Selector::Host(name)) => Some(name),
            _ => None,
        }));
        for group in lists::groups_in(list).map_err(DomainError::Invalid)? {
            self.pin_members(group).await?;
        }
        let wanted = lists::expand(list, &self.selection.groups).map_err(DomainError::Invalid)?;
        let names = wanted.iter().filter_map(|item| Selector::host_in(item)).chain(named.iter().copied());
        let unread = Vec::from_iter(BTreeSet::from_iter(names.filter(|name| !self.known.contains_key(*name))));
        self.known.extend(hosts::named(self.services, unread).await?);
        if let Some(name) = named.iter().filter(|name| !self.known.contains_key(**name)).min() {
            return Err(DomainError::Invalid(format!(
                "Host \"{name}\" isn't registered. `st2 host list` shows the hosts."
            )));
        }
        let accepted = if choosers.is_empty() || self.is_lent { HashSet::new() } else { self.accepted() };
        let mut resolved = ResolvedList { items: Vec::new(), hosts: Vec::new(), has_accepted_hosts: false };
        for item in wanted {
            if let Some(name) = Selector::host_in(&item) {
                if let Some(host) = self.known.get(name).filter(|_| !choosers.is_empty()).cloned() {
                    resolved.has_accepted_hosts |=
                        accepted.contains(name) || self.check_choosers(&host, choosers).await?;
                }
                let Some(host) = self.add(name, named.contains(name), users).await? else { continue };
                resolved.hosts.push(host);
            }
            resolved.items.push(item);
        }
        if resolved.items.is_empty() {
            Err(checks::nothing_left(self.selection.skipped.iter().next()))
        } else {
            Ok(resolved)
        }
    }

    /// Returns the known hosts that users with the right to them have chosen for the workflows above.
    fn accepted(&self) -> HashSet<String> {
        let has_choosers = self.execution.marks.as_ref().is_some_and(|marks| marks.has_limited_chooser());
        let lists = self.above.iter().flat_map(|selection| selection.lists.values());
        let chosen = lists.filter(|list| has_choosers && !list.is_fixed && !list.is_lent);
        let chosen = chosen.flat_map(HostList::registered);
        chosen.filter(|name| self.known.contains_key(*name)).map(str::to_owned).collect()
    }

    /// Fails unless the choosers may use a host. Returns `true` if the check was skipped, because a cleanup returns to
    /// a host that its run has used.
    async fn check_choosers(&mut self, host: &Host, choosers: &Choosers) -> Result<bool> {
        if !self.is_lent && self.earlier.have_used(&host.name).await? {
            return Ok(true);
        }
        for (user, is_computed) in choosers {
            match self.require_use(&[user.clone()].into(), host).await {
                Err(DomainError::Forbidden(Denial::Host { user, host })) if *is_computed => {
                    return Err(Denial::ComputedHost { user, host }.into());
                }
                checked => checked?,
            }
        }
        Ok(false)
    }

    async fn pin_members(&mut self, group: &str) -> Result<()> {
        let pinned = self
            .selection
            .groups
            .get(group)
            .or_else(|| self.above.iter().find_map(|above| above.groups.get(group)))
            .cloned();
        let members = match (pinned, &self.approved) {
            (Some(members), _) => members,
            (None, Some(approved)) => approved.members(group),
            (None, None) => {
                let current = hosts::in_group(self.services, group).await?;
                let names = current.keys().cloned().collect();
                self.known.extend(current);
                names
            }
        };
        if members.is_empty() {
            return Err(match self.approved {
                Some(_) => {
                    DomainError::Invalid(format!("Group \"{group}\" had no hosts when the approval was requested."))
                }
                None => hosts::empty_group(group),
            });
        }
        self.selection.groups.insert(group.to_owned(), members);
        Ok(())
    }

    /// Returns `None` if the host is skipped.
    async fn add(&mut self, name: &str, is_named: bool, users: &BTreeSet<OwnedPrincipal>) -> Result<Option<Host>> {
        let Some(host) = self.known.get(name).cloned() else {
            self.selection.skipped.insert(name.to_owned(), "deleted".to_owned());
            return Ok(None);
        };
        self.require_use(users, &host).await?;
        let is_used = self.earlier.have_used(name).await?;
        // A workflow passes the members of its groups on by name.
        let is_optional =
            !is_named || self.above.iter().find_map(|above| above.hosts.get(name)).is_some_and(|host| host.is_optional);
        let maintenance = host.maintenance_at(self.services.now()).filter(|_| !is_used);
        // A host that has missed one step doesn't get the later ones.
        let selections = self.above.iter().map(|above| &**above).chain([&self.selection]);
        let missed = selections.filter(|_| !is_used).find_map(|selection| selection.skipped.get(name)).cloned();
        if let Some(reason) = maintenance.map(ToString::to_string).or(missed).filter(|_| is_optional) {
            self.selection.skipped.insert(name.to_owned(), reason);
            return Ok(None);
        }
        if let Some(maintenance) = maintenance {
            checks::require_override(self.services, self.execution, &host, maintenance).await?;
        }
        let approved = self
            .approved
            .as_ref()
            .filter(|_| self.purpose == Purpose::Cleanup)
            .and_then(|approved| approved.login(name));
        let login = self.earlier.login(name).or(approved).unwrap_or_else(|| host.login.clone());
        self.selection.hosts.entry(name.to_owned()).or_insert(SelectedHost { login, is_optional }).is_optional &=
            is_optional;
        Ok(Some(host))
    }
}
