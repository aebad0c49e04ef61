//! Resource ids: 24 hex digits (12 bytes), like StackStorm's ObjectIds.
//!
//! An id is either random ([`Id::fresh`]) or derived from the cause of the record ([`Id::derive`]). A step that is
//! repeated derives the same id and so finds the record that its first attempt created.

use std::fmt;
use std::str::FromStr;

use serde_with::{DeserializeFromStr, SerializeDisplay};
use sha2::{Digest, Sha256};

use crate::time::Timestamp;

/// A 12-byte id: 4 bytes of seconds since the epoch, then 8 bytes of a hash, or of microseconds and random bits.
#[derive(Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord, SerializeDisplay, DeserializeFromStr)]
pub struct Id([u8; 12]);

impl Id {
    /// Creates an id that sorts by `now`, with 44 random bits. New documents are therefore neighbours in an index by
    /// id, and a transaction changes few of its pages.
    pub fn fresh(now: Timestamp) -> Self {
        // Takes 20 bits.
        let micros = now.as_micros().rem_euclid(1_000_000).unsigned_abs();
        Self::with_time(now, ((micros << 44) | (rand::random::<u64>() >> 20)).to_be_bytes())
    }

    /// Derives the id of the record that `parts` cause: equal parts and times give equal ids.
    ///
    /// `cause_time` is the time of the cause (the scheduled time of a tick, the occurrence time of a trigger instance),
    /// never the time of the call. `kind` keeps records of different kinds apart.
    pub fn derive(kind: &str, cause_time: Timestamp, parts: &[&str]) -> Self {
        let mut hash = Sha256::new();
        hash.update((kind.len() as u64).to_be_bytes());
        hash.update(kind);
        for part in parts {
            hash.update((part.len() as u64).to_be_bytes());
            hash.update(part);
        }
        let digest = hash.finalize();
        Self::with_time(cause_time, std::array::from_fn(|at| digest[at]))
    }

    /// Returns the time that the id was created with, to the second.
    pub fn time(&self) -> Timestamp {
        let [a, b, c, d, ..] = self.0;
        Timestamp::from_micros(i64::from(u32::from_be_bytes([a, b, c, d])) * 1_000_000)
    }

    /// Returns the twelve bytes, for adapters that store ids in binary form. They sort like the text.
    pub const fn as_bytes(&self) -> &[u8; 12] {
        &self.0
    }

    pub const fn from_bytes(bytes: [u8; 12]) -> Self {
        Self(bytes)
    }

    /// Returns the first and the last id that begin with these hex digits; `None` for other texts.
    pub fn range_of_prefix(prefix: &str) -> Option<(Self, Self)> {
        Some((format!("{prefix:0<24}").parse().ok()?, format!("{prefix:f<24}").parse().ok()?))
    }

    /// Returns the id of content that is addressed by its hash.
    pub fn of_content(bytes: &[u8]) -> Self {
        let digest = Sha256::digest(bytes);
        Self(std::array::from_fn(|at| digest[at]))
    }

    fn with_time(time: Timestamp, tail: [u8; 8]) -> Self {
        let mut raw = [0; 12];
        let seconds = u32::try_from(time.as_micros() / 1_000_000).unwrap_or(0);
        raw[..4].copy_from_slice(&seconds.to_be_bytes());
        raw[4..].copy_from_slice(&tail);
        Self(raw)
    }
}

impl fmt::Display for Id {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut text = [0; 24];
        hex::encode_to_slice(self.0, &mut text).map_err(|_| fmt::Error)?;
        f.write_str(std::str::from_utf8(&text).map_err(|_| fmt::Error)?)
    }
}

impl fmt::Debug for Id {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

/// The text is not 24 hex digits.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("'{0}' is not a valid ObjectId, it must be a 12-byte input or a 24-character hex string")]
pub struct InvalidId(pub String);

impl FromStr for Id {
    type Err = InvalidId;

    fn from_str(text: &str) -> Result<Self, InvalidId> {
        let mut raw = [0; 12];
        hex::decode_to_slice(text, &mut raw).map_err(|_| InvalidId(text.to_owned()))?;
        Ok(Self(raw))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn derived_ids_depend_on_every_part_and_its_boundary() {
        let at = Timestamp::from_micros(1_700_000_000_000_000);
        let id = Id::derive("tick", at, &["ab", "c"]);
        assert_eq!(id, Id::derive("tick", at, &["ab", "c"]));
        assert_ne!(id, Id::derive("tick", at, &["a", "bc"]));
        assert_ne!(id, Id::derive("tock", at, &["ab", "c"]));
        assert!(id.to_string().starts_with("6553f100"));
        assert_eq!(id, id.to_string().parse().unwrap());
    }

    #[test]
    fn fresh_ids_differ_and_sort_by_time() {
        let fresh = |micros: i64| Id::fresh(Timestamp::from_micros(1_700_000_000_000_000 + micros));
        assert_ne!(fresh(0), fresh(0));
        assert!(fresh(0) < fresh(1) && fresh(999_998) < fresh(999_999) && fresh(999_999) < fresh(1_000_000));
        assert_eq!(fresh(999_999).time(), Timestamp::from_micros(1_700_000_000_000_000));
    }

    #[test]
    fn prefixes_stand_for_ranges_of_ids() {
        let (first, last) = Id::range_of_prefix("6553F10").unwrap();
        assert_eq!(
            (first.to_string(), last.to_string()),
            ("6553f10".to_owned() + &"0".repeat(17), "6553f10".to_owned() + &"f".repeat(17))
        );
        for text in ["xyz", "6553f1000000000000000000ff", "ä"] {
            assert_eq!(Id::range_of_prefix(text), None, "{text}");
        }
    }

    #[test]
    fn other_texts_are_refused() {
        for text in ["", "last", "6553f100", "zz53f10000000000000000zz", "6553f1000000000000000000ff"] {
            assert!(text.parse::<Id>().is_err(), "{text}");
        }
    }
}
