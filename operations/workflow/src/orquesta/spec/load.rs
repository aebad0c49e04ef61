//! Parsing of definitions, including the expansion of short forms.

use std::sync::{Arc, OnceLock};

use model::PackBehavior;
use model::resource::Object;
use pycompat::yaml::Outline;
use serde_json::Value;

use super::SourceLines;
use super::inline::{split_action, split_pairs};
use crate::steps::StepsOrigin;

/// Key of `with` that [`Document::with_behavior`] adds.
pub(super) const RETRIES_ONLY_FAILED: &str = "retries_only_failed";

/// Reason why a text can't even be inspected.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum LoadError {
    #[error("Failed to load workflow definition because {0}.")]
    Yaml(String),
    #[error("The spec cannot be type of None.")]
    Nothing,
    #[error("The spec is not type of json or yaml.")]
    NotAMapping,
    #[error("The tasks is not type of mapping.")]
    TasksNotAMapping,
    #[error("The task \"{task}\" is not type of mapping.")]
    TaskNotAMapping { task: String },
    #[error("The {part} of task \"{task}\" is not type of {expected}.")]
    WrongTypeInTask { task: String, part: &'static str, expected: &'static str },
}

fn wrong_type(task: &str, part: &'static str, expected: &'static str) -> LoadError {
    LoadError::WrongTypeInTask { task: task.to_owned(), part, expected }
}

/// Definition with expanded short forms: parameters and published variables are never inline, `with` is a mapping.
#[derive(Debug, Clone)]
pub struct Document {
    root: Arc<Object>,
    json: Arc<OnceLock<String>>,
}

impl PartialEq for Document {
    fn eq(&self, other: &Self) -> bool {
        self.root == other.root
    }
}

impl Document {
    /// Parses a definition. Returns a [`LoadError`] if the text isn't valid YAML, or if its structure is too different
    /// from a definition to be inspected.
    pub fn load(text: &str) -> Result<Self, LoadError> {
        Self::from_value(crate::source::parse(text)?)
    }

    /// Expands the short forms of a parsed definition. Fails like [`Self::load`].
    pub fn from_value(value: Value) -> Result<Self, LoadError> {
        let mut root = match value {
            Value::Object(root) => root,
            Value::Null => return Err(LoadError::Nothing),
            _ => return Err(LoadError::NotAMapping),
        };
        if let Some(tasks) = root.get_mut("tasks") {
            let Value::Object(tasks) = tasks else {
                return Err(LoadError::TasksNotAMapping);
            };
            for (name, task) in tasks.iter_mut() {
                let Value::Object(task) = task else {
                    return Err(LoadError::TaskNotAMapping { task: name.clone() });
                };
                expand_task(name, task)?;
            }
        }
        Ok(Self { root: Arc::new(root), json: Arc::default() })
    }

    pub(crate) fn from_expanded(root: Object) -> Self {
        Self { root: Arc::new(root), json: Arc::default() }
    }

    /// Records the lines of the templates in an inspected definition that was loaded from `text`.
    #[must_use]
    pub fn with_lines(self, text: &str) -> Self {
        let lines = SourceLines::of_orquesta(&self.root, &Outline::new(text));
        let mut root = Arc::unwrap_or_clone(self.root);
        root.insert(SourceLines::FIELD.to_owned(), serde_json::json!(lines));
        Self::from_expanded(root)
    }

    /// Records the path of a definition in its pack.
    #[must_use]
    pub fn with_file(self, file: &str) -> Self {
        self.with_member(StepsOrigin::FIELD, "file", file.into()).with_member(SourceLines::FIELD, "file", file.into())
    }

    /// Sets [`StepsOrigin::has_sparse_lists`] in a definition that was translated from steps.
    #[must_use]
    pub fn with_sparse_lists(self) -> Self {
        self.with_member(StepsOrigin::FIELD, "has_sparse_lists", true.into())
    }

    /// Sets a member of a field, if the definition has that field.
    fn with_member(self, field: &str, member: &str, value: Value) -> Self {
        if !self.root.contains_key(field) {
            return self;
        }
        let mut root = Arc::unwrap_or_clone(self.root);
        if let Some(Value::Object(members)) = root.get_mut(field) {
            members.insert(member.to_owned(), value);
        }
        Self::from_expanded(root)
    }

    /// Writes the defaults of a pack into an inspected definition. They are stored with it, so a workflow keeps them
    /// whatever happens to its pack.
    #[must_use]
    pub fn with_behavior(&self, behavior: PackBehavior) -> Self {
        if !behavior.continues_only_on_success && !behavior.retries_only_failed_items
            || self.root.contains_key(StepsOrigin::FIELD)
        {
            return self.clone();
        }
        let mut root = self.root().clone();
        for task in root.get_mut("tasks").and_then(Value::as_object_mut).into_iter().flat_map(Object::values_mut) {
            if let Some(Value::Object(with)) = task.get_mut("with").filter(|_| behavior.retries_only_failed_items) {
                with.insert(RETRIES_ONLY_FAILED.to_owned(), true.into());
            }
            if let Some(Value::Array(next)) = task.get_mut("next").filter(|_| behavior.continues_only_on_success) {
                for transition in next.iter_mut().filter(|transition| transition["when"].is_null()) {
                    transition["when"] = "<% succeeded() %>".into();
                }
            }
        }
        Self { root: Arc::new(root), json: Arc::default() }
    }

    pub fn root(&self) -> &Object {
        &self.root
    }

    pub fn as_json(&self) -> &str {
        // A mapping with texts as keys always has a JSON form.
        self.json.get_or_init(|| serde_json::to_string(self.root()).unwrap_or_default())
    }
}

fn expand_task(name: &str, task: &mut Object) -> Result<(), LoadError> {
    if let Some(Value::String(text)) = task.get("action") {
        let (action, pairs) = split_action(text);
        if !pairs.is_empty() {
            task.insert("action".to_owned(), action.into());
            task.insert("input".to_owned(), Value::Object(pairs.into_iter().collect()));
        }
    }
    if let Some(items @ Value::String(_)) = task.get("with") {
        let long = Object::from_iter([("items".to_owned(), items.clone())]);
        task.insert("with".to_owned(), Value::Object(long));
    }
    if let Some(with) = task.get("with")
        && !with.is_object()
    {
        return Err(wrong_type(name, "with", "string or mapping"));
    }
    if let Some(retry) = task.get("retry")
        && !retry.is_object()
    {
        return Err(wrong_type(name, "retry", "mapping"));
    }
    match task.get_mut("next") {
        None => Ok(()),
        Some(Value::Array(transitions)) => {
            transitions.iter_mut().try_for_each(|transition| expand_transition(name, transition))
        }
        Some(_) => Err(wrong_type(name, "next", "list")),
    }
}

fn expand_transition(task: &str, transition: &mut Value) -> Result<(), LoadError> {
    let Value::Object(transition) = transition else {
        return Err(wrong_type(task, "transition", "mapping"));
    };
    if let Some(Value::Number(_) | Value::Bool(_)) = transition.get("do") {
        return Err(wrong_type(task, "do", "string or list"));
    }
    if let Some(Value::String(text)) = transition.get("publish") {
        let list = split_pairs(text).into_iter().map(|pair| Value::Object(Object::from_iter([pair]))).collect();
        transition.insert("publish".to_owned(), Value::Array(list));
    }
    Ok(())
}
