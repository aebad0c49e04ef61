//! Checks of policies.

use model::schema::validate_parameters;
use serde_json::{Value, json};

use super::calls::Signature;
use super::findings::Findings;
use super::known::Known;
use super::report::Code;
use super::source::{Metadata, report_violation};
use super::{fields, suggest};
use crate::builtin;

/// Checks the action of a policy, and the parameters that its attributes name.
pub fn check(policy: &Metadata, known: &Known, findings: &mut Findings) {
    let Some(reference) = policy.content["resource_ref"].as_str() else { return };
    let Some(action) = known.resolve_action(reference, &policy.place.at("resource_ref"), findings) else { return };
    let signature = Signature { action: reference, parameters: known.parameters(action) };
    // An action without parameters accepts any.
    let attributes = policy.content["parameters"]["attributes"].as_array().filter(|_| !signature.parameters.is_empty());
    for name in attributes.into_iter().flatten().filter_map(Value::as_str) {
        signature.check_name(name, &policy.place.at("parameters.attributes"), findings);
    }
}

/// Reports an unknown type, and parameters that the type rejects. Returns `false` if both are valid.
pub fn explain(policy: &Metadata, findings: &mut Findings) -> bool {
    let name = policy.text("/policy_type");
    let Some(schemas) = builtin::policy_type_parameters(name) else {
        let known: Vec<String> = builtin::policy_types().into_iter().map(|known| known.reference).collect();
        let hint = suggest::hint(name, &known);
        let message = format!("The policy type \"{name}\" is not one of {}.{hint}", known.join(", "));
        findings.error(Code::InvalidDefinition, policy.place.at("policy_type"), message);
        return true;
    };
    let (mut given, place) = (policy.content["parameters"].clone(), policy.place.at("parameters"));
    fields::correct(&json!({"properties": schemas, "additionalProperties": false}), &mut given, &place, findings);
    let error = validate_parameters(&schemas, &given.as_object().cloned().unwrap_or_default(), false).err();
    error.iter().for_each(|error| report_violation(error, &place, findings));
    error.is_some() || given != policy.content["parameters"]
}
