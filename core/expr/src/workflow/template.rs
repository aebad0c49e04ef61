//! Jinja in workflows: the top level has only functions, and undefined results are detected after the evaluation.

use std::sync::{Arc, LazyLock, OnceLock};

use fancy_regex::Regex;
use minijinja::value::ValueKind;
use minijinja::{Environment, Error, Value as Jinja};
use model::{Json, Object};
use pycompat::TextCache;
use serde_json::Value;

use super::scope::{Dialect, Scope};
use super::{functions, steps};
use crate::error::RawEvalError;
use crate::jinja::compiled::Compiled;
use crate::jinja::engine::BASE;
use crate::jinja::errors::explain;
use crate::jinja::limits::{begin_rendering, is_exhausted, too_much_work};
use crate::jinja::mutable::modifiable;
use crate::jinja::syntax_errors::Source;
use crate::jinja::unparsed::{as_unparsed, parsed_bytes};
use crate::jinja::values::{charge_expansion, convert_charged, to_jinja};
use crate::placeholder;
use crate::variables::{pack_item, pass_on};

/// Memory of parsed data up to which the result of an expression is converted as a whole.
const MAX_EXPORTED_BYTES: usize = 1 << 20;

static ENV: LazyLock<Environment<'static>> = LazyLock::new(|| {
    let mut env = BASE.clone();
    functions::register(&mut env);
    env
});

static STEPS_ENV: LazyLock<Environment<'static>> = LazyLock::new(|| {
    let mut env = ENV.clone();
    steps::register(&mut env);
    env
});

/// Returns the names of the global functions.
pub(super) fn global_names() -> impl Iterator<Item = &'static str> {
    ENV.globals().map(|(name, _)| name)
}

/// Value of an inline expression. `is_list` is set if an array is a list for Orquesta.
pub(super) struct Evaluated {
    pub(super) value: Json,
    pub(super) is_list: bool,
    /// Set if it may have modified values that other expressions read.
    pub(super) changes: bool,
}

/// A compiled template or expression.
pub(super) struct Template {
    compiled: Compiled,
    /// Variables of the context that it names, if it reads no others.
    pub(super) only: Option<Vec<String>>,
    steps: OnceLock<Option<Vec<String>>>,
}

type Cache = TextCache<Result<Arc<Template>, RawEvalError>>;
static TEMPLATES: LazyLock<Cache> = LazyLock::new(Cache::default);
static EXPRESSIONS: LazyLock<Cache> = LazyLock::new(Cache::default);
static STEPS_TEMPLATES: LazyLock<Cache> = LazyLock::new(Cache::default);
static STEPS_EXPRESSIONS: LazyLock<Cache> = LazyLock::new(Cache::default);

impl Template {
    fn new(source: Source<'_>, dialect: Dialect) -> Result<Arc<Self>, RawEvalError> {
        let (cache, text) = match (source, dialect) {
            (Source::Template(text), Dialect::Steps) => (&STEPS_TEMPLATES, text),
            (Source::Expression(text), Dialect::Steps) => (&STEPS_EXPRESSIONS, text),
            (Source::Template(text), _) => (&TEMPLATES, text),
            (Source::Expression(text), _) => (&EXPRESSIONS, text),
        };
        cache.get_or_compile(text, || {
            let compiled = match dialect {
                Dialect::Steps => Compiled::adapted(&STEPS_ENV, source, steps::adapt),
                Dialect::Orquesta | Dialect::Mistral => Compiled::new(&ENV, source),
            }?;
            let only = if compiled.changes { None } else { spelled_variables(text) };
            Ok(Arc::new(Self { compiled, only, steps: OnceLock::new() }))
        })
    }

    fn evaluate(&self, scope: &Scope<'_>, locals: &Object) -> Result<Jinja, RawEvalError> {
        let variable = |name: &str, lookups: &_| {
            locals.get(name).map(to_jinja).or_else(|| functions::function(name, scope, self, lookups))
        };
        self.compiled.evaluate(&variable, &|lookup| scope.answer(lookup))
    }

    /// Returns the members of `steps` that it names, if it reads no others.
    pub(super) fn steps(&self) -> Option<&[String]> {
        let find = || {
            crate::member_paths(&self.compiled.written, "steps")?
                .into_iter()
                .map(|path| path.into_iter().next())
                .collect()
        };
        self.steps.get_or_init(find).as_deref()
    }

    /// Returns `true` if the template may use this name as a function.
    pub(super) fn can_call(&self, name: &str) -> bool {
        self.compiled.callable.iter().any(|callable| callable == name)
    }

    /// Prepares a value of the scope for the template, which may modify it.
    pub(super) fn variable(&self, value: Jinja) -> Jinja {
        if self.compiled.changes { modifiable(value) } else { value }
    }
}

/// Evaluates the inside of `{{ }}`.
pub(super) fn inline(text: &str, scope: &Scope<'_>) -> Result<Evaluated, RawEvalError> {
    inline_with(text, scope, &Object::new())
}

/// Like [`inline`], with further variables.
pub(super) fn inline_with(text: &str, scope: &Scope<'_>, locals: &Object) -> Result<Evaluated, RawEvalError> {
    let template = Template::new(Source::Expression(text), scope.tasks.dialect())?;
    let value = template.evaluate(scope, locals)?;
    if value.is_undefined() {
        return Err(RawEvalError::Unresolved(text.to_owned()));
    }
    // A part of a list, such as `list[1:]`, and a sum of lists are computed lazily.
    let is_lazy_list = || text.ends_with(']') || text.contains('+') && value.len().is_some();
    let is_list = value.kind() == ValueKind::Seq || value.kind() == ValueKind::Iterable && is_lazy_list();
    Ok(Evaluated { value: export(&value)?, is_list, changes: template.compiled.changes })
}

/// Renders a text with blocks.
pub(super) fn block(text: &str, scope: &Scope<'_>) -> Result<String, RawEvalError> {
    let rendered = Template::new(Source::Template(text), scope.tasks.dialect())?.evaluate(scope, &Object::new())?;
    Ok(rendered.as_str().unwrap_or_default().to_owned())
}

pub(super) fn is_valid_expression(text: &str) -> bool {
    Template::new(Source::Expression(text), Dialect::Steps).is_ok()
}

/// Returns the variables and functions that a text names.
pub(super) fn context_names(text: &str) -> Result<Vec<String>, RawEvalError> {
    Ok(Template::new(Source::Template(text), Dialect::Steps)?.compiled.names.clone())
}

/// Compiles a text without evaluating it.
pub(super) fn check(text: &str) -> Result<(), RawEvalError> {
    Template::new(Source::Template(text), Dialect::Orquesta).map(drop)
}

/// Like [`convert`], but large data stays unparsed, and a list that is made from it is converted item by item.
fn export(value: &Jinja) -> Result<Json, RawEvalError> {
    if let Some(data) = as_unparsed(value) {
        return Ok(pass_on(data.clone())?);
    }
    let is_from_large_data = parsed_bytes()? > MAX_EXPORTED_BYTES && value.kind() == ValueKind::Seq;
    let exported: Result<Json, RawEvalError> = if is_from_large_data {
        let item = |item: Jinja| {
            budget::check_time()?;
            pack_item(|| convert(&item))
        };
        value.try_iter().into_iter().flatten().map(item).collect()
    } else {
        convert(value).map(Json::from)
    };
    parsed_bytes()?;
    exported
}

/// Converts a result to JSON, and charges it.
fn convert(value: &Jinja) -> Result<Value, RawEvalError> {
    let converted = charge_expansion(value).and_then(|()| convert_leniently(value));
    converted.map_err(|error| explain(&error, &ENV, &Jinja::from(())))
}

/// Converts a value that is charged. Undefined values inside lists become null, functions become text.
fn convert_leniently(value: &Jinja) -> Result<Value, Error> {
    match value.kind() {
        ValueKind::Seq | ValueKind::Iterable => value.try_iter()?.map(|item| convert_leniently(&item)).collect(),
        ValueKind::Undefined => Ok(Value::Null),
        // A function's own text contains braces, which would be read as an expression.
        ValueKind::Plain => Ok(Value::String("<function>".to_owned())),
        _ => convert_charged(value),
    }
}

/// Calls a filter by name, for YAQL.
pub(crate) fn call_filter(name: &str, values: &[Value]) -> Result<Value, RawEvalError> {
    placeholder::check_filter(name, values.first().and_then(Value::as_str))?;
    let values: Vec<Jinja> = values.iter().map(to_jinja).collect();
    begin_rendering();
    let found = ENV.empty_state().apply_filter(name, &values);
    if is_exhausted() {
        return Err(too_much_work());
    }
    let found = found.map_err(|error| match explain(&error, &ENV, &Jinja::from(())) {
        RawEvalError::Raised { text, .. } => RawEvalError::new("ValueError", text),
        fault => fault,
    })?;
    convert(&found)
}

/// `ctx('x')`, `ctx("x")`, `ctx().x` and `_.x`; and all uses of `ctx` and `_`.
#[expect(clippy::expect_used, reason = "constant patterns, compiled by every test")]
static PATTERNS: LazyLock<[Regex; 2]> = LazyLock::new(|| {
    [r#"\bctx\((?:'(\w+)'\)|"(\w+)"\)|\)\.(\w+)\b(?!\s*\())|(?<![\w.])_\.(\w+)\b(?!\s*\()"#, r"ctx|(?<![\w.])_(?!\w)"]
        .map(|pattern| Regex::new(pattern).expect("valid"))
});

/// Returns the variables that a template names, or `None` if it may read others too.
fn spelled_variables(text: &str) -> Option<Vec<String>> {
    // Attributes that are methods of the whole context.
    const METHODS: [&str; 5] = ["get", "items", "keys", "values", "copy"];
    if text.contains("__") {
        return None;
    }
    let [spelled, uses] = &*PATTERNS;
    let found = spelled.captures_iter(text).flatten();
    let names = found.filter_map(|found| (1..=4).find_map(|form| found.get(form)).map(|name| name.as_str().to_owned()));
    let names: Vec<String> = names.collect();
    let is_method = |name: &String| METHODS.contains(&name.as_str());
    (uses.find_iter(text).flatten().count() == names.len() && !names.iter().any(is_method)).then_some(names)
}

#[cfg(test)]
mod tests {
    use super::spelled_variables;

    #[test]
    fn spelled_variables_are_all_that_a_template_needs() {
        let all = |text| spelled_variables(text).map(|names| names.join(" "));
        assert_eq!(all("ctx().a.b ~ ctx('c') ~ ctx(\"d\")").as_deref(), Some("a c d"));
        assert_eq!(all("It's {{ ctx().größe }}{% if ctx('x') %}'{% endif %}").as_deref(), Some("größe x"));
        assert_eq!(all("_.a.b ~ my_.b ~ _.c_d").as_deref(), Some("a c_d"));
        for text in [
            "_",
            "_['a']",
            "_.get('a')",
            "ctx()",
            "ctx()['a']",
            "ctx('a' ~ b)",
            "ctx(key)",
            "ctx().get('a')",
            "ctx().items()",
            "ctx( 'a' ) ~ ctx('b')",
            "{% set c = ctx %}{{ c('a') }}",
            "ctx().a ~ ctx",
            "ctx('ctx')",
        ] {
            assert_eq!(all(text), None, "{text}");
        }
    }
}
