//! Python literals in texts, such as the output of programs.

use budget::json::{FIELD_BYTES, OBJECT_BYTES, ParseError, VALUE_BYTES};
use budget::{Budget, LimitExceeded};
use serde_json::{Map, Number, Value};

use crate::json::key_text;
use crate::{escaped_char, integer_to_json, parse_float, parse_int};

const MAX_DEPTH: usize = 100;

/// Reason why a string is not a literal, with Python's message.
#[derive(Debug, PartialEq, thiserror::Error)]
pub enum LiteralError {
    #[error("invalid syntax (<unknown>, line 0)")]
    Empty,
    #[error("malformed node or string: {0}")]
    Malformed(String),
    #[error(transparent)]
    Limit(#[from] LimitExceeded),
}

/// Parses like `ast.literal_eval`: tuples and sets become lists, bytes and keys text.
pub fn parse(text: &str) -> Result<Value, LiteralError> {
    parse_words(text, false)
}

/// Charges the memory that the value in a text may take. Brackets and commas in strings count too.
fn charge(text: &str) -> Result<(), LimitExceeded> {
    let cost = |byte| match byte {
        b'{' => VALUE_BYTES + OBJECT_BYTES,
        b'[' | b'(' | b',' => VALUE_BYTES,
        b':' => FIELD_BYTES,
        _ => 1,
    };
    budget::charge(text.bytes().map(cost).sum())
}

/// Parses what programs print: JSON, a Python literal, or a mixture. The error is that of the literal.
pub fn parse_printed(text: &str) -> Result<Value, LiteralError> {
    parse_json_or_words(text, true)
}

fn parse_json_or_words(text: &str, has_json_words: bool) -> Result<Value, LiteralError> {
    let before = Budget::mark();
    match budget::json::parse(text) {
        Ok(value) => Ok(value),
        Err(ParseError::Limit(limit)) => Err(limit.into()),
        Err(ParseError::Syntax(_)) => {
            before.refund();
            parse_words(text, has_json_words)
        }
    }
}

fn parse_words(text: &str, has_json_words: bool) -> Result<Value, LiteralError> {
    charge(text)?;
    let mut parser = Parser { rest: text.trim(), depth: 0, has_json_words };
    match parser.document().filter(|_| parser.rest.is_empty()) {
        Some(value) => Ok(value),
        None if text.trim().is_empty() => Err(LiteralError::Empty),
        None => Err(LiteralError::Malformed(text.to_owned())),
    }
}

/// Parses JSON, or else a Python literal. The error is that of the literal.
pub fn parse_any(text: &str) -> Result<Value, LiteralError> {
    parse_json_or_words(text, false)
}

struct Parser<'t> {
    rest: &'t str,
    depth: usize,
    /// Also reads `true`, `false` and `null`.
    has_json_words: bool,
}

impl Parser<'_> {
    /// Skips a sign with the whitespace around it.
    fn take(&mut self, sign: char) -> bool {
        self.rest = self.rest.trim_start();
        let rest = self.rest.strip_prefix(sign);
        self.rest = rest.map_or(self.rest, str::trim_start);
        rest.is_some()
    }

    /// Parses one value, or several with commas, which are a tuple even without parentheses.
    fn document(&mut self) -> Option<Value> {
        let first = self.value()?;
        if !self.take(',') {
            return Some(first);
        }
        let mut items = vec![first];
        while !self.rest.is_empty() {
            items.push(self.value()?);
            if !self.take(',') {
                break;
            }
        }
        Some(Value::Array(items))
    }

    fn value(&mut self) -> Option<Value> {
        self.depth += 1;
        if self.depth > MAX_DEPTH {
            return None;
        }
        let value = match self.rest.chars().next()? {
            '[' => self.collection(']'),
            '(' => self.collection(')'),
            '{' => self.collection('}'),
            '-' | '+' | '.' | '0'..='9' => self.number(),
            _ if self.at_string() => self.strings().map(Value::String),
            _ => self.word(),
        };
        self.depth -= 1;
        self.rest = self.rest.trim_start();
        value
    }

    /// Parses a list, a tuple, a dictionary, or a set.
    fn collection(&mut self, close: char) -> Option<Value> {
        self.rest = self.rest[1..].trim_start();
        let (mut items, mut fields, mut has_comma) = (Vec::new(), Map::new(), false);
        while !self.take(close) {
            let item = self.value()?;
            if close == '}' && self.take(':') {
                fields.insert(key_text(item)?, self.value()?);
            } else {
                items.push(item);
            }
            if self.take(',') {
                has_comma = true;
            } else if !self.rest.starts_with(close) {
                return None;
            }
        }
        match close {
            ')' if items.len() == 1 && !has_comma => items.pop(),
            '}' if items.is_empty() => Some(Value::Object(fields)),
            _ => fields.is_empty().then_some(Value::Array(items)),
        }
    }

    fn at_string(&self) -> bool {
        self.rest.strip_prefix(['u', 'b']).unwrap_or(self.rest).starts_with(['\'', '"'])
    }

    /// Parses adjacent strings, which are one text.
    fn strings(&mut self) -> Option<String> {
        let mut text = String::new();
        while self.at_string() {
            self.string(&mut text)?;
            self.rest = self.rest.trim_start();
        }
        Some(text)
    }

    fn string(&mut self, text: &mut String) -> Option<()> {
        self.rest = self.rest.trim_start_matches(['u', 'b']);
        let quote = &self.rest[..1];
        let end = if self.rest.starts_with(&quote.repeat(3)) { &self.rest[..3] } else { quote };
        self.rest = &self.rest[end.len()..];
        loop {
            if let Some(rest) = self.rest.strip_prefix(end) {
                self.rest = rest;
                return Some(());
            }
            let c = self.rest.chars().next()?;
            self.rest = &self.rest[c.len_utf8()..];
            match c {
                '\\' => self.escape(text)?,
                '\n' if end.len() == 1 => return None,
                c => text.push(c),
            }
        }
    }

    fn escape(&mut self, text: &mut String) -> Option<()> {
        match escaped_char(self.rest) {
            Some((c, length)) => {
                text.push(c);
                self.rest = &self.rest[length..];
            }
            None if self.rest.starts_with(['x', 'u', 'U']) => return None,
            None => match self.rest.strip_prefix('\n') {
                Some(rest) => self.rest = rest,
                None => text.push('\\'),
            },
        }
        Some(())
    }

    fn number(&mut self) -> Option<Value> {
        let sign = usize::from(self.rest.starts_with(['-', '+']));
        let body = &self.rest[sign..];
        let mut before = ' ';
        let end = body.find(|c: char| {
            let is_exponent_sign = matches!(c, '+' | '-') && matches!(before, 'e' | 'E') && !body.starts_with("0x");
            before = c;
            !(c.is_ascii_alphanumeric() || matches!(c, '.' | '_') || is_exponent_sign)
        });
        let end = end.unwrap_or(body.len());
        let (text, rest) = self.rest.split_at(sign + end);
        self.rest = rest;
        let Some(integer) = parse_int(text, 0) else {
            return parse_float(text).and_then(Number::from_f64).map(Value::Number);
        };
        let has_leading_zero = body.starts_with('0') && integer != 0 && body[..end].bytes().all(|c| c.is_ascii_digit());
        if has_leading_zero {
            return None;
        }
        Some(integer_to_json(integer))
    }

    fn word(&mut self) -> Option<Value> {
        let end = self.rest.find(|c: char| !c.is_alphanumeric() && c != '_').unwrap_or(self.rest.len());
        let (word, rest) = self.rest.split_at(end);
        self.rest = rest;
        match word {
            "True" => Some(Value::Bool(true)),
            "False" => Some(Value::Bool(false)),
            "None" => Some(Value::Null),
            "true" if self.has_json_words => Some(Value::Bool(true)),
            "false" if self.has_json_words => Some(Value::Bool(false)),
            "null" if self.has_json_words => Some(Value::Null),
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use serde_json::json;

    use super::*;

    #[test]
    fn literals_are_read_as_in_python() {
        for (text, expected) in [
            (
                "{'a': 1, 'b': [True, None, \"x\\n\"], 'c': (1.5,), }",
                json!({"a": 1, "b": [true, null, "x\n"], "c": [1.5]}),
            ),
            ("{'a': (True, None, \"it's\"), 'b': 1.5}", json!({"a": [true, null, "it's"], "b": 1.5})),
            ("{1: 2, None: {3, 4}}", json!({"1": 2, "null": [3, 4]})),
            ("1, 2", json!([1, 2])),
            ("( 'a' 'b' )", json!("ab")),
            ("[u'a', b'\\x41\\q', '''b\n\\\n''', ()]", json!(["a", "A\\q", "b\n", []])),
            ("[-1.5e3, 0x10, 0, 1_0]", json!([-1500.0, 16, 0, 10])),
            ("(18446744073709551615, 100000000000000000000)", json!([u64::MAX, 1e20])),
        ] {
            assert_eq!(parse(text), Ok(expected), "{text}");
        }
        for text in ["", "{bad", "[1", "{'a': 1, 2}", "{1, 'a': 2}", "[,]", "010", "'\\x1'", "'a\n'", "null", "nan"] {
            assert!(parse(text).is_err(), "{text}");
        }
        assert!(parse(&"[".repeat(10_000)).is_err());
        assert_eq!(parse_any("[\"a\", null]"), Ok(json!(["a", null])));
        assert!(parse_any("['a', null]").is_err());
        for text in ["{'a': [null, True, false]}", "{\"a\": [None, true, False]}", "{\"a\": [null, true, false]}"] {
            assert_eq!(parse_printed(text), Ok(json!({"a": [null, true, false]})), "{text}");
        }
    }

    proptest! {
        #[test]
        fn what_repr_writes_is_read_back(text in "[ -~\n\t\u{e9}]{0,20}", number in any::<i32>()) {
            let value = json!({"k": [text, number, null]});
            prop_assert_eq!(parse(&crate::to_repr(&value)), Ok(value));
        }
    }
}
