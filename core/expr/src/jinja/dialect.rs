//! Translation of templates for MiniJinja, where it reads them differently from Jinja2.

use std::borrow::Cow;

use super::tokens::{Kind, Token, group_end, is_assignment, replace_parts, statements, tokens};

/// Rewrites what MiniJinja doesn't have: `'%s' % value`, which becomes a filter, and the own names of `set` and `filter`
/// blocks. Keeps whitespace in raw sections that it would drop.
pub(crate) fn to_engine(text: &str) -> Cow<'_, str> {
    let tokens: Vec<Token<'_>> = tokens(text, false).collect();
    let mut changes = Vec::new();
    for (at, token) in tokens.iter().enumerate() {
        let before = at.checked_sub(1).map(|before| &tokens[before]);
        match token.kind {
            // Raw sections have no tokens for their tags.
            Kind::Text => {
                let (start, end) = (token.start, token.end());
                let tag = text[..start].strip_suffix("%}").map_or("", str::trim_end);
                let is_raw = tag.ends_with("raw") && !tag.ends_with("endraw");
                if is_raw && before.is_none_or(|before| before.end() < start) {
                    changes.push((start - 2..start - 2, "+".to_owned()));
                }
                let tag = text[end..].strip_prefix("{%").map_or("", str::trim_start);
                let is_raw = tag.starts_with("endraw") && tokens.get(at + 1).is_none_or(|next| next.start > end);
                if is_raw && !token.text.contains('\n') {
                    changes.push((end + 2..end + 2, "+".to_owned()));
                }
            }
            Kind::String if before.is_none_or(|before| before.kind != Kind::String) => {
                let mut end = strings_end(&tokens, at);
                // A string after `%` or a test is their operand, and no format.
                let is_operand = before.is_some_and(|before| before.text == "%") || ends_with_test(&tokens[..at]);
                while !is_operand && tokens.get(end).is_some_and(|sign| sign.text == "%") {
                    let operand = end + 1;
                    let format_end = operand_end(&tokens, operand);
                    if format_end == operand {
                        break;
                    }
                    let close = tokens[format_end - 1].end();
                    changes.push((tokens[end - 1].end()..tokens[operand].start, "|percent_format(".to_owned()));
                    changes.push((close..close, ")".to_owned()));
                    end = format_end;
                }
            }
            _ => {}
        }
    }
    let mut open = 0;
    for tag in statements(&tokens) {
        let (Some(name), Some(last)) = (tag.first(), tag.last()) else { continue };
        match name.text {
            "set" if is_assignment(tag) => {}
            "set" | "filter" => {
                open += 1;
                changes.push((last.end()..last.end(), "%}{% with".to_owned()));
            }
            "endset" | "endfilter" if open > 0 => {
                open -= 1;
                changes.push((name.start..name.start, "endwith %}{% ".to_owned()));
            }
            _ => {}
        }
    }
    replace_parts(text, changes).map_or(Cow::Borrowed(text), Cow::Owned)
}

/// Returns the position after adjacent strings.
fn strings_end(tokens: &[Token<'_>], start: usize) -> usize {
    start + tokens[start..].iter().take_while(|token| token.kind == Kind::String).count()
}

/// Returns `true` if the last tokens are `is` or `is not`, and the name of a test.
pub(super) fn ends_with_test(tokens: &[Token<'_>]) -> bool {
    let operator = match tokens {
        [.., is, not, name] if not.text == "not" && name.kind == Kind::Word => is,
        [.., is, name] if name.kind == Kind::Word => is,
        _ => return false,
    };
    operator.text == "is"
}

/// Returns the position after one postfix expression: a name, literal or bracket, followed by attributes, subscripts,
/// calls, filters and tests.
fn operand_end(tokens: &[Token<'_>], start: usize) -> usize {
    let mut end = match tokens.get(start) {
        Some(token) if token.opens_bracket() => group_end(tokens, start),
        Some(token) if token.kind == Kind::String => strings_end(tokens, start),
        Some(token) if matches!(token.kind, Kind::Word | Kind::Number) => start + 1,
        _ => return start,
    };
    loop {
        end = match tokens.get(end).map(|token| token.text) {
            Some("." | "|")
                if tokens.get(end + 1).is_some_and(|name| matches!(name.kind, Kind::Word | Kind::Number)) =>
            {
                end + 2
            }
            Some("is") => {
                let name = end + 1 + usize::from(tokens.get(end + 1).is_some_and(|token| token.text == "not"));
                if tokens.get(name).is_none_or(|name| name.kind != Kind::Word) {
                    return end;
                }
                let Some(next) = tokens.get(name + 1) else { return tokens.len() };
                let is_operator = matches!(next.text, "and" | "else" | "if" | "in" | "is" | "not" | "or");
                return match next.kind {
                    Kind::Word if !is_operator => operand_end(tokens, name + 1),
                    Kind::Number | Kind::String => operand_end(tokens, name + 1),
                    _ if next.opens_bracket() => operand_end(tokens, name + 1),
                    _ => name + 1,
                };
            }
            Some("(" | "[") => group_end(tokens, end),
            _ => return end,
        };
    }
}

#[cfg(test)]
mod tests {
    use super::to_engine;

    #[test]
    fn texts_are_rewritten_inside_of_tags_only() {
        for (from, to) in [
            ("it's {{ 'a' \"b'\" 'c' | upper }}", "it's {{ 'a' \"b'\" 'c' | upper }}"),
            ("{{ '%s' '-' % a }}", "{{ '%s' '-'|percent_format(a) }}"),
            ("{# isn't #}{{ '%s' % a }}", "{# isn't #}{{ '%s'|percent_format(a) }}"),
            ("{{ {'a': {'b': '%s' % c}} }}", "{{ {'a': {'b': '%s'|percent_format(c)}} }}"),
            ("{{ '}}' }}{{ '%s' % '}}' }}", "{{ '}}' }}{{ '%s'|percent_format('}}') }}"),
            ("{% raw %} {% endraw %}", "{% raw +%} {%+ endraw %}"),
            ("{% raw -%}\n'%s' % a{%- endraw %}", "{% raw -%}\n'%s' % a{%- endraw %}"),
            ("a{% raw %}'%s' % {% endraw ' %}{% endraw %}", "a{% raw +%}'%s' % {% endraw ' %}{%+ endraw %}"),
            ("{% if a %}b{% endif %}{# c #}d{% if e %}", "{% if a %}b{% endif %}{# c #}d{% if e %}"),
            ("100% 'x' % y 'z' 'a'", "100% 'x' % y 'z' 'a'"),
            ("{{ 'a' 'b", "{{ 'a' 'b"),
            ("{% set a -%} b {%- endset %}", "{% set a%}{% with -%} b {%- endwith %}{% endset %}"),
            ("{% set a | trim(chars='b') %}", "{% set a | trim(chars='b')%}{% with %}"),
            ("{% filter upper %}b{% endfilter %}", "{% filter upper%}{% with %}b{% endwith %}{% endfilter %}"),
            // The error is about the tag as it is written.
            ("{% endset %}", "{% endset %}"),
            ("{{ '%s' % a | ', ' 'b' }}", "{{ '%s'|percent_format(a) | ', ' 'b' }}"),
            // The blank takes three bytes.
            ("{% raw\u{3000}", "{% raw\u{3000}"),
        ] {
            assert_eq!(to_engine(from), to);
        }
    }

    /// The translation comes before the parser, so it gets tokens in any order.
    #[test]
    fn each_sign_becomes_at_most_one_filter() {
        const TOKENS: [&str; 9] = ["'a'", "%", "b", "is", "not", "(", ")", "|", ""];
        for number in 0..TOKENS.len().pow(5) {
            let middle = [0, 1, 2, 3, 4].map(|place| TOKENS[number / TOKENS.len().pow(place) % TOKENS.len()]);
            let from = format!("{{{{ 'a' % {} % b }}}}", middle.join(" "));
            let to = to_engine(&from).replace("percent_format", "%");
            assert_eq!(to.matches('%').count(), from.matches('%').count(), "{from}");
        }
    }

    #[test]
    fn formats_become_filters() {
        for (from, to) in [
            ("'%s-%s' % (a, b)", "'%s-%s'|percent_format((a, b))"),
            ("\"%d\" % a.b[0]|int + 1", "\"%d\"|percent_format(a.b[0]|int) + 1"),
            ("'%s' % ('%d' % 3)", "'%s'|percent_format(('%d'|percent_format(3)))"),
            ("'%s' % '%s' % a", "'%s'|percent_format('%s')|percent_format(a)"),
            ("'%s %%s' % a % b.c ~ d", "'%s %%s'|percent_format(a)|percent_format(b.c) ~ d"),
            ("'%s' % 'a' 'b' % c", "'%s'|percent_format('a' 'b')|percent_format(c)"),
            ("'%s' % a is not in [1] or b", "'%s'|percent_format(a is not in [1]) or b"),
            ("'%s' % a is eq 'b' % c", "'%s'|percent_format(a is eq 'b')|percent_format(c)"),
            ("'%s' % 'a' is not in 'b' 'c'", "'%s'|percent_format('a' is not in 'b' 'c')"),
            ("a is eq 'b' % 2", "a is eq 'b' % 2"),
            ("'%s' % a is upper else b", "'%s'|percent_format(a is upper) else b"),
            ("7 % 3 ~ 'a'", "7 % 3 ~ 'a'"),
            ("'%s' %", "'%s' %"),
        ] {
            assert_eq!(to_engine(&format!("{{{{ {from} }}}}")), format!("{{{{ {to} }}}}"));
        }
    }
}
