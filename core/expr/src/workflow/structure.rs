//! The two forms of expressions that keep an author's text apart from the data that they read: lookups and
//! concatenations.

/// Splits a text after the name that it begins with.
fn split_name(text: &str) -> (&str, &str) {
    text.split_at(
        text.find(|letter: char| !letter.is_alphanumeric() && !matches!(letter, '_' | '$')).unwrap_or(text.len()),
    )
}

/// Returns the position of the first of these characters that is outside of strings and brackets.
fn find_outermost(text: &str, wanted: &[char]) -> Option<usize> {
    let (mut depth, mut quote, mut letters) = (0_usize, None, text.char_indices());
    while let Some((at, letter)) = letters.next() {
        match (quote, letter) {
            (Some(_), '\\') => _ = letters.next(),
            (Some(open), _) if open == letter => quote = None,
            (Some(_), _) => {}
            (None, _) if depth == 0 && wanted.contains(&letter) => return Some(at),
            (None, '\'' | '"' | '`') => quote = Some(letter),
            (None, '(' | '[' | '{') => depth += 1,
            (None, ')' | ']' | '}') => depth = depth.checked_sub(1)?,
            (None, _) => {}
        }
    }
    None
}

/// Splits an expression at its outermost `+` and `~`.
pub(super) fn operands(mut expression: &str) -> Vec<&str> {
    let mut operands = Vec::new();
    while let Some(at) = find_outermost(expression, &['+', '~']) {
        operands.push(expression[..at].trim());
        expression = &expression[at + 1..];
    }
    operands.push(expression.trim());
    operands
}

/// Returns a lookup such as `ctx(texts).get(KEY)`, `ctx().texts[KEY]` or `st2kv('system.text_' + KEY)` with `0` for the
/// keys that `is_untrusted` accepts: they select the value, but are no part of it. Returns `None` for other expressions.
pub(super) fn without_keys(expression: &str, is_untrusted: impl Fn(&str) -> bool) -> Option<String> {
    let (mut kept, mut rest) = (String::new(), expression);
    while !rest.is_empty() {
        let (_, after) = split_name(rest.strip_prefix('.').unwrap_or(rest));
        let name = &rest[..rest.len() - after.len()];
        let (is_first, is_call) = (kept.is_empty(), after.starts_with('('));
        if name.starts_with('.') && !is_first && !is_call {
            kept.push_str(name);
            rest = after;
            continue;
        }
        let inside = after.strip_prefix(['(', '['])?;
        let end = find_outermost(inside, &[')', ']'])?;
        let key = &inside[..find_outermost(&inside[..end], &[',']).unwrap_or(end)];
        let selects = match (name, is_first, is_call) {
            ("ctx", true, true) => false,
            ("st2kv", true, true) => has_constant_prefix(key),
            // A named argument may be the default.
            (".get", false, true) | ("", false, false) => find_outermost(key, &['=', '*', ':']).is_none(),
            _ => return None,
        };
        kept.extend([
            name,
            &after[..1],
            if selects && is_untrusted(key) { "0" } else { key },
            &inside[key.len()..=end],
        ]);
        rest = &inside[end + 1..];
    }
    Some(kept)
}

/// Returns `true` if the name of a datastore key begins with more than its scope. Otherwise an event could select any
/// key, including one in which an action has stored untrusted text.
fn has_constant_prefix(key: &str) -> bool {
    let literal = key.trim_start().trim_start_matches("concat(").strip_prefix(['\'', '"']);
    literal.and_then(|text| text.strip_prefix("system.")).is_some_and(|name| name.starts_with(char::is_alphanumeric))
}
