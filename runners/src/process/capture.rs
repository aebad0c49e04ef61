//! Captured output: the first bytes of a stream up to a limit, its last lines, and the total size.

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

/// Size of the end of a stream that is kept beyond the limit.
const MAX_TAIL_BYTES: usize = 64 << 10;
/// Size of a control character in JSON.
const ESCAPED_BYTES: usize = 6;

/// Number of bytes that may be kept of a stream.
#[derive(Debug, Clone)]
pub struct CaptureBudget {
    /// Configured limit, for the message about truncation.
    limit: usize,
    /// Bytes left for this stream alone.
    own: usize,
    /// Bytes left that several streams share, first come, first served.
    common: Option<Arc<AtomicUsize>>,
}

impl CaptureBudget {
    pub const fn new(limit: usize) -> Self {
        Self { limit, own: limit, common: None }
    }

    /// Divides `limit` among `count` hosts: one half in equal parts, and one half for the hosts that need more.
    pub fn shared(limit: usize, count: usize) -> Self {
        if count <= 1 {
            return Self::new(limit);
        }
        let own = limit / 2 / count;
        Self { limit, own, common: Some(Arc::new(AtomicUsize::new(limit - own * count))) }
    }

    /// Returns the stream's own part, without the shared one; for output that is not part of the result.
    pub fn own(&self) -> Self {
        Self { common: None, ..self.clone() }
    }

    /// Reserves up to `wanted` bytes and returns how many there were.
    fn take(&mut self, wanted: usize) -> usize {
        let own = wanted.min(self.own);
        self.own -= own;
        let rest = wanted - own;
        let Some(common) = self.common.as_ref().filter(|_| rest > 0) else { return own };
        let before = common.try_update(Ordering::Relaxed, Ordering::Relaxed, |left| Some(left.saturating_sub(rest)));
        own + rest.min(before.unwrap_or_default())
    }
}

/// Keeps the beginning and the end of a stream.
pub struct Capture {
    head: Vec<u8>,
    tail: VecDeque<u8>,
    max_tail: usize,
    room: CaptureBudget,
    total: u64,
    /// Set if more than `total` was written.
    is_count_lost: bool,
}

impl Capture {
    pub const fn new(limit: usize) -> Self {
        Self::with_budget(CaptureBudget::new(limit))
    }

    pub const fn with_budget(room: CaptureBudget) -> Self {
        let max_tail = if room.own / 8 < MAX_TAIL_BYTES { room.own / 8 } else { MAX_TAIL_BYTES };
        Self { head: Vec::new(), tail: VecDeque::new(), max_tail, room, total: 0, is_count_lost: false }
    }

    pub fn push(&mut self, bytes: &[u8]) {
        self.total += bytes.len() as u64;
        let kept = self.room.take(bytes.len());
        self.head.extend_from_slice(&bytes[..kept]);
        self.tail.extend(&bytes[kept.max(bytes.len().saturating_sub(self.max_tail))..]);
        self.tail.drain(..self.tail.len().saturating_sub(self.max_tail));
    }

    /// Notes that an unknown number of bytes is missing.
    pub const fn lose_count(&mut self) {
        self.is_count_lost = true;
    }

    pub const fn is_truncated(&self) -> bool {
        self.total > self.head.len() as u64
    }

    /// Shortens output that would be several times the limit as JSON, and so too large for a result.
    fn cut_binary(&mut self) {
        let limit = self.room.limit;
        let escaped = || self.head.iter().filter(|byte| **byte < b' ' && !byte.is_ascii_whitespace()).count();
        if self.head.len() > limit / 2 && self.head.len() + escaped() * (ESCAPED_BYTES - 1) > limit.saturating_mul(4) {
            let rest = self.head.split_off(limit / ESCAPED_BYTES);
            rest.into_iter().rev().take(self.max_tail - self.tail.len()).for_each(|byte| self.tail.push_front(byte));
        }
    }

    /// Returns the text, with U+FFFD for invalid UTF-8. If bytes were dropped, a note at the end names the limit.
    pub fn into_text(mut self) -> String {
        self.cut_binary();
        let mut tail = Vec::from(std::mem::take(&mut self.tail));
        if self.total > (self.head.len() + tail.len()) as u64 {
            // The rest of a line could be the rest of a secret.
            let start = tail.iter().position(|byte| *byte == b'\n').unwrap_or(tail.len());
            tail.splice(..start, if start < tail.len() { "\n[...]" } else { "" }.bytes());
        }
        let truncated = self.is_truncated();
        self.head.extend(tail);
        let mut text = match String::from_utf8(self.head) {
            Ok(text) => text,
            Err(error) => String::from_utf8_lossy(error.as_bytes()).into_owned(),
        };
        if truncated {
            let together = if self.room.common.is_some() { " for all hosts together" } else { "" };
            let more = if self.is_count_lost { " or more" } else { "" };
            text.push_str(&format!(
                "\n[truncated: the limit runners.max_output_size is {} bytes{together}, {}{more} were written]\n",
                self.room.limit, self.total
            ));
        }
        text
    }
}

#[cfg(test)]
mod tests {
    use super::{Capture, CaptureBudget};

    #[test]
    fn the_head_is_kept_and_the_rest_counted() {
        let mut capture = Capture::new(5);
        capture.push(b"abc");
        assert!(!capture.is_truncated());
        capture.push(b"defg");
        capture.push(b"hij");
        assert_eq!(
            capture.into_text(),
            "abcde\n[truncated: the limit runners.max_output_size is 5 bytes, 10 were written]\n"
        );
    }

    #[test]
    fn hosts_share_a_limit_and_none_is_silenced() {
        let room = CaptureBudget::shared(40, 4);
        let mut captures: Vec<Capture> = (0..4).map(|_| Capture::with_budget(room.clone())).collect();
        captures[0].push(&[b'a'; 100]);
        captures[0].push(b"b");
        for capture in &mut captures[1..] {
            capture.push(b"12345");
            assert!(!capture.is_truncated());
        }
        captures[1].push(b"6");
        let kept: Vec<usize> = captures.iter().map(|capture| capture.head.len()).collect();
        assert_eq!(kept, [25, 5, 5, 5]);
        let text = captures.swap_remove(0).into_text();
        let end =
            "[truncated: the limit runners.max_output_size is 40 bytes for all hosts together, 101 were written]\n";
        assert_eq!(text, format!("{}\n{end}", "a".repeat(25)));
    }

    #[test]
    fn bytes_that_are_not_text_are_replaced() {
        let mut capture = Capture::new(100);
        capture.push(b"a\xff\xfeb\xc3\xa9");
        assert_eq!(capture.into_text(), "a\u{fffd}\u{fffd}bé");
    }
}
