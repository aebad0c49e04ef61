//! Mentions in chat messages: `<!here>` and `<@U024BE7LH>` for Slack, `@here` and `@zoe` for others.

use std::collections::BTreeSet;

use serde_json::Value;

/// Returns the mentions in a text, each with its offset.
pub fn find(text: &str) -> Vec<(usize, &str)> {
    let (mut found, mut end) = (Vec::new(), 0);
    for (at, _) in text.match_indices(['<', '@']) {
        let is_address =
            text[at..].starts_with('@') && text[..at].ends_with(|letter: char| letter.is_ascii_alphanumeric());
        if at >= end
            && !is_address
            && let Some(mention) = leading(&text[at..])
        {
            end = at + mention.len();
            found.push((at, mention));
        }
    }
    found
}

/// Returns the mention at the beginning of a text that begins with `<` or `@`.
fn leading(text: &str) -> Option<&str> {
    let rest = &text[1..];
    if text.starts_with('<') {
        let end = rest.find(['<', '>', '\n'])?;
        return (rest.starts_with(['!', '@']) && rest[end..].starts_with('>')).then(|| &text[..end + 2]);
    }
    let end = rest.find(|letter: char| !letter.is_alphanumeric() && !"._-".contains(letter)).unwrap_or(rest.len());
    let name = rest[..end].trim_end_matches('.');
    // A character reference would continue the name.
    (!name.is_empty() && !rest[end..].starts_with('&')).then(|| &text[..=name.len()])
}

/// Returns the mentions in all strings of these values.
pub fn in_values<'a>(values: impl IntoIterator<Item = &'a Value>) -> BTreeSet<String> {
    let (mut pending, mut found) = (Vec::from_iter(values), BTreeSet::new());
    while let Some(value) = pending.pop() {
        match value {
            Value::String(text) => found.extend(find(text).into_iter().map(|(_, mention)| mention.to_owned())),
            Value::Array(items) => pending.extend(items),
            Value::Object(fields) => pending.extend(fields.values()),
            _ => {}
        }
    }
    found
}
