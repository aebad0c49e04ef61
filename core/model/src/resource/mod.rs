//! Common properties of stored resources: an id, a collection, and the keys by which they are found.

pub mod id;
pub mod json;
pub(crate) mod json_schema;
pub(crate) mod names;
pub mod stored_json;
pub(crate) mod unparsed_json;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::execution::status::Status;
use crate::resource::id::Id;
use crate::time::Timestamp;

pub type Object = serde_json::Map<String, serde_json::Value>;

/// Returns the texts of a JSON list.
pub fn texts(list: Option<&serde_json::Value>) -> Vec<String> {
    let items = list.and_then(serde_json::Value::as_array).into_iter().flatten();
    items.filter_map(|item| item.as_str().map(str::to_owned)).collect()
}

/// Returns `true` if a text in the value, or the name of a field, meets the condition.
pub fn has_text(value: &serde_json::Value, condition: &dyn Fn(&str) -> bool) -> bool {
    match value {
        serde_json::Value::String(text) => condition(text),
        serde_json::Value::Array(items) => items.iter().any(|item| has_text(item, condition)),
        serde_json::Value::Object(fields) => {
            fields.iter().any(|(name, field)| condition(name) || has_text(field, condition))
        }
        _ => false,
    }
}

/// A value by which a document is indexed. Fields without a value have no key.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Key {
    Text(String),
    Int(i64),
    List(Vec<String>),
}

/// A field's value, which may be missing.
pub(crate) trait IntoKey {
    fn into_key(self) -> Option<Key>;
}

impl<T: Into<Key>> IntoKey for Option<T> {
    fn into_key(self) -> Option<Key> {
        self.map(Into::into)
    }
}

pub(crate) fn key_of<T: IntoKey + Clone>(field: &T) -> Option<Key> {
    field.clone().into_key()
}

/// Declares the types of which keys can be made.
macro_rules! key_types {
    ($($type:ty => |$value:ident| $key:expr;)*) => {$(
        impl From<$type> for Key {
            fn from($value: $type) -> Self {
                $key
            }
        }

        impl IntoKey for $type {
            fn into_key(self) -> Option<Key> {
                Some(self.into())
            }
        }
    )*};
}

key_types! {
    &str => |text| Self::Text(text.to_owned());
    String => |text| Self::Text(text);
    Vec<String> => |items| Self::List(items);
    i64 => |number| Self::Int(number);
    bool => |flag| Self::Int(flag.into());
    Timestamp => |time| Self::Int(time.as_micros());
    Id => |id| Self::Text(id.to_string());
    Status => |status| Self::Text(status.as_str().to_owned());
}

/// Keys of a document: `(field, value)`, with fields that its [`Collection`] declares.
pub type Keys = Vec<(&'static str, Key)>;

/// Type of a key. Timestamps are integers: microseconds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum KeyKind {
    Text,
    Int,
    /// Several texts. A query can only ask whether they include a given one. The field's index has a second field: an
    /// integer that every document has, and that never changes.
    List,
}

/// An index over declared fields, in their order.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Index {
    pub fields: &'static [&'static str],
    /// Fields that the index also contains. It is not sorted by them, but conditions on them are checked without reading
    /// the documents.
    pub covered: &'static [&'static str],
    /// At most one document may have these values. Documents that lack the first field are not in the index.
    pub unique: bool,
    /// The index also contains documents that lack the first field, so that queries can find them.
    pub with_absent: bool,
    /// The index only lists the values that occur: no query finds or sorts documents by it.
    pub only_values: bool,
    /// The values of `fields` never change in a document, so updates needn't write them.
    pub constant: bool,
    /// Many documents lack the first field, and no frequent query looks for those. MongoDB leaves them out of the index,
    /// as SQLite does for any index without `with_absent`.
    pub sparse: bool,
}

impl Index {
    /// Adds fields to `covered`. Not for unique indexes, nor for those that only list values.
    #[must_use]
    pub const fn covering(self, fields: &'static [&'static str]) -> Self {
        Self { covered: fields, ..self }
    }

    /// Declares that the values of the index's fields never change in a document. An update doesn't touch the index then,
    /// unless it covers other fields.
    #[must_use]
    pub const fn constant(self) -> Self {
        Self { constant: true, ..self }
    }

    /// Declares that documents that lack the first field needn't be in the index.
    #[must_use]
    pub const fn sparse(self) -> Self {
        Self { sparse: true, ..self }
    }
}

/// Declaration of a collection, from which adapters create tables, columns and indexes.
#[derive(Debug, PartialEq, Eq)]
pub struct Collection {
    pub name: &'static str,
    /// Fields that queries and sorts may use.
    pub fields: &'static [(&'static str, KeyKind)],
    pub indexes: &'static [Index],
}

/// A document of a collection, stored in its serde form.
pub trait Resource: Serialize + DeserializeOwned + Clone + Send + Sync + 'static {
    const COLLECTION: &'static Collection;

    fn id(&self) -> Id;

    fn keys(&self) -> Keys;

    /// Parses the stored form. This and [`to_stored`](Self::to_stored) have no default, which would be generic and so be
    /// compiled in every crate that calls it.
    fn from_stored(text: &str) -> serde_json::Result<Self>;

    fn to_stored(&self) -> serde_json::Result<String>;
}

/// Implements [`Resource`] for a type: the name of its collection, its fields with their kinds and values, and the
/// indexes. Fields without a value, of which several can share a kind, have that of the document's own field.
macro_rules! resource {
    (
        $type:ident: $collection:literal,
        |$document:ident| { $($($own:ident)* $($field:literal)?: $kind:ident $(= $value:expr)?),* $(,)? },
        [$($index:expr),* $(,)?]
    ) => {
        impl $crate::resource::Resource for $type {
            const COLLECTION: &'static $crate::resource::Collection = &$crate::resource::Collection {
                name: $collection,
                fields: &[$(
                    $((stringify!($own), $crate::resource::KeyKind::$kind),)*
                    $(($field, $crate::resource::KeyKind::$kind),)?
                )*],
                indexes: &[$($index),*],
            };

            fn id(&self) -> $crate::resource::id::Id {
                self.id
            }

            fn keys(&self) -> $crate::resource::Keys {
                let $document = self;
                let keys: [(_, Option<$crate::resource::Key>); _] = [$(
                    $((stringify!($own), $crate::resource::key_of(&$document.$own)),)*
                    $(($field, $crate::resource::IntoKey::into_key($value)),)?
                )*];
                keys.into_iter().filter_map(|(field, key)| Some((field, key?))).collect()
            }

            fn from_stored(text: &str) -> serde_json::Result<Self> {
                serde_json::from_str(text)
            }

            fn to_stored(&self) -> serde_json::Result<String> {
                serde_json::to_string(self)
            }
        }
    };
}
pub(crate) use resource;

/// Default of flags that are set unless a document says otherwise.
pub(crate) fn yes() -> bool {
    true
}

/// A document with the revision that was read. An update fails if the document has another revision by then.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Versioned<T> {
    /// 1 after the insert, and one more after each update.
    pub rev: u64,
    pub doc: T,
}

impl<T> std::ops::Deref for Versioned<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.doc
    }
}

/// Declares an index that is not unique.
pub const fn index(fields: &'static [&'static str]) -> Index {
    Index {
        fields,
        covered: &[],
        unique: false,
        with_absent: false,
        only_values: false,
        constant: false,
        sparse: false,
    }
}

/// Like [`index`], but also finds documents that lack the first field.
pub const fn index_including_missing(fields: &'static [&'static str]) -> Index {
    Index { with_absent: true, ..index(fields) }
}

/// Like [`index`], but rejects a second document with equal values.
pub const fn unique(fields: &'static [&'static str]) -> Index {
    Index { unique: true, ..index(fields) }
}

/// Like [`index`], but only lists the distinct values of one text field, which no update of a document changes.
pub const fn index_of_values(field: &'static [&'static str; 1]) -> Index {
    Index { only_values: true, ..index(field).constant() }
}

/// Serialises a struct to a JSON object; anything else gives an empty object.
pub fn to_object<T: Serialize>(value: &T) -> Object {
    match serde_json::to_value(value) {
        Ok(serde_json::Value::Object(object)) => object,
        _ => Object::new(),
    }
}
