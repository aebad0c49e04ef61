//! Rules out most rules of a trigger without evaluating each of them.
//!
//! Rules mostly differ in the strings that they expect in the same few fields. The index reads each such field once per
//! event. It excludes only rules that would neither match nor report an error.

use std::cell::OnceCell;
use std::collections::HashMap;

use budget::Budget;
use indexmap::IndexMap;

use super::operators::Operator;
use super::pattern::Pattern;
use super::selector::{ListPath, MAX_ITEMS, excludes_event};
use super::{CompiledCriteria, Criterion, MatchInput, Selector};
use crate::jsonpath::JsonPath;

/// Maximum memory of a payload whose elements stay parsed for all rules.
const MAX_SHARED_BYTES: usize = 1 << 20;

/// The `equals` criteria of a trigger's rules. Rules are identified by their position in [`RuleIndex::new`].
#[derive(Debug, Default)]
pub struct RuleIndex {
    /// By the text of `for_each`.
    lists: IndexMap<String, ListPath>,
    /// By the position of the list, and the criterion's key.
    fields: IndexMap<(Option<usize>, String), Field>,
    rules: Vec<IndexedRule>,
}

#[derive(Debug)]
struct Field {
    list: Option<usize>,
    path: JsonPath,
    /// The strings that rules expect, numbered from 0.
    strings: HashMap<String, usize>,
}

#[derive(Debug)]
struct IndexedRule {
    list: Option<usize>,
    to_fire: Vec<Requirement>,
    to_cancel: Option<Vec<Requirement>>,
}

/// A string that a field must have in at least one element.
#[derive(Debug)]
struct Requirement {
    field: usize,
    string: usize,
}

impl RuleIndex {
    pub fn new<'r>(rules: impl IntoIterator<Item = (&'r CompiledCriteria, &'r Selector)>) -> Self {
        let mut index = Self::default();
        for (criteria, selector) in rules {
            let list =
                selector.for_each.as_ref().map(|list| index.lists.insert_full(list.text.clone(), list.clone()).0);
            let to_fire = index.add(list, criteria);
            let to_cancel = selector.cancel_when.as_ref().map(|criteria| index.add(list, criteria));
            index.rules.push(IndexedRule { list, to_fire, to_cancel });
        }
        index
    }

    /// Adds the criteria up to the first that can raise an error, which must be reported whatever the later ones say.
    fn add(&mut self, list: Option<usize>, criteria: &CompiledCriteria) -> Vec<Requirement> {
        let mut required = Vec::new();
        for Criterion { key, path, operator, pattern, .. } in &criteria.0 {
            let (Ok(path), Some(Ok(operator)), Pattern::Plain(pattern)) = (path, operator, pattern) else { break };
            let text = match (operator, pattern.as_str()) {
                (Operator::Equals, Some(text)) => text,
                (Operator::Equals | Operator::CompareNullable(_), _) => continue,
                _ => break,
            };
            let entry = self.fields.entry((list, key.clone()));
            let field = entry.index();
            let known = entry.or_insert_with(|| Field { list, path: path.clone(), strings: HashMap::new() });
            let next = known.strings.len();
            required.push(Requirement { field, string: *known.strings.entry(text.to_owned()).or_insert(next) });
        }
        required
    }

    pub fn look_up<'a>(&'a self, event: &'a MatchInput<'a>) -> IndexedEvent<'a> {
        IndexedEvent {
            index: self,
            event,
            is_small: OnceCell::new(),
            lists: self.lists.values().map(|_| OnceCell::new()).collect(),
            found: vec![OnceCell::new(); self.fields.len()],
        }
    }
}

/// An event, with the lists and fields that rules have asked for so far.
#[derive(Debug)]
pub struct IndexedEvent<'a> {
    index: &'a RuleIndex,
    event: &'a MatchInput<'a>,
    is_small: OnceCell<bool>,
    /// The elements of each list; `None` if it is missing or invalid.
    lists: Vec<OnceCell<Option<Vec<MatchInput<'a>>>>>,
    /// For each field, the presence of each of its strings; `None` if the field can't be read.
    found: Vec<OnceCell<Option<Vec<bool>>>>,
}

impl<'a> IndexedEvent<'a> {
    /// Returns `true` if the event lacks a string that the rule needs to fire, and one that it needs to cancel.
    pub fn excludes(&self, rule: usize) -> bool {
        let rule = &self.index.rules[rule];
        self.lacks(&rule.to_fire) && rule.to_cancel.as_ref().is_none_or(|required| self.lacks(required))
    }

    /// Returns `false` only if [`Selector::select`] would return nothing. It evaluates the rule on elements that all
    /// rules share, up to the first that concerns it.
    pub fn may_concern(&self, rule: usize, criteria: &CompiledCriteria, selector: &Selector) -> bool {
        let list = self.index.rules[rule].list;
        let Some(elements) = self.elements(list) else { return !excludes_event(criteria, self.event) };
        let concerns =
            |element: &MatchInput<'_>| Budget::transient(|| selector.effect("", criteria, element) != Ok(None));
        !self.shares(list) || elements.iter().any(concerns)
    }

    fn lacks(&self, required: &[Requirement]) -> bool {
        required.iter().any(|&Requirement { field, string }| {
            matches!(self.found[field].get_or_init(|| self.read(&self.index.fields[field])), Some(found) if !found[string])
        })
    }

    fn read(&self, field: &Field) -> Option<Vec<bool>> {
        let mut found = vec![false; field.strings.len()];
        let string_in = |element: &MatchInput<'_>| field.strings.get(element.find(&field.path)?.as_str()?).copied();
        for element in self.elements(field.list)? {
            budget::check_time().ok()?;
            let string = match self.shares(field.list) {
                true => string_in(element),
                false => Budget::transient(|| string_in(&self.event.with_item(&element.value))),
            };
            if let Some(string) = string {
                found[string] = true;
            }
        }
        Some(found)
    }

    /// Returns the elements of a list, or else the event itself.
    fn elements(&self, list: Option<usize>) -> Option<&[MatchInput<'a>]> {
        let event = self.event;
        let Some(list) = list else { return Some(std::slice::from_ref(event)) };
        let read = || {
            let items = self.index.lists[list].items(&event.value, 0, MAX_ITEMS).ok()?;
            Some(items.into_iter().map(|item| event.with_item(item)).collect())
        };
        self.lists[list].get_or_init(read).as_deref()
    }

    /// Returns `true` if the elements may keep what criteria parse of them.
    fn shares(&self, list: Option<usize>) -> bool {
        list.is_none() || *self.is_small.get_or_init(|| self.event.value.footprint() <= MAX_SHARED_BYTES)
    }
}
