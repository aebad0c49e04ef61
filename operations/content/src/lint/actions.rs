//! Checks of the defaults and pools of actions.

use domain::services::catalog::durations::with_plain_defaults;

use super::calls::Signature;
use super::findings::Findings;
use super::known::Known;
use super::pools;
use super::report::{Code, Severity};
use super::source::Metadata;
use super::templates::{self, EVENT_VARIABLES, PARAMETER_VARIABLES, Scope};

/// Returns the ref of the action that a file defines.
pub fn reference(file: &Metadata) -> String {
    format!("{}.{}", file.text("/pack"), file.text("/name"))
}

pub fn check(file: &Metadata, known: &Known, findings: &mut Findings) {
    let Some(action) = known.action(&reference(file)) else { return };
    let written = file.content["parameters"].as_object().zip(known.runners.get(&action.runner_type));
    // Another file may define the same action.
    if written.is_none_or(|(schemas, runner)| with_plain_defaults(schemas, action, runner) != action.parameters) {
        return;
    }
    super::http_bodies::check_action(action, &file.place, findings);
    let signature = Signature { action: &action.reference, parameters: known.parameters(action) };
    // Defaults can read the event if a rule runs the action.
    let variables = signature.parameters.keys().map(String::as_str).chain(PARAMETER_VARIABLES).chain(EVENT_VARIABLES);
    let scope = Scope { variables: Some(variables.collect()), keeps_invalid_text: true };
    let (pool, place) = (&file.content["pool"], file.place.at("pool"));
    pools::check_template(pool, &place, scope.variables.clone(), &action.pack, known, findings);
    for (name, schema) in action.parameters.iter().filter(|(_, schema)| !schema["default"].is_null()) {
        let (default, place) = (&schema["default"], file.place.at(format_args!("parameters.{name}.default")));
        scope.check(default, &place, findings);
        templates::check_container(name, default, &place, findings);
        super::secret_references::check_source(default, &place, findings);
        templates::check_config(default, &place, &action.pack, known, findings);
        if let Some(problem) =
            signature.problem(name, default).filter(|_| !domain::secrets::external_secrets::has_reference(default))
        {
            // A request that sets the parameter doesn't use its default.
            let severity = if schema["immutable"] == true { Severity::Error } else { Severity::Warning };
            findings.add(severity, Code::InvalidParameter, place, format!("Invalid default of \"{name}\": {problem}"));
        }
    }
}
