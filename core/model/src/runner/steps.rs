//! The declarations of steps. They have no runner types of their own, so an action's fields say whether it is one.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::{Capabilities, Program};
use crate::{Action, WorkflowLanguage};

/// The settings of a step's script that no parameter can change.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct StepOptions {
    /// Set for a script with `secret: true`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub secret: Option<ReadStreams>,
    /// The paths in the pack of the files that the script gets, by their variables.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub pack_files: BTreeMap<String, String>,
}

impl StepOptions {
    /// The name of the field in an action and in its snapshots.
    pub const FIELD: &str = "step_options";

    pub fn is_empty(&self) -> bool {
        self.secret.is_none() && self.pack_files.is_empty()
    }
}

/// The streams of a secret script that the templates of its workflow may read. The workflow gets only these.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReadStreams {
    pub stdout: bool,
    pub stderr: bool,
}

/// The way in which runners treat an action's processes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Conventions {
    /// Output that is valid JSON becomes its value, so `1.10` becomes `1.1`.
    pub parses_output: bool,
    /// On a host, sudo gets a terminal only if it demands one, because a terminal mixes stderr into stdout.
    pub keeps_stderr: bool,
    /// It gets a token even if its pack lists no permissions.
    pub has_token_by_default: bool,
    /// On a host, it outlives its node unless the parameter `durable` says otherwise.
    pub is_durable_by_default: bool,
}

const STACKSTORM: Conventions =
    Conventions { parses_output: true, keeps_stderr: false, has_token_by_default: true, is_durable_by_default: false };
const STEP_SCRIPT: Conventions =
    Conventions { parses_output: false, keeps_stderr: true, has_token_by_default: false, is_durable_by_default: true };

impl Capabilities {
    pub const fn conventions(self) -> Conventions {
        if matches!(self.program, Program::StepScript) { STEP_SCRIPT } else { STACKSTORM }
    }
}

impl Action {
    /// Returns what the action runs, given what its runner would.
    pub(super) fn program(&self, of_runner: Program) -> Program {
        // Only a file of steps can be its own entry point: metadata can't have the keys of another workflow language.
        let is_own_definition = || {
            self.runner_type == WorkflowLanguage::Orquesta.runner_type()
                && self.metadata_file.strip_prefix("actions/") == Some(&self.entry_point)
        };
        match (of_runner, &self.step_source) {
            (Program::Script, Some(_)) => Program::StepScript,
            (Program::Workflow, Some(_)) => Program::NestedSteps,
            (Program::Workflow, None) if is_own_definition() => Program::Steps,
            (other, _) => other,
        }
    }

    /// Returns the text of a [`Program::StepScript`].
    pub fn step_script(&self) -> Option<&str> {
        self.source_of(Program::StepScript)
    }

    /// Returns the translated definition of [`Program::NestedSteps`], as JSON.
    pub fn nested_steps(&self) -> Option<&str> {
        self.source_of(Program::NestedSteps)
    }

    fn source_of(&self, program: Program) -> Option<&str> {
        self.step_source.as_deref().filter(|_| self.capabilities().program == program)
    }
}
