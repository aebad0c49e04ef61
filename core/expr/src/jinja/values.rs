//! Conversion between JSON and MiniJinja's values, and their text as Python prints it.

use std::fmt::{self, Write as _};
use std::sync::Arc;

use budget::Budget;
use budget::json::{FIELD_BYTES, OBJECT_BYTES, VALUE_BYTES, footprint};
use minijinja::value::{Enumerator, Object, ObjectRepr, Serde, ValueKind};
use minijinja::{Error, Value as Jinja};
use serde_json::{Map, Value};

use super::guards::check_printable;
use super::limits::{charge, reject_text};
use crate::error::{WAY_OUT, failed};

/// Maximum nesting of a value that is converted to JSON or text.
const MAX_DEPTH: usize = 128;
/// Size in bytes at which writing a text stops. The rendering then fails.
const MAX_TEXT: usize = 17 << 20;

/// Group that the filter `groupby` returns. Python prints it as a tuple.
#[derive(Debug)]
pub(crate) struct Group {
    pub(crate) key: Jinja,
    pub(crate) list: Jinja,
}

impl Object for Group {
    fn repr(self: &Arc<Self>) -> ObjectRepr {
        ObjectRepr::Seq
    }

    fn get_value(self: &Arc<Self>, key: &Jinja) -> Option<Jinja> {
        match (key.as_usize(), key.as_str()) {
            (Some(0), _) | (_, Some("grouper")) => Some(self.key.clone()),
            (Some(1), _) | (_, Some("list")) => Some(self.list.clone()),
            _ => None,
        }
    }

    fn enumerate(self: &Arc<Self>) -> Enumerator {
        Enumerator::Seq(2)
    }

    fn render(self: &Arc<Self>, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&text(&Jinja::from_dyn_object(self.clone())))
    }
}

/// Converts a JSON value to one of MiniJinja.
pub(crate) fn to_jinja(value: &Value) -> Jinja {
    super::placeholders::on_read(value);
    Jinja::from(Serde(value))
}

/// Like [`to_jinja`], but charges the copy: for values that a template can ask for again and again.
pub(crate) fn copy_to_jinja(value: &Value) -> Result<Jinja, Error> {
    charge(footprint(value))?;
    Ok(to_jinja(value))
}

/// Converts a value of MiniJinja to JSON, and charges it. Tuples and iterables become arrays, keys become text as in
/// `json.dumps`. Fails for undefined values and functions, and beyond the limits on size and nesting.
pub(crate) fn from_jinja(value: &Jinja) -> Result<Value, Error> {
    charge_expansion(value)?;
    convert_charged(value)
}

/// Charges the memory that a value takes as JSON or text. That can be far more than it takes now: a list may contain a
/// long text or another list many times.
pub(crate) fn charge_expansion(value: &Jinja) -> Result<(), Error> {
    let mut bytes = 0;
    measure(value, 0, Budget::remaining(), &mut bytes)?;
    charge(bytes)
}

/// Adds the size of a value to `bytes`. Stops once that is more than `most`.
fn measure(value: &Jinja, depth: usize, most: usize, bytes: &mut usize) -> Result<(), Error> {
    if depth > MAX_DEPTH {
        return Err(failed(format!("lists and mappings are nested more than {MAX_DEPTH} deep: {WAY_OUT}")));
    }
    *bytes += VALUE_BYTES + value.as_str().map_or(0, str::len);
    let is_map = value.kind() == ValueKind::Map;
    if !is_map && !matches!(value.kind(), ValueKind::Seq | ValueKind::Iterable) {
        return Ok(());
    }
    *bytes += if is_map { OBJECT_BYTES } else { 0 };
    for item in value.try_iter().into_iter().flatten() {
        if *bytes > most {
            break;
        }
        measure(&item, depth + 1, most, bytes)?;
        if is_map {
            // A key takes less than a value.
            *bytes -= VALUE_BYTES - FIELD_BYTES;
            measure(&value.get_item(&item)?, depth + 1, most, bytes)?;
        }
    }
    Ok(())
}

/// Like [`from_jinja`], for a value that [`charge_expansion`] has accepted.
pub(crate) fn convert_charged(value: &Jinja) -> Result<Value, Error> {
    Ok(match defined(value)?.kind() {
        ValueKind::Seq | ValueKind::Iterable => {
            let items = value.try_iter()?.checked().map(|item| convert_charged(&item?));
            Value::Array(items.collect::<Result<_, _>>()?)
        }
        ValueKind::Map => {
            let mut fields = Map::new();
            for key in value.try_iter()? {
                let field = convert_charged(&value.get_item(&key)?)?;
                let name = match key.kind() {
                    ValueKind::None => "null".to_owned(),
                    ValueKind::Bool => text(&key).to_lowercase(),
                    _ => text(&key),
                };
                fields.insert(name, field);
            }
            Value::Object(fields)
        }
        // Datastore nodes stand for their text.
        ValueKind::Plain => Value::String(value.to_string()),
        // Integers of more than 64 bits become floats.
        _ => serde_json::to_value(value).unwrap_or_else(|_| f64::try_from(value.clone()).ok().into()),
    })
}

/// Returns the value, or an error if it is undefined.
pub(crate) fn defined(value: &Jinja) -> Result<&Jinja, Error> {
    if value.is_undefined() {
        // The engine's error for this names the value.
        value.get_attr("")?;
    }
    Ok(value)
}

/// Like [`text`], but an undefined value is an error.
pub(crate) fn input(value: &Jinja) -> Result<String, Error> {
    defined(value).map(text)
}

/// Python's `str()`.
pub(crate) fn text(value: &Jinja) -> String {
    value.as_str().map_or_else(|| repr(value), str::to_owned)
}

/// Python's `repr()`. If the text is too long, the rendering fails when it ends.
pub(crate) fn repr(value: &Jinja) -> String {
    let mut out = String::new();
    let is_printable = check_printable(value).is_ok();
    if is_printable {
        write_repr(&mut out, value, 0);
    }
    if !is_printable || out.len() > MAX_TEXT {
        reject_text();
    }
    out
}

/// Writes like Python's `repr()`, but an undefined value or object at the top level as with `str()`.
fn write_repr(out: &mut String, value: &Jinja, depth: usize) {
    if depth > MAX_DEPTH {
        out.push_str("...");
        return;
    }
    if out.len() > MAX_TEXT {
        return;
    }
    let items = || value.try_iter().into_iter().flatten().enumerate();
    match value.kind() {
        ValueKind::String => pycompat::write_str_repr(out, value.as_str().unwrap_or_default()),
        ValueKind::Number if !value.is_integer() => {
            out.push_str(&pycompat::float_repr(f64::try_from(value.clone()).unwrap_or(f64::NAN)));
        }
        ValueKind::Seq | ValueKind::Iterable if value.len().is_some() => {
            let [open, close] = if is_tuple(value) { ['(', ')'] } else { ['[', ']'] };
            out.push(open);
            for (index, item) in items() {
                out.push_str(if index > 0 { ", " } else { "" });
                write_repr(out, &item, depth + 1);
            }
            if is_tuple(value) && value.len() == Some(1) {
                out.push(',');
            }
            out.push(close);
        }
        ValueKind::Map => {
            out.push('{');
            for (index, key) in items() {
                out.push_str(if index > 0 { ", " } else { "" });
                write_repr(out, &key, depth + 1);
                out.push_str(": ");
                write_repr(out, &value.get_item(&key).unwrap_or_default(), depth + 1);
            }
            out.push('}');
        }
        ValueKind::Undefined if depth > 0 => out.push_str("Undefined"),
        ValueKind::Plain if depth > 0 => pycompat::write_str_repr(out, &value.to_string()),
        _ => {
            let _ = write!(out, "{value}");
        }
    }
}

fn is_tuple(value: &Jinja) -> bool {
    value.is_tuple() || value.downcast_object_ref::<Group>().is_some()
}

/// Name of the Python type, as Python's own messages have it.
pub(crate) fn python_type(value: &Jinja) -> &'static str {
    match type_name(value) {
        "None" => "NoneType",
        name => name.trim_end_matches(" object"),
    }
}

/// Name of the Python type, as Jinja names it in messages.
pub(crate) fn type_name(value: &Jinja) -> &'static str {
    match value.kind() {
        ValueKind::None => "None",
        ValueKind::Bool => "bool object",
        ValueKind::Number if value.is_integer() => "int object",
        ValueKind::Number => "float object",
        ValueKind::String => "str object",
        ValueKind::Bytes => "bytes object",
        ValueKind::Seq if value.is_tuple() => "tuple object",
        ValueKind::Seq | ValueKind::Iterable => "list object",
        _ => "dict object",
    }
}
