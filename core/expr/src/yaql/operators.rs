//! Operators.

use std::cmp::Ordering;
use std::collections::HashSet;

use super::call::no_match;
use super::dict::Dict;
use super::evaluator::Evaluator;
use super::functions::{arithmetic_of_dates, concat, is_match, without};
use super::iterator::Cursor;
use super::placeholders::{check_operator, search_check};
use super::value::{Kind, YaqlResult, YaqlValue, fail};
use crate::error::RawEvalError;

pub(super) fn unary(operator: &str, value: YaqlValue) -> YaqlResult {
    match (operator, value) {
        ("not", value) => Ok(YaqlValue::Bool(!value.is_truthy())),
        ("-", YaqlValue::Int(number)) => number.checked_neg().map(YaqlValue::Int).ok_or_else(too_large),
        ("-", YaqlValue::Float(number)) => Ok(YaqlValue::Float(-number)),
        ("-", YaqlValue::Span(span)) => Ok(YaqlValue::Span(-span)),
        ("+", value @ (YaqlValue::Int(_) | YaqlValue::Float(_) | YaqlValue::Span(_))) => Ok(value),
        _ => Err(no_match(&format!("#unary_operator_{operator}"))),
    }
}

pub(super) fn too_large() -> RawEvalError {
    RawEvalError::limit("an integer is too large")
}

pub(super) fn binary(evaluator: &Evaluator<'_>, operator: &str, left: YaqlValue, right: YaqlValue) -> YaqlResult {
    check_operator(operator, &left, &right)?;
    let found = match operator {
        "=" => Some(YaqlValue::Bool(left == right)),
        "!=" => Some(YaqlValue::Bool(left != right)),
        "<" | ">" | "<=" | ">=" => compare(operator, &left, &right),
        "in" => match (&left, &right) {
            (YaqlValue::Text(part), YaqlValue::Text(text)) => Some(YaqlValue::Bool(text.contains(&**part))),
            (_, collection) if collection.is_iterable() => Some(YaqlValue::Bool(contains(evaluator, right, &left)?)),
            _ => None,
        },
        "=~" | "!~" => match (&left, &right) {
            (YaqlValue::Text(text), YaqlValue::Text(_) | YaqlValue::Regex(_)) => {
                Some(YaqlValue::Bool(is_match(&right, text)? == (operator == "=~")))
            }
            _ => None,
        },
        _ => match calculate(operator, &left, &right)? {
            Some(found) => Some(found),
            None => combine(evaluator, operator, left, right)?,
        },
    };
    found.ok_or_else(|| no_match(&format!("#operator_{operator}")))
}

fn calculate(operator: &str, left: &YaqlValue, right: &YaqlValue) -> YaqlResult<Option<YaqlValue>> {
    let zero = |text: &str| fail("ZeroDivisionError", text);
    let found = match (left, right) {
        (YaqlValue::Int(a), YaqlValue::Int(b)) => match operator {
            "+" => a.checked_add(*b).map(YaqlValue::Int),
            "-" => a.checked_sub(*b).map(YaqlValue::Int),
            "*" => a.checked_mul(*b).map(YaqlValue::Int),
            "/" if *b == 0 => return zero("integer division or modulo by zero"),
            "mod" if *b == 0 => return zero("integer modulo by zero"),
            "/" => a
                .checked_div(*b)
                .map(|q| YaqlValue::Int(if (a % b != 0) && ((a < &0) != (b < &0)) { q - 1 } else { q })),
            "mod" => a.checked_rem(*b).map(|r| YaqlValue::Int(if r != 0 && ((r < 0) != (*b < 0)) { r + b } else { r })),
            _ => return Ok(None),
        },
        (YaqlValue::Int(_) | YaqlValue::Float(_), YaqlValue::Int(_) | YaqlValue::Float(_)) => {
            let (a, b) = (left.to_float(), right.to_float());
            Some(YaqlValue::Float(match operator {
                "+" => a + b,
                "-" => a - b,
                "*" => a * b,
                "/" if b == 0.0 => return zero("float division by zero"),
                "mod" if b == 0.0 => return zero("float modulo"),
                "/" => a / b,
                "mod" => modulo(a, b),
                _ => return Ok(None),
            }))
        }
        _ => return arithmetic_of_dates(operator, left, right),
    };
    found.map(Some).ok_or_else(too_large)
}

/// Python's `%`: the sign is that of the divisor.
fn modulo(a: f64, b: f64) -> f64 {
    let rest = a % b;
    if rest == 0.0 {
        return 0.0_f64.copysign(b);
    }
    if (rest < 0.0) == (b < 0.0) { rest } else { rest + b }
}

/// `+`, `-` and `*` of texts and collections.
fn combine(
    evaluator: &Evaluator<'_>,
    operator: &str,
    left: YaqlValue,
    right: YaqlValue,
) -> YaqlResult<Option<YaqlValue>> {
    Ok(match (operator, &left, &right) {
        ("+", YaqlValue::Text(a), YaqlValue::Text(b)) => {
            evaluator.consume_memory(a.len() + b.len())?;
            Some(YaqlValue::text(format!("{a}{b}")))
        }
        ("+", YaqlValue::Sequence(a), YaqlValue::Sequence(b))
            if a.kind == b.kind && matches!(a.kind, Kind::Tuple | Kind::Set) =>
        {
            evaluator.consume_memory((a.items.len() + b.items.len()) * 32)?;
            let items = a.items.iter().chain(&b.items).cloned();
            Some(if a.kind == Kind::Set { YaqlValue::set(items)? } else { YaqlValue::tuple(items.collect())? })
        }
        ("+", YaqlValue::Dict(a), YaqlValue::Dict(b)) => {
            evaluator.consume_memory((a.entries.len() + b.entries.len()) * 96)?;
            Some(YaqlValue::dict(Dict::from_pairs(a.entries.clone().into_iter().chain(b.entries.clone()))?)?)
        }
        ("+", a, b) if a.is_iterable() && b.is_iterable() => {
            let depth = a.size().depth.max(b.size().depth);
            Some(YaqlValue::iterator(depth, concat(vec![left, right])?)?)
        }
        ("-", YaqlValue::Sequence(a), YaqlValue::Sequence(b)) if a.kind.is_set() && b.kind.is_set() => {
            evaluator.consume_steps(a.items.len() + b.items.len())?;
            Some(without(a, &b.items)?)
        }
        ("*", ..) => {
            let (value, count) = match (left.to_int(), right.to_int()) {
                (None, Some(count)) => (&left, count),
                (Some(count), None) => (&right, count),
                _ => return Ok(None),
            };
            let count = usize::try_from(count.max(0)).unwrap_or(usize::MAX);
            match value {
                YaqlValue::Text(text) => {
                    evaluator.consume_memory(text.len().saturating_mul(count))?;
                    Some(YaqlValue::text(text.repeat(count)))
                }
                YaqlValue::Sequence(sequence) if sequence.kind.is_indexed() => {
                    evaluator.consume_memory(sequence.items.len().saturating_mul(count).saturating_mul(32))?;
                    let count = if sequence.items.is_empty() { 0 } else { count };
                    let items = std::iter::repeat_n(&sequence.items, count).flatten().cloned().collect();
                    Some(YaqlValue::sequence(items, sequence.kind)?)
                }
                _ => None,
            }
        }
        _ => None,
    })
}

fn compare(operator: &str, left: &YaqlValue, right: &YaqlValue) -> Option<YaqlValue> {
    let order = match (left, right) {
        (YaqlValue::Null, YaqlValue::Null) => Some(Ordering::Equal),
        (YaqlValue::Null, _) => Some(Ordering::Less),
        (_, YaqlValue::Null) => Some(Ordering::Greater),
        (YaqlValue::Int(a), YaqlValue::Int(b)) => Some(a.cmp(b)),
        (YaqlValue::Int(_) | YaqlValue::Float(_), YaqlValue::Int(_) | YaqlValue::Float(_)) => {
            left.to_float().partial_cmp(&right.to_float())
        }
        (YaqlValue::Text(a), YaqlValue::Text(b)) => Some(a.cmp(b)),
        (YaqlValue::Date(a), YaqlValue::Date(b)) => Some(a.cmp(b)),
        (YaqlValue::Span(a), YaqlValue::Span(b)) => Some(a.cmp(b)),
        (YaqlValue::Sequence(a), YaqlValue::Sequence(b)) if a.kind.is_set() && b.kind.is_set() => {
            let (ours, theirs): (HashSet<&YaqlValue>, HashSet<&YaqlValue>) =
                (a.items.iter().collect(), b.items.iter().collect());
            match (ours.is_subset(&theirs), theirs.is_subset(&ours)) {
                (true, true) => Some(Ordering::Equal),
                (true, false) => Some(Ordering::Less),
                (false, true) => Some(Ordering::Greater),
                (false, false) => None,
            }
        }
        _ => return None,
    };
    Some(YaqlValue::Bool(order.is_some_and(|order| match operator {
        "<" => order.is_lt(),
        ">" => order.is_gt(),
        "<=" => order.is_le(),
        _ => order.is_ge(),
    })))
}

/// `item in collection`.
pub(super) fn contains(evaluator: &Evaluator<'_>, collection: YaqlValue, item: &YaqlValue) -> YaqlResult<bool> {
    let check = search_check(item);
    if let YaqlValue::Sequence(sequence) = &collection {
        // Comparing is cheaper than evaluating.
        evaluator.consume_steps(sequence.items.len() / 16)?;
        if sequence.kind.is_set() {
            item.check_hashable()?;
        }
        for found in &sequence.items {
            check(found)?;
            if found == item {
                return Ok(true);
            }
        }
        return Ok(false);
    }
    Ok(Cursor::new(collection)?.position(evaluator, false, |found| check(&found).map(|()| found == *item))?.is_some())
}
