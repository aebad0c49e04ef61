//! The parameters of an execution. Most readers of an execution only carry them along.

use std::collections::BTreeMap;
use std::fmt;
use std::ops::Deref;
use std::sync::{Arc, OnceLock};

use budget::json::object_footprint;
use serde::de::{Error as _, MapAccess, Visitor};
use serde::ser::SerializeMap;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::Value;

use crate::resource::json::{MAX_MEMBER_BYTES, MAX_PARSED_BYTES};
use crate::resource::unparsed_json::UnparsedJson;
use crate::{Json, JsonMap, Object};

/// Copies share the values. Large ones that were read from the store are parsed by the first dereference, which the
/// methods here avoid.
#[derive(Debug, Clone, Default)]
pub struct Parameters {
    /// Has null for each large parameter that isn't parsed.
    parsed: Arc<Object>,
    large: Option<Arc<Large>>,
}

#[derive(Debug)]
struct Large {
    unparsed: BTreeMap<String, UnparsedJson>,
    all: OnceLock<Arc<Object>>,
}

impl Parameters {
    fn new(parsed: Object, unparsed: BTreeMap<String, UnparsedJson>) -> Self {
        let large = (!unparsed.is_empty()).then(|| Arc::new(Large { unparsed, all: OnceLock::new() }));
        Self { parsed: Arc::new(parsed), large }
    }

    pub fn is_empty(&self) -> bool {
        self.parsed.is_empty()
    }

    pub fn keys(&self) -> serde_json::map::Keys<'_> {
        self.parsed.keys()
    }

    pub fn get(&self, name: &str) -> Option<&Value> {
        if self.unparsed(name).is_some() { self.all().get(name) } else { self.parsed.get(name) }
    }

    /// Returns the memory that they take once they are parsed.
    pub fn parsed_footprint(&self) -> usize {
        let unparsed = self.large.iter().flat_map(|large| large.unparsed.values());
        unparsed.map(UnparsedJson::parsed_footprint).fold(object_footprint(&self.parsed), usize::saturating_add)
    }

    pub fn all(&self) -> &Arc<Object> {
        let Some(large) = &self.large else { return &self.parsed };
        let parse = || {
            let mut all = Object::clone(&self.parsed);
            all.extend(large.unparsed.iter().map(|(name, value)| (name.clone(), value.to_value())));
            Arc::new(all)
        };
        large.all.get().unwrap_or_else(|| budget::uninterruptible(|| large.all.get_or_init(parse)))
    }

    pub fn into_object(mut self) -> Object {
        std::mem::take(self.to_mut())
    }

    pub fn to_mut(&mut self) -> &mut Object {
        if self.large.is_some() {
            *self = Self { parsed: self.all().clone(), large: None };
        }
        Arc::make_mut(&mut self.parsed)
    }

    /// Returns a copy in which these parameters have other values.
    #[must_use]
    pub fn replacing(&self, values: Object) -> Self {
        let mut unparsed = self.large.as_ref().map(|large| large.unparsed.clone()).unwrap_or_default();
        unparsed.retain(|name, _| !values.contains_key(name));
        let mut parsed = Object::clone(&self.parsed);
        parsed.extend(values);
        Self::new(parsed, unparsed)
    }

    /// Returns a copy with each value changed. `change` gets a large one in parts, and only if `may_change` holds for its
    /// text.
    #[must_use]
    pub fn map_values(&self, may_change: impl Fn(&str) -> bool, change: impl Fn(Json) -> Json) -> Self {
        let (mut parsed, mut unparsed) = (Object::clone(&self.parsed), BTreeMap::new());
        for (name, value) in &mut parsed {
            if let Some(large) = self.unparsed(name) {
                let changed =
                    || if may_change(large.as_str()) { change(large.to_json()).into() } else { large.clone() };
                unparsed.insert(name.clone(), budget::uninterruptible(changed));
            } else {
                *value = change(value.take().into()).into_value();
            }
        }
        Self::new(parsed, unparsed)
    }

    /// Returns a copy for a summary, in which large lists and objects may have only their first members.
    #[must_use]
    pub fn abridged(&self) -> Self {
        let Some(large) = &self.large else { return self.clone() };
        let beginnings = large.unparsed.iter().map(|(name, value)| (name.clone(), value.beginning(MAX_MEMBER_BYTES)));
        self.replacing(beginnings.collect())
    }

    /// Returns them as an object whose large members stay text.
    pub fn to_json(&self) -> Json {
        let field = |name: &str, value: &Value| self.unparsed(name).cloned().map_or_else(|| value.into(), Json::Text);
        self.parsed.iter().map(|(name, value)| (name.clone(), field(name, value))).collect::<JsonMap>().into()
    }

    fn unparsed(&self, name: &str) -> Option<&UnparsedJson> {
        self.large.as_ref()?.unparsed.get(name)
    }
}

impl Deref for Parameters {
    type Target = Object;

    fn deref(&self) -> &Object {
        self.all()
    }
}

impl From<Object> for Parameters {
    fn from(values: Object) -> Self {
        Self { parsed: Arc::new(values), large: None }
    }
}

impl PartialEq for Parameters {
    fn eq(&self, other: &Self) -> bool {
        match (&self.large, &other.large) {
            (Some(one), Some(other)) if Arc::ptr_eq(one, other) => true,
            _ => self.all() == other.all(),
        }
    }
}

impl Serialize for Parameters {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut object = serializer.serialize_map(Some(self.parsed.len()))?;
        for (name, value) in self.parsed.iter() {
            match self.unparsed(name) {
                Some(large) => object.serialize_entry(name, large)?,
                None => object.serialize_entry(name, value)?,
            }
        }
        object.end()
    }
}

impl<'de> Deserialize<'de> for Parameters {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_map(ParametersVisitor)
    }
}

struct ParametersVisitor;

impl<'de> Visitor<'de> for ParametersVisitor {
    type Value = Parameters;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object with parameters")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut object: A) -> Result<Parameters, A::Error> {
        let (mut parsed, mut unparsed, mut total_bytes) = (Object::new(), BTreeMap::new(), 0);
        while let Some((name, value)) = object.next_entry::<String, UnparsedJson>()? {
            let text = value.as_str();
            total_bytes += text.len();
            if total_bytes > MAX_PARSED_BYTES && text.len() > MAX_MEMBER_BYTES && text.starts_with(['[', '{']) {
                parsed.insert(name.clone(), Value::Null);
                unparsed.insert(name, value);
            } else {
                parsed.insert(name, value.parse().map_err(A::Error::custom)?);
            }
        }
        Ok(Parameters::new(parsed, unparsed))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::resource::to_object;

    #[test]
    fn copies_leave_large_values_unparsed() {
        let given = json!({"z": 1, "rows": vec![json!({"host": "web1"}); 10_000], "a": "web1"}).to_string();
        let stored: Parameters = serde_json::from_str(&given).unwrap();
        let text = |parameters: Parameters| serde_json::to_string(&parameters).unwrap();
        assert!(text(stored.clone()) == given && stored.to_json().to_text() == given);
        assert!(text(stored.replacing(to_object(&json!({"z": 2})))) == given.replacen('1', "2", 1));
        assert_eq!(text(stored.replacing(to_object(&json!({"rows": 0})))), r#"{"z":1,"rows":0,"a":"web1"}"#);
        let rename = |part: Value| serde_json::from_str(&part.to_string().replace("web", "db")).unwrap();
        assert!(text(stored.map_values(|_| true, |value| value.map_parts(&rename))) == given.replace("web", "db"));
        let abridged = text(stored.abridged());
        assert!(abridged.len() < 5_000 && abridged.ends_with(r#"{"host":"web1"}],"a":"web1"}"#), "{abridged}");
        assert!(stored.large.as_ref().unwrap().all.get().is_none());
        assert_eq!(stored["rows"][9_999]["host"], "web1");
    }
}
