//! Validation by draft 4 as in Python's jsonschema: the same keywords in the same order, the same messages, and the
//! same choice of the one error that is reported.

use std::cell::Cell;

use pycompat::{str_repr, to_repr};
use serde_json::Value;

use super::error::{Violation, ViolationKind, quoted};
use super::keywords;
use crate::resource::Object;

/// Maximum depth of nested schemas and of `$ref` loops.
const MAX_DEPTH: usize = 64;
/// Maximum effort of one validation. References can make a small schema check a value any number of times.
const MAX_EFFORT: usize = 128 << 20;
/// Effort of checking a value with a schema. That of a violation is its memory in bytes, and each choice or property
/// that a keyword lists counts as one.
const CHECK_EFFORT: usize = 16;

/// Returns the violations that `check` finds with a validator for `root`, or one that says that it takes too much effort.
pub(super) fn violations(root: &Value, check: impl FnOnce(Validator<'_>) -> Vec<Violation>) -> Vec<Violation> {
    let effort = Cell::new(0);
    let found = check(Validator { root, depth: 0, effort: &effort });
    if effort.get() > MAX_EFFORT {
        return vec![Violation::new(
            "the value and its schema exceed the limit on the work of one validation".to_owned(),
        )];
    }
    found
}

/// Returns the violations of a root schema.
pub(super) fn check_root(schema: &Value, value: &Value) -> Vec<Violation> {
    violations(schema, |validator| validator.check(validator.root, value))
}

/// Checks values against a root schema.
#[derive(Debug, Clone, Copy)]
pub(super) struct Validator<'s> {
    /// Schema in which `$ref`s are resolved.
    root: &'s Value,
    depth: usize,
    effort: &'s Cell<usize>,
}

impl<'s> Validator<'s> {
    pub fn check(self, schema: &'s Value, value: &Value) -> Vec<Violation> {
        if self.effort.get() > MAX_EFFORT {
            return Vec::new();
        }
        let found = self.check_keywords(schema, value);
        let bytes: usize = found.iter().map(|violation| size_of::<Violation>() + violation.message.len()).sum();
        self.effort.set(self.effort.get() + CHECK_EFFORT + bytes);
        found
    }

    fn check_keywords(self, schema: &'s Value, value: &Value) -> Vec<Violation> {
        let Some(keywords) = schema.as_object() else { return Vec::new() };
        if self.depth >= MAX_DEPTH {
            return vec![Violation::new(format!("the schema is nested deeper than {MAX_DEPTH} levels"))];
        }
        let inner = Self { depth: self.depth + 1, ..self };
        if let Some(reference) = keywords.get("$ref") {
            return match reference.as_str().and_then(|reference| resolve(self.root, reference)) {
                Some(target) => inner.check(target, value),
                None => vec![Violation::new(format!("Unresolvable JSON pointer: {}", to_repr(reference)))],
            };
        }
        keywords.iter().flat_map(|(keyword, argument)| inner.keyword(keyword, argument, keywords, value)).collect()
    }

    /// Like [`Self::check`], for the part of the value at `key`.
    pub fn check_nested(self, schema: &'s Value, key: impl ToString, value: &Value) -> Vec<Violation> {
        let mut found = self.check(schema, value);
        for violation in &mut found {
            violation.depth += 1;
            violation.path.push(key.to_string());
        }
        found
    }

    pub fn is_valid(self, schema: &'s Value, value: &Value) -> bool {
        self.check(schema, value).is_empty()
    }

    fn keyword(self, keyword: &str, argument: &'s Value, schema: &'s Object, value: &Value) -> Vec<Violation> {
        let alternatives = argument.as_array().map(Vec::as_slice).unwrap_or_default();
        self.effort.set(self.effort.get() + 1 + argument.as_object().map_or(alternatives.len(), Object::len));
        match (keyword, value) {
            ("properties", Value::Object(fields)) => self.properties(argument, fields),
            ("patternProperties", Value::Object(fields)) => self.pattern_properties(argument, fields),
            ("additionalProperties", Value::Object(fields)) => self.additional_properties(argument, schema, fields),
            ("dependencies", Value::Object(fields)) => self.dependencies(argument, value, fields),
            ("items", Value::Array(items)) => self.items(argument, items),
            ("additionalItems", Value::Array(items)) => self.additional_items(argument, schema, items),
            ("allOf", _) => alternatives.iter().flat_map(|each| self.check(each, value)).collect(),
            ("anyOf", _) => self.any_of(alternatives, value),
            ("oneOf", _) => self.one_of(alternatives, value),
            ("not", _) if self.is_valid(argument, value) => {
                vec![Violation::new(format!("{} is not allowed for {}", to_repr(argument), quoted(value)))]
            }
            // `required` is checked with the parent's `properties`; draft 4's list of names has no meaning in this
            // dialect.
            _ => keywords::violation(keyword, argument, schema, value).into_iter().collect(),
        }
    }

    fn properties(self, argument: &'s Value, fields: &Object) -> Vec<Violation> {
        let check = |(name, schema): (&'s String, &'s Value)| match fields.get(name) {
            Some(field) => self.check_nested(schema, name, field),
            None if schema.get("required") == Some(&Value::Bool(true)) => {
                let message = format!("{} is a required property", str_repr(name));
                vec![Violation {
                    kind: ViolationKind::Missing,
                    depth: 1,
                    field: Some(name.clone()),
                    ..Violation::new(message)
                }]
            }
            None => Vec::new(),
        };
        argument.as_object().into_iter().flatten().flat_map(check).collect()
    }

    fn pattern_properties(self, argument: &'s Value, fields: &Object) -> Vec<Violation> {
        let mut found = Vec::new();
        for (pattern, schema) in argument.as_object().into_iter().flatten() {
            for (name, field) in fields.iter().filter(|(name, _)| keywords::search(pattern, name)) {
                found.extend(self.check_nested(schema, name, field));
            }
        }
        found
    }

    fn additional_properties(self, argument: &'s Value, schema: &Object, fields: &Object) -> Vec<Violation> {
        if !argument.is_object() && argument != &Value::Bool(false) {
            return Vec::new();
        }
        let known = schema.get("properties").and_then(Value::as_object);
        let patterns = schema.get("patternProperties").and_then(Value::as_object);
        let mut extras: Vec<&String> = fields.keys().collect();
        extras.retain(|name| {
            !known.is_some_and(|known| known.contains_key(*name))
                && !patterns.is_some_and(|patterns| patterns.keys().any(|pattern| keywords::search(pattern, name)))
        });
        if argument.is_object() || extras.is_empty() {
            return extras.into_iter().flat_map(|name| self.check_nested(argument, name, &fields[name])).collect();
        }
        let list = |names: &mut Vec<&String>| {
            names.sort_unstable();
            names.iter().map(|name| str_repr(name)).collect::<Vec<_>>().join(", ")
        };
        let (names, is_one) = (list(&mut extras), extras.len() == 1);
        let message = match patterns {
            Some(patterns) => {
                let verb = if is_one { "does" } else { "do" };
                format!("{names} {verb} not match any of the regexes: {}", list(&mut patterns.keys().collect()))
            }
            None => {
                let verb = if is_one { "was" } else { "were" };
                format!("Additional properties are not allowed ({names} {verb} unexpected)")
            }
        };
        vec![Violation { field: Some(extras[0].clone()), ..Violation::new(message) }]
    }

    fn dependencies(self, argument: &'s Value, value: &Value, fields: &Object) -> Vec<Violation> {
        let mut found = Vec::new();
        let dependencies = argument.as_object().into_iter().flatten();
        for (name, dependency) in dependencies.filter(|(name, _)| fields.contains_key(*name)) {
            let Some(names) = dependency.as_array() else {
                found.extend(self.check(dependency, value));
                continue;
            };
            for needed in names.iter().filter(|needed| !needed.as_str().is_some_and(|n| fields.contains_key(n))) {
                let message = format!("{} is a dependency of {}", to_repr(needed), str_repr(name));
                found.push(Violation::new(message));
            }
        }
        found
    }

    fn items(self, argument: &'s Value, items: &[Value]) -> Vec<Violation> {
        let check = |(index, item): (usize, &Value)| {
            let schema = if argument.is_array() { argument.get(index) } else { Some(argument) };
            schema.map(|schema| self.check_nested(schema, index, item)).unwrap_or_default()
        };
        items.iter().enumerate().flat_map(check).collect()
    }

    fn additional_items(self, argument: &'s Value, schema: &Object, items: &[Value]) -> Vec<Violation> {
        let Some(Value::Array(positional)) = schema.get("items") else { return Vec::new() };
        let extra = items.get(positional.len()..).unwrap_or_default();
        if argument.is_object() {
            let extra = extra.iter().zip(positional.len()..);
            return extra.flat_map(|(item, index)| self.check_nested(argument, index, item)).collect();
        }
        if argument != &Value::Bool(false) || extra.is_empty() {
            return Vec::new();
        }
        let names = extra.iter().map(to_repr).collect::<Vec<_>>().join(", ");
        let verb = if extra.len() == 1 { "was" } else { "were" };
        vec![Violation::new(format!("Additional items are not allowed ({names} {verb} unexpected)"))]
    }

    fn any_of(self, alternatives: &'s [Value], value: &Value) -> Vec<Violation> {
        let mut context = Vec::new();
        for schema in alternatives {
            let found = self.check(schema, value);
            if found.is_empty() {
                return found;
            }
            context.extend(found);
        }
        let message = format!("{} is not valid under any of the given schemas", quoted(value));
        vec![Violation { weak: true, context, ..Violation::new(message) }]
    }

    fn one_of(self, alternatives: &'s [Value], value: &Value) -> Vec<Violation> {
        let mut valid = alternatives.iter().filter(|schema| self.is_valid(schema, value));
        let Some(first) = valid.next() else { return self.any_of(alternatives, value) };
        let mut more: Vec<String> = valid.map(to_repr).collect();
        if more.is_empty() {
            return Vec::new();
        }
        more.push(to_repr(first));
        let message = format!("{} is valid under each of {}", quoted(value), more.join(", "));
        vec![Violation { weak: true, ..Violation::new(message) }]
    }
}

/// Resolves a schema that is a `$ref`. Stops after `MAX_DEPTH` references, which must be a loop.
pub fn referenced<'s>(root: &'s Value, schema: &'s Value) -> &'s Value {
    let target = |schema: &&'s Value| resolve(root, schema.get("$ref")?.as_str()?);
    std::iter::successors(Some(schema), target).take(MAX_DEPTH + 1).last().unwrap_or(schema)
}

/// Resolves references within the schema only, so there is no I/O.
fn resolve<'s>(root: &'s Value, reference: &str) -> Option<&'s Value> {
    root.pointer(reference.strip_prefix('#')?)
}
