//! The marks of a list or mapping that a function has built from the keys and values of others.

use std::collections::BTreeMap;

use model::origin::Marks;
use serde_json::Value;

use super::assembly::Operand;

/// Functions that move keys and values without changing them.
const FUNCTIONS: [&str; 16] = [
    "append",
    "combine",
    "concat",
    "delete",
    "dict",
    "distinct",
    "flatten",
    "insert",
    "list",
    "mergeWith",
    "set",
    "toList",
    "union",
    "unique",
    "zip",
    "zipLongest",
];

/// The marks of all keys and scalars, by their JSON. Equal ones share their marks.
type Pieces = BTreeMap<String, Marks>;

/// Returns `None` if the function isn't in [`FUNCTIONS`], or if the result has a key or scalar that no operand has.
pub(super) fn marks(function: &str, operands: &[Operand<'_>], result: &Value) -> Option<Marks> {
    // If a user has chosen all of the only operand, one mark for the whole result is enough.
    let is_whole = matches!(operands, [only] if !only.marks.is_empty() && only.marks.covers_key(""));
    if is_whole || !FUNCTIONS.contains(&function) {
        return None;
    }
    let mut pieces = Pieces::from([(Value::Null.to_string(), Marks::default())]);
    for operand in operands {
        pieces.entry(Value::from(operand.label).to_string()).or_default();
        collect(&operand.value, &operand.marks, &mut pieces)?;
    }
    locate(result, &pieces)
}

fn collect(value: &Value, marks: &Marks, pieces: &mut Pieces) -> Option<()> {
    budget::check_time().ok()?;
    match value {
        Value::Array(items) => {
            items.iter().enumerate().try_for_each(|(at, item)| collect(item, &marks.member(&at.to_string()), pieces))
        }
        Value::Object(fields) => fields.iter().try_for_each(|(name, field)| {
            let key = Value::from(name.as_str());
            let of_field = marks.member(name);
            let of_key = if marks.covers_key(name) { of_field.computed(Some(&key)) } else { Marks::default() };
            collect(&key, &of_key, pieces)?;
            collect(field, &of_field, pieces)
        }),
        scalar => {
            pieces.entry(scalar.to_string()).or_default().extend(marks.clone());
            Some(())
        }
    }
}

fn locate(value: &Value, pieces: &Pieces) -> Option<Marks> {
    match value {
        Value::Array(items) => {
            items.iter().enumerate().map(|(at, item)| Some(locate(item, pieces)?.under(&at.to_string()))).collect()
        }
        Value::Object(fields) => {
            let of_entry = |(name, field): (&String, &Value)| {
                let of_key = locate(&name.as_str().into(), pieces)?.as_key(name);
                Some(Marks::from_iter([of_key, locate(field, pieces)?.under(name)]))
            };
            fields.iter().map(of_entry).collect()
        }
        scalar => pieces.get(&scalar.to_string()).cloned(),
    }
}
