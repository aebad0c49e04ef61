//! Warnings for whoever saves a policy that protects hosts: what it fails to protect, and who can get around it.

use std::collections::{BTreeMap, BTreeSet};

use api::packs::{ChangedResource, ResourceChanges};
use auth::{Grants, Permission, Target};
use domain::executions::wait::exempt_schedules::EXEMPT_SCHEDULES;
use domain::hosts::protection_gaps::{self, Estate};
use domain::{Result, Services};
use model::host::selector::Selector;
use model::{Action, Host, PackResourceKind, Policy, Resource, Role, RoleAssignment, Rule, Teams, suggest};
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
    /// Refs of all rules, each with that of its action, if it is stored.
    rules: BTreeMap<String, Option<String>>,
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
        let mut after = None;
        while let Some(page) = services.store.next_page::<Rule>(Query::all(), &mut after).await? {
            surroundings
                .rules
                .extend(page.into_iter().map(|rule| (rule.doc.reference, Some(rule.doc.action.reference))));
            before.refund();
        }
        if services.rbac.is_on() {
            let teams = auth::rbac::stored_teams(&*services.store).await?;
            surroundings.access =
                Some(Access { teams, roles: all(services).await?, assignments: all(services).await? });
        }
        Ok(surroundings)
    }

    /// Adds and removes the actions and rules that a registration will.
    pub fn foresee_actions(&mut self, changes: &ResourceChanges) {
        let is_action = |resource: &&ChangedResource| resource.kind == PackResourceKind::Action;
        for removed in changes.removed.iter().filter(is_action) {
            self.actions.remove(&removed.reference);
        }
        self.actions.extend(changes.added.iter().filter(is_action).map(|added| added.reference.clone()));
        let is_rule = |resource: &&ChangedResource| resource.kind == PackResourceKind::Rule;
        for removed in changes.removed.iter().filter(is_rule) {
            self.rules.remove(&removed.reference);
        }
        self.rules.extend(changes.added.iter().filter(is_rule).map(|added| (added.reference.clone(), None)));
    }

    /// Returns no warnings for a policy on an action.
    pub fn warnings(&self, policy: &Policy) -> Vec<String> {
        let Some(target) = policy.host_target() else { return Vec::new() };
        let name = &policy.reference;
        let mut warnings = Vec::from_iter(self.unknown_target(name, target));
        let estate = Estate { hosts: &self.hosts, policies: std::slice::from_ref(policy) };
        warnings.extend(protection_gaps::summarize(&estate.second_names()));
        warnings.extend(self.hosts_without_keys(policy));
        let mut by_editors = BTreeMap::<String, BTreeSet<String>>::new();
        for pattern in policy.exempt_actions() {
            let entry = pattern.as_str().to_owned();
            let mut actions = Vec::from_iter(self.actions.iter().filter(|action| pattern.matches(action)));
            if actions.is_empty() {
                let hint = suggest::propose(suggest::typo_of(&entry, self.actions.iter()));
                warnings.push(format!("The policy {name} exempts \"{entry}\", but there is no such action.{hint}"));
                // Whoever creates the missing action gets the exemption, so its possible authors count as editors.
                actions.push(&entry);
            }
            for action in actions {
                by_editors.entry(self.action_editors(action)).or_default().insert(action.clone());
            }
        }
        for rule in model::texts(policy.parameters.get(EXEMPT_SCHEDULES)) {
            warnings.push(format!(
                "Whoever can edit the schedule {rule} can get around the policy {name}, by letting it run another action: {}.",
                self.rule_editors(&rule)
            ));
            // Everything that the schedule starts is exempt, so the editors of its action can get around the policy
            // too.
            if let Some(Some(action)) = self.rules.get(&rule) {
                by_editors.entry(self.action_editors(action)).or_default().insert(action.clone());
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

    fn hosts_without_keys(&self, policy: &Policy) -> Option<String> {
        let open = self.hosts.iter().filter(|host| host.key.is_none() && policy.protects(host));
        let names = Vec::from_iter(open.map(|host| host.name.clone()));
        (!names.is_empty()).then(|| {
            format!(
                "These hosts have no stored key: {}. A run that has the node's own key can get around the policy {}, under \
                 another name of the host or through a playbook's own inventory. Give them a stored key with `st2 host set \
                 HOST --key NAME`, and remove the node's key from them.",
                list(names),
                policy.reference
            )
        })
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

    fn action_editors(&self, action: &str) -> String {
        let create = (!self.actions.contains(action)).then_some(Permission::ActionCreate);
        self.editors("action", action, Permission::ActionModify, create)
    }

    fn rule_editors(&self, rule: &str) -> String {
        let create = (!self.rules.contains_key(rule)).then_some(Permission::RuleCreate);
        self.editors("rule", rule, Permission::RuleModify, create)
    }

    /// Names the people who can change a resource, or replace the files of its pack. If the resource doesn't exist yet,
    /// `create` is the permission to create it.
    fn editors(&self, kind: &str, reference: &str, modify: Permission, create: Option<Permission>) -> String {
        let Some(Access { teams, roles, assignments }) = &self.access else {
            return "all users, because RBAC is off".to_owned();
        };
        let (pack, name) = reference.split_once('.').unwrap_or((reference, ""));
        let mut editors = Vec::new();
        if let Some(team) = teams.of_pack(pack) {
            editors.push(format!("the maintainers of team {} ({})", team.name, list(team.maintainers.iter().cloned())));
        }
        for role in roles {
            let grants = Grants::from_roles([role]);
            let can = |permission| grants.can_on(permission, &Target::in_pack(kind, pack, name));
            let can_create = create.is_some_and(can);
            let can_edit = can(modify) || grants.can_on(Permission::PackInstall, &Target::pack(pack));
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
