//! Definitions of action chains: parsing and validation.

use model::Object;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Definition {
    pub chain: Vec<Node>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub default: Option<String>,
    #[serde(default, skip_serializing_if = "Object::is_empty")]
    pub vars: Object,
}

/// Node of an action chain: one call of an action.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Node {
    pub name: String,
    /// Reference of the action, which can't be a template.
    #[serde(rename = "ref")]
    pub action: String,
    #[serde(default, skip_serializing_if = "Object::is_empty")]
    pub parameters: Object,
    /// Deprecated alias of `parameters`.
    #[serde(default, skip_serializing_if = "Object::is_empty")]
    pub params: Object,
    #[serde(rename = "on-success", default, skip_serializing_if = "Option::is_none")]
    pub on_success: Option<String>,
    #[serde(rename = "on-failure", default, skip_serializing_if = "Option::is_none")]
    pub on_failure: Option<String>,
    #[serde(default, skip_serializing_if = "Object::is_empty")]
    pub publish: Object,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub notify: Option<Value>,
    /// Pool that runs the action: a name or a template.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pool: Option<String>,
}

pub const NODE_KEYS: [&str; 9] =
    ["name", "ref", "parameters", "params", "on-success", "on-failure", "publish", "notify", "pool"];

impl Node {
    /// Returns the parameters of the action, before rendering.
    pub fn parameters(&self) -> &Object {
        if self.parameters.is_empty() { &self.params } else { &self.parameters }
    }

    /// Returns the definition as it is stored in the context of the node's execution.
    pub fn shown(&self) -> Value {
        json!({
            "name": self.name,
            "ref": self.action,
            "params": self.parameters(),
            "on_success": self.on_success.as_deref().unwrap_or_default(),
            "on_failure": self.on_failure.as_deref().unwrap_or_default(),
            "publish": self.publish,
            "notify": self.notify,
        })
    }

    pub fn next(&self, succeeded: bool) -> Option<&str> {
        let next = if succeeded { &self.on_success } else { &self.on_failure };
        next.as_deref().filter(|name| !name.is_empty())
    }
}

/// Reason why a definition is invalid. The message is for its author.
#[derive(Debug, thiserror::Error)]
pub enum DefinitionError {
    /// A field is missing, unknown, or of the wrong type.
    #[error(transparent)]
    Malformed(#[from] model::input::InputError),
    #[error("'{name}' in \"{section}\" does not match '^\\w+$'")]
    InvalidVariableName { section: &'static str, name: String },
    #[error("Either \"params\" or \"parameters\" attribute needs to be provided, but not both")]
    ParametersTwice,
    #[error("Unable to find node with name \"{target}\" referenced in \"{key}\" in task \"{task}\".")]
    UnknownTarget { task: String, key: &'static str, target: String },
    #[error("Unable to find node with name \"{0}\" referenced in \"default\".")]
    UnknownDefault(String),
}

impl DefinitionError {
    /// Returns the path of a malformed part below the root, such as `chain[0].publish`.
    pub fn path(&self) -> Option<String> {
        match self {
            Self::Malformed(error) if !error.path.is_empty() => Some(error.path.clone()),
            _ => None,
        }
    }
}

impl Definition {
    /// Parses and validates a definition.
    pub fn read(mut document: Value) -> Result<Self, DefinitionError> {
        // Null values inside of parameters and variables are kept.
        if let Some(fields) = document.as_object_mut() {
            fields.retain(|_, value| !value.is_null());
        }
        let nodes = document.get_mut("chain").and_then(Value::as_array_mut).into_iter().flatten();
        for (at, node) in nodes.enumerate() {
            if let Some(node) = node.as_object_mut() {
                // Like StackStorm, rejects unknown keys only in the first node and ignores them in others.
                node.retain(|key, value| !value.is_null() && (at == 0 || NODE_KEYS.contains(&key.as_str())));
            }
        }
        let definition: Self = model::input::read(&document)?;
        definition.check()?;
        Ok(definition)
    }

    fn check(&self) -> Result<(), DefinitionError> {
        variable_names("vars", &self.vars)?;
        for node in &self.chain {
            variable_names("publish", &node.publish)?;
            if !node.parameters.is_empty() && !node.params.is_empty() {
                return Err(DefinitionError::ParametersTwice);
            }
            for (key, target) in [("on-success", &node.on_success), ("on-failure", &node.on_failure)] {
                if let Some(target) = target
                    && !self.can_be_target(target)
                {
                    return Err(DefinitionError::UnknownTarget {
                        task: node.name.clone(),
                        key,
                        target: target.clone(),
                    });
                }
            }
        }
        match &self.default {
            Some(default) if !self.can_be_target(default) => Err(DefinitionError::UnknownDefault(default.clone())),
            _ => Ok(()),
        }
    }

    /// Returns `true` if `name` is valid as a reference. Templates are accepted but never rendered, so the chain fails
    /// when it reaches them.
    fn can_be_target(&self, name: &str) -> bool {
        name.is_empty() || name.contains("{{") || name.contains("{%") || self.node(name).is_some()
    }

    /// Returns the first node with the given name.
    pub fn node(&self, name: &str) -> Option<&Node> {
        self.chain.iter().find(|node| node.name == name)
    }

    /// Returns the name of the start node: `default`, or else the first node that no other refers to, or else the first
    /// node.
    pub fn first(&self) -> Option<&str> {
        if let Some(default) = self.default.as_deref().filter(|name| !name.is_empty()) {
            return Some(default);
        }
        let led_to =
            |name: &str| self.chain.iter().any(|node| [true, false].iter().any(|way| node.next(*way) == Some(name)));
        let first = self.chain.iter().find(|node| !led_to(&node.name)).or_else(|| self.chain.first());
        first.map(|node| node.name.as_str())
    }
}

fn variable_names(section: &'static str, variables: &Object) -> Result<(), DefinitionError> {
    let is_name = |name: &str| !name.is_empty() && name.chars().all(|c| c.is_alphanumeric() || c == '_');
    match variables.keys().find(|name| !is_name(name)) {
        Some(name) => Err(DefinitionError::InvalidVariableName { section, name: name.clone() }),
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn chain_without_default_starts_at_unreferenced_node() {
        let first = |chain: Value| Definition::read(chain).unwrap().first().map(str::to_owned);
        let a = json!({"name": "a", "ref": "x.a"});
        let b = json!({"name": "b", "ref": "x.b", "on-success": "a", "on-failure": ""});
        assert_eq!(first(json!({"chain": [a, b]})).as_deref(), Some("b"));
        assert_eq!(first(json!({"chain": [a, b], "default": "a"})).as_deref(), Some("a"));
        let round = json!({"name": "r", "ref": "x.a", "on-success": "r"});
        assert_eq!(first(json!({"chain": [round]})).as_deref(), Some("r"));
        assert_eq!(first(json!({"chain": []})), None);
    }

    #[test]
    fn invalid_chain_names_the_problem() {
        let fault = |chain: Value| Definition::read(chain).unwrap_err().to_string();
        let node = |more: Value| {
            let mut node = json!({"name": "t", "ref": "x.a"});
            node.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
            json!({"chain": [node]})
        };
        assert_eq!(
            fault(node(json!({"on-success": "x"}))),
            "Unable to find node with name \"x\" referenced in \"on-success\" in task \"t\"."
        );
        assert!(fault(node(json!({"params": {"a": 1}, "parameters": {"a": 1}}))).starts_with("Either \"params\""));
        assert!(fault(node(json!({"retry": 1}))).contains("unknown field `retry`"));
        assert!(fault(node(json!({"publish": "abc"}))).starts_with("chain[0].publish: expected a mapping"));
        assert!(fault(json!({"chain": [], "vars": {"a-b": 1}})).contains("a-b"));
        assert!(fault(json!({})).contains("missing field `chain`"));
        let mut two = node(json!({}));
        two["chain"].as_array_mut().unwrap().push(json!({"name": "u", "ref": "x.b", "note": 1, "on-failure": null}));
        assert_eq!(Definition::read(two).unwrap().chain.len(), 2);
        assert!(Definition::read(node(json!({"on-success": "{{ x }}"}))).is_ok(), "fails when it gets there");
    }
}
