//! Translation of expressions to those of Orquesta.

mod code;
mod tokens;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

use expr::workflow::{Language, is_expression};
use model::Object;
use regex::{Captures, Regex};
use serde_json::Value;

pub use self::code::{Code, delimited};
use self::tokens::{Brackets, optional_field, split_field, split_name, split_token, split_word};

const UNKNOWN_FUNCTIONS: [&str; 8] =
    ["env", "execution", "executions", "tasks", "global", "uuid", "json_pp", "yaml_pp"];

const EVALUATED_AGAIN: &str = "Orquesta evaluates expressions in the result of an expression too.";

/// Expressions in a text without blocks; a block of Jinja; and the parts of a template with blocks, which may have
/// several lines.
#[expect(clippy::expect_used, reason = "constant patterns, compiled by every test")]
static PATTERNS: LazyLock<[Regex; 3]> = LazyLock::new(|| {
    [
        r"<%(?P<yaql>.*?)%>|(?P<open>\{\{)(?P<jinja>.*?)(?P<close>\}\})",
        r"\{%.*?%\}",
        r#"(?sx) \{%-?\s*raw\s*-?%\} .*? \{%-?\s*endraw\s*-?%\}
            | (?P<open>\{[{%]) (?P<jinja>(?:'[^']*'|"[^"]*"|\{[^{}]*\}|.)*?) (?P<close>[}%]\})"#,
    ]
    .map(|pattern| Regex::new(pattern).expect("valid"))
});

/// Names in Orquesta of the tasks of a workflow.
pub type TaskNames = BTreeMap<String, String>;

/// Replacement for some tokens, and the code after them.
type Replacement<'c> = (String, &'c str);

/// Translator for the expressions of one task, or of the workflow itself.
#[derive(Debug, Clone)]
pub struct Translator<'a> {
    names: &'a TaskNames,
    /// Task whose result is `result()`.
    pub task: Option<&'a str>,
    /// Variables of `with-items`.
    pub items: Vec<&'a str>,
    /// Variables that Orquesta publishes later than Mistral, with their translated values.
    pub published: Object,
    /// Set for a parameter that is rendered when its action starts, and reads the datastore by attributes.
    pub is_for_action: bool,
    pub findings: Findings,
}

/// Data that the translated expressions read, and their parts without an equivalent.
#[derive(Debug, Clone, Default)]
pub struct Findings {
    pub variables: BTreeSet<String>,
    /// Other tasks whose results they read.
    pub tasks: BTreeSet<String>,
    pub reads_own_result: bool,
    pub notes: Vec<String>,
}

impl<'a> Translator<'a> {
    pub fn new(names: &'a TaskNames, task: Option<&'a str>) -> Self {
        let (items, published, findings) = Default::default();
        Self { names, task, items, published, is_for_action: false, findings }
    }

    fn note(&mut self, note: impl Into<String>) {
        self.findings.notes.push(note.into());
    }

    pub fn value(&mut self, value: &Value) -> Value {
        match value {
            Value::String(text) => Value::String(self.text(text)),
            Value::Array(items) => items.iter().map(|item| self.value(item)).collect(),
            Value::Object(fields) => {
                for name in fields.keys().filter(|name| is_expression(name)) {
                    self.note(format!("Orquesta evaluates the key \"{name}\", and Mistral doesn't."));
                }
                fields.iter().map(|(name, field)| (name.clone(), self.value(field))).collect()
            }
            other => other.clone(),
        }
    }

    pub fn text(&mut self, text: &str) -> String {
        let [inline, block, template] = &*PATTERNS;
        let pattern = if block.is_match(text) { template } else { inline };
        let translated =
            pattern.replace_all(text, |found: &Captures<'_>| match (found.name("yaql"), found.name("jinja")) {
                (Some(code), _) => format!("<%{}%>", self.code(code.as_str(), Language::Yaql)),
                (_, Some(code)) => {
                    format!("{}{}{}", &found["open"], self.code(code.as_str(), Language::Jinja), &found["close"])
                }
                (None, None) => {
                    self.note(EVALUATED_AGAIN);
                    found[0].to_owned()
                }
            });
        translated.into_owned()
    }

    /// Translates a value that is one expression or a constant, which is then written in the given language.
    pub fn expression(&mut self, value: &Value, language: Language) -> Option<Code> {
        let Code { language, text } = Code::from_value(value, language)?;
        Some(Code { language, text: self.code(&text, language) })
    }

    /// Translates the inside of an expression or block.
    fn code(&mut self, code: &str, language: Language) -> String {
        let is_yaql = language == Language::Yaql;
        let is_key = || code.trim().strip_prefix("st2kv").and_then(split_key).is_some_and(|key| key.rest.is_empty());
        if self.is_for_action && !is_key() {
            self.note(
                "StackStorm renders a parameter with \"st2kv.\" as text, when the action starts: check its value.",
            );
        }
        let (mut out, mut rest, mut brackets) = (String::new(), code, Brackets::default());
        // Set among the names that `set` or `for` assigns.
        let mut is_target = false;
        while let Some((token, after)) = split_token(rest) {
            let is_call = after.starts_with('(');
            let replacement = match token {
                "unpack" | "with" | "def" | "let" if is_yaql && is_call => {
                    let is_named =
                        token == "let" && split_word(after[1..].trim_start()).1.trim_start().starts_with("=>");
                    if !is_named {
                        self.note(format!(
                            "\"{token}\" may change what \"$\" stands for: check each \"ctx()\" after it."
                        ));
                    }
                    None
                }
                _ if token.starts_with(['\'', '"', '`']) => {
                    if ["<%", "{{", "{%"].iter().any(|open| token.contains(open)) {
                        self.note(EVALUATED_AGAIN);
                    }
                    None
                }
                _ if out.trim_end().ends_with('.') => None,
                "$" | "$1" if is_yaql && !brackets.is_in_lambda() => Some(self.variable(after, language)),
                "_" if !is_yaql && !is_target => Some(self.variable(after, language)),
                "st2kv" if !is_yaql && !is_call => self.key(after),
                "task" if is_call => self.task_call(&after[1..], language),
                "to_complex" if is_call => Some(("to_json_string".to_owned(), after)),
                _ if is_call && UNKNOWN_FUNCTIONS.contains(&token) => {
                    self.note(format!("Orquesta has no function \"{token}()\"."));
                    None
                }
                _ => None,
            };
            is_target = match token {
                "set" | "for" => out.trim_matches([' ', '\n', '-', '+']).is_empty(),
                "=" | "in" => false,
                _ => is_target,
            };
            brackets.advance(token, &out);
            let (text, after) = replacement.unwrap_or_else(|| (token.to_owned(), after));
            out.push_str(&text);
            rest = after;
        }
        out
    }

    /// Translates the context, `$` or `_`, with the access that follows it.
    fn variable<'c>(&mut self, access: &'c str, language: Language) -> Replacement<'c> {
        let context = ("ctx()".to_owned(), access);
        let field = split_field(access, language);
        let Some(name) = field.map(|(name, _)| name).or_else(|| optional_field(access, language)) else {
            self.note("In Orquesta, the whole context has \"st2\" and \"parent\", but no items: name the variables.");
            return context;
        };
        let is_item = self.items.contains(&name);
        if !is_item {
            self.findings.variables.insert(name.to_owned());
        }
        let published = self.published.get(name).map(|value| Code::from_value(value, language));
        match (field, published) {
            (Some((_, rest)), _) if is_item && self.items.len() == 1 => return ("item()".to_owned(), rest),
            (Some((_, rest)), _) if is_item => return (format!("item('{name}')"), rest),
            (None, _) if is_item => self.note(format!("In Orquesta, \"{name}\" is not a variable: use \"item()\".")),
            (Some((_, rest)), Some(Some(code))) if code.language == language => return (code.operand(), rest),
            (_, Some(_)) => {
                self.note(format!(
                    "The condition reads \"{name}\" before Orquesta publishes it: use the published value."
                ));
            }
            (_, None) => {}
        }
        context
    }

    /// Translates the attributes after `st2kv`.
    fn key<'c>(&mut self, attributes: &'c str) -> Option<Replacement<'c>> {
        let Some(Key { name, is_secret, rest }) = split_key(attributes) else {
            self.note("Orquesta reads the datastore with a function: st2kv('system.name').");
            return None;
        };
        if !self.is_for_action {
            self.note("Mistral reads \"st2kv.\" only in a task's parameter that reads no variables, and fails here.");
        }
        // A key that doesn't exist is an empty text in a parameter.
        let option = if is_secret { "decrypt=true" } else { "default=''" };
        Some((format!("st2kv('{name}', {option})"), rest))
    }

    /// Translates a call of `task`, from its arguments on.
    fn task_call<'c>(&mut self, arguments: &'c str, language: Language) -> Option<Replacement<'c>> {
        let own = self.task.map(|task| (task, arguments.trim_start()));
        let named = split_name(arguments, language).or(own);
        let Some((task, rest)) = named.and_then(|(task, rest)| Some((task, rest.strip_prefix(')')?))) else {
            self.note("In Orquesta, \"task()\" needs the task's new name, and has other fields than in Mistral.");
            return None;
        };
        match split_field(rest, language) {
            Some(("result", rest)) if self.task == Some(task) => {
                self.findings.reads_own_result = true;
                return Some(("result()".to_owned(), rest));
            }
            Some(("result", _)) => {
                self.findings.tasks.insert(task.to_owned());
            }
            Some(("state", _)) => {
                let status = "\"status\", such as \"succeeded\" or \"failed\"";
                self.note(format!("In Orquesta, \"task({task})\" has no \"state\", but a {status}."));
            }
            Some((field, _)) => self.note(format!("In Orquesta, \"task({task})\" has no \"{field}\".")),
            None => {
                self.note(format!("In Orquesta, \"task({task})\" has other fields, and fails if the task hasn't run."))
            }
        }
        Some((format!("task('{}')", self.names.get(task).map_or(task, String::as_str)), rest))
    }
}

/// Datastore key that is read by attributes.
struct Key<'c> {
    /// Name with its scope.
    name: String,
    /// Set if `decrypt_kv` is applied to it.
    is_secret: bool,
    /// Code after it.
    rest: &'c str,
}

/// Reads the attributes after `st2kv`: the scope, and the parts of a name with dots.
fn split_key(mut rest: &str) -> Option<Key<'_>> {
    let mut parts = Vec::new();
    while let Some((part, after)) = split_field(rest, Language::Jinja) {
        parts.push(part);
        rest = after;
    }
    let name = parts.join(".");
    if !matches!(parts[..], ["system" | "user", _, ..]) || rest.starts_with('[') || name.contains('\'') {
        return None;
    }
    let filter = rest.trim_start().strip_prefix('|').map(|filter| split_word(filter.trim_start()));
    Some(match filter {
        Some(("decrypt_kv", rest)) => Key { name, is_secret: true, rest },
        _ => Key { name, is_secret: false, rest },
    })
}
