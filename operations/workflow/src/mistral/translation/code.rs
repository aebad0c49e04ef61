//! Texts that are one expression, and constants written as expressions.

use expr::workflow::{Language, is_expression};
use serde_json::Value;

use super::tokens::is_word;

/// Inside of one expression.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Code {
    pub language: Language,
    pub text: String,
}

impl Code {
    /// Returns the code of a text that is exactly one expression, so that its value keeps its type.
    pub fn parse(text: &str) -> Option<Self> {
        [(Language::Yaql, "<%", "%>"), (Language::Jinja, "{{", "}}")].into_iter().find_map(|(language, open, close)| {
            let code = text.strip_prefix(open)?.strip_suffix(close)?;
            (!code.contains(close) && !code.contains('\n')).then(|| Self { language, text: code.trim().to_owned() })
        })
    }

    /// Returns code that has a value as its result: the value's own expression, or a constant in the given language.
    pub fn from_value(value: &Value, language: Language) -> Option<Self> {
        value.as_str().and_then(Self::parse).or_else(|| Some(Self { language, text: constant(value, language)? }))
    }

    /// Returns `true` if the code only reads a field, or a field of a function's result.
    pub fn is_path(&self) -> bool {
        self.text.replace("()", "").chars().all(|c| is_word(c) || c == '.')
    }

    /// Returns the code in a form that operators can be applied to.
    pub fn operand(&self) -> String {
        let is_number = self.text.starts_with(|c: char| c.is_ascii_digit());
        if self.is_path() && !is_number { self.text.clone() } else { format!("({})", self.text) }
    }
}

/// Returns code between the delimiters of its language.
pub fn delimited(language: Language, code: &str) -> String {
    match language {
        Language::Yaql => format!("<% {code} %>"),
        Language::Jinja => format!("{{{{ {code} }}}}"),
    }
}

/// Writes a value as a constant. Returns `None` if it contains expressions or their delimiters.
fn constant(value: &Value, language: Language) -> Option<String> {
    let text = |text: &str| {
        let is_plain = !is_expression(text) && !text.contains("%>") && !text.contains("}}");
        is_plain.then(|| Value::from(text).to_string())
    };
    Some(match value {
        Value::Null if language == Language::Jinja => "none".to_owned(),
        Value::String(value) => text(value)?,
        Value::Array(items) => {
            let items: Vec<String> = items.iter().map(|item| constant(item, language)).collect::<Option<_>>()?;
            format!("[{}]", items.join(", "))
        }
        Value::Object(fields) => {
            let separator = if language == Language::Yaql { " =>" } else { ":" };
            let field = |(name, value): (&String, _)| {
                Some(format!("{}{separator} {}", text(name)?, constant(value, language)?))
            };
            format!("{{ {} }}", fields.iter().map(field).collect::<Option<Vec<_>>>()?.join(", "))
        }
        other => other.to_string(),
    })
}
