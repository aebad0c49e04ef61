//! Checks of references to external secrets.

use domain::secrets::external_secrets::{has_reference, reference, references_in};
use model::{Object, has_text};
use serde_json::Value;

use super::findings::{Findings, Place};
use super::report::{Code, Severity};

const OPENING: &str = "${secret:";

/// Reports the malformed references in the defaults of parameters or configuration keys.
pub fn are_valid_defaults(schemas: &Object, place: &Place, findings: &mut Findings) -> bool {
    let mut are_valid = true;
    for (name, schema) in schemas {
        if let Err(error) = references_in([&schema["default"]]) {
            findings.error(Code::InvalidExpression, place.at(name).at("default").word(OPENING), error.to_string());
            are_valid = false;
        }
        check_source(&schema["default"], &place.at(name).at("default"), findings);
    }
    are_valid
}

/// Warns of a default that looks like a reference with a misspelled source.
pub fn check_source(default: &Value, place: &Place, findings: &mut Findings) {
    if has_text(default, &reference::has_unknown_source) {
        let message = "This stays text. A secret reference begins with ${secret:vault: or ${secret:file:.";
        findings.warning(Code::IgnoredValue, place.word(OPENING), message);
    }
}

/// Reports the references in the parameters that a rule, a task or an alias passes. A request rejects a value that
/// is a reference, and passes one inside a longer value on as text.
pub fn check_input(input: &Value, place: &Place, findings: &mut Findings) {
    for (name, value) in input.as_object().into_iter().flatten().filter(|(_, value)| has_reference(value)) {
        let message = "The secret reference isn't resolved here. Move it to the default of a parameter, or to the pack's \
                       configuration.";
        let (severity, code) = match value.as_str().map(reference::parse_whole) {
            Some(Ok(Some(_))) => (Severity::Error, Code::InvalidParameter),
            _ => (Severity::Warning, Code::IgnoredValue),
        };
        findings.add(severity, code, place.word(name), message);
    }
}
