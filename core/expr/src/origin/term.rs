//! The form that the templates of both languages have for following values.

use std::ops::Range;
use std::sync::Arc;

use model::origin::DATASTORE;
use serde_json::Value;

use crate::yaql;

/// Maximum nesting of terms and statements. Whatever is deeper may read anything.
pub(super) const MAX_DEPTH: usize = 100;

/// Functions that return data of a workflow. Their first argument selects a member.
const SELECTING_SOURCES: [&str; 4] = ["ctx", "global", "item", "task"];
/// The other functions that return such data. `call` calls a function by a computed name.
const SOURCES: [&str; 9] = ["call", "env", "execution", "executions", "json_pp", "outcome", "result", "tasks", "uuid"];

/// A variable, or a function that returns data, with the constant names that follow it: `ctx(a).b` is `ctx` with `a, b`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Read {
    pub name: String,
    pub path: Vec<String>,
}

impl Read {
    /// The name for a part of a template that can't be analyzed.
    pub(crate) const ANYTHING: &str = "*";
    /// The name for `task()` without an argument.
    pub(crate) const OWN_TASK: &str = "task()";
}

/// The way to compute a term by itself.
#[derive(Debug)]
pub(super) enum Code {
    Value(Value),
    /// An expression in the code of its [`Template`].
    Jinja(Range<usize>),
    Yaql(Arc<yaql::Expr>),
    None,
}

#[derive(Debug)]
pub(super) struct Term {
    pub code: Code,
    pub kind: Kind,
    /// The name under which it is passed to a function.
    pub label: Option<String>,
}

#[derive(Debug)]
pub(super) enum Kind {
    Constant,
    Read(Read),
    Member {
        of: Box<Term>,
        key: Box<Term>,
    },
    List(Vec<Term>),
    Map(Vec<(Term, Term)>),
    /// The value of the first option whose condition holds.
    Choice(Vec<(Term, Term)>),
    /// The text of the `operands` can be a part of the result. The `selectors` only decide which parts these are.
    Function {
        name: String,
        operands: Vec<Term>,
        selectors: Vec<Term>,
    },
}

impl Term {
    pub fn new(code: Code, kind: Kind) -> Self {
        Self { code, kind, label: None }
    }

    pub fn constant(value: impl Into<Value>) -> Self {
        Self::new(Code::Value(value.into()), Kind::Constant)
    }

    pub fn anything() -> Self {
        Self::new(Code::None, Kind::read(Read::ANYTHING))
    }

    pub fn labeled(self, label: &str) -> Self {
        Self { label: Some(label.to_owned()), ..self }
    }

    pub fn as_text(&self) -> Option<&str> {
        if let Code::Value(value) = &self.code { value.as_str() } else { None }
    }

    /// Returns the terms whose text can be a part of this one's value.
    pub fn operands(&self) -> Vec<&Self> {
        match &self.kind {
            Kind::Constant | Kind::Read(_) => Vec::new(),
            Kind::Member { of, .. } => vec![of],
            Kind::List(operands) | Kind::Function { operands, .. } => operands.iter().collect(),
            Kind::Map(entries) => entries.iter().flat_map(|(key, value)| [key, value]).collect(),
            Kind::Choice(options) => options.iter().map(|(_, value)| value).collect(),
        }
    }

    /// Returns the other terms that its value depends on.
    fn selectors(&self) -> Vec<&Self> {
        match &self.kind {
            Kind::Constant | Kind::Read(_) | Kind::List(_) | Kind::Map(_) => Vec::new(),
            Kind::Member { key, .. } => vec![key],
            Kind::Choice(options) => options.iter().map(|(condition, _)| condition).collect(),
            Kind::Function { selectors, .. } => selectors.iter().collect(),
        }
    }

    /// Returns this term and all below it. With `has_selectors`, that includes those that add no text.
    pub fn descendants(&self, has_selectors: bool) -> impl Iterator<Item = &Self> {
        let mut open = vec![self];
        std::iter::from_fn(move || {
            let term = open.pop()?;
            open.extend(term.operands());
            open.extend(if has_selectors { term.selectors() } else { Vec::new() });
            Some(term)
        })
    }

    pub fn as_read(&self) -> Option<&Read> {
        if let Kind::Read(read) = &self.kind { Some(read) } else { None }
    }

    /// Returns the constant text with which its value begins.
    fn prefix(&self) -> Option<&str> {
        match &self.kind {
            Kind::Function { name, operands, .. } if matches!(name.as_str(), "+" | "~" | "concat") => {
                operands.first()?.prefix()
            }
            _ => self.as_text(),
        }
    }
}

impl Kind {
    pub fn read(name: &str) -> Self {
        Self::Read(Read { name: name.to_owned(), path: Vec::new() })
    }

    pub fn function(name: &str, operands: Vec<Term>) -> Self {
        Self::Function { name: name.to_owned(), operands, selectors: Vec::new() }
    }

    /// Creates a function whose result has no text of its arguments, such as a comparison.
    pub fn test(selectors: Vec<Term>) -> Self {
        Self::Function { name: String::new(), operands: Vec::new(), selectors }
    }

    /// Creates a function that returns some items of its first argument.
    pub fn selection(mut operands: Vec<Term>) -> Self {
        let selectors = operands.split_off(operands.len().min(1));
        Self::Function { name: String::new(), operands, selectors }
    }

    /// Creates an operator. A chain of `+` or `~` becomes one function.
    pub fn operator(name: &str, left: Term, right: Term) -> Self {
        match left.kind {
            Self::Function { name: inner, mut operands, .. } if inner == name && matches!(name, "+" | "~") => {
                operands.push(right);
                Self::function(name, operands)
            }
            _ => Self::function(name, vec![left, right]),
        }
    }

    pub fn member(of: Term, key: Term) -> Self {
        match (of.kind, key.as_text().filter(|name| !name.is_empty())) {
            (Self::Read(mut read), Some(name)) => {
                read.path.push(name.to_owned());
                Self::Read(read)
            }
            (kind, _) => Self::Member { of: Box::new(Term { kind, ..of }), key: Box::new(key) },
        }
    }

    /// Creates the call of a function.
    pub fn call(name: &str, mut arguments: Vec<Term>) -> Self {
        let source = || Term::new(Code::None, Self::read(name));
        let is_positional = arguments.iter().all(|argument| argument.label.is_none());
        match name {
            "task" if arguments.is_empty() => Self::read(Read::OWN_TASK),
            "config" => Self::test(arguments),
            DATASTORE => Self::key(arguments),
            _ if !is_source(name) => Self::function(name, arguments),
            _ if arguments.is_empty() => Self::read(name),
            _ if SELECTING_SOURCES.contains(&name) && arguments.len() == 1 && is_positional => {
                Self::member(source(), arguments.remove(0))
            }
            _ => {
                arguments.insert(0, source());
                Self::function(name, arguments)
            }
        }
    }

    /// Creates the call of a method, whose receiver is the first argument. `code` computes the call.
    pub fn method(name: &str, mut arguments: Vec<Term>, code: Code) -> Self {
        let is_positional = arguments.iter().all(|argument| argument.label.is_none());
        if name == "get" && is_positional && (2..=3).contains(&arguments.len()) {
            let of = arguments.remove(0);
            let member = Self::member(of, arguments.remove(0));
            if arguments.is_empty() {
                return member;
            }
            // The default must precede the member, because `code` evaluates to the default if the member is missing.
            arguments.push(Term::new(code, member));
        } else if is_source(name) || name == DATASTORE {
            arguments.push(Term::new(Code::None, Self::read(name)));
        }
        Self::function(name, arguments)
    }

    /// Creates `st2kv(key, …)`. A caller who completes the name of a system key only selects among the author's values.
    fn key(mut arguments: Vec<Term>) -> Self {
        let name = arguments.first().filter(|key| key.label.is_none()).and_then(Term::prefix);
        if name.is_some_and(|name| name.starts_with("system.")) {
            let selectors = vec![arguments.remove(0)];
            // This stands for the key's value. Without it, a default would be taken for the only possible result.
            arguments.push(Term::constant(Value::Null));
            return Self::Function { name: String::new(), operands: arguments, selectors };
        }
        let keys =
            Term::new(Code::None, Self::Read(Read { name: DATASTORE.to_owned(), path: vec!["user".to_owned()] }));
        arguments.push(keys);
        Self::function(DATASTORE, arguments)
    }
}

fn is_source(name: &str) -> bool {
    SELECTING_SOURCES.contains(&name) || SOURCES.contains(&name)
}

#[derive(Debug)]
pub(super) enum Statement {
    Text(String),
    Print {
        /// As it is written, with its delimiters.
        tag: String,
        term: Term,
    },
    If {
        condition: Term,
        then: Vec<Statement>,
        otherwise: Vec<Statement>,
    },
    For {
        names: Vec<String>,
        items: Term,
        body: Vec<Statement>,
    },
    Set {
        name: String,
        value: Term,
    },
    /// `{% set name %}…{% endset %}`.
    Capture {
        name: String,
        body: Vec<Statement>,
    },
    /// A block whose variables end with it.
    Scope(Vec<Statement>),
    Macro(Macro),
    /// A statement whose output can't be located, such as a `filter` block.
    Other {
        terms: Vec<Term>,
        body: Vec<Statement>,
    },
}

#[derive(Debug)]
pub(super) struct Macro {
    pub name: String,
    pub parameters: Vec<String>,
    /// Those of the last parameters.
    pub defaults: Vec<Term>,
    pub body: Vec<Statement>,
}

#[derive(Debug, Default)]
pub(crate) struct Template {
    pub(super) statements: Vec<Statement>,
    /// The Jinja expressions of its terms.
    pub(super) code: String,
    /// Set if it may modify lists or mappings, so that any data that it reads can end up anywhere.
    pub(super) changes: bool,
}

impl Template {
    /// Returns the terms of its statements. With `has_conditions`, that includes the conditions.
    pub(super) fn terms(&self, has_conditions: bool) -> Vec<&Term> {
        let mut found = Vec::new();
        let mut open = Vec::from_iter(&self.statements);
        while let Some(statement) = open.pop() {
            match statement {
                Statement::Text(_) => {}
                Statement::Print { term, .. } | Statement::Set { value: term, .. } => found.push(term),
                Statement::If { condition, then, otherwise } => {
                    found.extend(has_conditions.then_some(condition));
                    open.extend(then.iter().chain(otherwise));
                }
                Statement::For { items, body, .. } => {
                    found.push(items);
                    open.extend(body);
                }
                Statement::Capture { body, .. } | Statement::Scope(body) => open.extend(body),
                Statement::Other { terms, body } | Statement::Macro(Macro { defaults: terms, body, .. }) => {
                    found.extend(terms);
                    open.extend(body);
                }
            }
        }
        found
    }

    /// Returns everything that the result depends on.
    pub(crate) fn reads(&self) -> impl Iterator<Item = &Read> {
        self.terms(true).into_iter().flat_map(|term| term.descendants(true)).filter_map(Term::as_read)
    }
}
