//! The input of a nested list: the values that it reads from outside.
//!
//! A loop may have thousands of items, and an earlier one as many results. So an item gets these values only when it
//! starts, and of earlier steps only the parts that its templates can reach.

use std::collections::BTreeMap;

use expr::Access;
use expr::workflow::steps::is_template;
use expr::workflow::{EvalError, Scope, each_text, evaluate, evaluate_input};
use model::origin::{Marks, Origin};
use model::{Json, JsonMap, Object};
use serde_json::{Value, json};

use super::schedule::ActionRequest;
use crate::orquesta::Task;
use crate::steps::StepAction;

const ITEM: &str = "item";
const STEPS: &str = "steps";
const RESULTS: &str = "results";
/// In a sparse list, the member that has its length. The others are its known entries, by their indexes.
const LENGTH: &str = "length";

#[derive(Debug, Clone)]
pub(super) struct OuterValues {
    /// The part of the input that is evaluated for all items at once.
    pub own_input: Value,
    /// The templates of the parameters and the outcome.
    whole: Value,
    /// The outer steps that the list may read.
    steps: Vec<String>,
    paths: Vec<Vec<Access>>,
    has_sparse_lists: bool,
}

impl OuterValues {
    /// Returns `None` unless the task is a nested list.
    pub fn of(task: &Task, has_sparse_lists: bool) -> Option<Self> {
        let Some(StepAction::Nested { definition }) = &task.step.as_ref()?.request.action else { return None };
        let definition: Value = serde_json::from_str(definition).ok()?;
        let mut whole = task.input.as_object()?.clone();
        let own_input = Object::from_iter(whole.remove_entry(ITEM)).into();
        let steps = whole.remove(STEPS).unwrap_or_default();
        let steps = Vec::from_iter(steps.as_object().into_iter().flat_map(Object::keys).cloned());
        let whole = Value::from(whole);
        let mut paths = Vec::new();
        let mut add = |value: &Value, has_outer_item: bool| {
            let is_known = |name: &str| whole["parameters"].get(name).is_some() || (name == ITEM && has_outer_item);
            each_text(value, &mut |text| {
                if is_template(text) && text.contains(STEPS) {
                    paths.extend(expr::access_paths(text, STEPS, &is_known).into_iter().flatten());
                }
            });
        };
        for nested in definition["tasks"].as_object()?.values() {
            add(&nested["input"], nested["step"]["for_each"].is_null());
            let step = &nested["step"];
            let with = &nested["with"];
            for control in
                [&step["condition"], &step["for_each"], &with["batch"], &with["max_failures"], &nested["retry"]]
            {
                add(control, true);
            }
        }
        Some(Self { own_input, whole, steps, paths, has_sparse_lists })
    }

    /// Completes the input of the list, or of one of its items.
    pub fn add_to(&self, action: &mut ActionRequest, scope: &Scope<'_>) -> Result<(), EvalError> {
        let whole = evaluate_input(&self.whole, scope, None)?;
        action.origins.extend(whole.origins);
        for (name, value) in whole.value.into_fields().unwrap_or_default() {
            action.input.insert(&name, value);
        }
        if self.steps.is_empty() {
            return Ok(());
        }
        let item = action.input.get(ITEM).map(Json::into_value);
        let scope = Scope { item: item.as_ref(), ..*scope };
        let paths = Vec::from_iter(self.paths.iter().map(|path| resolve(path, &scope)));
        let records = scope.steps(Some(&self.steps));
        let mut copier =
            Copier { scope: &scope, has_sparse_lists: self.has_sparse_lists, at: Vec::new(), marks: Marks::default() };
        let mut steps = JsonMap::new();
        for name in &self.steps {
            let below = Vec::from_iter(paths.iter().filter_map(|path| match path.split_first() {
                Some((Way::Name(first), rest)) => (first == name).then_some(rest),
                _ => Some(&[][..]),
            }));
            steps.insert(name.clone(), copier.member(name, &records.get(name).unwrap_or_default(), &below));
        }
        let steps = Json::from(steps);
        budget::charge(steps.footprint())?;
        action.input.insert(STEPS, steps);
        action.origins.insert(STEPS, Origin { is_untrusted: true, marks: copier.marks.bounded(None) });
        Ok(())
    }
}

/// Returns the record of an outer step with its `results` as a list. No template reaches the entries that are left out.
pub(super) fn restore(mut record: Json) -> Json {
    let Some(sparse) = record.get(RESULTS).filter(Json::is_object).and_then(Json::into_fields) else { return record };
    let length = sparse.get(LENGTH).and_then(|length| length.value().as_u64()).unwrap_or_default();
    let mut entries = vec![Json::from(json!({ ITEM: null })); usize::try_from(length).unwrap_or_default()];
    for (index, entry) in sparse {
        if let Some(place) = index.parse().ok().and_then(|index: usize| entries.get_mut(index)) {
            *place = entry;
        }
    }
    record.insert(RESULTS, Json::List(entries.into()));
    record
}

/// An [`Access`] with the value of its key.
enum Way {
    Name(String),
    Index(i64),
    /// The entries of `results` that have this item.
    Item(Value),
    Length,
}

/// Evaluates the keys of a path. The path is cut before the first key that doesn't select a definite part. An invalid
/// key isn't an error here: the nested list reports it if it evaluates that key.
fn resolve(path: &[Access], scope: &Scope<'_>) -> Vec<Way> {
    let value = |key: &str| evaluate(&format!("{{{{ {key} }}}}").into(), scope).ok();
    let way = |access: &Access| match access {
        Access::Name(name) => Some(Way::Name(name.clone())),
        Access::Key(key) => match value(key)? {
            Value::String(name) => Some(Way::Name(name)),
            other => other.as_i64().map(Way::Index),
        },
        Access::Matching { attribute, key } if attribute == ITEM => {
            value(key).filter(|item| !item.is_null()).map(Way::Item)
        }
        Access::Matching { .. } => None,
        Access::Length => Some(Way::Length),
    };
    path.iter().map_while(way).collect()
}

/// Copies the parts of `steps` that paths reach, and collects their marks.
struct Copier<'a> {
    scope: &'a Scope<'a>,
    has_sparse_lists: bool,
    /// The path of the current value.
    at: Vec<String>,
    marks: Marks,
}

type Paths<'a> = Vec<&'a [Way]>;

impl Copier<'_> {
    fn member(&mut self, key: &str, value: &Json, paths: &[&[Way]]) -> Json {
        self.at.push(key.to_owned());
        let part = match (value, &self.at[..]) {
            (Json::List(entries), [_, field]) if field == RESULTS => {
                self.matches(entries, paths).or_else(|| self.sparse(entries, paths))
            }
            _ => self.fields(value, paths),
        };
        if part.is_none() {
            self.add_marks(self.scope.marks_of_steps(&self.at));
        }
        self.at.pop();
        part.unwrap_or_else(|| value.clone())
    }

    /// Adds the marks of the current value.
    fn add_marks(&mut self, marks: Marks) {
        self.marks.extend(self.at.iter().rfold(marks, |marks, key| marks.under(key)));
    }

    /// Returns `None` unless the value is a mapping of which only named members are read.
    fn fields(&mut self, value: &Json, paths: &[&[Way]]) -> Option<Json> {
        // `default` and the texts of errors ask whether a step or an item has run.
        let mut by_name = BTreeMap::<&str, Paths<'_>>::from([("status", vec![&[][..]])]);
        for path in paths {
            let (Way::Name(name), rest) = path.split_first().filter(|_| value.is_object())? else { return None };
            by_name.entry(name).or_default().push(rest);
        }
        let copy =
            |(name, paths): (&str, Paths<'_>)| Some((name.to_owned(), self.member(name, &value.get(name)?, &paths)));
        Some(by_name.into_iter().filter_map(copy).collect::<JsonMap>().into())
    }

    /// Returns the entries of a step's `results` that are looked up by their items, if it is read in no other way.
    fn matches(&mut self, entries: &[Json], paths: &[&[Way]]) -> Option<Json> {
        let items = paths.iter().map(|path| if let [Way::Item(item)] = path { Some(item) } else { None });
        let items: Vec<&Value> = items.collect::<Option<_>>()?;
        let mut found = Vec::new();
        for (index, entry) in entries.iter().enumerate() {
            if items.iter().any(|item| may_have_item(entry, item)) {
                let marks = self.scope.marks_of_steps(&[&self.at[..], &[index.to_string()]].concat());
                self.add_marks(marks.under(&found.len().to_string()));
                found.push(entry.clone());
            }
        }
        Some(found.into())
    }

    /// Returns a step's `results` as a sparse list, if only some of its entries are read.
    fn sparse(&mut self, entries: &[Json], paths: &[&[Way]]) -> Option<Json> {
        if !self.has_sparse_lists {
            return None;
        }
        let mut by_index = BTreeMap::<usize, Paths<'_>>::new();
        for path in paths {
            let (way, rest) = path.split_first()?;
            let indexes = match way {
                Way::Name(_) => return None,
                Way::Length => Vec::new(),
                Way::Index(index) => {
                    let from_end = || entries.len().checked_add_signed(isize::try_from(*index).ok()?);
                    Vec::from_iter(usize::try_from(*index).ok().or_else(from_end).filter(|at| *at < entries.len()))
                }
                Way::Item(item) => (0..entries.len()).filter(|at| may_have_item(&entries[*at], item)).collect(),
            };
            for index in indexes {
                by_index.entry(index).or_default().push(rest);
            }
        }
        let mut sparse = JsonMap::from([(LENGTH.to_owned(), json!(entries.len()).into())]);
        for (index, paths) in by_index {
            let key = index.to_string();
            sparse.insert(key.clone(), self.member(&key, &entries[index], &paths));
        }
        Some(sparse.into())
    }
}

fn may_have_item(entry: &Json, item: &Value) -> bool {
    match entry.as_parsed() {
        Some(entry) => may_equal(&entry[ITEM], item),
        None => entry.get(ITEM).is_some_and(|own| may_equal(&own.value(), item)),
    }
}

/// For templates, `1`, `1.0` and `true` are equal.
fn may_equal(one: &Value, other: &Value) -> bool {
    let number = |value: &Value| value.as_f64().or_else(|| value.as_bool().map(f64::from));
    match (one, other) {
        (Value::Array(one), Value::Array(other)) => {
            one.len() == other.len() && one.iter().zip(other).all(|(one, other)| may_equal(one, other))
        }
        (Value::Object(one), Value::Object(other)) => {
            one.iter().all(|(name, one)| other.get(name).is_some_and(|other| may_equal(one, other)))
        }
        _ => one == other || (number(one).is_some() && number(one) == number(other)),
    }
}
