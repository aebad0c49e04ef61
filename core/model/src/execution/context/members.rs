//! Structs that stand for JSON objects with some known members and any others.
//!
//! Executions are read several times each. serde's `flatten` would buffer every member first, so the structs read theirs
//! directly.

use std::borrow::Cow;
use std::fmt;
use std::marker::PhantomData;
use std::sync::Arc;

use budget::json::{FIELD_BYTES, OBJECT_BYTES, VALUE_BYTES, footprint};
use serde::de::{MapAccess, Visitor};
use serde::ser::SerializeMap;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::Value;

use super::field::{Field, FieldValue};
use crate::resource::Object;

/// Some or all members of a JSON object.
pub trait Members: Default {
    /// Reads the value of a member. Returns `false`, without reading, if the name belongs to another part of the object.
    fn read<'de, A: MapAccess<'de>>(&mut self, name: &str, object: &mut A) -> Result<bool, A::Error>;

    fn write<M: SerializeMap>(&self, object: &mut M) -> Result<(), M::Error>;

    /// Sets a member. Returns the value if the name belongs to another part of the object.
    fn insert(&mut self, name: &str, value: Value) -> Option<Value>;

    fn copy_to(&self, object: &mut Object);

    /// Returns at least the bytes that the members take in memory, as they are or as JSON; 0 if there is none.
    fn members_footprint(&self) -> usize;

    fn has_members(&self) -> bool;
}

/// The members that a struct has no field for. They can't be changed by themselves, so no name occurs twice.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct OtherMembers(Object);

impl Members for OtherMembers {
    fn read<'de, A: MapAccess<'de>>(&mut self, name: &str, object: &mut A) -> Result<bool, A::Error> {
        self.0.insert(name.to_owned(), object.next_value()?);
        Ok(true)
    }

    fn write<M: SerializeMap>(&self, object: &mut M) -> Result<(), M::Error> {
        self.0.iter().try_for_each(|(name, value)| object.serialize_entry(name, value))
    }

    fn insert(&mut self, name: &str, value: Value) -> Option<Value> {
        self.0.insert(name.to_owned(), value);
        None
    }

    fn copy_to(&self, object: &mut Object) {
        for (name, value) in &self.0 {
            object.insert(name.clone(), value.clone());
        }
    }

    fn members_footprint(&self) -> usize {
        self.0.iter().map(|(name, value)| member_footprint(name, footprint(value))).sum()
    }

    fn has_members(&self) -> bool {
        !self.0.is_empty()
    }
}

pub(super) fn member_footprint(name: &str, value_bytes: usize) -> usize {
    FIELD_BYTES + name.len() + value_bytes
}

/// Returns the bytes of a struct, and of the object that its members make.
pub(super) fn struct_footprint<T: Members>(members: &T) -> usize {
    size_of::<T>() + VALUE_BYTES + OBJECT_BYTES + members.members_footprint()
}

pub(super) fn to_object(members: &impl Members) -> Object {
    let mut object = Object::new();
    members.copy_to(&mut object);
    object
}

pub(super) fn extend(members: &mut impl Members, object: Object) {
    for (name, value) in object {
        members.insert(&name, value);
    }
}

pub(super) fn serialize<S: Serializer>(members: &impl Members, serializer: S) -> Result<S::Ok, S::Error> {
    let mut object = serializer.serialize_map(None)?;
    members.write(&mut object)?;
    object.end()
}

pub(super) fn deserialize<'de, T: Members, D: Deserializer<'de>>(deserializer: D) -> Result<T, D::Error> {
    deserializer.deserialize_map(MembersVisitor(PhantomData))
}

/// The name of a member, borrowed from the text unless it has escapes.
#[derive(Deserialize)]
#[serde(transparent)]
struct Name<'a>(#[serde(borrow)] Cow<'a, str>);

struct MembersVisitor<T>(PhantomData<T>);

impl<'de, T: Members> Visitor<'de> for MembersVisitor<T> {
    type Value = T;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("a map")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut object: A) -> Result<T, A::Error> {
        let mut members = T::default();
        while let Some(Name(name)) = object.next_key()? {
            if !members.read(&name, &mut object)? {
                return Err(serde::de::Error::custom("a whole object needs `OtherMembers`"));
            }
        }
        Ok(members)
    }
}

/// Nested structs are behind pointers, so that those that are absent take little room. Those that each task has are shared
/// by the copies of its execution.
macro_rules! nested_struct {
    ($pointer:ident) => {
        impl<T: Members + Serialize> FieldValue for $pointer<T> {
            fn from_json(value: Value) -> Result<Self, Value> {
                let (object, mut members) = (Object::from_json(value)?, T::default());
                extend(&mut members, object);
                Ok(Self::new(members))
            }

            fn to_json(&self) -> Value {
                Value::Object(to_object(&**self))
            }

            fn json_footprint(&self) -> usize {
                struct_footprint(&**self)
            }

            fn read_object<'de, A: MapAccess<'de>>(object: A) -> Result<Field<Self>, A::Error> {
                let members = MembersVisitor::<T>(PhantomData).visit_map(object)?;
                Ok(Field::new(Self::new(members)))
            }
        }
    };
}

nested_struct!(Box);
nested_struct!(Arc);

/// Declares a struct of [`Members`]: first its [`Field`]s, each with its name in JSON, then after `..` the parts that have
/// further members. A whole object ends in [`OtherMembers`].
macro_rules! json_struct {
    (
        $(#[$doc:meta])*
        pub struct $struct:ident {
            $($(#[$field_doc:meta])* $field:ident: $type:ty = $name:literal,)*
            $(.. $(#[$part_doc:meta])* $part:ident: $part_type:ty,)*
        }
    ) => {
        $(#[$doc])*
        #[derive(Debug, Clone, Default, PartialEq)]
        pub struct $struct {
            $($(#[$field_doc])* pub $field: $crate::execution::context::Field<$type>,)*
            $($(#[$part_doc])* pub $part: $part_type,)*
        }

        impl $crate::execution::context::members::Members for $struct {
            fn read<'de, A: serde::de::MapAccess<'de>>(&mut self, name: &str, object: &mut A) -> Result<bool, A::Error> {
                match name {
                    $($name => self.$field = object.next_value()?,)*
                    $(_ if self.$part.read(name, object)? => {})*
                    _ => return Ok(false),
                }
                Ok(true)
            }

            fn write<M: serde::ser::SerializeMap>(&self, object: &mut M) -> Result<(), M::Error> {
                $(if self.$field.is_present() {
                    object.serialize_entry($name, &self.$field)?;
                })*
                $(self.$part.write(object)?;)*
                Ok(())
            }

            fn insert(&mut self, name: &str, value: serde_json::Value) -> Option<serde_json::Value> {
                match name {
                    $($name => self.$field = $crate::execution::context::Field::from_value(value),)*
                    _ => return Some(value)$(.and_then(|value| self.$part.insert(name, value)))*,
                }
                None
            }

            fn copy_to(&self, object: &mut $crate::Object) {
                $(if let Some(value) = self.$field.to_value() {
                    object.insert($name.to_owned(), value);
                })*
                $(self.$part.copy_to(object);)*
            }

            fn members_footprint(&self) -> usize {
                use $crate::execution::context::members::member_footprint;
                let fields = [$(self.$field.footprint().map_or(0, |bytes| member_footprint($name, bytes))),*];
                fields.iter().sum::<usize>() $(+ self.$part.members_footprint())*
            }

            fn has_members(&self) -> bool {
                $(self.$field.is_present())||* $(|| self.$part.has_members())*
            }
        }

        impl serde::Serialize for $struct {
            fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                $crate::execution::context::members::serialize(self, serializer)
            }
        }
    };
}

pub(super) use json_struct;
