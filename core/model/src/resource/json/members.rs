//! Objects whose members are read one by one, such as the parameters of an execution.
//!
//! Most readers only carry a large member along, so it stays one text. Nothing keeps its parsed form: each call that
//! returns it as a [`Value`] parses it again.

use std::borrow::Cow;
use std::fmt;

use budget::json::object_footprint;
use serde::Deserializer;
use serde::de::{Error as _, MapAccess, Visitor};
use serde_json::Value;

use super::{Json, JsonMap, MAX_MEMBER_BYTES, MAX_PARSED_BYTES};
use crate::resource::Object;
use crate::resource::unparsed_json::UnparsedJson;

impl Json {
    pub fn empty_object() -> Self {
        Object::new().into()
    }

    /// Creates an object whose large lists and objects are text.
    pub fn pack_members(object: Object) -> Self {
        if object_footprint(&object) <= MAX_PARSED_BYTES {
            return object.into();
        }
        budget::uninterruptible(|| {
            let mut builder = Builder::default();
            for (name, value) in object {
                let text = (value.is_array() || value.is_object()).then(|| UnparsedJson::if_readable(&value)).flatten();
                let is_kept = text.is_some_and(|text| builder.keep_if_large(&name, &text));
                builder.parsed.insert(name, if is_kept { Value::Null } else { value });
            }
            builder.finish()
        })
    }

    /// For `deserialize_with`: reads an object whose large lists and objects stay text.
    pub fn deserialize_members<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_map(Builder::default())
    }

    pub fn has_no_members(&self) -> bool {
        match self {
            Self::Object(fields) => fields.is_empty(),
            _ => self.object().is_empty(),
        }
    }

    pub fn has_member(&self, name: &str) -> bool {
        match self {
            Self::Object(fields) => fields.contains_key(name),
            _ => self.object().contains_key(name),
        }
    }

    pub fn names(&self) -> Vec<String> {
        match self {
            Self::Object(fields) => fields.keys().cloned().collect(),
            _ => self.object().keys().cloned().collect(),
        }
    }

    /// Parses one member.
    pub fn member(&self, name: &str) -> Option<Cow<'_, Value>> {
        match self {
            Self::Parsed(value) => value.get(name).map(Cow::Borrowed),
            Self::Object(fields) => fields.get(name).map(Self::value_beside_other_tasks),
            Self::Text(_) | Self::List(_) => self.get(name).map(|member| Cow::Owned(member.into_value())),
        }
    }

    /// Parses the members whose names `is_wanted` accepts.
    pub fn members_named(&self, is_wanted: impl Fn(&str) -> bool) -> Object {
        if let Self::Object(fields) = self {
            let wanted = fields.iter().filter(|(name, _)| is_wanted(name));
            return wanted.map(|(name, field)| (name.clone(), field.value_beside_other_tasks().into_owned())).collect();
        }
        let all = self.object();
        all.iter().filter(|(name, _)| is_wanted(name)).map(|(name, value)| (name.clone(), value.clone())).collect()
    }

    /// Parses all members. A value that isn't an object has none.
    pub fn object(&self) -> Cow<'_, Object> {
        match self.value_beside_other_tasks() {
            Cow::Borrowed(Value::Object(fields)) => Cow::Borrowed(fields),
            Cow::Owned(Value::Object(fields)) => Cow::Owned(fields),
            _ => Cow::Owned(Object::new()),
        }
    }

    fn value_beside_other_tasks(&self) -> Cow<'_, Value> {
        if self.is_large() { budget::uninterruptible(|| self.value()) } else { self.value() }
    }

    /// Returns a copy in which these members have other values.
    #[must_use]
    pub fn replacing(&self, values: Object) -> Self {
        let mut copy = self.clone();
        for (name, value) in values {
            copy.insert(&name, value);
        }
        copy
    }

    /// Returns a copy with each member changed. `change` gets an unparsed one in parts, and only if `may_change` holds for
    /// its text.
    #[must_use]
    pub fn map_members(&self, may_change: impl Fn(&str) -> bool, change: impl Fn(Self) -> Self) -> Self {
        self.with_members(|member| match member {
            Self::Text(text) => Self::Text(budget::uninterruptible(|| {
                if may_change(text.as_str()) { change(text.to_json()).into() } else { text }
            })),
            other => change(other),
        })
    }

    /// Returns a copy for a summary, in which unparsed lists and objects may have only their first members.
    #[must_use]
    pub fn abridged(&self) -> Self {
        if self.is_parsed() {
            return self.clone();
        }
        self.with_members(|member| match member {
            Self::Parsed(_) => member,
            Self::Text(text) => text.beginning(MAX_MEMBER_BYTES).into(),
            Self::List(_) | Self::Object(_) => UnparsedJson::from(member).beginning(MAX_MEMBER_BYTES).into(),
        })
    }

    fn with_members(&self, change: impl Fn(Self) -> Self) -> Self {
        let fields = self.clone().into_fields().unwrap_or_default();
        fields.into_iter().map(|(name, field)| (name, change(field))).collect::<JsonMap>().into()
    }
}

#[derive(Default)]
struct Builder {
    /// Has null in the place of each large member.
    parsed: Object,
    large: Vec<(String, Json)>,
    total_bytes: usize,
}

impl Builder {
    /// Returns `true` if the member stays text.
    fn keep_if_large(&mut self, name: &str, member: &UnparsedJson) -> bool {
        let text = member.as_str();
        self.total_bytes += text.len();
        let is_large =
            self.total_bytes > MAX_PARSED_BYTES && text.len() > MAX_MEMBER_BYTES && text.starts_with(['[', '{']);
        if is_large {
            self.large.push((name.to_owned(), Json::Text(member.clone())));
        }
        is_large
    }

    fn finish(self) -> Json {
        if self.large.is_empty() {
            return self.parsed.into();
        }
        let mut fields = Json::fields_of(self.parsed);
        fields.extend(self.large);
        fields.into()
    }
}

impl<'de> Visitor<'de> for Builder {
    type Value = Json;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object")
    }

    fn visit_map<A: MapAccess<'de>>(mut self, mut object: A) -> Result<Json, A::Error> {
        while let Some((name, text)) = object.next_entry::<String, UnparsedJson>()? {
            let is_kept = self.keep_if_large(&name, &text);
            self.parsed.insert(name, if is_kept { Value::Null } else { text.parse().map_err(A::Error::custom)? });
        }
        Ok(self.finish())
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::resource::to_object;

    #[test]
    fn copies_leave_large_members_unparsed() {
        let value = json!({"z": 1, "rows": vec![json!({"host": "web1"}); 10_000], "a": "web1"});
        let given = value.to_string();
        let stored = Json::deserialize_members(&mut serde_json::Deserializer::from_str(&given)).unwrap();
        let rename = |part: Value| serde_json::from_str(&part.to_string().replace("web", "db")).unwrap();
        for object in [stored, Json::pack_members(to_object(&value))] {
            for (copy, text) in [
                (object.clone(), given.clone()),
                (object.replacing(to_object(&json!({"z": 2}))), given.replacen('1', "2", 1)),
                (object.map_members(|_| true, |member| member.map_parts(&rename)), given.replace("web", "db")),
            ] {
                assert!(matches!(copy.get("rows"), Some(Json::Text(_))) && copy.to_text() == text);
            }
            assert_eq!(object.replacing(to_object(&json!({"rows": 0}))).to_text(), r#"{"z":1,"rows":0,"a":"web1"}"#);
            let abridged = object.abridged().to_text();
            assert!(abridged.len() < 5_000 && abridged.ends_with(r#"{"host":"web1"}],"a":"web1"}"#), "{abridged}");
            assert_eq!(object.names(), ["z", "rows", "a"]);
            assert_eq!(object.members_named(|name| name != "rows"), to_object(&json!({"z": 1, "a": "web1"})));
            assert_eq!(object.member("rows").unwrap()[9_999]["host"], "web1");
        }
    }
}
