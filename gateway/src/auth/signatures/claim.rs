//! Verification of an HMAC over a request's body.

use std::time::Duration;

use chrono::NaiveDateTime;
use hmac::{Hmac, KeyInit, Mac};
use model::Timestamp;
use model::trigger::webhook::SignatureAlgorithm;
use sha1::Sha1;
use sha2::{Digest, Sha256, Sha512};
use subtle::ConstantTimeEq;

/// Maximum difference between a signed timestamp and the node's clock.
const MAX_CLOCK_SKEW: Duration = Duration::from_secs(300);
/// Smallest timestamp that counts as milliseconds: the year 1973, or 5138 in seconds.
const MIN_MILLISECONDS: i64 = 100_000_000_000;

#[derive(Debug, thiserror::Error)]
pub enum SignatureError {
    #[error("The header {0} is missing or malformed.")]
    Header(String),
    #[error("The signature doesn't match the body and the webhook's secret.")]
    WrongSignature,
    #[error("The token doesn't match the webhook's secret.")]
    WrongToken,
    #[error("The signed timestamp is not within {} seconds of the server's time.", MAX_CLOCK_SKEW.as_secs())]
    Expired,
    #[error("The signed timestamp is neither ISO 8601 nor seconds or milliseconds since 1970.")]
    TimestampFormat,
}

/// The signatures of a request, with what they claim to cover.
#[derive(Debug)]
pub struct Claim<'a> {
    pub algorithm: SignatureAlgorithm,
    /// Text that is signed in front of the body.
    pub preamble: String,
    /// Time of signing, as the preamble contains it.
    pub timestamp: Option<&'a str>,
    /// Decoded signatures, of which one must be right.
    pub signatures: Vec<Vec<u8>>,
}

impl Claim<'_> {
    /// Checks that one of the keys made one of the signatures, and that the timestamp is recent.
    pub fn verify(
        &self,
        mut keys: impl Iterator<Item = Vec<u8>>,
        body: &[u8],
        now: Timestamp,
    ) -> Result<(), SignatureError> {
        if let Some(text) = self.timestamp {
            let signed_at = unix_seconds(text).ok_or(SignatureError::TimestampFormat)?;
            if signed_at.abs_diff(now.to_datetime().timestamp()) > MAX_CLOCK_SKEW.as_secs() {
                return Err(SignatureError::Expired);
            }
        }
        let is_valid = keys.any(|key| match self.algorithm {
            SignatureAlgorithm::Sha1 => self.is_signed_with::<Hmac<Sha1>>(&key, body),
            SignatureAlgorithm::Sha256 => self.is_signed_with::<Hmac<Sha256>>(&key, body),
            SignatureAlgorithm::Sha512 => self.is_signed_with::<Hmac<Sha512>>(&key, body),
        });
        if is_valid { Ok(()) } else { Err(SignatureError::WrongSignature) }
    }

    fn is_signed_with<M: Mac + KeyInit>(&self, key: &[u8], body: &[u8]) -> bool {
        M::new_from_slice(key).is_ok_and(|mac| {
            let expected = mac.chain_update(&self.preamble).chain_update(body).finalize().into_bytes();
            self.signatures.iter().any(|signature| signature.ct_eq(&expected).into())
        })
    }

    /// Returns a hash of the signed text, if that has a timestamp. Without one, separate events may have the same text.
    pub fn fingerprint(&self, body: &[u8]) -> Option<String> {
        self.timestamp.map(|_| hex::encode(Sha256::new_with_prefix(&self.preamble).chain_update(body).finalize()))
    }
}

fn unix_seconds(text: &str) -> Option<i64> {
    let whole = text.split_once('.').filter(|(_, fraction)| fraction.bytes().all(|digit| digit.is_ascii_digit()));
    let basic = || NaiveDateTime::parse_from_str(text, "%Y%m%dT%H%M%SZ").ok().map(|time| time.and_utc());
    match whole.map_or(text, |(whole, _)| whole).parse::<i64>() {
        Ok(milliseconds @ MIN_MILLISECONDS..) => Some(milliseconds / 1000),
        Ok(seconds) => Some(seconds),
        Err(_) => {
            Timestamp::parse_lenient(text).map(Timestamp::to_datetime).or_else(basic).map(|time| time.timestamp())
        }
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn signed_times_have_several_forms() {
        for text in ["1798669688", "1798669688.93", "1798669688939", "2026-12-30T22:28:08.9Z", "20261230T222808Z"] {
            assert_eq!(super::unix_seconds(text), Some(1_798_669_688), "{text}");
        }
        assert_eq!(super::unix_seconds("1798669688.x"), None);
    }
}
