//! Compiled templates and their evaluation.

use std::borrow::Cow;
use std::sync::Arc;

use budget::Budget;
use minijinja::machinery::ast::Stmt;
use minijinja::machinery::parse;
use minijinja::syntax::SyntaxConfig;
use minijinja::{Environment, Expression, Value as Jinja};

use super::limits::{begin_rendering, is_exhausted, is_past_deadline, too_much_work};
use super::lookups::{Answer, Lookup, Lookups};
use super::names::{ContextNames, context_names};
use super::paths::{KeyPaths, key_paths};
use super::syntax_errors::{Source, syntax_error};
use super::{complexity, dialect, errors, guards, mutable, placeholders, unparsed};
use crate::error::RawEvalError;
use crate::placeholder;

/// Maximum size in MiB of a template, and of the rendered text.
const MAX_TEMPLATE_MIB: usize = 1;
const MAX_OUTPUT_MIB: usize = 16;
/// Maximum number of evaluations that end with an open look-up, each of which is followed by another one.
const MAX_REPETITIONS: usize = 200;

/// Length from which a template can take many steps without a loop or a macro.
const LONG_TEMPLATE_BYTES: usize = 4_096;

const TEMPLATE: &str = "template";

/// Rewrites a template for a dialect, given its text, its tree and the names that it takes from its context. Returns `None`
/// if it stays as it is. The limits on size and depth apply to the text before that.
type Adaptation = fn(&str, &Stmt<'_>, &[String]) -> Option<String>;

#[derive(Debug)]
enum Code {
    Expression(Expression<'static, 'static>),
    Template(Environment<'static>),
}

/// A compiled template or expression.
#[derive(Debug)]
pub(crate) struct Compiled {
    env: &'static Environment<'static>,
    adapt: Adaptation,
    code: Code,
    /// The source as a template.
    pub(crate) written: Box<str>,
    /// Names that it takes from its context.
    pub(crate) names: Vec<String>,
    /// Those of the names that it may call.
    pub(crate) callable: Vec<String>,
    pub(super) paths: Arc<KeyPaths>,
    /// Set if it modifies lists or mappings.
    pub(crate) changes: bool,
    /// Set if it can take many steps. MiniJinja doesn't check the time between them.
    may_take_long: bool,
}

/// Fails if a template is too long or too deep to be parsed.
pub(crate) fn check_size(text: &str) -> Result<(), RawEvalError> {
    if text.len() > MAX_TEMPLATE_MIB << 20 {
        return Err(RawEvalError::limit(format_args!("the template is longer than {MAX_TEMPLATE_MIB} MiB")));
    }
    if complexity::is_too_complex(text) {
        return Err(RawEvalError::limit(complexity::TOO_COMPLEX));
    }
    Ok(())
}

impl Compiled {
    pub(crate) fn new(env: &'static Environment<'static>, source: Source<'_>) -> Result<Self, RawEvalError> {
        Self::adapted(env, source, |_, _, _| None)
    }

    pub(crate) fn adapted(
        env: &'static Environment<'static>,
        source: Source<'_>,
        adapt: Adaptation,
    ) -> Result<Self, RawEvalError> {
        let text = match source {
            Source::Template(text) => Cow::Borrowed(text),
            Source::Expression(text) => Cow::Owned(format!("{{{{ {text} }}}}")),
        };
        check_size(&text)?;
        let written = Box::from(&*text);
        let text = dialect::to_engine(&text);
        let parsed = parse(&text, TEMPLATE, SyntaxConfig::default()).map_err(|error| syntax_error(&error, source))?;
        let ContextNames { all: mut names, callable } = context_names(&parsed);
        if text.contains("decrypt_kv") && !names.iter().any(|name| name == "st2kv") {
            names.push("st2kv".to_owned());
        }
        let reads_keys = names.iter().any(|name| name == "st2kv" || name == "system");
        let paths = Arc::new(if reads_keys { key_paths(&parsed)? } else { KeyPaths::default() });
        let changes = mutable::is_needed(&text);
        let may_take_long = text.len() >= LONG_TEMPLATE_BYTES || text.contains("endfor") || text.contains("endmacro");
        let compile = |text: &str| match source {
            Source::Expression(_) => {
                env.compile_expression_owned(text[2..text.len() - 2].trim().to_owned()).map(Code::Expression)
            }
            Source::Template(_) => {
                let mut own = env.clone();
                own.add_template_owned(TEMPLATE, text.to_owned()).map(|()| Code::Template(own))
            }
        };
        let adapted = adapt(&text, &parsed, &names);
        let adapted_text = adapted.as_deref().unwrap_or(&text);
        let guarded = guards::rewrite(adapted_text);
        let guarded_text = guarded.as_deref().unwrap_or(adapted_text);
        let rewritten =
            matches!(source, Source::Template(_)).then(|| mutable::rewrite(guarded_text, changes)).flatten();
        // If the text for modifiable values doesn't compile, the one without them is used.
        let code = rewritten.and_then(|text| compile(&text).ok()).map_or_else(|| compile(guarded_text), Ok);
        Ok(Self {
            env,
            adapt,
            code: code.map_err(|error| syntax_error(&error, source))?,
            written,
            names,
            callable,
            paths,
            changes,
            may_take_long,
        })
    }

    /// Evaluates the template: an expression to its value, any other to text. `variable` returns the value of a name,
    /// `answer` what the template looks up.
    pub(crate) fn evaluate(
        &self,
        variable: &dyn Fn(&str, &Arc<Lookups>) -> Option<Jinja>,
        answer: &dyn Fn(&Lookup) -> Answer,
    ) -> Result<Jinja, RawEvalError> {
        budget::check_time()?;
        let evaluate = || {
            let (value, has_read_placeholder) =
                placeholders::watch(|| Budget::transient(|| self.evaluate_until_settled(variable, answer)));
            if has_read_placeholder {
                Budget::transient(|| self.check_placeholders(variable, answer))?;
            }
            value
        };
        let value = if self.may_take_long { budget::uninterruptible(evaluate) } else { evaluate() }?;
        // Callers keep the text. They charge other values when they convert them.
        budget::charge(value.as_str().map_or(0, str::len))?;
        Ok(value)
    }

    /// Fails if the template inspects a placeholder. Other errors are left to the evaluation without checks.
    fn check_placeholders(
        &self,
        variable: &dyn Fn(&str, &Arc<Lookups>) -> Option<Jinja>,
        answer: &dyn Fn(&Lookup) -> Answer,
    ) -> Result<(), RawEvalError> {
        let Some(text) = placeholders::rewrite(&self.written) else { return Ok(()) };
        let source = match self.code {
            Code::Expression(_) => Source::Expression(&text[2..text.len() - 2]),
            Code::Template(_) => Source::Template(&text),
        };
        match Self::adapted(self.env, source, self.adapt)
            .and_then(|checked| checked.evaluate_until_settled(variable, answer))
        {
            Err(error) if placeholder::is_rejection(&error) || error.is_limit() => Err(error),
            _ => Ok(()),
        }
    }

    fn evaluate_until_settled(
        &self,
        variable: &dyn Fn(&str, &Arc<Lookups>) -> Option<Jinja>,
        answer: &dyn Fn(&Lookup) -> Answer,
    ) -> Result<Jinja, RawEvalError> {
        let lookups: Arc<Lookups> = Arc::default();
        let known = |name: &String| variable(name, &lookups).map(|value| (name.clone(), value));
        let variables = || Jinja::from_pairs(self.names.iter().filter_map(known));
        unparsed::begin_evaluation();
        let mut root = variables();
        begin_rendering();
        let before = Budget::mark();
        for repetition in 0..=MAX_REPETITIONS {
            before.refund();
            if repetition > 0 && self.changes {
                // The evaluation before may have modified its variables.
                unparsed::begin_evaluation();
                root = variables();
            }
            let result = match &self.code {
                Code::Expression(expression) => expression.eval(root.clone()),
                Code::Template(env) => {
                    env.get_template(TEMPLATE).and_then(|template| template.render(root.clone())).map(Jinja::from)
                }
            };
            unparsed::parsed_bytes()?;
            let must_repeat = lookups.settle(answer)?;
            if is_exhausted() || must_repeat && is_past_deadline() {
                return Err(too_much_work());
            }
            if must_repeat {
                continue;
            }
            let value = result.map_err(|error| errors::explain(&error, self.env, &root).at_line(error.line()))?;
            if value.as_str().is_some_and(|text| text.len() > MAX_OUTPUT_MIB << 20) {
                return Err(RawEvalError::limit(format_args!("the rendered text is longer than {MAX_OUTPUT_MIB} MiB")));
            }
            return Ok(value);
        }
        Err(RawEvalError::limit(format_args!(
            "more than {MAX_REPETITIONS} datastore keys or tasks are looked up one after the other"
        )))
    }
}
