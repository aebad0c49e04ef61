//! Secret settings of packs in the form `${encrypted:HEX}`, which they have both in the store and in their files.
//!
//! The plaintext is the JSON `["setting", PACK, VALUE]`, so a configuration decrypts neither another pack's settings nor the
//! datastore's secrets.

use model::schema::MASK;
use model::{Object, has_text};
use serde_json::{Value, json};

use super::crypto::Crypto;
use super::external_secrets::has_reference;
use crate::{DomainError, Result, Services};

const PREFIX: &str = "${encrypted:";
const PURPOSE: &str = "setting";

fn ciphertext(text: &str) -> Option<&str> {
    text.strip_prefix(PREFIX)?.strip_suffix('}').filter(|hex| hex.bytes().all(|byte| byte.is_ascii_hexdigit()))
}

fn seal(crypto: &Crypto, plaintext: &str) -> Result<Value> {
    Ok(format!("{PREFIX}{}}}", crypto.encrypt(plaintext).map_err(DomainError::invalid)?).into())
}

/// Returns `true` if a value is encrypted, or has a part that is.
pub fn occurs_in(value: &Value) -> bool {
    has_text(value, &|text| ciphertext(text).is_some())
}

/// Encrypts the texts and numbers of a value that are hidden in its `masked` form. References to the datastore and to
/// external secrets stay as they are.
pub fn encrypt(crypto: &Crypto, pack: &str, value: &mut Value, masked: &Value) -> Result<()> {
    let is_secret = masked == MASK;
    match value {
        Value::Object(members) => members.iter_mut().try_for_each(|(name, member)| {
            encrypt(crypto, pack, member, if is_secret { masked } else { &masked[name] })
        }),
        Value::Array(items) => items
            .iter_mut()
            .enumerate()
            .try_for_each(|(at, item)| encrypt(crypto, pack, item, if is_secret { masked } else { &masked[at] })),
        Value::Null | Value::Bool(_) => Ok(()),
        Value::String(_) | Value::Number(_) => {
            let reads_key = has_text(value, &|text| expr::may_read(text, "st2kv"));
            if is_secret && *value != "" && !reads_key && !has_reference(value) && !occurs_in(value) {
                *value = seal(crypto, &json!([PURPOSE, pack, value]).to_string())?;
            }
            Ok(())
        }
    }
}

/// Returns the value of the setting at `path` in plaintext.
pub fn decrypt(services: &Services, pack: &str, path: &str, mut value: Value) -> Result<Value> {
    change_each(&mut value, &mut |ciphertext| {
        let text = services.crypto.as_ref().and_then(|crypto| crypto.decrypt(ciphertext).ok());
        match text.and_then(|text| serde_json::from_str::<(String, String, Value)>(&text).ok()) {
            Some((purpose, owner, value)) if purpose == PURPOSE && owner == pack => Ok(Some(value)),
            _ => Err(DomainError::Invalid(format!(
                "The setting \"{path}\" of pack \"{pack}\" was encrypted with another key, or for another pack. Enter its \
                 value again."
            ))),
        }
    })?;
    Ok(value)
}

/// Returns a configuration in plaintext. A setting that can't be decrypted stays as it is, so that it can be replaced.
pub fn decrypt_all(services: &Services, pack: &str, values: Object) -> Object {
    let open = |(name, value): (String, Value)| {
        let value = decrypt(services, pack, &name, value.clone()).unwrap_or(value);
        (name, value)
    };
    values.into_iter().map(open).collect()
}

/// Encrypts with the current key what a former one has encrypted.
pub(crate) fn renew(crypto: &Crypto, value: &mut Value) -> Result<()> {
    change_each(value, &mut |ciphertext| {
        let text = crypto.decrypt(ciphertext).ok().filter(|_| !crypto.is_current(ciphertext));
        text.map(|text| seal(crypto, &text)).transpose()
    })
}

/// Replaces each encrypted part for which `change` returns a value.
fn change_each(value: &mut Value, change: &mut dyn FnMut(&str) -> Result<Option<Value>>) -> Result<()> {
    match value {
        Value::Object(members) => members.values_mut().try_for_each(|member| change_each(member, change)),
        Value::Array(items) => items.iter_mut().try_for_each(|item| change_each(item, change)),
        _ => {
            if let Some(changed) = value.as_str().and_then(ciphertext).map(change).transpose()?.flatten() {
                *value = changed;
            }
            Ok(())
        }
    }
}
