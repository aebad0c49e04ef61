//! Slack's markup: `<…>` marks links, channels and mentions, and `&`, `<` and `>` are escaped elsewhere.

use model::Object;
use serde_json::Value;

use crate::typing::link_text;

/// Beginning of the only mark with `!` that notifies nobody.
const DATE: &str = "!date^";

/// Returns the text that was typed.
pub fn plain(marked: &str) -> String {
    let mut text = String::new();
    let mut rest = marked;
    while let Some((before, (mark, after))) =
        rest.split_once('<').and_then(|(before, after)| Some((before, after.split_once('>')?)))
    {
        text.push_str(before);
        let (target, label) = mark.split_once('|').unwrap_or((mark, ""));
        text.push_str(&match target.split_at_checked(1) {
            Some(("#", _)) if !label.is_empty() => format!("#{label}"),
            Some(("#" | "@", _)) => target.to_owned(),
            Some(("!", name)) if label.is_empty() => format!("@{name}"),
            Some(("!", _)) => label.to_owned(),
            _ => link_text(target, label).to_owned(),
        });
        rest = after;
    }
    text.push_str(rest);
    text.replace("&lt;", "<").replace("&gt;", ">").replace("&amp;", "&")
}

/// Escapes the control characters of a text, so that it mentions nobody. Links, channels, dates and characters that
/// are escaped already stay as they are, because the templates of aliases contain them.
pub fn escape(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    let mut rest = text;
    while let Some(at) = rest.find(['&', '<', '>']) {
        escaped.push_str(&rest[..at]);
        rest = &rest[at..];
        let entity = ["&amp;", "&lt;", "&gt;"].into_iter().find(|entity| rest.starts_with(entity));
        let (length, replacement) = match entity.or_else(|| harmless_mark(rest)) {
            Some(kept) => (kept.len(), kept),
            None if rest.starts_with('&') => (1, "&amp;"),
            None if rest.starts_with('<') => (1, "&lt;"),
            None => (1, "&gt;"),
        };
        escaped.push_str(replacement);
        rest = &rest[length..];
    }
    escaped + rest
}

/// Returns the mark at the beginning of a text, if it is a link, a channel or a date.
fn harmless_mark(text: &str) -> Option<&str> {
    let inner = text.strip_prefix('<')?;
    let (mark, after) = inner.split_at(inner.find(['<', '>', '\n'])?);
    let target = mark.split('|').next()?;
    let is_address = target.contains(':') || (target.contains('.') && target != mark);
    let is_link = is_address && target.starts_with(char::is_alphanumeric) && !target.contains(char::is_whitespace);
    let is_harmless = is_link || mark.starts_with('#') || mark.starts_with(DATE);
    (is_harmless && after.starts_with('>')).then(|| &text[..mark.len() + 2])
}

/// Disables the mentions in the arguments that an alias has for `chat.postMessage`. Other control characters stay,
/// because many of these fields are addresses or plain text.
pub fn disable_mentions(arguments: &mut Object) {
    // With these, Slack turns `@here` into a mention.
    arguments.shift_remove("link_names");
    if arguments.get("parse").is_some_and(|parse| parse == "full") {
        arguments.shift_remove("parse");
    }
    arguments.values_mut().for_each(disable_mentions_in);
}

fn disable_mentions_in(value: &mut Value) {
    match value {
        Value::String(text) => {
            let mut pieces = text.split('<');
            let first = pieces.next().unwrap_or_default().to_owned();
            *text = pieces.fold(first, |text, piece| {
                let is_mention = piece.starts_with(['!', '@']) && !piece.starts_with(DATE);
                text + if is_mention { "&lt;" } else { "<" } + piece
            });
        }
        Value::Array(items) => items.iter_mut().for_each(disable_mentions_in),
        Value::Object(fields) => {
            // In blocks, Slack turns `@here` into a mention unless the text is verbatim.
            let text = |name: &str| fields.get(name).and_then(Value::as_str).unwrap_or_default();
            if text("type") == "mrkdwn" && text("text").contains('@') {
                fields.insert("verbatim".to_owned(), true.into());
            }
            fields.values_mut().for_each(disable_mentions_in);
        }
        _ => {}
    }
}
