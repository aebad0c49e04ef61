//! Conversion from and to JSON.

use std::rc::Rc;

use budget::json::VALUE_BYTES;
use model::Json;
use serde_json::{Map, Number, Value};

use super::dict::Dict;
use super::python_str;
use super::value::{Kind, Sequence, YaqlResult, YaqlValue};
use crate::error::RawEvalError;

impl YaqlValue {
    /// Converts data of the workflow, whose lists and mappings can be keys.
    pub(super) fn from_json(value: &Value) -> YaqlResult {
        Self::convert(value, false)
    }

    /// Like [`Self::from_json`], but parses one part at a time.
    pub(super) fn from_parts(json: &Json) -> YaqlResult {
        match json {
            Json::List(items) => {
                let items: Vec<Self> = items.iter().map(Self::from_parts).collect::<YaqlResult<_>>()?;
                Ok(Self::Sequence(Sequence::new(items, Kind::Tuple, true)?))
            }
            Json::Object(fields) => {
                let mut dict = Dict::new(false);
                for (name, field) in fields.iter() {
                    dict.insert(Self::text(name), Self::from_parts(field)?)?;
                }
                dict.size.check(true)?;
                Ok(Self::Dict(Rc::new(dict)))
            }
            part => Self::from_json(&part.value()),
        }
    }

    /// Converts the result of a Python function, whose lists and mappings can't be keys.
    pub(super) fn from_python(value: &Value) -> YaqlResult {
        Self::convert(value, true)
    }

    fn convert(value: &Value, is_python: bool) -> YaqlResult {
        Ok(match value {
            Value::Null => Self::Null,
            Value::Bool(flag) => Self::Bool(*flag),
            Value::Number(number) => match (number.as_i64(), number.as_u64()) {
                (Some(number), _) => Self::Int(number.into()),
                (_, Some(number)) => Self::Int(number.into()),
                _ => Self::Float(number.as_f64().unwrap_or(f64::NAN)),
            },
            Value::String(text) => Self::text(text),
            Value::Array(items) => {
                let items: Vec<Self> =
                    items.iter().map(|item| Self::convert(item, is_python)).collect::<YaqlResult<_>>()?;
                Self::Sequence(Sequence::new(items, if is_python { Kind::List } else { Kind::Tuple }, true)?)
            }
            Value::Object(fields) => {
                let mut dict = Dict::new(is_python);
                dict.entries.reserve_exact(fields.len());
                for (name, field) in fields {
                    dict.insert(Self::text(name), Self::convert(field, is_python)?)?;
                }
                dict.size.check(true)?;
                Self::Dict(Rc::new(dict))
            }
        })
    }

    /// Converts a value that contains no iterators, and charges the result. Collections become arrays, keys become text.
    pub(super) fn to_json(&self) -> YaqlResult<Value> {
        budget::charge(self.json_footprint())?;
        self.export()
    }

    /// Returns the memory that the value takes as JSON, where its parts aren't shared.
    pub(super) fn json_footprint(&self) -> usize {
        let size = self.size();
        size.weight.saturating_add(size.json_overhead).saturating_add(VALUE_BYTES)
    }

    fn export(&self) -> YaqlResult<Value> {
        Ok(match self {
            Self::Null => Value::Null,
            Self::Bool(flag) => Value::Bool(*flag),
            Self::Int(number) => pycompat::integer_to_json(*number),
            // JSON has no infinity.
            Self::Float(number) => {
                Number::from_f64(*number).map_or_else(|| Value::String(python_str::to_str(self)), Value::Number)
            }
            Self::Text(text) => Value::String(text.to_string()),
            Self::Sequence(sequence) => {
                if sequence.kind.is_set() {
                    sequence.items.iter().try_for_each(Self::check_stays_hashable)?;
                }
                Value::Array(sequence.items.iter().map(Self::export).collect::<YaqlResult<_>>()?)
            }
            Self::Dict(dict) => {
                let mut fields = Map::new();
                for (name, field) in &dict.entries {
                    name.check_stays_hashable()?;
                    fields.insert(python_str::to_yaql_str(name), field.export()?);
                }
                Value::Object(fields)
            }
            Self::Date(date) => Value::String(python_str::to_iso(date)),
            Self::Iterator(_) | Self::Span(_) | Self::Regex(_) | Self::Context(_) => {
                Value::String(python_str::to_str(self))
            }
        })
    }

    /// Returns Python's error for a set member or key that is no longer hashable, because tuples become lists in the
    /// result.
    fn check_stays_hashable(&self) -> YaqlResult<()> {
        let class = match self {
            Self::Sequence(sequence) if sequence.kind.is_indexed() => "list",
            Self::Sequence(sequence) if sequence.kind.is_set() => "set",
            Self::Iterator(_) => "list",
            Self::Dict(_) => "dict",
            _ => return Ok(()),
        };
        Err(RawEvalError::new("TypeError", format!("unhashable type: '{class}'")))
    }
}
