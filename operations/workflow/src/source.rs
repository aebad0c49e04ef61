//! The loader of workflows' files: the only code that tells their languages apart, and that reads steps.

use model::{Object, WorkflowLanguage};
use serde_json::Value;

use crate::mistral;
use crate::orquesta::LoadError;
use crate::steps::{self, StepsFile};

/// A workflow's file, by its language. Except for steps, it hasn't been checked.
#[derive(Debug, Clone)]
pub enum Source {
    Steps(Box<StepsFile>),
    Orquesta(Value),
    Chain(Value),
    Mistral(Value),
}

impl Source {
    /// Parses a text like [`Self::read`]. Fails if it isn't valid YAML, or repeats a key.
    pub fn load(text: &str, runner: Option<WorkflowLanguage>) -> Result<Self, LoadError> {
        Ok(Self::read(parse(text)?, runner))
    }

    /// `runner` is the language of the runner that gets the file; Orquesta's also takes steps. Without one, the keys decide.
    pub fn read(document: Value, runner: Option<WorkflowLanguage>) -> Self {
        match (runner.unwrap_or_else(|| runner_of(&document)), document) {
            (WorkflowLanguage::Orquesta, Value::Object(fields)) if is_steps(&fields) => {
                Self::Steps(Box::new(StepsFile::read(fields)))
            }
            (WorkflowLanguage::Orquesta, document) => Self::Orquesta(document),
            (WorkflowLanguage::ActionChain, document) => Self::Chain(document),
            (WorkflowLanguage::Mistral, document) => Self::Mistral(document),
        }
    }
}

/// Returns the metadata of the action that a file of steps at `path` defines, without checking the steps. Returns `None` for
/// any other file.
pub fn action_metadata(fields: &Object, path: &str) -> Option<Object> {
    is_steps(fields).then(|| steps::metadata(fields, path))
}

pub(crate) fn parse(text: &str) -> Result<Value, LoadError> {
    match pycompat::yaml::load_with_duplicate(text) {
        Ok((value, None)) => Ok(value),
        Ok((_, Some(duplicate))) => Err(LoadError::Yaml(duplicate.message)),
        Err(error) => Err(LoadError::Yaml(error.to_string())),
    }
}

fn runner_of(document: &Value) -> WorkflowLanguage {
    if mistral::is_mistral(document) {
        WorkflowLanguage::Mistral
    } else if document.get("chain").is_some() {
        WorkflowLanguage::ActionChain
    } else {
        WorkflowLanguage::Orquesta
    }
}

fn is_steps(fields: &Object) -> bool {
    fields.contains_key("steps") && !["tasks", "chain", "version"].iter().any(|key| fields.contains_key(*key))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn runner_or_else_keys_decide_the_language() {
        let language = |text, runner| match Source::load(text, runner).unwrap() {
            Source::Steps(_) => "steps",
            Source::Orquesta(_) => "orquesta",
            Source::Chain(_) => "chain",
            Source::Mistral(_) => "mistral",
        };
        for (text, runner, expected) in [
            ("steps: []", None, "steps"),
            ("steps: []", Some(WorkflowLanguage::Orquesta), "steps"),
            ("steps: []", Some(WorkflowLanguage::ActionChain), "chain"),
            ("{steps: [], tasks: {}}", None, "orquesta"),
            ("chain: []", None, "chain"),
            ("chain: []", Some(WorkflowLanguage::Orquesta), "orquesta"),
            ("{version: '2.0', steps: {}}", None, "mistral"),
        ] {
            assert_eq!(language(text, runner), expected, "{text}");
        }
    }
}
