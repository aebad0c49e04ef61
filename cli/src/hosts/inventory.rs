//! The hosts of an Ansible inventory, under names that Squall accepts.

use std::collections::BTreeMap;

use api::hosts::HostSettings;
use model::Id;
use model::execution::hosts::host_key;
use model::host::is_name;
use serde::Deserialize;
use unicode_normalization::UnicodeNormalization as _;
use unicode_normalization::char::is_combining_mark;

/// The part of a name that is kept before its digest.
const MAX_STEM_BYTES: usize = 180;
const DIGEST_CHARS: usize = 8;

/// The result of `core.inventory`.
#[derive(Deserialize)]
pub struct Inventory {
    /// The hosts that match the pattern, and are reached over SSH.
    pub settings: BTreeMap<String, HostSettings>,
    /// Nodes before 0.6.0 don't report it.
    pub listed: Option<Listed>,
}

/// All names in an inventory, whatever the pattern is.
#[derive(Deserialize)]
pub struct Listed {
    pub hosts: Vec<String>,
    pub groups: Vec<String>,
}

/// The names of an inventory's hosts, or those of its groups.
pub struct Names {
    kind: Kind,
    /// The inventory's names by the key of the valid name that they become.
    origins: BTreeMap<String, Vec<String>>,
}

#[derive(Clone, Copy)]
pub enum Kind {
    Host,
    Group,
}

impl Names {
    pub fn new<'a>(kind: Kind, names: impl Iterator<Item = &'a String>) -> Self {
        let mut origins = BTreeMap::<_, Vec<_>>::new();
        for name in names {
            let same = origins.entry(kind.key(&kind.valid_name(name))).or_default();
            if !same.contains(name) {
                same.push(name.clone());
            }
        }
        Self { kind, origins }
    }

    /// Returns the valid name for a name in the inventory. Fails if the name has to change and would then collide with
    /// another one, because rights are granted by name.
    pub fn translate(&self, name: &str) -> Result<String, String> {
        let valid = self.kind.valid_name(name);
        let others = self.origins.get(&self.kind.key(&valid)).into_iter().flatten();
        match others.filter(|_| valid != name).find(|other| *other != name) {
            Some(other) => {
                Err(format!("it would get the same name as {other:?}. Rename one of them in the inventory."))
            }
            None => Ok(valid),
        }
    }

    /// If the inventory has this valid name, returns another of its names that would become the same.
    pub fn rival(&self, valid: &str) -> Option<&String> {
        let origins = self.origins.get(&self.kind.key(valid))?;
        let is_rival = |other: &&String| *other != valid && !is_name(other);
        origins.iter().find(is_rival).filter(|_| origins.iter().any(|name| name == valid))
    }

    /// Returns `true` if the inventory has a name that becomes this one.
    pub fn contains(&self, valid: &str) -> bool {
        self.origins.contains_key(&self.kind.key(valid))
    }
}

impl Kind {
    /// The names of hosts must differ in more than their case.
    fn key(self, valid: &str) -> String {
        match self {
            Self::Host => host_key(valid),
            Self::Group => valid.to_owned(),
        }
    }

    /// Depends on nothing but the name, so that other changes of the inventory rename nothing.
    fn valid_name(self, name: &str) -> String {
        if is_name(name) {
            return name.to_owned();
        }
        let plain = String::from_iter(name.nfd().filter(|letter| !is_combining_mark(*letter)));
        let is_kept = |letter: char| letter.is_ascii_alphanumeric() || matches!(letter, '.' | '-');
        let letters = plain.chars().map(|letter| if is_kept(letter) { letter } else { '_' });
        let mut valid = String::from_iter(letters.take(MAX_STEM_BYTES));
        // Names in other scripts would otherwise differ only in their lengths.
        if !plain.is_ascii() || plain.len() > MAX_STEM_BYTES {
            valid = format!("{valid}_{:.DIGEST_CHARS$}", Id::of_content(name.as_bytes()).to_string());
        }
        match self {
            _ if is_name(&valid) => valid,
            Self::Host => format!("host_{valid}"),
            Self::Group => format!("group_{valid}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_name_becomes_a_valid_one_of_its_own() {
        let long = "a".repeat(300);
        let names = ["", "7", "-a", ".a", "::1", "fe80::1%eth0", "東京", "大阪", "straße", &long, &long[1..]];
        let names = names.map(str::to_owned);
        let hosts = Names::new(Kind::Host, names.iter());
        for name in &names {
            let valid = hosts.translate(name).unwrap();
            assert!(is_name(&valid) && hosts.contains(&valid), "{name}: {valid}");
        }
    }

    #[test]
    fn a_valid_name_is_never_shared() {
        let names = ["a b", "a:b", "c d", "c_d", "E f", "e_f"].map(str::to_owned);
        let translated = |kind| names.each_ref().map(|name| Names::new(kind, names.iter()).translate(name).is_ok());
        assert_eq!(translated(Kind::Host), [false, false, false, true, false, true]);
        assert_eq!(translated(Kind::Group), [false, false, false, true, true, true]);
    }
}
