//! Splitting a text into the parts of a [`Json`].

use std::cell::Cell;
use std::fmt;
use std::sync::Arc;

use budget::LimitExceeded;
use budget::json::{ParseError, footprint, measure_up_to};
use serde::de::{Error as _, IgnoredAny, MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer};
use serde_json::Value;
use serde_json::value::RawValue;

use super::{Json, JsonMap};
use crate::resource::stored_json::{self, Excess, MAX_READABLE_DEPTH};
use crate::resource::unparsed_json::UnparsedJson;

/// Length up to which a whole text is parsed at once.
pub(super) const MAX_PARSED_BYTES: usize = 64 << 10;
/// Length up to which a member of a longer text isn't split further.
pub(super) const MAX_MEMBER_BYTES: usize = 4 << 10;
/// Minimum average length of members that are kept apart. It bounds the memory of a value to a few times its length.
const MIN_MEMBER_BYTES: usize = 32;
/// Number of shorter members that a value may have apart all the same.
const SPARE_MEMBERS: usize = 50_000;
/// Maximum number of levels that are split. Each of them scans its text again.
const MAX_LEVELS: usize = 32;

/// Limits on untrusted text.
#[derive(Debug, Clone, Copy)]
pub struct InputLimits {
    pub depth: usize,
    /// Memory of a part that can only be parsed as a whole.
    pub part_bytes: usize,
    /// Memory of all parts, if they were parsed.
    pub total_bytes: usize,
}

impl InputLimits {
    /// Returns the limits on an event. Some of its readers parse all of it.
    pub fn of_event(depth: usize) -> Self {
        Self { depth, part_bytes: budget::limits().document_memory(), total_bytes: budget::limits().work_memory }
    }

    /// Returns the limits on a result. No reader parses more of it than a budget allows.
    pub fn of_result(depth: usize) -> Self {
        Self { depth, part_bytes: budget::limits().work_memory, total_bytes: usize::MAX / 4 }
    }

    /// Parses a part and writes it again, so that it is valid, and spelled like every other stored value.
    fn normalize(self, text: &str) -> Result<UnparsedJson, ParseError> {
        self.check_part(text)?;
        Ok(serde_json::from_str::<Value>(text)?.into())
    }

    /// Applies the limits like [`Json::from_input`], for a caller that then parses the whole text. Returns the memory that
    /// this takes.
    pub fn check(self, text: &[u8]) -> Result<usize, ParseError> {
        let bytes = self.check_whole(text)?;
        let text = str::from_utf8(text).map_err(serde_json::Error::custom)?;
        let nothing = UnparsedJson::from(Value::Null);
        split(text, &|part| self.check_part(part).map(|()| nothing.clone()))?;
        Ok(bytes)
    }

    fn check_whole(self, text: &[u8]) -> Result<usize, ParseError> {
        let shape = measure_up_to(text, self.total_bytes);
        if shape.depth > self.depth {
            let reason = format!("too many nested structures: the limit is {} levels", self.depth);
            return Err(serde_json::Error::custom(reason).into());
        }
        if shape.bytes > self.total_bytes {
            return Err(LimitExceeded::Memory.into());
        }
        Ok(shape.bytes)
    }

    fn check_part(self, text: &str) -> Result<(), ParseError> {
        if text.len() > MAX_MEMBER_BYTES && measure_up_to(text.as_bytes(), self.part_bytes).bytes > self.part_bytes {
            let is_whole_budget = self.part_bytes >= budget::limits().work_memory;
            return Err(ParseError::Limit(if is_whole_budget {
                LimitExceeded::Memory
            } else {
                LimitExceeded::Document
            }));
        }
        Ok(())
    }
}

impl Json {
    /// Reads untrusted text.
    pub fn from_input(text: &[u8], limits: InputLimits) -> Result<Self, ParseError> {
        let bytes = limits.check_whole(text)?;
        if text.len() <= MAX_PARSED_BYTES && bytes <= limits.part_bytes {
            return Ok(serde_json::from_slice::<Value>(text)?.into());
        }
        let text = str::from_utf8(text).map_err(serde_json::Error::custom)?;
        budget::uninterruptible(|| split(text, &|part| limits.normalize(part)))
    }

    /// Reads a text that a node has written.
    pub fn from_stored(text: &[u8]) -> serde_json::Result<Self> {
        if text.len() <= MAX_PARSED_BYTES {
            return stored_json::parse::<Value>(text).map(Self::from);
        }
        split(str::from_utf8(text).map_err(serde_json::Error::custom)?, &UnparsedJson::from_text)
    }

    /// Turns a list or object that takes more than `max_bytes` of memory into text.
    #[must_use]
    pub fn packed(self, max_bytes: usize) -> Self {
        let is_heavy = |value: &&Value| (value.is_array() || value.is_object()) && footprint(value) > max_bytes;
        let text = self.as_parsed().filter(is_heavy).map(Value::to_string);
        let text = text.filter(|text| stored_json::check(text, MAX_READABLE_DEPTH).is_ok());
        text.and_then(|text| split(&text, &UnparsedJson::from_text).ok()).unwrap_or(self)
    }

    /// For `deserialize_with` inside tagged and untagged enums and flattened structs, where serde doesn't keep the text.
    pub fn deserialize_parsed<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Self>, D::Error> {
        Ok(Option::<Value>::deserialize(deserializer)?.map(Self::from))
    }
}

impl<'de> Deserialize<'de> for Json {
    /// Fails at the same depth as the parser does for a member of a document, so that the document gets repaired.
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = Box::<RawValue>::deserialize(deserializer)?;
        match stored_json::check(text.get(), MAX_READABLE_DEPTH - 1) {
            Ok(()) => Self::from_stored(text.get().as_bytes()).map_err(D::Error::custom),
            Err(Excess { size, limit, unit }) => Err(D::Error::custom(format!("{size} {unit}; the limit is {limit}"))),
        }
    }
}

/// Splits a text. `keep` gets the parts that stay text.
fn split<E: From<serde_json::Error>>(text: &str, keep: &dyn Fn(&str) -> Result<UnparsedJson, E>) -> Result<Json, E> {
    split_levels(text, MAX_LEVELS, &Cell::new(SPARE_MEMBERS), keep)
}

fn split_levels<E: From<serde_json::Error>>(
    text: &str,
    levels: usize,
    spare: &Cell<usize>,
    keep: &dyn Fn(&str) -> Result<UnparsedJson, E>,
) -> Result<Json, E> {
    if text.len() <= MAX_MEMBER_BYTES || levels == 0 {
        return keep(text).map(Json::Text);
    }
    if !text.trim_ascii_start().starts_with(['[', '{']) {
        return Ok(serde_json::from_str::<Value>(text)?.into());
    }
    let mut parser = serde_json::Deserializer::from_str(text);
    let usual = text.len() / MIN_MEMBER_BYTES;
    let members = parser.deserialize_any(Splitter { max_members: usual + spare.get() })?;
    parser.end()?;
    let count = match &members {
        Members::Items(items) => items.len(),
        Members::Fields(fields) => fields.len(),
        Members::TooMany => 0,
    };
    spare.set(spare.get() - count.saturating_sub(usual));
    let part = |member: &RawValue| split_levels(member.get(), levels - 1, spare, keep);
    Ok(match members {
        Members::TooMany => Json::Text(keep(text)?),
        Members::Items(items) => Json::List(items.into_iter().map(part).collect::<Result<Arc<[Json]>, E>>()?),
        Members::Fields(fields) => {
            let fields = fields.into_iter().map(|(name, field)| part(field).map(|field| (name, field)));
            Json::Object(Arc::new(fields.collect::<Result<JsonMap, E>>()?))
        }
    })
}

enum Members<'t> {
    Items(Vec<&'t RawValue>),
    Fields(Vec<(String, &'t RawValue)>),
    TooMany,
}

struct Splitter {
    max_members: usize,
}

impl<'t> Visitor<'t> for Splitter {
    type Value = Members<'t>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a list or an object")
    }

    fn visit_seq<A: SeqAccess<'t>>(self, mut list: A) -> Result<Members<'t>, A::Error> {
        let mut items = Vec::new();
        while let Some(item) = list.next_element()? {
            if items.len() == self.max_members {
                return IgnoredAny.visit_seq(list).map(|_| Members::TooMany);
            }
            items.push(item);
        }
        Ok(Members::Items(items))
    }

    fn visit_map<A: MapAccess<'t>>(self, mut object: A) -> Result<Members<'t>, A::Error> {
        let mut fields = Vec::new();
        while let Some(field) = object.next_entry()? {
            if fields.len() == self.max_members {
                return IgnoredAny.visit_map(object).map(|_| Members::TooMany);
            }
            fields.push(field);
        }
        Ok(Members::Fields(fields))
    }
}
