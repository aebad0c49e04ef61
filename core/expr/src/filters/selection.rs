//! The filters that select items by a test, and the test `in`. Undefined values have no truth and equal nothing, so they
//! are errors.

use std::borrow::Cow;

use minijinja::value::{Rest, ValueKind};
use minijinja::{Environment, Error, ErrorKind, State, UndefinedBehavior, Value, filters, tests};

use crate::error::failed;
use crate::jinja::arguments::{Args, name_of};
use crate::jinja::guards::check_search;
use crate::jinja::values::defined;

/// Test that the filters apply if they are given none.
const TRUTH: &str = "_truth";

pub(super) fn register(env: &mut Environment<'_>) {
    env.add_filter("select", |state: &mut State<'_, '_>, value: Value, test: Option<Value>, args: Args| {
        filters::select(state, value, Some(test_name(test)?.unwrap_or(Cow::Borrowed(TRUTH))), args)
    });
    env.add_filter("reject", |state: &mut State<'_, '_>, value: Value, test: Option<Value>, args: Args| {
        filters::reject(state, value, Some(test_name(test)?.unwrap_or(Cow::Borrowed(TRUTH))), args)
    });
    env.add_test(TRUTH, is_true);
    env.add_test("in", is_in);
}

pub(super) fn selectattr(
    state: &mut State<'_, '_>,
    value: Value,
    attribute: Value,
    test: Option<Value>,
    args: Args,
) -> Result<Vec<Value>, Error> {
    by_attribute(filters::selectattr, state, value, &attribute, test, args)
}

pub(super) fn rejectattr(
    state: &mut State<'_, '_>,
    value: Value,
    attribute: Value,
    test: Option<Value>,
    args: Args,
) -> Result<Vec<Value>, Error> {
    by_attribute(filters::rejectattr, state, value, &attribute, test, args)
}

type AttributeFilter =
    fn(&mut State<'_, '_>, Value, Cow<'_, str>, Option<Cow<'_, str>>, Args) -> Result<Vec<Value>, Error>;

/// Applies one of MiniJinja's filters, whose error for a missing attribute doesn't name it.
fn by_attribute(
    filter: AttributeFilter,
    state: &mut State<'_, '_>,
    items: Value,
    attribute: &Value,
    test: Option<Value>,
    args: Args,
) -> Result<Vec<Value>, Error> {
    let attribute = name_of(defined(attribute)?)?;
    let args = args.into_values();
    let are_defined = !items.is_undefined() && !args.iter().any(Value::is_undefined);
    // `TRUTH` names the attribute itself.
    let (test, args) = match test_name(test)? {
        Some(test) => (test, args),
        None => (Cow::Borrowed(TRUTH), vec![Value::from(attribute.as_str())]),
    };
    let args = Rest(args.into_iter().map(Into::into).collect());
    filter(state, items, Cow::Borrowed(&attribute), Some(test), args).map_err(|error| match error.kind() {
        ErrorKind::UndefinedError if are_defined => missing_attribute(&attribute),
        _ => error,
    })
}

fn missing_attribute(name: &str) -> Error {
    failed(format!("'dict object' has no attribute {}", pycompat::str_repr(name)))
}

fn test_name(test: Option<Value>) -> Result<Option<Cow<'static, str>>, Error> {
    test.map(|test| name_of(&test).map(Cow::from)).transpose()
}

/// Returns the truth of an item, or of its attribute with this name.
fn is_true(state: &State<'_, '_>, value: &Value, attribute: Option<Value>) -> Result<bool, Error> {
    if value.is_undefined() && is_strict(state) {
        if let Some(name) = attribute.as_ref().and_then(Value::as_str) {
            return Err(missing_attribute(name));
        }
        defined(value)?;
    }
    Ok(value.is_true())
}

/// The test `in`. Nothing is compared with the items of an empty list.
fn is_in(state: &State<'_, '_>, value: &Value, items: &Value) -> Result<bool, Error> {
    check_search(value, items)?;
    let is_found = tests::is_in(state, value, items)?;
    let is_empty_list = matches!(items.kind(), ValueKind::Seq | ValueKind::Iterable) && items.len() == Some(0);
    if is_strict(state) && !is_empty_list {
        defined(value)?;
    }
    Ok(is_found)
}

/// Returns `false` if the template takes undefined values as empty.
fn is_strict(state: &State<'_, '_>) -> bool {
    state.undefined_behavior() == UndefinedBehavior::Strict
}
