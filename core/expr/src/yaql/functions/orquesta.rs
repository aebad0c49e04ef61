//! Orquesta's and StackStorm's own functions.

use budget::Budget;
use pycompat::json::error_message;
use serde_json::Value;

use super::collections::python_items;
use super::{
    Argument, Call, Entry, Kind, RawEvalError, YaqlResult, YaqlValue, fail, materialize, no_match, python_str,
};
use crate::jinja::lookups::Lookup;
use crate::workflow::scope::{is_completed, is_failure, item_field};
use crate::workflow::template;

pub(super) const TABLE: &[Entry] = &[
    ("function ctx key:any?=null", |c| match c.take(0) {
        key if key.is_truthy() => c.evaluator.data(c.evaluator.scope.variable(&python_str::to_str(&key))?),
        _ => c.evaluator.visible_variables(),
    }),
    ("function result", |c| c.evaluator.data(c.evaluator.scope.result()?)),
    ("function succeeded", |c| c.evaluator.scope.current_is(|status| status == "succeeded").map(YaqlValue::Bool)),
    ("function failed", |c| c.evaluator.scope.current_is(is_failure).map(YaqlValue::Bool)),
    ("function completed", |c| c.evaluator.scope.current_is(is_completed).map(YaqlValue::Bool)),
    ("function outcome", |c| c.evaluator.copy(&c.evaluator.scope.answer(&Lookup::Outcome)?)),
    ("function task_status taskId:any? route:int?=null", task_status),
    // Earlier releases accepted Python's name of the parameter.
    ("function task_status task_id:any? route:int?=null", task_status),
    ("function task taskId:any?=null route:int?=null", task),
    ("function task task_id:any?=null route:int?=null", task),
    ("function item key:any?=null", |c| {
        let key = Some(c.take(0)).filter(YaqlValue::is_truthy).map(|key| python_str::to_str(&key));
        let item = c.evaluator.scope.whole_item();
        c.evaluator.data(key.map_or(Ok(item), |key| item_field(item, &key))?)
    }),
    ("function st2kv key:any? decrypt:any?=false default:any?=none", |c| {
        let YaqlValue::Text(key) = c.take(0) else {
            return fail("TypeError", "Given key is not typeof string.");
        };
        let YaqlValue::Bool(decrypt) = c.take(1) else {
            return fail("TypeError", "Decrypt parameter is not typeof bool.");
        };
        let default = c.take_given(2).map(|value| to_json(c, value)).transpose()?;
        c.evaluator.copy(&model::Json::from(c.evaluator.scope.key(&key, decrypt, default)?))
    }),
    ("function callback_url name:string", |c| {
        let lookup = Lookup::CallbackUrl(python_str::to_str(&c.take(0)));
        c.evaluator.copy(&c.evaluator.scope.answer(&lookup)?)
    }),
    ("function config key:any?=none", |c| {
        let lookup = Lookup::Config(c.take_given(0).map(|key| python_str::to_str(&key)));
        c.evaluator.copy(&c.evaluator.scope.answer(&lookup)?)
    }),
    ("function json value:any?", |c| match c.take(0) {
        YaqlValue::Text(text) => parse_json(c, &text),
        // As in Orquesta, Python's own mapping is returned as it is; the workflow's data isn't one.
        YaqlValue::Dict(dict) if dict.is_python => Ok(YaqlValue::Dict(dict)),
        _ => fail("TypeError", "Given object is not typeof string."),
    }),
    ("function from_json_string,json_parse value:string", |c| parse_json(c, &c.text(0))),
    ("function zip *args:any? **kwargs:any?", zip),
    // Filters of Jinja. Orquesta gives YAQL the names of their parameters in camel case.
    ("function to_json_string,json_dump value:any? indent:any?=none sortKeys:any?=none separators:any?=none", filter),
    ("function to_yaml_string,yaml_dump value:any? indent:any?=none allowUnicode:any?=none", filter),
    ("function regex_match,regex_search value:any? pattern:any? ignorecase:any?=none", filter),
    ("function regex_replace value:any? pattern:any? replacement:any? ignorecase:any?=none", filter),
    ("function regex_substring value:any? pattern:any? resultIndex:any?=none ignorecase:any?=none", filter),
    (
        "function version_compare,version_more_than,version_less_than,version_equal,version_match \
         value:any? pattern:any?",
        filter,
    ),
    ("function version_bump_major,version_bump_minor,version_bump_patch,version_strip_patch value:any?", filter),
    ("function use_none,json_escape,from_yaml_string,yaml_parse,shell_quote,shell_words value:any?", filter),
    ("function basename,dirname path:any?", filter),
    ("function to_human_time_from_seconds seconds:any?", |c| match c.value(0) {
        Some(YaqlValue::Int(_) | YaqlValue::Float(_)) => filter(c),
        _ => fail("AssertionError", ""),
    }),
    ("function jsonpath_query value:any? query:any?", |c| {
        let is_python = match c.value(0) {
            Some(YaqlValue::Dict(dict)) => dict.is_python,
            Some(YaqlValue::Sequence(sequence)) => sequence.kind == Kind::List,
            _ => false,
        };
        call_filter(c, if is_python { "jsonpath_query" } else { "jsonpath query of frozen data" })
    }),
];

fn task_status(c: &mut Call<'_, '_>) -> YaqlResult {
    let id = python_str::to_str(&c.take(0));
    c.evaluator.copy(&c.evaluator.scope.answer(&Lookup::TaskStatus(id, route(c)))?)
}

fn task(c: &mut Call<'_, '_>) -> YaqlResult {
    let id = Some(c.take(0)).filter(YaqlValue::is_truthy).map(|id| python_str::to_str(&id));
    c.evaluator.copy(&c.evaluator.scope.answer(&Lookup::TaskRecord(id, route(c)))?)
}

fn route(c: &Call<'_, '_>) -> Option<u32> {
    c.int(1).ok().and_then(|route| u32::try_from(route).ok())
}

fn to_json(c: &Call<'_, '_>, value: YaqlValue) -> YaqlResult<Value> {
    materialize(value, c.evaluator)?.to_json()
}

fn parse_json(c: &Call<'_, '_>, text: &str) -> YaqlResult {
    let syntax = |error| RawEvalError::new("JSONDecodeError", error_message(text, &error));
    new_value(c, &crate::error::parse_json(text, syntax)?)
}

/// Returns the result of a Python function as a value and counts its memory.
fn new_value(c: &Call<'_, '_>, value: &Value) -> YaqlResult {
    let value = YaqlValue::from_python(value)?;
    c.evaluator.consume_memory(value.size().weight)?;
    Ok(value)
}

/// Combines lists up to the length of the longest. Null counts as an empty list, and a single list is returned as it
/// is.
fn zip(c: &mut Call<'_, '_>) -> YaqlResult {
    let pad = c.named.iter().find(|(name, _)| &**name == "pad").map_or(YaqlValue::Null, |(_, pad)| pad.clone());
    if c.named.iter().any(|(name, _)| &**name != "pad") {
        return Err(no_match("zip"));
    }
    let mut lists = c.rest_values(0);
    if lists.len() == 1 {
        return Ok(lists.remove(0));
    }
    let mut columns = Vec::new();
    for list in lists {
        columns.push(if matches!(list, YaqlValue::Null) { Vec::new() } else { python_items(c.evaluator, list)? });
    }
    let count = columns.iter().map(Vec::len).max().unwrap_or(0);
    c.evaluator.consume_memory(count.saturating_mul(columns.len() * 32))?;
    let row =
        |at: usize| YaqlValue::tuple(columns.iter().map(|column| column.get(at).unwrap_or(&pad).clone()).collect());
    YaqlValue::list((0..count).map(row).collect::<YaqlResult<_>>()?)
}

/// Calls the Jinja filter of the function's name.
fn filter(c: &mut Call<'_, '_>) -> YaqlResult {
    let name = c.function;
    call_filter(c, name)
}

fn call_filter(c: &mut Call<'_, '_>, name: &str) -> YaqlResult {
    let mut arguments: Vec<Argument> = c.rest(0).collect();
    // The filter has defaults for those after the last one given.
    while arguments.pop_if(|argument| matches!(argument, Argument::Unset)).is_some() {}
    let result = Budget::transient(|| {
        let values = arguments.into_iter().map(|argument| to_json(c, argument.into_value()));
        template::call_filter(name, &values.collect::<YaqlResult<Vec<_>>>()?)
    })?;
    c.evaluator.consume_memory(64)?;
    budget::charge(budget::json::footprint(&result))?;
    new_value(c, &result)
}
