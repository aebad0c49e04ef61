//! The marks of a function's result. Those functions that only put their operands together keep the place of each.

use model::origin::{Composition, Form, Marks, Signs};
use serde_json::Value;

use super::rearranging;
use crate::workflow::host_lists;

#[derive(Debug)]
pub(super) struct Operand<'t> {
    pub value: Value,
    pub marks: Marks,
    /// The name under which it is passed.
    pub label: Option<&'t str>,
}

pub(super) fn marks(function: &str, mut operands: Vec<Operand<'_>>, result: &Value) -> Marks {
    let located = match result {
        Value::String(text) => compose(function, &operands).and_then(|composed| composed.into_marks(text)),
        Value::Array(items) if function == "+" => concatenate(&operands, items),
        Value::Array(_) if function == host_lists::FILTER => operands.first().and_then(split_hosts),
        Value::Object(_) if function == "+" => merge(&operands, result),
        Value::Array(_) | Value::Object(_) => rearranging::marks(function, &operands, result),
        _ => None,
    };
    // A user can choose their text so that the filter replaces its start with a dash. That dash counts as theirs.
    if matches!(function, "replace" | "regex_replace")
        && result.as_str().is_some_and(|text| text.starts_with('-'))
        && let Some(text) = operands.first_mut()
    {
        let with_dash = |form: Form| Form::Computed(form.signs() | Signs::of_text("-"));
        text.marks = text.marks.computed(Some(&text.value)).with_forms(with_dash);
    }
    located.unwrap_or_else(|| match operands.pop() {
        // Without a second operand, the author has added no text.
        Some(only) if operands.is_empty() => only.marks.changed(Some(&only.value)),
        last => operands.into_iter().chain(last).map(|operand| operand.marks.computed(Some(&operand.value))).collect(),
    })
}

/// Returns the marks of each host in a text of which only parts are marked.
fn split_hosts(list: &Operand<'_>) -> Option<Marks> {
    let text =
        list.value.as_str().filter(|text| list.marks.spans(text).iter().any(|span| span.range.len() < text.len()))?;
    let of_host = |(at, range): (usize, std::ops::Range<usize>)| {
        let mut host = Composition::default();
        host.push_part(text, range.clone(), &list.marks);
        Some(host.into_marks(&text[range])?.under(&at.to_string()))
    };
    host_lists::ranges(text).enumerate().map(of_host).collect()
}

fn compose(function: &str, operands: &[Operand<'_>]) -> Option<Composition> {
    let mut composed = Composition::default();
    match (function, operands) {
        ("+" | "~" | "concat", all) => all.iter().for_each(|operand| composed.push(&operand.value, &operand.marks)),
        ("join", [list]) => composed = Composition::joined(list.value.as_array()?, &list.marks, "", &Marks::default()),
        ("join", [first, second]) => {
            let (list, separator) = if first.value.is_array() { (first, second) } else { (second, first) };
            composed =
                Composition::joined(list.value.as_array()?, &list.marks, separator.value.as_str()?, &separator.marks);
        }
        ("trim" | "strip", [only]) => {
            let text = only.value.as_str()?;
            let end = text.trim_end().len();
            composed.push_part(text, end - text.trim().len()..end, &only.marks);
        }
        ("replace", [text, old, new]) if text.marks.is_empty() => {
            let parts = Vec::from_iter(text.value.as_str()?.split(old.value.as_str()?).map(Value::from));
            composed = Composition::joined(&parts, &text.marks, new.value.as_str()?, &new.marks);
        }
        ("format" | "percent_format" | "%", [pattern, values @ ..]) if pattern.marks.is_empty() => {
            return format(pattern.value.as_str()?, values, function != "format");
        }
        _ => return None,
    }
    Some(composed)
}

/// Fills `%s`, `%d`, `{}`, `{0}` and `{name}`. With `takes_tuple`, a single list supplies the positional values.
fn format(pattern: &str, values: &[Operand<'_>], takes_tuple: bool) -> Option<Composition> {
    let positional = |at: usize| match values {
        [Operand { value: Value::Array(items), marks, .. }] if takes_tuple => {
            Some((items.get(at)?, marks.member(&at.to_string())))
        }
        _ => values.get(at).map(|operand| (&operand.value, operand.marks.clone())),
    };
    let named = |name: &str| {
        values.iter().find(|operand| operand.label == Some(name)).map(|operand| (&operand.value, operand.marks.clone()))
    };
    let has_percents = takes_tuple || pattern.contains("%s");
    let signs: &[char] = if has_percents { &['%'] } else { &['{', '}'] };
    let mut composed = Composition::default();
    let mut rest = pattern;
    let mut used = 0;
    while let Some(at) = rest.find(signs) {
        composed.push_text(&rest[..at], &Marks::default());
        let (sign, after) = rest[at..].split_at(1);
        if let Some(after) = after.strip_prefix(sign) {
            composed.push_text(sign, &Marks::default());
            rest = after;
            continue;
        }
        let (field, after) =
            if has_percents { ("", after.strip_prefix(['s', 'd'])?) } else { after.split_once('}')? };
        let (value, marks) = match field.parse() {
            Ok(index) => positional(index)?,
            Err(_) if field.is_empty() => positional(used)?,
            Err(_) => named(field)?,
        };
        composed.push(value, &marks);
        used += 1;
        rest = after;
    }
    composed.push_text(rest, &Marks::default());
    Some(composed)
}

fn concatenate(lists: &[Operand<'_>], result: &[Value]) -> Option<Marks> {
    let mut marks = Marks::default();
    let mut items = result.iter().enumerate();
    for list in lists {
        for (index, item) in list.value.as_array()?.iter().enumerate() {
            let (at, _) = items.next().filter(|(_, found)| *found == item)?;
            marks.extend(list.marks.member(&index.to_string()).under(&at.to_string()));
        }
    }
    items.next().is_none().then_some(marks)
}

fn merge(mappings: &[Operand<'_>], result: &Value) -> Option<Marks> {
    let of_entry = |(key, value): (&String, &Value)| {
        let last = mappings.iter().rfind(|mapping| mapping.value.get(key).is_some())?;
        (last.value[key] == *value).then(|| last.marks.entry(key))
    };
    result.as_object()?.iter().map(of_entry).collect()
}
