//! Templates of workflows that are lists of steps: plain Jinja with variables, evaluated once.
//!
//! They differ from other templates in what they refuse to order (`ordering`), and in what `default` covers (`defaults`).
//! `review` finds their mistakes before they run.

mod defaults;
mod ordering;
mod review;
mod types;

use minijinja::Environment;
use minijinja::machinery::ast::Stmt;
use model::origin::Origin;

pub use self::review::{Mistake, Remark, Review, review};
pub use self::types::Type;
use super::host_lists::{self, Need};
use super::reads::MarkedScope;
use super::scope::Scope;
use super::{Traced, template};
use crate::error::{EvalError, RawEvalError};
use crate::origin::{Syntax, Template};

/// Functions that read from outside the workflow.
pub(super) const FUNCTIONS: [&str; 4] = ["config", "st2kv", "outcome", "callback_url"];

/// Adds the filters and tests that [`adapt`] uses, and replaces those that order values.
pub(super) fn register(env: &mut Environment<'_>) {
    defaults::register(env);
    ordering::register(env);
}

/// Rewrites a template for the rules of steps.
pub(super) fn adapt(text: &str, parsed: &Stmt<'_>, names: &[String]) -> Option<String> {
    let covered = defaults::rewrite(text, parsed, names);
    ordering::rewrite(covered.as_deref().unwrap_or(text)).or(covered)
}

/// Shell text such as `${#list[@]}` looks like the start of a Jinja comment, so a comment alone makes no template.
pub fn is_template(text: &str) -> bool {
    text.contains("{{") || text.contains("{%")
}

/// Returns the inside of a text that is exactly one `{{ expression }}`.
pub fn single_expression(text: &str) -> Option<&str> {
    let inside = text.trim_end_matches('\n').strip_prefix("{{")?.strip_suffix("}}")?;
    let inside = inside.strip_prefix('-').unwrap_or(inside);
    let inside = inside.strip_suffix('-').unwrap_or(inside).trim();
    (!inside.contains("}}") || !is_template(inside) && template::is_valid_expression(inside)).then_some(inside)
}

/// The names that a template needs.
#[derive(Debug, Default)]
pub struct Names {
    /// Variables, and the functions that read from outside the workflow.
    pub variables: Vec<String>,
    /// Functions of Jinja, which a parameter of the same name replaces.
    pub globals: Vec<String>,
    pub unknown_filters: Vec<String>,
}

/// Fails with the reason if the template is invalid.
pub fn names(text: &str) -> Result<Names, String> {
    let all = template::context_names(text).map_err(RawEvalError::into_text)?;
    let (globals, variables) = all.into_iter().partition(|name| template::global_names().any(|global| global == name));
    let mut unknown_filters = crate::template_names(text).map(|names| names.unknown_filters).unwrap_or_default();
    unknown_filters.retain(|name| !template::global_names().any(|global| global == name));
    Ok(Names { variables, globals, unknown_filters })
}

/// Every computed value counts as untrusted, so that nothing evaluates it again.
pub(super) fn evaluate(
    written: &str,
    need: Need,
    scope: &Scope<'_>,
    marked: Option<&MarkedScope<'_>>,
) -> Result<Traced, EvalError> {
    let with_lists = host_lists::rewrite(written, need, scope.tasks.host_lists());
    let text = with_lists.as_deref().unwrap_or(written);
    if !is_template(text) {
        return Ok(Traced {
            value: text.into(),
            origin: Origin { is_untrusted: text.contains("<%"), ..Origin::default() },
        });
    }
    let value = match single_expression(text) {
        Some(expression) => template::inline(expression, scope).map(|evaluated| evaluated.value),
        // Jinja drops the last line break.
        None => template::block(&format!("{text}\n"), scope).map(Into::into),
    };
    let trace = |value: model::Json| {
        let template = || match single_expression(text) {
            Some(expression) => Template::parse(expression, Syntax::Expression(super::Language::Jinja)),
            None => Template::parse(text, Syntax::Jinja),
        };
        let marks = marked.map(|marked| template().trace(super::examined(&value).as_deref(), marked));
        Traced { value, origin: Origin { is_untrusted: true, marks: marks.unwrap_or_default() } }
    };
    value.map(trace).map_err(|error| {
        let lines_before = error.lines_before().filter(|_| single_expression(text).is_none());
        let reason = match error {
            RawEvalError::Unresolved(_) => "it has no value".to_owned(),
            other => other.into_text(),
        };
        let quoted = quotation(written, lines_before);
        let message = format!("Can't evaluate \"{quoted}\": {}.{}", reason.trim_end_matches('.'), advice(text, scope));
        EvalError::new("TemplateError", message).at(written, lines_before.unwrap_or_default())
    })
}

/// Returns the line of a template that has failed, or else all of its lines as one.
fn quotation(template: &str, lines_before: Option<usize>) -> String {
    match lines_before.and_then(|count| template.lines().nth(count)).filter(|line| !line.trim().is_empty()) {
        Some(line) => line.trim().to_owned(),
        None => Vec::from_iter(template.trim().lines().map(str::trim)).join(" "),
    }
}

/// Names a step that the template reads, although it hasn't run.
fn advice(text: &str, scope: &Scope<'_>) -> String {
    let paths = crate::member_paths(text, "steps").unwrap_or_default();
    let unused = paths.iter().filter_map(|path| path.first()).find(|name| {
        let status = scope.tasks.steps(Some(std::slice::from_ref(name))).get(name).and_then(|step| step.get("status"));
        status.is_some_and(|status| matches!(status.value().as_str(), Some("skipped" | "not_started")))
    });
    unused
        .map(|name| format!(" The step \"{name}\" didn't run, so read its output with | default('')."))
        .unwrap_or_default()
}
