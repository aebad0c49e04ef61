//! Decides which executions outlive their node.

use model::execution::remote_work::{COPY_RUNNER, DURABLE_PARAMETER, REBOOT_RUNNER};
use model::runner::Place;
use model::{Action, Execution};
use serde_json::Value;

use crate::services::catalog::Plan;
use crate::{Feature, Services};

/// Returns `true` if an action's scripts are to outlive their node. `parameter` is the value of the runner's `durable`.
pub fn is_durable(services: &Services, action: &Action, parameter: Option<&Value>) -> bool {
    let capabilities = action.capabilities();
    capabilities.place == Place::Ssh
        && parameter.and_then(Value::as_bool).unwrap_or(capabilities.conventions().is_durable_by_default)
        && services.supports(Feature::DURABLE_SCRIPTS)
}

pub(crate) fn is_reboot_or_copy(plan: &Plan) -> bool {
    [REBOOT_RUNNER, COPY_RUNNER].contains(&plan.runner.name.as_str())
}

/// Returns `true` if it is already known at admission that another runner can continue the execution. If that depends
/// on a template, the runner records it later.
pub(crate) fn is_adoptable(services: &Services, plan: &Plan, execution: &Execution) -> bool {
    if plan.action.is_repeatable() {
        return services.supports(Feature::DURABLE_SCRIPTS);
    }
    if !plan.runner.runner_parameters.contains_key(DURABLE_PARAMETER) {
        return is_reboot_or_copy(plan);
    }
    let given = execution.parameters.member(DURABLE_PARAMETER);
    let default = plan.action.parameters.get(DURABLE_PARAMETER).and_then(|schema| schema.get("default"));
    is_durable(services, &plan.action, given.as_deref().or(default))
}
