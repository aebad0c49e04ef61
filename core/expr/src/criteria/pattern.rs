//! Patterns of criteria, which may be templates.

use std::borrow::Cow;
use std::sync::Arc;

use budget::json::ParseError;
use serde_json::Value;

use super::input::MatchInput;
use crate::error::{RawEvalError, RenderError};
use crate::jinja::engine::{Compiled, Variables, compile};
use crate::jinja::is_template;

#[derive(Debug)]
pub(super) enum Pattern {
    /// Value that is no template.
    Plain(Value),
    Template {
        source: String,
        text: Result<Arc<Compiled>, RenderError>,
        /// Renders to JSON, so that a value keeps its type.
        typed: Option<Result<Arc<Compiled>, RenderError>>,
    },
}

impl Pattern {
    pub(super) fn new(pattern: &Value) -> Self {
        match pattern.as_str() {
            Some(source) if is_template(source) => Self::Template {
                source: source.to_owned(),
                text: compile(source, false),
                typed: as_json(source).map(|typed| compile(&typed, false)),
            },
            // StackStorm renders every text with Jinja, which drops the line break at the end of a YAML block.
            Some(source) => Self::Plain(source.strip_suffix('\n').unwrap_or(source).into()),
            None => Self::Plain(pattern.clone()),
        }
    }

    /// Returns the pattern as written, for error messages.
    pub(super) fn source(&self) -> String {
        match self {
            Self::Plain(value) => pycompat::to_str(value),
            Self::Template { source, .. } => source.clone(),
        }
    }

    pub(super) fn render(&self, input: &MatchInput<'_>) -> Result<Cow<'_, Value>, RenderError> {
        let (text, typed) = match self {
            Self::Plain(value) => return Ok(Cow::Borrowed(value)),
            Self::Template { text, typed, .. } => (text, typed),
        };
        let lookup = |name: &str| input.variable(name);
        let variables = Variables { lookup: &lookup, keys: input.keys, user_keys: false };
        let run = |compiled: &Result<Arc<Compiled>, RenderError>| match compiled {
            Ok(compiled) => compiled.text(&variables),
            Err(error) => Err(error.clone()),
        };
        if let Some(typed) = typed {
            match budget::json::parse(&run(typed)?) {
                Ok(value) => return Ok(Cow::Owned(value)),
                Err(ParseError::Limit(limit)) => return Err(RawEvalError::from(limit).into()),
                Err(ParseError::Syntax(_)) => {}
            }
        }
        run(text).map(|text| Cow::Owned(Value::String(text)))
    }
}

/// Adds `| to_complex` before the last `}}` of the first line that has an expression.
fn as_json(source: &str) -> Option<String> {
    let mut start = 0;
    for line in source.split_inclusive('\n') {
        if let (Some(open), Some(close)) = (line.find("{{"), line.rfind("}}"))
            && open + 2 <= close
        {
            let at = start + close;
            return Some(format!("{} | to_complex {}", &source[..at], &source[at..]));
        }
        start += line.len();
    }
    None
}
