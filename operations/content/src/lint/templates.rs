//! Checks of Jinja templates outside of Orquesta and Mistral.

use std::sync::LazyLock;

use expr::RenderError;
use model::suggest;
use pycompat::json::dumps;
use regex::Regex;
use serde_json::Value;

use super::code::{self, KeyAccess};
use super::findings::{Findings, Place};
use super::known::Known;
use super::report::{Code, Severity};

/// Variables that the templates in all parameters have.
pub const PARAMETER_VARIABLES: [&str; 3] = ["st2kv", "action_context", "config_context"];
/// Variables in which rules pass events.
pub const EVENT_VARIABLES: [&str; 4] = ["trigger", "item", "events", "rule_key"];

/// The context in which templates are rendered.
#[derive(Debug, Default)]
pub struct Scope<'a> {
    /// `None` if they aren't known.
    pub variables: Option<Vec<&'a str>>,
    /// Set for parameters, where a text that isn't valid Jinja is passed on unchanged.
    pub keeps_invalid_text: bool,
}

impl Scope<'_> {
    pub fn check(&self, value: &Value, place: &Place, findings: &mut Findings) {
        code::each_template(value, place, &mut |text, place| {
            if text.contains("{{") || text.contains("{%") {
                self.check_text(text, place, findings);
            }
        });
    }

    fn check_text(&self, text: &str, place: &Place, findings: &mut Findings) {
        /// As in `docker inspect -f '{{.Id}}'`.
        static GO_TEMPLATE: LazyLock<Regex> = LazyLock::new(|| code::pattern(r"\{\{(?:[^}]* )?\."));
        match expr::template_names(text) {
            Err(RenderError::Syntax(_)) if self.keeps_invalid_text && GO_TEMPLATE.is_match(text) => {}
            Err(RenderError::Syntax(error)) if self.keeps_invalid_text => {
                let message = format!("The text isn't a valid template, so it is passed on unchanged: {error}");
                findings.warning(Code::InvalidExpression, place.clone(), message);
            }
            Err(error) => findings.error(Code::InvalidExpression, place.clone(), format!("Invalid template: {error}")),
            Ok(names) => {
                for name in &names.unknown_filters {
                    let message = format!("The filter \"{name}\" doesn't exist.");
                    findings.error(Code::InvalidExpression, place.word(name), message);
                }
                let Some(known) = &self.variables else { return };
                for name in names.variables.iter().filter(|name| !known.contains(&name.as_str())) {
                    let message = format!("The variable \"{name}\" is not defined here.{}", suggest::hint(name, known));
                    findings.error(Code::UnknownVariable, place.word(name), message);
                }
            }
        }
    }
}

/// Checks a parameter whose value is a mapping or list. The JSON of the value is rendered as one template. If JSON's
/// escapes make one tag invalid, the whole value stays unrendered.
pub fn check_container(name: &str, value: &Value, place: &Place, findings: &mut Findings) {
    let is_invalid = |text: &str| matches!(expr::template_names(text), Err(RenderError::Syntax(_)));
    if value.is_string() || !expr::params::has_template(value) || !is_invalid(&dumps(value)) {
        return;
    }
    code::each_template(value, place, &mut |text, place| {
        if is_invalid(text) || !is_invalid(&dumps(&Value::from(text))) {
            return;
        }
        let (cause, advice) = match code::tags(text).any(|tag| code::without_strings(tag.as_str()).contains('\n')) {
            true => ("A line break", "Write it on one line, with single quotes."),
            false if text.contains('"') => ("A double quote", "Use single quotes there."),
            false => ("A special character", "Move it out of the expression."),
        };
        let message = format!("{cause} inside an expression leaves all templates in \"{name}\" unrendered. {advice}");
        findings.hint(Code::InvalidExpression, place.clone(), message);
    });
}

/// Checks the keys that templates read from `config_context`, which is the configuration of `pack`.
pub fn check_config(value: &Value, place: &Place, pack: &str, known: &Known, findings: &mut Findings) {
    let Some(declared) = known.packs.get(pack).and_then(|pack| pack.config_keys.as_ref()) else { return };
    code::each_template(value, place, &mut |text, place| {
        let is_guarded = ["default", "defined", "if "].iter().any(|guard| text.contains(guard));
        for mut access in code::tags(text).flat_map(|tag| code::keys(tag.as_str(), "config_context")) {
            access.is_optional |= is_guarded;
            check_config_key(&access, place.word(access.key), pack, declared, findings);
        }
    });
}

/// A configuration may have keys that its schema lacks, so only a typo in a key that must exist is an error.
pub fn check_config_key(
    access: &KeyAccess<'_>,
    place: Place,
    pack: &str,
    declared: &[String],
    findings: &mut Findings,
) {
    let KeyAccess { key, is_optional } = *access;
    if declared.iter().any(|declared| declared == key) {
        return;
    }
    let severity = match (suggest::typo_of(key, declared).is_some(), is_optional) {
        (true, false) => Severity::Error,
        (false, true) => return,
        _ => Severity::Warning,
    };
    let hint = suggest::hint(key, declared);
    let message = format!("The configuration key \"{key}\" is not in config.schema.yaml of the pack \"{pack}\".{hint}");
    findings.add(severity, Code::UnknownConfigKey, place, message);
}
