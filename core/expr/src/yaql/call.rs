//! Function calls: selection of the definition that fits, and evaluation of the arguments.

use std::rc::Rc;
use std::sync::Arc;

use serde_json::Value;

use super::argument::Argument;
use super::dict::Dict;
use super::environment::{Environment, Lambda, positional_variables};
use super::evaluator::Evaluator;
use super::expression::{Arg, Expr};
use super::iterator::{Cursor, materialize};
use super::placeholders::check_call;
use super::python_str;
use super::registry::{self, Definition};
use super::signature::Parameter;
use super::value::{YaqlResult, YaqlValue, fail};
use crate::error::RawEvalError;
use crate::jinja::lookups::Lookup;
use crate::workflow::scope::MistralFunction;

/// A call whose arguments are assigned to parameters.
pub(super) struct Call<'c, 's> {
    pub evaluator: &'c Evaluator<'s>,
    pub environment: &'c Rc<Environment>,
    /// Name of the function in the table.
    pub function: &'static str,
    arguments: Vec<Argument>,
    /// Arguments by name that aren't parameters.
    pub named: Vec<(Arc<str>, YaqlValue)>,
    /// Nesting of the deepest argument.
    pub depth: u16,
}

pub(super) fn no_match(name: &str) -> RawEvalError {
    RawEvalError::new("NoMatchingFunctionException", format!("No function \"{name}\" matches supplied arguments"))
}

/// Returns the start of a receiver's text, for messages.
fn shown(receiver: &YaqlValue) -> String {
    python_str::start_of_str(receiver, 2000)
}

/// Returns all definitions of a function, or of a method if there is a receiver.
fn definitions(name: &str, receiver: Option<&YaqlValue>) -> YaqlResult<&'static [Definition]> {
    if let Some(found) = registry::find(receiver.is_some(), name) {
        return Ok(found);
    }
    match receiver.map(shown) {
        None => fail("NoFunctionRegisteredException", format!("Unknown function \"{name}\"")),
        Some(receiver) => {
            fail("NoMethodRegisteredException", format!("Unknown method \"{name}\" for receiver {receiver}"))
        }
    }
}

/// Calls `name(arguments)`, or `receiver.name(arguments)`.
pub(super) fn call(
    evaluator: &Evaluator<'_>,
    environment: &Rc<Environment>,
    name: &str,
    receiver: Option<YaqlValue>,
    arguments: &[Arg],
) -> YaqlResult {
    let definitions = definitions(name, receiver.as_ref())?;
    let takes_pairs = definitions.first().is_some_and(|definition| definition.signature.takes_pairs);
    let lambda = |body: &Arc<Expr>| Lambda { body: body.clone(), environment: environment.clone() };
    let is_method = receiver.is_some();
    let mut values: Vec<Argument> = receiver.into_iter().map(Argument::Value).collect();
    let mut named = Vec::new();
    for argument in arguments {
        match argument {
            Arg::Empty => values.push(Argument::Unset),
            Arg::Plain(body) => values.push(Argument::Expression(lambda(body))),
            Arg::Named(key, value) if takes_pairs => {
                values.push(Argument::Rule(lambda(&Arc::new(Expr::Word(key.clone()))), lambda(value)));
            }
            Arg::Mapping(key, value) if takes_pairs => values.push(Argument::Rule(lambda(key), lambda(value))),
            Arg::Named(name, value) => named.push((name.clone(), Argument::Expression(lambda(value)))),
            Arg::Mapping(..) => {
                return fail("MappingTranslationException", "Cannot convert mapping to keyword argument");
            }
        }
    }
    dispatch(evaluator, environment, name, definitions, is_method, values, named)
}

/// Calls a function that only Mistral has.
pub(super) fn call_mistral(
    evaluator: &Evaluator<'_>,
    environment: &Rc<Environment>,
    (name, parameters): MistralFunction,
    arguments: &[Arg],
) -> YaqlResult {
    // Parameters have names in camel case here. Python's names are accepted too.
    let plain = |name: &str| name.replace('_', "").to_lowercase();
    let mut values = vec![Value::Null; parameters.len()];
    for (at, argument) in arguments.iter().enumerate() {
        let (at, argument) = match argument {
            Arg::Empty => continue,
            Arg::Plain(argument) => (Some(at), argument),
            Arg::Named(word, argument) => {
                (parameters.iter().position(|parameter| plain(parameter) == plain(word)), argument)
            }
            Arg::Mapping(..) => return Err(no_match(name)),
        };
        let place = at.and_then(|at| values.get_mut(at)).ok_or_else(|| no_match(name))?;
        *place = materialize(evaluator.evaluate(argument, environment)?, evaluator)?.to_json()?;
    }
    evaluator.copy(&evaluator.scope.answer(&Lookup::MistralFunction(name, values))?)
}

/// Calls a function by its name with values, or a method if there is a receiver, as `call()` does.
pub(super) fn call_with_values(
    evaluator: &Evaluator<'_>,
    environment: &Rc<Environment>,
    name: &str,
    receiver: Option<YaqlValue>,
    arguments: Vec<YaqlValue>,
    named: &Dict,
) -> YaqlResult {
    if let (None, Some(function)) = (&receiver, environment.function(name)) {
        return function.call_named(evaluator, positional_variables(arguments));
    }
    let definitions = definitions(name, receiver.as_ref())?;
    let named =
        named.entries.iter().map(|(name, value)| (python_str::to_str(name).into(), Argument::Value(value.clone())));
    let is_method = receiver.is_some();
    let values = receiver.into_iter().chain(arguments).map(Argument::Value).collect();
    dispatch(evaluator, environment, name, definitions, is_method, values, named.collect())
}

/// Calls the first definition that takes the arguments. They are evaluated once, and only if their number, their names
/// and the types of constants fit one.
fn dispatch(
    evaluator: &Evaluator<'_>,
    environment: &Rc<Environment>,
    name: &str,
    definitions: &[Definition],
    is_method: bool,
    mut values: Vec<Argument>,
    mut named: Vec<(Arc<str>, Argument)>,
) -> YaqlResult {
    let mismatch = |values: &[Argument]| match values.first() {
        Some(Argument::Value(receiver)) if is_method => {
            let text = format!("No method \"{name}\" for receiver {} matches supplied arguments", shown(receiver));
            RawEvalError::new("NoMatchingMethodException", text)
        }
        _ => no_match(name),
    };
    let first = definitions.iter().position(|found| found.signature.accepts(&values, &named));
    let candidates = &definitions[first.ok_or_else(|| mismatch(&values))?..];
    for (at, argument) in values.iter_mut().enumerate() {
        evaluate(evaluator, argument, candidates[0].signature.positional(at))?;
    }
    for (name, argument) in &mut named {
        evaluate(evaluator, argument, candidates[0].signature.named(name))?;
    }
    let definition = candidates.iter().find(|found| found.signature.accepts(&values, &named));
    let definition = definition.ok_or_else(|| mismatch(&values))?;

    let parameters = &definition.signature.parameters;
    values.resize_with(values.len().max(parameters.len()), || Argument::Unset);
    let mut others = Vec::new();
    for (name, argument) in named {
        match (parameters.iter().position(|parameter| *parameter.name == *name), argument) {
            (Some(at), argument) => values[at] = argument,
            (None, Argument::Value(value)) => others.push((name, value)),
            _ => {}
        }
    }
    for (argument, parameter) in values.iter_mut().zip(parameters) {
        if matches!(argument, Argument::Unset) {
            *argument = parameter.default_argument();
        }
    }
    check_call(definition, &values)?;
    let depth = values.iter().map(Argument::depth).chain(others.iter().map(|(_, value)| value.size().depth)).max();
    let (function, depth) = (definition.name, depth.unwrap_or(0));
    (definition.body)(&mut Call { evaluator, environment, function, arguments: values, named: others, depth })
}

/// Evaluates an argument, unless the function does it.
fn evaluate(evaluator: &Evaluator<'_>, argument: &mut Argument, parameter: Option<&Parameter>) -> YaqlResult<()> {
    if let Argument::Expression(value) = argument
        && parameter.is_none_or(|parameter| parameter.type_name != "lambda")
    {
        *argument = Argument::Value(value.call(evaluator, [])?);
    }
    Ok(())
}

impl Call<'_, '_> {
    /// Returns an iterator over the items of `source`, which may hold any of the arguments.
    pub(super) fn iterator(
        &self,
        source: impl FnMut(&Evaluator<'_>) -> YaqlResult<Option<YaqlValue>> + 'static,
    ) -> YaqlResult {
        YaqlValue::iterator(self.depth, source)
    }

    pub(super) fn has(&self, at: usize) -> bool {
        !matches!(self.arguments.get(at), None | Some(Argument::Unset))
    }

    pub(super) fn value(&self, at: usize) -> Option<&YaqlValue> {
        match self.arguments.get(at) {
            Some(Argument::Value(value)) => Some(value),
            _ => None,
        }
    }

    fn take_argument(&mut self, at: usize) -> Argument {
        self.arguments.get_mut(at).map(std::mem::take).unwrap_or_default()
    }

    /// Takes the value of a parameter; null if there is none.
    pub(super) fn take(&mut self, at: usize) -> YaqlValue {
        self.take_argument(at).into_value()
    }

    pub(super) fn take_given(&mut self, at: usize) -> Option<YaqlValue> {
        self.has(at).then(|| self.take(at))
    }

    pub(super) fn text(&self, at: usize) -> Rc<str> {
        self.optional_text(at).unwrap_or_default()
    }

    pub(super) fn optional_text(&self, at: usize) -> Option<Rc<str>> {
        match self.value(at) {
            Some(YaqlValue::Text(text)) => Some(text.clone()),
            _ => None,
        }
    }

    /// Fails if the parameter is null.
    pub(super) fn int(&self, at: usize) -> YaqlResult<i128> {
        let text = "'NoneType' object cannot be interpreted as an integer";
        self.value(at).and_then(YaqlValue::to_int).ok_or_else(|| RawEvalError::new("TypeError", text))
    }

    pub(super) fn flag(&self, at: usize) -> bool {
        self.value(at).is_some_and(YaqlValue::is_truthy)
    }

    pub(super) fn cursor(&mut self, at: usize) -> YaqlResult<Cursor> {
        Cursor::new(self.take(at))
    }

    pub(super) fn items(&mut self, at: usize) -> YaqlResult<Vec<YaqlValue>> {
        self.cursor(at)?.collect(self.evaluator)
    }

    pub(super) fn dict(&mut self, at: usize) -> Rc<Dict> {
        match self.take(at) {
            YaqlValue::Dict(dict) => dict,
            _ => Rc::default(),
        }
    }

    pub(super) fn optional_lambda(&mut self, at: usize) -> Option<Lambda> {
        self.take_argument(at).into_lambda()
    }

    /// Fails if a parameter with a default has no argument.
    pub(super) fn lambda(&mut self, at: usize) -> YaqlResult<Lambda> {
        self.optional_lambda(at).ok_or_else(|| RawEvalError::new("TypeError", "'NoneType' object is not callable"))
    }

    /// Takes the arguments from a position on.
    pub(super) fn rest(&mut self, from: usize) -> std::vec::IntoIter<Argument> {
        self.arguments.split_off(from).into_iter()
    }

    pub(super) fn rest_values(&mut self, from: usize) -> Vec<YaqlValue> {
        self.rest(from).map(Argument::into_value).collect()
    }
}
