//! Inspection of templates without rendering them.

use std::collections::BTreeSet;

use minijinja::{ErrorKind, Value as Jinja};

use super::engine::{BASE, compile, is_global};
use super::limits::begin_rendering;
use super::tokens::{Kind, tokens};
use crate::error::RenderError;

/// Names that a template uses but doesn't define.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TemplateNames {
    /// Variables that the context must have.
    pub variables: Vec<String>,
    pub unknown_filters: Vec<String>,
    /// Datastore keys for which it gives no default, such as `system.tenant`.
    pub required_keys: BTreeSet<String>,
    /// Those before the filter `default`, or the test `defined`.
    pub optional_keys: BTreeSet<String>,
}

/// Compiles a template, and returns the names in it.
pub fn template_names(text: &str) -> Result<TemplateNames, RenderError> {
    let compiled = compile(text, false)?;
    let variables = compiled.names.iter().filter(|name| !is_global(name)).cloned().collect();
    let (mut unknown_filters, mut is_filter) = (Vec::new(), false);
    for token in tokens(text, false) {
        if is_filter && token.kind == Kind::Word && !has_filter(token.text) {
            unknown_filters.push(token.text.to_owned());
        }
        is_filter = token.kind == Kind::Sign && token.text == "|";
    }
    Ok(TemplateNames {
        variables,
        unknown_filters,
        required_keys: compiled.paths.required(),
        optional_keys: compiled.paths.optional(),
    })
}

/// MiniJinja doesn't list its filters, so this tries one on an empty text.
fn has_filter(name: &str) -> bool {
    begin_rendering();
    let applied = BASE.empty_state().apply_filter(name, &[Jinja::from("")]);
    !applied.is_err_and(|error| error.kind() == ErrorKind::UnknownFilter)
}
