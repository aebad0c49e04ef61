//! Evaluation of parsed expressions.

use std::cell::{Cell, RefCell};
use std::collections::HashMap;
use std::rc::Rc;
use std::sync::Arc;
use std::time::{Duration, Instant};

use model::Json;
use serde_json::Value;

use super::call::{call, call_mistral, no_match};
use super::dict::Dict;
use super::environment::{Environment, positional_variables, variable_name};
use super::expression::{Arg, Expr};
use super::iterator::Cursor;
use super::operators;
use super::python_str;
use super::stored::{self, Stored};
use super::value::{YaqlResult, YaqlValue, fail};
use crate::error::RawEvalError;
use crate::variables::Data;
use crate::workflow::scope::Scope;

/// Maximum number of evaluated nodes and processed items, before any large data is read.
const MAX_STEPS: u64 = 500_000;
/// Size of large data for which reading it allows one more step.
const BYTES_PER_STEP: usize = 4;
const EVALUATION_TIMEOUT: Duration = Duration::from_secs(5);
/// Binary logarithm of the number of steps between checks of the deadline.
const CLOCK_BITS: u32 = 8;
const MAX_ALLOCATED_BYTES: usize = 64 << 20;
/// Maximum nesting of evaluations.
const MAX_DEPTH: usize = 120;
/// Number of times that large lists are read item by item. An expression that reads them more often converts them once.
const MAX_SCANS: usize = 8;

/// Evaluation of a whole expression, with the resources that it has used.
pub(super) struct Evaluator<'s> {
    pub scope: &'s Scope<'s>,
    steps: Cell<u64>,
    max_steps: Cell<u64>,
    bytes: Cell<usize>,
    depth: Cell<usize>,
    deadline: Instant,
    /// Converted texts, lists and mappings of the workflow's data, by their addresses.
    converted: RefCell<HashMap<usize, YaqlValue>>,
    /// Records of tasks, by their names.
    pub records: RefCell<HashMap<Option<String>, Json>>,
    scans: Cell<usize>,
    /// Set once it has converted a large value, or begun to read one item by item.
    pub has_read_large_data: Cell<bool>,
}

impl<'s> Evaluator<'s> {
    pub(super) fn new(scope: &'s Scope<'s>) -> Self {
        Self {
            scope,
            steps: Cell::new(0),
            max_steps: Cell::new(MAX_STEPS),
            bytes: Cell::new(0),
            depth: Cell::new(0),
            deadline: Instant::now() + EVALUATION_TIMEOUT,
            converted: RefCell::default(),
            records: RefCell::default(),
            scans: Cell::new(0),
            has_read_large_data: Cell::new(false),
        }
    }

    /// Converts a value of the workflow's data. Texts, lists and mappings are converted only once.
    pub(super) fn data(&self, data: impl Into<Data<'s>>) -> YaqlResult {
        let data: Data<'s> = data.into();
        match data {
            Data::Parsed(value @ (Value::String(_) | Value::Array(_) | Value::Object(_))) => {
                self.convert_once(std::ptr::from_ref(value).addr(), || YaqlValue::from_json(value))
            }
            Data::Parsed(value) => YaqlValue::from_json(value),
            Data::Unparsed(json) => self.shared(json),
        }
    }

    /// Like [`Self::data`], for a value that the scope or `records` keeps alive.
    fn shared(&self, json: &Json) -> YaqlResult {
        let place = match json {
            Json::Parsed(value) => Arc::as_ptr(value).addr(),
            Json::Text(text) => text.as_str().as_ptr().addr(),
            Json::List(items) => items.as_ptr().addr(),
            Json::Object(fields) => Arc::as_ptr(fields).addr(),
        };
        self.convert_once(place, || self.copy(json))
    }

    fn convert_once(&self, place: usize, convert: impl FnOnce() -> YaqlResult) -> YaqlResult {
        if let Some(known) = self.converted.borrow().get(&place) {
            return Ok(known.clone());
        }
        let converted = convert()?;
        self.converted.borrow_mut().insert(place, converted.clone());
        Ok(converted)
    }

    /// Converts a value that an expression can ask for again and again, and charges the copy.
    pub(super) fn copy(&self, json: &Json) -> YaqlResult {
        budget::charge(json.parsed_footprint())?;
        if !json.is_large() {
            return YaqlValue::from_parts(json);
        }
        self.begin_large_data(json);
        budget::uninterruptible(|| YaqlValue::from_parts(json))
    }

    /// Allows the steps that reading large data takes. The limits on time and memory still end runaway work.
    fn begin_large_data(&self, json: &Json) {
        self.has_read_large_data.set(true);
        self.max_steps.set(self.max_steps.get().saturating_add((json.footprint() / BYTES_PER_STEP) as u64));
    }

    pub(super) fn visible_variables(&self) -> YaqlResult {
        let mut variables = Dict::new(true);
        for (name, value) in self.scope.visible() {
            variables.insert(YaqlValue::text(name), self.data(value)?)?;
        }
        Ok(YaqlValue::Dict(Rc::new(variables)))
    }

    /// Returns the number of steps so far.
    pub(super) fn steps(&self) -> u64 {
        self.steps.get()
    }

    pub(super) fn consume_steps(&self, count: usize) -> YaqlResult<()> {
        let steps = self.steps.get().saturating_add(count as u64);
        if (steps ^ self.steps.get()) >> CLOCK_BITS != 0 {
            budget::check_time()?;
            if Instant::now() > self.deadline {
                let seconds = EVALUATION_TIMEOUT.as_secs();
                return Err(RawEvalError::limit(format_args!("the expression takes longer than {seconds} s")));
            }
        }
        self.steps.set(steps);
        let most = self.max_steps.get();
        if steps > most {
            return Err(RawEvalError::limit(format_args!("the expression takes more than {most} steps")));
        }
        Ok(())
    }

    pub(super) fn consume_memory(&self, more: usize) -> YaqlResult<()> {
        let bytes = self.bytes.get().saturating_add(more);
        self.bytes.set(bytes);
        if bytes > MAX_ALLOCATED_BYTES {
            let most = MAX_ALLOCATED_BYTES >> 20;
            return Err(RawEvalError::limit(format_args!("the expression takes more than {most} MiB")));
        }
        Ok(budget::charge(more)?)
    }

    /// Returns a new text and counts its memory.
    pub(super) fn new_text(&self, text: &str) -> YaqlResult {
        self.consume_memory(text.len())?;
        Ok(YaqlValue::text(text))
    }

    /// Runs `act`, which may evaluate further expressions. Fails beyond the maximum nesting.
    pub(super) fn nested<T>(&self, act: impl FnOnce() -> YaqlResult<T>) -> YaqlResult<T> {
        let depth = self.depth.get();
        if depth > MAX_DEPTH {
            return Err(RawEvalError::limit(format_args!("calls are nested more than {MAX_DEPTH} deep")));
        }
        self.depth.set(depth + 1);
        let result = act();
        self.depth.set(depth);
        result
    }

    pub(super) fn evaluate(&self, expression: &Expr, environment: &Rc<Environment>) -> YaqlResult {
        self.consume_steps(1)?;
        self.nested(|| self.evaluate_node(expression, environment))
    }

    fn evaluate_node(&self, expression: &Expr, environment: &Rc<Environment>) -> YaqlResult {
        if let Some(found) = self.stored(expression, environment) {
            return match found? {
                Stored::Parsed(value) => self.data(value),
                Stored::Shared(json) => self.shared(&json),
            };
        }
        if let Some(length) = self.large_length(expression, environment) {
            return Ok(length);
        }
        match expression {
            Expr::Null => Ok(YaqlValue::Null),
            Expr::Bool(flag) => Ok(YaqlValue::Bool(*flag)),
            Expr::Int(number) => Ok(YaqlValue::Int(*number)),
            Expr::Float(number) => Ok(YaqlValue::Float(*number)),
            Expr::Text(text) | Expr::Word(text) => self.new_text(text),
            Expr::Variable(name) => match environment.variable(name) {
                Some(value) => Ok(value),
                None if self.is_mistral_root(name) => match self.scope.item {
                    Some(item) => self.data(item),
                    None => self.visible_variables(),
                },
                None => Ok(YaqlValue::Null),
            },
            Expr::List(items) => YaqlValue::tuple(self.positional(items, environment, "#list")?),
            Expr::Map(entries) => self.map(entries, environment),
            Expr::Call(name, arguments) => match environment.function(name) {
                Some(function) => {
                    let values = self.positional(arguments, environment, name)?;
                    function.call_named(self, positional_variables(values))
                }
                None => match self.scope.find_mistral_function(name) {
                    Some(function) => call_mistral(self, environment, function, arguments),
                    None => call(self, environment, self.scope.function_name(name), None, arguments),
                },
            },
            Expr::Index(base, arguments) => self.index(base, arguments, environment),
            Expr::Dot { left, right, safe } => self.dot(left, right, *safe, environment),
            Expr::Unary(operator, operand) => operators::unary(operator, self.evaluate(operand, environment)?),
            Expr::Binary("and", left, right) => {
                let value = self.evaluate(left, environment)?;
                if value.is_truthy() { self.evaluate(right, environment) } else { Ok(value) }
            }
            Expr::Binary("or", left, right) => {
                let value = self.evaluate(left, environment)?;
                if value.is_truthy() { Ok(value) } else { self.evaluate(right, environment) }
            }
            Expr::Binary("->", left, right) => match self.evaluate(left, environment)? {
                YaqlValue::Context(context) => self.evaluate(right, &context),
                _ => Err(no_match("#operator_->")),
            },
            Expr::Binary(operator, left, right) => {
                let left = self.evaluate(left, environment)?;
                let right = self.evaluate(right, environment)?;
                operators::binary(self, operator, left, right)
            }
        }
    }

    /// Returns `true` if a variable stands for the workflow's data unless a function has set it.
    pub(super) fn is_mistral_root(&self, name: &str) -> bool {
        self.scope.is_mistral() && variable_name(name) == "1"
    }

    fn positional(&self, arguments: &[Arg], environment: &Rc<Environment>, name: &str) -> YaqlResult<Vec<YaqlValue>> {
        self.consume_memory(arguments.len() * 32)?;
        let evaluate = |argument: &Arg| match argument {
            Arg::Plain(expression) => self.evaluate(expression, environment),
            _ => Err(no_match(name)),
        };
        arguments.iter().map(evaluate).collect()
    }

    fn map(&self, entries: &[Arg], environment: &Rc<Environment>) -> YaqlResult {
        self.consume_memory(entries.len() * 96)?;
        let evaluate = |expression: &Arc<Expr>| self.evaluate(expression, environment);
        let mut dict = Dict::default();
        for entry in entries {
            let (key, value) = match entry {
                Arg::Named(word, value) => (YaqlValue::text(word), evaluate(value)?),
                Arg::Mapping(key, value) => (evaluate(key)?, evaluate(value)?),
                _ => return Err(no_match("#map")),
            };
            dict.insert(key, value)?;
        }
        YaqlValue::dict(dict)
    }

    fn index(&self, base: &Expr, arguments: &[Arg], environment: &Rc<Environment>) -> YaqlResult {
        let subscript = || self.positional(arguments, environment, "#indexer");
        let (base, arguments) = match self.large(base, environment) {
            Some(large) => {
                let subscript = subscript()?;
                if let Some(member) = stored::member(&large, &subscript) {
                    return self.shared(&member);
                }
                (self.shared(&large)?, subscript)
            }
            None => (self.evaluate(base, environment)?, subscript()?),
        };
        match (&base, arguments.as_slice()) {
            (YaqlValue::Dict(dict), [key]) => {
                key.check_hashable()?;
                dict.entries.get(key).cloned().ok_or_else(|| RawEvalError::Key(python_str::to_str(key)))
            }
            (YaqlValue::Dict(dict), [key, default]) => {
                key.check_hashable()?;
                Ok(dict.entries.get(key).unwrap_or(default).clone())
            }
            (YaqlValue::Sequence(sequence), [index])
                if sequence.kind.is_indexed()
                    && let Some(at) = index.to_int() =>
            {
                let place = if at < 0 { at + sequence.items.len() as i128 } else { at };
                let found = usize::try_from(place).ok().and_then(|place| sequence.items.get(place));
                let class = base.class();
                found.cloned().ok_or_else(|| RawEvalError::new("IndexError", format!("{class} index out of range")))
            }
            _ => Err(no_match("#indexer")),
        }
    }

    fn dot(&self, left: &Expr, right: &Expr, is_safe: bool, environment: &Rc<Environment>) -> YaqlResult {
        let may_scan = self.scans.get() < MAX_SCANS && stored::takes_iterator(right);
        let receiver = match may_scan.then(|| self.large(left, environment)).flatten() {
            Some(ref list @ Json::List(ref items)) => {
                self.scans.set(self.scans.get() + 1);
                self.begin_large_data(list);
                stored::scan(items.clone())?
            }
            _ => self.evaluate(left, environment)?,
        };
        if is_safe && matches!(receiver, YaqlValue::Null) {
            return Ok(YaqlValue::Null);
        }
        match right {
            Expr::Word(name) => self.property(receiver, name),
            Expr::Call(name, arguments) => call(self, environment, name, Some(receiver), arguments),
            _ => Err(no_match("#operator_.")),
        }
    }

    /// `receiver.name`: the entry of a mapping, the property of a date, or that of each item of a collection.
    fn property(&self, receiver: YaqlValue, name: &Arc<str>) -> YaqlResult {
        self.consume_steps(1)?;
        match receiver {
            YaqlValue::Dict(dict) => {
                dict.entries.get(&**name).cloned().ok_or_else(|| RawEvalError::Key(name.to_string()))
            }
            receiver if receiver.is_iterable() => {
                let (depth, name) = (receiver.size().depth, name.clone());
                let each = move |evaluator: &Evaluator<'_>, item| evaluator.property(item, &name).map(Some);
                YaqlValue::iterator(depth, Cursor::new(receiver)?.filter_map(each))
            }
            receiver => super::functions::property_of_date(&receiver, name).unwrap_or_else(|| {
                fail("NoFunctionRegisteredException", format!("Unknown function \"#property#{name}\""))
            }),
        }
    }

    /// Evaluates `left < right`, as a step of its own.
    pub(super) fn is_less(&self, left: &YaqlValue, right: &YaqlValue) -> YaqlResult<bool> {
        self.consume_steps(1)?;
        operators::binary(self, "<", left.clone(), right.clone()).map(|value| value.is_truthy())
    }
}
