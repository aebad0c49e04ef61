//! Hashes of passwords as `htpasswd`, `openssl passwd` and `mkpasswd` write them.

use md5::{Digest, Md5};
use sha_crypt::{PasswordVerifier, ShaCrypt};
use sha1::Sha1;
use subtle::ConstantTimeEq;

/// Prefixes of the hash formats that [`verify`] supports.
const KNOWN: [&str; 6] = ["$2", "$5$", "$6$", "$apr1$", "$1$", "{SHA}"];

/// Bytes of a password that SHA-crypt takes, as libxcrypt's does: its time grows with the square of them.
const MAX_SHA_CRYPT_PASSWORD: usize = 512;

/// Returns `true` if the hash is of a known kind: plain text and DES crypt aren't.
pub fn is_known(hash: &str) -> bool {
    KNOWN.iter().any(|magic| hash.starts_with(magic))
}

/// Returns `true` if the password has this hash. Hashes of unknown kinds match nothing.
pub fn verify(hash: &str, password: &str) -> bool {
    if hash.starts_with("$2") {
        // A hash that bcrypt can't read matches nothing.
        return bcrypt::verify(password, hash).unwrap_or(false);
    }
    if let Some(encoded) = hash.strip_prefix("{SHA}") {
        use base64::Engine as _;
        let digest = base64::engine::general_purpose::STANDARD.encode(Sha1::digest(password.as_bytes()));
        return digest.as_bytes().ct_eq(encoded.as_bytes()).into();
    }
    if hash.starts_with("$5$") || hash.starts_with("$6$") {
        return password.len() <= MAX_SHA_CRYPT_PASSWORD
            && ShaCrypt::default().verify_password(password.as_bytes(), hash).is_ok();
    }
    for magic in ["$apr1$", "$1$"] {
        if let Some(rest) = hash.strip_prefix(magic) {
            let salt = rest.split('$').next().unwrap_or_default();
            return md5_crypt(magic, salt, password).as_bytes().ct_eq(hash.as_bytes()).into();
        }
    }
    false
}

/// Poul-Henning Kamp's MD5-based password hash, as Apache (`$apr1$`) and crypt (`$1$`) write it.
fn md5_crypt(magic: &str, salt: &str, password: &str) -> String {
    let salt = &salt[..salt.char_indices().nth(8).map_or(salt.len(), |(i, _)| i)];
    let (key, salt_bytes) = (password.as_bytes(), salt.as_bytes());
    let inner = Md5::new().chain_update(key).chain_update(salt_bytes).chain_update(key).finalize();
    let mut outer = Md5::new().chain_update(key).chain_update(magic).chain_update(salt_bytes);
    for block in key.chunks(inner.len()) {
        outer.update(&inner[..block.len()]);
    }
    let mut bits = key.len();
    while bits > 0 {
        outer.update(if bits & 1 == 1 { &[0][..] } else { &key[..1] });
        bits >>= 1;
    }
    let mut sum = outer.finalize();
    for round in 0..1000 {
        let (first, last): (&[u8], &[u8]) = if round % 2 == 1 { (key, &sum) } else { (&sum, key) };
        let mut md5 = Md5::new().chain_update(first);
        if round % 3 != 0 {
            md5.update(salt_bytes);
        }
        if round % 7 != 0 {
            md5.update(key);
        }
        sum = md5.chain_update(last).finalize();
    }
    let mut text = format!("{magic}{salt}$");
    for [a, b, c] in [[0, 6, 12], [1, 7, 13], [2, 8, 14], [3, 9, 15], [4, 10, 5]] {
        let triple = u32::from(sum[a]) << 16 | u32::from(sum[b]) << 8 | u32::from(sum[c]);
        to_64(triple, 4, &mut text);
    }
    to_64(u32::from(sum[11]), 2, &mut text);
    text
}

fn to_64(mut value: u32, digits: usize, out: &mut String) {
    const ALPHABET: &[u8; 64] = b"./0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";
    for _ in 0..digits {
        out.push(char::from(ALPHABET[(value & 63) as usize]));
        value >>= 6;
    }
}

#[cfg(test)]
mod tests {
    use std::time::{Duration, Instant};

    use super::*;

    /// The hashes come from `openssl passwd`.
    #[test]
    fn known_hashes() {
        assert!(verify("$apr1$saltsalt$r/QcFGT5pNL28bNkeDMHR.", "hunter2"));
        assert!(!verify("$apr1$saltsalt$r/QcFGT5pNL28bNkeDMHR.", "hunter3"));
        assert!(verify("$1$abc$p1vuYbr2s1geoZa/eNVtW/", "a longer pässword, over sixteen"));
        assert!(verify("$apr1$x$tMwYqBfQwi3FYAr0aJc8M/", ""));
        assert!(verify("{SHA}W6ph5Mm5Pz8GgiULbPgzG37mj9g=", "password"));
        assert!(!verify("{SHA}W6ph5Mm5Pz8GgiULbPgzG37mj9g=", "Password"));
        let sha256 = "$5$saltsalt$OIdfjX.u4Y3SJ4I2bX8w5BMf1VAUhHABNUirScDzZi3";
        let sha512 = "$6$rounds=10000$salt$5rzcwbBkvbMJcaJL7p8J2tl2g2ywIGBls4UWbqWUZtKlexFqZi5C.eNVM0JuPreRSOsReODE1mlOtG\
                      rasGb//1";
        for hash in [sha256, sha512] {
            assert!(verify(hash, "hunter2") && !verify(hash, "hunter3"), "{hash}");
            // Minutes, if it were hashed.
            let begin = Instant::now();
            assert!(!verify(hash, &"x".repeat(300_000)) && begin.elapsed() < Duration::from_secs(5), "{hash}");
        }
        assert!(!verify("$6$saltsalt$", "") && !verify("$6$", ""));
        assert!(!verify("plain", "plain") && !is_known("plain"));
        assert!(!verify("$2y$05$short", "x"));
        assert!(!verify("", ""));
    }
}
