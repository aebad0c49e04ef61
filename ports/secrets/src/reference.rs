//! The syntax of references: `${secret:vault:MOUNT/PATH#KEY}` and `${secret:file:PATH}`.

use std::fmt;
use std::ops::Range;
use std::str::FromStr;

const OPENING: &str = "${secret:";
const MAX_REFERENCE_BYTES: usize = 512;

/// A malformed reference or allowed path. The message says what is expected.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct SyntaxError(pub(crate) String);

fn require(holds: bool, rule: &str) -> Result<(), SyntaxError> {
    if holds { Ok(()) } else { Err(SyntaxError(rule.to_owned())) }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum SourceKind {
    Vault,
    File,
}

impl SourceKind {
    /// Splits `SOURCE:REST`.
    pub(crate) fn split(text: &str) -> Result<(Self, &str), SyntaxError> {
        match text.split_once(':') {
            Some(("vault", rest)) => Ok((Self::Vault, rest)),
            Some(("file", rest)) => Ok((Self::File, rest)),
            _ => Err(SyntaxError("the path must follow \"vault:\" or \"file:\"".to_owned())),
        }
    }

    /// Returns the section of the node's configuration for this source.
    pub const fn section(self) -> &'static str {
        match self {
            Self::Vault => "secrets.vault",
            Self::File => "secrets.files",
        }
    }
}

impl fmt::Display for SourceKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Vault => "vault",
            Self::File => "file",
        })
    }
}

/// A relative path that has only one spelling, so that it means the same to the allow list, in a URL and on a disk.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct SecretPath(String);

impl SecretPath {
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl FromStr for SecretPath {
    type Err = SyntaxError;

    fn from_str(text: &str) -> Result<Self, SyntaxError> {
        let is_plain = text.chars().all(|letter| letter.is_alphanumeric() || "/-_.@+=:,~ ".contains(letter));
        require(is_plain, "the path can only contain letters, digits, spaces and / - _ . @ + = : , ~")?;
        require(text.split('/').all(|part| part.trim() == part), "remove the spaces around the path's segments")?;
        let is_normal = text.split('/').all(|part| !matches!(part, "" | "." | ".."));
        require(is_normal, "the path must be relative, without empty, \".\" or \"..\" segments")?;
        Ok(Self(text.to_owned()))
    }
}

/// The name of a secret. Its text form is `SOURCE:PATH#KEY`.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct SecretReference {
    pub source: SourceKind,
    pub path: SecretPath,
    pub key: Option<String>,
}

impl FromStr for SecretReference {
    type Err = SyntaxError;

    fn from_str(text: &str) -> Result<Self, SyntaxError> {
        require(text.len() <= MAX_REFERENCE_BYTES, &format!("it is longer than {MAX_REFERENCE_BYTES} bytes"))?;
        require(!text.contains('{'), "a reference can't contain a template")?;
        let (source, rest) = SourceKind::split(text)?;
        let (path, key) = rest.split_once('#').map_or((rest, None), |(path, key)| (path, Some(key)));
        require(key != Some(""), "the key after \"#\" is missing")?;
        let is_complete = source != SourceKind::Vault || (key.is_some() && path.contains('/'));
        require(is_complete, "write it as ${secret:vault:MOUNT/PATH#KEY}")?;
        Ok(Self { source, path: path.parse()?, key: key.map(str::to_owned) })
    }
}

impl fmt::Display for SecretReference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.source, self.path.0)?;
        self.key.iter().try_for_each(|key| write!(f, "#{key}"))
    }
}

/// Returns the offsets at which references begin. Only the name of a source makes one: `${secret:start:length}` belongs
/// to a shell, and other tools have similar notations.
fn starts(text: &str) -> impl Iterator<Item = usize> {
    let has_source = move |start: &usize| begins_with_source(&text[start + OPENING.len()..]);
    text.match_indices(OPENING).map(|(start, _)| start).filter(has_source)
}

fn begins_with_source(text: &str) -> bool {
    ["vault:", "file:"].iter().any(|source| text.trim_start().starts_with(source))
}

/// Returns `true` if a text has what may be meant as a reference, but names no source, and so stays text.
pub fn has_unknown_source(text: &str) -> bool {
    let mut others = text.split(OPENING).skip(1).filter(|rest| !begins_with_source(rest));
    others.any(|rest| {
        rest.starts_with(|letter: char| letter.is_ascii_alphabetic())
            && rest.split_once('}').is_some_and(|(inside, _)| inside.contains([':', '/', '#']))
    })
}

/// Returns `true` if a text contains a reference, which may be malformed.
pub fn occurs_in(text: &str) -> bool {
    starts(text).next().is_some()
}

/// Returns the references in a text with their places, in order.
pub fn find_all(text: &str) -> Result<Vec<(Range<usize>, SecretReference)>, SyntaxError> {
    let parse = |start: usize| {
        let Some((inside, _)) = text[start + OPENING.len()..].split_once('}') else {
            return Err(SyntaxError("Invalid secret reference: the closing \"}\" is missing.".to_owned()));
        };
        match inside.parse() {
            Ok(reference) => Ok((start..start + OPENING.len() + inside.len() + 1, reference)),
            Err(rule) => Err(SyntaxError(format!("Invalid secret reference {OPENING}{inside:.100}}}: {rule}."))),
        }
    };
    starts(text).map(parse).collect()
}

/// Returns the reference that is the whole text; `None` if the text contains none.
pub fn parse_whole(text: &str) -> Result<Option<SecretReference>, SyntaxError> {
    let Some((place, reference)) = find_all(text)?.pop() else { return Ok(None) };
    require(place.len() == text.len(), "The secret reference must be the whole value.")?;
    Ok(Some(reference))
}
