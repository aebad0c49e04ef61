//! An operator's choice of the interpreter and the packages of one pack.

use std::collections::BTreeSet;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::resource::id::Id;
use crate::secrets::url_mask;

const MAX_REQUIREMENTS: usize = 100;
const MAX_TEXT_BYTES: usize = 1000;

/// How a pack's virtualenv differs from its `requirements.txt` on the node's Python.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PythonSettings {
    /// Interpreter of the pack: an absolute path, or a name in each node's `PATH`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub python: Option<String>,
    /// Requirements such as `lxml>=5`. Each replaces the pack's own for that package, or is added.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub override_requirements: Vec<String>,
    /// Names of packages to drop from the pack's requirements.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub exclude_requirements: Vec<String>,
}

#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum PythonSettingsError {
    #[error("python: {0:?} is neither an absolute path nor the name of a program, such as python3.9")]
    Interpreter(String),
    #[error("override_requirements: {0:?} is not a package name with optional versions, such as lxml>=5")]
    Override(String),
    #[error("override_requirements: URLs are stored and shown, so they can't have credentials or a query")]
    Credentials,
    #[error("exclude_requirements: {0:?} is not a package name")]
    Exclusion(String),
    #[error("exclude_requirements: {0:?} is also overridden")]
    Contradiction(String),
    #[error("at most {MAX_REQUIREMENTS} requirements can be overridden or excluded")]
    TooMany,
}

impl PythonSettings {
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// Returns the first mistake.
    pub fn check(&self) -> Result<(), PythonSettingsError> {
        let is_line = |text: &str| (1..=MAX_TEXT_BYTES).contains(&text.len()) && !text.contains(char::is_control);
        if self.override_requirements.len() + self.exclude_requirements.len() > MAX_REQUIREMENTS {
            return Err(PythonSettingsError::TooMany);
        }
        if let Some(python) = &self.python
            && (!is_line(python) || python.starts_with('-') || python.find('/').is_some_and(|at| at > 0))
        {
            return Err(PythonSettingsError::Interpreter(python.clone()));
        }
        for requirement in &self.override_requirements {
            if url_mask::mask_credentials(requirement) != *requirement {
                return Err(PythonSettingsError::Credentials);
            }
            if !is_line(requirement) || package_name(requirement).is_none() {
                return Err(PythonSettingsError::Override(requirement.clone()));
            }
        }
        for name in &self.exclude_requirements {
            let package = package_name(name);
            if !is_line(name) || package.is_none() || !name.chars().all(is_name_character) {
                return Err(PythonSettingsError::Exclusion(name.clone()));
            }
            if self.override_requirements.iter().any(|requirement| package_name(requirement) == package) {
                return Err(PythonSettingsError::Contradiction(name.clone()));
            }
        }
        Ok(())
    }

    /// Returns the packages for which the pack's own requirements don't apply.
    pub fn packages(&self) -> BTreeSet<String> {
        let named = self.override_requirements.iter().chain(&self.exclude_requirements);
        named.filter_map(|requirement| package_name(requirement)).collect()
    }

    /// Adds later settings, which take precedence for the interpreter and for each package that they name.
    #[must_use]
    pub fn merge(self, later: &Self) -> Self {
        let replaced = later.packages();
        let merge = |mut list: Vec<String>, added: &[String]| {
            list.retain(|old| package_name(old).is_none_or(|name| !replaced.contains(&name)));
            Vec::from_iter(list.into_iter().chain(added.iter().cloned()).collect::<BTreeSet<_>>())
        };
        Self {
            python: later.python.clone().or(self.python),
            override_requirements: merge(self.override_requirements, &later.override_requirements),
            exclude_requirements: merge(self.exclude_requirements, &later.exclude_requirements),
        }
    }

    /// Returns a hash of the settings; an empty text if there are none.
    pub fn fingerprint(&self) -> String {
        let (overrides, exclusions) = (self.override_requirements.join("\n"), self.exclude_requirements.join("\n"));
        let text = format!("{}\0{overrides}\0{exclusions}", self.python.as_deref().unwrap_or_default());
        if self.is_empty() { String::new() } else { Id::of_content(text.as_bytes()).to_string() }
    }

    /// Returns the options of `st2 pack install` that give these settings, quoted for a shell.
    pub fn to_options(&self) -> String {
        let python = self.python.iter().map(|value| ("--python", value));
        let overrides = self.override_requirements.iter().map(|value| ("--override-requirement", value));
        let exclusions = self.exclude_requirements.iter().map(|value| ("--exclude-requirement", value));
        let options = python.chain(overrides).chain(exclusions);
        Vec::from_iter(options.map(|(option, value)| format!("{option} {}", pycompat::shell::quote(value)))).join(" ")
    }
}

const fn is_name_character(character: char) -> bool {
    character.is_ascii_alphanumeric() || matches!(character, '-' | '_' | '.')
}

/// Returns the normalized name with which a requirement starts; `None` for options, paths and URLs.
pub fn package_name(requirement: &str) -> Option<String> {
    let (name, rest) = requirement.split_at(requirement.find(|c| !is_name_character(c)).unwrap_or(requirement.len()));
    let is_name = name.starts_with(|c: char| c.is_ascii_alphanumeric())
        && rest.trim_start().chars().next().is_none_or(|next| "<>=!~[(;@".contains(next));
    let words = name.split(['-', '_', '.']).filter(|word| !word.is_empty());
    is_name.then(|| Vec::from_iter(words).join("-").to_ascii_lowercase())
}
