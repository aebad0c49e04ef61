//! The part of flow control that only looks at one event: `for_each`, `cancel_when` and `key`.

use std::borrow::Cow;
use std::collections::HashSet;

use budget::Budget;
use model::{FlowControl, Json, Object};
use serde_json::Value;

use super::{CompiledCriteria, CriteriaError, Criterion, CriterionError, MatchInput};
use crate::error::RenderError;
use crate::jinja::engine::{Variables, compile};
use crate::jinja::{is_template, render_value};
use crate::jsonpath::JsonPath;
use crate::keys::EmptyKeySource;

pub(super) const MAX_ITEMS: usize = 10_000;
const MAX_KEY_BYTES: usize = 256;
/// Approximate length of the part that a shortened key keeps.
const KEY_PREFIX_BYTES: usize = 100;
/// Errors can quote the event, and each element can have one.
const MAX_ERROR_CHARS: usize = 500;

/// An event, or an element of its list, that concerns a rule.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Element {
    /// Index in the list; `None` for the whole event.
    pub item: Option<usize>,
    /// The error says why the element can't be matched, or why it has no key.
    pub selection: Result<Selection, String>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Selection {
    /// Empty if the rule has no `key`.
    pub key: String,
    pub effect: Effect,
}

/// The effect of an element on its key.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Effect {
    /// It matches the criteria, and not `cancel_when`.
    #[default]
    Fires,
    /// It matches `cancel_when`.
    Cancels,
    /// It matches `cancel_when`, but another element of the event fires for the same key.
    Overruled,
}

/// A mistake in the settings of a rule that has flow control.
#[derive(Debug, thiserror::Error)]
pub enum SelectorError {
    #[error("write the path of a list, such as trigger.body.alerts")]
    InvalidListPath,
    #[error("write a template, such as \"{{{{ {example} }}}}\"")]
    ConstantKey { example: &'static str },
    #[error(transparent)]
    InvalidKey(RenderError),
    #[error("specify at least one criterion")]
    EmptyCancelWhen,
    #[error("it is the same as criteria, so the rule could never fire")]
    AlwaysCancels,
    #[error(transparent)]
    InvalidCancelWhen(CriteriaError),
    #[error("\"{path}\" must start with \"trigger\" or, with for_each, \"item\"")]
    UnknownVariable { field: &'static str, path: String },
}

impl SelectorError {
    /// Returns the rule's field that has the mistake.
    pub fn field(&self) -> &'static str {
        match self {
            Self::InvalidListPath => "for_each",
            Self::ConstantKey { .. } | Self::InvalidKey(_) => "key",
            Self::EmptyCancelWhen | Self::AlwaysCancels | Self::InvalidCancelWhen(_) => "cancel_when",
            Self::UnknownVariable { field, .. } => field,
        }
    }
}

/// Finds the elements of an event that concern a rule.
#[derive(Debug)]
pub struct Selector {
    pub(super) for_each: Option<ListPath>,
    key: Option<Value>,
    pub(super) cancel_when: Option<CompiledCriteria>,
}

/// The value of `for_each`.
#[derive(Debug, Clone)]
pub(super) struct ListPath {
    pub(super) text: String,
    /// Starts at the payload; `None` if the text isn't a path below `trigger`.
    path: Option<JsonPath>,
}

impl ListPath {
    fn new(text: &str) -> Self {
        Self { text: text.to_owned(), path: text.strip_prefix("trigger.").and_then(|path| JsonPath::parse(path).ok()) }
    }

    /// Returns the items of the list from the index `from` on, at most `limit`.
    pub(super) fn items(&self, payload: &Json, from: usize, limit: usize) -> Result<Vec<Json>, String> {
        let text = &self.text;
        let missing = || format!("for_each: the event has no {text}");
        let check = |count: usize| match count {
            0..=MAX_ITEMS => Ok(()),
            _ => Err(format!("for_each: {text} has {count} elements, but the limit is {MAX_ITEMS}")),
        };
        let (part, rest) = self.path.as_ref().and_then(|path| path.descend(payload)).ok_or_else(missing)?;
        if let (Json::List(items), true) = (part, rest.is_empty()) {
            return check(items.len()).map(|()| items.iter().skip(from).take(limit).cloned().collect());
        }
        let part = part.value();
        match rest.find(&part)[..] {
            [] => Err(missing()),
            [Cow::Borrowed(Value::Array(items))] => {
                check(items.len()).map(|()| items.iter().skip(from).take(limit).map(Json::from).collect())
            }
            _ => Err(format!("for_each: {text} is not a list")),
        }
    }
}

impl Selector {
    /// Start of the error for an element that matches, but has no key.
    pub const KEY_ERROR: &str = "key: ";

    pub fn new(flow: &FlowControl) -> Self {
        Self {
            for_each: flow.for_each.as_deref().map(ListPath::new),
            key: flow.key.as_deref().map(Value::from),
            cancel_when: flow.cancel_when.as_ref().map(CompiledCriteria::from_stored),
        }
    }

    /// Checks the settings of a rule that has flow control.
    pub fn check(flow: &FlowControl, criteria: &Object) -> Result<(), SelectorError> {
        if flow.for_each.as_deref().is_some_and(|text| text.contains('*') || ListPath::new(text).path.is_none()) {
            return Err(SelectorError::InvalidListPath);
        }
        if let Some(key) = &flow.key {
            if !is_template(key) {
                let example = if flow.for_each.is_some() { "item.labels.instance" } else { "trigger.body.host" };
                return Err(SelectorError::ConstantKey { example });
            }
            compile(key, false).map_err(SelectorError::InvalidKey)?;
        }
        if let Some(cancel_when) = &flow.cancel_when {
            if cancel_when.is_empty() {
                return Err(SelectorError::EmptyCancelWhen);
            }
            if cancel_when == criteria {
                return Err(SelectorError::AlwaysCancels);
            }
            CompiledCriteria::compile(cancel_when).map_err(SelectorError::InvalidCancelWhen)?;
        }
        let is_known = |path: &str| starts_at(path, "trigger") || flow.for_each.is_some() && starts_at(path, "item");
        for (field, criteria) in [("criteria", Some(criteria)), ("cancel_when", flow.cancel_when.as_ref())] {
            if let Some(path) = criteria.into_iter().flat_map(Object::keys).find(|path| !is_known(path)) {
                return Err(SelectorError::UnknownVariable { field, path: path.clone() });
            }
        }
        Ok(())
    }

    /// Returns an element of the list that `for_each` names.
    pub fn item(&self, payload: &Json, index: usize) -> Option<Json> {
        self.for_each.as_ref()?.items(payload, index, 1).ok()?.pop()
    }

    /// Returns the elements that match the criteria or `cancel_when`, and those with errors. `rule` is for messages.
    pub fn select(&self, rule: &str, criteria: &CompiledCriteria, input: &MatchInput<'_>) -> Vec<Element> {
        let element = |item: Option<usize>, input: &MatchInput<'_>| {
            let selection = Budget::transient(|| self.select_one(rule, criteria, input)).transpose()?;
            Some(Element { item, selection: selection.map_err(|error| error.chars().take(MAX_ERROR_CHARS).collect()) })
        };
        match self.for_each.as_ref().map(|list| list.items(&input.value, 0, MAX_ITEMS)) {
            None => element(None, input).into_iter().collect(),
            Some(Ok(items)) => {
                let selected =
                    items.iter().enumerate().filter_map(|(at, item)| element(Some(at), &input.with_item(item)));
                overrule_cancellations(selected.collect())
            }
            Some(Err(_)) if excludes_event(criteria, input) => Vec::new(),
            Some(Err(error)) => vec![Element { item: None, selection: Err(error) }],
        }
    }

    fn select_one(
        &self,
        rule: &str,
        criteria: &CompiledCriteria,
        input: &MatchInput<'_>,
    ) -> Result<Option<Selection>, String> {
        let Some(effect) = self.effect(rule, criteria, input)? else { return Ok(None) };
        Ok(Some(Selection {
            key: self.render_key(input).map_err(|error| format!("{}{error}", Self::KEY_ERROR))?,
            effect,
        }))
    }

    /// Returns `None` if the element doesn't concern the rule.
    pub(super) fn effect(
        &self,
        rule: &str,
        criteria: &CompiledCriteria,
        input: &MatchInput<'_>,
    ) -> Result<Option<Effect>, String> {
        budget::check_time().map_err(|limit| limit.to_string())?;
        if self.cancels(rule, input)? {
            return Ok(Some(Effect::Cancels));
        }
        let outcome = criteria.matches(input).map_err(|error| error.to_string())?;
        if outcome.matched {
            return Ok(Some(Effect::Fires));
        }
        outcome.failures.first().map_or(Ok(None), |failure| Err(failure.text(rule)))
    }

    /// Returns whether `cancel_when` matches. Events that fire often lack its fields, so that is no error.
    fn cancels(&self, rule: &str, input: &MatchInput<'_>) -> Result<bool, String> {
        let Some(cancel_when) = self.cancel_when.as_ref().filter(|_| input.has_payload()) else { return Ok(false) };
        for criterion in &cancel_when.0 {
            let failed = |reason: String| format!("cancel_when: {}: {reason}", criterion.key);
            let mut failures = Vec::new();
            if !criterion.evaluate(input, &mut failures).map_err(|error| failed(error.to_string()))? {
                let reason = failures.iter().find_map(|failure| match failure {
                    CriterionError::Operator { error, is_value_null, .. } => {
                        (!is_value_null).then(|| error.to_string())
                    }
                    other => Some(other.text(rule)),
                });
                return reason.map(failed).map_or(Ok(false), Err);
            }
        }
        Ok(true)
    }

    /// Keys are stored and shown in plaintext, so their templates can't read the datastore.
    fn render_key(&self, input: &MatchInput<'_>) -> Result<String, String> {
        let Some(template) = &self.key else { return Ok(String::new()) };
        let variables = Variables { lookup: &|name| input.variable(name), keys: &EmptyKeySource, user_keys: false };
        let value = render_value(template, &variables).map_err(|error| error.to_string())?;
        let text = if value.is_null() { String::new() } else { pycompat::to_str(&value) };
        match text.trim() {
            "" => Err("the value is empty".to_owned()),
            key => Ok(stored_key(key)),
        }
    }
}

/// Returns a key as it is stored and shown. One that is too long or has control characters becomes its beginning and a
/// hash of the whole.
pub fn stored_key(key: &str) -> String {
    if key.len() <= MAX_KEY_BYTES && !key.contains(char::is_control) {
        return key.to_owned();
    }
    let kept = key.char_indices().take_while(|(at, _)| *at < KEY_PREFIX_BYTES);
    let prefix: String = kept.map(|(_, letter)| if letter.is_control() { ' ' } else { letter }).collect();
    format!("{}~{}", prefix.trim(), model::Id::of_content(key.as_bytes()))
}

/// Keeps an event from canceling the keys for which it also fires: the order of a list says nothing about time.
fn overrule_cancellations(mut elements: Vec<Element>) -> Vec<Element> {
    let selections = elements.iter_mut().filter_map(|element| element.selection.as_mut().ok());
    let (canceling, firing): (Vec<_>, Vec<_>) = selections.partition(|one| one.effect == Effect::Cancels);
    let firing: HashSet<&str> = firing.iter().map(|one| one.key.as_str()).collect();
    for selection in canceling.into_iter().filter(|one| firing.contains(one.key.as_str())) {
        selection.effect = Effect::Overruled;
    }
    elements
}

fn starts_at(path: &str, variable: &str) -> bool {
    path.trim_start_matches("$.").split(['.', '[', '#']).next() == Some(variable)
}

/// Returns `true` if a criterion on `trigger` shows that the event isn't meant for the rule, so it needs no list.
pub(super) fn excludes_event(criteria: &CompiledCriteria, input: &MatchInput<'_>) -> bool {
    let excludes = |criterion: &Criterion| {
        let mut failures = Vec::new();
        criterion.evaluate(input, &mut failures) == Ok(false) && failures.is_empty()
    };
    criteria.0.iter().filter(|criterion| starts_at(&criterion.key, "trigger")).any(excludes)
}
