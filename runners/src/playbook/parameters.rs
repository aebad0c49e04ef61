//! The parameters of `core.playbook`, and their form for Ansible.

use std::collections::BTreeMap;

use model::Object;
use serde::Deserialize;
use serde_json::{Value, json};

use crate::runner::{Attempt, AttemptError};

#[derive(Deserialize)]
pub struct Parameters {
    pub playbook: String,
    pub inventory: Option<String>,
    pub hosts: Option<Value>,
    limit: Option<Value>,
    pub addresses: Option<BTreeMap<String, String>>,
    tags: Option<Value>,
    extra_vars: Option<Object>,
    secret_vars: Option<Object>,
    pub check: bool,
    pub diff: bool,
    pub private_key: Option<String>,
    pub node_ssh_settings: bool,
    pub vault_password: Option<String>,
    /// By vault ID.
    pub vault_passwords: Option<BTreeMap<String, String>>,
    pub cwd: Option<String>,
    /// In seconds.
    pub timeout: u64,
}

impl Parameters {
    pub fn read(run: &Attempt<'_>) -> Result<Self, AttemptError> {
        let mut all = run.parameters.runner.clone();
        all.extend(run.parameters.action.clone());
        serde_json::from_value(all.into())
            .map_err(|error| AttemptError(format!("The playbook's parameters are invalid: {error}.")))
    }

    /// Returns the options that select what the playbook does.
    pub fn arguments<'a>(&self, excluded: impl Iterator<Item = &'a String>) -> Result<Vec<String>, AttemptError> {
        let mut limit = self.limit.as_ref().map(|value| selection("limit", value)).transpose()?;
        if self.hosts.is_some() && limit.replace(format!("--limit={}", super::selected_hosts::GROUP)).is_some() {
            return Err(AttemptError::new("Set either \"hosts\" or \"limit\". To leave a host out, write -host:NAME."));
        }
        for host in excluded {
            let limit = limit.get_or_insert_with(|| "--limit=all".to_owned());
            // Once a pattern has a comma, Ansible no longer splits it at colons.
            let separator = if limit.contains(':') && !limit.contains(',') { ':' } else { ',' };
            limit.push_str(&format!("{separator}!{host}"));
        }
        let mut arguments = Vec::from_iter(limit);
        arguments.extend(self.tags.as_ref().map(|value| selection("tags", value)).transpose()?);
        arguments.extend(self.check.then(|| "--check".to_owned()));
        arguments.extend(self.diff.then(|| "--diff".to_owned()));
        Ok(arguments)
    }

    /// Returns the content of the file of extra variables.
    pub fn variables(&self) -> Result<String, AttemptError> {
        let all: Object = [&self.extra_vars, &self.secret_vars].into_iter().flatten().flat_map(Object::clone).collect();
        Ok(as_data(all.into())?.to_string())
    }
}

fn selection(name: &str, value: &Value) -> Result<String, AttemptError> {
    let items = value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice);
    let texts: Option<Vec<&str>> = items.iter().map(Value::as_str).collect();
    let list =
        texts.ok_or_else(|| AttemptError(format!("\"{name}\" must be a string or a list of strings.")))?.join(",");
    // To Ansible, an empty selection means everything.
    if list.chars().all(|character| character.is_whitespace() || matches!(character, ',' | ':')) {
        return Err(AttemptError(format!("\"{name}\" is empty. To select everything, leave it out.")));
    }
    Ok(format!("--{name}={list}"))
}

/// Marks all strings in a value, so that Ansible never evaluates them as templates.
pub fn as_data(value: Value) -> Result<Value, AttemptError> {
    let field = |(name, value): (String, Value)| {
        if name.starts_with("__ansible_") || ["{{", "{%", "{#"].iter().any(|start| name.contains(start)) {
            return Err(AttemptError(format!("A variable has the key \"{name}\", which Ansible could evaluate.")));
        }
        Ok((name, as_data(value)?))
    };
    Ok(match value {
        Value::String(text) => json!({"__ansible_unsafe": text}),
        Value::Array(items) => Value::Array(items.into_iter().map(as_data).collect::<Result<_, _>>()?),
        Value::Object(fields) => Value::Object(fields.into_iter().map(field).collect::<Result<_, _>>()?),
        scalar => scalar,
    })
}
