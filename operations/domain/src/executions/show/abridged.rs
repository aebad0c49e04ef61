//! The small part of a result that can explain a failure.

use model::{Json, Object};
use serde_json::Value;

const MAX_DEPTH: usize = 30;
const MAX_ITEMS: usize = 1_000;
/// Size of the end of a stream that is searched for the cause. Once all together have the total, the rest get less.
const MAX_STREAM_BYTES: usize = 64 << 10;
const MAX_TOTAL_BYTES: usize = 2 << 20;
const MIN_STREAM_BYTES: usize = 500;

/// Start of the runners' last line in output that exceeds their limit.
const TRUNCATED: &str = "\n[truncated: the limit ";

pub fn without_escapes(text: &str) -> String {
    anstream::adapter::strip_str(text).to_string()
}

/// Returns a result in which each stream is the text at the end of a terminal, without the data of successes.
pub(super) fn abridge(result: Json) -> Value {
    budget::uninterruptible(|| part(result, 0, &mut { MAX_TOTAL_BYTES }))
}

fn part(result: Json, depth: usize, room: &mut usize) -> Value {
    if depth > MAX_DEPTH {
        return Value::Null;
    }
    let is_relevant = |part: &Json| {
        !["succeeded", "recovered"].iter().any(|flag| part.get(flag).is_some_and(|flag| flag.is_truthy()))
    };
    if result.is_array() {
        let items = result.into_items().unwrap_or_default().into_iter().filter(is_relevant);
        return items.take(MAX_ITEMS).map(|item| part(item, depth + 1, room)).collect();
    }
    if !result.is_object() {
        return result.into_value();
    }
    let mut kept = Object::new();
    for (name, member) in result.into_fields().unwrap_or_default() {
        let value = match name.as_str() {
            "stdout" | "stderr" if member.get("return_code").is_none() => stream(&member, room).into(),
            "errors" | "tasks" | "result" | "data" | "hosts" | "error" | "message" => part(member, depth + 1, room),
            _ if member.get("failed").is_some() && is_relevant(&member) => part(member, depth + 1, room),
            _ if member.is_object() || member.is_array() || member.is_large() => continue,
            _ => member.into_value(),
        };
        kept.insert(name, value);
    }
    kept.into()
}

fn stream(output: &Json, room: &mut usize) -> String {
    // Runners parse output that is JSON.
    let value = if output.is_object() || output.is_array() {
        std::borrow::Cow::Owned(output.to_text().into())
    } else {
        output.value()
    };
    let text = match &*value {
        Value::String(text) => text,
        Value::Null => "",
        other => &other.to_string(),
    };
    let end =
        &text[text.floor_char_boundary(text.len().saturating_sub((*room).clamp(MIN_STREAM_BYTES, MAX_STREAM_BYTES)))..];
    *room = room.saturating_sub(end.len());
    let shown = without_escapes(
        end.rsplit_once(TRUNCATED)
            .filter(|(_, note)| !note.trim_end().contains('\n'))
            .map_or(end, |(before, _)| before),
    );
    // A progress bar draws its line again after each carriage return.
    Vec::from_iter(shown.lines().map(|line| line.rsplit('\r').find(|drawn| !drawn.is_empty()).unwrap_or_default()))
        .join("\n")
}
