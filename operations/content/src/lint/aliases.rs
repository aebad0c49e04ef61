//! Checks of action aliases.

use std::sync::LazyLock;

use domain::chat::aliases::{ChatCommand, Pattern, PatternError};
use model::{ActionAlias, Timestamp};
use regex::Regex;

use super::calls::Signature;
use super::findings::Findings;
use super::known::Known;
use super::report::Code;
use super::source::Metadata;
use super::templates::Scope;
use super::{code, secret_references};
use crate::checks;

/// Returns `None` if the file is invalid.
pub fn read(file: &Metadata) -> Option<ActionAlias> {
    checks::alias(file.content.as_object()?, Timestamp::default()).ok()
}

pub fn check(file: &Metadata, known: &Known, findings: &mut Findings) {
    let Some(alias) = read(file) else { return };
    let (formats, place) = (domain::chat::aliases::formats(&alias), file.place.at("formats"));
    for section in ["ack", "result", "immutable_parameters"] {
        Scope::default().check(&file.content[section], &file.place.at(section), findings);
    }
    for format in formats.iter().map(|format| &format.representation) {
        if let Err(error @ PatternError::Broken { .. }) = Pattern::new(format).extract(&ChatCommand::new(format)) {
            findings.error(Code::InvalidExpression, place.word(format), error.to_string());
        }
    }
    secret_references::check_input(
        &file.content["immutable_parameters"],
        &file.place.at("immutable_parameters"),
        findings,
    );
    let Some(action) = known.resolve_action(&alias.action_ref, &file.place.at("action_ref"), findings) else { return };
    super::calls::check_caller(action, None, &file.place.at("action_ref"), findings);
    let signature = Signature { action: &alias.action_ref, parameters: known.parameters(action) };
    if signature.parameters.is_empty() {
        return;
    }
    let fixed = super::calls::with_plain_durations(&alias.immutable_parameters, action, known);
    let fixed = signature.check_input(&fixed, &file.place.at("immutable_parameters"), findings);
    for format in formats.iter().map(|format| &format.representation) {
        let mut given = fixed.clone();
        for name in placeholders(format) {
            given.extend(signature.check_settable(name, &place, findings));
            if alias.immutable_parameters.contains_key(name) {
                let message = format!("The format sets \"{name}\", which is also in immutable_parameters.");
                findings.error(Code::InvalidParameter, place.word(format), message);
            }
        }
        for name in signature.missing(&given) {
            let message = format!(
                "The action \"{}\" requires the parameter \"{name}\", so this command only works with {name}=VALUE appended.",
                alias.action_ref
            );
            findings.warning(Code::MissingParameter, place.word(format), message);
        }
    }
}

/// Returns the parameters that a format sets.
fn placeholders(format: &str) -> impl Iterator<Item = &str> {
    static NAME: LazyLock<Regex> = LazyLock::new(|| code::pattern(r"(?:\{\{\s*|\(\?P<)(\w+)"));
    NAME.captures_iter(format).filter_map(|found| found.get(1)).map(|name| name.as_str())
}
