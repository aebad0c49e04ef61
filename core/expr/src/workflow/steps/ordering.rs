//! In steps, only a number can be ordered against a number. MiniJinja orders values of different types by their types, so
//! any text is greater than any number.

use minijinja::value::ValueKind;
use minijinja::{Environment, Error, State, Value};

use crate::error::raised;
use crate::filters;
use crate::jinja::guards::{self, Comparison, check_compared, find_inspections};
use crate::jinja::tokens::{Token, replace_parts, tokens};

/// Filters for the two operands of a comparison. Their argument is the comparison's number in the template.
const LEFT: &str = "_left";
const RIGHT: &str = "_right";

pub(super) fn register(env: &mut Environment<'_>) {
    env.add_filter(LEFT, |state: &mut State<'_, '_>, operand: Value, comparison: usize| -> Result<Value, Error> {
        state.set_temp(&format!("{LEFT}{comparison}"), operand.get_item_by_index(0)?);
        Ok(operand)
    });
    env.add_filter(RIGHT, |state: &State<'_, '_>, operand: Value, comparison: usize| -> Result<Value, Error> {
        let left = state.get_temp(&format!("{LEFT}{comparison}")).unwrap_or_default();
        check_pair(&left, &operand.get_item_by_index(0)?)?;
        Ok(operand)
    });
    guards::register_comparisons(env, check_pair);
    filters::register_ordering(env, check_items);
}

/// Sends the operands of `<`, `<=`, `>` and `>=` through the checks, because MiniJinja has no hook for operators. Each
/// operand is still evaluated once. A chained comparison still stops at its first false link. Returns `None` if the
/// template has none of these operators.
pub(super) fn rewrite(text: &str) -> Option<String> {
    let tokens: Vec<Token<'_>> = tokens(text, false).collect();
    let (comparisons, _) = find_inspections(&tokens);
    let is_ordering = |one: &Comparison| matches!(tokens[one.right.start - 1].text, "<" | "<=" | ">" | ">=");
    let mut insertions = Vec::new();
    for (number, Comparison { left, right }) in comparisons.into_iter().filter(is_ordering).enumerate() {
        for (operand, filter) in [(left, LEFT), (right, RIGHT)] {
            // Outside a list, a text would cost fuel for each of its bytes.
            insertions.push((tokens[operand.start].start, " ([".to_owned()));
            insertions.push((tokens[operand.end - 1].end(), format!("]|{filter}({number}))[0] ")));
        }
    }
    replace_parts(text, insertions.into_iter().map(|(at, new)| (at..at, new)).collect())
}

fn check_pair(left: &Value, right: &Value) -> Result<(), Error> {
    check_compared(left, right)?;
    check_types(left, right)
}

/// The first items that differ decide the order of two lists.
fn check_types(left: &Value, right: &Value) -> Result<(), Error> {
    let is_number = |value: &Value| matches!(value.kind(), ValueKind::Number | ValueKind::Bool);
    let is_list = |value: &Value| matches!(value.kind(), ValueKind::Seq | ValueKind::Iterable);
    if is_list(left) && is_list(right) {
        let deciding = left.try_iter()?.zip(right.try_iter()?).find(|(left, right)| left != right);
        return deciding.map_or(Ok(()), |(left, right)| check_types(&left, &right));
    }
    let other = match (is_number(left), is_number(right)) {
        (true, false) => right,
        (false, true) => left,
        _ => return Ok(()),
    };
    let message = match other.kind() {
        ValueKind::String => "text can't be ordered against a number. Convert it with | int or | float",
        ValueKind::None => "none can't be ordered against a number. Give it a default, or convert it with | int",
        ValueKind::Seq | ValueKind::Iterable | ValueKind::Map => {
            "a list or mapping can't be ordered against a number. Count its items with | length"
        }
        // The engine's error names what is undefined.
        _ => return Ok(()),
    };
    Err(raised("TypeError", message))
}

/// Checks the keys by which a filter orders a list. `attributes` are their paths, with commas between them.
fn check_items(list: &Value, attributes: Option<&str>) -> Result<(), Error> {
    let key = |item: Value| match attributes {
        Some(paths) if paths.contains(',') => paths.split(',').map(|path| member(&item, path.trim())).collect(),
        Some(path) => member(&item, path.trim()),
        None => item,
    };
    let mut previous = Value::UNDEFINED;
    for key in list.try_iter().into_iter().flatten().map(key).filter(|key| !key.is_undefined()) {
        check_types(&previous, &key)?;
        previous = key;
    }
    Ok(())
}

fn member(item: &Value, path: &str) -> Value {
    let below = |value: Value, name: &str| match name.parse() {
        Ok(index) => value.get_item_by_index(index),
        Err(_) => value.get_attr(name),
    };
    path.split('.').try_fold(item.clone(), below).unwrap_or_default()
}
