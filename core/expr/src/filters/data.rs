//! Filters for JSON, YAML and JSONPath.

use budget::Budget;
use minijinja::{Environment, Error, Value};
use pycompat::json::Style;
use pycompat::yaml;

use super::methods::check_length;
use crate::error::{failed, parse_json};
use crate::jinja::arguments::{Args, bind, flag, not_none, required};
use crate::jinja::limits::charge;
use crate::jinja::values::{copy_to_jinja, from_jinja, input, text, to_jinja};
use crate::jsonpath::JsonPath;

pub(super) fn register(env: &mut Environment<'_>) {
    // Called by YAQL only; templates can't spell this name.
    env.add_filter("jsonpath query of frozen data", |value: &Value, query: &str| matches(value, query, true));
    // Orquesta's names for the same filters.
    env.add_filter("json_dump", to_json_string);
    env.add_filter("json_parse", from_json_string);
    env.add_filter("yaml_dump", to_yaml_string);
    env.add_filter("yaml_parse", from_yaml_string);
}

/// Applies the options of `to_json_string`; a null counts as missing.
fn with_options(mut style: Style, [indent, sort, separators]: [Option<Value>; 3]) -> Result<Style, Error> {
    if let Some(indent) = not_none(indent) {
        let indent = indent.as_usize().filter(|indent| *indent <= 64);
        style = style.indented(indent.ok_or_else(|| failed("indent must be small"))?);
    }
    if let Some(separators) = not_none(separators) {
        style.item_separator = text(&separators.get_item_by_index(0)?).into();
        style.key_separator = text(&separators.get_item_by_index(1)?).into();
    }
    Ok(Style { sort_keys: flag(sort.as_ref()), ..style })
}

/// Writes a value as JSON. The engine charges the text when the filter returns it.
fn write_json(style: &Style, value: &Value) -> Result<String, Error> {
    Budget::transient(|| {
        let value = from_jinja(value)?;
        charge(style.layout_bytes(&value))?;
        Ok(style.write(&value))
    })
}

pub(super) fn to_json_string(value: &Value, args: Args) -> Result<String, Error> {
    let compact = Style { item_separator: ",".into(), ..Style::default() };
    let options = bind(["indent", "sort_keys", "separators"], args.0)?;
    write_json(&with_options(compact, options)?, value)
}

/// Jinja2's filter: sorts keys and escapes the characters that are special in HTML.
pub(super) fn tojson(value: &Value, args: Args) -> Result<Value, Error> {
    let [indent] = bind(["indent"], args.0)?;
    let style = with_options(Style::default(), [indent, Some(Value::from(true)), None])?;
    let plain = write_json(&style, value)?;
    check_length(plain.len())?;
    let safe = plain.replace('<', "\\u003c").replace('>', "\\u003e").replace('&', "\\u0026");
    Ok(Value::from_safe_string(safe.replace('\'', "\\u0027")))
}

pub(super) fn from_json_string(value: &Value) -> Result<Value, Error> {
    Ok(to_jinja(&parse_json(&input(value)?, failed)?))
}

pub(crate) fn to_complex(value: &Value) -> Result<String, Error> {
    write_json(&Style::default(), value)
}

/// As in StackStorm, quotes at the end of the text itself are lost too.
pub(super) fn json_escape(value: &Value) -> Result<String, Error> {
    Ok(to_complex(value)?.trim_matches('"').to_owned())
}

pub(super) fn to_yaml_string(value: &Value, args: Args) -> Result<String, Error> {
    let [indent, unicode] = bind(["indent", "allow_unicode"], args.0)?;
    let indent = not_none(indent).and_then(|indent| indent.as_usize()).unwrap_or(2);
    let allow_unicode = unicode.is_none_or(|allow| allow.is_true());
    let style = yaml::Style { indent, allow_unicode, sort_keys: true, ..yaml::Style::default() };
    Budget::transient(|| {
        let value = from_jinja(value)?;
        charge(style.layout_bytes(&value))?;
        Ok(style.write(&value))
    })
}

pub(super) fn from_yaml_string(value: &Value) -> Result<Value, Error> {
    let parsed = yaml::load(&input(value)?).map_err(failed)?;
    Ok(to_jinja(&parsed))
}

/// Returns a list of all matches, or `none` if there are none.
pub(super) fn jsonpath_query(value: &Value, args: Args) -> Result<Value, Error> {
    let [query] = bind(["query"], args.0)?;
    matches(value, &input(&required(query, "query")?)?, false)
}

fn matches(value: &Value, query: &str, frozen: bool) -> Result<Value, Error> {
    let path = JsonPath::parse(query).map_err(failed)?;
    let root = Budget::transient(|| from_jinja(value))?;
    let found = if frozen { path.find_frozen(&root) } else { path.find(&root) };
    if found.is_empty() {
        return Ok(Value::from(()));
    }
    found.into_iter().map(|value| copy_to_jinja(&value)).collect::<Result<Vec<_>, _>>().map(Value::from)
}
