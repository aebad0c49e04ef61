//! A scenario: the content of the packs `ops` and `db`, and what happens to it.
//!
//! The shrinker removes parts of its JSON form, so the default of each field is its simplest value.

mod definitions;
pub mod files;
mod generate;
mod pack;
mod setup;
mod shrink;
mod step;
mod user;

use std::collections::BTreeMap;
use std::fmt;
use std::path::Path;

use anyhow::{Result, anyhow};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

pub use definitions::definition;
pub use generate::generate;
pub use pack::*;
pub use setup::{Pack, Part, Setup, Switch};
pub use shrink::{prune, shrink};
pub use step::{Alert, Control, EDITABLE, Edit, Step, Way};
pub use user::User;

/// The value of every secret parameter and setting.
pub const SECRET: &str = "marked-secret-7f3a";
/// The name of a script with `secret: true`. It prints [`PRINTED_SECRET`] and its pack's [`SCRIPT`].
pub const SECRET_STEP: &str = "make_secret";
pub const PRINTED_SECRET: &str = "printed-secret-91c4";
/// The start of each secret that steps replace. Masking one of them doesn't hide the next.
pub const ROTATED_SECRET: &str = "rotated-secret";
/// A plain setting that `db.restore` reads into a variable, and passes to nothing.
pub const PRIVATE_SETTING: &str = "private-to-db";

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Scenario {
    /// The packs `ops` and `db` belong to teams of these names.
    pub teams: bool,
    /// With teams: `db` offers its actions to `ops`.
    pub offers: bool,
    /// With teams: `ops.work` runs in a pool of its team.
    pub pool: bool,
    /// The packs are installed, and so have revisions. Otherwise they are directories of the node.
    pub installed: bool,
    /// Users upload a file with each run, which Orquesta workflows pass on.
    pub files: bool,
    /// The source of the hosts that `ops.work` accepts.
    pub choices: Option<Choices>,
    /// `ops.work` runs on the group of registered hosts that has the name of its `host`.
    pub hosts: bool,
    /// With hosts: the runner type of `ops.work`.
    pub host_runner: HostRunner,
    /// Editions, disabled policies and `internal` at the start.
    pub initially: Vec<Switch>,
    /// By ref.
    pub workflows: BTreeMap<String, Workflow>,
    pub policies: Vec<Policy>,
    pub rule: Option<Rule>,
    pub steps: Vec<Step>,
}

impl Scenario {
    pub fn read(file: &Path) -> Result<Self> {
        let value = pycompat::yaml::load(&std::fs::read_to_string(file)?).map_err(|error| anyhow!("{error}"))?;
        Ok(serde_json::from_value(value)?)
    }

    pub fn has_action(&self, action: &str) -> bool {
        [WORK, WIPE].contains(&action) || self.workflows.contains_key(action)
    }

    pub fn takes_file(&self, action: &str) -> bool {
        let is_orquesta = |workflow: &Workflow| workflow.language == Language::Orquesta;
        self.files && self.has_action(action) && self.workflows.get(action).is_none_or(is_orquesta)
    }

    /// Only steps have nested lists, so a scenario with one must keep its edition.
    fn has_valid_list(&self) -> bool {
        if !self.workflows.contains_key(LIST) {
            return true;
        }
        let is_loop = |task: &Task| task.action() == LIST && task.items.is_some();
        self.workflows.get(WORKFLOWS[0]).and_then(|outer| outer.tasks.get("a")).is_some_and(is_loop)
            && !self.steps.contains(&Step::Flip(Switch::SecondEdition(Pack::Ops)))
            && definition(self, &Setup::new(self), WORKFLOWS[0]).contains("\"steps\"")
    }

    /// Returns `false` if it refers to an action that doesn't exist, or has an invalid workflow.
    fn is_valid(&self) -> bool {
        let called = self.workflows.values().flat_map(|workflow| workflow.tasks.values()).map(Task::action);
        let limited = self.policies.iter().map(|policy| policy.action.as_str());
        let mut used = called.chain(limited).chain(self.rule.iter().map(|rule| rule.action.as_str()));
        used.all(|action| [APPROVE, ASK, WAIT, PING, ALL_OF_OPS].contains(&action) || self.has_action(action))
            && self.workflows.values().all(Workflow::is_valid)
            && self.has_valid_list()
            && self
                .workflows
                .get(RESTORE)
                .is_none_or(|restore| restore.tasks.values().all(|task| task.action() != WORK))
    }
}

/// Writes YAML without the fields that have their defaults, and with one line for each workflow, policy and step.
impl fmt::Display for Scenario {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let is_same = |value: &Value| Self::deserialize(value).is_ok_and(|read| read == *self);
        // No string needs quotes.
        let flow = |value: &Value| value.to_string().replace('"', "").replace(':', ": ").replace(',', ", ");
        for (name, part) in shrink::prune(json!(self), is_same).as_object().into_iter().flatten() {
            if part.is_boolean() || part.is_string() {
                writeln!(f, "{name}: {}", flow(part))?;
                continue;
            }
            writeln!(f, "{name}:")?;
            for (key, value) in part.as_object().into_iter().flatten() {
                writeln!(f, "  {key}: {}", flow(value))?;
            }
            for element in part.as_array().into_iter().flatten() {
                writeln!(f, "  - {}", flow(element))?;
            }
        }
        Ok(())
    }
}

#[test]
fn generated_scenarios_are_valid_and_read_back() {
    let file = tempfile::NamedTempFile::new().unwrap();
    for scenario in (0..5).map(generate) {
        assert!(scenario.is_valid());
        std::fs::write(&file, scenario.to_string()).unwrap();
        assert_eq!(Scenario::read(file.path()).unwrap(), scenario);
    }
}
