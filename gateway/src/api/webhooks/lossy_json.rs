//! JSON of senders that shorten texts by UTF-16 units, and so cut an emoji in half.

use http::StatusCode;
use model::Json;
use serde_json::Value;

use crate::http::{Result, body};

const REPLACEMENT: &[u8] = br"\ufffd";
const ESCAPE_BYTES: usize = REPLACEMENT.len();

/// Like [`body::json`], but reads the escape of an unpaired surrogate as U+FFFD.
pub fn parse(bytes: &[u8]) -> Result<Value> {
    repairing(bytes, body::json)
}

/// Like [`parse`], but a large event stays unparsed.
pub fn event(bytes: &[u8]) -> Result<Json> {
    repairing(bytes, body::event)
}

fn repairing<T>(bytes: &[u8], parse: fn(&[u8]) -> Result<T>) -> Result<T> {
    parse(bytes).or_else(|error| {
        if error.status != StatusCode::BAD_REQUEST || next_unpaired(bytes, 0).is_none() {
            return Err(error);
        }
        budget::charge(bytes.len()).map_err(body::over)?;
        let (mut repaired, mut from) = (bytes.to_vec(), 0);
        while let Some(at) = next_unpaired(bytes, from) {
            from = at + ESCAPE_BYTES;
            repaired[at..from].copy_from_slice(REPLACEMENT);
        }
        parse(&repaired)
    })
}

fn next_unpaired(bytes: &[u8], mut at: usize) -> Option<usize> {
    let unit = |at: usize| {
        let digits = bytes.get(at..at + ESCAPE_BYTES)?.strip_prefix(br"\u")?;
        u16::from_str_radix(str::from_utf8(digits).ok()?, 16).ok()
    };
    loop {
        at += bytes.get(at..)?.iter().position(|byte| *byte == b'\\')?;
        at += match (unit(at), unit(at + ESCAPE_BYTES)) {
            (Some(0xd800..=0xdbff), Some(0xdc00..=0xdfff)) => 2 * ESCAPE_BYTES,
            (Some(0xd800..=0xdfff), _) => return Some(at),
            _ => 2,
        };
    }
}
