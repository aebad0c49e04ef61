//! Methods of Python's strings and lists that MiniJinja's `pycompat` module lacks.

use budget::Budget;
use minijinja::value::{Tuple, ValueKind};
use minijinja::{Error, ErrorKind, State, Value};
use pycompat::strings;

use crate::error::{failed, raised};
use crate::jinja::arguments::{Args, bind, flag, not_none};
use crate::jinja::guards::{check_method_call, check_printable};
use crate::jinja::limits::{charge, check_time};
use crate::jinja::values::{input, repr, type_name};
use crate::jinja::{mutable, placeholders};

/// Maximum size in bytes of a text that a method or filter returns.
const MAX_TEXT: usize = 16 << 20;
/// Maximum sum of the widths and precisions in a call of `str.format`.
const MAX_FORMATTED: usize = 1 << 20;
/// Size in bytes above which methods of a text check the deadline, since MiniJinja counts each call as one step.
const LARGE: usize = 4_096;
/// Bytes that a part of a text takes in a list, without its characters.
const PART_BYTES: usize = 64;
/// Maximum width for the padding methods.
const MAX_WIDTH: usize = 1 << 16;

/// Calls a method that MiniJinja doesn't know.
pub(crate) fn call_method(
    state: &mut State<'_, '_>,
    value: &Value,
    method: &str,
    args: &[Value],
) -> Result<Value, Error> {
    if let Some(checked) = placeholders::check_method(value, method, args)? {
        return Ok(checked);
    }
    check_method_call(value, method, args)?;
    let ours = match value.as_str() {
        Some(text) => {
            if text.len() > LARGE {
                check_time()?;
            }
            string_method(text, method, args)?
        }
        None if method == "index" && matches!(value.kind(), ValueKind::Seq | ValueKind::Iterable) => {
            let wanted = args.first().cloned().unwrap_or_default();
            state.consume_fuel(value.len().unwrap_or(0) as u64 / 4)?;
            let place = value.try_iter()?.position(|item| item == wanted);
            let place = place.ok_or_else(|| raised("ValueError", format!("{} is not in list", repr(&wanted))))?;
            Some(Value::from(place))
        }
        None => mutable::call_method(state, value, method, args)?,
    };
    match ours {
        Some(result) => Ok(result),
        None => minijinja_contrib::pycompat::unknown_method_callback(state, value, method, args)
            .map_err(|error| if error.kind() == ErrorKind::UnknownMethod { unknown(value, method) } else { error }),
    }
}

/// Returns a method of a value as a function that can be called later.
pub(super) fn bound_method(value: &Value, method: String) -> Value {
    let value = value.clone();
    Value::from_function(move |state: &mut State<'_, '_>, args: Args| {
        call_method(state, &value, &method, &args.into_values())
    })
}

/// Returns the error for an unknown method, with Python's name of the type.
fn unknown(value: &Value, method: &str) -> Error {
    match value.kind() {
        ValueKind::Undefined | ValueKind::Plain => Error::from(ErrorKind::UnknownMethod),
        _ => Error::new(ErrorKind::UnknownMethod, format!("'{}' has no attribute '{method}'", type_name(value))),
    }
}

fn string_method(text: &str, method: &str, args: &[Value]) -> Result<Option<Value>, Error> {
    let first = args.first();
    let word = || first.and_then(Value::as_str).ok_or_else(|| Error::from(ErrorKind::MissingArgument));
    let result = match method {
        // `pycompat` does the formatting, but accepts any width.
        "format" => {
            check_widths(text)?;
            check_keys(text)?;
            // Any field may repeat the longest argument.
            let longest = args.iter().try_fold(0, |longest, arg| check_printable(arg).map(|size| size.max(longest)))?;
            Budget::transient(|| charge(longest.saturating_mul(text.matches('{').count())))?;
            return Ok(None);
        }
        "replace" => {
            let places = first.and_then(Value::as_str).map_or(0, |old| text.matches(old).count());
            let new = args.get(1).and_then(Value::as_str).map_or(0, str::len);
            check_length(text.len().saturating_add(places.saturating_mul(new)))?;
            return Ok(None);
        }
        "join" => {
            let items = first.map(|items| items.try_iter()).transpose()?;
            let mut length = 0;
            for item in items.into_iter().flatten() {
                // An empty item counts too, so that the loop ends.
                length += (check_printable(&item)? + text.len()).max(1);
                check_length(length)?;
            }
            return Ok(None);
        }
        "split" | "rsplit" => {
            let [separator, limit] = bind(["sep", "maxsplit"], args.iter().cloned())?;
            let separator = not_none(separator).map(|separator| input(&separator)).transpose()?;
            if separator.as_deref() == Some("") {
                return Err(failed("empty separator"));
            }
            let limit = limit.map_or(Ok(-1), i64::try_from)?;
            // The remainder counts as a part.
            let most = usize::try_from(limit).map_or(usize::MAX, |limit| limit.saturating_add(1));
            let places = separator
                .as_deref()
                .map_or_else(|| text.matches(strings::is_space).count(), |at| text.matches(at).count());
            check_parts(places.min(most))?;
            strings::split(text, separator.as_deref(), most, method == "rsplit").into_iter().collect()
        }
        // `pycompat` searches all given characters for each one of the text.
        "strip" | "lstrip" | "rstrip" if args.len() == 1 && word().is_ok() => {
            Value::from(strings::strip(text, Some(word()?), (method != "rstrip", method != "lstrip")))
        }
        "splitlines" => {
            let [keep_ends] = bind(["keepends"], args.iter().cloned())?;
            check_lines(text)?;
            strings::lines(text, flag(keep_ends.as_ref())).into_iter().collect()
        }
        "expandtabs" => {
            let [size] = bind(["tabsize"], args.iter().cloned())?;
            let size = size.map_or(Ok(8), |size| width(Some(&size)))?;
            check_length(text.len().saturating_add(text.matches('\t').count().saturating_mul(size)))?;
            Value::from(strings::expand_tabs(text, size))
        }
        "count" => {
            let word = word()?;
            Value::from(section(text, args).map_or(0, |(part, _)| part.matches(word).count()))
        }
        "find" | "rfind" | "index" | "rindex" => {
            let word = word()?;
            let found = section(text, args).and_then(|(part, before)| {
                let at = if method.starts_with('r') { part.rfind(word) } else { part.find(word) }?;
                Some(before + part[..at].chars().count())
            });
            match found {
                Some(at) => Value::from(at),
                None if method.ends_with("find") => Value::from(-1),
                None => return Err(failed("substring not found")),
            }
        }
        "startswith" | "endswith" if args.len() > 1 => {
            let Some((part, _)) = section(text, args) else { return Ok(Some(Value::from(false))) };
            let fits = |affix: &str| if method == "endswith" { part.ends_with(affix) } else { part.starts_with(affix) };
            Value::from(match word() {
                Ok(affix) => fits(affix),
                Err(missing) => first.ok_or(missing)?.try_iter()?.any(|affix| affix.as_str().is_some_and(fits)),
            })
        }
        "zfill" => {
            let missing = width(first)?.saturating_sub(text.chars().count());
            let (sign, digits) = match text.strip_prefix(['-', '+']) {
                Some(digits) => (&text[..1], digits),
                None => ("", text),
            };
            Value::from(format!("{sign}{}{digits}", "0".repeat(missing)))
        }
        "rjust" | "ljust" | "center" => Value::from(padded(text, method, args)?),
        "swapcase" => {
            let swapped = text.chars().flat_map(|c| -> Vec<char> {
                if c.is_uppercase() { c.to_lowercase().collect() } else { c.to_uppercase().collect() }
            });
            Value::from(swapped.collect::<String>())
        }
        "title" => Value::from(title(text)),
        "casefold" => Value::from(text.to_lowercase().replace('ß', "ss")),
        "partition" => parts(text.split_once(word()?), word()?, text, false),
        "rpartition" => parts(text.rsplit_once(word()?), word()?, text, true),
        "removeprefix" => Value::from(text.strip_prefix(word()?).unwrap_or(text)),
        "removesuffix" => Value::from(text.strip_suffix(word()?).unwrap_or(text)),
        _ => return Ok(None),
    };
    Ok(Some(result))
}

pub(super) fn width(value: Option<&Value>) -> Result<usize, Error> {
    let width = value.and_then(Value::as_i64).ok_or_else(|| Error::from(ErrorKind::MissingArgument))?;
    let width = usize::try_from(width).unwrap_or(0);
    if width > MAX_WIDTH { Err(failed(format!("width is more than {MAX_WIDTH}"))) } else { Ok(width) }
}

pub(super) fn padded(text: &str, method: &str, args: &[Value]) -> Result<String, Error> {
    let width = width(args.first())?;
    let fill = args.get(1).and_then(Value::as_str).unwrap_or(" ");
    let missing = width.saturating_sub(text.chars().count());
    let left = match method {
        "rjust" => missing,
        "ljust" => 0,
        // If the padding is uneven, Python puts the extra character on the left when the width is odd.
        _ => missing / 2 + (missing & width & 1),
    };
    Ok(format!("{}{text}{}", fill.repeat(left), fill.repeat(missing - left)))
}

/// Capitalizes letters that don't follow another letter, and lowercases the others.
fn title(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    let mut before = ' ';
    for c in text.chars() {
        if before.is_alphabetic() {
            out.extend(c.to_lowercase())
        } else {
            out.extend(c.to_uppercase())
        }
        before = c;
    }
    out
}

/// Returns the part of a text between the positions in the second and third argument, and its start in characters.
fn section<'a>(text: &'a str, args: &[Value]) -> Option<(&'a str, usize)> {
    let place = |at: usize, default| args.get(at).and_then(Value::as_i64).map_or(default, i128::from);
    strings::section(text, place(1, 0), place(2, i128::MAX))
}

fn parts(found: Option<(&str, &str)>, separator: &str, text: &str, from_end: bool) -> Value {
    let three = match found {
        Some((before, after)) => [before, separator, after],
        None if from_end => ["", "", text],
        None => [text, "", ""],
    };
    Value::from(Tuple::from(three.map(Value::from).to_vec()))
}

/// Methods that can be called on strings, lists and mappings, implemented here or in `pycompat`.
const METHODS: [(ValueKind, &str); 3] = [
    (
        ValueKind::String,
        "capitalize casefold center count endswith expandtabs find format index isalnum isalpha isascii \
         isdigit islower isnumeric isspace isupper join ljust lower lstrip partition removeprefix \
         removesuffix replace rfind rindex rjust rpartition rsplit rstrip split splitlines startswith strip \
         swapcase title upper zfill",
    ),
    (ValueKind::Seq, "append clear copy count extend index insert pop remove reverse sort"),
    (ValueKind::Map, "clear copy get items keys pop popitem setdefault update values"),
];

pub(super) fn is_method(value: &Value, name: &str) -> bool {
    METHODS.iter().any(|(kind, names)| *kind == value.kind() && names.split(' ').any(|known| known == name))
}

/// Fails unless the budget has room to split a text into this number of parts.
pub(super) fn check_parts(count: usize) -> Result<(), Error> {
    Budget::transient(|| charge(count.saturating_mul(PART_BYTES)))
}

/// Like [`check_parts`], for the lines of a text.
pub(super) fn check_lines(text: &str) -> Result<(), Error> {
    check_parts(text.matches(|c| c < ' ' || matches!(c, '\u{85}' | '\u{2028}' | '\u{2029}')).count())
}

pub(super) fn check_length(bytes: usize) -> Result<(), Error> {
    if bytes > MAX_TEXT { Err(failed(format!("the text is longer than {MAX_TEXT} bytes"))) } else { Ok(()) }
}

/// Rejects a field such as `{0[é]}`, on which MiniJinja panics.
fn check_keys(format: &str) -> Result<(), Error> {
    let (mut in_field, mut in_key) = (false, false);
    for character in format.chars() {
        match character {
            ']' => in_key = false,
            _ if in_key && !character.is_ascii() => return Err(failed("a key in a format field must be ASCII")),
            _ if in_key => {}
            // A second brace makes both literal.
            '{' => in_field = !in_field,
            '}' => in_field = false,
            '[' => in_key = in_field,
            _ => {}
        }
    }
    Ok(())
}

/// Returns an error if the widths and precisions in a format exceed [`MAX_FORMATTED`] in total.
fn check_widths(format: &str) -> Result<(), Error> {
    let (fields, _) = format.rsplit_once('}').unwrap_or_default();
    let specifications = fields.split('}').filter_map(|field| field.rsplit(['{', ':']).next());
    let numbers = specifications.flat_map(|specification| specification.split(|c: char| !c.is_ascii_digit()));
    let numbers = numbers.filter(|digits| !digits.is_empty());
    let total = numbers.map(|digits| digits.parse().unwrap_or(usize::MAX)).fold(0, usize::saturating_add);
    if total > MAX_FORMATTED {
        return Err(failed(format!("the widths of a format are more than {MAX_FORMATTED}")));
    }
    Ok(())
}
