//! Messages to a sensor's process that it has not read yet.

use std::collections::VecDeque;

use bytes::{Buf, Bytes};
use serde_json::Value;

/// Maximum unread bytes of notifications, before no more are sent, and of replies, before nothing more is read.
const MAX_QUEUED_BYTES: usize = 1 << 20;

/// Unread messages in order. Replies are counted separately from notifications, because a process that is busy with a
/// notification may have to send something before it reads on.
#[derive(Debug, Default)]
pub struct Outbox {
    messages: VecDeque<(Kind, Bytes)>,
    /// Number of bytes of each kind.
    unread: [usize; 2],
    is_closed: bool,
}

#[derive(Debug, Clone, Copy)]
enum Kind {
    News,
    Answer,
}

impl Outbox {
    /// Appends a message that the process did not ask for.
    pub fn push_notification(&mut self, message: &Value) {
        self.push(Kind::News, message);
    }

    /// Appends a reply to a message of the process.
    pub fn push_reply(&mut self, message: &Value) {
        self.push(Kind::Answer, message);
    }

    pub const fn has_room_for_news(&self) -> bool {
        self.unread[Kind::News as usize] < MAX_QUEUED_BYTES
    }

    /// Returns `true` if messages that need a reply may be read from the process.
    pub const fn has_room_for_answers(&self) -> bool {
        self.unread[Kind::Answer as usize] < MAX_QUEUED_BYTES
    }

    /// Returns the bytes to write next; empty if there are none.
    pub fn next(&self) -> &[u8] {
        self.messages.front().map_or(&[], |(_, bytes)| bytes)
    }

    /// Removes `count` written bytes from the beginning of [`Self::next`].
    pub fn written(&mut self, count: usize) {
        let Some((kind, bytes)) = self.messages.front_mut() else { return };
        bytes.advance(count);
        self.unread[*kind as usize] -= count;
        if bytes.is_empty() {
            self.messages.pop_front();
        }
    }

    /// Drops all messages, and those that follow, because the process reads nothing more.
    pub fn close(&mut self) {
        *self = Self { is_closed: true, ..Self::default() };
    }

    fn push(&mut self, kind: Kind, message: &Value) {
        if !self.is_closed {
            let line = Bytes::from(format!("{message}\n"));
            self.unread[kind as usize] += line.len();
            self.messages.push_back((kind, line));
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// Reads all messages, at most seven bytes at a time.
    fn read(outbox: &mut Outbox) -> String {
        let mut read = Vec::new();
        while !outbox.next().is_empty() {
            let some = outbox.next().iter().take(7).copied().collect::<Vec<_>>();
            outbox.written(some.len());
            read.extend(some);
        }
        String::from_utf8(read).unwrap()
    }

    #[test]
    fn messages_keep_their_order_and_each_kind_its_room() {
        let mut outbox = Outbox::default();
        for n in 0..3 {
            outbox.push_notification(&json!(n));
            outbox.push_reply(&json!([n]));
        }
        assert_eq!(read(&mut outbox), "0\n[0]\n1\n[1]\n2\n[2]\n");
        outbox.push_reply(&json!("x".repeat(MAX_QUEUED_BYTES)));
        assert!(outbox.has_room_for_news() && !outbox.has_room_for_answers());
        outbox.push_notification(&json!("x".repeat(MAX_QUEUED_BYTES)));
        assert!(!outbox.has_room_for_news());
        assert_eq!(read(&mut outbox).len(), 2 * MAX_QUEUED_BYTES + 6);
        assert!(outbox.has_room_for_news() && outbox.has_room_for_answers());
    }

    #[test]
    fn nothing_is_kept_for_who_reads_nothing() {
        let mut outbox = Outbox::default();
        outbox.push_reply(&json!("x".repeat(MAX_QUEUED_BYTES)));
        outbox.close();
        assert!(outbox.next().is_empty() && outbox.has_room_for_answers());
        outbox.push_reply(&json!("x".repeat(MAX_QUEUED_BYTES)));
        assert!(outbox.next().is_empty() && outbox.has_room_for_answers());
    }
}
