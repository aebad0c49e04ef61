//! Operators that match regular expressions and wildcards.

use pycompat::regex::{Flags, LazyRegex};
use pycompat::type_name;
use serde_json::Value;

use super::error::{OperatorError, OperatorResult};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum TextOperator {
    MatchWildcard,
    MatchRegex,
    Regex,
    IRegex,
}

/// Pattern of one of these operators.
#[derive(Debug)]
pub(super) struct TextPattern {
    operator: TextOperator,
    /// The compiled pattern, or the type of one that is no string.
    regex: Result<LazyRegex, &'static str>,
}

impl TextPattern {
    pub(super) fn new(operator: TextOperator, pattern: &Value) -> Self {
        let dot_all = Flags { dot_all: true, ..Flags::default() };
        let compile = |pattern: &str| match operator {
            TextOperator::MatchWildcard => LazyRegex::new(&wildcard_regex(pattern), dot_all),
            TextOperator::MatchRegex => LazyRegex::new(pattern, dot_all),
            TextOperator::Regex => LazyRegex::new(pattern, Flags::default()),
            TextOperator::IRegex => LazyRegex::new(pattern, Flags { ignore_case: true, ..Flags::default() }),
        };
        Self { operator, regex: pattern.as_str().map(compile).ok_or_else(|| type_name(pattern)) }
    }

    pub(super) fn matches(&self, value: &Value) -> OperatorResult {
        let not_a_path = |found: &'static str| Err(OperatorError::WildcardOperandNotAString(found));
        let found = match (&self.regex, value) {
            // A pattern of null never matches.
            (Err("NoneType"), _) => return Ok(false),
            (Ok(regex), Value::String(text)) => match self.operator {
                TextOperator::MatchWildcard | TextOperator::MatchRegex => regex.matches_start(text),
                TextOperator::Regex | TextOperator::IRegex => regex.search(text),
            },
            (Err(pattern), Value::String(_)) if self.operator == TextOperator::MatchWildcard => {
                return not_a_path(pattern);
            }
            (_, other) if self.operator == TextOperator::MatchWildcard => return not_a_path(type_name(other)),
            (Err(_), _) => return Err(OperatorError::RegexNotAString),
            // As in Python, an invalid pattern is reported before a value of the wrong type.
            (Ok(regex), other) => match regex.compile() {
                Ok(_) => return Err(OperatorError::ValueNotAString(type_name(other))),
                Err(error) => Err(error),
            },
        };
        Ok(found?)
    }
}

/// Translates a wildcard like Python's `fnmatch`: it covers the whole text, is case-sensitive, and `*` matches any
/// characters.
pub fn wildcard_regex(pattern: &str) -> String {
    let (mut out, mut rest) = (String::from("(?:"), pattern);
    while let Some(c) = rest.chars().next() {
        rest = &rest[c.len_utf8()..];
        match c {
            '*' if out.ends_with(".*") => {}
            '*' => out.push_str(".*"),
            '?' => out.push('.'),
            '[' if let Some((set, after)) = split_set(rest) => {
                let (sign, members) = set.strip_prefix('!').map_or(("", set), |members| ("^", members));
                let escape = |c: char| matches!(c, '\\' | '^' | '[' | ']').then_some('\\').into_iter().chain([c]);
                out += &format!("[{sign}{}]", members.chars().flat_map(escape).collect::<String>());
                rest = after;
            }
            c => out += &fancy_regex::escape(c.encode_utf8(&mut [0; 4])),
        }
    }
    out + ")\\Z"
}

/// Splits a set of characters from what follows its closing bracket. A bracket right at its start is a member.
fn split_set(text: &str) -> Option<(&str, &str)> {
    let members = text.strip_prefix('!').unwrap_or(text);
    let members = members.strip_prefix(']').unwrap_or(members);
    let end = text.len() - members.len() + members.find(']')?;
    Some((&text[..end], &text[end + 1..]))
}
