//! Decryption of private keys in the traditional PEM format, which `openssl` and older versions of `ssh-keygen` write.

use aes::cipher::{BlockModeDecrypt as _, KeyIvInit as _, block_padding::Pkcs7};
use aes::{Aes128, Aes192, Aes256};
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use des::TdesEde3;
use md5::{Digest as _, Md5};

/// Header line with the cipher and the initialization vector.
const HEADER: &str = "DEK-Info:";

/// Returns the key as a PEM text without encryption. `None` if the passphrase is wrong or the cipher isn't supported.
pub fn decrypt(text: &str, passphrase: &str) -> Option<String> {
    let mut lines = text.lines().map(str::trim).skip_while(|line| !line.starts_with("-----BEGIN "));
    let begin = lines.next()?;
    let (cipher, iv) = lines.find_map(|line| line.strip_prefix(HEADER))?.trim().split_once(',')?;
    let iv = hex(iv)?;
    let body: String = lines.take_while(|line| !line.starts_with("-----END ")).collect();
    let body = BASE64_STANDARD.decode(body).ok()?;
    let key = |size| derive_key(passphrase.as_bytes(), &iv, size);
    macro_rules! decrypt {
        ($cipher:ty, $size:literal) => {
            cbc::Decryptor::<$cipher>::new_from_slices(&key($size)?, &iv).ok()?.decrypt_padded_vec::<Pkcs7>(&body)
        };
    }
    let plain = match cipher {
        "AES-128-CBC" => decrypt!(Aes128, 16),
        "AES-192-CBC" => decrypt!(Aes192, 24),
        "AES-256-CBC" => decrypt!(Aes256, 32),
        "DES-EDE3-CBC" => decrypt!(TdesEde3, 24),
        _ => return None,
    };
    Some(format!("{begin}\n{}\n{}\n", BASE64_STANDARD.encode(plain.ok()?), begin.replacen("BEGIN", "END", 1)))
}

/// OpenSSL's derivation: each MD5 hash covers the one before, the passphrase, and the first 8 bytes of the vector.
fn derive_key(passphrase: &[u8], iv: &[u8], size: usize) -> Option<Vec<u8>> {
    let salt = iv.get(..8)?;
    let mut key = Vec::new();
    let mut last = Vec::new();
    while key.len() < size {
        last = Md5::new().chain_update(&last).chain_update(passphrase).chain_update(salt).finalize().to_vec();
        key.extend_from_slice(&last);
    }
    key.truncate(size);
    Some(key)
}

fn hex(text: &str) -> Option<Vec<u8>> {
    (0..text.len()).step_by(2).map(|at| u8::from_str_radix(text.get(at..at + 2)?, 16).ok()).collect()
}
