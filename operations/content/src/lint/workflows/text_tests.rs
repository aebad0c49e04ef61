//! Finds the places at which a template tests a variable against constant texts, such as `item == 'web1'`.

use std::sync::LazyLock;

use regex::Regex;

use crate::lint::code::pattern;

static TAG: LazyLock<Regex> = LazyLock::new(|| pattern(r"(?s)\{#.*?#\}|\{[{%]-?(.*?)-?[}%]\}"));
static TAG_OR_YAQL: LazyLock<Regex> = LazyLock::new(|| pattern(r"(?s)\{#.*?#\}|\{[{%]-?(.*?)-?[}%]\}|<%(.*?)%>"));
static TOKEN: LazyLock<Regex> =
    LazyLock::new(|| pattern(r#"(?s)'(?:[^'\\]|\\.)*'|"(?:[^"\\]|\\.)*"|\w+(?:\.\w+)*|[=!]=|=>|\S"#));

/// Ends the tokens of each tag.
pub const END: &str = "";
/// The tokens beside a test that bind less tightly than its operator.
const BEFORE: [&str; 9] = [END, "and", "or", "not", "if", "elif", "else", "(", ","];
const AFTER: [&str; 7] = [END, "and", "or", "if", "else", ")", ","];
/// Statements after which a name may mean something else.
const BINDING: [&str; 6] = ["call", "for", "macro", "raw", "set", "with"];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Relation {
    /// `subject == 'text'` or `subject in ['text', …]`, or their negation.
    Equals,
    /// `'text' in subject`, or its negation.
    Contains,
}

#[derive(Debug, Clone, Copy)]
pub struct TextTest<'t> {
    /// A variable or its member, such as `steps.probe.status`.
    pub subject: &'t str,
    pub relation: Relation,
    pub text: &'t str,
}

/// The words, strings and signs inside the tags of a template.
pub struct Tokens<'t>(Vec<&'t str>);

impl<'t> Tokens<'t> {
    pub fn of(template: &'t str) -> Self {
        Self::read(template, &TAG)
    }

    /// Like [`Self::of`], but also reads YAQL.
    pub fn of_both_languages(template: &'t str) -> Self {
        Self::read(template, &TAG_OR_YAQL)
    }

    fn read(template: &'t str, tags: &Regex) -> Self {
        let mut tokens = vec![END];
        for inside in tags.captures_iter(template).filter_map(|tag| tag.get(1).or_else(|| tag.get(2))) {
            tokens.extend(TOKEN.find_iter(inside.as_str()).map(|token| token.as_str()));
            tokens.push(END);
        }
        Self(tokens)
    }

    /// Returns all tokens, with [`END`] before and after those of each tag.
    pub fn all(&self) -> &[&'t str] {
        &self.0
    }

    /// Returns `true` if a statement begins by binding this name.
    pub fn binds(&self, name: &str) -> bool {
        self.0.windows(3).any(|start| start[0] == END && BINDING.contains(&start[1]) && start[2] == name)
    }

    pub fn words(&self) -> impl Iterator<Item = &'t str> {
        self.0.iter().copied().filter(|token| *token != END)
    }

    /// A template that binds names of its own has none.
    pub fn tests(&self) -> Vec<TextTest<'t>> {
        if self.0.windows(2).any(|pair| pair[0] == END && BINDING.contains(&pair[1])) {
            return Vec::new();
        }
        let starts = self.0.iter().enumerate().filter(|(_, token)| BEFORE.contains(token));
        starts.filter_map(|(at, _)| tests_at(&self.0[at + 1..])).flatten().collect()
    }

    /// Returns `true` if the template asks whether a variable is `none`, or takes it as a condition.
    pub fn asks_for_value(&self, name: &str) -> bool {
        let asks = |at: usize| match self.0[at..] {
            [_, _, "is", ..] | [_, _, "==" | "!=", "none" | "None", ..] => true,
            ["and" | "or" | "not" | "if" | "elif", _, next, ..] => AFTER.contains(&next),
            [END | "(", _, next, ..] => matches!(next, "and" | "or"),
            _ => false,
        };
        self.0.iter().skip(1).enumerate().any(|(before, token)| *token == name && asks(before))
    }
}

/// Reads the comparison with which the tokens begin.
fn tests_at<'t>(tokens: &[&'t str]) -> Option<Vec<TextTest<'t>>> {
    let test = |subject, relation, text| Some(TextTest { subject, relation, text: unquoted(text)? });
    match *tokens {
        [left, "==" | "!=", right, next, ..] if AFTER.contains(&next) => {
            Some(vec![test(left, Relation::Equals, right).or_else(|| test(right, Relation::Equals, left))?])
        }
        [text, "in", subject, next, ..] | [text, "not", "in", subject, next, ..] if AFTER.contains(&next) => {
            Some(vec![test(subject, Relation::Contains, text)?])
        }
        [subject, "in", "[" | "(", ref rest @ ..] | [subject, "not", "in", "[" | "(", ref rest @ ..] => {
            let end = rest.iter().position(|token| *token != "," && unquoted(token).is_none())?;
            let is_whole = matches!(rest[end..], ["]" | ")", next, ..] if AFTER.contains(&next));
            is_whole.then(|| rest[..end].iter().filter_map(|text| test(subject, Relation::Equals, text)).collect())
        }
        _ => None,
    }
}

pub fn unquoted(token: &str) -> Option<&str> {
    ['\'', '"'].into_iter().find_map(|quote| token.strip_prefix(quote)?.strip_suffix(quote))
}
