//! A node's file of overrides. All functions block.

use std::io;
use std::path::Path;

use domain::{DomainError, Result};
use model::Id;
use model::pack::overrides::{GLOBAL, KindOverrides, Override, OverrideValues};
use pycompat::yaml;
use serde_json::{Value, json};

use crate::pack_dir::read_object;
use crate::registration::synced_file::{Mark, SyncedFile};

#[derive(Debug)]
pub struct OverrideFile {
    pack: String,
    file: SyncedFile,
}

/// Content of a file that was created, changed or deleted on this node.
#[derive(Debug, Clone)]
pub struct Edit {
    pub pack: String,
    pub values: OverrideValues,
    /// Hash of the file; `None` if it was deleted.
    file: Option<Id>,
}

fn hash(values: &OverrideValues) -> Id {
    Id::of_content(json!(values).to_string().as_bytes())
}

impl OverrideFile {
    pub fn new(base_path: &Path, pack: &str) -> Self {
        Self { pack: pack.to_owned(), file: SyncedFile::new(&base_path.join("overrides"), pack) }
    }

    /// Returns the file's content, unless it is a copy of what is or was stored.
    pub fn read_edit(&self, is_stored: bool) -> Result<Option<Edit>> {
        let file = self.file.hash().map_err(|error| self.invalid(&error))?;
        if file == self.file.mark().filter(|_| is_stored).map(|mark| mark.file) {
            return Ok(None);
        }
        let values = if file.is_some() { self.parse()? } else { OverrideValues::default() };
        Ok(Some(Edit { pack: self.pack.clone(), values, file }))
    }

    pub fn mark_stored(&self, edit: &Edit) -> io::Result<()> {
        self.file.set_mark(edit.file.map(|file| Mark { values: hash(&edit.values), file }))
    }

    /// Writes the stored values to the file, unless it was edited.
    pub fn update(&self, stored: &OverrideValues) -> io::Result<()> {
        let (values, mark) = (hash(stored), self.file.mark());
        if mark.is_some_and(|mark| mark.values == values) {
            return Ok(());
        }
        match self.file.hash()? {
            Some(file) if mark.is_none_or(|mark| mark.file != file) => {
                // The same file may have been put on every node. It follows the store from now on.
                let is_same = budget::wait::compute_blocking(|| self.parse()).is_ok_and(|own| own == *stored);
                if is_same { self.file.set_mark(Some(Mark { values, file })) } else { Ok(()) }
            }
            _ if stored.is_empty() => self.file.remove(),
            _ => self.file.write(&yaml::dump_unicode(&json!(stored)), values, 0o644),
        }
    }

    /// Reads the file as StackStorm does, which ignores unknown keys outside of the settings.
    fn parse(&self) -> Result<OverrideValues> {
        let content = read_object(self.file.path()).map_err(|error| self.invalid(&error))?;
        let kind = |name: &str| content.get(name).map(|kind| self.parse_kind(kind)).transpose();
        Ok(OverrideValues {
            actions: kind("actions")?,
            aliases: kind("aliases")?,
            rules: kind("rules")?,
            sensors: kind("sensors")?,
        })
    }

    fn parse_kind(&self, kind: &Value) -> Result<KindOverrides> {
        let mut parsed = KindOverrides { defaults: self.parse_setting(&kind["defaults"])?, ..KindOverrides::default() };
        for (name, setting) in kind["exceptions"].as_object().filter(|_| self.pack != GLOBAL).into_iter().flatten() {
            parsed.exceptions.extend(self.parse_setting(setting)?.map(|setting| (name.clone(), setting)));
        }
        Ok(parsed)
    }

    fn parse_setting(&self, setting: &Value) -> Result<Option<Override>> {
        let mut parsed = None;
        for (key, value) in setting.as_object().into_iter().flatten() {
            let ("enabled", &Value::Bool(enabled)) = (key.as_str(), value) else {
                let text = format!("Override attempted with invalid default key {key} in pack {}", self.pack);
                return Err(self.invalid(&text));
            };
            parsed = Some(Override { enabled });
        }
        Ok(parsed)
    }

    fn invalid(&self, error: &dyn std::fmt::Display) -> DomainError {
        DomainError::Invalid(format!("overrides/{}.yaml: {error}", self.pack))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rules(enabled: bool) -> OverrideValues {
        serde_json::from_value(json!({"rules": {"defaults": {"enabled": enabled}}})).unwrap()
    }

    #[test]
    fn file_follows_the_store_unless_it_was_edited() {
        let dir = tempfile::tempdir().unwrap();
        let (file, path) = (OverrideFile::new(dir.path(), "p"), dir.path().join("overrides/p.yaml"));
        let edit = || file.read_edit(true).unwrap().map(|edit| edit.values);
        file.update(&rules(false)).unwrap();
        assert_eq!((file.parse().unwrap(), edit()), (rules(false), None));

        std::fs::write(&path, "rules: {defaults: {enabled: true}}\nnote: ignored").unwrap();
        file.update(&OverrideValues::default()).unwrap();
        assert_eq!(edit(), Some(rules(true)));
        // Another node has registered the same edit.
        file.update(&rules(true)).unwrap();
        assert_eq!(edit(), None);
        file.update(&OverrideValues::default()).unwrap();
        assert_eq!((path.exists(), edit()), (false, None));

        file.update(&rules(false)).unwrap();
        std::fs::remove_file(&path).unwrap();
        file.update(&rules(false)).unwrap();
        assert_eq!(edit(), Some(OverrideValues::default()));

        std::fs::write(&path, "actions: {defaults: {colour: red}}").unwrap();
        assert!(file.read_edit(true).unwrap_err().to_string().contains("colour"));
    }
}
