//! Look-ups of a template in data that MiniJinja can't borrow: the datastore and the tasks of a workflow.
//!
//! An evaluation only records what it looks up. The answers are then added, and it is repeated.

use std::collections::HashMap;

use minijinja::Error;
use model::Json;
use parking_lot::Mutex;
use serde_json::Value;

use crate::error::{RawEvalError, failed};
use crate::keys::{ConfigLookup, KeyLookup, KeyRequest, KeySource};

/// Data that a template, or a function of workflows, looks up.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(crate) enum Lookup {
    /// Value of a datastore key; null if there is none.
    Key { request: KeyRequest, decrypt: bool },
    /// Plaintext of a secret.
    Plaintext(String),
    /// URL that sends the signal of this name.
    CallbackUrl(String),
    /// A value of the pack's configuration, or all of them.
    Config(Option<String>),
    /// Status of a task in a route.
    TaskStatus(String, Option<u32>),
    /// Record of a task in a route, as `task()` shows it.
    TaskRecord(Option<String>, Option<u32>),
    /// Value of `outcome()`.
    Outcome,
    /// Value of a function that only Mistral has, with its arguments.
    MistralFunction(&'static str, Vec<Value>),
}

pub(crate) type Answer = Result<Json, RawEvalError>;

impl Lookup {
    /// Answers a look-up in the datastore. Fails with [`RawEvalError::Unfetched`] if the key isn't fetched yet.
    pub(crate) fn in_datastore(&self, keys: &dyn KeySource) -> Result<Value, RawEvalError> {
        let plaintext = |secret: &str| {
            let plaintext = keys.decrypt(secret);
            plaintext.map(Value::String).map_err(|error| RawEvalError::new("ValueError", error.to_string()))
        };
        match self {
            Self::Key { request, decrypt } => match keys.get(request) {
                KeyLookup::Value { value, secret: true } if *decrypt => plaintext(&value),
                KeyLookup::Value { value, .. } => Ok(Value::String(value)),
                KeyLookup::Absent => Ok(Value::Null),
                KeyLookup::Refused(reason) => Err(RawEvalError::new("ResourceAccessDeniedPermissionError", reason)),
                KeyLookup::Unknown => Err(RawEvalError::Unfetched),
            },
            Self::Plaintext(secret) => plaintext(secret),
            Self::CallbackUrl(signal) => match keys.callback_url(signal) {
                KeyLookup::Value { value, .. } => Ok(Value::String(value)),
                KeyLookup::Absent => Ok(Value::Null),
                KeyLookup::Refused(reason) => Err(RawEvalError::new("ValueError", reason)),
                KeyLookup::Unknown => Err(RawEvalError::Unfetched),
            },
            Self::Config(key) => match (keys.pack_config(), key) {
                (ConfigLookup::Values(values), None) => Ok(values.clone().into()),
                (ConfigLookup::Values(values), Some(key)) => values.get(key).cloned().ok_or_else(|| {
                    let text = format!("The pack's configuration has no key \"{key}\" that this workflow may read.");
                    RawEvalError::new("ExpressionEvaluationException", text)
                }),
                (ConfigLookup::Refused(reason), _) => Err(RawEvalError::new("ValueError", reason.to_owned())),
                (ConfigLookup::Unknown, _) => Err(RawEvalError::Unfetched),
            },
            Self::Outcome | Self::TaskStatus(..) | Self::TaskRecord(..) | Self::MistralFunction(..) => Ok(Value::Null),
        }
    }
}

/// Look-ups of one template and their answers.
#[derive(Debug, Default)]
pub(crate) struct Lookups(Mutex<Table>);

#[derive(Debug, Default)]
struct Table {
    /// Contains `None` for the open look-ups.
    answers: HashMap<Lookup, Option<Answer>>,
    open: Vec<Lookup>,
    /// Number of calls that [`Lookups::count_call`] has counted in this evaluation.
    calls: u64,
    last_key: Option<KeyRequest>,
    /// Error of a key that the template read as text.
    failure: Option<RawEvalError>,
}

impl Lookups {
    /// Returns the answer to a look-up, or records it and returns `None`.
    pub(crate) fn find(&self, lookup: Lookup) -> Option<Answer> {
        let mut table = self.0.lock();
        if let Some(answer) = table.answers.get(&lookup) {
            return answer.clone();
        }
        table.open.push(lookup.clone());
        table.answers.insert(lookup, None);
        None
    }

    /// Returns the number of the calls before this one in the same evaluation. It tells calls apart that must have
    /// answers of their own, also when the evaluation is repeated.
    pub(crate) fn count_call(&self) -> u64 {
        let mut table = self.0.lock();
        table.calls += 1;
        table.calls - 1
    }

    /// Answers the open look-ups. Returns `true` if there were any: the template must then be evaluated again.
    pub(super) fn settle(&self, answer: &dyn Fn(&Lookup) -> Answer) -> Result<bool, RawEvalError> {
        let mut table = self.0.lock();
        let open = std::mem::take(&mut table.open);
        table.calls = 0;
        let is_final = open.is_empty();
        let mut is_unfetched = false;
        for lookup in open {
            let answer = answer(&lookup);
            is_unfetched |= matches!(answer, Err(RawEvalError::Unfetched));
            table.answers.insert(lookup, Some(answer));
        }
        if is_unfetched {
            return Err(RawEvalError::Unfetched);
        }
        let failure = table.failure.take().filter(|_| is_final);
        failure.map_or(Ok(!is_final), Err)
    }

    /// Returns the stored text of a key, or `None` if there is no such key. If the key may not be read, the evaluation
    /// fails in the end.
    pub(super) fn stored_text(&self, request: &KeyRequest) -> Option<String> {
        let answer = self.find(Lookup::Key { request: request.clone(), decrypt: false });
        let mut table = self.0.lock();
        table.last_key = Some(request.clone());
        match answer.map(|answer| answer.map(Json::into_value)) {
            Some(Ok(Value::String(text))) => return Some(text),
            Some(Ok(_)) => return None,
            Some(Err(error)) => table.failure = Some(error),
            None => {}
        }
        Some(String::new())
    }

    /// Lets the evaluation fail in the end, whatever the template does with the key.
    pub(super) fn fail_for_missing(&self, KeyRequest { scope, name }: &KeyRequest) {
        let text = format!(
            "The key \"{name}\" doesn't exist in {}. Create it, or write | default('VALUE') directly after its name.",
            scope.as_str()
        );
        self.0.lock().failure.get_or_insert(RawEvalError::new("UndefinedError", text));
    }

    /// Decrypts a secret for the `decrypt_kv` filter. An empty text is an error, because it means that the key is
    /// missing.
    pub(crate) fn decrypt(&self, secret: &str) -> Result<String, Error> {
        if !secret.is_empty() {
            let plaintext = self.find(Lookup::Plaintext(secret.to_owned())).transpose()?;
            return Ok(plaintext
                .as_ref()
                .and_then(Json::as_parsed)
                .and_then(Value::as_str)
                .unwrap_or_default()
                .to_owned());
        }
        let table = self.0.lock();
        if !table.open.is_empty() {
            return Ok(String::new());
        }
        let name = match &table.last_key {
            Some(request) => format!("{}.{}", request.scope.as_str(), request.name),
            None => "st2kv.system".to_owned(),
        };
        Err(failed(format!("Referenced datastore item \"{name}\" doesn't exist or it contains an empty string")))
    }
}
