//! Configuration of MiniJinja, and the templates of parameters and rules.

use std::sync::{Arc, LazyLock};

use minijinja::syntax::SyntaxConfig;
use minijinja::{Environment, State, UndefinedBehavior, Value as Jinja};
use pycompat::TextCache;

use super::datastore::Node;
use super::limits::{MAX_FUEL, is_exhausted, too_much_work};
use super::lookups::Lookups;
use super::syntax_errors::Source;
use super::{guards, mutable, placeholders, values};
use crate::error::RenderError;
use crate::filters;
use crate::keys::KeySource;

pub(crate) use super::compiled::Compiled;

/// Maximum nesting of macro calls and includes.
const MAX_RECURSION: usize = 100;

pub(crate) static BASE: LazyLock<Environment<'static>> = LazyLock::new(|| {
    let mut env = Environment::new();
    env.set_unknown_method_callback(filters::call_method);
    env.set_auto_escape_callback(|_| minijinja::AutoEscape::None);
    env.set_undefined_behavior(UndefinedBehavior::Strict);
    env.set_debug(true);
    env.set_fuel(Some(MAX_FUEL));
    env.set_recursion_limit(MAX_RECURSION);
    env.set_syntax(syntax());
    env.set_formatter(|out: &mut minijinja::Output<'_>, _: &mut State<'_, '_>, value: &Jinja| {
        let written = match value.as_str() {
            Some(text) => out.write_str(text),
            None => out.write_str(&values::text(value)),
        };
        written.map_err(minijinja::Error::from)
    });
    filters::register(&mut env);
    guards::register(&mut env);
    mutable::register(&mut env);
    placeholders::register(&mut env);
    env
});

/// Like [`BASE`], but undefined variables are empty.
pub(super) static LENIENT: LazyLock<Environment<'static>> = LazyLock::new(|| {
    let mut env = BASE.clone();
    env.set_undefined_behavior(UndefinedBehavior::Lenient);
    env
});

pub(crate) fn syntax() -> SyntaxConfig {
    SyntaxConfig::builder().trim_blocks(true).lstrip_blocks(true).build().unwrap_or_default()
}

/// Returns `true` if the text contains a tag or comment of Jinja.
pub fn is_template(text: &str) -> bool {
    text.contains("{{") || text.contains("{%") || text.contains("{#")
}

/// Returns `true` for the name of a global function.
pub(crate) fn is_global(name: &str) -> bool {
    BASE.globals().any(|(global, _)| global == name)
}

/// Variables and datastore of one rendering.
pub(crate) struct Variables<'a> {
    pub lookup: &'a dyn Fn(&str) -> Option<Jinja>,
    pub keys: &'a dyn KeySource,
    /// Makes `st2kv.user` available.
    pub user_keys: bool,
}

impl Compiled {
    pub(crate) fn text(&self, variables: &Variables<'_>) -> Result<String, RenderError> {
        let text = values::text(&self.value(variables)?);
        if is_exhausted() { Err(too_much_work().into()) } else { Ok(text) }
    }

    pub(crate) fn value(&self, variables: &Variables<'_>) -> Result<Jinja, RenderError> {
        let datastore = |lookups: &Arc<Lookups>, parts| {
            let (lookups, paths, requires_keys) = (lookups.clone(), self.paths.clone(), variables.keys.requires_keys());
            Jinja::from_object(Node { lookups, paths, requires_keys, has_user: variables.user_keys, parts })
        };
        let variable = |name: &str, lookups: &Arc<Lookups>| match (variables.lookup)(name) {
            Some(value) if self.changes => Some(mutable::modifiable(value)),
            None if name == "st2kv" => Some(datastore(lookups, Vec::new())),
            // The legacy name of `st2kv.system`.
            None if name == "system" => Some(datastore(lookups, vec![name.to_owned()])),
            value => value,
        };
        Ok(self.evaluate(&variable, &|lookup| lookup.in_datastore(variables.keys).map(model::Json::from))?)
    }
}

type Cache = TextCache<Result<Arc<Compiled>, RenderError>>;

static TEXT_CACHE: LazyLock<Cache> = LazyLock::new(Cache::default);
static VALUE_CACHE: LazyLock<Cache> = LazyLock::new(Cache::default);

/// Compiles a template, or returns it from the cache. If `typed` is set, a single `{{ expression }}` keeps its type and
/// may be undefined.
pub(crate) fn compile(text: &str, typed: bool) -> Result<Arc<Compiled>, RenderError> {
    let cache = if typed { &VALUE_CACHE } else { &TEXT_CACHE };
    cache.get_or_compile(text, || {
        let expression = inside_of_tag(text).filter(|_| typed);
        let compiled = expression.and_then(|inside| Compiled::new(&BASE, Source::Expression(inside)).ok());
        Ok(Arc::new(compiled.map_or_else(|| Compiled::new(&BASE, Source::Template(text)), Ok)?))
    })
}

/// Returns the inside of a text that is a single `{{ … }}`, or that has several.
fn inside_of_tag(text: &str) -> Option<&str> {
    let inside = text.trim().strip_prefix("{{")?.strip_suffix("}}")?;
    let inside = inside.strip_prefix(['-', '+']).unwrap_or(inside);
    Some(inside.strip_suffix('-').unwrap_or(inside).trim())
}
