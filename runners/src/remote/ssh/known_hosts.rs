//! Index of a file in the format of OpenSSH's `known_hosts`. russh's own parser knows neither patterns nor markers.

use std::collections::HashMap;
use std::io::{self, Write as _};
use std::path::Path;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use hmac::{Hmac, KeyInit as _, Mac as _};
use russh::keys::{PublicKey, parse_public_key_base64};
use sha1::Sha1;

use super::file_stamp::FileStamp;
use super::patterns::matches_patterns;
use crate::blocking_read;

pub const MAX_KNOWN_HOSTS_BYTES: u64 = 256 * 1024 * 1024;
const MAX_REMEMBERED_NAMES: usize = 100_000;

/// Key of a line whose names match a host.
#[derive(Debug, Clone, PartialEq)]
pub struct KnownKey {
    pub key: PublicKey,
    pub role: KeyRole,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum KeyRole {
    Host,
    /// `@cert-authority`
    Authority,
    /// `@revoked`
    Revoked,
}

/// The numbers in its collections are positions in `keys`.
#[derive(Default)]
pub struct KnownHosts {
    stamp: Option<FileStamp>,
    lacks_last_line_end: bool,
    /// The file has authorities or revoked keys with hashed names.
    has_hashed_markers: bool,
    /// In Base64: only those of matching lines are parsed.
    keys: Vec<(KeyRole, String)>,
    plain: HashMap<String, Vec<usize>>,
    patterns: Vec<(String, usize)>,
    hashed: Vec<(HashedName, usize)>,
    /// Each hashed name has its own salt, so the first search for a name has to try them all.
    searches: HashMap<String, Search>,
}

/// The comparison of one name with the hashed ones. Its numbers are positions in `hashed`.
#[derive(Default)]
struct Search {
    next: usize,
    matches: Vec<usize>,
}

struct HashedName {
    text: String,
    salted: Hmac<Sha1>,
    hash: Vec<u8>,
}

impl KnownHosts {
    /// Reads the file if it has changed. A missing one counts as empty. Blocks.
    pub fn refresh(&mut self, file: &Path) -> io::Result<()> {
        let stamp = FileStamp::read(file)?;
        if stamp != self.stamp {
            let bytes = if stamp.is_some() { blocking_read::read(file, MAX_KNOWN_HOSTS_BYTES)? } else { Vec::new() };
            let old = std::mem::replace(self, Self { stamp, ..Self::default() });
            self.add_lines(&String::from_utf8_lossy(&bytes));
            self.keep_searches(old);
        }
        Ok(())
    }

    /// Takes over the comparisons with an earlier version of the file. Names that it had keep their order in `hashed`,
    /// and new ones follow, so after any edit only the new ones have to be compared.
    fn keep_searches(&mut self, old: Self) {
        let positions: HashMap<_, _> =
            old.hashed.iter().enumerate().map(|(at, (name, _))| (&name.text, at)).rev().collect();
        let position = |(name, _): &(HashedName, usize)| positions.get(&name.text).copied();
        self.hashed.sort_by_cached_key(|entry| position(entry).unwrap_or(usize::MAX));
        let former: Vec<usize> = self.hashed.iter().map_while(position).collect();
        let moved = |from: usize| former.partition_point(|at| *at < from);
        self.searches = old.searches;
        for search in self.searches.values_mut() {
            search.next = moved(search.next);
            search.matches = search.matches.iter().flat_map(|at| moved(*at)..moved(at + 1)).collect();
        }
    }

    /// Adds a host to the file. Blocks.
    pub fn append(&mut self, file: &Path, name: &str, key: &PublicKey) -> io::Result<()> {
        if let Some(parent) = file.parent() {
            std::fs::create_dir_all(parent)?;
        }
        let gap = if self.lacks_last_line_end { "\n" } else { "" };
        let line = format!("{gap}{name} {}\n", key.to_openssh().map_err(io::Error::other)?);
        let mut opened = std::fs::OpenOptions::new().append(true).create(true).open(file)?;
        let before = FileStamp::from(opened.metadata()?);
        // A single write, because other processes may append to the file at the same time.
        opened.write_all(line.as_bytes())?;
        let after = FileStamp::from(opened.metadata()?);
        // If this was the only change, the file needn't be read again.
        if self.stamp == Some(before) && after.size == before.size + line.len() as u64 {
            self.stamp = Some(after);
            self.add_lines(&line);
        }
        Ok(())
    }

    /// Returns the keys for `name`, which is a host or `[host]:port` in lower case, except those of unknown types.
    pub fn keys_of(&mut self, name: &str) -> Vec<KnownKey> {
        let found = self.search_hashed(name);
        self.with_unhashed(name, found)
    }

    /// Like [`Self::keys_of`], for authorities and revoked keys.
    pub fn marked_keys_of(&mut self, name: &str) -> Vec<KnownKey> {
        let found = if self.has_hashed_markers { self.search_hashed(name) } else { Vec::new() };
        self.with_unhashed(name, found).into_iter().filter(|known| known.role != KeyRole::Host).collect()
    }

    fn search_hashed(&mut self, name: &str) -> Vec<usize> {
        if self.searches.len() >= MAX_REMEMBERED_NAMES {
            self.searches.clear();
        }
        let (search, hashed) = (self.searches.entry(name.to_owned()).or_default(), &self.hashed);
        search.matches.extend((search.next..hashed.len()).filter(|at| hashed[*at].0.matches(name)));
        search.next = hashed.len();
        search.matches.iter().map(|at| hashed[*at].1).collect()
    }

    fn with_unhashed(&self, name: &str, mut found: Vec<usize>) -> Vec<KnownKey> {
        found.extend(self.plain.get(name).into_iter().flatten());
        found.extend(
            self.patterns.iter().filter(|(names, _)| matches_patterns(name, names.split(','))).map(|(_, at)| at),
        );
        let parse =
            |(role, key): &(KeyRole, String)| Some(KnownKey { key: parse_public_key_base64(key).ok()?, role: *role });
        found.into_iter().filter_map(|at| parse(&self.keys[at])).collect()
    }

    fn add_lines(&mut self, text: &str) {
        self.lacks_last_line_end = !text.is_empty() && !text.ends_with('\n');
        for (role, names, key) in text.lines().filter_map(split_line) {
            let at = self.keys.len();
            self.keys.push((role, key.to_owned()));
            if let Some(hashed) = names.strip_prefix("|1|") {
                self.has_hashed_markers |= role != KeyRole::Host;
                self.hashed.extend(HashedName::parse(hashed).map(|hashed| (hashed, at)));
            } else if names.contains(['*', '?', '!']) {
                self.patterns.push((names.to_owned(), at));
            } else {
                names.split(',').for_each(|name| self.plain.entry(name.to_ascii_lowercase()).or_default().push(at));
            }
        }
    }
}

/// Returns the role, names and key of a line; `None` for a comment or an unknown marker.
fn split_line(line: &str) -> Option<(KeyRole, &str, &str)> {
    let mut fields = line.split_ascii_whitespace();
    let (role, names) = match fields.next()? {
        "@revoked" => (KeyRole::Revoked, fields.next()?),
        "@cert-authority" => (KeyRole::Authority, fields.next()?),
        other if other.starts_with(['#', '@']) => return None,
        names => (KeyRole::Host, names),
    };
    Some((role, names, fields.nth(1)?))
}

impl HashedName {
    /// Parses `salt|hash`, both in Base64.
    fn parse(text: &str) -> Option<Self> {
        let (salt, hash) = text.split_once('|')?;
        let salted = Hmac::new_from_slice(&BASE64_STANDARD.decode(salt).ok()?).ok()?;
        Some(Self { text: text.to_owned(), salted, hash: BASE64_STANDARD.decode(hash).ok()? })
    }

    fn matches(&self, name: &str) -> bool {
        self.salted.clone().chain_update(name).finalize().into_bytes()[..] == self.hash[..]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_new_hashed_names_are_compared_after_an_edit() {
        let index_of = |names: &[&str]| {
            let mut index = KnownHosts::default();
            for name in names {
                let hash = Hmac::<Sha1>::new_from_slice(b"salt").unwrap().chain_update(name).finalize().into_bytes();
                index.add_lines(&format!("|1|c2FsdA==|{} ssh-ed25519 AAAA\n", BASE64_STANDARD.encode(hash)));
            }
            index
        };
        let (mut old, mut new) = (index_of(&["gone", "web", "db"]), index_of(&["new", "db", "web", "web"]));
        assert_eq!(["gone", "web", "new"].map(|name| old.search_hashed(name)), [vec![0], vec![1], vec![]]);
        new.keep_searches(old);
        assert_eq!(new.searches["web"].next, 3);
        assert_eq!(["gone", "web", "new"].map(|name| new.search_hashed(name)), [vec![], vec![2, 3], vec![0]]);
    }

    #[test]
    fn names_patterns_and_markers() {
        const ONE: &str = "AAAAC3NzaC1lZDI1NTE5AAAAIJdD7y3aLq454yWBdwLWbieU1ebz9/cu7/QEXn9OIeZJ";
        let text = format!(
            "# web ssh-ed25519 {ONE}\nweb,10.0.0.1 ssh-ed25519 {ONE}\n*.example.org,!db.example.org  ssh-ed25519\t{ONE} me\n\
             [gate]:2222 ssh-ed25519 {ONE}\n@revoked old ssh-ed25519 {ONE}\n@cert-authority *.signed ssh-ed25519 {ONE}\n\
             odd ssh-future AAAA\n|1|c2FsdA==|aGFzaA== ssh-ed25519 {ONE}\n"
        );
        let mut index = KnownHosts::default();
        index.add_lines(&text);
        let mut found = |name: &str| index.keys_of(name).iter().map(|known| known.role).collect::<Vec<_>>();
        for name in ["web", "10.0.0.1", "a.example.org", "[gate]:2222"] {
            assert_eq!(found(name), [KeyRole::Host], "{name}");
        }
        assert_eq!(found("old"), [KeyRole::Revoked]);
        assert_eq!(found("a.signed"), [KeyRole::Authority]);
        for name in ["gate", "db.example.org", "odd", "other"] {
            assert!(found(name).is_empty(), "{name}");
        }
    }
}
