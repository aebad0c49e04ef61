//! Finds the datastore keys that routes read without `decrypt_kv`. For an encrypted key, a route then sends the ciphertext.

use std::sync::LazyLock;

use api::file_schemas::FileKind;
use domain::triggers::is_credential_header;
use domain::{Result, Services, datastore};
use model::{Route, Scope};
use regex::Regex;

use super::code;
use super::findings::{Findings, Place};
use super::report::Code;
use super::source::PackSource;

/// A key whose stored text a route inserts.
struct KeyUse {
    key: String,
    place: Place,
    is_credential: bool,
}

impl KeyUse {
    /// Gives advice on a key that may or may not be encrypted.
    fn advise(self, findings: &mut Findings) {
        if self.is_credential {
            let message = format!(
                "If the key \"{}\" is encrypted, the route sends its ciphertext. Add \"| decrypt_kv\".",
                self.key
            );
            findings.hint(Code::UndecryptedKey, self.place, message);
        }
    }
}

/// Checks a pack without an installation.
pub fn check(source: &PackSource, findings: &mut Findings) {
    uses(source).into_iter().for_each(|found| found.advise(findings));
}

/// Checks a pack against the stored keys. Findings say nothing about a key that isn't visible to their reader.
pub async fn check_stored(
    services: &Services,
    source: &PackSource,
    is_visible: impl Fn(&str) -> bool,
    findings: &mut Findings,
) -> Result<()> {
    for found in uses(source) {
        let key = &found.key;
        let stored = if is_visible(key) { datastore::get(services, Scope::System, "", key).await? } else { None };
        match stored {
            Some(pair) if pair.secret => {
                let message =
                    format!("The key \"{key}\" is encrypted, so the route sends its ciphertext. Add \"| decrypt_kv\".");
                findings.warning(Code::UndecryptedKey, found.place, message);
            }
            Some(_) => {}
            None => found.advise(findings),
        }
    }
    Ok(())
}

fn uses(source: &PackSource) -> Vec<KeyUse> {
    let mut found = Vec::new();
    for route in source.of_kind(FileKind::Route) {
        for field in Route::DESTINATIONS {
            code::each_template(&route.content[field], &route.place.at(field), &mut |text, place| {
                let name = place.path.rsplit('.').next().unwrap_or_default().to_lowercase();
                let is_credential = name == "routing_key" || is_credential_header(&name);
                for tag in code::tags(text).map(|tag| tag.as_str()) {
                    let with_place = |key: &str| KeyUse { key: key.to_owned(), place: place.word(tag), is_credential };
                    found.extend(inserted_keys(tag).into_iter().map(with_place));
                }
            });
        }
    }
    found
}

/// Returns the keys that a tag prints without decrypting them. Those that it only tests don't count.
fn inserted_keys(tag: &str) -> Vec<&str> {
    static KEY: LazyLock<Regex> = LazyLock::new(|| {
        code::pattern(r#"(?:\{\{-?|[~+])\s*st2kv\.system(?:\.([\w.]+)|\[['"]([^'"]+)['"]\])\s*(?:[|~+]|-?\}\})"#)
    });
    if !tag.starts_with("{{") || tag.contains("decrypt_kv") {
        return Vec::new();
    }
    KEY.captures_iter(tag).filter_map(|found| Some(found.get(1).or(found.get(2))?.as_str())).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_keys_that_are_printed_as_stored_count() {
        for (tag, expected) in [
            ("{{ st2kv.system.ops.token }}", &["ops.token"][..]),
            ("{{- st2kv.system['a-b'] | trim -}}", &["a-b"]),
            ("{{ 'Bearer ' ~ st2kv.system.token }}", &["token"]),
            ("{{ st2kv.system.token | decrypt_kv }}", &[]),
            ("{{ 'on' if st2kv.system.token else 'off' }}", &[]),
            ("{{ st2kv.system.token is defined }}", &[]),
            ("{% set token = '' ~ st2kv.system.token | trim %}", &[]),
        ] {
            assert_eq!(inserted_keys(tag), expected, "{tag}");
        }
    }
}
