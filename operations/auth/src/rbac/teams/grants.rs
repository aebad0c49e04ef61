//! The grants that a user has through teams.

use std::collections::{BTreeMap, BTreeSet};

use model::{NamePattern, PermissionGrant};

use crate::rbac::{Permission, Target};

/// The resources that lists show to a member of teams.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct TeamScope {
    pub teams: BTreeSet<String>,
    pub packs: BTreeSet<String>,
    pub pools: BTreeSet<String>,
    pub keys: BTreeSet<NamePattern>,
    pub webhooks: BTreeSet<NamePattern>,
    /// Refs of the actions outside these packs that the member may view.
    pub actions: BTreeSet<NamePattern>,
}

impl TeamScope {
    fn add(&mut self, uid: &str) {
        match uid.split_once(':') {
            Some(("team", name)) => self.teams.insert(name.to_owned()),
            Some(("pack", name)) => self.packs.insert(name.to_owned()),
            Some(("pool", name)) => self.pools.insert(name.to_owned()),
            Some(("key_value_pair", key)) => key.split_once(':').is_some_and(|(_, name)| self.keys.insert(name.into())),
            Some(("webhook", url)) => self.webhooks.insert(url.into()),
            Some(("action", name)) => self.actions.insert(name.replacen(':', ".", 1).as_str().into()),
            _ => false,
        };
    }
}

/// Unlike in other roles, a uid can be a pattern, and no permission implies another: permission to run a shared action
/// gives none on the executions that others have started.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct TeamGrants {
    global: BTreeSet<String>,
    /// The uids on which a permission is granted, by its name.
    on: BTreeMap<String, BTreeSet<NamePattern>>,
    pub scope: TeamScope,
}

impl TeamGrants {
    pub fn add(&mut self, grant: &PermissionGrant) {
        let names = grant.permission_types.iter().cloned();
        let Some(uid) = grant.resource_uid.as_deref() else { return self.global.extend(names) };
        self.scope.add(uid);
        for name in names {
            self.on.entry(name).or_default().insert(uid.into());
        }
    }

    pub fn has_global(&self, permission: Permission) -> bool {
        self.global.contains(permission.as_str())
    }

    pub fn has_on_some(&self, permission: Permission) -> bool {
        self.on.contains_key(permission.as_str())
    }

    pub fn has_on(&self, permission: Permission, target: &Target) -> bool {
        self.on.get(permission.as_str()).into_iter().flatten().any(|uid| match uid.as_str().split_once(':') {
            Some(("team", team)) => target.team.as_deref() == Some(team),
            Some(("user", user)) => target.owner.as_deref() == Some(user),
            _ => uid.matches(&target.uid) || target.pack.as_deref() == Some(uid.as_str()),
        })
    }
}
