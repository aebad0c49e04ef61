//! A member of a context, whose value may be of another type than expected.

use std::fmt;
use std::marker::PhantomData;
use std::ops::Deref;

use budget::json::{VALUE_BYTES, footprint, object_footprint};
use serde::de::value::{MapAccessDeserializer, SeqAccessDeserializer};
use serde::de::{MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::Value;

use crate::resource::id::Id;
use crate::resource::{Object, texts};

/// An optional member of a JSON object that is expected to be a `T`. Any other value, including `null`, is kept and
/// written back as it is, but [`get`](Self::get) doesn't return it.
#[derive(Debug, Clone, PartialEq)]
pub struct Field<T>(Content<T>);

#[derive(Debug, Clone, PartialEq)]
enum Content<T> {
    Absent,
    Expected(T),
    Unexpected(Box<Value>),
}

impl<T> Default for Field<T> {
    fn default() -> Self {
        Self(Content::Absent)
    }
}

impl<T> Field<T> {
    pub fn new(value: impl Into<T>) -> Self {
        Self(Content::Expected(value.into()))
    }

    pub fn null() -> Self {
        Self(Content::Unexpected(Box::default()))
    }

    /// Returns `true` if the object has the member, with a value of any type.
    pub fn is_present(&self) -> bool {
        !matches!(self.0, Content::Absent)
    }

    /// Returns the value if it has the expected type.
    pub fn get(&self) -> Option<&T> {
        match &self.0 {
            Content::Expected(value) => Some(value),
            Content::Absent | Content::Unexpected(_) => None,
        }
    }

    pub fn get_mut(&mut self) -> Option<&mut T> {
        match &mut self.0 {
            Content::Expected(value) => Some(value),
            Content::Absent | Content::Unexpected(_) => None,
        }
    }

    /// Like [`get`](Self::get), but returns a `&str` for a `String`, and the content of a `Box`.
    pub fn as_deref(&self) -> Option<&T::Target>
    where
        T: Deref,
    {
        self.get().map(Deref::deref)
    }

    pub fn set(&mut self, value: impl Into<T>) {
        *self = Self::new(value);
    }

    /// Removes the member, and returns it.
    pub fn take(&mut self) -> Self {
        std::mem::take(self)
    }
}

impl<T: FieldValue> Field<T> {
    pub fn from_value(value: Value) -> Self {
        Self(T::from_json(value).map_or_else(|other| Content::Unexpected(Box::new(other)), Content::Expected))
    }

    /// Returns the value, of any type, as JSON.
    pub fn to_value(&self) -> Option<Value> {
        match &self.0 {
            Content::Absent => None,
            Content::Expected(value) => Some(value.to_json()),
            Content::Unexpected(value) => Some(Value::clone(value)),
        }
    }

    pub(super) fn footprint(&self) -> Option<usize> {
        match &self.0 {
            Content::Absent => None,
            Content::Expected(value) => Some(value.json_footprint()),
            Content::Unexpected(value) => Some(footprint(value)),
        }
    }
}

impl Field<Vec<String>> {
    /// Returns the strings in the list, even if it has other items too. Whatever isn't a list has none.
    pub fn texts(&self) -> Vec<String> {
        match &self.0 {
            Content::Absent => Vec::new(),
            Content::Expected(items) => items.clone(),
            Content::Unexpected(value) => texts(Some(value)),
        }
    }
}

impl<T> From<Option<T>> for Field<T> {
    fn from(value: Option<T>) -> Self {
        Self(value.map_or(Content::Absent, Content::Expected))
    }
}

/// A type that a [`Field`] can expect.
pub trait FieldValue: Serialize + Sized {
    /// Converts a value, or returns it if [`to_json`](Self::to_json) couldn't restore it.
    fn from_json(value: Value) -> Result<Self, Value>;

    fn to_json(&self) -> Value;

    /// Returns at least the bytes that the value takes in memory, as it is or as JSON.
    fn json_footprint(&self) -> usize;

    /// Reads a member whose value is an object.
    fn read_object<'de, A: MapAccess<'de>>(object: A) -> Result<Field<Self>, A::Error> {
        Value::deserialize(MapAccessDeserializer::new(object)).map(Field::from_value)
    }
}

impl FieldValue for String {
    fn from_json(value: Value) -> Result<Self, Value> {
        match value {
            Value::String(text) => Ok(text),
            other => Err(other),
        }
    }

    fn to_json(&self) -> Value {
        self.as_str().into()
    }

    fn json_footprint(&self) -> usize {
        VALUE_BYTES + self.len()
    }
}

impl FieldValue for u64 {
    fn from_json(value: Value) -> Result<Self, Value> {
        value.as_u64().ok_or(value)
    }

    fn to_json(&self) -> Value {
        (*self).into()
    }

    fn json_footprint(&self) -> usize {
        VALUE_BYTES
    }
}

impl FieldValue for bool {
    fn from_json(value: Value) -> Result<Self, Value> {
        value.as_bool().ok_or(value)
    }

    fn to_json(&self) -> Value {
        (*self).into()
    }

    fn json_footprint(&self) -> usize {
        VALUE_BYTES
    }
}

impl FieldValue for Id {
    fn from_json(value: Value) -> Result<Self, Value> {
        // An id is written in lower case.
        let text = value.as_str().filter(|text| !text.bytes().any(|byte| byte.is_ascii_uppercase()));
        text.and_then(|text| text.parse().ok()).ok_or(value)
    }

    fn to_json(&self) -> Value {
        self.to_string().into()
    }

    fn json_footprint(&self) -> usize {
        VALUE_BYTES + 2 * self.as_bytes().len()
    }
}

impl FieldValue for Vec<String> {
    fn from_json(value: Value) -> Result<Self, Value> {
        match value {
            Value::Array(items) if items.iter().all(Value::is_string) => {
                Ok(items.into_iter().filter_map(|item| String::from_json(item).ok()).collect())
            }
            other => Err(other),
        }
    }

    fn to_json(&self) -> Value {
        self.iter().map(FieldValue::to_json).collect()
    }

    fn json_footprint(&self) -> usize {
        VALUE_BYTES + self.iter().map(FieldValue::json_footprint).sum::<usize>()
    }
}

impl FieldValue for Object {
    fn from_json(value: Value) -> Result<Self, Value> {
        match value {
            Value::Object(members) => Ok(members),
            other => Err(other),
        }
    }

    fn to_json(&self) -> Value {
        Value::Object(self.clone())
    }

    fn json_footprint(&self) -> usize {
        object_footprint(self)
    }
}

impl<T: Serialize> Serialize for Field<T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match &self.0 {
            Content::Absent => serializer.serialize_none(),
            Content::Expected(value) => value.serialize(serializer),
            Content::Unexpected(value) => value.serialize(serializer),
        }
    }
}

impl<'de, T: FieldValue> Deserialize<'de> for Field<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(FieldVisitor(PhantomData))
    }
}

/// Accepts any JSON value, and lets `T` read an object without building a map first.
struct FieldVisitor<T>(PhantomData<T>);

macro_rules! visit_scalars {
    ($($method:ident: $type:ty),*) => {$(
        fn $method<E>(self, value: $type) -> Result<Field<T>, E> {
            Ok(Field::from_value(value.into()))
        }
    )*};
}

impl<'de, T: FieldValue> Visitor<'de> for FieldVisitor<T> {
    type Value = Field<T>;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("any JSON value")
    }

    visit_scalars!(visit_bool: bool, visit_i64: i64, visit_u64: u64, visit_f64: f64, visit_str: &str, visit_string: String);

    fn visit_unit<E>(self) -> Result<Field<T>, E> {
        Ok(Field::null())
    }

    fn visit_seq<A: SeqAccess<'de>>(self, items: A) -> Result<Field<T>, A::Error> {
        Value::deserialize(SeqAccessDeserializer::new(items)).map(Field::from_value)
    }

    fn visit_map<A: MapAccess<'de>>(self, object: A) -> Result<Field<T>, A::Error> {
        T::read_object(object)
    }
}
