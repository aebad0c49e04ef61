//! Expressions that name a part of the workflow's data. Reading one part doesn't convert the others.

use std::rc::Rc;
use std::sync::Arc;

use model::Json;
use serde_json::Value;

use super::environment::Environment;
use super::evaluator::Evaluator;
use super::expression::{Arg, Expr};
use super::value::{YaqlResult, YaqlValue};
use crate::error::RawEvalError;
use crate::jinja::lookups::Lookup;
use crate::variables::Data;

pub(super) enum Stored<'s> {
    Parsed(&'s Value),
    /// A large value or the record of a task, or a member of either.
    Shared(Json),
}

impl<'s> From<Data<'s>> for Stored<'s> {
    fn from(data: Data<'s>) -> Self {
        match data {
            Data::Parsed(value) => Self::Parsed(value),
            Data::Unparsed(json) => Self::Shared(json.clone()),
        }
    }
}

/// Returns the only argument if it is a constant name.
fn constant_name(arguments: &[Arg]) -> Option<&str> {
    let [Arg::Plain(argument)] = arguments else { return None };
    match &**argument {
        Expr::Word(name) | Expr::Text(name) if !name.is_empty() => Some(&**name),
        _ => None,
    }
}

impl<'s> Evaluator<'s> {
    /// Returns the data without converting it, if the expression is a variable, a result, a task or a field of these.
    /// Returns `None` for any other expression.
    pub(super) fn stored(&self, expression: &Expr, environment: &Rc<Environment>) -> Option<YaqlResult<Stored<'s>>> {
        let required = |owner: &Expr, key: &str| {
            let field = self.stored_field(owner, key, environment)?;
            Some(field.and_then(|field| field.ok_or_else(|| RawEvalError::Key(key.to_owned()))))
        };
        let is_own = |name: &str| environment.function(name).is_none();
        match expression {
            Expr::Dot { left, right, .. } => match &**right {
                Expr::Word(key) => required(left, key),
                Expr::Call(name, arguments) if &**name == "get" => {
                    let field = self.stored_field(left, constant_name(arguments)?, environment)?;
                    Some(field.map(|field| field.unwrap_or(Stored::Parsed(&Value::Null))))
                }
                _ => None,
            },
            Expr::Index(owner, arguments) => required(owner, constant_name(arguments)?),
            Expr::Call(name, arguments) => match (&**name, arguments.as_slice()) {
                ("ctx", _) if is_own(name) => Some(self.scope.variable(constant_name(arguments)?).map(Stored::from)),
                ("result", []) if is_own(name) => Some(self.scope.result().map(Stored::from)),
                ("item", []) if is_own(name) => Some(Ok(Stored::Parsed(self.scope.whole_item()))),
                ("task", _) if is_own(name) => {
                    let task = if arguments.is_empty() { None } else { Some(constant_name(arguments)?.to_owned()) };
                    Some(self.record(task).map(Stored::Shared))
                }
                _ => None,
            },
            _ => None,
        }
    }

    /// Looks for a field of a stored mapping. Returns `None` if `owner` isn't one.
    fn stored_field(
        &self,
        owner: &Expr,
        key: &str,
        environment: &Rc<Environment>,
    ) -> Option<YaqlResult<Option<Stored<'s>>>> {
        let is_context = match owner {
            Expr::Call(name, arguments) => {
                &**name == "ctx" && arguments.is_empty() && environment.function(name).is_none()
            }
            Expr::Variable(name) => {
                self.scope.item.is_none() && self.is_mistral_root(name) && environment.variable(name).is_none()
            }
            _ => false,
        };
        if is_context {
            return (!key.starts_with("__")).then(|| Ok(self.scope.ctx.get(key).map(Stored::from)));
        }
        match self.stored(owner, environment)? {
            Ok(Stored::Parsed(Value::Object(fields))) => Some(Ok(fields.get(key).map(Stored::Parsed))),
            Ok(Stored::Shared(Json::Object(fields))) => Some(Ok(fields.get(key).cloned().map(Stored::Shared))),
            Ok(_) => None,
            Err(fault) => Some(Err(fault)),
        }
    }

    /// Returns the record of a task. It is made only once.
    fn record(&self, task: Option<String>) -> YaqlResult<Json> {
        if let Some(known) = self.records.borrow().get(&task) {
            return Ok(known.clone());
        }
        let record = self.scope.answer(&Lookup::TaskRecord(task.clone(), None))?;
        self.records.borrow_mut().insert(task, record.clone());
        Ok(record)
    }

    /// Returns the large list or mapping that an expression names.
    pub(super) fn large(&self, expression: &Expr, environment: &Rc<Environment>) -> Option<Json> {
        match self.stored(expression, environment)? {
            Ok(Stored::Shared(json @ (Json::List(_) | Json::Object(_)))) => Some(json),
            _ => None,
        }
    }

    /// Evaluates `len` of a large list or mapping.
    pub(super) fn large_length(&self, expression: &Expr, environment: &Rc<Environment>) -> Option<YaqlValue> {
        let collection: &Expr = match expression {
            Expr::Dot { left, right, .. } => match &**right {
                Expr::Call(name, arguments) if &**name == "len" && arguments.is_empty() => left,
                _ => return None,
            },
            Expr::Call(name, arguments) if &**name == "len" && environment.function(name).is_none() => {
                let [Arg::Plain(argument)] = arguments.as_slice() else { return None };
                argument
            }
            _ => return None,
        };
        match self.large(collection, environment)? {
            Json::List(items) => Some(YaqlValue::Int(items.len() as i128)),
            Json::Object(fields) => Some(YaqlValue::Int(fields.len() as i128)),
            Json::Parsed(_) | Json::Text(_) => None,
        }
    }
}

/// Returns the member of a large list or mapping that a subscript selects.
pub(super) fn member(large: &Json, subscript: &[YaqlValue]) -> Option<Json> {
    match (large, subscript) {
        (Json::List(items), [YaqlValue::Int(at)]) => {
            items.get(usize::try_from(if *at < 0 { at + items.len() as i128 } else { *at }).ok()?).cloned()
        }
        (Json::Object(fields), [YaqlValue::Text(key)]) => fields.get(&**key).cloned(),
        _ => None,
    }
}

/// Returns `true` if a property or method does the same for an iterator as for a list.
pub(super) fn takes_iterator(member: &Expr) -> bool {
    const METHODS: [&str; 14] = [
        "all",
        "any",
        "count",
        "filter",
        "first",
        "groupBy",
        "last",
        "limit",
        "map",
        "select",
        "selectMany",
        "skip",
        "take",
        "where",
    ];
    match member {
        Expr::Word(_) => true,
        Expr::Call(name, _) => METHODS.contains(&&**name),
        _ => false,
    }
}

/// Returns an iterator that parses one item at a time. Only what its reader keeps of the items stays charged.
pub(super) fn scan(items: Arc<[Json]>) -> YaqlResult {
    let (mut at, mut previous) = (0_usize, None::<YaqlValue>);
    YaqlValue::iterator(1, move |_| {
        budget::charge(previous.take().map_or(0, |item| kept_bytes(&item)))?;
        let Some(item) = items.get(at) else { return Ok(None) };
        at += 1;
        if item.is_large() {
            budget::Budget::transient(|| budget::charge(item.parsed_footprint()))?;
        }
        previous = Some(YaqlValue::from_parts(item)?);
        Ok(previous.clone())
    })
}

/// Returns the memory of those parts of a value that have another owner.
fn kept_bytes(value: &YaqlValue) -> usize {
    match value {
        YaqlValue::Sequence(sequence) if Rc::strong_count(sequence) == 1 => sequence.items.iter().map(kept_bytes).sum(),
        YaqlValue::Dict(dict) if Rc::strong_count(dict) == 1 => dict.entries.values().map(kept_bytes).sum(),
        YaqlValue::Text(text) if Rc::strong_count(text) > 1 => text.len(),
        YaqlValue::Sequence(_) | YaqlValue::Dict(_) => value.json_footprint(),
        _ => 0,
    }
}
