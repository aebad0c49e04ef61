//! The parameters of an execution. Most readers of an execution only carry them along.

use std::ops::Deref;
use std::sync::{Arc, OnceLock};

use budget::json::object_footprint;
use serde::de::Error as _;
use serde::ser::SerializeMap;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::Value;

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
    unparsed: JsonMap,
    all: OnceLock<Arc<Object>>,
}

impl Parameters {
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
        unparsed.map(Json::parsed_footprint).fold(object_footprint(&self.parsed), usize::saturating_add)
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

    pub fn to_mut(&mut self) -> &mut Object {
        if self.large.is_some() {
            *self = Self { parsed: self.all().clone(), large: None };
        }
        Arc::make_mut(&mut self.parsed)
    }

    fn unparsed(&self, name: &str) -> Option<&Json> {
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
        let fields = match Json::deserialize(deserializer)? {
            Json::Object(fields) => Arc::unwrap_or_clone(fields),
            small => {
                let Value::Object(values) = small.into_value() else {
                    return Err(D::Error::custom("the parameters are not an object"));
                };
                return Ok(values.into());
            }
        };
        let (mut parsed, mut unparsed) = (Object::new(), JsonMap::new());
        for (name, value) in fields {
            if value.is_large() {
                parsed.insert(name.clone(), Value::Null);
                unparsed.insert(name, value);
            } else {
                parsed.insert(name, value.into_value());
            }
        }
        let large = (!unparsed.is_empty()).then(|| Arc::new(Large { unparsed, all: OnceLock::new() }));
        Ok(Self { parsed: Arc::new(parsed), large })
    }
}
