//! Finds secrets that are typed into rules. Unlike executions, rules are stored and exported as they are written.

use std::sync::LazyLock;

use domain::secrets::external_secrets::has_reference;
use model::Object;
use model::schema::{MASK, mask};
use regex::Regex;
use serde_json::Value;

use super::calls::Call;
use super::code::pattern;
use super::findings::{Findings, Place};
use super::report::Code;
use crate::secret_names::suggests_secret;

/// Checks the parameters that a rule gives to its action, whose `schemas` say which are secret.
pub fn check_rule(call: &Call, schemas: &Object, findings: &mut Findings) {
    for (name, value) in call.input.as_object().into_iter().flatten() {
        let Some(schema) = schemas.get(name) else { continue };
        let mut masked = mask(schema, value);
        if let Some(variables) = masked.as_object_mut().filter(|_| name == "env") {
            let secrets = variables.iter_mut().filter(|(name, value)| suggests_secret(name) && !is_path(name, value));
            secrets.for_each(|(_, value)| *value = MASK.into());
        }
        check(value, &masked, name, &call.input_place.at(name), findings);
    }
}

/// Returns `true` if a variable says where a secret is. A leading slash isn't enough, because Base64 can have one.
fn is_path(name: &str, value: &Value) -> bool {
    static NAME: LazyLock<Regex> = LazyLock::new(|| pattern("(?i)(file|_path|_dir)$"));
    static PATH: LazyLock<Regex> = LazyLock::new(|| pattern(r"^(/[a-z]+|~|\.\.?)/"));
    NAME.is_match(name) || value.as_str().is_some_and(|text| PATH.is_match(text))
}

/// Reports the constant parts of a value that are hidden in its `masked` form.
fn check(value: &Value, masked: &Value, name: &str, place: &Place, findings: &mut Findings) {
    let is_secret = masked == MASK;
    match value {
        Value::Object(members) => members.iter().for_each(|(name, member)| {
            check(member, if is_secret { masked } else { &masked[name] }, name, &place.at(name), findings);
        }),
        Value::Array(items) => items.iter().enumerate().for_each(|(at, item)| {
            check(item, if is_secret { masked } else { &masked[at] }, name, &place.at(at), findings);
        }),
        Value::Null | Value::Bool(_) => {}
        Value::String(text) if text.is_empty() || text == MASK => {}
        _ if !is_secret || expr::params::has_template(value) || has_reference(value) => {}
        _ => {
            let message = format!(
                "The rule has the secret \"{name}\" in plaintext. Store it with `st2 key set --encrypt KEY`, and write \
                 \"{{{{ st2kv.system.KEY | decrypt_kv }}}}\"."
            );
            findings.hint(Code::PlaintextSecret, place.clone(), message);
        }
    }
}
