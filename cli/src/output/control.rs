//! Control characters in texts of others. A terminal would obey them: move the cursor, hide lines, change its title.

use std::borrow::Cow;

/// Returns the text with its control characters escaped, such as `\x1b`. Line feeds and tabs stay, and Windows' line
/// breaks become line feeds.
pub fn escape(text: &str) -> Cow<'_, str> {
    let is_harmful = |c: char| c.is_control() && c != '\n' && c != '\t';
    if !text.contains(is_harmful) {
        return Cow::Borrowed(text);
    }
    let shown = |c: char| if is_harmful(c) { format!("\\x{:02x}", u32::from(c)) } else { c.to_string() };
    Cow::Owned(text.replace("\r\n", "\n").chars().map(shown).collect())
}

/// Escapes the characters that change the direction of text, with which a command could look like another one.
pub fn escape_directions(text: &str) -> Cow<'_, str> {
    let is_direction =
        |c: char| matches!(c, '\u{61c}' | '\u{200e}' | '\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}');
    if !text.contains(is_direction) {
        return Cow::Borrowed(text);
    }
    let shown = |c: char| if is_direction(c) { format!("\\u{:04X}", u32::from(c)) } else { c.to_string() };
    Cow::Owned(text.chars().map(shown).collect())
}

/// Turns the escaped line breaks and quotes of double-quoted text into real ones. The `\\n` in `C:\\new` is not a line break.
pub fn unescape(quoted: &str, carriage_return: &str) -> String {
    let unescape = |part: &str| part.replace("\\n", "\n").replace("\\r", carriage_return).replace("\\\"", "\"");
    Vec::from_iter(quoted.split(r"\\").map(unescape)).join(r"\\")
}

/// Returns `true` if a line of YAML ends with a value in double quotes. A plain value may end with a quote too.
pub fn has_quoted_value(line: &str) -> bool {
    line.ends_with('"') && (line.trim_start_matches([' ', '-']).starts_with('"') || line.contains(": \""))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn command_that_ends_with_a_quote_is_plain() {
        let lines = [r#"cmd: printf "a\n""#, r#"stdout: "a\n""#, r#"  - "a\n""#];
        assert_eq!(lines.map(has_quoted_value), [false, true, true]);
    }

    #[test]
    fn escaped_backslash_begins_no_escape() {
        assert_eq!(unescape(r#""C:\\new\\report \"a\"\\\nb\r""#, ""), "\"C:\\\\new\\\\report \"a\"\\\\\nb\"");
    }

    #[test]
    fn terminals_are_not_commanded() {
        for (text, shown) in [
            ("h\u{e9}llo\n\tworld", "h\u{e9}llo\n\tworld"),
            ("\u{1b}[2Jgone\u{7}", "\\x1b[2Jgone\\x07"),
            ("\u{9b}2J\u{7f}", "\\x9b2J\\x7f"),
            ("a\r\nb\rc", "a\nb\\x0dc"),
        ] {
            assert_eq!(escape(text), shown);
        }
    }
}
