//! Mappings that behave like Python's dict.

use std::fmt;
use std::sync::Arc;

use indexmap::IndexMap;
use minijinja::value::{Enumerator, Object, ObjectRepr, ValueKind};
use minijinja::{Error, State, Value as Jinja};

use super::{MOVED, Mutable, bound_method, paid, to_mutable};
use crate::error::raised;
use crate::jinja::arguments::{bind, pairs, required};
use crate::jinja::limits::count_iteration;
use crate::jinja::values;

/// Methods that modify a mapping, or return one that can be modified.
pub(super) const METHODS: [&str; 6] = ["clear", "copy", "pop", "popitem", "setdefault", "update"];

pub(super) type Dict = Mutable<IndexMap<Jinja, Jinja>>;

impl Dict {
    pub(super) fn apply_method(&self, state: &State<'_, '_>, method: &str, args: &[Jinja]) -> Result<Jinja, Error> {
        let given = args.iter().cloned();
        match method {
            "update" => {
                for (key, field) in pairs(args.to_vec(), "update")? {
                    hashable(&key)?;
                    self.set(state, key, &field)?;
                }
            }
            "setdefault" => {
                let [key, default] = bind(["key", "default"], given)?;
                let key = required(key, "key")?;
                hashable(&key)?;
                if let Some(field) = self.content.lock().get(&key) {
                    return Ok(field.clone());
                }
                return self.set(state, key, &default.unwrap_or_else(|| Jinja::from(())));
            }
            "pop" => {
                let [key, default] = bind(["key", "default"], given)?;
                let key = required(key, "key")?;
                hashable(&key)?;
                let mut fields = self.content.lock();
                state.consume_fuel((fields.len() / MOVED) as u64)?;
                return fields.shift_remove(&key).or(default).ok_or_else(|| raised("KeyError", values::repr(&key)));
            }
            "popitem" => {
                let last = self.content.lock().pop();
                return last.map(Jinja::from).ok_or_else(|| raised("KeyError", "'popitem(): dictionary is empty'"));
            }
            "copy" => {
                let fields = self.content.lock().clone();
                paid(state, |room| room.take(2 * fields.len()))?;
                return Ok(Jinja::from_object(Self::new(fields, 0)));
            }
            _ => self.content.lock().clear(),
        }
        Ok(Jinja::from(()))
    }

    /// Sets a field, after making it modifiable and checking its nesting.
    fn set(&self, state: &State<'_, '_>, key: Jinja, field: &Jinja) -> Result<Jinja, Error> {
        let field = self.enter(state, |level, room| {
            room.take(2)?;
            to_mutable(field, level, room)
        })?;
        self.content.lock().insert(key, field.clone());
        Ok(field)
    }
}

/// Returns Python's error for a key that is a list or mapping, or contains one.
pub(super) fn hashable(key: &Jinja) -> Result<(), Error> {
    if key.is_tuple() {
        return key.try_iter()?.try_for_each(|item| hashable(&item));
    }
    match key.kind() {
        ValueKind::Seq | ValueKind::Iterable | ValueKind::Map => {
            Err(raised("TypeError", format!("unhashable type: '{}'", values::python_type(key))))
        }
        _ => Ok(()),
    }
}

impl Object for Dict {
    fn repr(self: &Arc<Self>) -> ObjectRepr {
        ObjectRepr::Map
    }

    fn get_value(self: &Arc<Self>, key: &Jinja) -> Option<Jinja> {
        hashable(key).ok()?;
        self.content.lock().get(key).cloned()
    }

    /// Fields take precedence over methods, because MiniJinja doesn't tell attributes from items.
    fn get_value_by_str(self: &Arc<Self>, name: &str) -> Option<Jinja> {
        let field = self.content.lock().get(&Jinja::from(name)).cloned();
        if field.is_some() {
            return field;
        }
        METHODS.contains(&name).then(|| bound_method(Jinja::from_dyn_object(self.clone()), name.to_owned()))
    }

    fn enumerate(self: &Arc<Self>) -> Enumerator {
        if !count_iteration() {
            return Enumerator::Empty;
        }
        let (dict, length) = (self.clone(), self.content.lock().len());
        let pair = move |at| {
            let fields = dict.content.lock();
            match fields.get_index(at) {
                Some((key, field)) if fields.len() == length => (key.clone(), field.clone()),
                _ => (raised("RuntimeError", "dictionary changed size during iteration").into(), Jinja::from(())),
            }
        };
        Enumerator::KeyValueIter(Box::new((0..length).map(pair)))
    }

    fn enumerator_len(self: &Arc<Self>) -> Option<usize> {
        Some(self.content.lock().len())
    }

    fn render(self: &Arc<Self>, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&values::text(&Jinja::from_dyn_object(self.clone())))
    }
}
