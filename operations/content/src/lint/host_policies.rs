//! Warnings for whoever saves a policy that protects hosts: what it fails to protect, and who can get around it.

use std::collections::{BTreeMap, BTreeSet};

use api::packs::{ChangedResource, ResourceChanges};
use auth::{Grants, Permission, Target};
use domain::hosts::protection_gaps::{self, Estate};
use domain::{Result, Services};
use model::host::selector::Selector;
use model::{Action, Host, PackResourceKind, Policy, Resource, Role, RoleAssignment, Teams, suggest};
use store::{Query, StoreExt};

/// Maximum number of the actions or users in one warning.
const MAX_NAMES: usize = 10;

/// The installation in which a policy takes effect. A plan replaces the parts that it changes.
#[derive(Debug, Default)]
pub struct Surroundings {
    pub hosts: Vec<Host>,
    /// Refs of all actions.
    pub actions: BTreeSet<String>,
    /// Refs of the actions that run their caller's command on hosts.
    takes_commands: BTreeSet<String>,
    /// `None` without RBAC.
    pub access: Option<Access>,
}

#[derive(Debug, Default)]
pub struct Access {
    pub teams: Teams,
    pub roles: Vec<Role>,
    pub assignments: Vec<RoleAssignment>,
}

async fn all<T: Resource>(services: &Services) -> Result<Vec<T>> {
    Ok(services.store.find_all::<T>(&Query::all()).await?.into_iter().map(|found| found.doc).collect())
}

fn takes_command(action: &Action) -> bool {
    ["remote-shell-cmd", "winrm-cmd", "winrm-ps-cmd"].contains(&action.runner_type.as_str())
        && action.parameters.get("cmd").is_none_or(|schema| schema["immutable"] != true)
}

impl Surroundings {
    pub async fn read(services: &Services) -> Result<Self> {
        let mut surroundings = Self { hosts: all(services).await?, ..Self::default() };
        let mut after = None;
        let before = budget::Budget::mark();
        while let Some(page) = services.store.next_page::<Action>(Query::all(), &mut after).await? {
            let open = page.iter().filter(|action| takes_command(action));
            surroundings.takes_commands.extend(open.map(|action| action.reference.clone()));
            surroundings.actions.extend(page.into_iter().map(|action| action.doc.reference));
            before.refund();
        }
        if services.rbac.is_on() {
            let teams = auth::rbac::stored_teams(&*services.store).await?;
            surroundings.access =
                Some(Access { teams, roles: all(services).await?, assignments: all(services).await? });
        }
        Ok(surroundings)
    }

    /// Adds and removes the actions that a registration will.
    pub fn foresee_actions(&mut self, changes: &ResourceChanges) {
        let is_action = |resource: &&ChangedResource| resource.kind == PackResourceKind::Action;
        for removed in changes.removed.iter().filter(is_action) {
            self.actions.remove(&removed.reference);
        }
        self.actions.extend(changes.added.iter().filter(is_action).map(|added| added.reference.clone()));
    }

    /// Returns no warnings for a policy on an action.
    pub fn warnings(&self, policy: &Policy) -> Vec<String> {
        let Some(target) = policy.host_target() else { return Vec::new() };
        let name = &policy.reference;
        let mut warnings = Vec::from_iter(self.unknown_target(name, target));
        let estate = Estate { hosts: &self.hosts, policies: std::slice::from_ref(policy) };
        warnings.extend(protection_gaps::summarize(&estate.second_names()));
        warnings.extend(self.powerless_approvers(policy));
        let mut by_editors = BTreeMap::<String, BTreeSet<String>>::new();
        for pattern in policy.exempt_actions() {
            let entry = pattern.as_str().to_owned();
            let mut actions = Vec::from_iter(self.actions.iter().filter(|action| pattern.matches(action)));
            if actions.is_empty() {
                let hint = suggest::propose(suggest::typo_of(&entry, self.actions.iter()));
                warnings.push(format!("The policy {name} exempts \"{entry}\", but there is no such action.{hint}"));
                // Whoever creates it gets the exemption.
                actions.push(&entry);
            }
            for action in actions {
                by_editors.entry(self.editors(action)).or_default().insert(action.clone());
            }
        }
        let open = Vec::from_iter(self.takes_commands.iter().filter(|action| policy.exempts(action)).cloned());
        if !open.is_empty() {
            warnings.push(format!(
                "Whoever can set \"cmd\" of {} can get around the policy {name}. Exempt only actions with fixed commands.",
                list(open)
            ));
        }
        warnings.extend(by_editors.into_iter().map(|(editors, actions)| {
            format!("Whoever can edit {} can get around the policy {name}: {editors}.", list(actions))
        }));
        warnings
    }

    fn unknown_target(&self, policy: &str, target: Selector<'_>) -> Option<String> {
        let known = BTreeSet::from_iter(self.hosts.iter().flat_map(Host::selectors).map(|known| known.to_string()));
        let problem = match target {
            _ if known.contains(&target.to_string()) => return None,
            Selector::Group(group) => format!("no host is in the group \"{group}\""),
            Selector::Host(host) => format!("there is no host \"{host}\""),
        };
        let hint = suggest::propose(suggest::typo_of(&target.to_string(), known.iter()));
        Some(format!("The policy {policy} protects nothing yet, because {problem}.{hint}"))
    }

    /// Warns of listed approvers who can't decide any approval, because they have neither a role nor a team.
    fn powerless_approvers(&self, policy: &Policy) -> Option<String> {
        let Access { teams, assignments, .. } = self.access.as_ref()?;
        let mut users = model::texts(policy.parameters.get("users"));
        users.retain(|user| {
            assignments.iter().all(|row| row.user != *user)
                && teams.iter().all(|team| !team.maintainers.contains(user) && !team.operators.contains(user))
        });
        (!users.is_empty()).then(|| {
            format!(
                "These approvers of the policy {} can't decide yet: {}. Make them operators of the teams that use the \
                 hosts, or give them a role with inquiry_respond.",
                policy.reference,
                list(users)
            )
        })
    }

    /// Names those who can change the action, create it, or replace the files of its pack.
    fn editors(&self, action: &str) -> String {
        let Some(Access { teams, roles, assignments }) = &self.access else {
            return "all users, because RBAC is off".to_owned();
        };
        let pack = action.split('.').next().unwrap_or_default();
        let mut editors = Vec::new();
        if let Some(team) = teams.of_pack(pack) {
            editors.push(format!("the maintainers of team {} ({})", team.name, list(team.maintainers.iter().cloned())));
        }
        for role in roles {
            let grants = Grants::from_roles([role]);
            let can = |permission| grants.can_on(permission, &Target::action(action));
            let can_create = !self.actions.contains(action) && can(Permission::ActionCreate);
            let can_edit = can(Permission::ActionModify) || grants.can_on(Permission::PackInstall, &Target::pack(pack));
            if (can_edit || can_create) && !grants.is_admin() {
                let users = assignments.iter().filter(|row| row.role == role.name).map(|row| row.user.clone());
                editors.push(format!("the role {} ({})", role.name, list(users)));
            }
        }
        if editors.is_empty() {
            "only administrators".to_owned()
        } else {
            format!("{}, and administrators", editors.join(", "))
        }
    }
}

fn list(names: impl IntoIterator<Item = String>) -> String {
    let names = Vec::from_iter(BTreeSet::from_iter(names));
    match names.split_at(names.len().min(MAX_NAMES)) {
        ([], _) => "nobody yet".to_owned(),
        (named, []) => named.join(", "),
        (named, others) => format!("{} and {} more", named.join(", "), others.len()),
    }
}
