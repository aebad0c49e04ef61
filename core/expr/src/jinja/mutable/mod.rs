//! Lists and mappings that can be modified in place, as in Python.
//!
//! MiniJinja's own values are immutable, which is enough for most templates. If a template names a method such as
//! `append` ([`source::is_needed`]), its variables are [`List`] and [`Dict`], and so is whatever it binds to a name
//! ([`source::rewrite`]): names, elements and arguments that are the same object in Python are the same here.
//!
//! No list or mapping may contain itself: comparing, printing and dropping such a value would never end. Each records
//! how deep it lies at most; values that are put into it lie deeper, and nesting beyond [`MAX_LEVEL`] is an error.

mod dict;
mod list;
mod source;

use std::fmt;
use std::sync::LazyLock;
use std::sync::atomic::{AtomicU32, Ordering};

use indexmap::IndexMap;
use minijinja::value::{ObjectRepr, Tuple, ValueKind};
use minijinja::{Environment, Error, ErrorKind, State, Value as Jinja};
use parking_lot::Mutex;

use super::arguments::Args;
use super::datastore::Node;
use super::guards::check_method_call;
use super::values::Group;
use crate::error::raised;

use dict::{Dict, hashable};
use list::List;

pub(crate) use source::{is_needed, rewrite};

/// Maximum nesting of lists and mappings.
const MAX_LEVEL: u32 = 200;
/// Items that can be visited for one unit of MiniJinja's fuel.
const ITEMS_PER_FUEL: u64 = 4;
/// Items that can be moved within a list or mapping for one unit of fuel.
const MOVED: usize = 64;

/// Type name of MiniJinja's own mappings, whose type is private.
static PLAIN_MAP: LazyLock<&str> = LazyLock::new(|| {
    let empty = Jinja::from_pairs(std::iter::empty::<(Jinja, Jinja)>());
    empty.as_object().map_or("", |object| object.type_name())
});

pub(super) fn register(env: &mut Environment<'_>) {
    env.add_filter(source::BOUND, bind_value);
    env.add_filter(source::ITEMS, loop_items);
    env.add_filter(source::HELD, |state: &State<'_, '_>, value: &Jinja| bind_below(state, value, 1));
}

/// A list or mapping that can be modified.
struct Mutable<T> {
    content: Mutex<T>,
    /// Maximum depth at which it lies in others. It only grows, which bounds the work of updating it.
    level: AtomicU32,
}

impl<T> Mutable<T> {
    /// Creates a list or mapping. Its values must have passed [`to_mutable`] for the next deeper level.
    fn new(content: T, level: u32) -> Self {
        Self { content: Mutex::new(content), level: AtomicU32::new(level) }
    }

    /// Runs `work`, which prepares values for insertion at the next deeper level. Fails if this raises the level
    /// itself: the list or mapping then lies within those values.
    fn enter<R>(
        &self,
        state: &State<'_, '_>,
        work: impl FnOnce(u32, &mut ItemBudget) -> Result<R, Error>,
    ) -> Result<R, Error> {
        let level = self.level.load(Ordering::Relaxed);
        let entered = paid(state, |room| work(level + 1, room))?;
        if self.level.load(Ordering::Relaxed) == level { Ok(entered) } else { Err(nested()) }
    }

    /// Raises the level to `level`, and that of the values below it, which `values` returns.
    fn sink(&self, level: u32, room: &mut ItemBudget, values: fn(&T) -> Vec<Jinja>) -> Result<(), Error> {
        if self.level.fetch_max(level, Ordering::Relaxed) < level {
            // The lock is released first, because a value may be the list or mapping itself.
            let values = values(&self.content.lock());
            for value in values {
                room.take(1)?;
                to_mutable(&value, level + 1, room)?;
            }
        }
        Ok(())
    }
}

impl<T> fmt::Debug for Mutable<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // Leaves out the content, which would otherwise appear in MiniJinja's messages.
        f.write_str("list or mapping")
    }
}

fn nested() -> Error {
    raised("RecursionError", "a list or mapping is nested too deeply, or in itself")
}

/// Number of items that may still be visited.
#[derive(Debug)]
struct ItemBudget(u64);

impl ItemBudget {
    fn take(&mut self, items: usize) -> Result<(), Error> {
        self.0 = self.0.checked_sub(items as u64).ok_or_else(|| Error::from(ErrorKind::OutOfFuel))?;
        Ok(())
    }
}

/// Runs `work` and consumes fuel for the items that it visited.
fn paid<T>(state: &State<'_, '_>, work: impl FnOnce(&mut ItemBudget) -> Result<T, Error>) -> Result<T, Error> {
    let fuel = state.fuel_levels().map_or(u64::MAX, |(_, remaining)| remaining);
    let before = fuel.saturating_mul(ITEMS_PER_FUEL);
    let mut room = ItemBudget(before);
    let done = work(&mut room);
    state.consume_fuel((before - room.0) / ITEMS_PER_FUEL)?;
    done
}

/// Returns a modifiable copy of a value from outside the template, whose size is limited elsewhere. If it is nested too
/// deeply, it stays as it is.
pub(crate) fn modifiable(value: Jinja) -> Jinja {
    to_mutable(&value, 0, &mut ItemBudget(u64::MAX)).unwrap_or(value)
}

/// Returns a value whose lists and mappings can be modified, at any depth. Those that already can be remain the same
/// objects.
fn to_mutable(value: &Jinja, level: u32, room: &mut ItemBudget) -> Result<Jinja, Error> {
    let Some(object) = value.as_object() else { return Ok(value.clone()) };
    room.take(1)?;
    if level > MAX_LEVEL {
        return Err(nested());
    }
    if let Some(list) = value.downcast_object_ref::<List>() {
        list.sink(level, room, Vec::clone)?;
    } else if let Some(dict) = value.downcast_object_ref::<Dict>() {
        dict.sink(level, room, |fields| fields.values().cloned().collect())?;
    } else if value.is_tuple() {
        return Ok(Jinja::from(Tuple::from(items(value, level + 1, room)?)));
    } else if let Some(group) = value.downcast_object_ref::<Group>() {
        let list = to_mutable(&group.list, level + 1, room)?;
        return Ok(Jinja::from_object(Group { key: group.key.clone(), list }));
    } else if is_mapping(value) {
        let mut fields = IndexMap::new();
        for key in value.try_iter()? {
            let field = to_mutable(&value.get_item(&key)?, level + 1, room)?;
            room.take(1)?;
            hashable(&key)?;
            fields.insert(key, field);
        }
        return Ok(Jinja::from_object(Dict::new(fields, level)));
    } else if matches!(object.repr(), ObjectRepr::Seq | ObjectRepr::Iterable) {
        return Ok(Jinja::from_object(List::new(items(value, level + 1, room)?, level)));
    } else if level > 0 && value.downcast_object_ref::<Node>().is_none() {
        // Through a namespace, or a function that stores values, a list could contain itself.
        return Err(raised("TypeError", "lists and mappings hold data only, no namespaces or functions"));
    }
    Ok(value.clone())
}

fn items(value: &Jinja, level: u32, room: &mut ItemBudget) -> Result<Vec<Jinja>, Error> {
    let mut items = Vec::new();
    for item in value.try_iter()?.checked() {
        room.take(1)?;
        items.push(to_mutable(&item?, level, room)?);
    }
    Ok(items)
}

/// Returns the characters of a text as a list, and any other value itself.
fn loop_items(state: &State<'_, '_>, value: &Jinja) -> Result<Jinja, Error> {
    let Some(text) = value.as_str() else { return Ok(value.clone()) };
    paid(state, |room| room.take(text.len()))?;
    Ok(text.chars().map(Jinja::from).collect())
}

/// Returns `true` if a value is a mapping of data, and not another object of MiniJinja.
pub(crate) fn is_mapping(value: &Jinja) -> bool {
    value.as_object().is_some_and(|object| object.is::<Dict>() || object.type_name() == *PLAIN_MAP)
        || super::unparsed::as_unparsed(value).is_some_and(model::Json::is_object)
}

/// Makes a value modifiable that a template binds to a name.
pub(crate) fn bind_value(state: &State<'_, '_>, value: &Jinja) -> Result<Jinja, Error> {
    bind_below(state, value, 0)
}

/// Makes a value modifiable that lies in others as deep as `level`. A namespace holds values at level 1, where other
/// namespaces are rejected, because it could then contain itself.
fn bind_below(state: &State<'_, '_>, value: &Jinja, level: u32) -> Result<Jinja, Error> {
    if value.as_object().is_none() {
        return Ok(value.clone());
    }
    paid(state, |room| to_mutable(value, level, room))
}

/// Returns a method that modifies a list or mapping as a function that can be called later.
fn bound_method(value: Jinja, method: String) -> Jinja {
    Jinja::from_function(move |state: &mut State<'_, '_>, args: Args| {
        let args = args.into_values();
        check_method_call(&value, &method, &args)?;
        call_method(state, &value, &method, &args)?.ok_or_else(|| Error::from(ErrorKind::UnknownMethod))
    })
}

/// Calls a method that modifies a list or mapping. Returns `None` for any other method.
pub(crate) fn call_method(
    state: &mut State<'_, '_>,
    value: &Jinja,
    method: &str,
    args: &[Jinja],
) -> Result<Option<Jinja>, Error> {
    let known = match value.kind() {
        ValueKind::Seq | ValueKind::Iterable if !value.is_tuple() => list::METHODS.contains(&method),
        ValueKind::Map => dict::METHODS.contains(&method),
        _ => false,
    };
    if !known {
        return Ok(None);
    }
    // An immutable value is a temporary one, so modifying a copy makes no difference.
    let value = bind_value(state, value)?;
    if let Some(list) = value.downcast_object_ref::<List>() {
        return list.apply_method(state, method, args).map(Some);
    }
    match value.downcast_object_ref::<Dict>() {
        Some(dict) => dict.apply_method(state, method, args).map(Some),
        None => Ok(None),
    }
}
