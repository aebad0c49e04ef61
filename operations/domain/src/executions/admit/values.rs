//! Keeps the values of restricted callers from becoming more than [values](crate::access::caller_values).

use expr::params::{FinalParameters, has_template};
use model::Execution;
use model::origin::{Chooser, ExecutionMarks, Form, Marks};
use model::runner::{Control, Shell};
use model::schema::Passing;

use crate::access::caller_values::{is_checked, misuse};
use crate::services::catalog::Plan;
use crate::{Denial, Result};

/// Returns `false` if [`require_values`] can't fail for these marks, so that the defaults needn't be rendered for it.
pub(super) fn needs_check(plan: &Plan, marks: &ExecutionMarks) -> bool {
    let is_restricted = |marks: &Marks| marks.choosers().any(|(by, _)| matches!(by, Chooser::Restricted(_)));
    marks.parameters.values().chain([&marks.context, &marks.datastore]).any(is_restricted)
        && plan.parameters.iter().any(|(name, schema)| {
            (marks.parameters.contains_key(name) || has_template(&schema["default"]))
                && is_checked(plan.action.control(name))
        })
}

/// Fails if a restricted caller's text would become code, an option or a file of the node. It is called again at the start,
/// when the defaults that need files or external secrets are rendered too.
pub(crate) fn require_values(plan: &Plan, execution: &Execution, parameters: &FinalParameters) -> Result<()> {
    // Any shell may read a raw command.
    let is_raw = parameters.runner.get("raw").is_some_and(|raw| raw == true);
    for (name, marks) in &parameters.marks {
        let Some(value) = parameters.get(name) else { continue };
        // A bundled action declares what its own command does with each parameter.
        let is_declared =
            plan.action.is_bundled() && plan.parameters.get(name).is_some_and(|schema| schema["immutable"] == true);
        let control = plan.action.control(name);
        let readings = match control {
            _ if is_declared => &[],
            Control::Argument if follows_end_of_options(plan, parameters, name) => &[],
            Control::Command(_) if is_raw => &[Shell::Posix, Shell::Cmd, Shell::PowerShell].map(Control::Command)[..],
            _ => &[control],
        };
        let find = |marks: &Marks| readings.iter().find_map(|control| misuse(*control, value, marks));
        let Some(found) = find(marks) else { continue };
        let action = execution.action.clone();
        let parameter = name.clone();
        return Err(match find(&marks.clone().filter(|_, form| !matches!(form, Form::Computed(_)))) {
            Some(misuse) => Denial::CallerValue { action, parameter, misuse },
            None => Denial::ComputedValue { action, parameter, misuse: found },
        }
        .into());
    }
    Ok(())
}

/// Returns `true` if the author passes `--` to a script before this positional argument.
fn follows_end_of_options(plan: &Plan, parameters: &FinalParameters, argument: &str) -> bool {
    let position = |name: &str| match plan.action.parameters.get(name).and_then(Passing::from_schema) {
        Some(Passing::Position(at)) => Some(at),
        _ => None,
    };
    let ends = parameters.action.iter().filter(|(name, value)| *value == "--" && !parameters.marks.contains_key(*name));
    ends.filter_map(|(name, _)| position(name)).any(|end| Some(end) < position(argument))
}
