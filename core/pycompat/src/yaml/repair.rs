//! Repairs texts that PyYAML reads, but the parser rejects.
//!
//! The parser requires the lines of quoted scalars and flow collections to be indented like their parent, which those of
//! pasted JSON aren't. Leading spaces of such lines have no meaning, so the lines are moved to the right. It also
//! requires a space before each comment.

use super::YamlError;

/// Error messages of the parser.
const IN_QUOTED_SCALAR: &str = "invalid indentation in quoted scalar";
const IN_FLOW_COLLECTION: [&str; 2] = ["invalid indentation", "invalid indentation in flow construct"];
const BEFORE_COMMENT: &str = "comments must be separated from other tokens by whitespace";

/// Columns by which lines are moved, again if the parser reports the next error.
const SHIFT: usize = 64;

/// Returns the text without the error that the parser reported, or `None` if that is a different one.
pub fn repair(text: &str, failed: &YamlError) -> Option<String> {
    // The parser also counts a carriage return as a line break.
    if text.contains('\r') && is_repairable(failed) {
        return Some(text.replace("\r\n", "\n").replace('\r', "\n"));
    }
    let line: usize = text.split_inclusive('\n').take(failed.line - 1).map(str::len).sum();
    // A byte order mark at the start of a line takes no column.
    let line = text.len() - text[line..].trim_start_matches('\u{feff}').len();
    let place = text[line..].char_indices().nth(failed.column - 1).map(|(at, _)| line + at)?;
    if failed.message == BEFORE_COMMENT {
        let (before, comment) = text.split_at(place);
        return comment.starts_with('#').then(|| format!("{before} {comment}"));
    }
    let (start, len) = if failed.message == IN_QUOTED_SCALAR {
        // The scalar's first line is indented correctly.
        (place, quoted_len(&text[place..])?)
    } else if IN_FLOW_COLLECTION.contains(&failed.message.as_str()) {
        (line, place - line + rest_of_collection(&text[place..]))
    } else {
        return None;
    };
    let (before, rest) = text.split_at(start);
    let (moved, after) = rest.split_at(len);
    let shift = " ".repeat(SHIFT);
    let first = if start == line { shift.as_str() } else { "" };
    let moved = moved.replace('\n', &format!("\n{shift}"));
    (!first.is_empty() || moved.len() > len).then(|| format!("{before}{first}{moved}{after}"))
}

fn is_repairable(failed: &YamlError) -> bool {
    let message = failed.message.as_str();
    [IN_QUOTED_SCALAR, BEFORE_COMMENT].contains(&message) || IN_FLOW_COLLECTION.contains(&message)
}

/// Returns the length of the quoted scalar at the start of the text.
fn quoted_len(text: &str) -> Option<usize> {
    let quote = text.chars().next().filter(|c| matches!(c, '\'' | '"'))?;
    let mut rest = text.char_indices().skip(1).peekable();
    while let Some((at, c)) = rest.next() {
        if c == '\\' && quote == '"' {
            rest.next();
        } else if c == quote {
            // Two single quotes represent one.
            let is_doubled = quote == '\'' && rest.next_if(|(_, next)| *next == quote).is_some();
            if !is_doubled {
                return Some(at + 1);
            }
        }
    }
    None
}

/// Returns the length up to and including the bracket that closes the flow collection in which the text starts.
fn rest_of_collection(text: &str) -> usize {
    let (mut at, mut depth, mut starts_token) = (0, 0, true);
    while let Some(c) = text[at..].chars().next() {
        match c {
            '"' | '\'' if starts_token => {
                if let Some(len) = quoted_len(&text[at..]) {
                    at += len;
                    starts_token = false;
                    continue;
                }
            }
            '#' if starts_token => {
                at += text[at..].find('\n').unwrap_or(text.len() - at);
                continue;
            }
            '[' | '{' => depth += 1,
            ']' | '}' if depth == 0 => return at + 1,
            ']' | '}' => depth -= 1,
            _ => {}
        }
        starts_token = c.is_whitespace() || matches!(c, '[' | '{' | ',' | ':');
        at += c.len_utf8();
    }
    text.len()
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use serde_json::json;

    use super::*;
    use crate::yaml::compose::with_repairs;

    #[test]
    fn byte_order_mark_does_not_move_the_repair() {
        assert_eq!(crate::yaml::load("# a\n\u{feff}b: [# c\n 1]\n").unwrap(), json!({"b": [1]}));
    }

    #[test]
    fn repairs_that_do_not_help_end_soon() {
        let (text, attempts) = ("a: [\nb]", Cell::new(0));
        let parsed = with_repairs::<()>(text, |_| {
            attempts.set(attempts.get() + 1);
            Err(YamlError { line: 2, column: 1, message: IN_FLOW_COLLECTION[0].to_owned() })
        });
        assert!(parsed.is_err());
        assert_eq!(attempts.get(), text.len());
    }

    #[test]
    fn all_line_breaks_are_repaired_alike() {
        for line_break in ["\n", "\r\n", "\r"] {
            let text = "a:\n  b: {\n\"c\": 'd\ne'\n}\n  f: 1\n".replace('\n', line_break);
            assert_eq!(crate::yaml::load(&text).unwrap(), json!({"a": {"b": {"c": "d e"}, "f": 1}}), "{text:?}");
        }
    }
}
