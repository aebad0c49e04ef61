//! Symmetric encryption, compatible with Keyczar and so with StackStorm.

use aes::cipher::{BlockModeDecrypt, BlockModeEncrypt, KeyIvInit, block_padding::Pkcs7};
use aes::{Aes128, Aes192, Aes256};
use base64::Engine;
use base64::alphabet::URL_SAFE;
use base64::engine::{DecodePaddingMode, GeneralPurpose, GeneralPurposeConfig};
use hmac::{Hmac, KeyInit, Mac};
use serde_json::{Value, json};
use sha1::Sha1;
use sha2::{Digest as _, Sha512};

use super::{CryptoError, error};

const HEADER: &[u8; 5] = b"00000";
const IV_SIZE: usize = 16;
const SIGNATURE_SIZE: usize = 20;

/// URL-safe, with or without padding.
const BASE64: GeneralPurpose = GeneralPurpose::new(
    &URL_SAFE,
    GeneralPurposeConfig::new().with_encode_padding(false).with_decode_padding_mode(DecodePaddingMode::Indifferent),
);

pub struct SymmetricKey {
    aes_key: Vec<u8>,
    hmac_key: Vec<u8>,
}

impl SymmetricKey {
    /// Reads a key as StackStorm stores it.
    pub fn from_json(file: &Value) -> Result<Self, CryptoError> {
        if file.get("mode").and_then(Value::as_str).is_some_and(|mode| mode != "CBC") {
            return Err(error("the key file's mode is not CBC"));
        }
        let key = |path: &str| {
            let text = file.pointer(path).and_then(Value::as_str);
            let text: String = text.unwrap_or_default().split_whitespace().collect();
            let bytes =
                BASE64.decode(text).map_err(|_| CryptoError(format!("{path} of the key file is not base64")))?;
            if bytes.len() < 16 { Err(CryptoError(format!("{path} of the key file is too short"))) } else { Ok(bytes) }
        };
        let aes_key = key("/aesKeyString")?;
        if !matches!(aes_key.len(), 16 | 24 | 32) {
            return Err(error("the AES key must be 128, 192 or 256 bits long"));
        }
        Ok(Self { aes_key, hmac_key: key("/hmacKey/hmacKeyString")? })
    }

    /// Uses one half of the bytes for AES, and the other for signatures.
    pub fn from_bytes(bytes: &[u8; 64]) -> Self {
        let (aes_key, hmac_key) = bytes.split_at(32);
        Self { aes_key: aes_key.to_vec(), hmac_key: hmac_key.to_vec() }
    }

    /// Derives the bytes of a key for another purpose. The original key can't be computed from them.
    pub fn derive_bytes(&self, purpose: &str) -> [u8; 64] {
        Sha512::digest([purpose.as_bytes(), &self.aes_key, &self.hmac_key].concat()).into()
    }

    /// Generates a 256-bit key.
    pub fn generate() -> Value {
        let key = || BASE64.encode(rand::random::<[u8; 32]>());
        json!({
            "hmacKey": {"hmacKeyString": key(), "size": 256},
            "aesKeyString": key(),
            "mode": "CBC",
            "size": 256,
        })
    }

    /// Encrypts a text. Returns header, IV, ciphertext and signature as upper-case hex digits.
    pub fn encrypt(&self, plaintext: &str) -> Result<String, CryptoError> {
        self.encrypt_with(plaintext, rand::random())
    }

    fn encrypt_with(&self, plaintext: &str, iv: [u8; IV_SIZE]) -> Result<String, CryptoError> {
        self.encrypt_bytes(plaintext.as_bytes(), iv).map(hex::encode_upper)
    }

    /// Returns header, IV, ciphertext and signature. The IV must be random.
    pub fn encrypt_bytes(&self, plaintext: &[u8], iv: [u8; IV_SIZE]) -> Result<Vec<u8>, CryptoError> {
        let key = &self.aes_key;
        let ciphertext = match key.len() {
            16 => cbc::Encryptor::<Aes128>::new_from_slices(key, &iv)
                .map(|aes| aes.encrypt_padded_vec::<Pkcs7>(plaintext)),
            24 => cbc::Encryptor::<Aes192>::new_from_slices(key, &iv)
                .map(|aes| aes.encrypt_padded_vec::<Pkcs7>(plaintext)),
            _ => cbc::Encryptor::<Aes256>::new_from_slices(key, &iv)
                .map(|aes| aes.encrypt_padded_vec::<Pkcs7>(plaintext)),
        };
        let ciphertext = ciphertext.map_err(|_| error("the AES key has the wrong size"))?;
        let mut message = HEADER.to_vec();
        message.extend(iv);
        message.extend(ciphertext);
        let signature = self.mac(&message)?.finalize().into_bytes();
        message.extend(signature);
        Ok(message)
    }

    /// Verifies the signature, then decrypts.
    pub fn decrypt(&self, ciphertext: &str) -> Result<String, CryptoError> {
        let raw =
            hex::decode(ciphertext.trim()).map_err(|_| error("Invalid or malformed ciphertext (not hexadecimal)"))?;
        String::from_utf8(self.decrypt_bytes(&raw)?).map_err(|_| error("the plaintext is not UTF-8"))
    }

    /// Like [`Self::decrypt`], for the result of [`Self::encrypt_bytes`].
    pub fn decrypt_bytes(&self, raw: &[u8]) -> Result<Vec<u8>, CryptoError> {
        if raw.len() < HEADER.len() + IV_SIZE + SIGNATURE_SIZE + 16 {
            return Err(error("Invalid or malformed ciphertext (too short)"));
        }
        let (message, signature) = raw.split_at(raw.len() - SIGNATURE_SIZE);
        let mac = self.mac(message)?;
        mac.verify_slice(signature).map_err(|_| error("Signature did not match digest."))?;
        let (iv, body) = message[HEADER.len()..].split_at(IV_SIZE);
        let key = &self.aes_key;
        let plain = match key.len() {
            16 => cbc::Decryptor::<Aes128>::new_from_slices(key, iv)
                .ok()
                .and_then(|aes| aes.decrypt_padded_vec::<Pkcs7>(body).ok()),
            24 => cbc::Decryptor::<Aes192>::new_from_slices(key, iv)
                .ok()
                .and_then(|aes| aes.decrypt_padded_vec::<Pkcs7>(body).ok()),
            _ => cbc::Decryptor::<Aes256>::new_from_slices(key, iv)
                .ok()
                .and_then(|aes| aes.decrypt_padded_vec::<Pkcs7>(body).ok()),
        };
        plain.ok_or_else(|| error("Invalid or malformed ciphertext"))
    }

    fn mac(&self, message: &[u8]) -> Result<Hmac<Sha1>, CryptoError> {
        let mut mac = Hmac::<Sha1>::new_from_slice(&self.hmac_key).map_err(|_| error("the HMAC key is unusable"))?;
        mac.update(message);
        Ok(mac)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const KEY: &str = r#"{"hmacKey":{"hmacKeyString":"ICEiIyQlJicoKSorLC0uLzAxMjM0NTY3ODk6Ozw9Pj8","size":256},
        "aesKeyString":"AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8","mode":"CBC","size":256}"#;

    #[test]
    fn vectors() {
        let crypto = SymmetricKey::from_json(&serde_json::from_str(KEY).unwrap()).unwrap();
        let iv: [u8; 16] = std::array::from_fn(|i| 0x40 + i as u8);
        for (plain, stored) in [
            (
                "foobar",
                "3030303030404142434445464748494A4B4C4D4E4FA5D6F4C299B54930F2633879C97A8739FA95FACB517BA573FAF90CEB52DA60FA9B998218",
            ),
            (
                "",
                "3030303030404142434445464748494A4B4C4D4E4F974B412738E50F45C7F9DB25413F274B06E5907F98361D7D4A4A8AAFC04C7839CE702A88",
            ),
            (
                "0123456789abcdef",
                "3030303030404142434445464748494A4B4C4D4E4F8A61197AED35E47583ABCB122F15A14EBB0D94AEA1550FE42B3EDBA63BC2DA8B5E4DD773032ECAF40F902422A15E90EAD46ED793",
            ),
            (
                "žluťoučký",
                "3030303030404142434445464748494A4B4C4D4E4F37B461D2610472857CB644CD8D1319BC6087F1E26285EC769676809B9F8AAF01FDEF9CBE",
            ),
        ] {
            assert_eq!(crypto.encrypt_with(plain, iv).unwrap(), stored);
            assert_eq!(crypto.decrypt(stored).unwrap(), plain);
            assert_eq!(crypto.decrypt(&stored.to_lowercase()).unwrap(), plain);
        }
    }

    #[test]
    fn generated_keys_work_and_tampering_is_noticed() {
        let crypto = SymmetricKey::from_json(&SymmetricKey::generate()).unwrap();
        let secret = crypto.encrypt("hunter2").unwrap();
        assert_eq!(crypto.decrypt(&secret).unwrap(), "hunter2");
        let last = if secret.ends_with('0') { "1" } else { "0" };
        let tampered = format!("{}{last}", &secret[..secret.len() - 1]);
        assert!(crypto.decrypt(&tampered).is_err());
        assert!(crypto.decrypt("00").is_err());
        assert!(crypto.decrypt("zz").is_err());
    }
}
