//! The things that waiting work depends on, and that steps change.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use serde::{Deserialize, Serialize};

use super::{RENAMED_WORK, ROTATED_SECRET, Scenario, User, WORK, WORKFLOWS};

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Pack {
    #[default]
    Ops,
    Db,
}

/// A condition that a step turns on, or off again.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Switch {
    Removed(Pack),
    SecondEdition(Pack),
    /// A revision has renamed `ops.work`, also in its callers and policies.
    Renamed,
    /// Only the workflows of `ops` may call `ops.work`.
    Internal,
    /// `ops.work` was deleted through the API. The next installation brings it back.
    Deleted,
    Disabled(String),
    RunnerDisabled,
    /// By the policy's position in the scenario.
    PolicyDisabled(usize),
    /// The first host is no longer among the choices.
    HostRetired,
    /// The registered host `own0` is in maintenance.
    HostMaintained,
    /// The host `late` is in the first group.
    HostJoined,
    /// The shared host has another address.
    HostMoved,
    /// The team `ops` has no hosts.
    HostsWithdrawn,
    OfferWithdrawn,
    /// The user has no role or membership.
    Dismissed(User),
    /// The colleague's share has ended.
    Unshared,
    ColleagueDisabled,
    /// The pack has no team, and its rules are disabled.
    TeamDeleted(Pack),
    /// This one and the following ones are about the team `ops`.
    TeamRenamed,
    KeysWithdrawn,
    PoolWithdrawn,
    UsesWithdrawn,
    /// The secret key that the defaults of `ops.work` read is gone.
    KeyDeleted,
    /// The author is only an operator.
    Demoted,
}

/// A part of a pack whose values are numbered in the order in which they were set.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Part {
    /// A file that the stand-in actions read.
    Script,
    /// The setting `region`.
    Setting,
    /// The secret setting `passphrase`.
    Passphrase,
    /// The team's secret key.
    Key,
}

#[derive(Debug, Clone, Default)]
pub struct Setup {
    pub switches: BTreeSet<Switch>,
    pub numbers: BTreeMap<(Pack, Part), u64>,
    /// Version of the definition of `ops.work`.
    pub version: u64,
    /// The schema of `db` has the secret setting `password`.
    pub has_password: bool,
    /// The users who last saved workflows, by workflow.
    pub authors: BTreeMap<String, User>,
    /// Number of changes to files, actions and plain settings, after which an approval may be asked again.
    pub edits: u64,
}

impl Pack {
    pub const ALL: [Self; 2] = [Self::Ops, Self::Db];

    pub fn of(action: &str) -> Option<Self> {
        match action.split_once('.')?.0 {
            "ops" => Some(Self::Ops),
            "db" => Some(Self::Db),
            _ => None,
        }
    }

    pub fn team(self) -> User {
        match self {
            Self::Ops => User::OpsTeam,
            Self::Db => User::DbTeam,
        }
    }
}

impl fmt::Display for Pack {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.serialize(f)
    }
}

impl Switch {
    /// Returns `false` if the scenario lacks the thing that it switches.
    pub fn applies_to(&self, scenario: &Scenario) -> bool {
        match self {
            Self::Removed(_) | Self::Renamed | Self::Deleted => scenario.installed,
            Self::Internal => scenario.rule.as_ref().is_none_or(|rule| rule.action != WORK),
            Self::Disabled(action) => scenario.has_action(action),
            Self::PolicyDisabled(index) => *index < scenario.policies.len(),
            Self::Unshared | Self::ColleagueDisabled => scenario.has_action(WORKFLOWS[0]),
            Self::HostRetired => scenario.choices.is_some(),
            Self::HostMaintained | Self::HostJoined | Self::HostMoved => scenario.hosts,
            Self::HostsWithdrawn => scenario.hosts && scenario.teams,
            Self::OfferWithdrawn => scenario.teams && scenario.offers,
            Self::TeamDeleted(_)
            | Self::TeamRenamed
            | Self::KeysWithdrawn
            | Self::UsesWithdrawn
            | Self::KeyDeleted
            | Self::Demoted => scenario.teams,
            Self::PoolWithdrawn => scenario.teams && scenario.pool,
            Self::SecondEdition(_) | Self::RunnerDisabled | Self::Dismissed(_) => true,
        }
    }
}

impl Setup {
    pub fn new(scenario: &Scenario) -> Self {
        let switches = scenario.initially.iter().filter(|switch| switch.applies_to(scenario));
        Self { switches: switches.cloned().collect(), ..Self::default() }
    }

    pub fn has(&self, switch: &Switch) -> bool {
        self.switches.contains(switch)
    }

    /// Returns `true` if the user was dismissed, or the user's team deleted.
    pub fn excludes(&self, user: User) -> bool {
        self.has(&Switch::Dismissed(user)) || user.pack().is_some_and(|pack| self.has(&Switch::TeamDeleted(pack)))
    }

    pub fn number(&self, pack: Pack, part: Part) -> u64 {
        self.numbers.get(&(pack, part)).copied().unwrap_or(0)
    }

    /// Later values sort after earlier ones.
    pub fn value(&self, pack: Pack, part: Part) -> String {
        let number = self.number(pack, part);
        match part {
            Part::Script => format!("script{number:03}"),
            Part::Setting => format!("region{number:03}"),
            Part::Passphrase | Part::Key => format!("{ROTATED_SECRET}-{pack}-{part:?}-{number:03}"),
        }
    }

    pub fn shared_address(&self) -> &'static str {
        if self.has(&Switch::HostMoved) { "new.invalid" } else { "old.invalid" }
    }

    /// Returns the ref under which an action is registered.
    pub fn name_of<'a>(&self, action: &'a str) -> &'a str {
        if action == WORK && self.has(&Switch::Renamed) { RENAMED_WORK } else { action }
    }

    pub fn is_registered(&self, action: &str) -> bool {
        let is_removed = Pack::of(action).is_some_and(|pack| self.has(&Switch::Removed(pack)));
        !(is_removed || (action == WORK && self.has(&Switch::Deleted)))
    }
}
