//! Reads a manifest, and uploads the directories that it names.

use std::path::Path;

use api::apply::Manifest;
use serde_json::Value;

use crate::context::{Context, load_file};
use crate::error::{Error, Result};
use crate::packs::upload::{is_local, upload};

pub async fn load(context: &Context, path: &str) -> Result<Manifest> {
    let mut manifest = parse(load_file(path)?).map_err(|error| Error::failed(format!("{path}: {error}")))?;
    let base = Path::new(path).parent().unwrap_or(Path::new(""));
    for (index, pack) in manifest.packs.iter_mut().enumerate().filter(|(_, pack)| is_local(&pack.source)) {
        let invalid = |text: &str| Error::failed(format!("{path}: packs[{index}]: {text}"));
        if pack.version.is_some() {
            return Err(invalid("a directory is uploaded as it is, so it can't have a `version`"));
        }
        pack.source = upload(context, &base.join(&pack.source)).await.map_err(|error| match error {
            Error::Failed(text) => invalid(&text),
            other => other,
        })?;
    }
    Ok(manifest)
}

fn parse(document: Value) -> std::result::Result<Manifest, String> {
    let mut sections = match document {
        Value::Object(sections) => sections,
        Value::Null => return Err("the file is empty".to_owned()),
        _ => return Err("expected a mapping with keys such as `packs`".to_owned()),
    };
    // A section whose entries are all commented out is null.
    sections.retain(|_, section| !section.is_null());
    serde_path_to_error::deserialize(Value::Object(sections)).map_err(|error| error.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn errors_name_the_key() {
        let parse = |text| parse(pycompat::yaml::load(text).unwrap());
        for (text, expected) in [
            ("# nothing", "the file is empty"),
            ("- source: ./shop", "expected a mapping"),
            ("pack: []", "unknown field `pack`, expected one of `name`, `packs`"),
            ("packs: [./shop]", "packs[0]: invalid type: string \"./shop\", expected a mapping with `source`"),
            ("packs: [{source: a, version: 1.10}]", "packs[0].version: invalid type"),
            ("keys: {a: 1.10}", "keys.a: expected a string"),
            ("overrides: {p: {rules: {default: {}}}}", "overrides.p.rules.default: unknown field"),
        ] {
            let error = parse(text).unwrap_err();
            assert!(error.contains(expected), "{error}");
        }
        assert_eq!(parse("packs:\nkeys: {a: 1}").unwrap().keys["a"].to_string(), "1");
    }
}
