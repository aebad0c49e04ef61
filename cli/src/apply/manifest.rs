//! Reads and merges the files of a manifest, and uploads the directories that they name.

use std::path::{Path, PathBuf};

use api::apply::{Manifest, ManifestPack, ManifestRole};
use api::teams::Team;
use pycompat::yaml::Conversion;
use serde_json::Value;

use crate::context::{Context, load_file_with_texts};
use crate::error::{Error, Result};
use crate::packs::upload::{is_local, upload};

/// An entry of `packs` in one of the files.
struct ListedPack {
    pack: ManifestPack,
    /// The file and the index, for errors.
    place: String,
    /// Set if the source is local.
    directory: Option<PathBuf>,
}

impl ListedPack {
    fn has_source_of(&self, other: &Self) -> bool {
        let real = |path: &PathBuf| path.canonicalize().unwrap_or_else(|_| path.clone());
        match (&self.directory, &other.directory) {
            (Some(own), Some(other)) => real(own) == real(other),
            _ => self.pack.source == other.pack.source,
        }
    }

    async fn upload(self, context: &Context) -> Result<ManifestPack> {
        let Some(directory) = &self.directory else { return Ok(self.pack) };
        let invalid = |text: &str| Error::failed(format!("{}: {text}", self.place));
        if self.pack.version.is_some() {
            return Err(invalid("a directory is uploaded as it is, so it can't have a `version`"));
        }
        let source = upload(context, directory).await.map_err(|error| match error {
            Error::Failed(text) => invalid(&text),
            other => other,
        })?;
        Ok(ManifestPack { source, ..self.pack })
    }
}

/// Returns the manifest that the files make together. Later files replace packs by source, and roles and teams by name.
pub async fn load(context: &Context, paths: &[String]) -> Result<Manifest> {
    let (mut merged, mut packs, mut roles) = (Value::Null, Vec::<ListedPack>::new(), Vec::<ManifestRole>::new());
    let (mut teams, mut ssh_keys) = (Vec::<Team>::new(), Vec::new());
    for path in paths {
        let mut document = load_file_with_texts(path, may_be_text)?;
        let file = parse(document.clone()).map_err(|error| Error::failed(format!("{path}: {error}")))?;
        let base = Path::new(path).parent().unwrap_or(Path::new(""));
        let listed = file.packs.into_iter().enumerate().map(|(index, pack)| ListedPack {
            place: format!("{path}: packs[{index}]"),
            directory: is_local(&pack.source).then(|| base.join(&pack.source)),
            pack,
        });
        let listed: Vec<ListedPack> = listed.collect();
        packs.retain(|old| !listed.iter().any(|new| new.has_source_of(old)));
        packs.extend(listed);
        roles.retain(|old| file.roles.iter().all(|new| new.name != old.name));
        roles.extend(file.roles);
        teams.retain(|old| file.teams.iter().all(|new| new.name != old.name));
        teams.extend(file.teams);
        ssh_keys.extend(file.ssh_keys);
        // An empty section must not erase those of earlier files.
        if let Value::Object(sections) = &mut document {
            sections.retain(|_, section| !section.is_null());
        }
        merge(&mut merged, document);
    }
    let mut manifest = Manifest { packs: Vec::new(), roles, teams, ssh_keys, ..parse(merged).map_err(Error::failed)? };
    for pack in packs {
        manifest.packs.push(pack.upload(context).await?);
    }
    Ok(manifest)
}

/// Keys are always text. Elsewhere, `yes` and `1.50` are ordinary ways to write a boolean and a number.
fn may_be_text(conversion: &Conversion) -> bool {
    conversion.path.first().is_some_and(|section| section == "keys") || conversion.value.is_i64()
}

/// Merges mappings at any depth. Other values are replaced.
fn merge(earlier: &mut Value, later: Value) {
    match (earlier, later) {
        (Value::Object(earlier), Value::Object(later)) => {
            later.into_iter().for_each(|(name, value)| merge(earlier.entry(name).or_insert(Value::Null), value));
        }
        (earlier, later) => *earlier = later,
    }
}

fn parse(document: Value) -> std::result::Result<Manifest, String> {
    let mut sections = match document {
        Value::Object(sections) => sections,
        Value::Null => return Err("the file is empty".to_owned()),
        _ => return Err("expected a mapping with keys such as `packs`".to_owned()),
    };
    // A section whose entries are all commented out is null.
    sections.retain(|_, section| !section.is_null());
    model::input::read(&Value::Object(sections))
        .map_err(|error| model::shorten::message(&error.to_string()).into_owned())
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
            ("packs: [./shop]", "packs[0]: expected a mapping with `source`, not the string \"./shop\""),
            ("packs: [{source: a, version: 1.10}]", "packs[0].version: expected a string, not the number 1.1"),
            ("keys: {a: 1.10}", "keys.a: expected a string"),
            ("overrides: {p: {rules: {default: {}}}}", "overrides.p.rules.default: unknown field"),
        ] {
            let error = parse(text).unwrap_err();
            assert!(error.contains(expected), "{error}");
        }
        assert_eq!(parse("packs:\nkeys: {a: 1}").unwrap().keys["a"].to_string(), "1");
    }
}
