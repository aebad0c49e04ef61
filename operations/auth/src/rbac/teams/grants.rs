//! The grants that a user has through teams.

use std::collections::{BTreeMap, BTreeSet};

use model::{NamePattern, PermissionGrant, Principal};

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
        self.teams.extend(Principal::parse(uid).as_team().map(str::to_owned));
        match uid.split_once(':') {
            Some(("pack", name)) => self.packs.insert(name.to_owned()),
            Some(("pool", name)) => self.pools.insert(name.to_owned()),
            Some(("key_value_pair", key)) => key.split_once(':').is_some_and(|(_, name)| self.keys.insert(name.into())),
            Some(("webhook", url)) => self.webhooks.insert(url.into()),
            Some(("action", name)) => self.actions.insert(name.replacen(':', ".", 1).as_str().into()),
            _ => false,
        };
    }
}

/// The resources that a uid stands for in the role of a team.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Resources {
    OfTeam(String),
    /// Those whose owner has this stored name.
    OfOwner(String),
    /// Those with a matching uid, or in the pack with this one.
    Named(NamePattern),
}

impl Resources {
    fn parse(uid: &str) -> Self {
        match (Principal::parse(uid).as_team(), uid.strip_prefix("user:")) {
            (Some(team), _) => Self::OfTeam(team.to_owned()),
            (None, Some(owner)) => Self::OfOwner(owner.to_owned()),
            (None, None) => Self::Named(uid.into()),
        }
    }

    fn contains(&self, target: &Target) -> bool {
        match self {
            Self::OfTeam(team) => target.team.as_ref() == Some(team),
            Self::OfOwner(owner) => target.owner.as_ref() == Some(owner),
            Self::Named(uid) => uid.matches(&target.uid) || target.pack.as_deref() == Some(uid.as_str()),
        }
    }
}

/// Unlike in other roles, a uid can be a pattern, and no permission implies another: permission to run a shared action
/// gives none on the executions that others have started.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct TeamGrants {
    global: BTreeSet<String>,
    /// The resources on which a permission is granted, by its name.
    on: BTreeMap<String, BTreeSet<Resources>>,
    pub scope: TeamScope,
}

impl TeamGrants {
    pub fn add(&mut self, grant: &PermissionGrant) {
        let names = grant.permission_types.iter().cloned();
        let Some(uid) = grant.resource_uid.as_deref() else { return self.global.extend(names) };
        self.scope.add(uid);
        for name in names {
            self.on.entry(name).or_default().insert(Resources::parse(uid));
        }
    }

    pub fn has_global(&self, permission: Permission) -> bool {
        self.global.contains(permission.as_str())
    }

    pub fn has_on_some(&self, permission: Permission) -> bool {
        self.on.contains_key(permission.as_str())
    }

    pub fn has_on(&self, permission: Permission, target: &Target) -> bool {
        self.on.get(permission.as_str()).into_iter().flatten().any(|granted| granted.contains(target))
    }
}
