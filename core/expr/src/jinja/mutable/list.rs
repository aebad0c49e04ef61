//! Lists that behave like Python's.

use std::cmp::Ordering;
use std::fmt;
use std::sync::Arc;

use minijinja::value::{Enumerator, Object, ObjectRepr, ValueKind};
use minijinja::{Error, State, Value as Jinja};

use super::{MOVED, Mutable, bound_method, paid, to_mutable};
use crate::error::raised;
use crate::jinja::arguments::{bind, flag, not_iterable, not_none, required};
use crate::jinja::limits::count_iteration;
use crate::jinja::values;

/// Methods that modify a list, or return one that can be modified.
pub(super) const METHODS: [&str; 9] =
    ["append", "clear", "copy", "extend", "insert", "pop", "remove", "reverse", "sort"];

pub(super) type List = Mutable<Vec<Jinja>>;

impl List {
    pub(super) fn apply_method(&self, state: &mut State<'_, '_>, method: &str, args: &[Jinja]) -> Result<Jinja, Error> {
        let given = args.iter().cloned();
        match method {
            "append" => {
                let [item] = bind(["object"], given)?;
                let item = self.entering(state, &required(item, "object")?)?;
                self.content.lock().push(item);
            }
            "extend" => {
                let [more] = bind(["iterable"], given)?;
                let more = required(more, "iterable")?;
                if !matches!(more.kind(), ValueKind::Seq | ValueKind::Iterable | ValueKind::Map | ValueKind::String) {
                    return Err(not_iterable(&more));
                }
                let more = self.enter(state, |level, room| super::items(&more, level, room))?;
                self.content.lock().extend(more);
            }
            "insert" => {
                let [index, item] = bind(["index", "object"], given)?;
                let item = self.entering(state, &required(item, "object")?)?;
                let at = integer(&required(index, "index")?)?;
                let mut items = self.content.lock();
                let length = items.len();
                let at = place(at, length).unwrap_or(if at < 0 { 0 } else { length });
                state.consume_fuel(((length - at) / MOVED) as u64)?;
                items.insert(at, item);
            }
            "pop" => return self.pop(state, bind(["index"], given)?),
            "remove" => {
                let [item] = bind(["value"], given)?;
                let item = required(item, "value")?;
                let items = self.content.lock().clone();
                paid(state, |room| room.take(items.len()))?;
                let at = items.iter().position(|other| *other == item);
                let at = at.ok_or_else(|| raised("ValueError", "list.remove(x): x not in list"))?;
                self.content.lock().remove(at);
            }
            "clear" => self.content.lock().clear(),
            "reverse" => {
                paid(state, |room| room.take(self.len()))?;
                self.content.lock().reverse();
            }
            "copy" => {
                paid(state, |room| room.take(self.len()))?;
                return Ok(Jinja::from_object(Self::new(self.content.lock().clone(), 0)));
            }
            _ => self.sort(state, bind(["key", "reverse"], given)?)?,
        }
        Ok(Jinja::from(()))
    }

    fn len(&self) -> usize {
        self.content.lock().len()
    }

    /// Prepares an item for insertion: makes it modifiable and checks its nesting.
    fn entering(&self, state: &State<'_, '_>, item: &Jinja) -> Result<Jinja, Error> {
        self.enter(state, |level, room| to_mutable(item, level, room))
    }

    fn pop(&self, state: &State<'_, '_>, [index]: [Option<Jinja>; 1]) -> Result<Jinja, Error> {
        let at = index.map_or(Ok(-1), |index| integer(&index))?;
        let mut items = self.content.lock();
        let length = items.len();
        if length == 0 {
            return Err(raised("IndexError", "pop from empty list"));
        }
        let at = place(at, length).ok_or_else(|| raised("IndexError", "pop index out of range"))?;
        state.consume_fuel(((length - at) / MOVED) as u64)?;
        Ok(items.remove(at))
    }

    fn sort(&self, state: &mut State<'_, '_>, [key, reverse]: [Option<Jinja>; 2]) -> Result<(), Error> {
        let items = self.content.lock().clone();
        // Pays for the comparisons.
        state.consume_fuel(items.len() as u64 * u64::from(items.len().checked_ilog2().unwrap_or(0) + 1))?;
        let mut keyed = Vec::with_capacity(items.len());
        let key = not_none(key);
        for item in items {
            let by = key.as_ref().map(|key| key.call(state, std::slice::from_ref(&item))).transpose()?;
            keyed.push((by.unwrap_or_else(|| item.clone()), item));
        }
        for pair in keyed.windows(2) {
            comparable(&pair[1].0, &pair[0].0)?;
        }
        let reverse = flag(reverse.as_ref());
        let order = |a: &Jinja, b: &Jinja| -> Ordering { if reverse { b.cmp(a) } else { a.cmp(b) } };
        keyed.sort_by(|(a, _), (b, _)| order(a, b));
        *self.content.lock() = keyed.into_iter().map(|(_, item)| item).collect();
        Ok(())
    }
}

/// Returns Python's error unless both values are of one kind: numbers, texts, lists or tuples.
fn comparable(a: &Jinja, b: &Jinja) -> Result<(), Error> {
    let class = |value: &Jinja| match value.kind() {
        ValueKind::Bool | ValueKind::Number => 1,
        ValueKind::String => 2,
        ValueKind::Seq if value.is_tuple() => 3,
        ValueKind::Seq => 4,
        _ => 0,
    };
    if class(a) != 0 && class(a) == class(b) {
        return Ok(());
    }
    let (a, b) = (values::python_type(a), values::python_type(b));
    Err(raised("TypeError", format!("'<' not supported between instances of '{a}' and '{b}'")))
}

fn integer(index: &Jinja) -> Result<i64, Error> {
    index.as_i64().ok_or_else(|| {
        let given = values::python_type(index);
        raised("TypeError", format!("'{given}' object cannot be interpreted as an integer"))
    })
}

/// Returns the position that an index names, or `None` if it is out of range. Negative ones count from the end.
fn place(index: i64, length: usize) -> Option<usize> {
    let at = if index < 0 { index.checked_add(i64::try_from(length).ok()?)? } else { index };
    usize::try_from(at).ok().filter(|at| *at < length)
}

/// Iterator by position. As in Python, it includes items that are added meanwhile.
struct Items {
    list: Arc<List>,
    next: usize,
}

impl Iterator for Items {
    type Item = Jinja;

    fn next(&mut self) -> Option<Jinja> {
        let item = self.list.content.lock().get(self.next).cloned();
        self.next += 1;
        item
    }

    fn size_hint(&self) -> (usize, Option<usize>) {
        let left = self.list.len().saturating_sub(self.next);
        (left, Some(left))
    }
}

impl Object for List {
    fn repr(self: &Arc<Self>) -> ObjectRepr {
        ObjectRepr::Seq
    }

    fn get_value(self: &Arc<Self>, key: &Jinja) -> Option<Jinja> {
        self.content.lock().get(key.as_usize()?).cloned()
    }

    fn get_value_by_str(self: &Arc<Self>, name: &str) -> Option<Jinja> {
        METHODS.contains(&name).then(|| bound_method(Jinja::from_dyn_object(self.clone()), name.to_owned()))
    }

    fn enumerate(self: &Arc<Self>) -> Enumerator {
        if !count_iteration() {
            return Enumerator::Empty;
        }
        Enumerator::Iter(Box::new(Items { list: self.clone(), next: 0 }))
    }

    fn enumerator_len(self: &Arc<Self>) -> Option<usize> {
        Some(self.len())
    }

    fn render(self: &Arc<Self>, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&values::text(&Jinja::from_dyn_object(self.clone())))
    }
}
