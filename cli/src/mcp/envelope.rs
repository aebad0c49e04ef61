//! Measures a message and finds its id without parsing it, so that even one that can't be parsed is answered.

use serde_json::Value;

/// Size of the longest id that is found.
const MAX_ID_BYTES: usize = 4096;

/// The outline of the JSON text that was scanned so far.
#[derive(Debug, Default)]
pub struct Envelope {
    pub bytes: usize,
    pub max_depth: usize,
    /// Number of the elements of lists and the members of objects.
    pub values: usize,
    depth: usize,
    text: TextState,
    /// The member of the outermost object whose value is being scanned; `None` before its colon.
    member: Option<Member>,
    /// The text of the present key, or of the id.
    captured: Vec<u8>,
    members: Vec<Member>,
    id: Option<Value>,
}

#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
enum TextState {
    #[default]
    Outside,
    Inside,
    Escaped,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Member {
    Id,
    Method,
    Outcome,
    Other,
}

impl Envelope {
    pub fn scan(&mut self, bytes: &[u8]) {
        self.bytes = self.bytes.saturating_add(bytes.len());
        for &byte in bytes {
            self.scan_byte(byte);
        }
    }

    fn scan_byte(&mut self, byte: u8) {
        match (self.text, byte) {
            (TextState::Inside, b'\\') => self.text = TextState::Escaped,
            (TextState::Inside, b'"') => self.text = TextState::Outside,
            (TextState::Inside | TextState::Escaped, _) | (TextState::Outside, b'"') => self.text = TextState::Inside,
            (TextState::Outside, _) => {
                if self.scan_punctuation(byte) {
                    return;
                }
            }
        }
        if self.depth == 1 && matches!(self.member, None | Some(Member::Id)) && self.captured.len() <= MAX_ID_BYTES {
            self.captured.push(byte);
        }
    }

    /// Returns `false` if the byte is a part of a number or a word.
    fn scan_punctuation(&mut self, byte: u8) -> bool {
        if self.depth == 1 && b",}]".contains(&byte) {
            self.end_member();
        }
        match byte {
            b'{' | b'[' => {
                self.depth += 1;
                self.max_depth = self.max_depth.max(self.depth);
                self.values += 1;
            }
            b'}' | b']' => self.depth = self.depth.saturating_sub(1),
            b',' => self.values += 1,
            b':' if self.depth == 1 => self.begin_value(),
            other => return other.is_ascii_whitespace(),
        }
        true
    }

    fn begin_value(&mut self) {
        let member = match serde_json::from_slice::<String>(&self.captured).as_deref() {
            Ok("id") => Member::Id,
            Ok("method") => Member::Method,
            Ok("result" | "error") => Member::Outcome,
            _ => Member::Other,
        };
        if !self.members.contains(&member) {
            self.members.push(member);
        }
        self.member = Some(member);
        self.captured.clear();
    }

    fn end_member(&mut self) {
        if self.member.take() == Some(Member::Id) && self.captured.len() <= MAX_ID_BYTES {
            self.id = serde_json::from_slice(&self.captured).ok();
        }
        self.captured.clear();
    }

    /// Returns the id for an error about the message, which is null if it can't be found. Returns `None` for a
    /// notification or a response, which must not be answered.
    pub fn into_answer_id(self) -> Option<Value> {
        let has = |member| self.members.contains(&member);
        let is_complete = self.depth == 0;
        let is_notification = is_complete && has(Member::Method) && !has(Member::Id);
        let is_response = has(Member::Outcome) && !has(Member::Method);
        if is_notification || is_response {
            return None;
        }
        Some(self.id.filter(|id| id.is_string() || id.is_number()).unwrap_or_default())
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn scan(text: &str) -> Envelope {
        let mut envelope = Envelope::default();
        text.as_bytes().chunks(3).for_each(|chunk| envelope.scan(chunk));
        envelope
    }

    #[test]
    fn only_the_outermost_id_of_a_request_is_answered() {
        let long = format!(r#"{{"method": "m", "id": {}}}"#, "1".repeat(2 * MAX_ID_BYTES));
        for (text, expected) in [
            (r#"{"id": 7, "method": "m", "params": {"id": 8}}"#, Some(json!(7))),
            (r#"{"method": "m", "params": {"id": 8, "a": "}\\"}, "id": "a, \"b\": }"}"#, Some(json!("a, \"b\": }"))),
            (r#"{"method": "m", "\u0069d": 1.5}"#, Some(json!(1.5))),
            (r#"{"id": 7, "method": "m", "params": {"a": "#, Some(json!(7))),
            (r#"{"id": 7}"#, Some(json!(7))),
            (r#"{"method": "m", "id": 12"#, Some(Value::Null)),
            (r#"{"method": "m", "id": [7]}"#, Some(Value::Null)),
            (r#"[{"id": 7, "method": "m"}]"#, Some(Value::Null)),
            (long.as_str(), Some(Value::Null)),
            ("}} not JSON", Some(Value::Null)),
            (r#"{"method": "m", "params": {"id": 8}, "a": "id"}"#, None),
            (r#"{"id": 7, "error": 1}"#, None),
        ] {
            assert_eq!(scan(text).into_answer_id(), expected, "{text}");
        }
    }

    #[test]
    fn punctuation_in_texts_is_not_counted() {
        let envelope = scan(r#"{"a": [1, 2, {"b": "[[[,,,\"{"}]}"#);
        assert_eq!(envelope.max_depth, 3);
        assert_eq!(envelope.values, 5);
    }
}
