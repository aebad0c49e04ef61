//! Permission checks for a user's roles, without I/O. Roles only grant: no role can take a permission away.

use std::collections::{BTreeMap, BTreeSet};

use model::access::rbac::GrantOrigin;
use model::{NamePattern, PermissionGrant, Role};

use super::permissions::{Permission, ResourceKind};
use super::teams::{HARMLESS_ACTIONS, TeamGrants, TeamScope, includes_role, is_team_role};
use super::{ADMIN, OBSERVER, SYSTEM_ADMIN};

/// Access that the system roles give, in ascending order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
enum SystemRoleLevel {
    #[default]
    Nothing,
    Observer,
    Everything,
}

/// Union of the grants of a user's roles.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Grants {
    roles: BTreeSet<String>,
    level: SystemRoleLevel,
    global: BTreeSet<String>,
    /// Permissions by the uid of the resource.
    on: BTreeMap<String, BTreeSet<String>>,
    of_teams: TeamGrants,
    /// Refs of the shared actions on which no other role gives more.
    only_by_share: BTreeSet<String>,
    /// Number of the roles that are shares.
    share_count: usize,
}

/// Resource on which a permission is checked.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Target {
    pub uid: String,
    /// `pack:<ref>` of the pack that contains the resource.
    pub pack: Option<String>,
    /// Name in error texts, where that isn't the uid: permissions on executions are those on their action.
    pub shown: Option<String>,
    /// User to whom the resource belongs, if isolation applies to it.
    pub owner: Option<String>,
    /// Team of a resource outside of packs, such as an event.
    pub team: Option<String>,
    /// Further resources, on any of which a permission is enough.
    pub alternatives: Vec<Self>,
}

impl Target {
    /// Creates the target for a resource outside of packs.
    pub fn plain(uid: impl Into<String>) -> Self {
        Self { uid: uid.into(), ..Self::default() }
    }

    /// Creates the target for a resource of a pack, such as an `action` or a `rule`. It need not exist.
    pub fn in_pack(kind: &str, pack: &str, name: &str) -> Self {
        Self { pack: Some(format!("pack:{pack}")), ..Self::plain(format!("{kind}:{pack}:{name}")) }
    }

    pub fn pack(reference: &str) -> Self {
        Self::plain(format!("pack:{reference}"))
    }

    /// Creates the target for an action by its ref. The name may contain dots, the pack can't.
    pub fn action(reference: &str) -> Self {
        let (pack, name) = reference.split_once('.').unwrap_or(("", reference));
        Self::in_pack("action", pack, name)
    }

    /// Creates the target for an execution, from the refs of its governing actions.
    pub fn any_action<'a>(references: impl IntoIterator<Item = &'a str>) -> Self {
        let mut actions = references.into_iter().map(Self::action);
        let first = actions.next().unwrap_or_default();
        Self { alternatives: actions.collect(), ..first }
    }

    /// Creates the target for a registered host, to which the grants on its groups apply too.
    pub fn host(host: &model::Host) -> Self {
        let mut all = host.selectors().map(|selector| Self::plain(selector.uid()));
        let own = all.next().unwrap_or_default();
        Self { alternatives: all.collect(), ..own }
    }

    /// Creates the target for a datastore key of the system scope.
    pub fn system_key(name: &str) -> Self {
        Self::plain(format!("key_value_pair:st2kv.system:{name}"))
    }

    /// Creates the target for a webhook by its URL; slashes at the end are ignored.
    pub fn webhook(url: &str) -> Self {
        Self::plain(format!("webhook:{}", url.trim_end_matches('/')))
    }
}

impl Grants {
    /// Grants everything: for all users if RBAC is off, and for an operator on the node's host.
    pub fn everything() -> Self {
        Self { level: SystemRoleLevel::Everything, ..Self::default() }
    }

    /// Returns the union of what the roles grant.
    pub fn from_roles<'a>(roles: impl IntoIterator<Item = &'a Role>) -> Self {
        let mut grants = Self::default();
        let mut shares = Vec::new();
        for role in roles {
            grants.roles.insert(role.name.clone());
            if let Some(action) = super::shares::action_of_role(role) {
                shares.push((action, role));
                continue;
            }
            if is_team_role(role) {
                role.grants.iter().for_each(|grant| grants.of_teams.add(grant));
                continue;
            }
            // Only system roles have these meanings, not other roles of the same name.
            if role.system {
                let level = match role.name.as_str() {
                    SYSTEM_ADMIN | ADMIN => SystemRoleLevel::Everything,
                    OBSERVER => SystemRoleLevel::Observer,
                    _ => SystemRoleLevel::Nothing,
                };
                grants.level = grants.level.max(level);
            }
            role.grants.iter().for_each(|grant| grants.add(grant));
        }
        grants.share_count = shares.len();
        for (action, role) in shares {
            if grants.origin(action) != Some(GrantOrigin::Role) {
                grants.only_by_share.insert(action.to_owned());
            }
            role.grants.iter().for_each(|grant| grants.add(grant));
        }
        grants
    }

    fn add(&mut self, grant: &PermissionGrant) {
        let names = grant.permission_types.iter().cloned();
        match &grant.resource_uid {
            None => self.global.extend(names),
            // Slashes at the end of a webhook's URL are ignored.
            Some(uid) if uid.starts_with("webhook:") => {
                self.on.entry(uid.trim_end_matches('/').to_owned()).or_default().extend(names);
            }
            Some(uid) => self.on.entry(uid.clone()).or_default().extend(names),
        }
    }

    /// Returns the names of the roles, sorted.
    pub fn roles(&self) -> impl Iterator<Item = &str> {
        self.roles.iter().map(String::as_str)
    }

    pub fn has_role(&self, name: &str) -> bool {
        self.roles.iter().any(|held| held == name || includes_role(held, name))
    }

    pub fn is_admin(&self) -> bool {
        self.level == SystemRoleLevel::Everything
    }

    /// Returns `true` if a system role grants the permission on every resource.
    pub fn can_on_all(&self, permission: Permission) -> bool {
        match self.level {
            SystemRoleLevel::Everything => true,
            SystemRoleLevel::Observer => permission.is_read_only(),
            SystemRoleLevel::Nothing => false,
        }
    }

    /// Returns `true` if a global permission is granted. Lists also have to apply its [`scope`](Self::scope).
    pub fn can(&self, permission: Permission) -> bool {
        self.can_globally(permission) || self.of_teams.has_global(permission)
    }

    /// Returns the resources to which a global permission is limited, because the user has it only through teams.
    pub fn scope(&self, permission: Permission) -> Option<&TeamScope> {
        let scope = &self.of_teams.scope;
        (!scope.teams.is_empty() && !self.can_globally(permission)).then_some(scope)
    }

    /// Returns the resources of the user's teams, whatever other roles grant.
    pub fn team_scope(&self) -> &TeamScope {
        &self.of_teams.scope
    }

    /// Returns `true` if a [per-pack permission](Permission::is_per_pack) is granted globally or through a team.
    pub fn can_on_some(&self, permission: Permission) -> bool {
        self.can(permission) || self.of_teams.has_on_some(permission)
    }

    /// Returns the names of the teams that the user maintains.
    pub fn maintained_teams(&self) -> impl Iterator<Item = &str> {
        self.of_teams.scope.teams.iter().map(String::as_str).filter(|team| {
            self.of_teams
                .has_on(Permission::PackInstall, &Target { team: Some((*team).to_owned()), ..Target::default() })
        })
    }

    pub fn has_shares(&self) -> bool {
        self.share_count > 0
    }

    /// Returns `true` for administrators, and for users with a role or membership that isn't a share.
    pub fn has_more_than_shares(&self) -> bool {
        self.is_admin() || self.roles.len() > self.share_count
    }

    /// Returns the reason why the user may run an action; `None` if the user may not.
    pub fn origin(&self, action: &str) -> Option<GrantOrigin> {
        if self.only_by_share.contains(action) {
            return Some(GrantOrigin::Share);
        }
        let target = Target::action(action);
        if self.is_admin() || self.is_named(Permission::ActionExecute, &target) {
            return Some(GrantOrigin::Role);
        }
        self.of_teams.has_on(Permission::ActionExecute, &target).then(|| {
            match self.of_teams.has_on(Permission::ExecutionStop, &target) {
                true => GrantOrigin::Role,
                false if HARMLESS_ACTIONS.contains(&action) => GrantOrigin::Harmless,
                false => GrantOrigin::Lent,
            }
        })
    }

    fn can_globally(&self, permission: Permission) -> bool {
        // Listing enforcements needs `rule_list`. Viewing and responding to inquiries are both allowed by any of these
        // three permissions.
        let sufficient: &[Permission] = match permission {
            Permission::RuleEnforcementList => &[Permission::RuleList],
            Permission::InquiryView | Permission::InquiryRespond => {
                &[Permission::InquiryView, Permission::InquiryRespond, Permission::InquiryAll]
            }
            _ => &[permission],
        };
        self.can_on_all(permission)
            || ((permission.is_global() || permission == Permission::InquiryAll)
                && sufficient.iter().any(|one| self.global.contains(one.as_str())))
    }

    /// Returns `true` if the permission is granted on the resource. For executions and inquiries the resource is the
    /// action, for enforcements the rule.
    pub fn can_on(&self, permission: Permission, target: &Target) -> bool {
        if self.can_on_all(permission) || self.of_teams.has_on(permission, target) {
            return true;
        }
        if permission.is_per_pack() {
            return self.can(permission);
        }
        (permission.kind() == ResourceKind::Inquiry && self.can_globally(permission))
            || self.is_named(permission, target)
            || target.alternatives.iter().any(|other| self.can_on(permission, other))
    }

    /// Returns `true` if a role names the resource or its pack in a grant that implies the permission.
    fn is_named(&self, permission: Permission, target: &Target) -> bool {
        let kind = permission.kind();
        let sufficient = permission.implied_by();
        let holds =
            |uid: &str| self.on.get(uid).is_some_and(|held| sufficient.iter().any(|one| held.contains(one.as_str())));
        let inherits = kind.is_pack_content()
            || matches!(kind, ResourceKind::Execution | ResourceKind::RuleEnforcement | ResourceKind::Inquiry);
        holds(&target.uid) || (inherits && target.pack.as_deref().is_some_and(holds))
    }

    /// Returns `true` if the user may decide an approval of this workflow. Unlike for other inquiries, `inquiry_view` isn't
    /// enough.
    pub fn can_decide_approval(&self, workflow: &Target) -> bool {
        self.global.contains(Permission::InquiryRespond.as_str())
            || self.can(Permission::InquiryAll)
            || self.is_named(Permission::ActionExecute, workflow)
            || self.of_teams.has_on(Permission::InquiryRespond, workflow)
    }

    /// Returns the refs of the actions on which a permission is granted by name or by pack. They need not exist.
    pub fn actions_with(&self, permission: Permission) -> BTreeSet<NamePattern> {
        let scope = self.team_scope();
        let packs =
            self.on.keys().filter_map(|uid| uid.strip_prefix("pack:")).chain(scope.packs.iter().map(String::as_str));
        // In a role, `*` is an ordinary character.
        let named = self.on.keys().filter_map(|uid| uid.strip_prefix("action:")).filter(|name| !name.ends_with('*'));
        let refs = packs.map(|pack| format!("{pack}.*")).chain(named.map(|name| name.replacen(':', ".", 1)));
        let patterns = refs.map(|text| NamePattern::from(text.as_str())).chain(scope.actions.iter().cloned());
        patterns.filter(|refs| self.can_on(permission, &Target::action(refs.as_str().trim_end_matches('*')))).collect()
    }

    /// Returns the system-scoped datastore keys that grants name, without the prefix `st2kv.system:`.
    pub fn system_keys(&self) -> impl Iterator<Item = &str> {
        self.on
            .iter()
            .filter(|(_, held)| !held.is_empty())
            .filter_map(|(uid, _)| uid.strip_prefix("key_value_pair:st2kv.system:"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use model::Id;

    pub fn role(name: &str, system: bool, grants: &[(Option<&str>, &[&str])]) -> Role {
        Role {
            id: Id::of_content(name.as_bytes()),
            name: name.to_owned(),
            description: String::new(),
            system,
            grants: grants
                .iter()
                .map(|(uid, names)| PermissionGrant {
                    resource_uid: uid.map(str::to_owned),
                    permission_types: names.iter().map(|name| (*name).to_owned()).collect(),
                })
                .collect(),
        }
    }

    #[test]
    fn grants_without_roles_deny_everything() {
        let grants = Grants::default();
        assert!(!grants.can(Permission::ActionList) && !grants.can_on(Permission::ActionView, &Target::action("a.b")));
    }

    #[test]
    fn viewers_of_inquiries_cannot_decide_approvals() {
        for (uid, name, expected) in
            [(None, "inquiry_view", false), (None, "inquiry_respond", true), (Some("pack:a"), "action_execute", true)]
        {
            let grants = Grants::from_roles([&role("r", false, &[(uid, &[name])])]);
            assert_eq!(grants.can_decide_approval(&Target::action("a.b")), expected, "{name}");
        }
    }

    #[test]
    fn system_roles_are_the_systems() {
        assert!(Grants::from_roles([&role("admin", true, &[])]).is_admin());
        assert!(!Grants::from_roles([&role("admin", false, &[])]).is_admin());
        let observer = Grants::from_roles([&role("observer", true, &[])]);
        assert!(
            observer.can(Permission::ActionList) && observer.can_on(Permission::ExecutionView, &Target::action("a.b"))
        );
        assert!(!observer.can_on(Permission::ExecutionStop, &Target::action("a.b")) && !observer.is_admin());
    }

    #[test]
    fn packs_give_to_what_they_hold() {
        let role = role(
            "ops",
            false,
            &[
                (Some("pack:acme"), &["action_execute", "rule_all", "pack_view"]),
                (Some("action:other:one"), &["action_all"]),
                (None, &["action_list", "rule_list", "inquiry_respond"]),
            ],
        );
        let grants = Grants::from_roles([&role]);
        let acme = Target::action("acme.deploy.now");
        assert!(grants.can_on(Permission::ActionExecute, &acme) && grants.can_on(Permission::ActionView, &acme));
        // Permission to execute an action doesn't include viewing its executions.
        assert!(!grants.can_on(Permission::ExecutionView, &acme) && grants.can_on(Permission::ExecutionStop, &acme));
        assert!(!grants.can_on(Permission::ActionModify, &acme));
        assert!(grants.can_on(Permission::RuleCreate, &Target::in_pack("rule", "acme", "new")));
        assert!(grants.can_on(Permission::RuleEnforcementView, &Target::in_pack("rule", "acme", "new")));
        assert!(grants.can_on(Permission::ActionDelete, &Target::action("other.one")));
        assert!(!grants.can_on(Permission::ActionExecute, &Target::action("other.two")));
        assert!(
            grants.can_on(Permission::PackView, &Target::pack("acme"))
                && !grants.can_on(Permission::PackView, &Target::pack("other"))
        );
        assert!(grants.can(Permission::RuleEnforcementList) && !grants.can(Permission::PackList));
        assert!(grants.can_on(Permission::InquiryView, &Target::action("other.two")));
        // A grant on a pack doesn't cover the pack's policies.
        assert!(!grants.can_on(Permission::PolicyModify, &Target::in_pack("policy", "acme", "p")));
    }

    #[test]
    fn all_implies_no_list() {
        let role =
            role("r", false, &[(Some("action:a:b"), &["action_all"]), (Some("runner_type:x"), &["runner_type_all"])]);
        let grants = Grants::from_roles([&role]);
        assert!(!grants.can(Permission::ActionList));
        assert!(!grants.can_on(Permission::RunnerTypeView, &Target::plain("runner_type:x")));
    }

    #[test]
    fn keys_and_webhooks() {
        let role = role(
            "r",
            false,
            &[
                (Some("key_value_pair:st2kv.system:a"), &["key_value_pair_set"]),
                (Some("webhook:deploy/"), &["webhook_send"]),
            ],
        );
        let grants = Grants::from_roles([&role]);
        let key = Target::plain("key_value_pair:st2kv.system:a");
        assert!(grants.can_on(Permission::KeyValuePairView, &key) && grants.can_on(Permission::KeyValuePairSet, &key));
        assert!(!grants.can_on(Permission::KeyValuePairDelete, &key));
        assert_eq!(grants.system_keys().collect::<Vec<_>>(), ["a"]);
        assert!(grants.can_on(Permission::WebhookSend, &Target::webhook("deploy")));
        assert!(!grants.can_on(Permission::WebhookSend, &Target::webhook("deploy/more")));
    }
}
