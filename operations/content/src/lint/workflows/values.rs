//! Templates of steps whose values aren't what they seem: text that is compared with a number, and parameters that may
//! have no value.

use std::collections::BTreeMap;
use std::rc::Rc;

use expr::workflow::steps::{Mistake, Remark, Type, is_template, names, review, single_expression};
use model::Object;
use serde_json::Value;
use workflow::steps::{Body, Step, Steps};

use super::fixed_tests::{self, Known};
use super::host_items::HostItems;
use crate::lint::code::each_template;
use crate::lint::findings::{Findings, Place};
use crate::lint::report::{Code, Severity};

/// `fields` are those of the whole file.
pub fn check(steps: &Steps, fields: &Object, file: &Place, findings: &mut Findings) {
    let schemas = fields.get("parameters").and_then(Value::as_object).into_iter().flatten();
    let mut variables = BTreeMap::from_iter(schemas.map(|(name, schema)| (name.as_str(), parameter_type(schema))));
    variables.insert("steps", Type::record(steps.all().map(|step| (step.name.as_str(), step_type(step)))));
    let scope = Scope {
        steps,
        variables: &variables,
        item: Type::Unknown,
        host_items: None,
        tested: Vec::new(),
        is_conditional: false,
    };
    for step in steps.lists().flat_map(|(_, list)| list) {
        scope.check_step(step, file, findings);
    }
    scope.check(&steps.output.clone().into(), Use::Other, &file.at("output"), findings);
}

fn parameter_type(schema: &Value) -> Type {
    let is_always_set = schema["required"] == true || !schema["default"].is_null();
    if is_always_set { declared_type(schema) } else { Type::Optional(Rc::new(declared_type(schema))) }
}

fn declared_type(schema: &Value) -> Type {
    match schema["type"].as_str() {
        // It can be read as a list too.
        Some("string") if schema["format"] == "host" => Type::Unknown,
        Some("string") => Type::Text,
        Some("integer" | "number") => Type::Number,
        Some("boolean") => Type::Boolean,
        Some("array") => Type::list(declared_type(&schema["items"])),
        Some("object") => {
            let properties = schema["properties"].as_object().into_iter().flatten();
            Type::record(properties.map(|(name, property)| (name.as_str(), declared_type(property))))
        }
        _ => Type::Unknown,
    }
}

fn step_type(step: &Step) -> Type {
    let mut fields = vec![("status", Type::Text)];
    if matches!(step.body, Body::Run { .. }) {
        fields.extend([("stdout", Type::Text), ("stderr", Type::Text), ("return_code", Type::Number)]);
    }
    if step.for_each.is_some() {
        fields = vec![("status", Type::Text), ("results", Type::list(Type::record(fields)))];
    }
    Type::record(fields)
}

fn element_type(element: &Value) -> Type {
    match element {
        Value::String(text) if !is_template(text) => Type::Text,
        Value::Number(_) => Type::Number,
        _ => Type::Unknown,
    }
}

/// The purpose of a template's result.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Use {
    /// It becomes a host, an item or a variable of a script.
    Script,
    Other,
}

#[derive(Clone)]
struct Scope<'a> {
    steps: &'a Steps,
    variables: &'a BTreeMap<&'a str, Type>,
    item: Type,
    host_items: Option<HostItems>,
    /// The variables that an `if` around this place reads.
    tested: Vec<String>,
    /// Set below any `if`, which may know by other means that a parameter has a value.
    is_conditional: bool,
}

impl Scope<'_> {
    fn type_of(&self, name: &str) -> Type {
        match self.variables.get(name) {
            _ if name == "item" => self.item.clone(),
            Some(found) if self.tested.iter().any(|tested| tested == name) => found.when_set().clone(),
            found => found.cloned().unwrap_or_default(),
        }
    }

    fn check_step(&self, step: &Step, file: &Place, findings: &mut Findings) {
        let place = file.at(&step.path);
        let mut inner = self.clone();
        if let Some(condition) = &step.condition {
            self.check(condition, Use::Other, &place.at("if"), findings);
            self.check_is_set(condition, "false", &place.at("if"), findings);
            let read = condition.as_str().and_then(|text| names(text).ok()).unwrap_or_default();
            inner.tested.extend(read.variables.into_iter().chain(read.globals));
            inner.is_conditional = true;
        }
        for (key, value) in [("batch", &step.batch), ("max_failures", &step.max_failures), ("retry", &step.retry)] {
            inner.check(value.as_ref().unwrap_or(&Value::Null), Use::Other, &place.at(key), findings);
        }
        if let Some(list) = &step.for_each {
            inner.check(list, Use::Script, &place.at("for_each"), findings);
            inner.check_is_set(list, "[]", &place.at("for_each"), findings);
            inner.item = inner.item_type(list);
            inner.host_items = HostItems::of(list, self.steps);
        }
        match &step.body {
            Body::Run { fields, .. } => {
                fields.iter().for_each(|(key, value)| inner.check(value, Use::Script, &place.at(key), findings));
            }
            Body::Action { input, keys: [_, key], .. } => inner.check(input, Use::Other, &place.at(key), findings),
            Body::Steps(_) => step.nested().for_each(|step| inner.check_step(step, file, findings)),
            Body::Unknown => {}
        }
    }

    fn item_type(&self, list: &Value) -> Type {
        match list {
            Value::String(text) => review(text, &|name| self.type_of(name)).result.element(),
            Value::Array(elements) => Type::list_of(elements.iter().map(element_type)).element(),
            _ => Type::Unknown,
        }
    }

    /// Reports a key that needs a value, and that is only an optional parameter.
    fn check_is_set(&self, value: &Value, fallback: &str, place: &Place, findings: &mut Findings) {
        let name = value.as_str().and_then(single_expression).unwrap_or_default();
        if matches!(self.type_of(name), Type::Optional(_)) {
            let message = format!(
                "The step fails if the parameter \"{name}\" has no value. Make it required, give it a default, or add \
                 | default({fallback})."
            );
            findings.hint(Code::UnsetParameter, place.word(name), message);
        }
    }

    fn check(&self, value: &Value, purpose: Use, place: &Place, findings: &mut Findings) {
        each_template(value, place, &mut |text, place| {
            for remark in review(text, &|name| self.type_of(name)).remarks {
                self.report(&remark, purpose, place, findings);
            }
            let known = Known { steps: self.steps, items: self.host_items, type_of: &|name| self.type_of(name) };
            fixed_tests::check(text, &known, place, findings);
        });
    }

    fn report(&self, remark: &Remark, purpose: Use, place: &Place, findings: &mut Findings) {
        let word = remark.subject.as_deref().unwrap_or_default();
        let name = remark.subject.as_ref().map_or_else(|| "a value".to_owned(), |subject| format!("\"{subject}\""));
        let give_value = "Make it required, give it a default, or add | default(…).";
        let (severity, code, message) = match remark.mistake {
            Mistake::OrdersText => (
                Severity::Error,
                Code::TypeMismatch,
                format!("Text from {name} can't be ordered against a number. Convert it with | int or | float."),
            ),
            Mistake::OrdersCollection => (
                Severity::Error,
                Code::TypeMismatch,
                format!(
                    "A list or mapping from {name} can't be ordered against a number. Count its items with | length."
                ),
            ),
            Mistake::NeverEqual => (
                Severity::Warning,
                Code::TypeMismatch,
                format!(
                    "Text never equals a number or a boolean, so this comparison doesn't depend on {name}. Convert the text \
                     with | int, or compare it with text."
                ),
            ),
            Mistake::OrdersDigits => (
                Severity::Hint,
                Code::TypeMismatch,
                format!(
                    "Text from {name} is ordered letter by letter, so '9' is greater than '10'. For numbers, use | int."
                ),
            ),
            Mistake::PrintsBoolean if purpose == Use::Script => (
                Severity::Hint,
                Code::TypeMismatch,
                format!("Inside a text, {name} becomes True or False. For true or false, add | lower."),
            ),
            Mistake::PrintsBoolean => return,
            Mistake::OrdersUnset => (
                Severity::Hint,
                Code::UnsetParameter,
                format!("This comparison fails if the parameter {name} has no value. {give_value}"),
            ),
            Mistake::PrintsUnset => (
                if purpose == Use::Script && !self.is_conditional { Severity::Warning } else { Severity::Hint },
                Code::UnsetParameter,
                format!("Without a value, the parameter {name} becomes the word None in this text. {give_value}"),
            ),
            Mistake::AlwaysDefined => (
                Severity::Warning,
                Code::UnsetParameter,
                format!(
                    "The parameter {name} is defined even without a value. Test it with \"is none\" or \"is not none\"."
                ),
            ),
        };
        findings.add(severity, code, place.word(word), message);
    }
}
