//! Users' data that passes through a node: payloads, parameters, results and the variables of workflows.
//!
//! Parsed, a list of small records takes about twenty times its length. So a large value is only split into its members,
//! which stay text until something reads them.

mod members;
mod read;
mod write;

use std::borrow::Cow;
use std::sync::Arc;

use budget::LimitExceeded;
use budget::json::{FIELD_BYTES, VALUE_BYTES, footprint};
use indexmap::IndexMap;
use serde_json::Value;

use super::unparsed_json::UnparsedJson;
use super::{Object, stored_json};

pub use read::InputLimits;
use read::{MAX_MEMBER_BYTES, MAX_PARSED_BYTES};

pub type JsonMap = IndexMap<String, Json>;

/// Memory of an unparsed member besides its text.
const PART_BYTES: usize = 48;

/// A JSON value whose copies share their memory. All variants are stored as plain JSON, and can equal each other.
#[derive(Debug, Clone)]
pub enum Json {
    Parsed(Arc<Value>),
    /// A member of a large value, or a value whose members are too small to be kept apart.
    Text(UnparsedJson),
    List(Arc<[Json]>),
    Object(Arc<JsonMap>),
}

impl Json {
    pub fn as_parsed(&self) -> Option<&Value> {
        if let Self::Parsed(value) = self { Some(value) } else { None }
    }

    pub const fn is_parsed(&self) -> bool {
        matches!(self, Self::Parsed(_))
    }

    pub fn is_null(&self) -> bool {
        self.is_kind(Value::is_null, 'n')
    }

    pub fn is_array(&self) -> bool {
        matches!(self, Self::List(_)) || self.is_kind(Value::is_array, '[')
    }

    pub fn is_object(&self) -> bool {
        matches!(self, Self::Object(_)) || self.is_kind(Value::is_object, '{')
    }

    fn is_kind(&self, is_parsed_kind: fn(&Value) -> bool, first: char) -> bool {
        match self {
            Self::Parsed(value) => is_parsed_kind(value),
            Self::Text(text) => text.as_str().starts_with(first),
            Self::List(_) | Self::Object(_) => false,
        }
    }

    /// Python's `bool()`.
    pub fn is_truthy(&self) -> bool {
        match self {
            Self::List(items) => !items.is_empty(),
            Self::Object(fields) => !fields.is_empty(),
            _ => self.is_large() || pycompat::is_truthy(&self.value()),
        }
    }

    /// Returns `true` if parsing all of it may take much memory.
    pub fn is_large(&self) -> bool {
        match self {
            Self::Parsed(_) => false,
            Self::Text(text) => text.as_str().len() > MAX_MEMBER_BYTES,
            Self::List(_) | Self::Object(_) => true,
        }
    }

    /// Returns a member of an object.
    pub fn get(&self, name: &str) -> Option<Self> {
        match self {
            Self::Object(fields) => fields.get(name).cloned(),
            _ if self.is_object() => self.value().get(name).cloned().map(Self::from),
            _ => None,
        }
    }

    /// Returns an item of a list.
    pub fn item(&self, index: usize) -> Option<Self> {
        match self {
            Self::List(items) => items.get(index).cloned(),
            _ if self.is_array() => self.value().get(index).cloned().map(Self::from),
            _ => None,
        }
    }

    /// Returns the items of a list.
    pub fn into_items(self) -> Option<Vec<Self>> {
        match self {
            Self::List(items) => Some(items.to_vec()),
            Self::Object(_) => None,
            other => match other.into_value() {
                Value::Array(items) => Some(items.into_iter().map(Self::from).collect()),
                _ => None,
            },
        }
    }

    /// Returns the members of an object.
    pub fn into_fields(self) -> Option<JsonMap> {
        match self {
            Self::Object(fields) => Some(Arc::unwrap_or_clone(fields)),
            Self::List(_) => None,
            other => match other.into_value() {
                Value::Object(fields) => Some(Self::fields_of(fields)),
                _ => None,
            },
        }
    }

    pub fn fields_of(object: Object) -> JsonMap {
        object.into_iter().map(|(name, field)| (name, Self::from(field))).collect()
    }

    /// Sets a member of an object. Any other value stays as it is.
    pub fn insert(&mut self, name: &str, member: impl Into<Self>) {
        let member: Self = member.into();
        if let (Self::Parsed(value), true) = (&mut *self, member.is_parsed()) {
            if let Value::Object(fields) = Arc::make_mut(value) {
                fields.insert(name.to_owned(), member.into_value());
            }
        } else if self.is_object() {
            let mut fields = std::mem::take(self).into_fields().unwrap_or_default();
            fields.insert(name.to_owned(), member);
            *self = fields.into();
        }
    }

    /// Returns the whole value, whatever memory that takes. For data of any size, use [`Self::charged_value`].
    pub fn value(&self) -> Cow<'_, Value> {
        Cow::Owned(match self {
            Self::Parsed(value) => return Cow::Borrowed(&**value),
            Self::Text(text) => text.to_value(),
            Self::List(items) => items.iter().map(Self::to_value).collect(),
            Self::Object(fields) => fields.iter().map(|(name, field)| (name.clone(), field.to_value())).collect(),
        })
    }

    pub fn to_value(&self) -> Value {
        self.value().into_owned()
    }

    pub fn into_value(self) -> Value {
        match self {
            Self::Parsed(value) => Arc::unwrap_or_clone(value),
            other => other.to_value(),
        }
    }

    /// Like [`Self::into_value`], but charges what has to be parsed to the current budget.
    pub fn charged_value(self) -> Result<Value, LimitExceeded> {
        if !self.is_parsed() {
            budget::charge(self.parsed_footprint())?;
        }
        Ok(self.into_value())
    }

    /// Like [`Self::value`], but fails if that takes more memory than any unit of work may.
    pub fn bounded_value(&self) -> Result<Cow<'_, Value>, LimitExceeded> {
        if self.is_large() && self.parsed_footprint() > budget::limits().work_memory {
            return Err(LimitExceeded::Memory);
        }
        Ok(self.value())
    }

    /// Returns the memory that it takes, as if nothing were shared.
    pub fn footprint(&self) -> usize {
        self.sum(|text| PART_BYTES + text.as_str().len())
    }

    /// Returns the memory that [`Self::value`] takes.
    pub fn parsed_footprint(&self) -> usize {
        self.sum(UnparsedJson::parsed_footprint)
    }

    fn sum(&self, of_text: fn(&UnparsedJson) -> usize) -> usize {
        match self {
            Self::Parsed(value) => footprint(value),
            Self::Text(text) => of_text(text),
            Self::List(items) => items.iter().map(|item| item.sum(of_text)).fold(VALUE_BYTES, usize::saturating_add),
            Self::Object(fields) => {
                let sizes =
                    fields.iter().map(|(name, field)| field.sum(of_text).saturating_add(FIELD_BYTES + name.len()));
                sizes.fold(VALUE_BYTES, usize::saturating_add)
            }
        }
    }

    /// Returns `true` if it has more than `max_depth` levels of lists and objects.
    pub fn is_deeper(&self, max_depth: usize) -> bool {
        match self {
            Self::Parsed(value) => stored_json::is_deeper(value, max_depth),
            Self::Text(text) => stored_json::check(text.as_str(), max_depth).is_err(),
            Self::List(items) => max_depth == 0 || items.iter().any(|item| item.is_deeper(max_depth - 1)),
            Self::Object(fields) => max_depth == 0 || fields.values().any(|field| field.is_deeper(max_depth - 1)),
        }
    }

    /// Parses one part at a time. Together the parts contain every name and every value that isn't a list or an object.
    pub fn for_each_part(&self, visit: &mut dyn FnMut(&Value)) {
        self.for_each_part_if(&|_| true, visit);
    }

    /// Like [`Self::for_each_part`], but skips an unparsed part unless `is_wanted` holds for its text.
    pub fn for_each_part_if(&self, is_wanted: &dyn Fn(&str) -> bool, visit: &mut dyn FnMut(&Value)) {
        match self {
            Self::Text(text) if !is_wanted(text.as_str()) => {}
            Self::List(items) => items.iter().for_each(|item| item.for_each_part_if(is_wanted, visit)),
            Self::Object(fields) => fields.iter().for_each(|(name, field)| {
                visit(&Value::from(name.as_str()));
                field.for_each_part_if(is_wanted, visit);
            }),
            part => visit(&part.value()),
        }
    }

    /// Replaces the parts that [`Self::for_each_part`] visits.
    #[must_use]
    pub fn map_parts(self, change: &dyn Fn(Value) -> Value) -> Self {
        self.map_parts_if(&|_| true, change)
    }

    /// Like [`Self::map_parts`], but keeps an unparsed part as it is unless `may_change` holds for its text.
    #[must_use]
    pub fn map_parts_if(self, may_change: &dyn Fn(&str) -> bool, change: &dyn Fn(Value) -> Value) -> Self {
        let map = |member: &Self| member.clone().map_parts_if(may_change, change);
        match self {
            Self::Text(ref text) if !may_change(text.as_str()) => self,
            Self::Parsed(value) => change(Arc::unwrap_or_clone(value)).into(),
            Self::Text(text) => Self::Text(change(text.to_value()).into()),
            Self::List(items) => items.iter().map(map).collect(),
            Self::Object(fields) => {
                let rename = |name: &str| pycompat::to_str(&change(name.into()));
                let fields = fields.iter().map(|(name, field)| (rename(name), map(field)));
                fields.collect::<JsonMap>().into()
            }
        }
    }
}

impl Default for Json {
    fn default() -> Self {
        Self::Parsed(Arc::default())
    }
}

impl From<Value> for Json {
    fn from(value: Value) -> Self {
        Self::Parsed(Arc::new(value))
    }
}

impl From<&Value> for Json {
    fn from(value: &Value) -> Self {
        value.clone().into()
    }
}

impl From<&Json> for Json {
    fn from(json: &Self) -> Self {
        json.clone()
    }
}

impl From<Object> for Json {
    fn from(fields: Object) -> Self {
        Value::Object(fields).into()
    }
}

impl From<&str> for Json {
    fn from(text: &str) -> Self {
        Value::from(text).into()
    }
}

impl From<String> for Json {
    fn from(text: String) -> Self {
        Value::String(text).into()
    }
}

impl From<JsonMap> for Json {
    fn from(fields: JsonMap) -> Self {
        if fields.values().all(Self::is_parsed) {
            return fields.into_iter().map(|(name, field)| (name, field.into_value())).collect::<Object>().into();
        }
        Self::Object(Arc::new(fields))
    }
}

impl From<Vec<Json>> for Json {
    fn from(items: Vec<Self>) -> Self {
        if items.iter().all(Self::is_parsed) {
            return items.into_iter().map(Self::into_value).collect::<Value>().into();
        }
        Self::List(items.into())
    }
}

impl FromIterator<Json> for Json {
    fn from_iter<I: IntoIterator<Item = Self>>(items: I) -> Self {
        items.into_iter().collect::<Vec<Self>>().into()
    }
}

impl PartialEq for Json {
    fn eq(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::Text(one), Self::Text(other)) if one == other => true,
            (Self::List(one), Self::List(other)) => one == other,
            (Self::Object(one), Self::Object(other)) => one == other,
            (Self::List(_) | Self::Object(_), _) => *self == *other.value(),
            _ => *other == *self.value(),
        }
    }
}

impl Eq for Json {}

impl PartialEq<Value> for Json {
    fn eq(&self, other: &Value) -> bool {
        match self {
            Self::List(items) => other.as_array().is_some_and(|others| items[..] == others[..]),
            Self::Object(fields) => other.as_object().is_some_and(|others| {
                let has = |(name, field): (&String, &Self)| others.get(name).is_some_and(|other| field == other);
                fields.len() == others.len() && fields.iter().all(has)
            }),
            part => *part.value() == *other,
        }
    }
}
