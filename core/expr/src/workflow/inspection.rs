//! Inspection of workflow definitions: mistakes in expressions, and the variables that they read.

use std::sync::LazyLock;

use fancy_regex::Regex;
use serde_json::Value;

use super::template;
use super::text::{self, Language};
use crate::yaql;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct InvalidExpression {
    /// `None` when one text mixes both languages.
    pub language: Option<Language>,
    pub expression: String,
    pub message: String,
}

/// A variable of the context that an expression reads.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Variable {
    pub language: Language,
    /// The whole text that contains the expression.
    pub expression: String,
    pub name: String,
}

/// Returns the mistakes in all expressions inside a value.
pub fn validate(value: &Value) -> Vec<InvalidExpression> {
    let mut found = Vec::new();
    each_text(value, &mut |text| validate_text(text, &mut found));
    found
}

/// Returns the variables that the expressions inside a value read, sorted, each once.
pub fn variables(value: &Value) -> Vec<Variable> {
    let mut found = Vec::new();
    each_text(value, &mut |text| text_variables(text, &mut found));
    found.sort();
    found.dedup();
    found
}

/// Returns the names of the functions that either language has.
pub fn function_names() -> impl Iterator<Item = &'static str> {
    yaql::function_names().chain(template::global_names())
}

/// Calls `visit` for all texts inside a value, names of fields too.
pub fn each_text(value: &Value, visit: &mut impl FnMut(&str)) {
    match value {
        Value::String(text) => visit(text),
        Value::Array(items) => items.iter().for_each(|item| each_text(item, visit)),
        Value::Object(fields) => {
            for (name, field) in fields {
                visit(name);
                each_text(field, visit);
            }
        }
        _ => {}
    }
}

fn validate_text(text: &str, found: &mut Vec<InvalidExpression>) {
    let yaql = text::yaql_pieces(text);
    let inline = text::inline_pieces(text);
    let block = text::has_block(text);
    if !yaql.is_empty() && (block || !inline.is_empty()) {
        let message = "Expression with multiple types is not supported.".to_owned();
        found.push(InvalidExpression { language: None, expression: text.to_owned(), message });
        return;
    }
    let yaql = yaql.into_iter().map(|piece| (Language::Yaql, piece, yaql::check(text::strip(piece, Language::Yaql))));
    let jinja = if block { vec![text] } else { inline };
    let jinja = jinja.into_iter().map(|piece| (Language::Jinja, piece, template::check(piece)));
    for (language, expression, checked) in yaql.chain(jinja) {
        if let Err(error) = checked {
            let (language, expression) = (Some(language), expression.to_owned());
            found.push(InvalidExpression { language, expression, message: error.into_text() });
        }
    }
}

/// A reference to the context, with everything that follows without whitespace or an operator: `ctx(a)[ctx(b)].c(d)`.
#[expect(clippy::expect_used, reason = "a constant pattern, compiled by every test")]
static REFERENCE: LazyLock<Regex> = LazyLock::new(|| {
    const PART: &str = r#"[\[\]a-zA-Z0-9_'".()]*"#;
    Regex::new(&format!(r#"\bctx\(['"]?{PART}['"]?\)\.?{PART}"#)).expect("valid")
});

/// The variable in `ctx().x`, `ctx(x)`, `ctx('x')` and `ctx("x")`. Of each form only the first in a reference counts.
#[expect(clippy::expect_used, reason = "constant patterns, compiled by every test")]
static FORMS: LazyLock<[Regex; 4]> = LazyLock::new(|| {
    [
        r"(?<=\bctx\(\)\.)([a-zA-Z0-9_-]+)\b(?!\()",
        r"\bctx\(([a-zA-Z0-9_-]+)\)",
        r"\bctx\('([a-zA-Z0-9_-]+)'\)",
        r#"\bctx\("([a-zA-Z0-9_-]+)"\)"#,
    ]
    .map(|pattern| Regex::new(pattern).expect("valid"))
});

/// Returns the variables that Orquesta finds in an expression. One more could reject a workflow that runs there.
fn names(expression: &str) -> impl Iterator<Item = &str> {
    let references = REFERENCE.find_iter(expression).flatten().map(|found| found.as_str());
    references.flat_map(|reference| {
        let name = |form: &Regex| Some(form.captures(reference).ok()??.get(1)?.as_str());
        FORMS.iter().filter_map(name).collect::<Vec<_>>()
    })
}

fn text_variables(text: &str, found: &mut Vec<Variable>) {
    let inline = text::inline_pieces(text).into_iter().map(|piece| (Language::Jinja, piece));
    for (language, piece) in inline.chain(text::yaql_pieces(text).into_iter().map(|piece| (Language::Yaql, piece))) {
        let variable = |name: &str| Variable { language, expression: text.to_owned(), name: name.to_owned() };
        found.extend(names(text::strip(piece, language)).map(variable));
    }
}

/// Returns `true` if an expression in a text calls a function.
pub fn calls(text: &str, function: &str) -> bool {
    let in_yaql =
        |piece: &&str| piece.split(|c: char| c.is_whitespace()).collect::<String>().contains(&format!("{function}("));
    text::yaql_pieces(text).iter().any(in_yaql) || crate::may_read(text, function)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::variables;

    #[test]
    fn variables_are_those_that_the_reference_finds() {
        for (text, expected) in [
            ("It's <% ctx().a %>", "a"),
            (r#"say "<% ctx(a) %>" and 'don't <% ctx('b') %>'"#, "a b"),
            ("<% ctx(a) + ctx(\"b\") %>, <% ctx().c.d %>", "a b c"),
            ("<% ctx(a) %> {{ ctx().b }}", "b a"),
            ("<% 'ctx(a)' %>", "a"),
            ("ctx(a) <% 1 %> ctx().b", ""),
            // The first closing delimiter ends an expression.
            ("<% '%>' + ctx(a) %>", ""),
            ("<% ctx(a) + '%>' + ctx(b) %>", "a"),
            // Text that follows without whitespace belongs to the first reference.
            ("<% ctx(a).concat(ctx(b)) %>", "a"),
            ("<% ctx(a).concat([ctx(b)], ctx(c)) %>", "a c"),
            ("<% ctx()['a'] %> <% ctx().get(a) %> <% ctx( a ) %> <% myctx(a) %>", ""),
        ] {
            let found: Vec<String> = variables(&json!(text)).into_iter().map(|variable| variable.name).collect();
            assert_eq!(found.join(" "), expected, "{text}");
        }
    }
}
