//! Lexical view of the Jinja and YAQL in a text, for checks that apply to both languages.

use std::borrow::Cow;
use std::sync::LazyLock;

use expr::origin::{Read, Syntax};
use regex::{Match, Regex};
use serde_json::Value;

use super::findings::Place;

/// The variable that stands for `item()` of Orquesta.
pub const ITEM: &str = "item()";

#[expect(clippy::expect_used, reason = "the patterns are literals that the tests compile")]
pub fn pattern(text: &str) -> Regex {
    Regex::new(text).expect("a literal pattern")
}

/// The way in which expressions name variables.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Notation {
    /// By their names, as in rules, defaults of parameters and action chains.
    Plain,
    /// With `ctx`, `$` or `_`, as in Orquesta and Mistral.
    Context,
}

impl Notation {
    pub const fn syntax(self) -> Syntax {
        match self {
            Self::Plain => Syntax::Jinja,
            Self::Context => Syntax::Workflow,
        }
    }

    /// Returns the variable that a read names.
    pub fn variable(self, read: &Read) -> Option<&str> {
        match (self, read.name.as_str()) {
            (Self::Plain, name) => Some(name),
            (Self::Context, "ctx" | "$" | "_") => read.path.first().map(String::as_str),
            (Self::Context, "item") => Some(ITEM),
            (Self::Context, _) => None,
        }
    }
}

/// Returns the expressions and statements of a text with their delimiters, without raw sections and comments.
pub fn tags(text: &str) -> impl Iterator<Item = Match<'_>> {
    static TAG: LazyLock<Regex> = LazyLock::new(|| {
        pattern(r"(?s)\{%-? *raw *-?%\}.*?endraw *-?%\}|(?:^|[^$])\{#.*?#\}|(<%.*?%>|\{\{.*?\}\}|\{%.*?%\})")
    });
    TAG.captures_iter(text).filter_map(|found| found.get(1))
}

/// Empties the string literals of an expression.
pub fn without_strings(code: &str) -> Cow<'_, str> {
    static STRING: LazyLock<Regex> = LazyLock::new(|| pattern(r#"'(?:[^'\\]|\\.)*'|"(?:[^"\\]|\\.)*"|`[^`]*`"#));
    STRING.replace_all(code, "''")
}

/// Returns the variables that one tag reads.
pub fn variables(tag: &str, notation: Notation) -> Vec<String> {
    static PLAIN: LazyLock<Regex> = LazyLock::new(|| pattern(r"([.|] *)?[[:word:]]+"));
    static CONTEXT: LazyLock<Regex> =
        LazyLock::new(|| pattern(r#"(?:(?:\bctx\(\)|\$|\b_)(?:\.get\(|\.|\[)|\bctx\() *['"]?([[:word:]]+)|\bitem\("#));
    match notation {
        Notation::Plain => {
            let code = without_strings(tag);
            PLAIN.captures_iter(&code).filter(|found| found.get(1).is_none()).map(|found| found[0].to_owned()).collect()
        }
        Notation::Context => {
            CONTEXT.captures_iter(tag).map(|found| found.get(1).map_or(ITEM, |name| name.as_str()).to_owned()).collect()
        }
    }
}

/// A key that an expression reads from a variable.
#[derive(Debug)]
pub struct KeyAccess<'t> {
    pub key: &'t str,
    /// Set for `get`, which accepts a missing key.
    pub is_optional: bool,
}

/// Returns the keys that code reads as `variable.key`, `variable['key']` or `variable.get('key')`.
pub fn keys<'t>(code: &'t str, variable: &str) -> Vec<KeyAccess<'t>> {
    static ACCESS: LazyLock<Regex> =
        LazyLock::new(|| pattern(r#"^(?:(\.get\(|\[) *['"]([^'"]+)['"] *[\]),]|\.(\w+)(?:[^(\w]|$))"#));
    let is_start = |at: usize| !code[..at].ends_with(|c: char| c.is_alphanumeric() || "_.'\"".contains(c));
    let starts = code.match_indices(variable).map(|(at, _)| at).filter(|at| is_start(*at));
    let access = |at: usize| {
        let found = ACCESS.captures(&code[at + variable.len()..])?;
        let is_optional = found.get(1).is_some_and(|form| form.as_str() != "[");
        Some(KeyAccess { key: found.get(2).or_else(|| found.get(3))?.as_str(), is_optional })
    };
    starts.filter_map(access).collect()
}

/// Returns `true` if a text in the value has a tag that `accepts` accepts.
pub fn any_tag(value: &Value, accepts: impl Fn(&str) -> bool) -> bool {
    let mut is_found = false;
    expr::workflow::each_text(value, &mut |text| is_found = is_found || tags(text).any(|tag| accepts(tag.as_str())));
    is_found
}

/// Calls `visit` for each text in a value that may have expressions.
pub fn each_template(value: &Value, place: &Place, visit: &mut impl FnMut(&str, &Place)) {
    match value {
        Value::String(text) if ["{{", "{%", "<%"].iter().any(|start| text.contains(start)) => visit(text, place),
        Value::Array(items) => {
            items.iter().enumerate().for_each(|(at, item)| each_template(item, &place.at(at), visit))
        }
        Value::Object(fields) => fields.iter().for_each(|(name, field)| each_template(field, &place.at(name), visit)),
        _ => {}
    }
}
