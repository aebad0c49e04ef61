//! The capabilities of each runner, and the effect of each parameter. Admission, sharing, freezes, validation and the
//! generator of script actions read these declarations.
//!
//! They are part of the program and not of the stored runner types, which a node of an earlier release would overwrite.

mod bundled;
mod control;
mod repeatable;
mod steps;
mod types;

use serde_json::Value;

pub use self::control::{Control, Shell, has_listed_values};
pub use self::steps::{Conventions, ReadStreams, StepOptions};
use crate::Action;
use crate::schema::{Passing, shadows_runner};

/// Controls, each with the names of the parameters that have it.
type Parameters = &'static [(Control, &'static [&'static str])];

/// The declaration of a runner type.
#[derive(Debug, Clone, Copy)]
pub struct Capabilities {
    pub program: Program,
    pub place: Place,
    pub effect: Effect,
    pub files: FileSupport,
    parameters: Parameters,
}

/// The source of what an action runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Program {
    /// Squall's own code.
    BuiltIn,
    /// A parameter, which has a command or names a playbook.
    Given,
    /// The entry point, which gets the action's own parameters as arguments and variables.
    Script,
    /// The entry point, which gets them as literals.
    PowerShell,
    Python,
    /// The entry point, in the language of the runner.
    Workflow,
    /// The metadata file, which is also the entry point.
    Steps,
    /// The script of a step, which the action itself has.
    StepScript,
    /// The nested list of a step, which the action itself has.
    NestedSteps,
}

/// The place where an action's code runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Place {
    /// The node's own process.
    Node,
    /// A process that the node starts on its machine.
    Process,
    Ssh,
    Winrm,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Effect {
    /// Tells or asks people, or waits for something.
    Communicates,
    /// Only produces a result.
    Computes,
    /// Has the effects of its tasks.
    Delegates,
    /// May change a system.
    Changes,
}

/// The way in which an action gets parameters of type `file`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FileSupport {
    Unsupported,
    PathOnNode,
    PathOnHost,
    PassedToTasks,
}

impl Capabilities {
    /// Returns the declaration of a runner type; `None` if it isn't one of Squall's.
    pub fn declared(runner_type: &str) -> Option<Self> {
        types::find(runner_type)
    }

    /// Like [`Self::declared`], but assumes that a foreign runner changes systems and supports nothing optional.
    pub fn of_runner(runner_type: &str) -> Self {
        Self::declared(runner_type).unwrap_or(types::FOREIGN)
    }

    /// Like [`Self::of_runner`], with what is known of a bundled action.
    pub fn of_action(reference: &str, runner_type: &str) -> Self {
        let of_runner = Self::of_runner(runner_type);
        bundled::find(reference, runner_type).map_or(of_runner, |action| Self {
            program: action.program,
            effect: action.effect,
            ..of_runner
        })
    }

    /// Returns the runner's own parameters.
    pub fn parameters(self) -> impl Iterator<Item = (&'static str, Control)> {
        each(self.parameters)
    }

    pub fn control(self, parameter: &str) -> Option<Control> {
        control_in(self.parameters, parameter)
    }
}

impl Program {
    pub const fn has_entry_point(self) -> bool {
        !matches!(self, Self::BuiltIn | Self::Given) && !self.is_step()
    }

    /// Returns `true` if the action was made for one step of a workflow, and isn't registered.
    pub const fn is_step(self) -> bool {
        matches!(self, Self::StepScript | Self::NestedSteps)
    }
}

impl Action {
    pub fn capabilities(&self) -> Capabilities {
        let declared = Capabilities::of_action(&self.reference, &self.runner_type);
        Capabilities { program: self.program(declared.program), ..declared }
    }

    /// Returns `true` for the actions of Squall's own packs, except the samples. All their parameters are declared.
    pub fn is_bundled(&self) -> bool {
        bundled::find(&self.reference, &self.runner_type).is_some()
    }

    /// Returns the control of a parameter of the runner or of a bundled action.
    pub fn declared_control(&self, parameter: &str) -> Option<Control> {
        declared_control(&self.reference, &self.runner_type, parameter)
            .filter(|_| !shadows_runner(&self.parameters, parameter))
    }

    /// Returns the control of any parameter of the action or its runner.
    pub fn control(&self, parameter: &str) -> Control {
        self.declared_control(parameter).unwrap_or_else(|| {
            match self.parameters.get(parameter).and_then(Passing::from_schema) {
                Some(Passing::Position(_)) if self.capabilities().program == Program::Script => Control::Argument,
                _ => Control::Value,
            }
        })
    }

    /// Returns `true` if a caller who may only run the action can set a parameter, unless it is immutable. The action must
    /// declare it, and a default that is the action's code stays the author's.
    pub fn opens(&self, parameter: &str) -> bool {
        let is_open = |schema: &Value| match self.control(parameter) {
            Control::Command(_) | Control::Environment => schema["default"].is_null(),
            Control::Code => schema["default"].is_null() || has_listed_values(schema),
            Control::OptionPrefix => has_listed_values(schema),
            _ => true,
        };
        self.control(parameter) == Control::Setting || self.parameters.get(parameter).is_some_and(is_open)
    }
}

/// Like [`Action::declared_control`], where only the names of the action and its runner type are known.
pub fn declared_control(reference: &str, runner_type: &str, parameter: &str) -> Option<Control> {
    let own = bundled::find(reference, runner_type).and_then(|action| control_in(action.parameters, parameter));
    own.or_else(|| Capabilities::of_runner(runner_type).control(parameter))
}

fn each(parameters: Parameters) -> impl Iterator<Item = (&'static str, Control)> {
    parameters.iter().flat_map(|(control, names)| names.iter().map(|name| (*name, *control)))
}

fn control_in(parameters: Parameters, wanted: &str) -> Option<Control> {
    each(parameters).find_map(|(name, control)| (name == wanted).then_some(control))
}
