//! The keys of the pack's configuration that a workflow reads with `config()`.

use std::sync::LazyLock;

use regex::Regex;
use serde_json::Value;

use crate::lint::code::{self, KeyAccess};
use crate::lint::findings::{Findings, Place};
use crate::lint::known::Known;
use crate::lint::templates::check_config_key;

#[derive(Debug)]
pub struct ConfigRead {
    key: String,
    is_optional: bool,
    place: Place,
}

impl ConfigRead {
    /// Returns the key, unless the expression allows it to be missing.
    pub fn required_key(&self) -> Option<&str> {
        (!self.is_optional).then_some(&self.key)
    }
}

/// Finds `config(key)`, `config().key` and similar forms. Only YAQL takes a bare word for a string.
pub fn find(document: &Value, file: &Place) -> Vec<ConfigRead> {
    static CALL: LazyLock<Regex> = LazyLock::new(|| code::pattern(r#"[^\w.'"]config\( *(['"]?)(\w+)['"]? *\)"#));
    let mut reads = Vec::new();
    code::each_template(document, file, &mut |text, place| {
        for tag in code::tags(text).map(|tag| tag.as_str()).filter(|_| !place.path.ends_with("description")) {
            let is_guarded = ["default", "defined", "if "].iter().any(|guard| tag.contains(guard));
            let named = CALL.captures_iter(tag).filter(|call| tag.starts_with("<%") || !call[1].is_empty());
            let named = named.filter_map(|call| Some(KeyAccess { key: call.get(2)?.as_str(), is_optional: false }));
            reads.extend(named.chain(code::keys(tag, "config()")).map(|access| ConfigRead {
                key: access.key.to_owned(),
                is_optional: access.is_optional || is_guarded,
                place: place.word(access.key),
            }));
        }
    });
    reads
}

pub fn check(reads: &[ConfigRead], pack: &str, known: &Known, findings: &mut Findings) {
    let Some(declared) = known.packs.get(pack).and_then(|pack| pack.config_keys.as_ref()) else { return };
    for ConfigRead { key, is_optional, place } in reads {
        check_config_key(&KeyAccess { key, is_optional: *is_optional }, place.clone(), pack, declared, findings);
    }
}
