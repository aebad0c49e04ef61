//! The functions of workflows for Jinja: globals, and filters of the same names.

use std::sync::Arc;

use minijinja::value::{Kwargs, Rest, Tuple, ValueKind};
use minijinja::{Environment, Error, State, Value as Jinja};
use pycompat::json::error_message;
use serde_json::Value;

use super::scope::{
    MistralFunction, Scope, find_key, is_completed, is_failure, item_field, missing_key, undefined_variable,
};
use super::template::Template;
use crate::error::{RawEvalError, parse_json, raised};
use crate::jinja::arguments::{Args, bind, bind_to, not_none, required};
use crate::jinja::limits::charge;
use crate::jinja::lookups::{Lookup, Lookups};
use crate::jinja::unparsed::data_to_jinja;
use crate::jinja::values::{copy_to_jinja, defined, from_jinja, text, to_jinja};
use crate::placeholder;
use crate::variables::Data;

/// Filters that are functions too, with the name of the parameter that such a filter applies to.
const FILTERS: [(&str, &str); 3] = [
    ("path", "basename dirname"),
    ("seconds", "to_human_time_from_seconds"),
    (
        "value",
        "regex_match regex_search regex_replace regex_substring version_compare version_more_than version_less_than \
         version_equal version_match version_bump_major version_bump_minor version_bump_patch version_strip_patch \
         use_none to_json_string json_dump from_json_string json_parse json_escape jsonpath_query to_yaml_string \
         yaml_dump from_yaml_string yaml_parse json shell_quote shell_words",
    ),
];

/// Returns `true` for a function that is also a filter, which applies to its first argument.
pub(super) fn is_filter(function: &str) -> bool {
    FILTERS.iter().flat_map(|(_, names)| names.split(' ')).any(|name| name == function)
}

/// Adapts the environment of parameter templates to workflows.
pub(super) fn register(env: &mut Environment<'_>) {
    for name in ["decrypt_kv", "to_complex"] {
        env.remove_filter(name);
    }
    for (parameter, names) in FILTERS {
        for name in names.split(' ') {
            env.add_function(name, move |state: &mut State<'_, '_>, args: Args| {
                let args = value_first(parameter, args)?;
                placeholder::check_filter(name, args.first().and_then(Jinja::as_str))?;
                state.apply_filter(name, &args)
            });
        }
    }
    env.add_filter(super::host_lists::FILTER, super::host_lists::split);
    env.add_filter("json", json);
    env.add_filter("zip", zip);
    env.add_function("zip", zip);
    env.add_filter("st2kv", |_: Rest<Jinja>| -> Result<Jinja, Error> {
        Err(raised("TypeError", "st2kv_() missing 1 required positional argument: 'key'"))
    });
}

/// Arranges a function's arguments for the filter of the same name, which takes the value of `parameter` first.
fn value_first(parameter: &str, args: Args) -> Result<Vec<Jinja>, Error> {
    let mut args = args.into_values();
    if args.first().is_some_and(|first| !first.is_kwargs()) {
        return Ok(args);
    }
    let named = Kwargs::try_from(args.pop().unwrap_or_default())?;
    let value = named.has(parameter).then(|| named.get(parameter)).transpose()?;
    args.push(required(value, parameter)?);
    let others = named.args().filter(|name| *name != parameter);
    let others =
        others.map(|name| named.get::<Jinja>(name).map(|value| (name, value))).collect::<Result<Vec<_>, _>>()?;
    if !others.is_empty() {
        args.push(Kwargs::from_iter(others).into());
    }
    Ok(args)
}

fn json(value: &Jinja) -> Result<Jinja, Error> {
    let Some(source) = value.as_str() else {
        if value.kind() == ValueKind::Map {
            return Ok(value.clone());
        }
        return Err(raised("TypeError", "Given object is not typeof string."));
    };
    let parsed = parse_json(source, |error| raised("JSONDecodeError", error_message(source, &error)))?;
    Ok(to_jinja(&parsed))
}

fn zip(lists: Rest<Jinja>, kwargs: Kwargs) -> Result<Jinja, Error> {
    let pad = kwargs.get::<Option<Jinja>>("pad")?.unwrap_or_else(|| Jinja::from(()));
    kwargs.assert_all_used()?;
    if let [only] = lists.as_slice() {
        return Ok(only.clone());
    }
    // A text has at most as many characters as bytes.
    let length = |list: &Jinja| list.as_str().map_or_else(|| list.len().unwrap_or(0), str::len);
    let cells = lists.iter().map(length).max().unwrap_or(0).saturating_mul(lists.len() + 1);
    charge(cells.saturating_mul(2 * size_of::<Jinja>()))?;
    let mut columns: Vec<Vec<Jinja>> = Vec::new();
    for list in lists.iter() {
        columns.push(if list.is_none() { Vec::new() } else { list.try_iter()?.collect() });
    }
    let longest = columns.iter().map(Vec::len).max().unwrap_or(0);
    let row = |at: usize| {
        let cells = columns.iter().map(|column| column.get(at).unwrap_or(&pad).clone());
        Jinja::from(Tuple::from(cells.collect::<Vec<_>>()))
    };
    Ok(Jinja::from((0..longest).map(row).collect::<Vec<_>>()))
}

/// Looks up data of the workflow. Until the answer is known, the evaluation ends here: a wrong value could lead it to
/// other look-ups, or to work without end.
fn find(lookups: &Lookups, lookup: Lookup) -> Result<Jinja, Error> {
    let answer = lookups.find(lookup).ok_or_else(|| raised("RuntimeError", "not answered yet"))?;
    match Data::from(&answer?) {
        Data::Parsed(value) => copy_to_jinja(value),
        unparsed => Ok(data_to_jinja(unparsed)),
    }
}

fn optional_text(value: Option<&Jinja>) -> Option<String> {
    value.filter(|value| !value.is_none()).map(text).filter(|text| !text.is_empty())
}

fn route(value: Option<Jinja>) -> Option<u32> {
    value.and_then(|value| u32::try_from(value).ok())
}

/// Returns the function of this name, if it is one that reads the scope.
pub(super) fn function(name: &str, scope: &Scope<'_>, template: &Template, lookups: &Arc<Lookups>) -> Option<Jinja> {
    if scope.is_steps() {
        let value = match name {
            "steps" => Some(scope.steps(template.steps())),
            "item" if scope.item.is_some() => scope.item.map(Into::into),
            _ => scope.tasks.variable(name),
        };
        if value.is_some() || !super::steps::FUNCTIONS.contains(&name) {
            return value.map(|value| template.variable(data_to_jinja(Data::from(&value))));
        }
    }
    let lookups = lookups.clone();
    if let Some(function) = scope.find_mistral_function(name) {
        return Some(Jinja::from_function(move |args: Args| call_mistral(function, &lookups, args)));
    }
    Some(match name {
        "_" if scope.is_mistral() => match scope.item {
            Some(item) => template.variable(to_jinja(item)),
            None => variables(scope, template),
        },
        older if scope.function_name(older) != older => {
            let name = scope.function_name(older).to_owned();
            Jinja::from_function(move |state: &mut State<'_, '_>, args: Args| {
                state.apply_filter(&name, &value_first("value", args)?)
            })
        }
        "ctx" => context(scope, template),
        "result" => constant(scope.result().map(|result| template.variable(data_to_jinja(result)))),
        "succeeded" => constant(scope.current_is(|status| status == "succeeded").map(Jinja::from)),
        "failed" => constant(scope.current_is(is_failure).map(Jinja::from)),
        "completed" => constant(scope.current_is(is_completed).map(Jinja::from)),
        "item" => {
            let item = scope.whole_item().clone();
            let whole = template.variable(to_jinja(&item));
            Jinja::from_function(move |args: Args| {
                let [key] = bind(["key"], args.0)?;
                let Some(key) = optional_text(key.as_ref()) else { return Ok(whole.clone()) };
                item_field(&item, &key)?;
                whole.get_attr(&key)
            })
        }
        "task_status" => Jinja::from_function(move |args: Args| {
            let [task, at] = bind(["task_id", "route"], args.0)?;
            let task = required(task, "task_id")?;
            defined(&task)?;
            find(&lookups, Lookup::TaskStatus(text(&task), route(at)))
        }),
        "task" => Jinja::from_function(move |args: Args| {
            let [task, at] = bind(["task_id", "route"], args.0)?;
            find(&lookups, Lookup::TaskRecord(optional_text(task.as_ref()), route(at)))
        }),
        "st2kv" => Jinja::from_function(move |args: Args| key(&lookups, args)),
        // StackStorm lacks the functions below, so templates may use their names for variables that aren't always set.
        _ if !template.can_call(name) => return None,
        "outcome" => Jinja::from_function(move || find(&lookups, Lookup::Outcome)),
        "callback_url" => Jinja::from_function(move |args: Args| {
            let [name] = bind(["name"], args.0)?;
            let name = required(name, "name")?;
            defined(&name)?;
            find(&lookups, Lookup::CallbackUrl(text(&name)))
        }),
        "config" => Jinja::from_function(move |args: Args| {
            let [key] = bind(["key"], args.0)?;
            key.as_ref().map(defined).transpose()?;
            find(&lookups, Lookup::Config(key.as_ref().map(text)))
        }),
        _ => return None,
    })
}

/// Calls a function that only Mistral has.
fn call_mistral((name, parameters): MistralFunction, lookups: &Lookups, args: Args) -> Result<Jinja, Error> {
    let mut given = vec![None; parameters.len()];
    bind_to(&mut given, parameters, args.0)?;
    let argument = |given: Option<Jinja>| given.map_or(Ok(Value::Null), |given| from_jinja(&given));
    let mut arguments = given.into_iter().map(argument).collect::<Result<Vec<_>, _>>()?;
    if name == "uuid" {
        arguments.push(lookups.count_call().into());
    }
    find(lookups, Lookup::MistralFunction(name, arguments))
}

/// Evaluates `st2kv(key, decrypt, default)`.
fn key(lookups: &Lookups, args: Args) -> Result<Jinja, Error> {
    let [key, decrypt, default] = bind(["key", "decrypt", "default"], args.0)?;
    let key = required(key, "key")?;
    let Some(name) = key.as_str() else {
        defined(&key)?;
        return Err(raised("TypeError", "Given key is not typeof string."));
    };
    let decrypt = match decrypt {
        None => false,
        Some(flag) if flag.kind() == ValueKind::Bool => flag.is_true(),
        Some(_) => return Err(raised("TypeError", "Decrypt parameter is not typeof bool.")),
    };
    let stored = find(lookups, Lookup::Key { request: find_key(name), decrypt })?;
    if stored.is_none() { default.ok_or_else(|| missing_key(name).into()) } else { Ok(stored) }
}

fn constant(value: Result<Jinja, RawEvalError>) -> Jinja {
    Jinja::from_function(move || value.clone().map_err(Error::from))
}

/// Returns a mapping of the visible variables that the template reads.
fn variables(scope: &Scope<'_>, template: &Template) -> Jinja {
    let is_read = |name: &String| template.only.as_ref().is_none_or(|only| only.contains(name));
    let wanted = scope.visible().filter(|(name, _)| is_read(name));
    template.variable(Jinja::from_pairs(wanted.map(|(name, value)| (name.as_str(), data_to_jinja(value)))))
}

fn context(scope: &Scope<'_>, template: &Template) -> Jinja {
    let visible = variables(scope, template);
    Jinja::from_function(move |args: Args| {
        let [key] = bind(["key"], args.0)?;
        let Some(key) = not_none(key) else { return Ok(visible.clone()) };
        defined(&key)?;
        let name = text(&key);
        if name.is_empty() {
            return Ok(visible.clone());
        }
        match visible.get_item(&key) {
            Ok(value) if !value.is_undefined() => Ok(value),
            _ => Err(undefined_variable(&name).into()),
        }
    })
}
