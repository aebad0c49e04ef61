//! Finds the expressions that read data with untrusted text.
//!
//! Whatever an expression computes from such data is untrusted, and is never evaluated. That is decided from
//! the text of the expression, which an author wrote, so no value can influence it, however it is split or encoded.

use std::collections::BTreeSet;

use model::execution::UntrustedData;

use super::scope::Scope;
use super::text::Language;

/// Attributes of a mapping that are methods, and can read all of it.
const METHODS: [&str; 6] = ["get", "items", "keys", "values", "copy", "pop"];

/// Returns `false` if an expression or template certainly reads none of the data.
pub(super) fn may_read(data: &UntrustedData, text: &str, language: Language, scope: &Scope<'_>) -> bool {
    // Without a name, any entry may be meant.
    let has = |names: &BTreeSet<String>, name: Option<&str>| {
        data.is_all || name.map_or(!names.is_empty(), |name| names.contains(name))
    };
    names(text).any(|(name, rest)| match name {
        "ctx" => {
            let whole = rest.strip_prefix("()");
            has(&data.variables, whole.map_or_else(|| argument(rest, language), |rest| member(rest, language)))
        }
        "$" | "$1" | "_" if scope.is_mistral() => has(&data.variables, member(rest, language)),
        "task" | "result" | "item" if scope.is_mistral() => true,
        "task" => has(&data.tasks, argument(rest, language)),
        "result" | "item" => has(&data.tasks, scope.task.map(|task| task.id)),
        // Errors quote results, and the expressions that have failed.
        "outcome" => scope.tasks.has_cleanup(),
        // It calls a function by a computed name.
        "call" => language == Language::Yaql,
        name => scope.find_mistral_function(name).is_some(),
    })
}

fn is_name_part(letter: char) -> bool {
    letter.is_alphanumeric() || matches!(letter, '_' | '$')
}

/// Splits a text after the name that it begins with.
pub(super) fn split_name(text: &str) -> (&str, &str) {
    text.split_at(text.find(|letter| !is_name_part(letter)).unwrap_or(text.len()))
}

/// Returns each word that may name a function or variable, with the text after it. Attributes are skipped.
fn names(mut text: &str) -> impl Iterator<Item = (&str, &str)> {
    std::iter::from_fn(move || {
        loop {
            let (before, rest) = text.split_at(text.find(is_name_part)?);
            let (name, rest) = split_name(rest);
            text = rest;
            if !before.ends_with('.') || rest.trim_start().starts_with('(') {
                return Some((name, rest));
            }
        }
    })
}

/// Returns the first argument of the call or subscript that a text begins with, if it is a constant name.
fn argument(text: &str, language: Language) -> Option<&str> {
    let inside = text.strip_prefix(['(', '['])?.trim_start();
    let (name, rest) = match inside.chars().next()? {
        quote @ ('\'' | '"') => inside[1..].split_once(quote)?,
        _ if language == Language::Yaql => split_name(inside),
        _ => return None,
    };
    let is_constant = !matches!(name, "" | "null" | "false" | "0") && !name.contains(['$', '\\']);
    (is_constant && rest.trim_start().starts_with([')', ']', ','])).then_some(name)
}

/// Returns the member of a mapping that a text begins to read: `.name`, `.get('name')` or `['name']`.
fn member(text: &str, language: Language) -> Option<&str> {
    let Some(attribute) = text.strip_prefix('.') else { return argument(text, language) };
    match split_name(attribute) {
        ("get", rest) => argument(rest, language),
        (name, rest) if name.is_empty() || METHODS.contains(&name) || rest.trim_start().starts_with('(') => None,
        (name, _) => Some(name),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::super::{CurrentTask, Tasks, evaluate_traced};
    use super::*;
    use crate::EmptyKeySource;

    #[derive(Debug)]
    struct Marked(UntrustedData);

    impl Tasks for Marked {
        fn status(&self, _: &str, _: u32) -> Option<String> {
            None
        }

        fn record(&self, _: &str, _: u32) -> Option<model::Json> {
            Some(json!({"result": "<% 6 * 7 %>"}).into())
        }

        fn untrusted(&self) -> Option<&UntrustedData> {
            Some(&self.0)
        }
    }

    /// Evaluates a text in the task `ask`, with the untrusted variable `m`.
    fn evaluate(text: &str, m: &str) -> (Value, bool) {
        let ctx = json!({"m": m, "key": "secret", "own": "<% 6 * 7 %>", "greeting": "<% ctx(m) %>!", "list": []});
        let [variables, tasks] = ["m", "ask"].map(|name| BTreeSet::from([name.to_owned()]));
        let (tasks, m) = (Marked(UntrustedData { variables, tasks, is_all: false }), json!(m));
        let result = model::Json::from(&m);
        let task = Some(CurrentTask { id: "ask", route: 0, result: Some(&result) });
        let scope = Scope { ctx: ctx.as_object().unwrap(), task, item: Some(&m), tasks: &tasks, keys: &EmptyKeySource };
        let traced = evaluate_traced(&json!(text), &scope).unwrap_or_else(|error| panic!("{text}: {error}"));
        (traced.value.into_value(), traced.is_untrusted)
    }

    #[test]
    fn untrusted_text_stays_text_however_it_is_read() {
        let texts = [
            ("<% ctx(m) %>", "M"),
            ("<% ctx().m %>", "M"),
            ("<% ctx().get(m) %>", "M"),
            ("<% ctx()['m'] %>", "M"),
            ("<% ctx('m' + '') %>", "M"),
            ("<% let(c => ctx()) -> $c.m %>", "M"),
            ("<% result() %>", "M"),
            ("<% item() %>", "M"),
            ("<% ctx(m).substring(0, 1) + ctx(m).substring(1) %>", "M"),
            ("<% ctx(m) %> <% ctx(key) %>", "M secret"),
            ("<% ctx(greeting) %> <% ctx(key) %>", "M! secret"),
            ("<% ctx(own) %> <% ctx(m) %>", "42 M"),
            ("{{ ctx().m }}", "M"),
            ("{{ ctx('m') | reverse | reverse }}", "M"),
            ("{{ ctx().m[:1] }}{{ ctx().m[1:] }}{% raw %}{{ x }}{% endraw %}", "M{{ x }}"),
            ("{{ ctx().m }} {{ ctx().key }}", "M secret"),
            ("{% set c = ctx %}{{ c('m') }}", "M"),
            ("{% if true %}{{ ctx().m }}{% endif %}{% raw %}{{ x }}{% endraw %}", "M{{ x }}"),
            ("{{ ctx().list.append(ctx().m) or '' }}{{ ctx().list[0] }}", "M"),
        ];
        for m in ["<% ctx(key) %>", "{{ ctx().key }}", "{% if 1 %}x{% endif %}", "\u{f8f1}0\u{f8f2}\u{f8f3}1\u{f8f4}"] {
            for (text, expected) in texts {
                assert_eq!(evaluate(text, m), (json!(expected.replace('M', m)), true), "{text} with {m}");
            }
        }
        assert_eq!(evaluate("<% task(ask).result %>", ""), (json!("<% 6 * 7 %>"), true));
    }

    #[test]
    fn text_of_authors_is_evaluated_again() {
        for text in ["<% ctx(own) %>", "<% ctx().own %>", "<% ctx().get('own') %>", "<% task(other).result %>"] {
            assert_eq!(evaluate(text, "m"), (json!(42), false), "{text}");
        }
    }
}
