//! Stored JSON that responses pass on unchanged.

use std::borrow::Cow;
use std::marker::PhantomData;
use std::ops::Deref;
use std::sync::{Arc, OnceLock};

use model::{Json, ResourceSnapshot};
use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::Value;

/// JSON as any release or an imported StackStorm has stored it. `T` only describes the fields that clients can expect:
/// nothing is checked against it, and other fields are kept.
#[derive(Debug, Clone)]
pub struct Verbatim<T>(Source, PhantomData<T>);

#[derive(Debug, Clone)]
enum Source {
    Owned(Value),
    /// Large, with its value once that is needed. Writing it doesn't need it.
    Unparsed(Json, OnceLock<Box<Value>>),
    /// Shared with the cache of snapshots.
    Snapshot(Arc<ResourceSnapshot>),
}

impl<T> Verbatim<T> {
    pub fn into_json(self) -> Json {
        if let Source::Unparsed(json, _) = &self.0 { json.clone() } else { self.into_value().into() }
    }

    pub fn into_value(self) -> Value {
        match self.0 {
            Source::Owned(value) => value,
            Source::Unparsed(json, _) => json.into_value(),
            Source::Snapshot(snapshot) => Arc::unwrap_or_clone(snapshot).body,
        }
    }
}

impl<T> From<Value> for Verbatim<T> {
    fn from(value: Value) -> Self {
        Self(Source::Owned(value), PhantomData)
    }
}

impl<T> From<Arc<ResourceSnapshot>> for Verbatim<T> {
    fn from(snapshot: Arc<ResourceSnapshot>) -> Self {
        Self(Source::Snapshot(snapshot), PhantomData)
    }
}

impl<T> From<Json> for Verbatim<T> {
    fn from(json: Json) -> Self {
        if json.is_large() {
            Self(Source::Unparsed(json, OnceLock::new()), PhantomData)
        } else {
            json.into_value().into()
        }
    }
}

impl<T> Deref for Verbatim<T> {
    type Target = Value;

    fn deref(&self) -> &Value {
        match &self.0 {
            Source::Owned(value) => value,
            Source::Unparsed(json, value) => value.get_or_init(|| Box::new(json.to_value())),
            Source::Snapshot(snapshot) => &snapshot.body,
        }
    }
}

impl<T> Serialize for Verbatim<T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match &self.0 {
            Source::Unparsed(json, _) => json.serialize(serializer),
            _ => Value::serialize(self, serializer),
        }
    }
}

impl<'de, T> Deserialize<'de> for Verbatim<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Value::deserialize(deserializer).map(Self::from)
    }
}

impl<T: JsonSchema> JsonSchema for Verbatim<T> {
    fn schema_name() -> Cow<'static, str> {
        T::schema_name()
    }

    fn schema_id() -> Cow<'static, str> {
        T::schema_id()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        let mut schema = T::json_schema(generator);
        schema.insert("additionalProperties".to_owned(), true.into());
        schema
    }
}
