//! Large lists and mappings, whose members are parsed when a template reads them.

use std::cell::Cell;
use std::collections::HashMap;
use std::sync::Arc;

use budget::LimitExceeded;
use minijinja::value::{Enumerator, Object, ObjectRepr};
use minijinja::{Error, Value as Jinja};
use model::Json;
use parking_lot::Mutex;

use super::values::to_jinja;
use crate::error::RawEvalError;
use crate::variables::Data;

thread_local! {
    /// Memory of the parts that the current evaluation has parsed, or the limit that kept it from parsing one.
    static PARSED_BYTES: Cell<Result<usize, LimitExceeded>> = const { Cell::new(Ok(0)) };
}

pub(super) fn begin_evaluation() {
    PARSED_BYTES.set(Ok(0));
}

/// Returns the memory of the parts that the current evaluation has parsed. Fails if one was left out, which filters may
/// have overlooked.
pub(crate) fn parsed_bytes() -> Result<usize, LimitExceeded> {
    PARSED_BYTES.get()
}

/// Converts data for a template.
pub(crate) fn data_to_jinja(data: Data<'_>) -> Jinja {
    match data {
        Data::Parsed(value) => to_jinja(value),
        Data::Unparsed(json @ (Json::List(_) | Json::Object(_))) => {
            Jinja::from_object(Unparsed { json: json.clone(), members: Mutex::default() })
        }
        Data::Unparsed(part) => match charge(part) {
            Ok(()) => to_jinja(&part.value()),
            Err(limit) => Jinja::from(Error::from(RawEvalError::from(limit))),
        },
    }
}

fn charge(part: &Json) -> Result<(), LimitExceeded> {
    let total = parsed_bytes().and_then(|before| {
        // MiniJinja's values are less than half as large as those of JSON.
        let bytes = part.parsed_footprint() / 2;
        // Filters refund what was charged while they ran, but the parts stay.
        if before.saturating_add(bytes) > budget::limits().work_memory {
            return Err(LimitExceeded::Memory);
        }
        budget::check_time()?;
        budget::charge(bytes).map(|()| before + bytes)
    });
    PARSED_BYTES.set(total);
    total.map(drop)
}

/// Returns the data of a value that is a large list or mapping as it was given to the template.
pub(crate) fn as_unparsed(value: &Jinja) -> Option<&Json> {
    value.downcast_object_ref::<Unparsed>().map(|unparsed| &unparsed.json)
}

#[derive(Debug)]
struct Unparsed {
    /// A list or an object.
    json: Json,
    /// The members that were read, by position.
    members: Mutex<HashMap<usize, Jinja>>,
}

impl Object for Unparsed {
    fn repr(self: &Arc<Self>) -> ObjectRepr {
        if self.json.is_array() { ObjectRepr::Seq } else { ObjectRepr::Map }
    }

    fn get_value(self: &Arc<Self>, key: &Jinja) -> Option<Jinja> {
        let (at, member) = match &self.json {
            Json::List(items) => key.as_usize().and_then(|at| Some((at, items.get(at)?)))?,
            Json::Object(fields) => fields.get_full(key.as_str()?).map(|(at, _, field)| (at, field))?,
            Json::Parsed(_) | Json::Text(_) => return None,
        };
        let mut members = self.members.lock();
        if let Some(known) = members.get(&at) {
            return Some(known.clone());
        }
        let member = data_to_jinja(member.into());
        if parsed_bytes().is_ok() {
            members.insert(at, member.clone());
        }
        Some(member)
    }

    fn enumerate(self: &Arc<Self>) -> Enumerator {
        match &self.json {
            Json::List(items) => Enumerator::Seq(items.len()),
            Json::Object(fields) => {
                let (count, fields) = (fields.len(), fields.clone());
                let name = move |at: usize| Jinja::from(fields.get_index(at).map_or("", |(name, _)| name.as_str()));
                Enumerator::Iter(Box::new((0..count).map(name)))
            }
            Json::Parsed(_) | Json::Text(_) => Enumerator::Empty,
        }
    }
}
