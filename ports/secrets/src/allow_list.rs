//! The paths that each pack may read.

use crate::{SecretPath, SecretReference, SourceKind, SyntaxError};

const EVERY_PACK: &str = "*";
const PACK_VARIABLE: &str = "{pack}";

/// Allowed paths. Everything else is denied.
#[derive(Debug, Clone, Default)]
pub struct AllowList(Vec<Entry>);

#[derive(Debug, Clone)]
struct Entry {
    pack: String,
    source: SourceKind,
    pattern: String,
}

impl AllowList {
    /// Allows a pack, or `*` for every pack, the path `SOURCE:PATH`. A last segment `*` matches all paths below the others,
    /// and a segment `{pack}` matches the pack's name.
    pub fn add(&mut self, pack: &str, text: &str) -> Result<(), SyntaxError> {
        let (source, pattern) = SourceKind::split(text)?;
        let fixed = pattern.strip_suffix("/*").unwrap_or(pattern);
        for segment in fixed.split('/').filter(|segment| *segment != PACK_VARIABLE && pattern != "*") {
            if segment.contains(['*', '{', '#']) {
                let rule = "* must be the whole last segment, {pack} must be a whole segment, and there is no #KEY";
                return Err(SyntaxError(rule.to_owned()));
            }
            segment.parse::<SecretPath>()?;
        }
        self.0.push(Entry { pack: pack.to_owned(), source, pattern: pattern.to_owned() });
        Ok(())
    }

    pub fn allows(&self, pack: &str, reference: &SecretReference) -> bool {
        let mut entries = self.0.iter().filter(|entry| entry.pack == pack || entry.pack == EVERY_PACK);
        entries.any(|entry| entry.source == reference.source && is_match(&entry.pattern, pack, &reference.path))
    }
}

fn is_match(pattern: &str, pack: &str, path: &SecretPath) -> bool {
    let mut segments = path.as_str().split('/');
    for expected in pattern.split('/') {
        match (expected, segments.next()) {
            ("*", Some(_)) => return true,
            (PACK_VARIABLE, Some(segment)) if segment == pack => {}
            (_, Some(segment)) if segment == expected => {}
            _ => return false,
        }
    }
    segments.next().is_none()
}
