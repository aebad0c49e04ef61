//! The result of an execution, as it is stored.
//!
//! A reference to a blob is stored as `{"$blob": id, "preview": text}`, any other result as itself. A result that could be
//! taken for a reference is stored as `{"$inline": result}`, which earlier releases read as a result too.

use serde::ser::SerializeMap;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::Value;

use crate::resource::id::Id;

const BLOB: &str = "$blob";
const PREVIEW: &str = "preview";
const INLINE: &str = "$inline";

/// A result: part of the document if small, otherwise a separate blob that the document refers to.
#[derive(Debug, Clone, PartialEq)]
pub enum ResultValue {
    Blob {
        /// Content address in the `blobs` collection.
        blob: Id,
        /// First bytes of the serialised result, for lists.
        preview: String,
    },
    Inline(Value),
}

impl ResultValue {
    /// Returns the id of the blob, if the result is one.
    pub const fn blob(&self) -> Option<Id> {
        match self {
            Self::Blob { blob, .. } => Some(*blob),
            Self::Inline(_) => None,
        }
    }
}

/// Returns the id and the preview of a value that has the members of a reference, and maybe others.
fn reference(value: &Value) -> Option<(Id, &str)> {
    Some((value.get(BLOB)?.as_str()?.parse().ok()?, value.get(PREVIEW)?.as_str()?))
}

fn has_members(value: &Value, count: usize) -> bool {
    value.as_object().is_some_and(|members| members.len() == count)
}

/// Returns `true` for a value that is the stored form of an ambiguous result.
fn is_wrapped(value: &Value) -> bool {
    has_members(value, 1) && value.get(INLINE).is_some_and(is_ambiguous)
}

/// Returns `true` for a result that some release would read as something else.
fn is_ambiguous(value: &Value) -> bool {
    reference(value).is_some() || is_wrapped(value)
}

impl Serialize for ResultValue {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Self::Blob { blob, preview } => {
                let mut members = serializer.serialize_map(Some(2))?;
                members.serialize_entry(BLOB, blob)?;
                members.serialize_entry(PREVIEW, preview)?;
                members.end()
            }
            Self::Inline(value) if is_ambiguous(value) => serializer.collect_map([(INLINE, value)]),
            Self::Inline(value) => value.serialize(serializer),
        }
    }
}

impl<'de> Deserialize<'de> for ResultValue {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let mut value = Value::deserialize(deserializer)?;
        Ok(match reference(&value).filter(|_| has_members(&value, 2)) {
            Some((blob, preview)) => Self::Blob { blob, preview: preview.to_owned() },
            None if is_wrapped(&value) => Self::Inline(value[INLINE].take()),
            None => Self::Inline(value),
        })
    }
}
