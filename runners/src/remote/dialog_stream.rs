//! Finds the messages of a [dialog](super::dialog) in a stream. A message has the form `<MARK text>`, with a random mark.

use bytes::{Bytes, BytesMut};

const MAX_MESSAGE_BYTES: usize = 512;

#[derive(Debug, PartialEq, Eq)]
pub enum Piece {
    Message(String),
    /// Any other output, such as that of login scripts.
    Text(Bytes),
}

pub struct StreamParser {
    opening: Vec<u8>,
    held: BytesMut,
}

impl StreamParser {
    pub fn new(mark: &str) -> Self {
        Self { opening: format!("<{mark} ").into(), held: BytesMut::new() }
    }

    pub fn push(&mut self, data: &[u8]) {
        self.held.extend_from_slice(data);
    }

    /// Returns `None` if the rest is empty, or may be the beginning of a message.
    pub fn next_piece(&mut self) -> Option<Piece> {
        let may_open = |at: &usize| self.held[*at..].iter().zip(&self.opening).all(|(byte, wanted)| byte == wanted);
        let start = (0..self.held.len()).find(may_open).unwrap_or(self.held.len());
        if start > 0 {
            return Some(Piece::Text(self.held.split_to(start).freeze()));
        }
        let Some(end) = self.held.iter().take(MAX_MESSAGE_BYTES).position(|byte| *byte == b'>') else {
            return (self.held.len() >= MAX_MESSAGE_BYTES).then(|| Piece::Text(self.held.split_to(1).freeze()));
        };
        let message = self.held.split_to(end + 1);
        Some(Piece::Message(String::from_utf8_lossy(&message[self.opening.len()..end]).into_owned()))
    }

    /// Returns all that isn't parsed yet.
    pub fn take_rest(&mut self) -> Bytes {
        self.held.split().freeze()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    proptest::proptest! {
        #[test]
        fn message_is_found_among_any_text_however_it_is_split(
            before in "[<>ab1 \n]{0,40}",
            after in proptest::collection::vec(proptest::num::u8::ANY, 0..40),
            size in 1..30_usize,
        ) {
            let stream = [before.as_bytes(), b"<ab12 file 7>", &after].concat();
            let mut parser = StreamParser::new("ab12");
            let mut text = Vec::new();
            let mut message = None;
            for chunk in stream.chunks(size) {
                parser.push(chunk);
                while message.is_none() && let Some(piece) = parser.next_piece() {
                    match piece {
                        Piece::Text(more) => text.extend(more),
                        Piece::Message(found) => message = Some(found),
                    }
                }
            }
            proptest::prop_assert_eq!(message.as_deref(), Some("file 7"));
            proptest::prop_assert_eq!(text, before.into_bytes());
            proptest::prop_assert_eq!(parser.take_rest(), after);
        }
    }

    #[test]
    fn message_without_an_end_is_not_held_forever() {
        let mut parser = StreamParser::new("ab12");
        parser.push(format!("<ab12 {}", "x".repeat(MAX_MESSAGE_BYTES)).as_bytes());
        while parser.next_piece().is_some() {}
        assert!(parser.take_rest().is_empty());
    }
}
