//! Random tokens that start with the same stem, so that one entry of [`SecretTexts`](super::masking::SecretTexts) masks
//! any number of them. That entry is the stem, filled up with wildcards.
//!
//! The stem grants nothing: each token has 144 random bits of its own.

use base64::Engine;
use base64::engine::general_purpose::STANDARD_NO_PAD;

/// Lengths in hexadecimal digits. They are multiples of 3, so the base64 of a token starts with that of its stem.
const STEM_LENGTH: usize = 12;
const TOKEN_LENGTH: usize = 48;
const WILDCARD: char = '?';

/// Returns a new token of the family of `relative`, or else of a new family.
pub(crate) fn generate(relative: Option<&str>) -> String {
    let mut token = hex::encode(rand::random::<[u8; TOKEN_LENGTH / 2]>());
    if let Some(stem) = relative.and_then(|relative| relative.get(..STEM_LENGTH)) {
        token.replace_range(..STEM_LENGTH, stem);
    }
    token
}

/// Returns the secret text that masks a token and the rest of its family.
pub(crate) fn pattern(token: &str) -> String {
    token.chars().take(STEM_LENGTH).chain(std::iter::repeat(WILDCARD)).take(TOKEN_LENGTH).collect()
}

/// For a [`pattern`], returns the start and the length of its tokens, plain and as base64. Both forms have only letters and
/// digits, which no quoting changes.
pub(super) fn stems(text: &str) -> Option<[(String, usize); 2]> {
    let stem = text.trim_end_matches(WILDCARD);
    let is_pattern =
        text.len() == TOKEN_LENGTH && stem.len() == STEM_LENGTH && stem.bytes().all(|byte| byte.is_ascii_hexdigit());
    is_pattern.then(|| [(stem.to_owned(), TOKEN_LENGTH), (STANDARD_NO_PAD.encode(stem), TOKEN_LENGTH / 3 * 4)])
}
