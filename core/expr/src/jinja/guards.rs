//! Checks in front of the work for which MiniJinja consumes fuel only afterwards, or not at all.
//!
//! A list can contain a long text or another list many times at no cost. The operators `~` and `in` and some of
//! MiniJinja's filters print such a value before they know its size, comparisons and keys visit all of it in one step,
//! and constant lists are repeated and compared while a template is compiled. [`rewrite`] sends these operands through
//! [`check_printable`], which also keeps them from being constants.

use std::ops::Range;

use minijinja::value::ValueKind;
use minijinja::{Environment, Error, State, Value, filters};

use super::arguments::Args;
use super::limits::{LARGE_BYTES, check_time};
use super::operands::{self, Check};
pub(crate) use super::operands::{Comparison, find_applications, find_inspections};
use super::tokens::{Token, replace_parts, tokens};
use crate::error::RawEvalError;

/// Maximum size in MiB of a list or mapping that is printed or compared.
const MAX_PRINTED_MIB: usize = 16;
/// Bytes that a printed value takes at least, with its separator.
const MIN_VALUE_BYTES: usize = 3;
const MAX_DEPTH: usize = 256;
/// Methods that look for their first argument.
const SEARCHING_METHODS: [&str; 6] = ["count", "get", "index", "pop", "remove", "setdefault"];

pub(super) fn register(env: &mut Environment<'_>) {
    let (printable, searched) = (filter_name(Check::Printable), filter_name(Check::Searched));
    env.add_filter(printable, |list: Value| check_printable(&list.get_item_by_index(0)?).map(|_| list));
    env.add_filter(searched, |list: Value| check_searched(&list.get_item_by_index(0)?).map(|()| list));
    register_comparisons(env, check_compared);
    let printing = [
        ("capitalize", Value::from_function(filters::capitalize)),
        ("lower", Value::from_function(filters::lower)),
        ("safe", Value::from_function(filters::safe)),
        ("striptags", Value::from_function(minijinja_contrib::filters::striptags)),
        ("title", Value::from_function(filters::title)),
        ("upper", Value::from_function(filters::upper)),
    ];
    for (name, filter) in printing {
        env.add_filter(name, move |state: &mut State<'_, '_>, args: Args| {
            let args = args.into_values();
            args.first().map(check_printable).transpose()?;
            filter.call(state, &args)
        });
    }
}

/// Registers the tests that order two values, each of which runs `check` first.
pub(crate) fn register_comparisons(env: &mut Environment<'_>, check: fn(&Value, &Value) -> Result<(), Error>) {
    type Comparison = fn(&Value, &Value) -> bool;
    let comparisons: [(&[&'static str], Comparison); 4] = [
        (&["lt", "lessthan", "<"], minijinja::tests::is_lt),
        (&["le", "<="], minijinja::tests::is_le),
        (&["gt", "greaterthan", ">"], minijinja::tests::is_gt),
        (&["ge", ">="], minijinja::tests::is_ge),
    ];
    for (names, holds) in comparisons {
        for name in names {
            env.add_test(*name, move |a: &Value, b: &Value| check(a, b).map(|()| holds(a, b)));
        }
    }
}

/// Returns the approximate size of a value's text. Fails if it is a list or mapping whose text would be too long.
pub(crate) fn check_printable(value: &Value) -> Result<usize, Error> {
    if value.as_object().is_none() {
        let size = value.as_str().map_or(MIN_VALUE_BYTES, str::len);
        return if size > LARGE_BYTES { check_time().map(|()| size) } else { Ok(size) };
    }
    check_time()?;
    let most = MAX_PRINTED_MIB << 20;
    Ok(most - subtract_text(value, 0, most).ok_or_else(too_long)?)
}

/// Creates the error for a list or mapping that can't be printed.
pub(super) fn too_long() -> RawEvalError {
    RawEvalError::limit(format_args!("the text of a list or mapping is longer than {MAX_PRINTED_MIB} MiB"))
}

/// Returns the bytes that are left of `room` after the text of a value.
fn subtract_text(value: &Value, depth: usize, room: usize) -> Option<usize> {
    let mut room =
        room.checked_sub(MIN_VALUE_BYTES + value.as_str().map_or(0, str::len)).filter(|_| depth < MAX_DEPTH)?;
    if matches!(value.kind(), ValueKind::Seq | ValueKind::Iterable | ValueKind::Map) {
        for item in value.try_iter().into_iter().flatten() {
            room = subtract_text(&item, depth + 1, room)?;
            if value.kind() == ValueKind::Map {
                room = subtract_text(&value.get_item(&item).unwrap_or_default(), depth + 1, room)?;
            }
        }
    }
    Some(room)
}

/// Fails if comparing two values could take too long. The smaller one bounds that work.
pub(crate) fn check_compared(value: &Value, other: &Value) -> Result<(), Error> {
    if value.as_object().is_some() && other.as_object().is_some() { check_printable(value).map(drop) } else { Ok(()) }
}

/// Fails if looking for a value in a text, list or mapping could take too long.
pub(crate) fn check_search(value: &Value, items: &Value) -> Result<(), Error> {
    if value.as_object().is_none() {
        return Ok(());
    }
    check_printable(value)?;
    check_searched(items)
}

/// Fails if a method looks for its argument in the value, and that could take too long.
pub(crate) fn check_method_call(value: &Value, method: &str, args: &[Value]) -> Result<(), Error> {
    args.first().filter(|_| SEARCHING_METHODS.contains(&method)).map_or(Ok(()), |wanted| check_search(wanted, value))
}

/// A search compares with each item of a list, but with few keys of a mapping.
fn check_searched(items: &Value) -> Result<(), Error> {
    if items.kind() == ValueKind::Map || items.as_object().is_none() {
        Ok(())
    } else {
        check_printable(items).map(drop)
    }
}

/// Adds checks to the operands that need one. Returns `None` if there are none.
pub(super) fn rewrite(text: &str) -> Option<String> {
    if !text.contains(['~', '*', '=', '<', '>', '[', ':']) && !text.contains("in") && !text.contains("changed") {
        return None;
    }
    let tokens: Vec<Token<'_>> = tokens(text, false).collect();
    let wrap = |(operand, check): (Range<usize>, Check)| {
        let (start, end) = (tokens[operand.start].start, tokens[operand.end - 1].end());
        // An operand is checked inside a list, because a filter consumes fuel for each byte of a text that passes
        // through it.
        [(start..start, "([".to_owned()), (end..end, format!("]|{})[0]", filter_name(check)))]
    };
    replace_parts(text, operands::find(&tokens).into_iter().flat_map(wrap).collect())
}

const fn filter_name(check: Check) -> &'static str {
    match check {
        Check::Printable => "_checked",
        Check::Searched => "_searched",
    }
}

#[cfg(test)]
mod tests {
    use super::rewrite;

    #[test]
    fn operands_are_found() {
        for marked in [
            "{{ «a» ~ 'b' ~ 1 ~ «c.d[0]|e(«f» ~ «g»)» }} ~ {{ h }}",
            "{{ a + «b * -c» ~ «-d» - e if not «f» ~ «g» not in h else i }}",
            "{% set a = «b.if» ~ «c|in» %}{% if «a is not in b» ~ «c is eq 1» and d %}",
            "{% for a in «b» ~ «recursive» recursive %}",
            "{% for a, b in c if «a» in «b› and not «b.c» not in «d› %}",
            "{{ f(*«a» ~ «b», c={«d» ~ 'e': g[«h» ~ 'i':]}) }}",
            "{{ ««[1]» * 2» == «2 * «(1,)»» == «(([1]))» * 2 }}",
            "{{ (a + b) * c[1, 2] * f(1, 2) * 3 }}",
            "{{ a.b == c.d and e[f] < g and «h|i» != j|k and l|m > 1 and 'n' in o|p and «q» in ['r', 's'] }}",
            "{% if «a» == b or c[«d»] or {«e»: f, 'g': h} or «i + «j»» in «k + l› or loop.changed(«m», 1) %}",
        ] {
            let plain = marked.replace(['«', '»', '›'], "");
            let rewritten = rewrite(&plain).unwrap_or(plain);
            let expected = marked.replace('«', "([").replace('»', "]|_checked)[0]").replace('›', "]|_searched)[0]");
            assert_eq!(rewritten, expected);
        }
    }
}
