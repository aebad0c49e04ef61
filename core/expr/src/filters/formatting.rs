//! Filters for `%` formatting, attributes and XML attributes.

use minijinja::value::{Kwargs, Rest, ValueKind};
use minijinja::{Error, State, Value};

use super::builtin::escaped;
use super::methods::{bound_method, check_length, is_method, padded};
use crate::error::{failed, raised};
use crate::jinja::arguments::{Args, bind, required};
use crate::jinja::guards::check_printable;
use crate::jinja::mutable::is_mapping;
use crate::jinja::values::{defined, input, repr, text, type_name};

/// The filter `format`: like the operator `%`, with positional or keyword arguments.
pub(super) fn format(
    state: &mut State<'_, '_>,
    format: &Value,
    args: Rest<Value>,
    kwargs: Kwargs,
) -> Result<Value, Error> {
    let names: Vec<String> = kwargs.args().map(str::to_owned).collect();
    if names.is_empty() {
        return printed(state, &input(format)?, args.0, true);
    }
    if !args.is_empty() {
        return Err(failed("can't handle positional and keyword arguments at the same time"));
    }
    let fields = names.into_iter().map(|name| kwargs.get::<Value>(&name).map(|value| (name, value)));
    let fields = Value::from_pairs(fields.collect::<Result<Vec<_>, _>>()?);
    printed(state, &input(format)?, vec![fields], false)
}

/// The operator `%` of strings.
pub(super) fn percent_format(state: &mut State<'_, '_>, format: &Value, operand: &Value) -> Result<Value, Error> {
    let format = input(format)?;
    if operand.is_tuple() {
        return printed(state, &format, operand.try_iter()?.collect(), true);
    }
    // A mapping or list may remain unused in Python.
    let all = !matches!(operand.kind(), ValueKind::Map | ValueKind::Seq);
    printed(state, &format, vec![operand.clone()], all)
}

/// Formats like Python's `%`. Conversions take an argument each, or a field of the first if they have a name. If `all`
/// is set, an unused argument is an error.
fn printed(state: &mut State<'_, '_>, format: &str, args: Vec<Value>, all: bool) -> Result<Value, Error> {
    let mut out = String::with_capacity(format.len());
    let mut next = args.iter();
    let mut rest = format;
    while let Some((before, conversion)) = rest.split_once('%') {
        out.push_str(before);
        let named = conversion.strip_prefix('(').and_then(|conversion| conversion.split_once(')'));
        let (name, conversion) = named.map_or((None, conversion), |(name, conversion)| (Some(name), conversion));
        let end = conversion.find(|c: char| c == '%' || c.is_ascii_alphabetic() && !matches!(c, 'h' | 'l' | 'L'));
        let end = end.ok_or_else(|| failed("incomplete format"))?;
        // Python ignores the size of a number, as in `%ld`.
        let (options, letter) = (conversion[..end].trim_end_matches(['h', 'l', 'L']), &conversion[end..=end]);
        rest = &conversion[end + 1..];
        if letter == "%" {
            out.push('%');
            continue;
        }
        let arg = match name {
            Some(name) => args.first().map(|fields| fields.get_item(&Value::from(name))).transpose()?,
            None => next.next().cloned(),
        };
        let arg = arg.ok_or_else(|| failed("not enough arguments for format string"))?;
        match letter {
            "s" => out.push_str(&aligned(&input(&arg)?, options)?),
            "r" => out.push_str(&aligned(&repr(defined(&arg)?), options)?),
            // MiniJinja panics on a key that isn't ASCII.
            _ if !options.is_ascii() => return Err(failed("unsupported format character")),
            _ => {
                let number = Value::from(format!("%{options}{letter}"));
                check_printable(&arg)?;
                out.push_str(&text(&minijinja::filters::format(state, &number, Rest(vec![arg.into()]))?));
            }
        }
        check_length(out.len())?;
    }
    if all && next.next().is_some() {
        return Err(failed("not all arguments converted during string formatting"));
    }
    Ok(Value::from(out + rest))
}

/// Formats text with the width and precision of `%-8.3s`, in characters.
fn aligned(text: &str, options: &str) -> Result<String, Error> {
    let size = options.trim_start_matches(['-', '+', ' ', '#', '0']);
    let (width, precision) = size.split_once('.').map_or((size, None), |(width, precision)| (width, Some(precision)));
    let number = |digits: &str| match digits {
        "" => Ok(0),
        digits => digits.parse::<usize>().map_err(|_| failed("unsupported format")),
    };
    let length = precision.map_or(Ok(usize::MAX), number)?;
    let text: String = text.chars().take(length).collect();
    padded(&text, if options.contains('-') { "ljust" } else { "rjust" }, &[Value::from(number(width)?)])
}

/// Returns an attribute. For a string, list or mapping, that is a method, which can be called.
pub(super) fn attr(value: &Value, args: Args) -> Result<Value, Error> {
    let [name] = bind(["name"], args.0)?;
    let name = required(name, "name")?;
    let method = name.as_str().filter(|name| is_method(value, name)).map(str::to_owned);
    match method {
        Some(method) => Ok(bound_method(value, method)),
        // The keys of a mapping are no attributes.
        None if is_mapping(value) => Ok(Value::UNDEFINED),
        None => minijinja::filters::attr(value, &name),
    }
}

/// Writes a mapping as the attributes of an XML element, leaving out nulls and undefined values.
pub(super) fn xmlattr(value: &Value, args: Args) -> Result<String, Error> {
    let [autospace] = bind(["autospace"], args.0)?;
    if value.kind() != ValueKind::Map {
        let owner = type_name(value);
        return Err(raised("AttributeError", format!("'{owner}' has no attribute 'items'")));
    }
    check_printable(value)?;
    let mut written = Vec::new();
    for key in value.try_iter()? {
        let field = value.get_item(&key)?;
        if field.is_none() || field.is_undefined() {
            continue;
        }
        let key = text(&key);
        if key.contains(|c: char| c.is_ascii_whitespace() || matches!(c, '/' | '>' | '=')) {
            let message = format!("Invalid character in attribute name: {}", pycompat::str_repr(&key));
            return Err(raised("ValueError", message));
        }
        written.push(format!("{}=\"{}\"", escaped(&key), escaped(&text(&field))));
    }
    let before = if autospace.is_none_or(|space| space.is_true()) && !written.is_empty() { " " } else { "" };
    Ok(format!("{before}{}", written.join(" ")))
}
