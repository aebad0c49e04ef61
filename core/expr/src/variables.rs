//! The variables that templates and expressions read.

use std::fmt;

use budget::LimitExceeded;
use model::{Json, JsonMap, Object};
use serde_json::Value;

/// The value of a variable, or a result.
#[derive(Debug, Clone, Copy)]
pub enum Data<'a> {
    Parsed(&'a Value),
    Unparsed(&'a Json),
}

impl Data<'_> {
    pub(crate) fn is_null(self) -> bool {
        match self {
            Self::Parsed(value) => value.is_null(),
            Self::Unparsed(json) => json.is_null(),
        }
    }

    /// Returns a copy, and charges what has to be parsed.
    pub(crate) fn to_value(self) -> Result<Value, LimitExceeded> {
        match self {
            Self::Parsed(value) => Ok(value.clone()),
            Self::Unparsed(json) => json.clone().charged_value(),
        }
    }
}

impl<'a> From<&'a Value> for Data<'a> {
    fn from(value: &'a Value) -> Self {
        Self::Parsed(value)
    }
}

impl<'a> From<&'a Json> for Data<'a> {
    fn from(json: &'a Json) -> Self {
        json.as_parsed().map_or(Self::Unparsed(json), Self::Parsed)
    }
}

pub trait Variables: fmt::Debug + Sync {
    fn get(&self, name: &str) -> Option<Data<'_>>;

    /// Returns the variables in the order in which they were first set.
    fn iter(&self) -> Box<dyn Iterator<Item = (&String, Data<'_>)> + '_>;
}

/// Variables that hide others of the same names.
#[derive(Debug)]
pub(crate) struct Overlay<'a> {
    pub front: &'a Object,
    pub outer: &'a dyn Variables,
}

impl Variables for Overlay<'_> {
    fn get(&self, name: &str) -> Option<Data<'_>> {
        self.front.get(name).map(Data::from).or_else(|| self.outer.get(name))
    }

    fn iter(&self) -> Box<dyn Iterator<Item = (&String, Data<'_>)> + '_> {
        let outer = self.outer.iter().filter(|(name, _)| !self.front.contains_key(*name));
        Box::new(outer.chain(Variables::iter(self.front)))
    }
}

impl Variables for Object {
    fn get(&self, name: &str) -> Option<Data<'_>> {
        Self::get(self, name).map(Data::from)
    }

    fn iter(&self) -> Box<dyn Iterator<Item = (&String, Data<'_>)> + '_> {
        Box::new(Self::iter(self).map(|(name, value)| (name, Data::from(value))))
    }
}

impl Variables for JsonMap {
    fn get(&self, name: &str) -> Option<Data<'_>> {
        Self::get(self, name).map(Data::from)
    }

    fn iter(&self) -> Box<dyn Iterator<Item = (&String, Data<'_>)> + '_> {
        Box::new(Self::iter(self).map(|(name, value)| (name, Data::from(value))))
    }
}

/// Returns stored data as the value of an expression. Large data stays unparsed, and is charged because it will be written
/// once more.
pub(crate) fn pass_on(data: Json) -> Result<Json, LimitExceeded> {
    let data = if data.is_large() || data.is_parsed() { data } else { Json::from(data.into_value()) };
    budget::charge(data.footprint())?;
    Ok(data)
}

/// Returns an item of a list that an expression makes from large data, as text. `convert` charges the parsed item.
pub(crate) fn pack_item<E: From<LimitExceeded>>(convert: impl FnOnce() -> Result<Value, E>) -> Result<Json, E> {
    let item = match budget::Budget::transient(convert)? {
        Value::String(text) => Json::from(text),
        other => Json::Text(other.into()),
    };
    budget::charge(item.footprint())?;
    Ok(item)
}
